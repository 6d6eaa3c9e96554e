//! The part of a profile's text that says how the provider is called: `[send]`, its errors, `[token]` and `[[media]]`.

use super::faults::Found;
use super::profile::{
    BodyForm, CallForm, CampaignRules, ErrorRule, FileCall, FileKind, FileRule, JsonForm, Means, MediaStep, Route, Sending,
    TokenCall,
};
use super::template::{Names, Place, Source, Template};
use super::text::{LIST_MAX, Text, conditions, template, templates, whole};
use crate::campaign_message::content::MessageKind;
use crate::markdown::Markup;
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::{Spanned, Value};

/// Nesting of a JSON body in a profile.
const JSON_DEPTH_MAX: usize = 8;
/// Calls that send one file.
const FILE_CALLS_MAX: usize = 4;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawSend {
    method: Option<Text>,
    url: Text,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
    json: Option<Spanned<Value>>,
    form: Option<BTreeMap<String, Text>>,
    promise: Option<Text>,
    per_second: Spanned<u32>,
    burst: Option<Spanned<u32>>,
    text_bytes: Spanned<usize>,
    markup: Option<Text>,
    replies: Option<Spanned<u16>>,
    replies_within_s: Option<Spanned<u64>>,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    taken: Vec<Text>,
    #[serde(default)]
    code: Vec<Text>,
    #[serde(default)]
    sent_id: Vec<Text>,
    #[serde(default)]
    error: Vec<RawError>,
    #[serde(default)]
    route: Vec<Spanned<RawRoute>>,
    test: Option<Spanned<RawTest>>,
    #[serde(default)]
    file: Vec<Spanned<RawFile>>,
    campaign: Option<RawCampaign>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    #[serde(default)]
    when: Vec<Text>,
    kinds: Vec<FileKind>,
    call: Vec<Spanned<RawFileCall>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFileCall {
    method: Option<Text>,
    url: Text,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
    json: Option<Spanned<Value>>,
    form: Option<BTreeMap<String, Text>>,
    attach: Option<String>,
    next: Option<Text>,
    taken: Option<Vec<Text>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCampaign {
    kind: Text,
    replies_from: Option<Text>,
    #[serde(default)]
    opted_out: Vec<i64>,
    #[serde(default)]
    opted_out_when: Vec<Text>,
    #[serde(default)]
    invalid: Vec<i64>,
    #[serde(default)]
    unavailable: Vec<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTest {
    url: Text,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawRoute {
    when: Vec<Text>,
    method: Option<Text>,
    url: Text,
    #[serde(default)]
    hosts: Vec<String>,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
    json: Option<Spanned<Value>>,
    form: Option<BTreeMap<String, Text>>,
    taken: Option<Vec<Text>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawError {
    when: Option<Vec<Text>>,
    #[serde(default)]
    codes: Vec<i64>,
    means: Text,
    after_s: Option<Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawToken {
    method: Option<Text>,
    url: Text,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
    json: Option<Spanned<Value>>,
    form: Option<BTreeMap<String, Text>>,
    value: Text,
    life_s: Option<Text>,
    life_s_default: Spanned<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawMedia {
    /// With a body the call is a POST.
    json: Option<Spanned<Value>>,
    url: Text,
    basic: Option<[Text; 2]>,
    #[serde(default)]
    headers: BTreeMap<Text, Text>,
    next: Option<Text>,
    #[serde(default)]
    hosts: Vec<String>,
    #[serde(default)]
    moves_to: Vec<String>,
}

/// What all calls have.
struct RawCall<'r> {
    at: usize,
    table: &'static str,
    /// The URL comes from elsewhere, and where it may lead is said.
    is_bounded: bool,
    method: Option<&'r Text>,
    url: &'r Text,
    basic: Option<&'r [Text; 2]>,
    headers: &'r BTreeMap<Text, Text>,
    json: Option<&'r Spanned<Value>>,
    form: Option<&'r BTreeMap<String, Text>>,
}

/// The call of a table that has all of a call's fields. They cannot be one flattened struct: serde would lose their spans.
macro_rules! raw_call {
    ($raw:ident, $at:expr, $table:literal, $is_bounded:expr) => {{
        let (method, basic, json, form) = ($raw.method.as_ref(), $raw.basic.as_ref(), $raw.json.as_ref(), $raw.form.as_ref());
        let (url, headers) = (&$raw.url, &$raw.headers);
        RawCall { at: $at, table: $table, is_bounded: $is_bounded, method, url, basic, headers, json, form }
    }};
}

pub(super) fn sending<'n>(
    raw: &Spanned<RawSend>,
    token: Option<&Spanned<RawToken>>,
    names: &impl Fn(Place) -> Names<'n>,
    found: &mut Found<'_>,
) -> Option<Sending> {
    let (at, send) = (raw.span().start, raw.get_ref());
    let here = names(Place::Send);
    let call = raw_call!(send, at, "send", false);
    let call = call_form(&call, &here, found);
    let markups = [("plain", Markup::Plain), ("whatsapp", Markup::WhatsApp)];
    let markup = send.markup.as_ref().map_or(Some(Markup::Plain), |text| found.one_of("send.markup", text, &markups));
    let promises = [("at-most-once", false), ("at-least-once", true)];
    let at_least_once = send.promise.as_ref().map_or(Some(false), |text| found.one_of("send.promise", text, &promises));
    let word = |name: &str| call.as_ref().is_some_and(|call| call.has(&Source::Word(name.to_owned())));
    if call.is_some() && !word("text") {
        found.add(at, "send", "the text is not part of it", "put {text} where the message goes");
    }
    if at_least_once == Some(true) && call.is_some() && !word("id") {
        let problem = "a message may be sent twice, and nothing tells the provider that it is the same";
        let at = send.promise.as_ref().map_or(at, |promise| promise.span().start);
        found.add(at, "send.promise", problem, "send {id} where the provider looks for repetitions, or promise at-most-once");
    }
    if call.is_some() && word("token") != token.is_some() {
        let problem =
            if token.is_some() { "a [token] is fetched and not used" } else { "{token} is used and no [token] fetches one" };
        found.add(at, "send", problem, "");
    }
    let mut positive = |field: &str, value: &Spanned<u32>| {
        if *value.get_ref() == 0 {
            found.add(value.span().start, field, "must be 1 or more", "");
        }
        *value.get_ref()
    };
    let per_second = positive("send.per_second", &send.per_second);
    let burst = send.burst.as_ref().map_or(per_second, |burst| positive("send.burst", burst));
    if *send.text_bytes.get_ref() < 16 {
        found.add(send.text_bytes.span().start, "send.text_bytes", "must be 16 or more", "");
    }
    if let Some(messages) = send.replies.as_ref().filter(|messages| *messages.get_ref() == 0 || send.replies_within_s.is_none()) {
        found.add(messages.span().start, "send.replies", "must be 1 or more, and needs replies_within_s", "");
    }
    let replies = send.replies_within_s.as_ref().map(|within_s| {
        if *within_s.get_ref() == 0 {
            found.add(within_s.span().start, "send.replies_within_s", "must be 1 or more", "");
        }
        (send.replies.as_ref().map_or(u16::MAX, |messages| *messages.get_ref()), *within_s.get_ref())
    });
    let answers = names(Place::Answer);
    let taken = conditions("send.taken", &send.taken, &answers, found);
    if send.error.len() > LIST_MAX {
        found.add(at, "send.error", format!("{} entries; at most {LIST_MAX}", send.error.len()), "");
        return None;
    }
    let errors = send.error.iter().map(|error| error_rule(error, token.is_some(), &answers, found)).collect();
    if send.code.is_empty() && send.error.iter().any(|error| !error.codes.is_empty()) {
        found.add(at, "send.code", "is missing, and an error rule lists codes", "add it, such as code = [\"{json.error.code}\"]");
    }
    let code = templates("send.code", &send.code, &answers, found);
    let sent_id = templates("send.sent_id", &send.sent_id, &answers, found);
    let routes = send.route.iter().map(|raw| route(raw, names, found)).collect();
    let token = token.map(|token| token_call(token, names, found));
    let test = send.test.as_ref().map(|test| test_call(test, &names(Place::Token), found));
    let files = send.file.iter().map(|raw| file_rule(raw, names, found)).collect();
    let campaign = send.campaign.as_ref().map(|raw| campaign_rules(raw, &answers, found));
    Some(Sending {
        call: call?,
        at_least_once: at_least_once?,
        per_second,
        burst,
        text_bytes_max: *send.text_bytes.get_ref(),
        markup: markup?,
        replies,
        taken,
        routes: whole(routes)?,
        code: code?,
        sent_id: sent_id?,
        errors: whole(errors)?,
        token: optional(token)?,
        test: optional(test)?,
        files: whole(files)?,
        campaign: optional(campaign)?,
    })
}

fn file_rule<'n>(raw: &Spanned<RawFile>, names: &impl Fn(Place) -> Names<'n>, found: &mut Found<'_>) -> Option<FileRule> {
    let (at, RawFile { when, kinds, call: calls }) = (raw.span().start, raw.get_ref());
    let (here, answers) = (names(Place::File), names(Place::Answer));
    let first_without_next = calls.iter().position(|call| call.get_ref().next.is_none());
    if calls.len() > FILE_CALLS_MAX || first_without_next.map(|at| at + 1) != Some(calls.len()) {
        found.add(at, "send.file.call", format!("needs 1 to {FILE_CALLS_MAX} calls, with `next` in all but the last"), "");
    }
    let when = conditions("send.file.when", when, &here, found);
    let calls = calls.iter().map(|raw| {
        let (at, raw) = (raw.span().start, raw.get_ref());
        if raw.attach.is_some() && raw.json.is_some() {
            found.add(at, "send.file.call", "has both attach and json", "put the other fields into form");
        }
        let call = call_form(&raw_call!(raw, at, "send.file.call", false), &here, found);
        let taken = raw.taken.as_ref().map(|taken| conditions("send.file.call.taken", taken, &answers, found));
        let next = optional(raw.next.as_ref().map(|next| template("send.file.call.next", next, &answers, found)))?;
        Some(FileCall { call: call?, attach: raw.attach.clone(), next, taken })
    });
    Some(FileRule { when, kinds: kinds.clone(), calls: whole(calls.collect())? })
}

fn campaign_rules(raw: &RawCampaign, names: &Names<'_>, found: &mut Found<'_>) -> Option<CampaignRules> {
    let kind = found.one_of("send.campaign.kind", &raw.kind, &[("sms", MessageKind::Sms), ("whatsapp", MessageKind::WhatsApp)]);
    let replies_from = optional(raw.replies_from.as_ref().map(|from| template("send.campaign.replies_from", from, names, found)))?;
    let [opted_out, invalid, unavailable] =
        [&raw.opted_out, &raw.invalid, &raw.unavailable].map(|codes| codes.iter().map(i64::to_string).collect());
    let callback = Names { place: Place::Callback, ..*names };
    let opted_out_when = conditions("send.campaign.opted_out_when", &raw.opted_out_when, &callback, found);
    Some(CampaignRules { kind: kind?, replies_from, opted_out, opted_out_when, invalid, unavailable })
}

fn test_call(raw: &Spanned<RawTest>, names: &Names<'_>, found: &mut Found<'_>) -> Option<CallForm> {
    let (at, RawTest { url, basic, headers }) = (raw.span().start, raw.get_ref());
    let get = Spanned::new(0..0, "GET".to_owned());
    let (table, method, basic) = ("send.test", Some(&get), basic.as_ref());
    call_form(&RawCall { at, table, is_bounded: false, method, url, basic, headers, json: None, form: None }, names, found)
}

fn error_rule(raw: &RawError, has_token: bool, names: &Names<'_>, found: &mut Found<'_>) -> Option<ErrorRule> {
    let meanings = [
        ("refused", Means::Refused),
        ("spent", Means::Spent),
        ("too-late", Means::TooLate),
        ("recipient", Means::Recipient),
        ("content", Means::Content),
        ("account", Means::Account),
        ("busy", Means::Busy),
        ("token", Means::Token),
    ];
    if raw.when.is_none() && raw.codes.is_empty() {
        found.add(raw.means.span().start, "send.error", "would match every response", "add `when` or `codes`");
    }
    let when = conditions("send.error.when", raw.when.as_deref().unwrap_or_default(), names, found);
    let means = found.one_of("send.error.means", &raw.means, &meanings);
    if means == Some(Means::Token) && !has_token {
        found.add(raw.means.span().start, "send.error.means", "needs a [token] to refresh", "add one, or use \"account\"");
    }
    let after_s = optional(raw.after_s.as_ref().map(|after| template("send.error.after_s", after, names, found)))?;
    Some(ErrorRule { when, codes: raw.codes.iter().map(i64::to_string).collect(), means: means?, after_s })
}

fn token_call<'n>(raw: &Spanned<RawToken>, names: &impl Fn(Place) -> Names<'n>, found: &mut Found<'_>) -> Option<TokenCall> {
    let (at, raw) = (raw.span().start, raw.get_ref());
    let call = raw_call!(raw, at, "token", false);
    let call = call_form(&call, &names(Place::Token), found);
    let answers = names(Place::Answer);
    let value = template("token.value", &raw.value, &answers, found);
    let life_s = raw.life_s.as_ref().map(|text| template("token.life_s", text, &answers, found));
    if *raw.life_s_default.get_ref() == 0 {
        found.add(raw.life_s_default.span().start, "token.life_s_default", "must be 1 or more", "");
    }
    Some(TokenCall { call: call?, value: value?, life_s: optional(life_s)?, life_s_default: *raw.life_s_default.get_ref() })
}

pub(super) fn media_step<'n>(
    raw: &Spanned<RawMedia>,
    names: &impl Fn(Place) -> Names<'n>,
    found: &mut Found<'_>,
) -> Option<MediaStep> {
    let (at, raw) = (raw.span().start, raw.get_ref());
    let method = Spanned::new(0..0, if raw.json.is_some() { "POST" } else { "GET" }.to_owned());
    let call = RawCall {
        at,
        table: "media",
        is_bounded: !raw.hosts.is_empty(),
        method: Some(&method),
        url: &raw.url,
        basic: raw.basic.as_ref(),
        headers: &raw.headers,
        json: raw.json.as_ref(),
        form: None,
    };
    let call = call_form(&call, &names(Place::Media), found);
    let next = optional(raw.next.as_ref().map(|next| template("media.next", next, &names(Place::Answer), found)))?;
    check_hosts(at, "media.hosts", &raw.hosts, found);
    check_hosts(at, "media.moves_to", &raw.moves_to, found);
    Some(MediaStep { call: call?, next, hosts: raw.hosts.clone(), moves_to: raw.moves_to.clone() })
}

/// A part that may be left out; nothing when it is there and faulty.
fn optional<T>(part: Option<Option<T>>) -> Option<Option<T>> {
    part.map_or(Some(None), |part| part.map(Some))
}

fn check_hosts(at: usize, field: &str, hosts: &[String], found: &mut Found<'_>) {
    if hosts.len() > LIST_MAX || hosts.iter().any(|host| host.is_empty() || host.contains(['/', ':', '@'])) {
        found.add(at, field, "must be host names, such as example.com", "");
    }
}

fn route<'n>(raw: &Spanned<RawRoute>, names: &impl Fn(Place) -> Names<'n>, found: &mut Found<'_>) -> Option<Route> {
    let (at, raw) = (raw.span().start, raw.get_ref());
    let call = raw_call!(raw, at, "send.route", !raw.hosts.is_empty());
    let call = call_form(&call, &names(Place::Send), found);
    if call.as_ref().is_some_and(|call| !call.has(&Source::Word("text".to_owned()))) {
        found.add(at, "send.route", "the text is not part of it", "put {text} where the message goes");
    }
    check_hosts(at, "send.route.hosts", &raw.hosts, found);
    let when = conditions("send.route.when", &raw.when, &names(Place::Send), found);
    let taken = raw.taken.as_ref().map(|taken| conditions("send.route.taken", taken, &names(Place::Answer), found));
    Some(Route { when, call: call?, hosts: raw.hosts.clone(), taken })
}

fn call_form(raw: &RawCall<'_>, names: &Names<'_>, found: &mut Found<'_>) -> Option<CallForm> {
    let table = raw.table;
    let methods = [("POST", "POST"), ("GET", "GET"), ("PUT", "PUT")];
    let method = raw.method.map_or(Some("POST"), |text| found.one_of(&format!("{table}.method"), text, &methods));
    let url = template(&format!("{table}.url"), raw.url, names, found);
    let text = raw.url.get_ref();
    if !raw.is_bounded && !["https://", "http://", "{setting."].iter().any(|start| text.starts_with(start)) {
        let remedy = "begin it with https:// or with a setting, such as {setting.api}";
        found.add(raw.url.span().start, &format!("{table}.url"), "has no fixed host", remedy);
    }
    let mut pairs = |field: &str, pairs: Vec<(&String, &Text)>| {
        let field = format!("{table}.{field}");
        whole(pairs.into_iter().map(|(name, text)| Some((name.clone(), template(&field, text, names, found)?))).collect())
    };
    let headers = pairs("headers", raw.headers.iter().map(|(name, text)| (name.get_ref(), text)).collect());
    let form = raw.form.map(|form| pairs("form", form.iter().collect()));
    for name in raw.headers.keys() {
        if axum::http::HeaderName::from_bytes(name.get_ref().as_bytes()).is_err() {
            found.add(
                name.span().start,
                &format!("{table}.headers"),
                format!("`{}` is not a valid header name", name.get_ref()),
                "",
            );
        }
    }
    let body = match (raw.json, form) {
        (Some(json), None) => {
            let form = json_form(json.get_ref(), names, JSON_DEPTH_MAX);
            Some(BodyForm::Json(found.take(&format!("{table}.json"), json.span(), form)?))
        }
        (None, Some(form)) => Some(BodyForm::Form(form?)),
        (None, None) => Some(BodyForm::None),
        (Some(_), Some(_)) => {
            found.add(raw.at, table, "has both json and form", "a call has one body");
            None
        }
    };
    let basic = match raw.basic {
        Some([user, password]) => {
            let field = format!("{table}.basic");
            Some((template(&field, user, names, found)?, template(&field, password, names, found)?))
        }
        None => None,
    };
    Some(CallForm { method: method?, url: url?, basic, headers: headers?, body: body? })
}

fn json_form(value: &Value, names: &Names<'_>, depth: usize) -> Result<JsonForm, String> {
    let Some(depth) = depth.checked_sub(1) else { return Err(format!("nested deeper than {JSON_DEPTH_MAX}")) };
    Ok(match value {
        Value::String(text) => JsonForm::Text(Template::parse(text, names)?),
        Value::Integer(number) => JsonForm::Fixed(number.to_string()),
        Value::Boolean(value) => JsonForm::Fixed(value.to_string()),
        Value::Array(items) => JsonForm::List(items.iter().map(|item| json_form(item, names, depth)).collect::<Result<_, _>>()?),
        Value::Table(fields) => {
            let field = |(name, value): (&String, &Value)| Ok((name.clone(), json_form(value, names, depth)?));
            JsonForm::Object(fields.iter().map(field).collect::<Result<_, String>>()?)
        }
        Value::Float(_) | Value::Datetime(_) => return Err("accepts only strings, integers and booleans".to_owned()),
    })
}

impl CallForm {
    /// Whether a source stands anywhere in it.
    pub fn has(&self, wanted: &Source) -> bool {
        let has = |template: &Template| template.has(|source| source == wanted);
        has(&self.url)
            || self.basic.as_ref().is_some_and(|(user, password)| has(user) || has(password))
            || self.headers.iter().any(|(_, template)| has(template))
            || match &self.body {
                BodyForm::None => false,
                BodyForm::Json(json) => json.has(&has),
                BodyForm::Form(fields) => fields.iter().any(|(_, template)| has(template)),
            }
    }
}

impl JsonForm {
    fn has(&self, has: &impl Fn(&Template) -> bool) -> bool {
        match self {
            Self::Text(template) => has(template),
            Self::Fixed(_) => false,
            Self::List(items) => items.iter().any(|item| item.has(has)),
            Self::Object(fields) => fields.iter().any(|(_, value)| value.has(has)),
        }
    }
}
