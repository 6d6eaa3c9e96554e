//! Checks a line's settings, and reads its files, before anything starts.

mod menu;
mod phone;
mod trunk;

pub(crate) use trunk::Trunk;

use crate::prompts::{self, Prompts};
use crate::settings::{Choice, Listener, Settings};
use crate::sip::Target;
use ipnet::IpNet;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use tidegate_channels::Ice;
use tidegate_channels::channel::{Check, Egress};
use tidegate_channels::provider::Secret;
use tidegate_media::Clip;
use tidegate_model::input::ContactRequest;
use tidegate_model::policy::{Closed, PolicyView};
use tidegate_model::{ClassName, Level, QueueName, SeatId, SkillName, TagName};

pub const MAIN_MENU: &str = "main";
const KEYS: &str = "0123456789*#";
/// In the block list, callers without a number.
const WITHHELD: &str = "withheld";
const CALLS_MAX: u16 = 15_000;
/// The most entries of each list in a confined line.
const TRUNKS_MAX: usize = 16;
const MENUS_MAX: usize = 100;
const LIST_MAX: usize = 1_000;

/// A checked line.
#[derive(Clone, PartialEq)]
pub struct Config {
    pub(crate) settings: Settings,
    pub(crate) queue: QueueName,
    pub(crate) trunks: Vec<Trunk>,
    /// Its numbers as carriers send them, before a trunk's rules. They are claimed too, so that no rule takes another line's calls.
    aliases: BTreeSet<String>,
    /// The seats and passwords of the phones that register, by username.
    pub(crate) phone_logins: BTreeMap<String, (SeatId, Secret)>,
    pub(crate) ice: Ice,
    pub(crate) lookup_key: Option<Secret>,
    pub(crate) prompts: Prompts,
    /// The prompts of menus that have a file.
    pub(crate) menus: BTreeMap<String, Clip>,
    pub(crate) recordings: BTreeMap<String, Clip>,
    pub(crate) speech_key: Option<Secret>,
    pub(crate) bot_tokens: BTreeMap<SeatId, Secret>,
    /// Whether it came over the API.
    pub(crate) is_confined: bool,
    pub(crate) egress: Egress,
}

/// Whether a number is among the patterns. A leading `+` counts: `+44*` does not allow the national `44…`.
fn matches(patterns: &[String], number: &str) -> bool {
    patterns.iter().any(|pattern| pattern.strip_suffix('*').map_or(pattern == number, |start| number.starts_with(start)))
}

/// How closely a pattern fits an incoming call's number, if it does. Carriers send a number with or without its `+`.
pub(crate) fn fit(pattern: &str, number: &str) -> Option<(bool, usize)> {
    let (bare, own) = (number.trim_start_matches('+'), pattern.strip_prefix('+').unwrap_or(pattern));
    let fits = own.strip_suffix('*').map_or(own == bare, |start| bare.starts_with(start));
    fits.then(|| (!pattern.ends_with('*'), own.len()))
}

fn is_user(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "+-_.".contains(c))
}

pub fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('+').unwrap_or(text);
    (1..=20).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_number_pattern(text: &str) -> bool {
    text == "+*" || text == "*" || is_number(text.strip_suffix('*').unwrap_or(text))
}

/// The entries that are hosts or networks.
pub(crate) fn networks(list: &[String]) -> Vec<IpNet> {
    list.iter().filter_map(|text| text.parse().ok().or_else(|| Some(IpNet::from(text.parse::<IpAddr>().ok()?)))).collect()
}

/// A number without the separators that people write.
pub fn without_separators(text: &str) -> String {
    Some(text.replace([' ', '-', '.', '(', ')'], "")).filter(|bare| is_number(bare)).unwrap_or_else(|| text.to_owned())
}

