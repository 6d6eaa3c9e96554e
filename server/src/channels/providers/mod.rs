//! The built-in provider channels: WeChat, WeCom, and accounts that a profile describes.
//!
//! This module checks their settings. What the provider thinks of them shows in a test, or in the running account's health.

mod settings;

use crate::suggest::unknown;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::{Channel, Check, Egress, Host, RunsOn, Started, Terms, TestStep};
use tidegate_channels::kit::{self, KitConfig, Machine, Profile};
use tidegate_channels::provider::{Account, Allowance, Rate, Secret};
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::{KefuConfig, OfficialConfig};
use tidegate_channels::{ProviderAccounts, ProviderConfig};
use tidegate_model::Millis;
use tidegate_model::policy::AccountProfile;

/// Longest AppID or `open_kfid` over the API.
const ID_BYTES_MAX: usize = 64;

/// A provider channel from its section, its check, the constructor that its settings choose, and the key that decides where an account connects.
macro_rules! provider {
    ($name:ident, $section:literal, $settings:ty, $check:ident, $config:expr, $address:literal) => {
        /// A messaging provider's channel.
        pub struct $name;

        impl Channel for $name {
            const SECTION: &'static str = $section;
            const RUNS_ON: RunsOn = RunsOn::Leader;
            const CAN_BE_CONFINED: bool = true;
            type Settings = $settings;
            type Config = ProviderConfig;

            fn check(&self, settings: &$settings, check: &mut Check<'_>) -> Option<ProviderConfig> {
                let config = ($config)(settings)($check(settings, check)?, check.egress());
                config.hosts().iter().for_each(|host| check.host($address, host));
                Some(config)
            }

            fn terms(&self, config: &ProviderConfig, _: &Host) -> Terms {
                config.terms()
            }

            async fn test(&self, _: Account, config: ProviderConfig, _: Host) -> Vec<TestStep> {
                config.test().await
            }

            async fn start(&self, accounts: Vec<(Account, ProviderConfig)>, host: Host) -> Started {
                Ok(Box::new(ProviderAccounts::start(accounts, host)))
            }
        }
    };
}

provider!(WeChat, "wechat", settings::WeChat, official, wechat_kind, "api");
provider!(WeCom, "wecom", settings::WeCom, kefu, |_| ProviderConfig::wecom, "api");
provider!(Profiles, "channel", settings::ProfileAccount, profiled, |_| ProviderConfig::profile, "settings");

/// Tells routing how many replies a provider takes after a customer's message, and for how long.
pub fn limit_replies(profile: &mut AccountProfile, allowance: Allowance) {
    profile.answers = Some(allowance.messages).filter(|messages| *messages != Allowance::ANY);
    let ends = allowance.within_s != Allowance::ENDLESS.within_s;
    profile.answerable_for = ends.then_some(Millis(allowance.within_s.saturating_mul(1_000)));
}

/// The sets of token and EncodingAESKey of a callback.
fn keys(file: &Path, receiver: &str, check: &mut Check<'_>) -> Vec<Key> {
    const PART: &str = "callback_keys_file";
    let lines = check.secret_lines(PART, file, "the callback's token and EncodingAESKey in one line, a space between them");
    if lines.len() > 2 {
        check.error(PART, format!("{} lines; expected one, or two during key rotation", lines.len()));
    }
    let mut keys = Vec::new();
    for (number, line) in (1..).zip(&lines) {
        let (token, aes_key) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        match Key::new(token, aes_key.trim(), receiver) {
            Ok(key) => keys.push(key),
            Err(error) => check.error(PART, format!("line {number}: {error}")),
        }
    }
    keys
}

/// How often and how fast an account may answer.
fn answers(answers: u16, hours: u16, per_second: u32, check: &mut Check<'_>) -> Allowance {
    let ranges =
        [("answers", u32::from(answers), 1_000), ("answer_hours", u32::from(hours), 720), ("per_second", per_second, 10_000)];
    for (part, found, most) in ranges {
        if !(1..=most).contains(&found) {
            check.error(part, format!("must be 1 to {most}, found {found}"));
        }
    }
    let allowance = Allowance { messages: answers, within_s: u64::from(hours) * 3_600 };
    limit_replies(&mut check.profile, allowance);
    allowance
}

/// Where the platform is.
fn api(given: Option<&String>, default: &str, check: &mut Check<'_>) -> String {
    let api = given.map_or(default, String::as_str);
    let is_base = api.split_once("://").is_some_and(|(scheme, host)| matches!(scheme, "http" | "https") && !host.is_empty());
    if !is_base || (check.is_confined() && api.parse::<axum::http::Uri>().is_err()) {
        check.error("api", format!("write https://HOST, or leave it out for {default}"));
    }
    api.to_owned()
}

/// Reserves an account's id at the platform. Two accounts with one id would take each other's messages.
fn claim_id(key: &str, id: &str, check: &mut Check<'_>) {
    let is_plain = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_plain && (1..=ID_BYTES_MAX).contains(&id.len()) {
        check.claim(key, key, id);
    } else if check.is_confined() {
        check.error(key, format!("must be 1 to {ID_BYTES_MAX} letters, digits, - or _; copy it from the platform's console"));
    }
}

