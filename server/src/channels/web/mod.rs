//! The web channel: chat inboxes.

pub mod settings;

use super::sockets::Sockets;
use crate::suggest::unknown;
use settings::{Allow, InboxEmail, WebSettings};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::allow::{AllowList, Names};
use tidegate_channels::auth::system_clock;
use tidegate_channels::channel::{Channel, Check, Host, Started};
use tidegate_channels::config::{Both, Face};
use tidegate_channels::provider::Account;
use tidegate_channels::web::{Callbacks, WebService};
use tidegate_channels::{Brand, Config, Ice, Inbox, Key, KeyRing, LiveInbox, Logo, MediaType, NameTable, TokenAuthority};
use tidegate_model::policy::Delivery;
use tidegate_model::port::BoxFuture;
use tidegate_model::{AccountId, TenantId};
use tower::Service;

/// Longest text of an inbox's welcome screen, in each language.
const FACE_BYTES_MAX: usize = 512;
/// Most origins of an inbox that was made over the API, and the length of each. They are sent in one header.
const ORIGINS_MAX: usize = 32;
const ORIGIN_BYTES_MAX: usize = 255;

/// Web chat. The default only checks inboxes; a server starts the one of its `Sockets`.
#[derive(Default)]
pub struct Web(pub(super) Option<Arc<Sockets>>);

/// A checked inbox.
#[derive(Clone, Debug, PartialEq)]
pub struct WebInbox {
    /// The pages that may open its chat.
    pub origins: Vec<String>,
    /// The queues, classes and skills that a visitor may ask for.
    pub allow: Option<AllowList>,
    /// How its widget looks.
    pub face: Face,
    verified_only: bool,
    /// Secrets by key id.
    pub(super) identity_keys: Vec<(String, tidegate_channels::provider::Secret)>,
    pub(super) media_types: Option<Vec<MediaType>>,
    pub(super) email: Option<InboxEmail>,
    pub(super) brand: Brand,
    /// Whether `face.agent_names` is left out.
    pub(crate) names_agents_by_default: bool,
    video: Option<Ice>,
}

impl WebInbox {
    /// An inbox with default settings.
    pub fn named(name: &str) -> Self {
        let (origins, identity_keys, brand) = (Vec::new(), Vec::new(), Brand::default());
        Self {
            origins,
            allow: None,
            face: Face::named(name),
            verified_only: false,
            identity_keys,
            media_types: None,
            email: None,
            brand,
            names_agents_by_default: true,
            video: None,
        }
    }

    fn key_ring(&self) -> Option<Result<KeyRing, impl std::error::Error + use<>>> {
        let keys: Vec<_> = self.identity_keys.iter().map(|(id, secret)| Key::new(id, secret.expose())).collect();
        (!keys.is_empty()).then(|| KeyRing::new(keys))
    }

    /// The inbox as it is served.
    pub(super) fn live(&self, account: &Account) -> LiveInbox {
        LiveInbox::new(self.inbox(account), self.allow.clone(), self.media_types.clone(), self.email.is_some())
            .with_brand(self.brand.clone())
            .with_video(self.video.clone())
    }

    fn inbox(&self, account: &Account) -> Inbox {
        let Account { tenant, account, name } = account.clone();
        let (origins, site_keys) = (self.origins.clone(), self.key_ring().and_then(Result::ok));
        Inbox { name, tenant, account, origins, verified_only: self.verified_only, site_keys, face: self.face.clone() }
    }
}

/// Checks the mailbox that an inbox names, once all of its tenant's accounts are known.
pub(crate) fn check_mailbox(accounts: &super::Accounts, check: &mut Check<'_>) {
    let inbox = accounts.of::<Web>().into_iter().find(|(account, _)| *account == check.account);
    let Some(InboxEmail { mailbox, .. }) = inbox.and_then(|(_, inbox)| inbox.email) else { return };
    let own =
        accounts.0.iter().filter(|one| one.section == tidegate_email::Email::SECTION && one.account.tenant == check.account.tenant);
    let known: Vec<_> = own.map(|one| one.account.name.as_str()).collect();
    if known.is_empty() {
        check.error("email.mailbox", "this tenant has no mailbox; add a [[tenant.email]] with this name");
    } else if !known.contains(&mailbox.as_str()) {
        check.error("email.mailbox", unknown(&mailbox, &known));
    }
}

impl Channel for Web {
    const SECTION: &'static str = "inbox";
    const DELIVERY: Delivery = Delivery::View;
    const CAN_BE_CONFINED: bool = true;
    type Settings = settings::Inbox;
    type Config = WebInbox;

