//! A [`Proxy`] between the users and the server, in which a test plants a [`Fault`].

use super::failure::Check;
use serde_json::{Value, json};
use std::collections::HashMap;

const TOKEN_LIFE_MS: u64 = 86_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    NoteIsSent,
    SnoozeCloses,
    SpamIsAnOrdinaryEnd,
    ErasureIsDropped,
    PageTokenExpires,
    ChangeKeepsTheSecret,
    SecretIsInTheSettings,
    RetentionIsIgnored,
    RuleIsIgnored,
    SuspensionIsDropped,
    DeletionIsDropped,
    StartIsIgnored,
    TimeoutIsIgnored,
    MergeReplaces,
    MentionIsDropped,
    AnybodyMerges,
    IndexStaysBehind,
    ApprovalRejects,
    OptOutIsDropped,
    RepeatedRowsAreAdded,
    DeclineConfirms,
    ComplaintSolves,
    FormAnswerChanges,
}

impl Fault {
    /// The check that must find it.
    pub(crate) fn check(self) -> Check {
        match self {
            Self::NoteIsSent | Self::MentionIsDropped => Check::Delivery,
            Self::AnybodyMerges => Check::Directory,
            Self::IndexStaysBehind => Check::Search,
            Self::ApprovalRejects => Check::Workforce,
            Self::OptOutIsDropped | Self::RepeatedRowsAreAdded => Check::Campaigns,
            Self::SnoozeCloses => Check::Visibility,
            Self::SpamIsAnOrdinaryEnd | Self::ComplaintSolves => Check::Reports,
            Self::DeclineConfirms => Check::Tools,
            Self::FormAnswerChanges => Check::Forms,
            Self::ErasureIsDropped | Self::DeletionIsDropped => Check::Removal,
            Self::PageTokenExpires => Check::Lifetime,
            Self::ChangeKeepsTheSecret | Self::RetentionIsIgnored | Self::RuleIsIgnored => Check::Settings,
            Self::SecretIsInTheSettings => Check::Secrets,
            Self::SuspensionIsDropped => Check::Suspension,
            Self::StartIsIgnored | Self::TimeoutIsIgnored | Self::MergeReplaces => Check::Tasks,
        }
    }
}

pub(crate) struct Proxy {
    fault: Option<Fault>,
    first_used_ms: HashMap<String, u64>,
    /// How many lists of rows have passed.
    lists: u32,
}

impl Proxy {
    pub(crate) fn new(fault: Option<Fault>) -> Self {
        Self { fault, first_used_ms: HashMap::new(), lists: 0 }
    }

    /// May change a request's body, or answer it with a status instead of passing it on.
    pub(crate) fn intercept(&mut self, method: &str, path: &str, token: &str, body: &mut Value, now_ms: u64) -> Option<u16> {
        let take = |body: &mut Value, key: &str| body.as_object_mut().and_then(|all| all.remove(key));
        match self.fault? {
            Fault::NoteIsSent if body["act"] == "whisper" => body["act"] = json!("send"),
            Fault::SnoozeCloses if body["act"] == "snooze" && !body["for_ms"].is_null() => {
                *body = json!({ "act": "close", "claim": body["claim"], "reason": "no_reply_needed" });
            }
            Fault::SpamIsAnOrdinaryEnd if body["act"] == "close" => *body = json!({ "act": "end", "claim": body["claim"] }),
            Fault::ErasureIsDropped if path.ends_with("/erase") => return Some(200),
            Fault::PageTokenExpires if path == "/v1/web/messages" => {
                let age_ms = now_ms - *self.first_used_ms.entry(token.to_owned()).or_insert(now_ms);
                return (age_ms > TOKEN_LIFE_MS).then_some(401);
            }
            // The first edition is the only one that comes with a number.
            Fault::ChangeKeepsTheSecret if body["settings"]["account"].is_null() => _ = take(body, "secrets"),
            Fault::SecretIsInTheSettings if body["settings"]["face"].is_object() => {
                body["settings"]["face"]["display"]["zh"] = body["secrets"]["key"].clone();
            }
            Fault::RetentionIsIgnored if !body["settings"]["messages_days"].is_null() => return Some(200),
            Fault::RuleIsIgnored if body["attributes"]["type"] == "refund" => body["queue"] = json!("office"),
            Fault::SuspensionIsDropped if path.ends_with("/suspend") => return Some(200),
            Fault::DeletionIsDropped if method == "DELETE" && path.matches('/').count() == 3 => return Some(202),
            Fault::StartIsIgnored => _ = take(body, "start_in_ms"),
            Fault::TimeoutIsIgnored => _ = take(body, "timeout_ms"),
            Fault::MergeReplaces if method == "PATCH" => *body = json!({ "attributes": body["merge_attributes"] }),
            Fault::MentionIsDropped if method == "PUT" && path.ends_with("/mentions") => return Some(200),
            Fault::AnybodyMerges if path.ends_with("/customer/merge") => return Some(200),
            Fault::IndexStaysBehind if path.contains("/history?q=") => return Some(200),
            Fault::ApprovalRejects if body["action"] == "approve" => body["action"] = json!("reject"),
            Fault::OptOutIsDropped if path.ends_with("/do-not-call") => return Some(200),
            Fault::RepeatedRowsAreAdded if body["rows"].is_array() => {
                self.lists += 1;
                body["rows"][0]["key"] = json!(self.lists.to_string());
            }
            Fault::DeclineConfirms if body["text"] == "No, thanks" => body["text"] = json!("Confirm"),
            Fault::ComplaintSolves if body["text"] == "That did not solve it" => body["text"] = json!("That solved it"),
            Fault::FormAnswerChanges if body["text"] == "Van" => body["text"] = json!("Post"),
            _ => {}
        }
        None
    }
}
