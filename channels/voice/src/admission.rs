//! Decides about a new INVITE: which trunk sent it, which line it is for, and whether there is room. A refusal keeps no state.

use crate::call::{self, Opening, Origin};
use crate::config::{self, Trunk};
use crate::exchange::{Exchange, Line};
use crate::sip::{Invite, Message, Owner, message};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use tidegate_channels::channel::Host;
use tidegate_model::limits::NAME_BYTES_MAX;

/// The lines of one listener.
pub struct Admission {
    pub exchange: Weak<Exchange>,
    pub bound: SocketAddr,
}

impl Admission {
    fn lines<'a>(&self, exchange: &'a Exchange) -> impl Iterator<Item = &'a Arc<Line>> + use<'a> {
        let bound = self.bound;
        exchange.lines.iter().filter(move |line| line.listener.stack.bound == bound)
    }
}

/// The line's trunks that a host may be.
fn trunks(line: &Line, host: IpAddr) -> impl Iterator<Item = &Trunk> {
    let may_be = move |(at, trunk): &(usize, &Trunk)| {
        let is_listed = trunk.networks.iter().any(|network| network.contains(&host));
        is_listed || trunk.challenge && trunk.networks.is_empty() || line.registrars.lock().get(at) == Some(&host)
    };
    line.config.trunks.iter().enumerate().filter(may_be).map(|(_, trunk)| trunk)
}

impl Owner for Admission {
    fn knows(&self, host: IpAddr) -> bool {
        self.exchange.upgrade().is_some_and(|exchange| self.lines(&exchange).any(|line| trunks(line, host).next().is_some()))
    }

    fn lists(&self, host: IpAddr) -> bool {
        let is_listed = |line: &Arc<Line>| trunks(line, host).any(|trunk| !trunk.networks.is_empty());
        self.exchange.upgrade().is_some_and(|exchange| self.lines(&exchange).any(is_listed))
    }

    fn is_available(&self) -> bool {
        let is_ready = |exchange: &Exchange| self.lines(exchange).any(|line| exchange.node.is_ready(line.account.tenant));
        self.exchange.upgrade().is_some_and(|exchange| !exchange.is_finishing() && is_ready(&exchange))
    }

    fn invited(self: Arc<Self>, invite: Invite) {
        let Some(exchange) = self.exchange.upgrade() else { return };
        let (host, now_s) = (invite.flow.host(), (exchange.host.ports.clock)());
        let proof = |trunk: &Trunk| match &trunk.login {
            Some(login) if trunk.challenge => exchange.challenger.proves(&invite, login, now_s),
            _ => Some(true),
        };
        let proofs = |line: &Arc<Line>| trunks(line, host).map(proof).collect::<Vec<_>>();
        let lines: Vec<_> = self.lines(&exchange).map(|line| (line, proofs(line))).collect();
        let allowed = || lines.iter().filter(|(_, proofs)| proofs.contains(&Some(true))).map(|(line, _)| *line);
        // A carrier at which we are registered sends to our contact, and names the number in To.
        let to = invite.message.address("To").map_or("", |to| to.uri);
        let dialled = [invite.message.uri(), to].map(|uri| config::without_separators(&message::user(uri)));
        let takes = |number: &str| allowed().find(|line| config::is_dialled(&line.config.settings.numbers, number));
        let Some((line, dialled)) = dialled.iter().find_map(|number| Some((takes(number)?, number))) else {
            let with = |proof| lines.iter().find(|(_, proofs)| proofs.contains(&proof));
            return match (with(None), allowed().next(), with(Some(false))) {
                (Some(_), ..) => exchange.challenger.challenge(&invite, now_s),
                (_, None, Some((line, _))) => {
                    line.count("refused_login");
                    invite.refuse(403, "");
                }
                _ => invite.refuse(404, ""),
            };
        };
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
