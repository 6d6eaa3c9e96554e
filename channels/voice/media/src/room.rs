//! The audio of one call: a task that relays, mixes, plays and records, and its handle.

use crate::engine::Port;
use crate::g711::Law;
use crate::leg::{Connected, Leg};
use crate::playlist::Play;
use crate::rtp::{Packet, Received, Stream};
use crate::sdp::Remote;
use crate::vad::{Detector, Heard};
use crate::webrtc::{self, Browser, Connection};
use crate::{Clip, FRAME, sound};
use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::io::ReadBuf;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Sleep;

const TICK: Duration = Duration::from_millis(20);
/// Between two looks at silence and reports.
const CHECK: Duration = Duration::from_secs(1);
/// Frames that are made up for after a stall.
const BEHIND_MAX: u32 = 5;
const COMMANDS_MAX: usize = 64;

/// A leg's number, chosen by the room's owner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LegId(pub u32);

/// How a leg is reached.
pub enum Link {
    /// Plain RTP, with the host that the peer's SIP comes from. It is silent until [`Room::set_remote`].
    Rtp(Port, IpAddr),
    /// WebRTC.
    Browser(Browser),
    /// A party in this process. It says what is played on it.
    Virtual {
        /// Whether it gets [`Event::Audio`].
        listens: bool,
    },
}

/// What a room reports.
#[derive(Debug)]
pub enum Event {
    /// A browser's audio flows.
    Connected(LegId),
    /// A leg fell silent, or its browser has left.
    Lost(LegId),
    /// A key was pressed.
    Key(LegId, char),
    /// A mark was reached.
    Mark(LegId, String),
    /// A frame that a virtual leg hears, as µ-law.
    Audio(LegId, Vec<u8>),
    /// Speech has begun.
    Speaking(LegId),
    /// Speech has ended.
    Utterance(LegId, Vec<i16>),
    /// A whole part of the recording, as µ-law.
    Recorded(Vec<u8>),
    /// The room is gone. Unless its handle was dropped, it has failed.
    Closed,
}

type Command = Box<dyn FnOnce(&mut Mixer) + Send>;

/// Dropping it closes the room and frees its ports. Commands about an unknown leg do nothing.
#[derive(Clone)]
pub struct Room(mpsc::Sender<Command>);

struct Mixer {
    commands: mpsc::Receiver<Command>,
    events: Box<dyn Fn(Event) + Send>,
    legs: Vec<Leg>,
    silence: Duration,
    /// Whose voices are recorded, and the bytes of a part.
    recorded: (Vec<LegId>, usize),
    recording: Vec<u8>,
    /// When the next frame is mixed, while anything needs mixing.
    tick: Option<Instant>,
    check: Instant,
    timer: Pin<Box<Sleep>>,
    datagram: Vec<u8>,
}

impl Room {
    pub(crate) fn open(silence: Duration, events: Box<dyn Fn(Event) + Send>) -> (Self, impl Future<Output = ()>) {
        let (sender, commands) = mpsc::channel(COMMANDS_MAX);
        let task = async move {
            let (check, timer) = (Instant::now() + CHECK, Box::pin(tokio::time::sleep(CHECK)));
            let (legs, recorded, recording, datagram) = (Vec::new(), (Vec::new(), 0), Vec::new(), vec![0; 2_048]);
            let mut mixer = Mixer { commands, events, legs, silence, recorded, recording, tick: None, check, timer, datagram };
            std::future::poll_fn(|context| mixer.poll(context)).await;
        };
        (Self(sender), task)
    }

    async fn run(&self, command: impl FnOnce(&mut Mixer) + Send + 'static) {
        let _reported_as_closed = self.0.send(Box::new(command)).await;
    }

    async fn with(&self, id: LegId, command: impl FnOnce(&mut Leg) + Send + 'static) {
        self.run(move |mixer| mixer.legs.iter_mut().find(|leg| leg.id == id).map_or((), command)).await;
    }

    /// Adds a leg that hears nobody.
    pub async fn add(&self, id: LegId, link: Link) {
        let add = move |mixer: &mut Mixer| {
            let link = match link {
                Link::Rtp(port, host) => Stream::new(port, host, Instant::now()).map(|stream| Connected::Rtp(Box::new(stream))),
                Link::Browser(browser) => Connection::new(browser, Instant::now()).map(|new| Connected::Browser(Box::new(new))),
                Link::Virtual { listens } => Ok(Connected::Virtual { listens }),
            };
            match link {
                Ok(link) => mixer.legs.push(Leg::new(id, link)),
                Err(_) => (mixer.events)(Event::Lost(id)),
            }
        };
        self.run(add).await;
    }

    /// Removes a leg.
    pub async fn remove(&self, id: LegId) {
        self.run(move |mixer| mixer.legs.retain(|leg| leg.id != id)).await;
    }

