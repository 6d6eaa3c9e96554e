//! The text of a profile: TOML to [`Profile`], every fault with its line and a remedy.
//!
//! Beyond the form it checks what makes a profile safe: each callback must be proved by a secret, a time that is judged must be
//! signed, the window must be wide enough for the provider's own repetitions, and a message goes where the profile or the
//! configuration says, never where a callback says.

use super::faults::{Faults, Found};
use super::profile::{Challenge, Cipher, Digest, Encoding, MediaType, Profile, Reply, Signature, Window};
use super::template::{Condition, Names, Place, Source, Template};
use super::text_event::{RawEvent, event};
use super::text_send::{self, RawMedia, RawSend, RawToken};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

/// Longest text of a profile, in bytes.
pub const PROFILE_BYTES_MAX: usize = 64 << 10;
/// Longest name of a profile, secret, setting or kept value, in bytes.
pub const PROFILE_NAME_BYTES_MAX: usize = 40;
/// Largest body of a callback that a profile may ask for, in KiB.
pub const BODY_KIB_MAX: u32 = 4_096;
/// Most rules, conditions, names or fields of a kind.
pub const LIST_MAX: usize = 64;

/// A text with its place.
pub(super) type Text = Spanned<String>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawProfile {
    name: Text,
    title: String,
    /// For readers: facts that the provider's own documentation does not settle.
    #[serde(default)]
    uncertain: Vec<String>,
    body: Option<Text>,
    body_kib: Option<Spanned<u32>>,
    #[serde(default)]
    secrets: Vec<Text>,
    #[serde(default)]
    settings: BTreeMap<Text, String>,
    #[serde(default)]
    checks: Vec<Text>,
    #[serde(default)]
    challenge: Vec<RawChallenge>,
    signature: Option<Spanned<RawSignature>>,
    time: Option<RawTime>,
    cipher: Option<RawCipher>,
    #[serde(default)]
    event: Vec<Spanned<RawEvent>>,
    answer: Option<RawAnswer>,
    #[serde(default)]
    media: Vec<Spanned<RawMedia>>,
    send: Option<Spanned<RawSend>>,
    token: Option<Spanned<RawToken>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawChallenge {
    when: Vec<Text>,
    #[serde(default)]
    signed: bool,
    answer: Text,
    r#type: Option<Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawSignature {
    digest: Text,
    key: Option<Text>,
    of: Vec<Text>,
    #[serde(default)]
    sorted: bool,
    encoding: Text,
    found_in: Text,
    #[serde(default)]
    prefix: String,
    separator: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTime {
    found_in: Text,
    unit: Text,
    past_s: Spanned<u64>,
    ahead_s: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCipher {
    kind: Text,
    key: Text,
    found_in: Text,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawAnswer {
    #[serde(default)]
    body: Option<Text>,
    r#type: Option<Text>,
    within_ms: Option<Spanned<u64>>,
    #[serde(default)]
    repeated_for_s: u64,
}

impl Profile {
    /// Reads and checks a profile. `file` is only named in faults.
    ///
    /// # Errors
    /// Every fault found.
    pub fn parse(file: &str, text: &str) -> Result<Self, Faults> {
        let mut found = Found::new(file, text);
        if text.len() > PROFILE_BYTES_MAX {
            found.add(0, "profile", format!("{} bytes; at most {PROFILE_BYTES_MAX} are allowed", text.len()), "shorten it");
            return Err(found.all());
        }
        let raw: RawProfile = match toml::from_str(text) {
            Ok(raw) => raw,
            Err(error) => {
                let remedy = "docs/guides/channels/webhooks.md explains every field";
                found.add(error.span().map_or(0, |span| span.start), "profile", error.message(), remedy);
                return Err(found.all());
            }
        };
        match build(raw, &mut found) {
            Some(profile) if found.is_none() => Ok(profile),
            // Whatever is missing was told.
            _ => Err(found.all()),
        }
    }
}

fn build(raw: RawProfile, found: &mut Found<'_>) -> Option<Profile> {
    // Names first: every template is read against them.
    let _ = &raw.uncertain;
    name("name", &raw.name, found);
    let secrets: Vec<String> = raw.secrets.iter().map(|text| name("secrets", text, found)).collect();
    let settings: Vec<String> = raw.settings.keys().map(|text| name("settings", text, found)).collect();
    let defaults = raw.settings.values().map(|text| Some(text.clone()).filter(|text| !text.is_empty())).collect();
    let mut kept: Vec<String> = Vec::new();
    for text in raw.event.iter().flat_map(|event| event.get_ref().kept_names()) {
        let text = name("event.keep", text, found);
        if !kept.contains(&text) {
            kept.push(text);
        }
    }
    for (field, count) in [
        ("secrets", secrets.len()),
        ("settings", settings.len()),
        ("checks", raw.checks.len()),
        ("challenge", raw.challenge.len()),
        ("event", raw.event.len()),
        ("event.keep", kept.len()),
        ("media", raw.media.len()),
    ] {
        if count > LIST_MAX {
            found.add(0, field, format!("{count} entries; at most {LIST_MAX}"), "split the profile");
            return None;
        }
    }
    let names = |place| Names { secrets: &secrets, settings: &settings, kept: &kept, place };
    let callback = names(Place::Callback);

    let checks = conditions("checks", &raw.checks, &callback, found);
    let signature = raw.signature.as_ref().map(|raw| signature(raw, &callback, found));
    let cipher = raw.cipher.as_ref().map(|raw| cipher(raw, &callback, found));
    if signature.is_none() && !checks.iter().any(Condition::is_proof) {
        let remedy = "add a [signature], or a check such as \"header.X-Token == {secret.token}\"";
        found.add(raw.name.span().start, "profile", "callbacks are not authenticated", remedy);
    }
    let challenges = raw.challenge.iter().map(|raw| challenge(raw, signature.is_some(), &callback, found)).collect::<Vec<_>>();
    let repeated_for_s = raw.answer.as_ref().map_or(0, |answer| answer.repeated_for_s);
    let window = raw.time.as_ref().map(|raw| {
        let window = window(raw, &callback, found);
        let is_signed = match (&signature, &window) {
            (Some(Some(signature)), Some(window)) => signature.of.iter().any(|part| part.same_source(&window.found_in)),
            (None, Some(_)) => false,
            // What could not be read was told.
            _ => true,
        };
        if !is_signed {
            found.add(
                raw.found_in.span().start,
                "time.found_in",
                "is not signed, so anyone could change it",
                "name a part of signature.of",
            );
        }
        if raw.past_s.get_ref() < &repeated_for_s {
            let problem = format!("the provider repeats a callback for {repeated_for_s} s, and later ones would be refused");
            found.add(raw.past_s.span().start, "time.past_s", problem, "make it at least answer.repeated_for_s");
        }
        window
    });
    let events = raw.event.iter().map(|raw| event(raw, &names(Place::Event), found)).collect::<Vec<_>>();
    if events.is_empty() {
        found.add(raw.name.span().start, "event", "no [[event]], so every callback would be ignored", "add one");
    }
    let (answer, within_ms) = answer(raw.answer.as_ref(), &callback, found);
    let is_form = raw.body.as_ref().and_then(|text| found.one_of("body", text, &[("json", false), ("form", true)]));
    let body_kib = raw.body_kib.as_ref().map_or(64, |kib| {
        if !(1..=BODY_KIB_MAX).contains(kib.get_ref()) {
            found.add(kib.span().start, "body_kib", format!("must be 1 to {BODY_KIB_MAX}"), "");
        }
        *kib.get_ref()
    });
    let media = raw.media.iter().map(|step| text_send::media_step(step, &names, found)).collect::<Vec<_>>();
    if let Some(event) = raw.event.iter().find(|event| event.get_ref().has_media()).filter(|_| media.is_empty()) {
        found.add(event.span().start, "event.media", "the profile does not say how to fetch the file", "add [[media]]");
    }
    let sending = raw.send.as_ref().map(|send| text_send::sending(send, raw.token.as_ref(), &names, found));
    if let (None, Some(token)) = (&raw.send, &raw.token) {
        found.add(token.span().start, "token", "is unused without [send]", "add [send], or remove it");
    }
    let token = Source::Word("token".to_owned());
    if raw.token.is_none() && media.iter().flatten().any(|step| step.call.has(&token)) {
        found.add(raw.media[0].span().start, "media", "{token} is used and no [token] fetches one", "");
    }
    Some(Profile {
        name: raw.name.into_inner(),
        title: raw.title,
        defaults,
        is_form: is_form.unwrap_or(false),
        body_bytes_max: (body_kib as usize) << 10,
        within_ms,
        checks,
        challenges: whole(challenges)?,
        signature: all(signature)?,
        window: all(window)?,
        cipher: all(cipher)?,
        events: whole(events)?,
        answer: answer?,
        media: whole(media)?,
        sending: all(sending)?,
        secrets,
        settings,
    })
}

/// Nothing when a part could not be read; its fault was told.
pub(super) fn all<T>(part: Option<Option<T>>) -> Option<Option<T>> {
    match part {
        Some(None) => None,
        Some(Some(part)) => Some(Some(part)),
        None => Some(None),
    }
}

/// As [`all`], of a list.
pub(super) fn whole<T>(parts: Vec<Option<T>>) -> Option<Vec<T>> {
    parts.into_iter().collect()
}

fn name(field: &str, text: &Text, found: &mut Found<'_>) -> String {
    let value = text.get_ref();
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_' || c == '-';
    if value.is_empty() || value.len() > PROFILE_NAME_BYTES_MAX || !value.chars().all(fits) {
        let remedy = format!("1 to {PROFILE_NAME_BYTES_MAX} of a-z, 0-9, _ and -");
        found.add(text.span().start, field, format!("\"{}\" is not a valid name", crate::problem::clip(value)), remedy);
    }
    value.clone()
}

pub(super) fn template(field: &str, text: &Text, names: &Names<'_>, found: &mut Found<'_>) -> Option<Template> {
    found.take(field, text.span(), Template::parse(text.get_ref(), names))
}

pub(super) fn templates(field: &str, texts: &[Text], names: &Names<'_>, found: &mut Found<'_>) -> Option<Vec<Template>> {
    whole(texts.iter().map(|text| template(field, text, names, found)).collect())
}

/// Conditions; one that could not be read was told and is left out.
pub(super) fn conditions(field: &str, texts: &[Text], names: &Names<'_>, found: &mut Found<'_>) -> Vec<Condition> {
    texts.iter().filter_map(|text| found.take(field, text.span(), Condition::parse(text.get_ref(), names))).collect()
}

fn signature(raw: &Spanned<RawSignature>, names: &Names<'_>, found: &mut Found<'_>) -> Option<Signature> {
    let (at, raw) = (raw.span().start, raw.get_ref());
    let digests =
        [("sha1", Digest::Sha1), ("sha256", Digest::Sha256), ("hmac-sha1", Digest::HmacSha1), ("hmac-sha256", Digest::HmacSha256)];
    let digest = found.one_of("signature.digest", &raw.digest, &digests);
    let encoding = found.one_of("signature.encoding", &raw.encoding, &[("hex", Encoding::Hex), ("base64", Encoding::Base64)]);
    let key = raw.key.as_ref().map(|key| template("signature.key", key, names, found));
    let of = templates("signature.of", &raw.of, names, found);
    let found_in = template("signature.found_in", &raw.found_in, names, found);
    let keyed = matches!(digest, Some(Digest::HmacSha1 | Digest::HmacSha256));
    if digest.is_some() && keyed != raw.key.is_some() {
        let problem = if keyed { "a keyed digest needs a key" } else { "a plain digest has no key: put the secret into `of`" };
        found.add(raw.digest.span().start, "signature.key", problem, "");
    }
    let secret = |template: &Template| template.has(|source| matches!(source, Source::Secret(_)));
    let (key, of) = (all(key)?, of?);
    let has_secret = if keyed { key.as_ref().is_some_and(secret) } else { of.iter().any(secret) };
    if digest.is_some() && !has_secret {
        found.add(at, "signature", "uses no secret, so anyone could sign", "use {secret.NAME}");
    }
    if found_in.as_ref().is_some_and(|found_in| !found_in.has(Source::is_told)) {
        found.add(raw.found_in.span().start, "signature.found_in", "does not come from the callback", "name a header or parameter");
    }
    if raw.separator.as_ref().is_some_and(String::is_empty) {
        found.add(at, "signature.separator", "is empty", "leave it out where there is one signature");
    }
    Some(Signature {
        digest: digest?,
        key,
        of,
        sorted: raw.sorted,
        encoding: encoding?,
        found_in: found_in?,
        prefix: raw.prefix.clone(),
        separator: raw.separator.clone(),
    })
}

fn cipher(raw: &RawCipher, names: &Names<'_>, found: &mut Found<'_>) -> Option<Cipher> {
    let kind = found.one_of("cipher.kind", &raw.kind, &[("aes-256-cbc", ())]);
    let key = template("cipher.key", &raw.key, names, found);
    let found_in = template("cipher.found_in", &raw.found_in, names, found);
    kind?;
    Some(Cipher { key: key?, found_in: found_in? })
}

fn challenge(raw: &RawChallenge, has_signature: bool, names: &Names<'_>, found: &mut Found<'_>) -> Option<Challenge> {
    let when = conditions("challenge.when", &raw.when, names, found);
    let at = raw.answer.span().start;
    if raw.signed && !has_signature {
        found.add(at, "challenge.signed", "the profile has no [signature]", "compare a secret in `when` instead");
    }
    if !raw.signed && when.len() == raw.when.len() && !when.iter().any(Condition::is_proof) {
        let remedy = "set signed = true, or compare a secret in `when`";
        found.add(at, "challenge", "is not authenticated", remedy);
    }
    let answer = reply("challenge", Some(&raw.answer), raw.r#type.as_ref(), names, found);
    Some(Challenge { when, signed: raw.signed, answer: answer? })
}

fn reply(field: &str, body: Option<&Text>, kind: Option<&Text>, names: &Names<'_>, found: &mut Found<'_>) -> Option<Reply> {
    let kinds = [("text", MediaType::Text), ("json", MediaType::Json), ("xml", MediaType::Xml)];
    let media_type = match kind {
        Some(kind) => found.one_of(&format!("{field}.type"), kind, &kinds),
        None => Some(MediaType::Text),
    };
    let body = match body {
        Some(body) => template(&format!("{field}.body"), body, names, found),
        None => Some(Template::default()),
    };
    Some(Reply { media_type: media_type?, body: body? })
}

fn answer(raw: Option<&RawAnswer>, names: &Names<'_>, found: &mut Found<'_>) -> (Option<Reply>, u64) {
    let within_ms = raw.and_then(|raw| raw.within_ms.as_ref()).map_or(5_000, |within| {
        if !(100..=60_000).contains(within.get_ref()) {
            found.add(within.span().start, "answer.within_ms", "must be 100 to 60000", "");
        }
        *within.get_ref()
    });
    let (body, kind) = raw.map_or((None, None), |raw| (raw.body.as_ref(), raw.r#type.as_ref()));
    (reply("answer", body, kind, names, found), within_ms)
}

fn window(raw: &RawTime, names: &Names<'_>, found: &mut Found<'_>) -> Option<Window> {
    let in_ms = found.one_of("time.unit", &raw.unit, &[("s", false), ("ms", true)]);
    let found_in = template("time.found_in", &raw.found_in, names, found);
    Some(Window { found_in: found_in?, in_ms: in_ms?, past_s: *raw.past_s.get_ref(), ahead_s: raw.ahead_s })
}
