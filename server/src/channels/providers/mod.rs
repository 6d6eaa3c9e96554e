//! Checks accounts at providers and reads the files with their secrets.
//!
//! What is configured wrong is named here, before the node starts; what the provider thinks of it shows only when it is called.
//! No secret is part of a message.

use super::check::{Faults, unknown};
use super::file::{ProfileAccount, Tenant, WeChat, WeCom};
use super::layers::Path as Field;
use crate::providers::ProviderConfig;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::kit::{self, KitConfig, Machine, Profile};
use tidegate_channels::provider::{Account, Allowance, Rate, Secret};
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::{KefuConfig, OfficialConfig};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, TenantId};

/// What every account at a provider has in its table.
struct Common<'a> {
    /// The table's name.
    table: &'static str,
    index: usize,
    name: &'a str,
    account: u32,
    weight: u16,
    queue: Option<&'a String>,
}

/// The tenant's accounts at providers, whatever their kind.
fn common(tenant: &Tenant) -> impl Iterator<Item = Common<'_>> {
    let row = |table, index, name, account, weight, queue| Common { table, index, name, account, weight, queue };
    let wechat = tenant.wechat.iter().enumerate();
    let wechat = wechat.map(move |(at, one)| row("wechat", at, &*one.name, one.account, one.weight, one.queue.as_ref()));
    let wecom = tenant.wecom.iter().enumerate();
    let wecom = wecom.map(move |(at, one)| row("wecom", at, &*one.name, one.account, one.weight, one.queue.as_ref()));
    let channel = tenant.channel.iter().enumerate();
    let channel = channel.map(move |(at, one)| row("channel", at, &*one.name, one.account, one.weight, one.queue.as_ref()));
    wechat.chain(wecom).chain(channel)
}

/// As the tenant machine has them. `known` is what [`read`] made of them.
pub(super) fn accounts(tenant: &Tenant, known: &[ProviderConfig]) -> impl Iterator<Item = (AccountId, AccountProfile)> {
    common(tenant).map(|one| {
        let id = (TenantId(tenant.id), AccountId(one.account));
        let config = known.iter().find(|config| (config.account().tenant, config.account().account) == id);
        let profile = AccountProfile {
            weight: one.weight,
            queue: one.queue.cloned().unwrap_or_default(),
            answerable_for: config.and_then(ProviderConfig::answerable_for),
            answers: config.and_then(ProviderConfig::answers),
            ..AccountProfile::new(one.name, Delivery::Push)
        };
        (id.1, profile)
    })
}

/// Checks the queues that accounts name.
pub(super) fn check_queues(tenant: &Tenant, tenant_at: &Field, queues: &[&str], faults: &mut Faults<'_>) {
    for one in common(tenant) {
        if let Some(queue) = one.queue.filter(|queue| !queues.contains(&queue.as_str())) {
            let at = tenant_at.then(one.table).at(one.index).then("queue");
            faults.add(&at, &format!("{} \"{}\".queue", one.table, one.name), unknown(queue, queues));
        }
    }
}

/// Reads a tenant's accounts at providers into `known`, which holds those of the tenants before.
pub(super) fn read(base: &Path, tenant: &Tenant, tenant_at: &Field, known: &mut Vec<ProviderConfig>, faults: &mut Faults<'_>) {
    let mut numbers: Vec<u32> = tenant.inbox.iter().map(|inbox| inbox.account).collect();
    let mut names: Vec<String> = known.iter().map(|one| one.account().name.clone()).collect();
    for one in common(tenant) {
        let at = tenant_at.then(one.table).at(one.index);
        let field = |part: &str| format!("{} \"{}\".{part}", one.table, one.name);
        let plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        if one.name.is_empty()
            || one.name.len() > NAME_BYTES_MAX
            || !one.name.chars().all(plain)
            || names.iter().any(|n| n == one.name)
        {
            let problem = format!(
                "1 to {NAME_BYTES_MAX} letters, digits, -, _ or . that no other account uses; the name is part of an address"
            );
            faults.add(&at.then("name"), &field("name"), problem);
        }
        if one.account == 0 || numbers.contains(&one.account) {
            faults.add(
                &at.then("account"),
                &field("account"),
                "must be 1 or more and unique among the tenant's inboxes and accounts",
            );
        }
        if one.weight == 0 {
            faults.add(&at.then("weight"), &field("weight"), "must be 1 or more");
        }
        super::check::check_weight(one.weight, &at, &field("weight"), faults);
        names.push(one.name.to_owned());
        numbers.push(one.account);
    }
    for (index, one) in tenant.wechat.iter().enumerate() {
        let place = Place { base, at: tenant_at.then("wechat").at(index), name: format!("wechat \"{}\"", one.name) };
        known.extend(official(tenant, one, &place, faults).map(ProviderConfig::WeChat));
    }
    for (index, one) in tenant.wecom.iter().enumerate() {
        let place = Place { base, at: tenant_at.then("wecom").at(index), name: format!("wecom \"{}\"", one.name) };
        known.extend(kefu(tenant, one, &place, faults).map(ProviderConfig::WeCom));
    }
    for (index, one) in tenant.channel.iter().enumerate() {
        let place = Place { base, at: tenant_at.then("channel").at(index), name: format!("channel \"{}\"", one.name) };
        known.extend(profiled(tenant, one, &place, faults).map(ProviderConfig::Kit));
    }
}