    fn check(&self, inbox: &settings::Inbox, check: &mut Check<'_>) -> Option<WebInbox> {
        let is_too_many = inbox.origins.len() > ORIGINS_MAX || inbox.origins.iter().any(|origin| origin.len() > ORIGIN_BYTES_MAX);
        if check.is_confined() && is_too_many {
            check.error("origins", format!("must be at most {ORIGINS_MAX} origins of at most {ORIGIN_BYTES_MAX} bytes each"));
            return None;
        }
        for (index, origin) in inbox.origins.iter().enumerate() {
            check_origin(origin).unwrap_or_else(|problem| check.error(&format!("origins[{index}]"), problem));
        }
        if inbox.verified_only && inbox.identity_key_files.is_empty() {
            check.error("verified_only", "needs identity_key_files, or nobody can open a session");
        }
        let mut identity_keys = Vec::new();
        for (id, file) in &inbox.identity_key_files {
            let lines = check.secret_lines(&format!("identity_key_files.{id}"), file, "the secret on its first line");
            identity_keys.extend(lines.first().map(|secret| (id.clone(), tidegate_channels::provider::Secret::new(secret))));
        }
        check_names(inbox, check);
        if let Some(email) = &inbox.email {
            for (key, found, most) in [("email.delay_s", email.delay_s, 3_600), ("email.per_day", email.per_day, 1_000_000)] {
                if !(1..=most).contains(&found) {
                    check.error(key, format!("must be 1 to {most}, found {found}"));
                }
            }
        }
        let (origins, verified_only, media_types) = (inbox.origins.clone(), inbox.verified_only, media_types(inbox, check));
        let checked = WebInbox {
            origins,
            allow: allow_list(inbox, check.is_confined()),
            face: face(inbox, check),
            verified_only,
            identity_keys,
            media_types,
            email: inbox.email.clone(),
            brand: brand(inbox, check),
            names_agents_by_default: inbox.face.agent_names.is_none(),
            video: video(inbox, check),
        };
        if let Some(Err(error)) = checked.key_ring() {
            check.error("identity_key_files", error);
        }
        Some(checked)
    }

    async fn start(&self, _: Vec<(Account, WebInbox)>, host: Host) -> Started {
        let sockets = self.0.as_ref().ok_or("web chat starts only as part of a server")?;
        let service = sockets.web.get_or_init(|| WebService::new(Arc::clone(&sockets.shared)));
        service.show_call_offers(&host);
        sockets.shared.enable_video(&host);
        Ok(Box::new(Arc::clone(service)))
    }
}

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

/// An inbox's allow-list, which always has the inbox's own queue and its class for elder mode.
fn allow_list(inbox: &settings::Inbox, is_confined: bool) -> Option<AllowList> {
    let nothing_else = is_confined.then(Allow::default);
    let Allow { queues, classes, skills, preferred_agent } = inbox.allow.as_ref().or(nothing_else.as_ref())?;
    let elder_class = inbox.face.elder_class.as_ref().filter(|_| inbox.face.elder_mode != Some(false));
    let mut list = AllowList::default();
    list.queues = Names::new(queues.iter().chain(&inbox.queue).map(String::as_str));
    list.classes = Names::new(classes.iter().chain(elder_class).map(String::as_str));
    list.skills = Names::new(skills.iter().map(String::as_str));
    list.preferred_agent = *preferred_agent;
    Some(list)
}

/// Checks an inbox's names against the policy. An unknown one in the allow-list is only a warning: a later policy may have it.
fn check_names(inbox: &settings::Inbox, check: &mut Check<'_>) {
    let Some(policy) = check.policy else { return };
    let classes: Vec<&str> = policy.classes.iter().map(|class| class.name.as_str()).collect();
    if let Some(class) = inbox.face.elder_class.as_deref().filter(|class| !classes.contains(class)) {
        check.error("face.elder_class", unknown(class, &classes));
    }
    let Some(allow) = &inbox.allow else { return };
    let lists: [(_, _, Vec<&str>); 3] = [
        ("queues", &allow.queues, policy.queues.iter().map(|queue| queue.name.as_str()).collect()),
        ("classes", &allow.classes, classes),
        ("skills", &allow.skills, policy.skills.iter().map(String::as_str).collect()),
    ];
    for (key, names, known) in lists {
        for (index, name) in names.iter().enumerate().filter(|(_, name)| *name != Names::ANY && !known.contains(&name.as_str())) {
            check.warnings.push((format!("allow.{key}[{index}]"), unknown(name, &known)));
        }
    }
}

fn media_types(inbox: &settings::Inbox, check: &mut Check<'_>) -> Option<Vec<MediaType>> {
    let kind = |(index, name): (usize, &String)| {
        let kind = MediaType::known().find(|kind| kind.as_str() == name);
        if kind.is_none() {
            check.error(
                &format!("media_types[{index}]"),
                unknown(name, &MediaType::known().map(MediaType::as_str).collect::<Vec<_>>()),
            );
        }
        kind
    };
    Some(inbox.media_types.as_ref()?.iter().enumerate().filter_map(kind).collect())
}

