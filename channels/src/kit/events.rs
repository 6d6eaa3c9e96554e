//! Reads the events of an authenticated callback by its profile's rules.
//!
//! A message that a rule matches always gives an event: its files, then its text, or a placeholder when it has neither. An entry
//! that cannot be read is counted and does not affect the rest of its batch.

use super::json::Json;
use super::machine::{EVENT_TEXT_BYTES_MAX, EVENTS_MAX, Event, ID_BYTES_MAX, Refused, holds};
use super::profile::{Act, Content, EventRule, PartList, PartRule, Profile};
use super::receipts;
use super::template::{Scope, Template, first_text};
use crate::outbound::OptOutBy;
use crate::provider::campaign::ReportKind;
use crate::provider::{Said, label};
use tidegate_model::port::Undelivered;

/// An event, with what [`Event`] has no field for.
pub(super) struct Entry {
    pub event: Event,
    pub file_name: Option<String>,
    /// The error code of a delivery report.
    pub code: Option<String>,
    pub verified_id: Option<String>,
}

/// What a callback holds.
#[derive(Default)]
pub(super) struct Found {
    pub entries: Vec<Entry>,
    /// What concerns campaigns, by customer.
    pub(super) reports: Vec<(String, ReportKind)>,
    pub ignored: usize,
    pub unreadable: usize,
}

/// A message while its parts are collected.
#[derive(Default)]
struct Message {
    name: Option<String>,
    /// Each with its file name.
    files: Vec<(Said, Option<String>)>,
    text: String,
    /// Whether the next text begins a new line.
    is_line_ended: bool,
    kept: Vec<(String, String)>,
}

/// Reads a callback. One with nothing but unreadable entries is refused, so that the provider shows the failure too.
pub(super) fn read(profile: &Profile, scope: &Scope<'_>) -> Result<Found, Refused> {
    let (rules, mut found) = (&profile.events, Found::default());
    if let Some(rule) = rules.iter().find(|rule| rule.each.is_none() && holds(&rule.when, scope)) {
        found.take(profile, rule, scope);
    } else if let Some(json) = scope.json {
        for (at, each) in rules.iter().enumerate().filter_map(|(at, rule)| Some((at, rule.each.as_ref()?))) {
            // Rules about one list are tried item by item, so that its order is kept.
            if rules[..at].iter().any(|other| other.each.as_ref() == Some(each)) {
                continue;
            }
            each.visit(json, &mut |item, up| {
                let scope = Scope { item: Some((item, up)), ..*scope };
                match rules.iter().find(|rule| rule.each.as_ref() == Some(each) && holds(&rule.when, &scope)) {
                    Some(rule) => found.take(profile, rule, &scope),
                    None => found.ignored += 1,
                }
            });
        }
    }
    match found.entries.len() {
        _ if found.reports.len() > EVENTS_MAX => Err(Refused::TooMany),
        0 if found.unreadable > 0 && found.reports.is_empty() => Err(Refused::Event),
        0 => Ok(Found { ignored: found.ignored.max(1), ..found }),
        count if count > EVENTS_MAX => Err(Refused::TooMany),
        _ => Ok(found),
    }
}

/// What an event means for campaigns.
fn report(profile: &Profile, rule: &EventRule, id: &str, code: Option<&String>, scope: &Scope<'_>) -> Option<ReportKind> {
    let rules = profile.sending()?.campaign.as_ref()?;
    let is_among = |codes: &[String]| code.is_some_and(|code| codes.contains(code));
    match rule.act {
        Act::OptsIn => Some(ReportKind::OptedIn { id: id.to_owned() }),
        Act::OptsOut => Some(ReportKind::OptedOut(OptOutBy::Provider)),
        Act::Undelivered if is_among(&rules.opted_out) => Some(ReportKind::OptedOut(OptOutBy::Provider)),
        Act::Undelivered => {
            let attempt = receipts::attempt_of(&first_text(&rule.receipt, scope)?)?;
            let cause = format!(
                "{} (code {})",
                crate::provider::campaign::UNDELIVERED,
                crate::problem::clip(code.map_or("none", String::as_str))
            );
            Some(ReportKind::Undelivered { attempt, is_invalid: is_among(&rules.invalid), cause })
        }
        Act::Says if !rules.opted_out_when.is_empty() && holds(&rules.opted_out_when, scope) => {
            Some(ReportKind::OptedOut(OptOutBy::Provider))
        }
        Act::Says | Act::Leaves | Act::Ignores => None,
    }
}

impl Found {
    fn take(&mut self, profile: &Profile, rule: &EventRule, scope: &Scope<'_>) {
        if rule.act == Act::Ignores {
            self.ignored += 1;
        } else if self.entries.len() <= EVENTS_MAX && self.add(profile, rule, scope).is_none() {
            self.unreadable += 1;
        }
    }