impl Choice {
    /// Adds to what the caller has asked for so far.
    pub(crate) fn apply(&self, request: &mut ContactRequest) {
        request.queue = self.queue.as_deref().map_or(request.queue, QueueName::of);
        request.class = self.class.as_deref().map_or(request.class, ClassName::of);
        for (skill, level) in self.skills.iter().map(|(skill, level)| (SkillName::of(skill), Level(*level))) {
            let place = request.skills.iter_mut().find(|(own, _)| own.is_none() || *own == skill);
            place.into_iter().for_each(|place| *place = (skill, level));
        }
        request.tags.iter_mut().filter(|tag| tag.is_none()).zip(&self.tags).for_each(|(place, tag)| *place = TagName::of(tag));
    }
}

impl Config {
    /// A line that loopback callers reach at any number, and the customers of every inbox.
    pub fn demonstration(check: &mut Check<'_>, listen: SocketAddr) -> Option<Self> {
        let settings = serde_json::json!({
            "name": check.account.name, "account": check.account.account.0, "numbers": ["*"], "click_to_call": ["*"],
            "sip": { "listen": listen, "drain_s": 0 }, "trunk": [{ "addresses": ["127.0.0.0/8", "::1"] }], "voicemail": { "key": "2" },
        });
        Some(Self::check(&serde_json::from_value(settings).ok()?, check))
    }

    pub(crate) fn check(settings: &Settings, check: &mut Check<'_>) -> Self {
        let mut settings = settings.clone();
        for numbers in [&mut settings.numbers, &mut settings.dial, &mut settings.block] {
            numbers.iter_mut().for_each(|number| *number = without_separators(number));
        }
        let unify =
            |number: &String| settings.standard_forms(number).map_or_else(|| number.clone(), |[international, _]| international);
        settings.block =
            settings.block.iter().map(|number| if number.starts_with('+') { number.clone() } else { unify(number) }).collect();
        choose_listener(&mut settings.sip, check);
        let trunks = Trunk::check_all(&settings.trunk, check);
        let sources = |number| trunks.iter().flat_map(move |trunk| trunk.settings.rewrite.called_in.sources(number));
        let aliases = settings.numbers.iter().map(String::as_str).flat_map(sources).collect();
        let (phone_logins, lookup_key) = (phone::logins(&settings, check), menu::lookup_key(&settings, check));
        let ice = settings.ice.as_ref().map(|ice| ice.check("ice", check)).unwrap_or_default();
        // Menus and recordings that name one file share its audio.
        let mut clips = BTreeMap::new();
        let mut read = |key: String, name: &String, path: &PathBuf| {
            let file = check.file(&key, path)?;
            let clip = clips.entry(path.clone()).or_insert_with(|| prompts::read(check, path, &file)).clone();
            Some((name.clone(), clip.map_err(|error| check.error(&key, error)).ok()?))
        };
        let menus = settings
            .menu
            .iter()
            .filter_map(|(name, menu)| read(format!("menu.{name}.prompt"), name, menu.prompt.as_ref()?))
            .collect();
        let recordings =
            settings.recordings.iter().filter_map(|(name, path)| read(format!("recordings.{name}"), name, path)).collect();
        let prompts = settings.prompts.as_ref().map(|directory| Prompts::read(check, directory));
        let prompts = prompts.and_then(|read| read.map_err(|error| check.error("prompts", error)).ok()).unwrap_or_default();
        let key_file = settings.speech.as_ref().and_then(|speech| speech.key_file.as_ref());
        let speech_key = secret(check, "speech.key_file", key_file);
        let token = |(at, bot): (usize, &crate::settings::Bot)| {
            Some((SeatId(bot.seat), secret(check, &format!("bot[{at}].token_file"), bot.token_file.as_ref())?))
        };
        let bot_tokens = settings.bot.iter().enumerate().filter_map(token).collect();
        let queue = settings.queue.as_deref().map_or(QueueName::NONE, QueueName::of);
        let (is_confined, egress) = (check.is_confined(), check.egress());
        let config = Self {
            settings,
            queue,
            trunks,
            aliases,
            phone_logins,
            ice,
            lookup_key,
            prompts,
            menus,
            recordings,
            speech_key,
            bot_tokens,
            is_confined,
            egress,
        };
        if is_confined {
            config.check_confined(check);
        }
        config.claim_numbers(check);
        config.check_values(check);
        config.check_phones(check);
        config.check_menus(check);
        check.policy.into_iter().for_each(|policy| config.check_names(policy, check));
        config
    }

