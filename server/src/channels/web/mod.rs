//! Checks the settings of the web channel and of desks: rates, signed identities and what visitors may ask for.

use super::check::{Faults, check_origin, unknown};
use super::file::{Allow, DeskSettings, Inbox, WebSettings};
use super::layers::Path as Field;
use std::path::Path;
use std::time::Duration;
use tidegate_channels::allow::{AllowList, Names};
use tidegate_channels::{Config, Key, KeyRing};
use tidegate_model::policy::Policy;

impl WebSettings {
    /// Sets the limits of customers' connections.
    pub fn apply(&self, config: &mut Config) {
        let web = &mut config.web;
        (web.frames_per_second, web.frames_burst) = (self.frames_per_second, self.frames_burst);
        web.sessions_per_second = self.sessions_per_second;
        web.token = Duration::from_secs(self.session_life_s.into());
        web.connections = self.connections as usize;
    }
}

impl DeskSettings {
    /// Sets the limits of desks.
    pub fn apply(&self, config: &mut Config) {
        let desk = &mut config.desk;
        (desk.frames_per_second, desk.frames_burst) = (self.frames_per_second, self.frames_burst);
        desk.lease = Duration::from_secs(self.lease_s.into());
        desk.connections = self.connections as usize;
        desk.seats = desk.seats.max(desk.connections);
        config.desk_origins.clone_from(&self.origins);
    }
}

pub(super) fn check_limits(web: &WebSettings, desk: &DeskSettings, faults: &mut Faults<'_>) {
    let ranges = [
        ("web", "frames_per_second", web.frames_per_second, 1, 1_000_000),
        ("web", "frames_burst", web.frames_burst, 1, 1_000_000),
        ("web", "sessions_per_second", web.sessions_per_second, 1, 1_000_000),
        ("web", "session_life_s", web.session_life_s, 60, 604_800),
        ("web", "connections", web.connections, 1, 1_000_000),
        ("desk", "frames_per_second", desk.frames_per_second, 1, 1_000_000),
        ("desk", "frames_burst", desk.frames_burst, 1, 1_000_000),
        ("desk", "lease_s", desk.lease_s, 1, 3_600),
        ("desk", "connections", desk.connections, 1, 100_000),
    ];
    for (section, key, found, low, high) in ranges {
        if !(low..=high).contains(&found) {
            let at = Field::key(section).then(key);
            faults.add(&at, &at.to_string(), format!("must be {low} to {high}, found {found}"));
        }
    }
    for (index, origin) in desk.origins.iter().enumerate() {
        if let Err(problem) = check_origin(origin) {
            faults.add(&Field::key("desk").then("origins").at(index), "desk.origins", problem);
        }
    }
}

/// The keys by which an inbox's site signs identities. `digest` takes them in, so that a reload can tell that they changed.
pub(super) fn read_identity_keys(
    base: &Path,
    inbox: &Inbox,
    at: &Field,
    digest: &mut blake3::Hasher,
    faults: &mut Faults<'_>,
) -> Option<KeyRing> {
    let field = format!("inbox \"{}\".identity_key_files", inbox.name);
    if inbox.identity_key_files.is_empty() {
        if inbox.verified_only {
            let problem = "needs identity_key_files, or nobody can open a session";
            faults.add(&at.then("verified_only"), &format!("inbox \"{}\".verified_only", inbox.name), problem);
        }
        return None;
    }
    let (at, mut keys) = (at.then("identity_key_files"), Vec::new());
    for (kid, file) in &inbox.identity_key_files {
        let file = base.join(file);
        match std::fs::read_to_string(&file) {
            Ok(text) => {
                let secret = text.lines().next().unwrap_or("").trim();
                digest.update(format!("{:?}", (&inbox.name, kid, secret)).as_bytes());
                keys.push(Key::new(kid, secret));
            }
            Err(error) => {
                let problem = format!("{}: {error}; create the file with the secret on its first line", file.display());
                faults.add(&at.then(kid), &field, problem);
                return None;
            }
        }
    }
    KeyRing::new(keys).map_err(|error| faults.add(&at, &field, error)).ok()
}

/// An inbox's allow-list, which always has the inbox's own queue and its class for elder mode.
pub(super) fn allow_list(inbox: &Inbox) -> Option<AllowList> {
    let Allow { queues, classes, skills, preferred_agent } = inbox.allow.as_ref()?;
    let elder_class = inbox.face.elder_class.as_ref().filter(|_| inbox.face.elder_mode != Some(false));
    let mut list = AllowList::default();
    list.queues = Names::new(queues.iter().chain(&inbox.queue).map(String::as_str));
    list.classes = Names::new(classes.iter().chain(elder_class).map(String::as_str));
    list.skills = Names::new(skills.iter().map(String::as_str));
    list.preferred_agent = *preferred_agent;
    Some(list)
}

/// Warns of names in an allow-list that the policy does not have. They allow nothing, and a policy activated later may have them.
pub(super) fn check_allowed(inbox: &Inbox, at: &Field, policy: &Policy, faults: &mut Faults<'_>) {
    let Some(allow) = &inbox.allow else { return };
    let lists: [(_, _, Vec<&str>); 3] = [
        ("queues", &allow.queues, policy.queues.iter().map(|queue| queue.name.as_str()).collect()),
        ("classes", &allow.classes, policy.classes.iter().map(|class| class.name.as_str()).collect()),
        ("skills", &allow.skills, policy.skills.iter().map(String::as_str).collect()),
    ];
    for (key, names, known) in lists {
        for (index, name) in names.iter().enumerate().filter(|(_, name)| *name != Names::ANY && !known.contains(&name.as_str())) {
            let field = format!("inbox \"{}\".allow.{key}", inbox.name);
            faults.warn(&at.then("allow").then(key).at(index), &field, unknown(name, &known));
        }
    }
}
