//! A scripted SIP phone, for the demonstration and for drills. It makes and answers calls, and sends silence as RTP.

use crate::sip::{End, Event, Invite, Leg, Outgoing, Owner, Peers, Stack, Target};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::sdp::Session;
use tidegate_media::{Engine, LegId, Link, Port, Room};
use tokio::sync::mpsc;

const LEG: LegId = LegId(0);
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// It answers every call at once, and stays until the other side hangs up.
pub struct Phone {
    stack: Arc<Stack>,
    engine: Engine,
}

/// Dropping it hangs up.
pub struct Call {
    leg: Leg,
    room: Room,
    events: mpsc::Receiver<Event>,
    refusal: Option<u16>,
}

impl Phone {
    /// Listens on a free port of the loopback interface.
    pub async fn start() -> io::Result<Arc<Self>> {
        Self::start_at((LOOPBACK, 0).into()).await
    }

    /// Listens at an address, and takes calls from whoever can reach it.
    pub async fn start_at(address: SocketAddr) -> io::Result<Arc<Self>> {
        let engine = Engine::start(address.ip(), address.ip(), 10_000..=16_383, Duration::MAX)?;
        let phone = Arc::new(Self { stack: Stack::start(address, None, None, 90).await?, engine });
        phone.stack.serve(Arc::downgrade(&phone) as _);
        Ok(phone)
    }

    /// Its SIP URI for a user.
    pub fn uri(&self, user: &str) -> String {
        format!("sip:{user}@{}", self.stack.bound)
    }

    /// Calls a number at a server.
    pub async fn dial(&self, from: &str, number: &str, server: SocketAddr, call_id: String) -> io::Result<Call> {
        let (to, port) = (format!("sip:{number}@{server}"), self.engine.port()?);
        let flow =
            self.stack.connect(&Target::parse(&to, &tidegate_http::Egress::default()).ok_or(io::ErrorKind::InvalidInput)?).await?;
        let (outgoing, (sender, events)) =
            (Outgoing { call_id: Some(call_id), ..Outgoing::new(flow, self.uri(from), to, Peers::default()) }, mpsc::channel(16));
        let leg = self.stack.dial(outgoing, Session::new(port.address()), move |event| drop(sender.try_send(event)));
        Ok(Call { leg, room: self.room(port, server.ip()).await, events, refusal: None })
    }

    async fn room(&self, port: Port, peer: IpAddr) -> Room {
        let room = self.engine.room(|_| {});
        room.add(LEG, Link::Rtp(port, peer)).await;
        room
    }
}

impl Drop for Phone {
    fn drop(&mut self) {
        self.stack.stop();
    }
}

impl Call {
    /// Whether the call is answered; false once it has ended.
    pub async fn answered(&mut self) -> bool {
        loop {
            match self.events.recv().await {
                Some(Event::Media(agreement)) => self.room.set_media(LEG, agreement).await,
                Some(Event::Answered) => return true,
                Some(Event::Refer(_)) => self.leg.refer_progress(603).await,
                Some(Event::Key(_) | Event::Ringing | Event::Referred(_)) => {}
                Some(Event::Ended(End::Refused(status))) => {
                    self.refusal = Some(status);
                    return false;
                }
                Some(Event::Ended(_)) | None => return false,
            }
        }
    }

    /// The status with which the call was refused, if it was.
    pub fn refusal(&self) -> Option<u16> {
        self.refusal
    }

    /// Resolves when the other side has hung up.
    pub async fn ended(&mut self) {
        while self.answered().await {}
    }

    /// Presses a key.
    pub async fn press(&self, key: char) {
        self.leg.press(key).await;
    }
}

impl Owner for Phone {
    fn knows(&self, _: IpAddr) -> bool {
        true
    }

    fn has_call_with(&self, _: IpAddr) -> bool {
        false
    }

    fn is_available(&self) -> bool {
        true
    }

    fn invited(self: Arc<Self>, invite: Invite) {
        let Ok(port) = self.engine.port() else { return invite.refuse(503, "") };
        let (Some(incoming), (sender, events)) = (invite.take(Session::new(port.address())), mpsc::channel(16)) else { return };
        let peer = incoming.host();
        let leg = incoming.start(Peers::default(), move |event| drop(sender.try_send(event)));
        tokio::spawn(async move {
            leg.answer().await;
            let mut call = Call { leg, room: self.room(port, peer).await, events, refusal: None };
            drop(self);
            call.ended().await;
        });
    }
}
