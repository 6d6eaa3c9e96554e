//! Checks menus, routes, the back end and the overflow number.

use super::{Config, KEYS, MAIN_MENU};
use crate::settings::{Choice, Settings};
use tidegate_channels::channel::Check;
use tidegate_channels::provider::Secret;
use tidegate_model::limits::{NAME_BYTES_MAX, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};

const DIGITS_MAX: u16 = 32;
const SAY_CHARS_MAX: usize = 1_000;
const KEY_EXPECTED: &str = "at least 32 characters of Base64, as from `openssl rand -base64 32`";

/// Checks the back end's URL, and reads its signing key.
pub(super) fn lookup_key(settings: &Settings, check: &mut Check<'_>) -> Option<Secret> {
    let lookup = settings.lookup.as_ref()?;
    let url = lookup.url.parse::<axum::http::Uri>().ok().filter(|url| matches!(url.scheme_str(), Some("http" | "https")));
    match url.as_ref().and_then(|url| url.host()) {
        Some(host) => check.host("lookup.url", host),
        None => check.error("lookup.url", "expected an http:// or https:// URL"),
    }
    let key = check.secret_lines("lookup.signing_key_file", &lookup.signing_key_file, KEY_EXPECTED).first().map(Secret::new)?;
    if key.expose().trim_start_matches("whsec_").len() < 32 || standardwebhooks::Webhook::new(key.expose()).is_err() {
        check.error("lookup.signing_key_file", format!("must hold {KEY_EXPECTED}"));
    }
    Some(key)
}

impl Config {
    pub(super) fn check_menus(&self, check: &mut Check<'_>) {
        let Settings { menu: menus, speech, voicemail, lookup, overflow, .. } = &self.settings;
        let mut require = |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(key, problem));
        let mut ranges = Vec::from_iter(lookup.iter().map(|lookup| ("lookup.timeout_s".to_owned(), lookup.timeout_s, 10)));
        require("menu", menus.is_empty() || menus.contains_key(MAIN_MENU), "one menu must be named main");
        for (name, menu) in menus {
            let at = format!("menu.{name}");
            require(&at, menu.prompt.is_some() != menu.say.is_some(), "needs either prompt or say");
            require(&format!("{at}.say"), menu.say.is_none() || speech.is_some(), "needs a speech service; or record a prompt");
            ranges.extend([(format!("{at}.timeout_s"), menu.timeout_s, 60), (format!("{at}.tries"), menu.tries, 10)]);
            for key in menu.keys.keys() {
                require(&format!("{at}.keys.{key}"), key.len() == 1 && KEYS.contains(key), "expected one key: 0 to 9, * or #");
            }
            let Some(collect) = &menu.collect else { continue };
            let is_name = (1..=NAME_BYTES_MAX).contains(&collect.name.len()) && !collect.name.contains(char::is_control);
            require(&format!("{at}.collect.name"), is_name, "expected 1 to 64 bytes on one line");
            require(&format!("{at}.collect.end_key"), matches!(collect.end_key, '#' | '*'), "expected # or *");
            require(&format!("{at}.collect.secret"), !collect.secret || lookup.is_some(), "needs the line's lookup table");
            ranges.push((format!("{at}.collect.max"), collect.max, DIGITS_MAX));
            ranges.push((format!("{at}.collect.min"), collect.min, collect.max.max(1)));
        }
        if let Some(overflow) = overflow {
            require("overflow.number", self.may_dial(&overflow.number), "expected a number that dial allows");
            require(
                "overflow",
                overflow.after_s.is_some() || overflow.closed || overflow.refused,
                "needs after_s, closed or refused",
            );
            ranges.extend(overflow.after_s.map(|seconds| ("overflow.after_s".to_owned(), seconds, 3_600)));
        }
        let transcribes = voicemail.as_ref().is_some_and(|voicemail| voicemail.transcribe == Some(true));
        require("voicemail.transcribe", !transcribes || speech.is_some(), "needs a speech service");
        for (key, found, most) in ranges {
            require(&key, (1..=most).contains(&found), &format!("must be 1 to {most}, found {found}"));
        }
        for (at, choice) in self.choices() {
            self.faults_of(choice).for_each(|fault| check.error(&at, fault));
        }
    }

    /// Why this line cannot follow a choice, be it configured or from the back end.
    pub(crate) fn faults_of(&self, choice: &Choice) -> impl Iterator<Item = &'static str> + use<> {
        let Settings { menu, speech, voicemail, lookup, .. } = &self.settings;
        let are_levels = choice.skills.len() <= REQUEST_SKILLS_MAX && choice.skills.values().all(|level| (1..=10).contains(level));
        let is_sayable = |text: &String| (1..=SAY_CHARS_MAX).contains(&text.chars().count());
        let rules = [
            (choice.menu.as_ref().is_none_or(|next| menu.contains_key(next)), "names a menu that does not exist"),
            (!choice.voicemail || voicemail.is_some(), "needs the line's voicemail table"),
            (!choice.lookup || lookup.is_some(), "needs the line's lookup table"),
            (choice.destinations() <= 1, "may have only one of menu, voicemail, forward and hang_up"),
            (choice.forward.as_ref().is_none_or(|number| self.may_dial(number)), "forward must be a number that dial allows"),
            (choice.say.is_none() || speech.is_some(), "say needs a speech service"),
            (choice.say.as_ref().is_none_or(is_sayable), "say must have 1 to 1,000 characters"),
            (choice.tags.len() <= REQUEST_TAGS_MAX, "at most 4 tags"),
            (are_levels, "at most 4 skills, with levels from 1 to 10"),
        ];
        rules.into_iter().filter(|(holds, _)| !holds).map(|(_, fault)| fault)
    }

    /// Each with its key in the table.
    pub(super) fn choices(&self) -> Vec<(String, &Choice)> {
        let mut all = Vec::new();
        for (name, menu) in &self.settings.menu {
            all.extend(menu.keys.iter().map(|(key, choice)| (format!("menu.{name}.keys.{key}"), choice)));
            all.extend(menu.collect.iter().map(|collect| (format!("menu.{name}.collect.then"), &collect.then)));
            all.extend(menu.otherwise.iter().map(|choice| (format!("menu.{name}.otherwise"), choice)));
        }
        all.extend(self.settings.route.iter().map(|(number, choice)| (format!("route.{number}"), choice)));
        all
    }
}