    fn has_trunk_for(&self, number: &str) -> bool {
        self.trunks.iter().any(|trunk| trunk.uri_of(number).is_some())
    }

    /// Whether the block list has a caller. A withheld number is empty.
    pub(crate) fn blocks(&self, caller: &str) -> bool {
        let has = |number: &str| self.settings.block.iter().any(|pattern| fit(pattern, number).is_some());
        if caller.is_empty() || self.settings.block.is_empty() {
            return has(WITHHELD);
        }
        let Some([international, dialled]) = self.settings.standard_forms(caller) else { return has(caller) };
        has(caller) || has(&international) || matches(&self.settings.block, &dialled)
    }

    /// How closely the best of its numbers fits a dialled one.
    pub(crate) fn fit(&self, dialled: &str) -> Option<(bool, usize)> {
        self.settings.numbers.iter().chain(&self.aliases).filter_map(|pattern| fit(pattern, dialled)).max()
    }

    pub(crate) fn may_dial(&self, number: &str) -> bool {
        self.allowed_form(number).is_some()
    }

    /// The first form of a number that the line may dial. Only that form is sent, so no conversion can evade the list.
    pub(crate) fn allowed_form(&self, number: &str) -> Option<String> {
        let is_allowed = |form: &str| is_number(form) && matches(&self.settings.dial, form) && self.has_trunk_for(form);
        if is_allowed(number) {
            return Some(number.to_owned());
        }
        self.settings.standard_forms(number)?.into_iter().find(|form| is_allowed(form))
    }

    pub(crate) fn caller_id(&self) -> &str {
        let own = self.settings.caller_id.iter().chain(&self.settings.numbers).find(|number| is_number(number));
        own.map_or("tidegate", String::as_str)
    }

    /// Numbers are claimed without their `+`, and a national one also in its E.164 form.
    fn claim_numbers(&self, check: &mut Check<'_>) {
        let (mut claimed, here) = (BTreeSet::new(), format!("number on port {}", self.settings.sip.listen.port()));
        for (at, number) in self.settings.numbers.iter().enumerate() {
            for form in [number.clone(), self.settings.international(number)] {
                let (key, bare) = (format!("numbers[{at}]"), form.trim_start_matches('+'));
                // A line that takes any number has no say over other listeners.
                if bare != "*" && claimed.insert(bare.to_owned()) {
                    check.claim(&key, "number", bare);
                }
            }
            if self.is_confined || number.trim_start_matches('+') == "*" {
                check.claim(&format!("numbers[{at}]"), &here, number.trim_start_matches('+'));
            }
        }
        for bare in self.aliases.iter().map(|alias| alias.trim_start_matches('+')) {
            if bare != "*" && claimed.insert(bare.to_owned()) {
                check.claim("trunk", "number", bare);
            }
        }
    }

