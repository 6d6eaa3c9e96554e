//! An agent of the demonstration: a real desk that reads the summary, makes something of drafts, and serves to the end.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tidegate_channels::client::{ClientError, DeskClient, DeskEvent, HintSeen, ItemSeen};
use tokio::sync::watch;

/// What the desks saw, by conversation.
#[derive(Clone, Debug, Default)]
pub struct Desks(Arc<Mutex<BTreeMap<String, Served>>>);

/// One conversation as its desk saw it.
#[derive(Clone, Debug, Default)]
pub struct Served {
    /// What the AI agent wrote for the next one.
    pub summary: String,
    /// What asked for care.
    pub alert: String,
    /// What became of the draft: `sent` or `changed`; empty without one.
    pub draft: &'static str,
}

impl Desks {
    fn with<T>(&self, conversation: &str, what: impl FnOnce(&mut Served) -> T) -> T {
        what(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(conversation.to_owned()).or_default())
    }

    /// Everything.
    pub fn seen(&self) -> BTreeMap<String, Served> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// A claim of the desk.
struct Claim {
    claim: String,
    /// Whether the customer has an answer: the next word of his is the last.
    answered: bool,
}

/// Serves until there is nobody left.
pub async fn serve(base: String, token: String, desks: Desks, mut over: watch::Receiver<bool>) -> Result<(), ClientError> {
    let mut desk = DeskClient::sign_in(&base, &token).await?;
    let seat = desk.session().seat.clone();
    desk.ready().await?;
    let mut claims: BTreeMap<String, Claim> = BTreeMap::new();
    loop {
        let event = tokio::select! {
            event = desk.next_event() => event?,
            _ = over.wait_for(|over| *over) => break,
        };
        match event {
            DeskEvent::Offered(offer) => match desk.accept(&offer.offer).await {
                // The customer left, or the offer has run out.
                Ok(_) | Err(ClientError::Refused { .. }) => {}
                Err(error) => return Err(error),
            },
            DeskEvent::Assigned(seen) => {
                claims.insert(seen.conversation, Claim { claim: seen.claim, answered: false });
            }
            DeskEvent::Item(item) => heard(&mut desk, &seat, &mut claims, &desks, &item).await?,
            DeskEvent::Hint(hint) => hinted(&mut desk, &mut claims, &desks, &hint).await?,
            DeskEvent::WrapUp { claim, .. } => drop(desk.wrap_up(&claim, "solved").await?),
            _ => {}
        }
    }
    desk.sign_out().await.map(drop)
}

/// Whoever asked for a person, or was not understood, is greeted as soon as everything was read; the others get what helps.
async fn heard(
    desk: &mut DeskClient,
    seat: &str,
    claims: &mut BTreeMap<String, Claim>,
    desks: &Desks,
    item: &ItemSeen,
) -> Result<(), ClientError> {
    if item.kind == "whisper" && item.ai {
        desks.with(&item.conversation, |served| served.summary.clone_from(&item.text));
    }
    let Some(claim) = claims.get_mut(&item.conversation) else { return Ok(()) };
    let same = |other: &str| other.trim_start_matches('0') == seat.trim_start_matches('0');
    if item.kind == "customer" && claim.answered {
        desk.end(&claim.claim).await?;
    } else if item.kind == "assigned" && same(&item.seat) {
        let summary = desks.with(&item.conversation, |served| served.summary.clone());
        let waits =
            summary.is_empty() || ["approval", "mood", "account_security"].iter().any(|reason| first(&summary).contains(reason));
        if !waits {
            claim.answered = true;
            desk.send_text(&claim.claim, greeting(&summary)).await?;
        }
    }
    Ok(())
}

async fn hinted(
    desk: &mut DeskClient,
    claims: &mut BTreeMap<String, Claim>,
    desks: &Desks,
    hint: &HintSeen,
) -> Result<(), ClientError> {
    let Some(claim) = claims.get_mut(&hint.conversation).filter(|claim| !claim.answered) else { return Ok(()) };
    claim.answered = true;
    let summary = desks.with(&hint.conversation, |served| {
        served.alert.clone_from(&hint.alert);
        served.summary.clone()
    });
    if hint.text.is_empty() || !hint.alert.is_empty() {
        desk.send_text(&claim.claim, greeting(&summary)).await?;
        return Ok(());
    }
    // In English the draft is right as it stands; in Chinese the agent adds what he has done.
    let (text, draft) = match hint.text.is_ascii() {
        true => (hint.text.clone(), "sent"),
        false => (format!("您好，{}我已为您备注。", hint.text), "changed"),
    };
    desks.with(&hint.conversation, |served| served.draft = draft);
    desk.send_drafted(&claim.claim, hint.n, &text).await.map(drop)
}

/// The reason stands in the first line.
fn first(summary: &str) -> &str {
    summary.lines().next().unwrap_or_default()
}

fn greeting(summary: &str) -> &'static str {
    if summary.starts_with("handed over") {
        "Hello, I have read your messages and am looking into it now."
    } else {
        "您好，您写的内容我都看到了，马上为您处理。"
    }
}
