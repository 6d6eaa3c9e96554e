//! The registrar: agents' phones sign in with their own logins, are called where they registered, and dial.
//!
//! Tenants choose usernames freely, so the password decides whose phone it is, unless its domain does.

mod bindings;
mod lockout;
mod relay;

pub(crate) use relay::{Location, REQUEST_MARK, answer_node, is_cut_off, locate, relays};

use crate::config::without_separators;
use crate::exchange::Exchange;
use crate::line::{Line, of_one_tenant};
use crate::refusals::{self, Reason};
use crate::routes;
use crate::sip::{self, Challenger, Invite, Login, Message, Transport, message};
use bindings::{Binding, Bindings, now_ms};
use lockout::Lockout;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Secret;
use tidegate_model::{SeatId, TenantId};
use tokio::time::{MissedTickBehavior, interval, sleep};

const FILE: &str = "sip-phones.json";
/// Short, so that the phones of a dead node soon register at another.
const EXPIRES_MAX_S: u32 = 120;
const CONTACT_BYTES_MAX: usize = 512;
/// A NAT forgets a silent path after half a minute.
const KEEP_ALIVE: Duration = Duration::from_secs(20);
const SAVE_EVERY: Duration = Duration::from_millis(500);

pub(crate) struct Registrar {
    bindings: Bindings,
    lockout: Lockout,
    relays: relay::Relays,
    /// Agents whose INVITE is being handled. Its retransmissions must not begin further calls.
    dialling: Mutex<BTreeSet<(TenantId, SeatId)>>,
}

type Phone = (Arc<Line>, SeatId);

/// What a request proves about its sender.
pub(crate) struct Sender {
    /// The phones with its username; once it is proven, only those with its password. One phone may serve several lines.
    phones: Vec<Phone>,
    /// None until it answers a challenge.
    verdict: Option<Result<(), Reason>>,
    /// Whether one of these phones registered from its address and port.
    is_registered: bool,
}

impl Registrar {
    pub(crate) fn open(directory: Option<PathBuf>) -> Self {
        let (lockout, relays, dialling) = Default::default();
        Self { bindings: Bindings::open(directory.map(|directory| directory.join(FILE))), lockout, relays, dialling }
    }

    pub(crate) fn has_phone_at(&self, host: IpAddr) -> bool {
        self.bindings.has_host(host)
    }

    pub(crate) fn is_registered(&self, line: &Line, seat: SeatId) -> bool {
        line.phone_keys.get(&seat).is_some_and(|key| self.bindings.get(line, key).is_some())
    }
}

/// Ends the registrations whose login has changed or gone.
pub(crate) fn lines_changed(exchange: &Exchange) {
    let bindings = &exchange.registrar.bindings;
    if !exchange.is_starting() {
        bindings.prune(&exchange.lines_with_logins());
    }
    bindings.changed.notify_one();
}

/// Keeps NATs open, forgets what has expired, and saves the bindings.
pub(crate) async fn maintain(exchange: Arc<Exchange>) {
    let (bindings, mut ticks) = (&exchange.registrar.bindings, interval(KEEP_ALIVE));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // Until then, a binding may belong to a line that is not in force yet.
    while exchange.is_starting() {
        sleep(SAVE_EVERY).await;
    }
    loop {
        let is_due = tokio::select! {
            _ = ticks.tick(), if !bindings.is_empty() => true,
            () = bindings.changed.notified() => false,
        };
        let flows = bindings.prune(&exchange.lines_with_logins());
        flows.iter().filter(|_| is_due).for_each(sip::Flow::keep_alive);
        if let Err(error) = bindings.save().await
            && is_due
        {
            tracing::warn!(%error, "cannot write {FILE}; after a restart, phones do not ring until they register again");
        }
        sleep(SAVE_EVERY).await;
    }
}

/// The user and the domain of a header.
fn party(request: &Message, header: &str) -> (String, String) {
    let uri = request.address(header).map_or("", |address| address.uri);
    (message::user(uri), message::host(uri).map_or("", |(host, _)| host).to_ascii_lowercase())
}

