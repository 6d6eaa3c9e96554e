//! What `tidegate-server` needs to run web chat, desks and file transfers as three channels. It may change in any release.

use crate::channel::{Catalogue, Check, Host};
use crate::provider::Ports;
use crate::service::Handle;
use crate::wechat::official::{AccountKind, Official, OfficialConfig};
use axum::http::HeaderMap;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tidegate_http::Problem;
use tidegate_model::port::{CustomerGrant, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, SeatId, TenantId, Timestamp};

pub use crate::phone_zones::{night_left, number_prefixes, zones_of_number};

pub use crate::call_script::{Audio, CallScript, OnMachine};
pub use crate::campaign_message::content::{MessageContent, MessageKind, fill_placeholders};
pub use crate::campaign_message::keyword::Keyword;
pub use crate::campaign_message::recipients::{Recipients, SentNote, campaign_share};
pub use crate::channel::check::{Confinement, Uses};
pub use crate::chat_mail::{ChatNote, Withheld};
pub use crate::desk::service::DeskService;
pub use crate::files::service::FileService;
pub use crate::ice::{Ice, IceConfig, IceSettings};
pub use crate::linked_file::{answer_file_link, is_file_link};
pub use crate::markdown::{Markup, render_markdown};
pub use crate::node::{Node, OtherShards, ShardAnswer};
pub use crate::outbound::{CampaignRecords, Dispatched, NotStarted, OptOutBy, OutboundAttempt, Outreach};
pub use crate::provider_accounts::{ProviderAccounts, ProviderConfig};
pub use crate::shared::Shared;
pub use crate::shared::inboxes::brand::{Brand, Logo};
pub use crate::shared::inboxes::{Inboxes, LiveInbox};
pub use crate::shared::placement::{InboxCopy, NamesCopy, Placement, is_served_anywhere, with_tenant_epochs};
pub use crate::verified::{VerifiedCustomer, verified_customer};
pub use crate::web::agents::display_name;
pub use crate::web::service::WebService;
pub use crate::web::transcript_mail::{Callbacks, TRANSCRIPT_QUERY};
#[cfg(feature = "client")]
pub use crate::wechat::standin::controls::{MenuTaps, WorldControls};
pub use percent_encoding::percent_decode_str;
pub use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

/// Has an authority sign with the first of these secrets and accept all of them, whatever they are at the time.
pub fn follow_secrets(authority: &mut crate::TokenAuthority, secrets: crate::auth::Secrets) {
    authority.secrets = Some(secrets);
}

/// The labels of a `Choices` annotation; none if it is erased.
pub fn choice_labels(item: &TranscriptItem) -> Vec<String> {
    crate::item::member(item, "options").unwrap_or_default()
}

/// As [`Official::new`], for a mini-program.
pub fn mini_program(config: OfficialConfig, ports: Ports) -> Arc<Official> {
    Official::within(config, AccountKind::MiniProgram, ports, tidegate_http::Egress::default(), Arc::default(), |_| false)
}

/// Has the table hold these names of a tenant, in place of those that it declared before.
pub fn declare_names(table: &crate::NameTable, tenant: TenantId, names: &[String]) {
    table.declare(tenant, names);
}

/// Tells the table, for each of a tenant's seats, whether it is an AI agent's now and when that changed, oldest first.
pub fn set_ai_timelines(table: &crate::NameTable, tenant: TenantId, seats: BTreeMap<SeatId, (bool, Vec<Timestamp>)>) {
    table.set_ai_timelines(tenant, seats);
}

/// Empties the table's cache of a tenant's agents' names. Nothing is cached before the first call; from then on, call it whenever an
/// agent changes.
pub fn reset_agent_names(table: &crate::NameTable, tenant: TenantId) {
    table.reset_agent_names(tenant);
}

/// Gives a host the table that [`was_ai`] reads.
pub fn set_names(host: &mut Host, names: Arc<crate::NameTable>) {
    host.names = Some(names);
}

/// Whether an AI agent had the seat at that time, whoever has it now.
pub fn was_ai(host: &Host, tenant: TenantId, seat: SeatId, at: Timestamp) -> bool {
    host.names.as_ref().map_or_else(|| host.is_ai(tenant, seat), |names| names.was_ai(tenant, seat, at))
}

/// A seat is no longer an AI agent's.
pub fn unmark_ai(names: &crate::NameTable, tenant: TenantId, seat: SeatId) {
    names.unmark_ai(tenant, seat);
}

