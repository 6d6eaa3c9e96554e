//! Decides about a new INVITE: which trunk or phone sent it, which line it is for, and whether there is room. A refusal keeps no state.

use crate::call::{self, Arrival, Opening, Origin};
use crate::config::{self, Trunk};
use crate::exchange::Exchange;
use crate::line::{Line, TENANT_PARAMETER, dialled, of_one_tenant};
use crate::redirect;
use crate::refusals::{self, Reason};
use crate::registrar::{self, Sender};
use crate::sip::{self, Flow, Invite, Message, Owner, message};
use std::cmp::Reverse;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use tidegate_channels::channel::Host;

/// The lines of one listener.
pub struct Admission {
    pub exchange: Weak<Exchange>,
    pub bound: SocketAddr,
}

/// Whether a call that names one line may go to the other. The operator's own lines are not kept from each other.
fn share_calls(one: &Line, other: &Line) -> bool {
    one.account.tenant == other.account.tenant || !(one.config.is_confined || other.config.is_confined)
}

impl Admission {
    fn has_line(&self, exchange: &Exchange, is_it: impl Fn(&Line) -> bool) -> bool {
        exchange.has_line(|line| line.listener.stack.bound == self.bound && is_it(line))
    }

    /// The lines that may take a call to these numbers, and whether its request URI names any line.
    ///
    /// Tenants may share a carrier, and each writes its own address lists. So the request URI decides whose call it is, before any
    /// trunk is asked: by the tenant in a registered contact, else by a registered username, else by a number.
    /// A username may be another line's number, so it counts only if its own side has the number in To.
    fn candidates(&self, exchange: &Exchange, host: IpAddr, invite: &Message, dialled: &[String; 2]) -> (Vec<Arc<Line>>, bool) {
        let uri = invite.uri();
        let mut lines = exchange.lines_where(|line| line.listener.stack.bound == self.bound);
        if let Some(tenant) = message::parameter(uri, TENANT_PARAMETER) {
            lines.retain(|line| tenant.parse() == Ok(line.account.tenant.0));
        }
        let user = message::user(uri);
        let is_registered = |line: &&Arc<Line>| {
            // Anybody can write a username, so a tenant's counts only where its login was accepted.
            let counts = |at: &usize| !line.config.is_confined || line.registrations[at].host() == Some(host);
            let has_user = |at: &usize| line.config.trunks[*at].registered_user() == user;
            line.registrations.keys().any(|at| has_user(at) && counts(at))
        };
        let best = lines.iter().filter_map(|line| line.config.fit(&dialled[1])).max();
        let has_number = |line: &&Arc<Line>| {
            let mut fits = lines.iter().filter(|other| share_calls(line, other)).filter_map(|other| other.config.fit(&dialled[1]));
            fits.any(|fit| !line.config.is_confined || Some(fit) == best)
        };
        let mut named: Vec<Arc<Line>> = lines.iter().filter(is_registered).filter(has_number).cloned().collect();
        if named.is_empty() {
            named.extend(lines.iter().filter(|line| line.config.fit(&dialled[0]).is_some()).cloned());
        }
        lines.retain(|line| {
            // Otherwise a tenant's trunk would challenge, and count as its own, calls that are meant for others.
            let is_meant = !line.config.is_confined || dialled.iter().any(|number| line.config.fit(number).is_some());
            is_meant && (named.is_empty() || named.iter().any(|other| share_calls(line, other)))
        });
        (lines, !named.is_empty())
    }

    fn has_trunk(&self, exchange: &Exchange, host: IpAddr) -> bool {
        self.has_line(exchange, |line| line.trunks(host).next().is_some())
    }