/// Where an account stands in the file.
struct Place<'a> {
    base: &'a Path,
    at: Field,
    name: String,
}

impl Place<'_> {
    fn fault(&self, part: &str, problem: impl std::fmt::Display, faults: &mut Faults<'_>) {
        let at = part.split('.').fold(self.at.clone(), |at, key| at.then(key));
        faults.add(&at, &format!("{}.{part}", self.name), problem);
    }

    /// Lines of a file with secrets, empty ones left out.
    fn lines(&self, part: &str, file: &Path, holds: &str, faults: &mut Faults<'_>) -> Vec<String> {
        let file = self.base.join(file);
        match std::fs::read_to_string(&file) {
            Ok(text) => {
                let lines: Vec<String> = text.lines().map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()).collect();
                if lines.is_empty() {
                    self.fault(part, format!("{}: is empty; write {holds} there", file.display()), faults);
                }
                lines
            }
            Err(error) => {
                self.fault(part, format!("{}: {error}; create the file with {holds}", file.display()), faults);
                Vec::new()
            }
        }
    }

    /// The sets of token and EncodingAESKey of a callback.
    fn keys(&self, file: &Path, receiver: &str, faults: &mut Faults<'_>) -> Vec<Key> {
        const PART: &str = "callback_keys_file";
        let lines = self.lines(PART, file, "the callback's token and EncodingAESKey in one line, a space between them", faults);
        if lines.len() > 2 {
            self.fault(PART, format!("{} lines; expected one, or two during key rotation", lines.len()), faults);
        }
        let mut keys = Vec::new();
        for (number, line) in (1..).zip(&lines) {
            let (token, aes_key) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
            match Key::new(token, aes_key.trim(), receiver) {
                Ok(key) => keys.push(key),
                Err(error) => self.fault(PART, format!("line {number}: {error}"), faults),
            }
        }
        keys
    }

    /// How often and how fast an account may answer.
    fn answers(&self, answers: u16, hours: u16, per_second: u32, faults: &mut Faults<'_>) {
        let ranges =
            [("answers", u32::from(answers), 1_000), ("answer_hours", u32::from(hours), 720), ("per_second", per_second, 10_000)];
        for (part, found, most) in ranges {
            if !(1..=most).contains(&found) {
                self.fault(part, format!("must be 1 to {most}, found {found}"), faults);
            }
        }
    }

    /// Where the platform is.
    fn api(&self, given: Option<&String>, default: &str, faults: &mut Faults<'_>) -> String {
        let api = given.map_or(default, String::as_str);
        let is_base = api.split_once("://").is_some_and(|(scheme, host)| matches!(scheme, "http" | "https") && !host.is_empty());
        if !is_base {
            self.fault("api", format!("write https://HOST, or leave it out for {default}"), faults);
        }
        api.to_owned()
    }
}

fn official(tenant: &Tenant, one: &WeChat, place: &Place<'_>, faults: &mut Faults<'_>) -> Option<OfficialConfig> {
    let secret = place.lines("app_secret_file", &one.app_secret_file, "the AppSecret as its first line", faults);
    let keys = place.keys(&one.callback_keys_file, &one.app_id, faults);
    place.answers(one.answers, one.answer_hours, one.per_second, faults);
    let api = place.api(one.api.as_ref(), OfficialConfig::API, faults);
    Some(OfficialConfig {
        account: Account { tenant: TenantId(tenant.id), account: AccountId(one.account), name: one.name.clone() },
        app_id: one.app_id.clone(),
        app_secret: Secret::new(secret.first()?),
        keys,
        safe_only: one.safe_only,
        menu_keys: one.menu_keys.clone(),
        union_ids: one.union_ids,
        answers: Allowance { messages: one.answers, within_s: u64::from(one.answer_hours) * 3_600 },
        rate: Rate { per_second: one.per_second, burst: one.per_second },
        api,
    })
}