    fn check_confined(&self, check: &mut Check<'_>) {
        let Settings { numbers, route, menu, dial, click_to_call, trunk, phone, speech, bot, .. } = &self.settings;
        let lists = [
            ("trunk", trunk.len(), TRUNKS_MAX),
            ("bot", bot.len(), TRUNKS_MAX),
            ("menu", menu.len(), MENUS_MAX),
            ("recordings", self.settings.recordings.len(), MENUS_MAX),
            ("numbers", numbers.len(), LIST_MAX),
            ("route", route.len(), LIST_MAX),
            ("dial", dial.len(), LIST_MAX),
            ("block", self.settings.block.len(), LIST_MAX),
            ("extensions", self.settings.extensions.len(), LIST_MAX),
            ("trunk", self.aliases.len(), LIST_MAX),
            ("phone", phone.len(), LIST_MAX),
            ("click_to_call", click_to_call.len(), LIST_MAX),
            ("trunk", trunk.iter().map(|trunk| trunk.addresses.len()).sum(), LIST_MAX),
        ];
        for (key, found, most) in lists.into_iter().filter(|(_, found, most)| found > most) {
            check.error(key, format!("at most {most} entries, found {found}"));
        }
        for (at, number) in numbers.iter().enumerate() {
            let bare = number.strip_prefix('+').unwrap_or(number);
            if !is_user(bare) || bare.contains('+') {
                check.error(
                    &format!("numbers[{at}]"),
                    "expected a whole number such as \"+15550100\"; only the node's file may use *",
                );
            }
        }
        for (at, phone) in phone.iter().enumerate() {
            Target::parse(&phone.address, &self.egress)
                .into_iter()
                .for_each(|to| check_host(check, &format!("phone[{at}].address"), &to.host, false));
        }
        let has_key = speech.as_ref().is_some_and(|speech| speech.key_file.is_some());
        let mut urls: Vec<_> =
            bot.iter().enumerate().map(|(at, bot)| (format!("bot[{at}].url"), &bot.url, bot.token_file.is_some())).collect();
        urls.extend(speech.iter().map(|speech| ("speech.url".to_owned(), &speech.url, has_key)));
        urls.extend(speech.iter().flat_map(|speech| &speech.speech_url).map(|url| ("speech.speech_url".to_owned(), url, has_key)));
        for (key, url, gets_secret) in urls {
            url.parse::<axum::http::Uri>()
                .into_iter()
                .for_each(|uri| check_host(check, &key, uri.host().unwrap_or_default(), gets_secret));
        }
    }