    fn decide(&self, invite: Invite) {
        let Some(exchange) = self.exchange.upgrade() else { return invite.refuse(503, "") };
        let sender = Sender::of(&exchange, self.bound, &invite);
        if sender.is_phone() {
            return sender.dial(&exchange, invite);
        }
        let (host, now_s, dialled) = (invite.flow.host(), (exchange.host.ports.clock)(), dialled(&invite.message));
        let (candidates, is_named) = self.candidates(&exchange, host, &invite.message, &dialled);
        let is_trunk = self.has_trunk(&exchange, host);
        // A line that takes any number must not take another shard's. A stranger may be a trunk of that shard's line.
        if let Some(owner) = redirect::owner(&exchange, &dialled[..if is_named && is_trunk { 1 } else { 2 }])
            && !(is_trunk && is_for_registered_contact(&invite.message, &candidates))
        {
            return redirect::redirect(&exchange, invite, owner);
        }
        let proof = |trunk: &Trunk| match &trunk.login {
            Some(login) if trunk.settings.challenge => exchange.challenger.proves(&invite, login, now_s),
            _ => Some(true),
        };
        let proof = &proof;
        let trunks = candidates.iter().flat_map(|line| line.trunks(host).map(move |(at, trunk)| (line, at, proof(trunk))));
        let trunks: Vec<_> = trunks.collect();
        let with = |proof| trunks.iter().filter(move |(.., own)| *own == proof);
        for number in &dialled {
            let fitting = with(Some(true)).filter_map(|(line, at, _)| Some((line.config.fit(number)?, *line, *at)));
            if let Some((_, line, at)) = fitting.max_by_key(|(fit, line, at)| (*fit, Reverse((line.order, *at)))) {
                return admit(&exchange, line, at, number, invite);
            }
        }
        let reason = match [None, Some(true), Some(false)].map(|proof| with(proof).next().is_some()) {
            [true, ..] => {
                self.concerned(&exchange, host, &invite.message)
                    .iter()
                    .for_each(|line| follow(&exchange, line, host, &invite.message));
                return exchange.challenger.challenge(&invite, now_s);
            }
            // A phone may dial without having registered here.
            _ if sender.names_phone() && !is_named => return sender.dial(&exchange, invite),
            [_, false, true] => Reason::Login,
            [_, false, _] if !is_trunk || is_named && !candidates.is_empty() => Reason::Source,
            _ => Reason::Number,
        };
        self.report(&exchange, host, &invite.message, reason);
        invite.refuse(reason.status(), "");
    }

    fn report(&self, exchange: &Exchange, host: IpAddr, invite: &Message, reason: Reason) {
        let reason = if exchange.is_starting() { Reason::Unavailable } else { reason };
        let Some(line) = self.concerned(exchange, host, invite) else { return refusals::stray(host, Some(invite), reason) };
        follow(exchange, &line, host, invite);
        // The host may be a trunk only of another line.
        line.report(
            host,
            invite,
            if reason == Reason::Number && line.trunks(host).next().is_none() { Reason::Source } else { reason },
        );
    }

    /// The line with the dialled number or, if no line has it, the line whose trunk sent the call. None if it may be another tenant's.
    fn concerned(&self, exchange: &Exchange, host: IpAddr, invite: &Message) -> Option<Arc<Line>> {
        let dialled = dialled(invite);
        let (candidates, _) = self.candidates(exchange, host, invite, &dialled);
        let fits = |line: &Line| dialled.each_ref().map(|number| line.config.fit(number));
        if let Some(best) = candidates.iter().map(|line| fits(line)).max().filter(|best| *best != [None; 2]) {
            return of_one_tenant(candidates.iter().filter(|line| fits(line) == best)).cloned();
        }
        let may_be = |line: &Line| fits(line) != [None; 2] || (0..line.config.trunks.len()).any(|at| line.is_source(at, host));
        of_one_tenant(exchange.lines_where(|line| line.listener.stack.bound == self.bound && may_be(line)).iter()).cloned()
    }
}

/// Adds a call that no trunk has admitted to the line's traces.
fn follow(exchange: &Exchange, line: &Line, host: IpAddr, invite: &Message) {
    exchange.traces.follow(line, line.trunks(host).next().map_or("", |(_, trunk)| &trunk.name), invite.header("Call-ID"));
}

impl Owner for Admission {
    fn knows(&self, host: IpAddr) -> bool {
        self.exchange.upgrade().is_some_and(|exchange| self.has_trunk(&exchange, host) || exchange.registrar.has_phone_at(host))
    }

    fn has_call_with(&self, host: IpAddr) -> bool {
        self.exchange.upgrade().is_some_and(|exchange| exchange.has_call(|line| line.trunks(host).next().is_some()))
    }

    fn is_available(&self) -> bool {
        let is_ready = |exchange: &Exchange| self.has_line(exchange, |line| exchange.node.is_ready(line.account.tenant));
        self.exchange.upgrade().is_some_and(|exchange| !exchange.is_finishing() && is_ready(&exchange))
    }