    /// Follows an RTP peer's new description.
    pub async fn set_remote(&self, id: LegId, remote: Remote) {
        let set = move |leg: &mut Leg| {
            if let Connected::Rtp(stream) = &mut leg.link {
                stream.set_remote(remote, Instant::now());
            }
        };
        self.with(id, set).await;
    }

    /// Sets whom a leg hears, and what is repeated to it while nothing else plays.
    pub async fn route(&self, id: LegId, hears: Vec<LegId>, background: Option<Clip>) {
        let route = move |leg: &mut Leg| {
            leg.hears = hears;
            leg.playlist.repeat(background);
        };
        self.with(id, route).await;
    }

    /// Adds to a leg's playlist.
    pub async fn play(&self, id: LegId, entries: Vec<Play>) {
        self.with(id, move |leg| entries.into_iter().for_each(|entry| leg.playlist.push(entry))).await;
    }

    /// Silences a leg's playlist with the next frame, and reports its marks.
    pub async fn clear(&self, id: LegId) {
        self.with(id, |leg| leg.playlist.clear()).await;
    }

    /// Sends a key to a leg: as an event if it takes them, or else as its sound.
    pub async fn press(&self, id: LegId, key: char) {
        let press = move |leg: &mut Leg| {
            if !(if let Connected::Rtp(stream) = &mut leg.link { stream.press(key) } else { false }) {
                leg.playlist.push(Play::Clip(sound::key(key).into()));
            }
        };
        self.with(id, press).await;
    }

    /// Sets whose speech is cut into utterances. Those of other legs end now.
    pub async fn detect_speech(&self, of: Vec<LegId>) {
        let detect = move |mixer: &mut Mixer| {
            for leg in &mut mixer.legs {
                if of.contains(&leg.id) {
                    leg.detector.get_or_insert_with(Detector::default);
                } else if let Some(Heard::Utterance(samples)) = leg.detector.take().and_then(|mut detector| detector.finish()) {
                    (mixer.events)(Event::Utterance(leg.id, samples));
                }
            }
        };
        self.run(detect).await;
    }

    /// Sets whose voices are recorded, in parts of `part_bytes`. With nobody the recording pauses.
    pub async fn record(&self, voices: Vec<LegId>, part_bytes: usize) {
        self.run(move |mixer| mixer.recorded = (voices, part_bytes)).await;
    }

    /// Stops recording, and gives what no [`Event::Recorded`] has.
    pub async fn take_recording(&self) -> Vec<u8> {
        let (sender, taken) = oneshot::channel();
        let take = move |mixer: &mut Mixer| {
            mixer.recorded.0.clear();
            let _nobody_waits = sender.send(std::mem::take(&mut mixer.recording));
        };
        self.run(take).await;
        taken.await.unwrap_or_default()
    }
}

impl Mixer {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while let Poll::Ready(command) = self.commands.poll_recv(context) {
            let Some(command) = command else { return Poll::Ready(()) };
            command(self);
        }
        let (mut datagram, now) = (std::mem::take(&mut self.datagram), Instant::now());
        for at in 0..self.legs.len() {
            loop {
                let mut buffer = ReadBuf::new(&mut datagram);
                let read = match &self.legs[at].link {
                    Connected::Rtp(stream) => stream.socket.poll_recv_from(context, &mut buffer),
                    Connected::Browser(connection) => connection.socket.poll_recv_from(context, &mut buffer),
                    Connected::Virtual { .. } => break,
                };
                match read {
                    Poll::Ready(Ok(from)) => self.receive(at, Some((buffer.filled(), from)), now),
                    Poll::Ready(Err(_)) => {}
                    Poll::Pending => break,
                }
            }
        }
        self.datagram = datagram;
        let due = self.keep_time(now).into();
        if self.timer.deadline() != due {
            self.timer.as_mut().reset(due);
        }
        if self.timer.as_mut().poll(context).is_ready() {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    }

    /// Does what is due, and says when the next thing is.
    fn keep_time(&mut self, now: Instant) -> Instant {
        if !self.recorded.0.is_empty() || (0..self.legs.len()).any(|at| self.is_mixed(at) || self.legs[at].detector.is_some()) {
            let mut tick = self.tick.unwrap_or(now).max(now.checked_sub(TICK * BEHIND_MAX).unwrap_or(now));
            while tick <= now {
                self.mix(now);
                tick += TICK;
            }
            self.tick = Some(tick);
        } else if self.tick.take().is_some() {
            self.legs.iter_mut().for_each(Leg::forget_audio);
        }
        if self.check <= now {
            self.check = now + CHECK;
            self.look_for_silence(now);
        }
        let mut due = self.tick.map_or(self.check, |tick| tick.min(self.check));
        for at in 0..self.legs.len() {
            if matches!(&self.legs[at].link, Connected::Browser(connection) if connection.due <= now) {
                self.receive(at, None, now);
            }
            if let Connected::Browser(connection) = &self.legs[at].link {
                due = due.min(connection.due.max(now + Duration::from_millis(1)));
            }
        }
        due
    }