fn wechat_kind(one: &settings::WeChat) -> fn(OfficialConfig, Egress) -> ProviderConfig {
    if one.mini_program { ProviderConfig::mini_program } else { ProviderConfig::wechat }
}

fn official(one: &settings::WeChat, check: &mut Check<'_>) -> Option<OfficialConfig> {
    let secret = check.secret_lines("app_secret_file", &one.app_secret_file, "the AppSecret as its first line");
    let keys = keys(&one.callback_keys_file, &one.app_id, check);
    claim_id("app_id", &one.app_id.to_ascii_lowercase(), check);
    let answers = answers(one.answers, one.answer_hours, one.per_second, check);
    let api = api(one.api.as_ref(), OfficialConfig::API, check);
    Some(OfficialConfig {
        account: check.account.clone(),
        app_id: one.app_id.clone(),
        app_secret: Secret::new(secret.first()?),
        keys,
        safe_only: one.safe_only,
        menu_keys: one.menu_keys.clone(),
        union_ids: one.union_ids,
        answers,
        rate: Rate { per_second: one.per_second, burst: one.per_second },
        api,
    })
}

fn kefu(one: &settings::WeCom, check: &mut Check<'_>) -> Option<KefuConfig> {
    let secret = check.secret_lines("secret_file", &one.secret_file, "the application's secret as its first line");
    let keys = keys(&one.callback_keys_file, &one.corp_id, check);
    let answers = answers(one.answers, one.answer_hours, one.per_second, check);
    if !(10..=3_600).contains(&one.poll_s) {
        check.error("poll_s", format!("must be 10 to 3600, found {}", one.poll_s));
    }
    if one.open_kfid.is_empty() {
        check.error("open_kfid", "is empty; copy it from the account's page in WeCom");
    } else {
        claim_id("open_kfid", &one.open_kfid, check);
    }
    let api = api(one.api.as_ref(), KefuConfig::API, check);
    Some(KefuConfig {
        account: check.account.clone(),
        open_kfid: one.open_kfid.clone(),
        corp_id: one.corp_id.clone(),
        secret: Secret::new(secret.first()?),
        keys,
        answers,
        rate: Rate { per_second: one.per_second, burst: one.per_second },
        welcome: one.welcome.clone(),
        farewell: one.farewell.clone(),
        poll: Duration::from_secs(one.poll_s),
        union_ids: one.union_ids,
        api,
    })
}

fn profiled(one: &settings::ProfileAccount, check: &mut Check<'_>) -> Option<KitConfig> {
    let profile = profile(&one.profile, check)?;
    if let Some(url) = &one.url
        && !(url.starts_with("https://") || url.starts_with("http://"))
    {
        check.error("url", "write https://HOST/v1/callbacks/NAME, exactly as entered at the provider");
    }
    if profile.signs_url() && one.url.is_none() {
        let problem = format!("{} signs the address that it calls; add url, exactly as entered at the provider", profile.title());
        check.error("profile", problem);
    }
    let secret = |(name, file): (&String, &std::path::PathBuf)| {
        let part = format!("secret_files.{name}");
        let lines = check.secret_lines(&part, file, "the secret as its first line");
        (name.clone(), lines)
    };
    let mut secrets: Vec<_> = one.secret_files.iter().map(secret).collect();
    // A file that could not be read was told. Something stands for it, so that the rest is checked as well.
    let unread = secrets.iter_mut().filter(|(_, lines)| lines.is_empty());
    let is_read = unread.map(|(_, lines)| lines.push("-".to_owned())).count() == 0;
    let settings: Vec<_> = one.settings.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    match kit::Account::new(&profile, one.url.as_deref().unwrap_or_default(), &secrets, &settings) {
        Ok(account) => is_read.then(|| {
            let config = KitConfig { account: check.account.clone(), machine: Machine::new(Arc::new(profile), account) };
            limit_replies(&mut check.profile, config.answers());
            config
        }),
        Err(error) => {
            check.error(error.table(), error);
            None
        }
    }
}

/// A profile of the product by its name, or one of somebody's own by its file.
fn profile(named: &str, check: &mut Check<'_>) -> Option<Profile> {
    const PART: &str = "profile";
    let (file, text) = match kit::builtin(named) {
        Some(text) => (named.to_owned(), text.to_owned()),
        None if named.ends_with(".toml") => {
            let Some(file) = check.file(PART, Path::new(named)) else {
                if let Some((_, problem)) = check.errors.last_mut() {
                    problem.push_str("; name an existing profile");
                }
                return None;
            };
            let text = file.text().map_err(|error| check.error(PART, format!("{file}: {error}"))).ok()?;
            // A profile can put a secret into any call or response, so one with another text counts as a new destination.
            check.host(PART, &format!("{named} (version {})", &blake3::hash(text.as_bytes()).to_hex()[..32]));
            (file.to_string(), text)
        }
        None => {
            let names: Vec<&str> = kit::BUILTIN.iter().map(|(name, _)| *name).collect();
            check.error(PART, format!("{}; or name a file that ends in .toml", unknown(named, &names)));
            return None;
        }
    };
    match Profile::parse(&file, &text) {
        Ok(profile) => Some(profile),
        Err(kit::Faults(found)) => {
            found.iter().for_each(|fault| check.error(PART, fault));
            None
        }
    }
}