    fn is_starting(&self) -> bool {
        self.exchange.upgrade().is_none_or(|exchange| exchange.is_starting())
    }

    fn takes_phones(&self, host: IpAddr) -> bool {
        let lines = self.exchange.upgrade().map(|exchange| exchange.lines_with_logins()).unwrap_or_default();
        lines.iter().any(|line| line.listener.stack.bound == self.bound && line.takes_phones(host))
    }

    fn relays(&self, message: &Message, flow: &Flow) -> bool {
        self.exchange.upgrade().is_some_and(|exchange| registrar::relays(&exchange, message, flow))
    }

    fn register(self: Arc<Self>, request: Invite) {
        let host = request.flow.host();
        match self.exchange.upgrade().filter(|exchange| !exchange.is_finishing()) {
            Some(exchange) if self.takes_phones(host) => Sender::of(&exchange, self.bound, &request).register(exchange, request),
            Some(exchange) if !exchange.is_starting() => {
                refusals::stray(host, Some(&request.message), Reason::Login);
                if self.knows(host) { request.refuse(405, sip::ALLOW) } else { request.refuse(403, "") }
            }
            _ => request.refuse(503, ""),
        }
    }

    fn refused(&self, host: IpAddr, invite: Option<&Message>, status: u16) {
        match self.exchange.upgrade().zip(invite) {
            Some((exchange, invite)) => {
                self.report(&exchange, host, invite, if status == 403 { Reason::Source } else { Reason::Request(status) });
            }
            None => refusals::stray(host, None, Reason::Source),
        }
    }

    fn invited(self: Arc<Self>, invite: Invite) {
        self.decide(invite);
    }

    fn invited_by_stranger(&self, invite: Invite) {
        self.decide(invite);
    }
}

/// Takes a trunk's call, if the caller is welcome and there is room.
fn admit(exchange: &Arc<Exchange>, line: &Arc<Line>, at: usize, dialled: &str, invite: Invite) {
    let (ingress, tenant, trunk) = (&exchange.host.ports.ingress, line.account.tenant, &line.config.trunks[at]);
    exchange.traces.follow(line, &trunk.name, invite.message.header("Call-ID"));
    if ingress.check_active(tenant).is_err() {
        return line.refuse(&invite, Reason::Suspended);
    }
    let (call_id, (number, name)) = (invite.message.header("Call-ID"), sip::caller(&invite.message));
    let number = trunk.settings.rewrite.caller_in.apply(&config::without_separators(&number));
    let conversation = Host::conversation(&line.account, call_id);
    if line.config.blocks(&number) || ingress.is_blocked(tenant, conversation, line.config.settings.customer(tenant, &number)) {
        return line.refuse(&invite, Reason::Blocked);
    }
    if ingress.admit(tenant, line.account.account, conversation).is_err() {
        return line.refuse(&invite, Reason::Overload);
    }
    let Some((slot, port)) = exchange.reserve(line, conversation).and_then(|slot| Some((slot, line.port()?))) else {
        let is_open = !exchange.is_finishing() && exchange.node.is_ready(tenant);
        return line.refuse(&invite, if is_open { Reason::Full } else { Reason::Unavailable });
    };
    let (host, message) = (invite.flow.host(), invite.message.clone());
    let Some(incoming) = invite.take(line.listener.stack.session(host, port.address().port(), trunk.media())) else {
        return line.report(host, &message, Reason::Offer);
    };
    let to = trunk.settings.rewrite.called_in.apply(dialled);
    let origin =
        Origin::Trunk(Box::new(incoming.with_login(trunk.login.clone())), port, line.config.route(&to), Arrival { trunk: at, to });
    tokio::spawn(call::open(Opening::new(slot, origin, number, name)));
}

/// Whether the request URI is a contact that one of these lines has registered. Its username may be another line's number.
fn is_for_registered_contact(invite: &Message, lines: &[Arc<Line>]) -> bool {
    let user = message::user(invite.uri());
    let has_user = |line: &Line, at: usize| line.config.trunks[at].registered_user() == user;
    lines.iter().any(|line| line.registrations.keys().any(|at| has_user(line, *at)))
}