    fn add(&mut self, profile: &Profile, rule: &EventRule, scope: &Scope<'_>) -> Option<()> {
        let short = |templates: &[Template]| first_text(templates, scope).filter(|text| text.len() <= ID_BYTES_MAX);
        let (id, customer) = (short(&rule.id)?, short(&rule.customer)?);
        let conversation = if rule.conversation.is_empty() { customer.clone() } else { short(&rule.conversation)? };
        let is_group = !rule.group_when.is_empty() && holds(&rule.group_when, scope);
        let conversation = if is_group { format!("{conversation}/{customer}") } else { conversation };
        // A whole group would read what is meant for one customer.
        let verified_id = short(&rule.verified_id).filter(|_| !is_group);
        let at_s = rule.at.as_ref().and_then(|(at, in_ms)| {
            let at: u64 = at.text(scope)?.parse().ok()?;
            Some(if *in_ms { at / 1_000 } else { at })
        });
        let mut message = Message::default();
        message.add(&rule.content, scope);
        rule.parts.iter().for_each(|part| message.add_part(part, scope));
        let Message { name, files: mut said, text, kept, .. } = message;
        if text.len() > EVENT_TEXT_BYTES_MAX || kept.iter().any(|(_, value)| value.len() > ID_BYTES_MAX) {
            return None;
        }
        let code = first_text(&rule.code, scope).map(|code| crate::problem::clip(&code));
        if let Some(kind) = report(profile, rule, &id, code.as_ref(), scope) {
            self.reports.push((customer.clone(), kind));
        }
        match rule.act {
            Act::OptsOut | Act::OptsIn => said.clear(),
            Act::Leaves => said = vec![(Said::Leave, None)],
            Act::Undelivered => {
                // Without a receipt the number is 0, and the account looks the message up by its id.
                let n = first_text(&rule.receipt, scope).and_then(|receipt| receipts::number_of(&receipt)).unwrap_or(0);
                let mut errors = profile.sending().into_iter().flat_map(|sending| &sending.errors);
                let known = errors.find(|error| code.as_ref().is_some_and(|code| error.codes.contains(code)));
                said = vec![(
                    Said::Undelivered { n, why: known.map_or(Undelivered::Refused, |error| error.means.undelivered()) },
                    None,
                )];
            }
            _ if !text.is_empty() => said.push((Said::Text(text), None)),
            _ if said.is_empty() => {
                let placeholder = first_text(&rule.content.instead, scope).unwrap_or_else(|| label::UNSUPPORTED.to_owned());
                said.push((Said::Text(placeholder), None));
            }
            _ => {}
        }
        for (at, (said, file_name)) in said.into_iter().enumerate() {
            let id = if at == 0 { id.clone() } else { format!("{id}#{at}") };
            let (customer, conversation) = (customer.clone(), conversation.clone());
            let event = Event { id, customer, conversation, name: name.clone(), at_s, said, kept: kept.clone() };
            self.entries.push(Entry { event, file_name, code: code.clone(), verified_id: verified_id.clone() });
        }
        Some(())
    }
}

impl Message {
    /// Adds what these fields find; whether that is a file or a text.
    fn add(&mut self, content: &Content, scope: &Scope<'_>) -> bool {
        self.name = self.name.take().or_else(|| first_text(&content.name, scope));
        for (name, template) in &content.keep {
            if self.kept.iter().all(|(known, _)| known != name) {
                self.kept.extend(template.text(scope).map(|value| (name.clone(), value)));
            }
        }
        let (key, text) = (first_text(&content.media, scope), first_text(&content.text, scope));
        let has_content = key.is_some() || text.is_some();
        if let Some(key) = key.filter(|_| self.files.len() <= EVENTS_MAX) {
            let file_name = first_text(&content.file_name, scope);
            let mut instead = first_text(&content.instead, scope).unwrap_or_else(|| label::FILE.to_owned());
            instead.extend(file_name.iter().flat_map(|name| [" ", name.as_str()]));
            self.files.push((Said::Media { key, instead }, file_name));
        }
        self.write(text);
        has_content
    }

    fn write(&mut self, text: Option<String>) {
        let Some(text) = text.filter(|_| self.text.len() <= EVENT_TEXT_BYTES_MAX) else { return };
        if std::mem::take(&mut self.is_line_ended) && !self.text.is_empty() && !self.text.ends_with('\n') && !text.starts_with('\n')
        {
            self.text.push('\n');
        }
        self.text.push_str(&text);
    }

    fn add_part(&mut self, part: &PartRule, scope: &Scope<'_>) {
        self.is_line_ended = true;
        match &part.each {
            None if !part.replaces.is_empty() => self.replace(part, scope),
            None if holds(&part.when, scope) => _ = self.add(&part.content, scope),
            None => {}
            Some(PartList::Form) => {
                let groups = scope.request.map(|request| request.numbered_fields()).unwrap_or_default();
                groups.iter().for_each(|group| self.add_line(part, group, scope));
            }
            Some(PartList::Json(source)) => {
                if let Some((json, path)) = source.json(scope) {
                    path.visit(json, &mut |line, _| self.add_line(part, line, scope));
                }
            }
        }
    }

    /// Puts a part's text in the place of a marker such as `@_user_1`, which is not the beginning of `@_user_10`.
    fn replace(&mut self, part: &PartRule, scope: &Scope<'_>) {
        let found = first_text(&part.replaces, scope).zip(first_text(&part.content.text, scope));
        let Some((marker, text)) = found.filter(|(marker, _)| !marker.is_empty() && holds(&part.when, scope)) else { return };
        let whole = std::mem::take(&mut self.text);
        let mut pieces = whole.split(marker.as_str());
        self.text.extend(pieces.next());
        for rest in pieces {
            let stays = rest.starts_with(|next: char| next.is_ascii_digit()) || self.text.len() > EVENT_TEXT_BYTES_MAX;
            self.text.extend([if stays { marker.as_str() } else { text.as_str() }, rest]);
        }
    }

    /// Adds one element of a part's list. An element that is itself a list is a paragraph: its pieces share a line.
    fn add_line(&mut self, part: &PartRule, line: &Json<'_>, scope: &Scope<'_>) {
        self.is_line_ended = true;
        let pieces = match line {
            Json::List(pieces) => pieces.as_slice(),
            piece => std::slice::from_ref(piece),
        };
        for piece in pieces {
            let scope = Scope { part: Some(piece), ..*scope };
            if !part.replaces.is_empty() {
                self.replace(part, &scope);
            } else if holds(&part.when, &scope) && !self.add(&part.content, &scope) {
                self.write(first_text(&part.content.instead, &scope));
            }
        }
    }
}
