//! Parses and checks a profile's `[[event]]` tables and their `[[event.part]]` tables.

use super::faults::Found;
use super::json::Path;
use super::profile::{Act, Content, EventRule, PartList, PartRule};
use super::template::{Names, Source, Template};
use super::text::{LIST_MAX, Text, all, conditions, template, templates, whole};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawEvent {
    each: Option<Text>,
    when: Vec<Text>,
    act: Option<Text>,
    id: Vec<Text>,
    customer: Vec<Text>,
    conversation: Vec<Text>,
    group_when: Vec<Text>,
    verified_id: Vec<Text>,
    name: Vec<Text>,
    at_s: Option<Text>,
    at_ms: Option<Text>,
    text: Vec<Text>,
    media: Vec<Text>,
    file_name: Vec<Text>,
    instead: Vec<Text>,
    keep: BTreeMap<Text, Text>,
    part: Vec<RawPart>,
    code: Vec<Text>,
    receipt: Vec<Text>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
struct RawPart {
    each: Option<Text>,
    when: Vec<Text>,
    replaces: Vec<Text>,
    name: Vec<Text>,
    text: Vec<Text>,
    media: Vec<Text>,
    file_name: Vec<Text>,
    instead: Vec<Text>,
    keep: BTreeMap<Text, Text>,
}

impl RawEvent {
    pub fn kept_names(&self) -> impl Iterator<Item = &Text> {
        self.keep.keys().chain(self.part.iter().flat_map(|part| part.keep.keys()))
    }

    pub fn has_media(&self) -> bool {
        !self.media.is_empty() || self.part.iter().any(|part| !part.media.is_empty())
    }
}

pub(super) fn event(raw: &Spanned<RawEvent>, names: &Names<'_>, found: &mut Found<'_>) -> Option<EventRule> {
    let (at, raw) = (raw.span().start, raw.get_ref());
    let each = raw.each.as_ref().map(|text| {
        let path =
            text.get_ref().strip_prefix("json.").ok_or_else(|| "must be a path in the body, such as json.entry[]".to_owned());
        found.take("event.each", text.span(), path.and_then(|path| Path::parse(path, true)))
    });
    let when = conditions("event.when", &raw.when, names, found);
    let group_when = conditions("event.group_when", &raw.group_when, names, found);
    let acts = [
        ("says", Act::Says),
        ("leaves", Act::Leaves),
        ("ignores", Act::Ignores),
        ("undelivered", Act::Undelivered),
        ("opts-out", Act::OptsOut),
        ("opts-in", Act::OptsIn),
    ];
    let act = raw.act.as_ref().map_or(Some(Act::Says), |text| found.one_of("event.act", text, &acts));
    let mut field = |field: &str, texts: &[Text]| templates(&format!("event.{field}"), texts, names, found);
    let (id, customer, conversation) =
        (field("id", &raw.id), field("customer", &raw.customer), field("conversation", &raw.conversation));
    let verified_id = field("verified_id", &raw.verified_id);
    let (code, receipt) = (field("code", &raw.code), field("receipt", &raw.receipt));
    let content = content("event", [&raw.name, &raw.text, &raw.media, &raw.file_name, &raw.instead], &raw.keep, names, found);
    let said_at = match (&raw.at_s, &raw.at_ms) {
        (None, None) => Some(None),
        (Some(text), None) => template("event.at_s", text, names, found).map(|at| Some((at, false))),
        (None, Some(text)) => template("event.at_ms", text, names, found).map(|at| Some((at, true))),
        (Some(_), Some(text)) => {
            found.add(text.span().start, "event.at_ms", "cannot be used with at_s", "remove one of them");
            None
        }
    };
    for (field, given) in [("id", &id), ("customer", &customer)] {
        let told = |template: &Template| template.has(Source::is_told);
        if act != Some(Act::Ignores) && given.as_ref().is_some_and(|given| given.is_empty() || !given.iter().all(told)) {
            let problem = "is the same for every callback, or missing";
            found.add(at, &format!("event.{field}"), problem, "take it from the callback, such as {json.message_id}");
        }
    }
    if verified_id.iter().flatten().any(|template| !template.has(Source::is_told)) {
        found.add(at, "event.verified_id", "is the same for every callback", "take it from the callback, such as {json.user_id}");
    }
    if raw.text.is_empty() && raw.media.is_empty() && raw.part.is_empty() && act == Some(Act::Says) {
        found.add(at, "event.text", "neither text nor media is given", "add one, add a part, or set `act`");
    }
    if raw.part.len() > LIST_MAX {
        found.add(at, "event.part", format!("{} entries; at most {LIST_MAX}", raw.part.len()), "");
    }
    let parts = whole(raw.part.iter().map(|raw| part(raw, names, found)).collect());
    Some(EventRule {
        each: all(each)?,
        when,
        act: act?,
        id: id?,
        customer: customer?,
        conversation: conversation?,
        group_when,
        verified_id: verified_id?,
        at: said_at?,
        content: content?,
        parts: parts?,
        code: code?,
        receipt: receipt?,
    })
}

fn part(raw: &RawPart, names: &Names<'_>, found: &mut Found<'_>) -> Option<PartRule> {
    let each = raw.each.as_ref().map(|text| {
        let list = match text.get_ref().as_str() {
            "form" => Ok(PartList::Form),
            path if ["json.", "item.", "up."].iter().any(|root| path.starts_with(root)) => {
                Source::parse_path(path, names, true).map(PartList::Json)
            }
            _ => Err("must be \"form\" or a list such as item.attachments[]".to_owned()),
        };
        found.take("event.part.each", text.span(), list)
    });
    let when = conditions("event.part.when", &raw.when, names, found);
    let content = content("event.part", [&raw.name, &raw.text, &raw.media, &raw.file_name, &raw.instead], &raw.keep, names, found);
    let replaces = templates("event.part.replaces", &raw.replaces, names, found);
    Some(PartRule { each: all(each)?, when, replaces: replaces?, content: content? })
}

/// The fields that events and parts share.
fn content(
    table: &str,
    [name, text, media, file_name, instead]: [&[Text]; 5],
    keep: &BTreeMap<Text, Text>,
    names: &Names<'_>,
    found: &mut Found<'_>,
) -> Option<Content> {
    let fields = [("name", name), ("text", text), ("media", media), ("file_name", file_name), ("instead", instead)];
    let [name, text, media, file_name, instead] =
        fields.map(|(field, texts)| templates(&format!("{table}.{field}"), texts, names, found));
    let field = format!("{table}.keep");
    let keep =
        whole(keep.iter().map(|(name, text)| Some((name.get_ref().clone(), template(&field, text, names, found)?))).collect());
    Some(Content { name: name?, text: text?, media: media?, file_name: file_name?, instead: instead?, keep: keep? })
}