/// What the inbox's page shows; defaults where the file says nothing.
fn face(inbox: &settings::Inbox, check: &mut Check<'_>) -> Face {
    let mut face = Face::named(&inbox.name);
    let said = [("display", &inbox.face.display), ("title", &inbox.face.title), ("greeting", &inbox.face.greeting)];
    let places = [&mut face.name, &mut face.title, &mut face.greeting];
    for ((part, words), place) in said.into_iter().zip(places) {
        let Some(words) = words else { continue };
        let longest = words.en.len().max(words.zh.as_deref().map_or(0, str::len));
        if words.en.is_empty() || longest > FACE_BYTES_MAX {
            check.error(&format!("face.{part}"), format!("must have 1 to {FACE_BYTES_MAX} bytes per language; en is required"));
        }
        *place = Both::new(&words.en, words.zh.as_deref());
    }
    if let Some(languages) = &inbox.face.languages {
        let known = ["en", "zh"];
        for (i, language) in languages.iter().enumerate().filter(|(_, language)| !known.contains(&language.as_str())) {
            check.error(&format!("face.languages[{i}]"), unknown(language, &known));
        }
        if languages.is_empty() {
            check.error("face.languages", "must not be empty; list en, zh or both");
        }
        face.languages.clone_from(languages);
    }
    face.elder_mode = inbox.face.elder_mode.unwrap_or(face.elder_mode);
    face.human_first = inbox.face.human_first.unwrap_or(face.human_first);
    face.elder_class.clone_from(&inbox.face.elder_class);
    face
}

/// The servers for video, if it is on.
fn video(inbox: &settings::Inbox, check: &mut Check<'_>) -> Option<Ice> {
    let video = inbox.video.as_ref()?;
    let ice = video.ice.as_ref().map(|ice| ice.check("video.ice", check)).unwrap_or_default();
    video.enabled.then_some(ice)
}

fn brand(inbox: &settings::Inbox, check: &mut Check<'_>) -> Brand {
    let settings::Face { color, logo_file, theme, position, agent_names, .. } = inbox.face.clone();
    let is_color =
        |text: &str| text.strip_prefix('#').is_some_and(|hex| hex.len() == 6 && hex.chars().all(|c| c.is_ascii_hexdigit()));
    if color.as_deref().is_some_and(|color| !is_color(color)) {
        check.error("face.color", "must be # and six hexadecimal digits, such as #00677f");
    }
    let choices: [(&str, Option<&str>, &[&str]); 2] =
        [("face.theme", theme.as_deref(), &["auto", "light", "dark"]), ("face.position", position.as_deref(), &["left", "right"])];
    for (key, chosen, known) in choices {
        if let Some(chosen) = chosen.filter(|chosen| !known.contains(chosen)) {
            check.error(key, unknown(chosen, known));
        }
    }
    let file = logo_file.and_then(|path| check.file("face.logo_file", &path));
    let logo = file.map(|file| file.read().map_err(|error| format!("{file}: {error}")).and_then(|bytes| Logo::new(&bytes)));
    let logo = logo.and_then(|logo| logo.map_err(|problem| check.error("face.logo_file", problem)).ok());
    let transcript_mailbox =
        inbox.email.as_ref().filter(|email| email.transcripts != Some(false)).map(|email| email.mailbox.clone());
    Brand { color, theme, position, logo, hides_agents: agent_names == Some(false), transcript_mailbox }
}

/// The layer by which web chat reaches a mailbox through these routes of callbacks, whichever node runs it.
pub(super) fn reach_callbacks(routes: axum::Router) -> axum::Extension<Callbacks> {
    axum::Extension(Callbacks(Arc::new(move |request: axum::extract::Request| -> BoxFuture<axum::response::Response> {
        let answer = routes.clone().call(request);
        Box::pin(async move { answer.await.unwrap_or_else(|never| match never {}) })
    })))
}

/// The channel's own rule, asked with an inbox that has this origin and nothing else.
pub(crate) fn check_origin(origin: &str) -> Result<(), String> {
    let ring = KeyRing::new(vec![Key::new("check", vec![0; 32])]).map_err(|error| error.to_string())?;
    let account = Account { tenant: TenantId(1), account: AccountId(1), name: "check".into() };
    let inbox = WebInbox { origins: vec![origin.to_owned()], ..WebInbox::named("check") }.inbox(&account);
    let config =
        Config::new(vec![inbox], Arc::new(TokenAuthority::new(ring, system_clock())), NameTable::new(Vec::<String>::new()));
    config.check().map_err(|error| error.to_string())
}