impl Sender {
    /// Checks a request at a listener against the phones' logins. A wrong password counts towards a lock-out.
    pub(crate) fn of(exchange: &Exchange, listener: SocketAddr, request: &Invite) -> Self {
        let (registrar, host, now_s) = (&exchange.registrar, request.flow.host(), (exchange.host.ports.clock)());
        let registers = request.message.method() == "REGISTER";
        let (user, domain) = party(&request.message, if registers { "To" } else { "From" });
        let mut lines = exchange.lines_with_logins();
        lines.retain(|line| line.listener.stack.bound == listener && line.takes_phones(host));
        lines.retain(|line| line.config.settings.phone_domain.as_ref().is_none_or(|own| own.eq_ignore_ascii_case(&domain)));
        let mut phones: Vec<Phone> =
            lines.iter().filter_map(|line| Some((Arc::clone(line), line.config.phone_logins.get(&user)?.0))).collect();
        // A deleted line places no calls, and gives way to its tenant's other lines.
        let in_force: Vec<_> = phones.iter().map(|(line, _)| line.id()).filter(|id| !exchange.is_deleted(*id)).collect();
        phones.retain(|(line, _)| {
            in_force.contains(&line.id()) || registers && in_force.iter().all(|id| id.0 != line.account.tenant)
        });
        let is_here = |(line, seat): &Phone| {
            let binding = registrar.bindings.get(line, &line.phone_keys[seat]);
            binding.is_some_and(|binding| binding.peer == request.flow.peer) || registrar.relays.has_tunnel_to(request.flow.peer)
        };
        let is_registered = phones.iter().any(is_here);
        if phones.is_empty() && !registers {
            return Self { phones, verdict: None, is_registered };
        }
        // Some phones add the domain to their digest name.
        let username =
            Challenger::username(request).filter(|name| name.split('@').next() == Some(&user)).unwrap_or_else(|| user.clone());
        let proves = |password: &Secret| {
            exchange.challenger.proves(request, &Login { username: username.clone(), password: password.clone() }, now_s)
        };
        let mut proofs: Vec<_> = phones.iter().map(|(line, _)| proves(&line.config.phone_logins[&user].1)).collect();
        // An unknown name is treated like a wrong password, so that names cannot be found out.
        proofs.extend(phones.is_empty().then(|| proves(&Secret::new("")).map(|_| false)));
        let mut proven: Vec<_> =
            phones.iter().zip(&proofs).filter(|(_, proof)| **proof == Some(true)).map(|(phone, _)| phone.clone()).collect();
        if proven.iter().any(|(line, _)| line.config.settings.phone_domain.is_some()) {
            proven.retain(|(line, _)| line.config.settings.phone_domain.is_some());
        }
        let verdict = match proven.first() {
            _ if registrar.lockout.is_locked(host, &user, is_registered, now_s) => Some(Err(Reason::Locked)),
            Some((first, seat)) if proven.iter().all(|(line, own)| (line.account.tenant, own) == (first.account.tenant, seat)) => {
                phones = proven;
                Some(Ok(()))
            }
            _ if proofs.contains(&None) => None,
            _ if exchange.is_starting() && phones.is_empty() => Some(Err(Reason::Unavailable)),
            first => {
                registrar.lockout.failed(host, &user, now_s);
                Some(Err(if first.is_some() { Reason::Ambiguous } else { Reason::Login }))
            }
        };
        Self { phones, verdict, is_registered }
    }

    /// Whether it is a phone even if its host is also a trunk.
    pub(crate) fn is_phone(&self) -> bool {
        self.is_registered || self.verdict == Some(Ok(()))
    }

    pub(crate) fn names_phone(&self) -> bool {
        !self.phones.is_empty()
    }

    /// Its phone on each of its lines. Without any, the request has been challenged or refused.
    fn admit(self, exchange: &Exchange, request: &Invite) -> Vec<Phone> {
        let line = of_one_tenant(self.phones.iter().map(|(line, _)| line));
        line.iter().for_each(|line| exchange.traces.follow(line, "", request.message.header("Call-ID")));
        match self.verdict {
            Some(Ok(())) => return self.phones,
            None => exchange.challenger.challenge(request, (exchange.host.ports.clock)()),
            Some(Err(reason)) => {
                match line {
                    Some(line) => line.report(request.flow.host(), &request.message, reason),
                    None => refusals::stray(request.flow.host(), Some(&request.message), reason),
                }
                request.refuse(reason.status(), "");
            }
        }
        Vec::new()
    }