    fn check_values(&self, check: &mut Check<'_>) {
        let settings = &self.settings;
        let mut require = |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(key, problem));
        let is_pattern = |text: &str| !text.is_empty() && !text.trim_end_matches('*').contains(['*', ' ']);
        require(
            "numbers",
            settings.numbers.iter().all(|number| is_pattern(number)),
            "expected numbers such as \"+15550100\", \"800*\" or \"*\"",
        );
        require(
            "dial",
            settings.dial.iter().all(|text| is_number_pattern(text)),
            "expected numbers such as \"+15550100\", or beginnings such as \"+1555*\"",
        );
        let is_caller = |text: &String| text == WITHHELD || is_number_pattern(text);
        require("block", settings.block.iter().all(is_caller), "expected numbers, beginnings such as \"+1900*\", or \"withheld\"");
        require("forward_s", (1..=86_400).contains(&settings.forward_s()), "must be 1 to 86400");
        require("country", settings.country.is_some() == settings.country().is_some(), "expected a country code such as \"GB\"");
        require(
            "dial",
            settings.dial.is_empty() || self.trunks.iter().any(|trunk| trunk.server.is_some()),
            "needs a trunk with a server",
        );
        require("caller_id", settings.caller_id.as_deref().is_none_or(is_number), "expected digits, with an optional +");
        require("callback_key", settings.callback_key.is_none() || !settings.dial.is_empty(), "needs the numbers in dial");
        let voicemail_key = settings.voicemail.as_ref().and_then(|voicemail| voicemail.key);
        for (name, key) in [("callback_key", settings.callback_key), ("voicemail.key", voicemail_key)] {
            require(name, key.is_none_or(|key| KEYS.contains(key)), "expected one key: 0 to 9, * or #");
        }
        require("voicemail.key", voicemail_key.is_none() || voicemail_key != settings.callback_key, "is also the callback_key");
        require(
            "trunk",
            !settings.trunk.is_empty() || !settings.click_to_call.is_empty(),
            "nobody can call this line; add a trunk",
        );
        let is_url = |url: &str, scheme: &str| {
            let uri = url.parse::<axum::http::Uri>().ok().filter(|uri| uri.host().is_some());
            uri.is_some_and(|uri| uri.scheme_str().is_some_and(|own| own.strip_suffix('s') == Some(scheme) || own == scheme))
        };
        for (at, bot) in settings.bot.iter().enumerate() {
            require(&format!("bot[{at}].url"), is_url(&bot.url, "ws"), "expected a ws:// or wss:// URL");
        }
        let mut urls = settings.speech.iter().flat_map(|speech| speech.speech_url.iter().chain([&speech.url]));
        require("speech.url", urls.all(|url| is_url(url, "http")), "expected an http:// or https:// URL");
        let mut ranges = vec![("announce_s", settings.announce_s, 3_600), ("connect_s", settings.connect_s, 120)];
        ranges.extend(settings.calls_max.map(|calls| ("calls_max", calls, CALLS_MAX)));
        ranges.extend(settings.voicemail.iter().map(|voicemail| ("voicemail.length_s", voicemail.length_s, 600)));
        ranges.extend(settings.speech.iter().map(|speech| ("speech.timeout_s", speech.timeout_s, 120)));
        for (key, found, most) in ranges {
            require(key, (1..=most).contains(&found), &format!("must be 1 to {most}, found {found}"));
        }
    }

    /// The route of a dialled number.
    pub(crate) fn route(&self, dialled: &str) -> Choice {
        let matching = self.settings.route.iter().filter(|(pattern, _)| fit(&without_separators(pattern), dialled).is_some());
        let longest = matching.max_by_key(|(pattern, _)| (!pattern.ends_with('*'), pattern.len()));
        longest.map(|(_, choice)| choice.clone()).unwrap_or_default()
    }

    /// Whether calls are recorded or transcribed. The customer is then told so.
    pub(crate) fn keeps_calls(&self) -> bool {
        self.settings.record || self.settings.speech.as_ref().is_some_and(|speech| speech.transcribe_calls)
    }

    fn check_names(&self, policy: PolicyView<'_>, check: &mut Check<'_>) {
        let settings = &self.settings;
        let queues: Vec<_> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
        let classes: Vec<_> = policy.classes.iter().map(|class| class.name.as_str()).collect();
        let skills: Vec<_> = policy.skills.iter().map(String::as_str).collect();
        let messages = settings.voicemail.as_ref().map(|voicemail| voicemail.queue.as_ref());
        let mut named = vec![("people_queue".to_owned(), settings.people_queue.as_ref(), &queues)];
        named.push(("voicemail.queue".to_owned(), messages.flatten(), &queues));
        named.extend(settings.extensions.iter().map(|(number, queue)| (format!("extensions.{number}"), Some(queue), &queues)));
        for (at, choice) in self.choices() {
            named.extend([(at.clone(), choice.queue.as_ref(), &queues), (at.clone(), choice.class.as_ref(), &classes)]);
            named.extend(choice.skills.keys().map(|skill| (at.clone(), Some(skill), &skills)));
        }
        for (key, name, known) in named {
            if let Some(name) = name.filter(|name| !known.contains(&name.as_str())) {
                check.error(&key, format!("unknown name {name:?}; expected one of {}", known.join(", ")));
            }
        }
        let find = |name: Option<&String>| {
            let name = name.or(settings.queue.as_ref()).unwrap_or(policy.default_queue);
            policy.queues.iter().find(|queue| queue.name == *name)
        };
        match messages.and_then(find) {
            Some(queue) if queue.hours.is_some() && queue.closed == Closed::Refuse => {
                check.error(
                    "voicemail.queue",
                    "this queue would refuse messages outside its opening hours; set closed = \"wait\" in the policy",
                );
            }
            Some(queue) if queue.gives_up_after.is_some() => {
                check.warnings.push((
                    "voicemail.queue".into(),
                    "a message that waits longer than this queue's gives_up_after is never heard".into(),
                ));
            }
            _ => {}
        }
        let chosen = self.choices().into_iter().filter_map(|(at, choice)| Some((at, Some(choice.queue.as_ref()?))));
        for (key, name) in chosen.chain([("queue".to_owned(), None)]) {
            if settings.weight == 1 && find(name).is_some_and(|queue| !queue.exclusive) {
                check
                    .warnings
                    .push((key, "an agent who is in a chat is offered a call as well; set exclusive = true for this queue".into()));
            }
        }
    }

    /// The listener that a line opens or shares.
    pub fn listener(&self) -> &Listener {
        &self.settings.sip
    }

    /// Whether a line records calls or takes voicemail.
    pub fn stores_audio(&self) -> bool {
        self.settings.record || self.settings.voicemail.is_some()
    }
}