fn kefu(tenant: &Tenant, one: &WeCom, place: &Place<'_>, faults: &mut Faults<'_>) -> Option<KefuConfig> {
    let secret = place.lines("secret_file", &one.secret_file, "the application's secret as its first line", faults);
    let keys = place.keys(&one.callback_keys_file, &one.corp_id, faults);
    place.answers(one.answers, one.answer_hours, one.per_second, faults);
    if !(10..=3_600).contains(&one.poll_s) {
        place.fault("poll_s", format!("must be 10 to 3600, found {}", one.poll_s), faults);
    }
    if one.open_kfid.is_empty() {
        place.fault("open_kfid", "is empty; copy it from the account's page in WeCom", faults);
    }
    let api = place.api(one.api.as_ref(), KefuConfig::API, faults);
    Some(KefuConfig {
        account: Account { tenant: TenantId(tenant.id), account: AccountId(one.account), name: one.name.clone() },
        open_kfid: one.open_kfid.clone(),
        corp_id: one.corp_id.clone(),
        secret: Secret::new(secret.first()?),
        keys,
        answers: Allowance { messages: one.answers, within_s: u64::from(one.answer_hours) * 3_600 },
        rate: Rate { per_second: one.per_second, burst: one.per_second },
        welcome: one.welcome.clone(),
        farewell: one.farewell.clone(),
        poll: Duration::from_secs(one.poll_s),
        union_ids: one.union_ids,
        api,
    })
}

fn profiled(tenant: &Tenant, one: &ProfileAccount, place: &Place<'_>, faults: &mut Faults<'_>) -> Option<KitConfig> {
    let profile = profile(&one.profile, place, faults)?;
    if let Some(url) = &one.url
        && !(url.starts_with("https://") || url.starts_with("http://"))
    {
        place.fault("url", "write https://HOST/v1/callbacks/NAME, exactly as entered at the provider", faults);
    }
    if profile.signs_url() && one.url.is_none() {
        let problem = format!("{} signs the address that it calls; add url, exactly as entered at the provider", profile.title());
        place.fault("profile", problem, faults);
    }
    let secret = |(name, file): (&String, &std::path::PathBuf)| {
        let part = format!("secret_files.{name}");
        let lines = place.lines(&part, file, "the secret as its first line", faults);
        (name.clone(), lines)
    };
    let mut secrets: Vec<_> = one.secret_files.iter().map(secret).collect();
    // A file that could not be read was told. Something stands for it, so that the rest is checked as well.
    let unread = secrets.iter_mut().filter(|(_, lines)| lines.is_empty());
    let is_read = unread.map(|(_, lines)| lines.push("-".to_owned())).count() == 0;
    let settings: Vec<_> = one.settings.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    match kit::Account::new(&profile, one.url.as_deref().unwrap_or_default(), &secrets, &settings) {
        Ok(account) => is_read.then(|| KitConfig {
            account: Account { tenant: TenantId(tenant.id), account: AccountId(one.account), name: one.name.clone() },
            machine: Machine::new(Arc::new(profile), account),
        }),
        Err(error) => {
            place.fault(error.table(), error, faults);
            None
        }
    }
}

/// A profile of the product by its name, or one of somebody's own by its file.
fn profile(named: &str, place: &Place<'_>, faults: &mut Faults<'_>) -> Option<Profile> {
    const PART: &str = "profile";
    let file = place.base.join(named);
    let text = match kit::builtin(named) {
        Some(text) => text.to_owned(),
        None if named.ends_with(".toml") => match std::fs::read_to_string(&file) {
            Ok(text) => text,
            Err(error) => {
                place.fault(PART, format!("{}: {error}; name an existing profile", file.display()), faults);
                return None;
            }
        },
        None => {
            let names: Vec<&str> = kit::BUILTIN.iter().map(|(name, _)| *name).collect();
            place.fault(PART, format!("{}; or name a file that ends in .toml", unknown(named, &names)), faults);
            return None;
        }
    };
    match Profile::parse(&file.display().to_string(), &text) {
        Ok(profile) => Some(profile),
        Err(kit::Faults(found)) => {
            found.iter().for_each(|fault| place.fault(PART, fault, faults));
            None
        }
    }
}
