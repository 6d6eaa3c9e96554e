//! The audio of one call: a task that relays, mixes, plays and records, and its handle.

use crate::codec::Codec;
use crate::engine::{Port, canonical};
use crate::g711::Law;
use crate::jitter::Playout;
use crate::leg::{Connected, Leg};
use crate::playlist::Play;
use crate::rtp::Packet;
use crate::sdp::{Agreement, Format};
use crate::statistics::Statistics;
use crate::stream::Stream;
use crate::vad::{Detector, Heard};
use crate::webrtc::{self, Browser, Connection};
use crate::{Clip, FRAME, sound};
use std::cell::RefCell;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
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
    /// RTP or SRTP, with the host that the peer's SIP comes from. It is silent until [`Room::set_media`].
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
    /// A whole part of the recording, as µ-law. In stereo, left and right bytes alternate.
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
    /// Whose voices are recorded on each channel, and the bytes of a part.
    recorded: (Vec<Vec<LegId>>, usize),
    recording: Vec<u8>,
    /// When the next frame is mixed, while anything needs mixing.
    tick: Option<Instant>,
    check: Instant,
    timer: Pin<Box<Sleep>>,
    /// Space for a decoded packet, and for each leg's frame.
    samples: Vec<i16>,
    voices: Vec<Voice>,
}

struct Voice {
    id: LegId,
    frame: [i16; FRAME],
    /// Whether its leg is sent a mixed frame.
    is_mixed: bool,
}

thread_local! {
    /// The rooms of a thread share it, so that it stays in the processor's cache.
    static DATAGRAM: RefCell<[u8; 2_048]> = const { RefCell::new([0; 2_048]) };
}

/// The runtime's clock, which its timers follow too.
fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

impl Room {
    pub(crate) fn open(silence: Duration, events: Box<dyn Fn(Event) + Send>) -> (Self, impl Future<Output = ()>) {
        let (sender, commands) = mpsc::channel(COMMANDS_MAX);
        let task = async move {
            let (check, timer) = (now() + CHECK, Box::pin(tokio::time::sleep(CHECK)));
            let (legs, recorded, recording, samples, voices) = Default::default();
            let mut mixer =
                Mixer { commands, events, legs, silence, recorded, recording, tick: None, check, timer, samples, voices };
            std::future::poll_fn(|context| mixer.poll(context)).await;
        };
        (Self(sender), task)
    }

    async fn run(&self, command: impl FnOnce(&mut Mixer) + Send + 'static) {
        let _reported_as_closed = self.0.send(Box::new(command)).await;
    }

    async fn with(&self, id: LegId, command: impl FnOnce(&mut Leg) + Send + 'static) {
        self.run(move |mixer| mixer.leg(id).map_or((), command)).await;
    }

    async fn with_stream(&self, id: LegId, command: impl FnOnce(&mut Stream) + Send + 'static) {
        let run = move |leg: &mut Leg| {
            if let Connected::Rtp(stream) = &mut leg.link {
                command(stream);
            }
        };
        self.with(id, run).await;
    }