    /// Whether a leg is sent frames of our making, and not one other leg's packets.
    fn is_mixed(&self, at: usize) -> bool {
        let (leg, is_virtual) = (&self.legs[at], |id: &LegId| self.legs.iter().any(|leg| leg.id == *id && leg.is_virtual()));
        match leg.link {
            Connected::Virtual { listens } => listens || leg.has_own_sound(),
            // Silence keeps the path open, and the peer from giving up.
            _ => leg.has_own_sound() || leg.hears.len() != 1 || is_virtual(&leg.hears[0]),
        }
    }

    fn receive(&mut self, at: usize, datagram: Option<(&[u8], std::net::SocketAddr)>, now: Instant) {
        let leg = &mut self.legs[at];
        match (&mut leg.link, datagram) {
            (Connected::Rtp(stream), Some((bytes, from))) => match stream.receive(bytes, from, now) {
                Some(Received::Audio(law, packet)) => self.audio(at, law, &packet, now),
                Some(other) => {
                    leg.skipped = leg.skipped.saturating_add(1);
                    if let Received::Key(key) = other {
                        (self.events)(Event::Key(leg.id, key));
                    }
                }
                None => {}
            },
            (Connected::Browser(connection), _) => {
                let packets = connection.take(datagram, now);
                if connection.is_connected && !std::mem::replace(&mut leg.is_reported_connected, true) {
                    (self.events)(Event::Connected(leg.id));
                }
                if connection.is_closed && !std::mem::replace(&mut leg.is_reported_lost, true) {
                    (self.events)(Event::Lost(leg.id));
                }
                packets.iter().for_each(|packet| self.audio(at, Law::Mu, &webrtc::packet(packet), now));
            }
            _ => {}
        }
    }

    fn audio(&mut self, at: usize, law: Law, packet: &Packet<'_>, now: Instant) {
        let leg = &mut self.legs[at];
        let (Some(audio), from) = (leg.order(law, packet), leg.id) else { return };
        if self.tick.is_some() {
            leg.buffer(&audio);
        }
        for to in 0..self.legs.len() {
            if self.legs[to].hears == [from] && !self.legs[to].has_own_sound() {
                self.legs[to].relay(from, &audio, now);
            }
        }
    }

    fn mix(&mut self, now: Instant) {
        let mixed: Vec<_> = (0..self.legs.len()).map(|at| self.is_mixed(at)).collect();
        let (events, mut voices) = (&self.events, Vec::with_capacity(self.legs.len()));
        for leg in &mut self.legs {
            let id = leg.id;
            let voice = if leg.is_virtual() { leg.playlist.next(|name| events(Event::Mark(id, name))) } else { leg.next_frame() };
            match leg.detector.as_mut().and_then(|detector| detector.take(&voice)) {
                Some(Heard::Start) => events(Event::Speaking(id)),
                Some(Heard::Utterance(samples)) => events(Event::Utterance(id, samples)),
                None => {}
            }
            voices.push((id, voice));
        }
        let sum = |first: [i16; FRAME], of: &[LegId]| {
            let heard = voices.iter().filter(|(id, _)| of.contains(id));
            heard.fold(first, |sum, (_, voice)| std::array::from_fn(|at| sum[at].saturating_add(voice[at])))
        };
        for (leg, _) in self.legs.iter_mut().zip(mixed).filter(|(_, is_mixed)| *is_mixed) {
            let id = leg.id;
            match leg.link {
                Connected::Virtual { listens: true } => events(Event::Audio(id, Law::Mu.bytes(&sum([0; FRAME], &leg.hears)))),
                Connected::Virtual { .. } => {}
                _ => {
                    let frame = sum(leg.playlist.next(|name| events(Event::Mark(id, name))), &leg.hears);
                    leg.play(&frame, now);
                }
            }
        }
        if !self.recorded.0.is_empty() {
            self.recording.extend(sum([0; FRAME], &self.recorded.0).map(|sample| Law::Mu.encode(sample)));
            if self.recording.len() + FRAME > self.recorded.1 {
                events(Event::Recorded(std::mem::take(&mut self.recording)));
            }
        }
    }

    fn look_for_silence(&mut self, now: Instant) {
        for leg in &mut self.legs {
            let timestamp = leg.clock(now);
            let is_lost = match &mut leg.link {
                Connected::Rtp(stream) => {
                    stream.report(timestamp, now);
                    stream.expects_audio() && now - stream.heard > self.silence
                }
                Connected::Browser(connection) => connection.is_closed || now - connection.heard > webrtc::SILENCE,
                Connected::Virtual { .. } => false,
            };
            if is_lost && !std::mem::replace(&mut leg.is_reported_lost, true) {
                (self.events)(Event::Lost(leg.id));
            }
        }
    }
}

impl Drop for Mixer {
    fn drop(&mut self) {
        self.legs.clear();
        (self.events)(Event::Closed);
    }
}