fn secret(check: &mut Check<'_>, key: &str, file: Option<&PathBuf>) -> Option<Secret> {
    check.secret_lines(key, file?, "the secret on its first line").first().map(Secret::new)
}

/// Reports a forbidden host. Only a new host that gets a secret requires the secrets to be sent again.
fn check_host(check: &mut Check<'_>, key: &str, host: &str, gets_secret: bool) {
    if gets_secret {
        check.host(key, host);
    } else if let Err(error) = check.egress().check_host(host) {
        check.error(key, error);
    }
}

/// Checks a line's own listener, or gives a confined line the shared one.
fn choose_listener(listener: &mut Listener, check: &mut Check<'_>) {
    if !check.is_confined() {
        check_listener(listener, check.base).into_iter().for_each(|(key, problem)| check.error(&format!("sip.{key}"), problem));
    } else if *listener != Listener::default() {
        check.error("sip", "cannot be set over the API; remove it, and the line uses the operator's listener");
    } else if let Some(shared) = check.shared_listener("sip") {
        *listener = shared;
    } else {
        check.error(
            "sip",
            "this server has no SIP listener for tenants; its operator must add [resources.sip] to the configuration",
        );
    }
}

/// The faults of a listener's table, each with its key. Its paths are made to start from `base`.
pub fn check_listener(listener: &mut Listener, base: &Path) -> Vec<(&'static str, String)> {
    for file in [&mut listener.certificate_file, &mut listener.key_file].into_iter().flatten() {
        *file = base.join(&*file);
    }
    let mut faults = Vec::new();
    match tidegate_http::tls::server(listener.certificate_file.as_deref(), listener.key_file.as_deref()) {
        Err(problem) => faults.push(("certificate_file", problem)),
        Ok(tls) if tls.is_some() != listener.tls_listen.is_some() => {
            faults.push(("tls_listen", "TLS needs tls_listen, certificate_file and key_file".to_owned()));
        }
        Ok(_) => {}
    }
    if listener.inner.as_ref().is_some_and(|inner| networks(&inner.networks).len() != inner.networks.len()) {
        faults.push(("inner.networks", "expected networks such as \"10.0.0.0/8\"".to_owned()));
    }
    let ([first, last], wanted) = (listener.rtp_ports, u32::from(listener.calls_max) * 4);
    if first < 1_024 || u32::from(last) + 1 < u32::from(first) + wanted {
        faults.push(("rtp_ports", format!("calls_max needs {wanted} ports or more, from 1024 on")));
    }
    let ranges = [
        ("calls_max", listener.calls_max, CALLS_MAX),
        ("tenant_calls_max", listener.tenant_calls_max.unwrap_or(1), listener.calls_max.max(1)),
        ("media_timeout_s", listener.media_timeout_s, u16::MAX),
        ("session_min_s", listener.session_min_s, 1_800),
    ];
    let wrong = ranges.into_iter().filter(|(_, found, most)| !(1..=*most).contains(found));
    faults.extend(wrong.map(|(key, found, most)| (key, format!("must be 1 to {most}, found {found}"))));
    faults
}