    /// Adds a leg that hears nobody.
    pub async fn add(&self, id: LegId, link: Link) {
        let add = move |mixer: &mut Mixer| {
            let link = match link {
                Link::Rtp(port, host) => Stream::new(port, host, now()).map(|stream| Connected::Rtp(Box::new(stream))),
                Link::Browser(browser) => Connection::new(browser, now()).map(|new| Connected::Browser(Box::new(new))),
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

    /// Closes a leg's connection and gives it that of `by`, which is removed. It keeps its routes and its playlist.
    pub async fn replace(&self, id: LegId, by: LegId) {
        let replace = move |mixer: &mut Mixer| {
            let [Some(old), Some(new)] = [id, by].map(|id| mixer.legs.iter().position(|leg| leg.id == id)) else { return };
            if old != new {
                let Leg { hears, playlist, detector, .. } = mixer.legs.remove(old);
                let leg = &mut mixer.legs[new - usize::from(new > old)];
                (leg.id, leg.hears, leg.playlist, leg.detector) = (id, hears, playlist, detector);
            }
        };
        self.run(replace).await;
    }

    /// Moves a leg with its connection to another room, where it has the number `new` and hears nobody.
    pub async fn move_leg(&self, id: LegId, to: &Self, new: LegId) {
        let (sender, taken) = oneshot::channel();
        self.run(move |mixer| drop(sender.send(mixer.legs.extract_if(.., |leg| leg.id == id).next()))).await;
        let leg = taken.await.ok().flatten();
        let add = move |mixer: &mut Mixer| match leg {
            Some(mut leg) => {
                leg.id = new;
                leg.hears.clear();
                leg.playlist.clear();
                leg.playout = Playout::default();
                mixer.legs.push(leg);
            }
            None => (mixer.events)(Event::Lost(new)),
        };
        to.run(add).await;
    }

    /// Follows what was agreed with a SIP peer.
    pub async fn set_media(&self, id: LegId, agreement: Agreement) {
        self.with_stream(id, move |stream| stream.agree(agreement, now())).await;
    }

    /// Takes a SIP peer's audio from these hosts too. `is_listed` is called on an audio thread, and must not block.
    pub async fn allow_hosts(&self, id: LegId, is_listed: impl Fn(IpAddr) -> bool + Send + 'static) {
        self.with_stream(id, move |stream| stream.latch.is_listed = Box::new(is_listed)).await;
    }

    /// Reports a key that came in SIP as [`Event::Key`], unless the same press has come with the audio.
    pub async fn signalled_key(&self, id: LegId, key: char) {
        let report = move |mixer: &mut Mixer| {
            if let Some(key) = mixer.leg(id).and_then(|leg| leg.keypad.signalled(key, now())) {
                (mixer.events)(Event::Key(id, key));
            }
        };
        self.run(report).await;
    }

    /// Nothing for a leg that is virtual, or has agreed on no audio.
    pub async fn statistics(&self, id: LegId) -> Option<Statistics> {
        let (sender, answer) = oneshot::channel();
        self.with(id, move |leg| sender.send(leg.statistics()).unwrap_or_default()).await;
        answer.await.ok()?
    }

    /// For how long a leg has sent neither RTP nor RTCP.
    pub async fn silent_for(&self, id: LegId) -> Option<Duration> {
        let (sender, answer) = oneshot::channel();
        self.with_stream(id, move |stream| sender.send(now() - stream.heard).unwrap_or_default()).await;
        answer.await.ok()
    }

    /// Counts a SIP peer's silence from now on, also if it was reported as [`Event::Lost`].
    pub async fn restart_media_timeout(&self, id: LegId) {
        let restart = |leg: &mut Leg| {
            if let Connected::Rtp(stream) = &mut leg.link {
                stream.heard = now();
                leg.is_reported_lost = false;
            }
        };
        self.with(id, restart).await;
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

    /// Adds to a leg's playlist the audio that another leg has yet to hear before a mark.
    pub async fn play_along(&self, id: LegId, with: LegId, until: &str) {
        let mark = until.to_owned();
        let copy = move |mixer: &mut Mixer| {
            if let (Some(rest), Some(leg)) = (mixer.leg(with).map(|with| with.playlist.until(&mark)), mixer.leg(id)) {
                rest.into_iter().for_each(|entry| leg.playlist.push(entry));
            }
        };
        self.run(copy).await;
    }

    /// Silences a leg's playlist with the next frame, and reports its marks.
    pub async fn clear(&self, id: LegId) {
        self.with(id, |leg| leg.playlist.clear()).await;
    }

    /// Sends a key to a leg: as an event if it takes them, or else as its sound.
    pub async fn press(&self, id: LegId, key: char) {
        let press = move |leg: &mut Leg| match &mut leg.link {
            Connected::Rtp(stream) => stream.press(key),
            _ => leg.playlist.push(Play::Clip(sound::key(key).into())),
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
        self.run(move |mixer| mixer.recorded = (vec![voices], part_bytes)).await;
    }

    /// Like [`Self::record`], on two channels. Take the recording before changing between the two.
    pub async fn record_stereo(&self, left: Vec<LegId>, right: Vec<LegId>, part_bytes: usize) {
        self.run(move |mixer| mixer.recorded = (vec![left, right], part_bytes)).await;
    }

    /// Stops recording, and gives what no [`Event::Recorded`] has.
    pub async fn take_recording(&self) -> Vec<u8> {
        self.run(|mixer| mixer.recorded.0.clear()).await;
        self.drain_recording().await
    }

    /// Gives what has been recorded since the last part, and goes on recording.
    pub async fn drain_recording(&self) -> Vec<u8> {
        let (sender, taken) = oneshot::channel();
        self.run(move |mixer| sender.send(std::mem::take(&mut mixer.recording)).unwrap_or_default()).await;
        taken.await.unwrap_or_default()
    }
}

impl Mixer {
    fn leg(&mut self, id: LegId) -> Option<&mut Leg> {
        self.legs.iter_mut().find(|leg| leg.id == id)
    }

    fn is_recording(&self) -> bool {
        self.recorded.0.iter().any(|voices| !voices.is_empty())
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while let Poll::Ready(command) = self.commands.poll_recv(context) {
            let Some(command) = command else { return Poll::Ready(()) };
            command(self);
        }
        let now = self::now();
        DATAGRAM.with_borrow_mut(|datagram| (0..self.legs.len()).for_each(|at| self.read_socket(at, datagram, context, now)));
        let due = self.keep_time(now).into();
        if self.timer.deadline() != due {
            self.timer.as_mut().reset(due);
        }
        if self.timer.as_mut().poll(context).is_ready() {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    }

    fn read_socket(&mut self, at: usize, datagram: &mut [u8], context: &mut Context<'_>, now: Instant) {
        loop {
            let socket = match &self.legs[at].link {
                Connected::Rtp(stream) => &stream.socket,
                Connected::Browser(connection) => &connection.socket,
                Connected::Virtual { .. } => return,
            };
            let Poll::Ready(Ok(mut ready)) = socket.poll_read_ready(context) else { return };
            if let Ok(Ok((length, from))) = ready.try_io(|socket| socket.get_ref().recv_from(datagram)) {
                self.receive(at, Some((&mut datagram[..length], canonical(from))), now);
            }
        }
    }

    /// Does what is due, and says when the next thing is.
    fn keep_time(&mut self, now: Instant) -> Instant {
        (0..self.legs.len()).for_each(|at| self.release(at, now));
        if self.is_recording() || (0..self.legs.len()).any(|at| self.is_mixed(at) || self.legs[at].detector.is_some()) {
            let mut tick = self.tick.unwrap_or(now).max(now.checked_sub(TICK * BEHIND_MAX).unwrap_or(now));
            while tick <= now {
                self.mix(now);
                tick += TICK;
            }
            self.tick = Some(tick);
        } else if self.tick.take().is_some() {
            self.legs.iter_mut().for_each(|leg| leg.playout = Playout::default());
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
            due = due.min(self.legs[at].reorder.due().unwrap_or(due));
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

    fn receive(&mut self, at: usize, datagram: Option<(&mut [u8], SocketAddr)>, now: Instant) {
        let leg = &mut self.legs[at];
        match (&mut leg.link, datagram) {
            (Connected::Rtp(stream), Some((bytes, from))) => match stream.receive(bytes, from, now) {
                Some((Some(Format::Audio(codec)), packet)) => self.arrive(at, Some(codec), &packet, now),
                Some((format, packet)) => {
                    if let Some(Format::Events { .. }) = format
                        && let Some(key) = leg.keypad.event(&packet, leg.codec().ticks(), now)
                    {
                        (self.events)(Event::Key(leg.id, key));
                    }
                    self.arrive(at, None, &packet, now);
                }
                None => {}
            },
            (Connected::Browser(connection), datagram) => {
                let packets = connection.take(datagram.map(|(bytes, from)| (&*bytes, from)), now);
                if connection.is_connected && !std::mem::replace(&mut leg.is_reported_connected, true) {
                    (self.events)(Event::Connected(leg.id));
                }
                if connection.is_closed && !std::mem::replace(&mut leg.is_reported_lost, true) {
                    (self.events)(Event::Lost(leg.id));
                }
                packets.iter().for_each(|packet| self.arrive(at, Some(Codec::Pcmu), &webrtc::packet(packet), now));
            }
            _ => {}
        }
    }

    /// A packet without a codec has no audio, but uses a sequence number.
    fn arrive(&mut self, at: usize, codec: Option<Codec>, packet: &Packet<'_>, now: Instant) {
        self.legs[at].reception.count(codec, packet, now);
        if self.legs[at].reorder.admit(codec, packet, now) {
            self.deliver(at, codec, packet, now);
        }
        self.release(at, now);
    }

    fn release(&mut self, at: usize, now: Instant) {
        while let Some(held) = self.legs[at].reorder.release(now) {
            self.deliver(at, held.codec, &held.packet(), now);
        }
    }

    fn deliver(&mut self, at: usize, codec: Option<Codec>, packet: &Packet<'_>, now: Instant) {
        let Some(codec) = codec else {
            self.legs[at].skipped = self.legs[at].skipped.saturating_add(1);
            return;
        };
        let from = self.legs[at].id;
        let needs_samples = self.tick.is_some() || self.legs.iter().any(|to| to.relays(from) && to.codec() != codec);
        let pressed = |key| (self.events)(Event::Key(from, key));
        let audio = self.legs[at].read((codec, packet), needs_samples, &mut self.samples, now, pressed);
        if self.tick.is_some() {
            self.legs[at].playout.push(audio.samples, audio.step.map_or(0, |(packets, _)| usize::from(packets) - 1));
        }
        self.legs.iter_mut().filter(|to| to.relays(from)).for_each(|to| to.relay(from, &audio, now));
    }

    fn mix(&mut self, now: Instant) {
        let events = &self.events;
        self.voices.clear();
        for at in 0..self.legs.len() {
            let (is_mixed, leg) = (self.is_mixed(at), &mut self.legs[at]);
            let id = leg.id;
            let frame =
                if leg.is_virtual() { leg.playlist.next(|name| events(Event::Mark(id, name))) } else { leg.playout.next_frame() };
            match leg.detector.as_mut().and_then(|detector| detector.take(&frame)) {
                Some(Heard::Start) => events(Event::Speaking(id)),
                Some(Heard::Utterance(samples)) => events(Event::Utterance(id, samples)),
                None => {}
            }
            self.voices.push(Voice { id, frame, is_mixed });
        }
        let sum = |first: [i16; FRAME], of: &[LegId]| {
            let heard = self.voices.iter().filter(|voice| of.contains(&voice.id));
            heard.fold(first, |sum, voice| std::array::from_fn(|at| sum[at].saturating_add(voice.frame[at])))
        };
        for (leg, _) in self.legs.iter_mut().zip(&self.voices).filter(|(_, voice)| voice.is_mixed) {
            let id = leg.id;
            match leg.link {
                Connected::Virtual { listens: true } => events(Event::Audio(id, Law::Mu.bytes(&sum([0; FRAME], &leg.hears)))),
                Connected::Virtual { .. } => {}
                _ => {
                    let frame = sum(leg.playlist.next(|name| events(Event::Mark(id, name))), &leg.hears);
                    leg.play(frame, now);
                }
            }
        }
        if self.is_recording() {
            let (start, channels) = (self.recording.len(), self.recorded.0.len());
            self.recording.resize(start + channels * FRAME, 0);
            for (channel, voices) in self.recorded.0.iter().enumerate() {
                let bytes = self.recording[start + channel..].iter_mut().step_by(channels);
                bytes.zip(sum([0; FRAME], voices)).for_each(|(byte, sample)| *byte = Law::Mu.encode(sample));
            }
            if self.recording.len() + channels * FRAME > self.recorded.1 {
                events(Event::Recorded(std::mem::take(&mut self.recording)));
            }
        }
    }

    fn look_for_silence(&mut self, now: Instant) {
        for leg in &mut self.legs {
            let timestamp = leg.clock(now);
            let is_lost = match &mut leg.link {
                Connected::Rtp(stream) => {
                    stream.report(&mut leg.reception, timestamp, now);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RATE;

    #[test]
    fn each_side_of_a_stereo_recording_has_its_own_voices() {
        let ((sender, mut events), [left, right, other]) = (mpsc::channel(16), [0, 1, 2].map(LegId));
        let (room, task) = Room::open(Duration::MAX, Box::new(move |event| drop(sender.try_send(event))));
        let part = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime").block_on(async {
            for id in [left, right, other] {
                room.add(id, Link::Virtual { listens: false }).await;
            }
            let clip = |hertz| Play::Clip(sound::tone(&[hertz], 200).into());
            room.play(left, vec![clip(500.0)]).await;
            room.play(other, vec![clip(900.0), Play::Mark("end".into())]).await;
            room.play_along(right, other, "end").await;
            room.replace(left, other).await;
            room.record_stereo(vec![left], vec![right], RATE / 5).await;
            tokio::spawn(task);
            events.recv().await
        });
        let Some(Event::Recorded(part)) = part else { panic!("{part:?}") };
        let sides = [0, 1].map(|side| part.chunks(2).map(|pair| Law::Mu.decode(pair[side])).collect::<Vec<_>>());
        let thousands = sides.map(|side| [500.0, 900.0].map(|hertz| (sound::level(&side, hertz) / 1e3).round() as u8));
        assert_eq!((part.len(), thousands), (RATE / 5, [[5, 0], [0, 5]]));
    }
}