    /// Places a phone's call on the first of its lines that allows the number.
    pub(crate) fn dial(self, exchange: &Arc<Exchange>, invite: Invite) {
        let dialled = without_separators(&message::user(invite.message.uri()));
        let calls =
            self.admit(exchange, &invite).into_iter().map(|(line, seat)| (line.config.number_from_keypad(&dialled), line, seat));
        if let Some((number, line, seat)) = calls.min_by_key(|(number, line, _)| !line.config.may_dial(number)) {
            let (exchange, agent) = (Arc::clone(exchange), (line.account.tenant, seat));
            if exchange.registrar.dialling.lock().insert(agent) {
                tokio::spawn(async move {
                    let current = routes::call_of(&exchange, agent.0, seat).await.ok().flatten();
                    if relay::pass_on(&exchange, &line, seat, current.and_then(|view| view.node), &invite).await.is_none() {
                        routes::dial_from_phone(Arc::clone(&exchange), line, seat, number, invite).await;
                    }
                    exchange.registrar.dialling.lock().remove(&agent);
                });
            }
        }
    }

    /// Answers a REGISTER, which makes, renews, removes or only lists a binding.
    pub(crate) fn register(self, exchange: Arc<Exchange>, request: Invite) {
        let phones = self.admit(&exchange, &request);
        let Some((first, seat)) = phones.first().cloned() else { return };
        tokio::spawn(async move {
            for (line, seat) in phones {
                // A binding alone grants nothing, so it need not wait for a node that cannot tell yet.
                if line.has_phone(&exchange.host, seat).await.unwrap_or(true) {
                    return Self::bind(&exchange, (line, seat), &request);
                }
            }
            exchange.registrar.bindings.remove(&first.phone_keys[&seat], "*");
            first.refuse(&request, Reason::Tenure);
        });
    }

    fn bind(exchange: &Exchange, (line, seat): Phone, request: &Invite) {
        let (bindings, key, contacts) = (&exchange.registrar.bindings, &line.phone_keys[&seat], request.message.contacts());
        let is_valid = |(uri, expires_s): &(String, Option<u32>)| {
            let is_plain =
                uri.len() <= CONTACT_BYTES_MAX && uri.bytes().all(|byte| byte.is_ascii_graphic() && !b"<>\"".contains(&byte));
            if uri == "*" { *expires_s == Some(0) && contacts.len() == 1 } else { is_plain && message::host(uri).is_some() }
        };
        if !contacts.iter().all(is_valid) {
            return line.refuse(request, Reason::Request(400));
        }
        if let Some((contact, expires_s)) = contacts.iter().find(|(_, expires_s)| *expires_s != Some(0)) {
            let (registered_ms, granted_s) = (now_ms(), expires_s.unwrap_or(EXPIRES_MAX_S).min(EXPIRES_MAX_S));
            let expires_ms = registered_ms + u64::from(granted_s) * 1_000;
            let connection = (request.flow.transport != Transport::Udp).then(|| request.flow.clone());
            bindings.put(
                &line,
                key,
                Binding { contact: contact.clone(), peer: request.flow.peer, registered_ms, expires_ms, connection },
            );
        } else if let Some((first, _)) = contacts.first() {
            contacts.iter().for_each(|(contact, _)| bindings.remove(key, contact));
            relay::unregister(exchange, key, first);
        }
        let listed = bindings.get(&line, key).map(|Binding { contact, expires_ms, .. }| {
            let left_s = expires_ms.saturating_sub(now_ms()).div_ceil(1_000);
            format!("Contact: <{contact}>;expires={left_s}\r\nExpires: {left_s}\r\n")
        });
        request.refuse(200, &listed.unwrap_or_default());
    }
}
