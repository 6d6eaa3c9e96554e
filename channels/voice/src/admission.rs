//! Decides about a new INVITE: which trunk sent it, which line it is for, and whether there is room. A refusal keeps no state.

use crate::call::{self, Opening, Origin};
use crate::config::{self, Trunk};
use crate::exchange::Exchange;
use crate::line::{Line, TENANT_PARAMETER};
use crate::redirect;
use crate::sip::{Invite, Message, Owner, message};
use std::cmp::Reverse;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use tidegate_channels::channel::Host;
use tidegate_model::limits::NAME_BYTES_MAX;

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
    fn candidates(&self, exchange: &Exchange, invite: &Invite, dialled: &[String; 2]) -> (Vec<Arc<Line>>, bool) {
        let (uri, host) = (invite.message.uri(), invite.flow.host());
        let mut lines = exchange.lines_where(|line| line.listener.stack.bound == self.bound);
        if let Some(tenant) = message::parameter(uri, TENANT_PARAMETER) {
            lines.retain(|line| tenant.parse() == Ok(line.account.tenant.0));
        }
        let user = message::user(uri);
        let is_registered = |line: &&Arc<Line>| {
            // Anybody can write a username, so a tenant's counts only where its login was accepted.
            let counts = |at: &usize| !line.config.is_confined || line.registrations[at].host() == Some(host);
            let has_user = |at: &usize| line.config.trunks[*at].login.as_ref().is_some_and(|login| login.username == user);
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
}

impl Owner for Admission {
    fn knows(&self, host: IpAddr) -> bool {
        self.exchange.upgrade().is_some_and(|exchange| self.has_line(&exchange, |line| line.trunks(host).next().is_some()))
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

    fn invited(self: Arc<Self>, invite: Invite) {
        let Some(exchange) = self.exchange.upgrade() else { return };
        let (host, now_s) = (invite.flow.host(), (exchange.host.ports.clock)());
        let dialled = dialled(&invite.message);
        let proof = |trunk: &Trunk| match &trunk.login {
            Some(login) if trunk.challenge => exchange.challenger.proves(&invite, login, now_s),
            _ => Some(true),
        };
        let (candidates, is_named) = self.candidates(&exchange, &invite, &dialled);
        // A line that takes any number must not take another shard's.
        if let Some(owner) = redirect::owner(&exchange, &dialled[..if is_named { 1 } else { 2 }])
            && !is_for_registered_contact(&invite.message, &candidates)
        {
            return redirect::redirect(&exchange, invite, owner);
        }
        let lines: Vec<_> = candidates.iter().map(|line| (line, line.trunks(host).map(proof).collect::<Vec<_>>())).collect();
        let allowed = || lines.iter().filter(|(_, proofs)| proofs.contains(&Some(true))).map(|(line, _)| *line);
        let takes = |number: &str| {
            let fitting = allowed().filter_map(|line| Some((line.config.fit(number)?, line)));
            fitting.max_by_key(|(fit, line)| (*fit, Reverse(line.order))).map(|(_, line)| line)
        };
        let Some((line, dialled)) = dialled.iter().find_map(|number| Some((takes(number)?, number))) else {
            let with = |proof| lines.iter().find(|(_, proofs)| proofs.contains(&proof));
            return match (with(None), allowed().next(), with(Some(false))) {
                (Some(_), ..) => exchange.challenger.challenge(&invite, now_s),
                (_, None, Some((line, _))) => {
                    line.count("refused_login");
                    invite.refuse(403, "");
                }
                (_, None, None) if is_named && !lines.is_empty() => invite.refuse(403, ""),
                _ => invite.refuse(404, ""),
            };
        };
        if exchange.host.ports.ingress.check_active(line.account.tenant).is_err() {
            line.count("refused_suspended");
            // After a 503, a carrier may keep the other tenants' calls from this node too.
            return invite.refuse(480, "");
        }
        let conversation = Host::conversation(&line.account, invite.message.header("Call-ID"));
        let (number, name) = caller(&invite.message);
        let customer = line.config.settings.customer(line.account.tenant, &number);
        if exchange.host.ports.ingress.is_blocked(line.account.tenant, conversation, customer) {
            return invite.refuse(603, "");
        }
        if exchange.host.ports.ingress.admit(line.account.tenant, line.account.account, conversation).is_err() {
            line.count("refused_overload");
            return invite.refuse(503, "");
        }
        let Some((slot, port)) = exchange.reserve(line, conversation).and_then(|slot| Some((slot, line.port()?))) else {
            line.count("refused_full");
            // With Retry-After, a carrier would send us no calls at all for that long.
            return invite.refuse(503, "");
        };
        match invite.take(port.address()) {
            Some(incoming) => drop(tokio::spawn(call::open(Opening::new(
                slot,
                Origin::Trunk(Box::new(incoming), port, line.config.route(dialled)),
                number,
                name,
            )))),
            None => line.count("refused_offer"),
        }
    }

    fn invited_by_stranger(&self, invite: Invite) {
        let Some(exchange) = self.exchange.upgrade() else { return invite.refuse(403, "") };
        // The host may be a trunk of the other shard's line.
        match redirect::owner(&exchange, &dialled(&invite.message)) {
            Some(owner) => redirect::redirect(&exchange, invite, owner),
            None => invite.refuse(403, ""),
        }
    }
}

/// The numbers in the request URI and in To. A carrier at which we are registered sends to our contact, and names the number in To.
fn dialled(invite: &Message) -> [String; 2] {
    let to = invite.address("To").map_or("", |to| to.uri);
    [invite.uri(), to].map(|uri| config::without_separators(&message::user(uri)))
}

/// Whether the request URI is a contact that one of these lines has registered. Its username may be another line's number.
fn is_for_registered_contact(invite: &Message, lines: &[Arc<Line>]) -> bool {
    let user = message::user(invite.uri());
    let has_user = |line: &Line, at: usize| line.config.trunks[at].login.as_ref().is_some_and(|login| login.username == user);
    lines.iter().any(|line| line.registrations.keys().any(|at| has_user(line, *at)))
}

/// What carriers write in place of a number that is withheld or unknown.
const PLACEHOLDERS: [&str; 12] = [
    "anonymous",
    "restricted",
    "unavailable",
    "unknown",
    "private",
    "blocked",
    "withheld",
    "outofarea",
    "nocallerid",
    "privatenumber",
    "unknowncaller",
    "asterisk",
];

/// Whether many callers may come with this number: a placeholder, its spelling on a keypad, or zeros.
fn is_placeholder(number: &str) -> bool {
    let bare: String = number.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect();
    // The first four words and "blocked" in keypad digits. Without a plus, seven digits may be a local number.
    let spelt = ["266696687", "7378742833", "86282452253", "8656696", "2562533"];
    bare.bytes().all(|digit| digit == b'0')
        || bare.ends_with("000000000")
        || PLACEHOLDERS.contains(&&*bare)
        || (number.starts_with('+') || bare.len() > 7) && spelt.contains(&&*bare)
}

/// The caller's number and name. Both are empty for a caller who withholds them.
fn caller(invite: &Message) -> (String, String) {
    let has = |header, wishes: &[&str]| invite.header(header).to_lowercase().split(';').any(|value| wishes.contains(&value.trim()));
    let is_withheld = has("Privacy", &["id", "user"]) || has("Remote-Party-ID", &["privacy=full", "privacy=uri"]);
    let (from, asserted) = (invite.address("From"), invite.address("P-Asserted-Identity"));
    let number = asserted.as_ref().or(from.as_ref()).map(|address| config::without_separators(&message::user(address.uri)));
    let is_plain = |number: &String| number.len() <= 32 && number.chars().all(|c| c.is_ascii_alphanumeric() || "+-_.".contains(c));
    let number = number.filter(|number| is_plain(number) && !is_placeholder(number)).unwrap_or_default();
    let name: String = from.iter().flat_map(|from| from.name.chars()).filter(|c| !c.is_control()).collect();
    let name = name[..name.floor_char_boundary(NAME_BYTES_MAX)].trim().to_owned();
    if is_withheld { Default::default() } else { (number, name) }
}
