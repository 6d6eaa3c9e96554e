//! SMTP for a mailbox of another shard: this listener speaks to the sender, and a node of that shard judges and stores the message.
//!
//! The sender gets that node's replies, so 250 still means durable. A mailbox is reached only through a listener that is
//! configured with its own port.

use crate::config::bare;
use crate::intake::Envelope;
use crate::mailbox::Mailboxes;
use crate::smtp::{self, Endpoint, NO_MAILBOX, NOT_STORED, OVERLOADED};
use crate::verify::Client;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::sync::{Arc, Once, Weak};
use tidegate_channels::OtherShards;
use tidegate_channels::channel::Host;
use tidegate_model::{AccountId, TenantId};

const TOPIC: &str = "smtp";
const UNREACHABLE: &str = "451 4.4.1 This mailbox cannot be reached now; try again later";
/// Temporary, so that the sender goes on to the domain's next server.
const OTHER_REGION: &str = "451 4.4.4 This mailbox is served in another region; use its own mail server";
const OTHER_PORT: &str = "451 4.3.5 This mailbox takes mail on another port; try again later";

/// A mailbox of another shard that has accepted a recipient.
#[derive(Serialize, Deserialize)]
pub(crate) struct Remote {
    tenant: u32,
    account: u32,
    bytes_max: usize,
}

/// One line of JSON. The message follows it.
#[derive(Serialize, Deserialize)]
struct Question {
    listener: ListenerKey,
    tenant: u32,
    recipients: Vec<String>,
    /// None for a RCPT.
    delivery: Option<Delivery>,
}

#[derive(Serialize, Deserialize)]
struct Delivery {
    has_null_sender: bool,
    /// Its address, its HELO name and the sender.
    client: Option<(IpAddr, String, String)>,
}

/// What is equal for one listener on different machines: its configured port, and whether it is on loopback.
type ListenerKey = (u16, bool);

impl Remote {
    pub(crate) const fn key(&self) -> (TenantId, AccountId) {
        (TenantId(self.tenant), AccountId(self.account))
    }

    pub(crate) const fn bytes_max(&self) -> usize {
        self.bytes_max
    }
}

fn key_of(endpoint: &Endpoint) -> ListenerKey {
    let listen = endpoint.settings.read().listen;
    (listen.port(), listen.ip().is_loopback())
}

fn other_shards(endpoint: &Endpoint) -> Option<Arc<dyn OtherShards>> {
    endpoint.mailboxes.read().first()?.host.node.as_ref()?.other_shards()
}

/// The mailbox of an address, or the reply that refuses it. Nothing if no other shard has the address.
pub(crate) async fn find(endpoint: &Endpoint, address: &str) -> Option<Result<Remote, String>> {
    let shards = other_shards(endpoint)?;
    let tenant = shards.owner_of_address(&bare(address))?;
    if shards.is_in_other_region(tenant) {
        return Some(Err(OTHER_REGION.to_owned()));
    }
    let question = Question { listener: key_of(endpoint), tenant: tenant.0, recipients: vec![address.to_owned()], delivery: None };
    Some(ask(endpoint, &question, &[]).await.unwrap_or_else(|| Err(UNREACHABLE.to_owned())))
}

/// Has a message stored, and gives the reply. A mailbox stores a repeated message once.
pub(crate) async fn deliver(endpoint: &Endpoint, remote: &Remote, envelope: Envelope, raw: &[u8]) -> String {
    let Envelope { recipients, has_null_sender, client, .. } = envelope;
    let delivery = Some(Delivery { has_null_sender, client: client.map(|Client { ip, helo, sender }| (ip, helo, sender)) });
    let question = Question { listener: key_of(endpoint), tenant: remote.tenant, recipients, delivery };
    ask(endpoint, &question, raw).await.unwrap_or_else(|| NOT_STORED.to_owned())
}

async fn ask<T: DeserializeOwned>(endpoint: &Endpoint, question: &Question, raw: &[u8]) -> Option<T> {
    let request = [&serde_json::to_vec(question).ok()?[..], b"\n", raw].concat();
    let asked = other_shards(endpoint)?.ask(TenantId(question.tenant), TOPIC, request);
    serde_json::from_slice(&asked.await?).ok()
}

/// Answers the other shards, for as long as `endpoints` gives this node's listeners.
pub(crate) fn answer_with(
    host: &Host,
    mailboxes: Weak<Mailboxes>,
    endpoints: impl Fn() -> Option<Vec<Arc<Endpoint>>> + Send + Sync + 'static,
) {
    let Some((node, shards)) = host.node.as_ref().and_then(|node| Some((Arc::downgrade(node), node.other_shards()?))) else {
        return;
    };
    shards.answer_with(
        TOPIC,
        Arc::new(move |request| {
            let endpoints = endpoints().filter(|_| node.upgrade().is_some_and(|node| node.has_caught_up()));
            let mailboxes = mailboxes.upgrade();
            Box::pin(async move { answer(mailboxes?, endpoints?, request).await })
        }),
    );
}

async fn answer(mailboxes: Arc<Mailboxes>, endpoints: Vec<Arc<Endpoint>>, mut request: Vec<u8>) -> Option<Vec<u8>> {
    let line_end = request.iter().position(|byte| *byte == b'\n')?;
    let Question { listener, tenant, recipients, delivery } = serde_json::from_slice(&request[..line_end]).ok()?;
    let address = recipients.first()?;
    let own = endpoints.iter().filter(|endpoint| key_of(endpoint) == listener);
    let found =
        own.filter_map(|endpoint| Some((endpoint, endpoint.mailbox_of(address)?))).find(|(_, own)| own.account.tenant.0 == tenant);
    let Some(Delivery { has_null_sender, client }) = delivery else {
        let accepted = match found {
            // The tenant may have just moved here, and its mailboxes are not in force yet.
            None if mailboxes.of(TenantId(tenant)).is_empty() => Err(UNREACHABLE),
            None if is_on_other_port(&endpoints, listener, address) => Err(OTHER_PORT),
            None => Err(NO_MAILBOX),
            Some((_, mailbox)) if !smtp::admit(&mailbox) => Err(OVERLOADED),
            Some((_, mailbox)) => Ok(Remote { tenant, account: mailbox.account.account.0, bytes_max: mailbox.bytes_max() }),
        };
        return serde_json::to_vec(&accepted).ok();
    };
    let (endpoint, mailbox) = found?;
    let client = client.map(|(ip, helo, sender)| Client { ip, helo, sender });
    let envelope = Envelope { recipients, has_null_sender, client, is_old: false };
    request.drain(..=line_end);
    let reply = endpoint.store(&mailbox, &smtp::read(request).await, &envelope).await;
    serde_json::to_vec(&reply).ok()
}

/// Whether a like listener with another port has the address. The shards are then probably configured differently by mistake, and
/// the message should wait at its sender, not bounce.
fn is_on_other_port(endpoints: &[Arc<Endpoint>], (port, is_loopback): ListenerKey, address: &str) -> bool {
    static WARNING: Once = Once::new();
    let other = endpoints.iter().find(|endpoint| key_of(endpoint).1 == is_loopback && endpoint.mailbox_of(address).is_some());
    if let Some((own, _)) = other.map(|endpoint| key_of(endpoint)) {
        WARNING.call_once(|| {
            tracing::warn!(
                "mail that reaches another shard on port {port} is deferred: its mailbox listens on {own}; use one port"
            );
        });
    }
    other.is_some()
}
