//! Transfers by REFER in both directions, with their progress by NOTIFY (RFC 3515, RFC 3891, RFC 5589).

use super::leg::{Event, Refer};
use super::{Dialog, State};
use crate::sip::message::{self, Address, Message};
use crate::sip::transaction::Server;
use std::time::Duration;
use tokio::time::Instant;

/// How long either side may take to reach the target.
const TRANSFER_S: u64 = 120;

#[derive(Default)]
pub(super) struct Transfers {
    /// For the result of our REFER.
    pub deadline: Option<Instant>,
    /// The CSeq of the peer's REFER, until its last NOTIFY.
    subscription: Option<u32>,
    /// That REFER, until the call accepts or refuses it.
    undecided: Option<Server>,
}

impl Dialog {
    pub(super) fn refer(&mut self, user: &str, domain: Option<&str>) {
        if self.state != State::Up || self.transfers.deadline.is_some() {
            return self.report(Event::Referred(491));
        }
        let [local, remote] = [&self.route.local, &self.route.remote].map(|value| Address::parse(value).map_or("", |own| own.uri));
        // A withheld caller's URI and a tel URI have no domain.
        let uris = [remote].into_iter().chain(self.route.contact.as_deref()).filter(|uri| uri.starts_with("sip"));
        let domains = uris.filter_map(|uri| uri.split_once(':')?.1.rsplit('@').next()?.split([';', '?']).next());
        let domain = domain
            .into_iter()
            .chain(domains)
            .find(|domain| !domain.ends_with(".invalid"))
            .map_or_else(|| self.route.flow.peer.to_string(), str::to_owned);
        let extra =
            format!("{}Refer-To: <sip:{}@{domain}>\r\nReferred-By: <{local}>\r\n", self.contact(), message::escape_user(user));
        self.transfers.deadline = Some(Instant::now() + Duration::from_secs(TRANSFER_S));
        self.enqueue("REFER", extra, String::new());
    }

    pub(super) fn on_referred(&mut self, status: u16) {
        if self.transfers.deadline.take().is_some() {
            self.report(Event::Referred(status));
        }
    }

    pub(super) fn on_notify(&mut self, transaction: &Server, notify: &Message) {
        let is = |header, value| notify.header(header).split(';').next().is_some_and(|own| own.trim().eq_ignore_ascii_case(value));
        if !is("Event", "refer") {
            return transaction.respond(489, "", "");
        }
        transaction.respond(200, "", "");
        match String::from_utf8_lossy(&notify.body).split_ascii_whitespace().nth(1).and_then(message::decimal) {
            Some(status @ 200..700) => self.on_referred(status),
            _ if is("Subscription-State", "terminated") => self.on_referred(408),
            _ => {}
        }
    }

    pub(super) fn on_refer(&mut self, transaction: Server, request: &Message) {
        match self.read_refer(request) {
            Ok(refer) => {
                (self.transfers.subscription, self.transfers.undecided) = (request.number("CSeq"), Some(transaction));
                self.report(Event::Refer(refer));
            }
            Err(status) => transaction.respond(status, "", ""),
        }
    }

    /// Only the user of the target counts: a peer cannot send a call to a host of its choice.
    fn read_refer(&self, request: &Message) -> Result<Refer, u16> {
        if self.state != State::Up || self.ending.is_some() {
            return Err(603);
        } else if self.transfers.subscription.is_some() {
            return Err(491);
        }
        let target = request.address("Refer-To").filter(|_| request.list("Refer-To").count() == 1).ok_or(400_u16)?;
        let (uri, headers) = target.uri.split_once('?').unwrap_or((target.uri, ""));
        if !matches!(message::scheme(uri).as_deref(), Some("sip" | "sips" | "tel")) {
            return Err(416);
        } else if message::parameter(uri, "method").is_some_and(|method| method != "INVITE") {
            return Err(501);
        }
        let replaces =
            headers.split('&').filter_map(|pair| pair.split_once('=')).find(|(name, _)| name.eq_ignore_ascii_case("Replaces"));
        let replaces = replaces.map(|(_, value)| self.other_dialog(value).ok_or(481_u16)).transpose()?;
        Ok(Refer { user: message::user(uri), replaces })
    }

    /// The Call-ID in an escaped Replaces header, if that names another dialog of ours.
    fn other_dialog(&self, replaces: &str) -> Option<String> {
        let replaces = percent_encoding::percent_decode_str(replaces).decode_utf8_lossy();
        let (call_id, tag) = (replaces.split(';').next()?.trim(), message::parameter(&replaces, "to-tag")?);
        (tag != self.tag && self.stack.dialogs.lock().get(tag)?.call_id == call_id).then(|| call_id.to_owned())
    }

    pub(super) fn refer_progress(&mut self, status: u16) {
        let Some(id) = self.transfers.subscription else { return };
        self.transfers.subscription.take_if(|_| status >= 200);
        match self.transfers.undecided.take() {
            Some(refer) if status >= 300 => return refer.respond(status, "", ""),
            Some(refer) => refer.respond(202, &self.contact(), ""),
            None => {}
        }
        let state = if status < 200 { format!("active;expires={TRANSFER_S}") } else { "terminated;reason=noresource".to_owned() };
        let extra = format!("Content-Type: message/sipfrag;version=2.0\r\nEvent: refer;id={id}\r\nSubscription-State: {state}\r\n");
        self.enqueue("NOTIFY", extra + &self.contact(), message::status_line(status));
    }
}