/// Gives a tenant another rate of new web sessions than the node's.
pub fn set_session_rate(handle: &Handle, tenant: TenantId, per_second: Option<u32>) {
    handle.web.set_session_rate(tenant, per_second);
}

/// The pages that may open a desk from now on. Open desks stay open.
pub fn set_desk_origins(handle: &Handle, origins: &[String]) {
    *handle.shared.desk_origins.write() = origins.to_vec();
}

/// One handle for the three services of `shared`.
pub fn handle(shared: Arc<Shared>, web: Arc<WebService>, desk: Arc<DeskService>, files: Arc<FileService>) -> Handle {
    Handle { shared, web, desk, files }
}

/// As [`Host::customer`], and refuses an anonymous token once its visitor has signed in. Use it before acting for them.
pub async fn current_customer(host: &Host, headers: &HeaderMap) -> Result<CustomerGrant, Problem> {
    let grant = host.customer(headers)?;
    crate::web::sign_in::check_once(&*host.ports.ingress, &grant).await?;
    Ok(grant)
}

/// What makes the host's provider accounts forget the customers of conversations. It does not keep the node alive.
pub fn address_eraser(host: &Host) -> impl Fn(TenantId, &[ConversationId]) + Send + Sync + use<> {
    let providers = Arc::clone(&host.providers);
    move |tenant: TenantId, conversations: &[ConversationId]| {
        let running: Vec<_> = providers.lock().iter().filter_map(Weak::upgrade).collect();
        running.iter().filter(|one| one.account().tenant == tenant).for_each(|one| one.peers().forget(conversations));
    }
}

/// Makes `check` one of settings that came over the API.
pub fn confine<'a>(check: &mut Check<'a>, confinement: &'a Confinement) {
    check.confinement = Some(confinement);
}

/// What the checked table claims and reads.
pub fn uses<'c>(check: &'c Check<'_>) -> &'c Uses {
    &check.uses
}

/// Tells a host and its clones which inboxes and AI agents a tenant has now.
pub fn list_tenant(host: &Host, tenant: TenantId, inboxes: Vec<(AccountId, String)>, ai_seats: Vec<SeatId>) {
    let mut now = host.catalogue.write();
    let now = now.get_or_insert_with(|| Catalogue { inboxes: host.inboxes.clone(), ai_seats: host.ai_seats.clone() });
    now.inboxes.extract_if((tenant, AccountId(0))..=(tenant, AccountId(u32::MAX)), |_, _| true).for_each(drop);
    now.inboxes.extend(inboxes.into_iter().map(|(account, name)| ((tenant, account), name)));
    now.ai_seats.extract_if((tenant, SeatId(0))..=(tenant, SeatId(u64::MAX)), |_| true).for_each(drop);
    now.ai_seats.extend(ai_seats.into_iter().map(|seat| (tenant, seat)));
}

/// Whether a tenant has a web inbox with this name now.
pub fn has_inbox(host: &Host, tenant: TenantId, name: &str) -> bool {
    let now = host.catalogue.read();
    let inboxes = now.as_ref().map_or(&host.inboxes, |now| &now.inboxes);
    inboxes.range((tenant, AccountId(0))..=(tenant, AccountId(u32::MAX))).any(|(_, own)| own == name)
}

/// The settings of the listener that confined accounts share, such as `sip`, if the operator has one.
pub fn shared_listener<T: serde::de::DeserializeOwned>(check: &Check<'_>, protocol: &str) -> Option<T> {
    T::deserialize(check.confinement?.listeners.get(protocol)?).ok()
}

/// Tells web chat which customers may call. `offers` must not keep the host alive.
pub fn offer_calls(host: &Host, offers: impl Fn(&CustomerGrant) -> bool + Send + Sync + 'static) {
    *host.call_offers.write() = Some(Box::new(offers));
}

/// Lets web chat and desks ask the host's node who has a contact. Until then, no inbox offers video.
pub fn enable_video(shared: &Shared, host: &Host) {
    if let Some(node) = &host.node {
        shared.node.get_or_init(|| Arc::clone(node));
    }
}

/// Has web chat tell its pages what [`offer_calls`] says.
pub fn show_call_offers(web: &WebService, host: &Host) {
    web.call_offers.get_or_init(|| Arc::clone(&host.call_offers));
}
