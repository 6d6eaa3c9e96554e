//! Two ends of a link over connections that break, driven by choices: one model for seeded tests and fuzzing.
//!
//! [`play`] sends, reads, finishes, cuts, reconnects at different moments on both sides, lets bytes of old connections come late,
//! and begins new terms. After every step it holds the link to its promises, and at the end, over a connection that works, to the
//! greatest of them: everything arrived, in order, once. It knows the link's public face only. Each connection carries a prefix of
//! what was written to it, as QUIC's streams do; nothing else is taken for granted.

use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use tidegate_model::{CellId, Millis, Term, Timestamp};
use tidegate_wire::frame::{Frame, Frames, Open};
use tidegate_wire::link::{Agreed, Ended, Link, LinkId, SendError, Window};

/// Small enough that every limit is met all the time.
const WINDOW: Window = Window { messages: 5, bytes: 90 };
const PATIENCE: Millis = Millis(1_000);
const TERM: Term = Term(7);
/// Connections that still carry bytes, at most.
const CONNECTIONS: usize = 4;

/// What happened, so that a test can see that it tested something.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Story {
    /// Messages that were taken by their receivers.
    pub(crate) taken: u64,
    /// Connections.
    pub(crate) connections: u64,
    /// Messages that came again and were dropped.
    pub(crate) repeated: u64,
    /// Why the link ended, when it did before the end of the story.
    pub(crate) ended: Option<Ended>,
}

/// One direction of one connection: bytes on their way, and what the reader has of them.
#[derive(Debug)]
struct Way {
    flying: BytesMut,
    frames: Frames,
    cut: bool,
}

impl Way {
    fn new() -> Self {
        Self { flying: BytesMut::new(), frames: Frames::new(4_096), cut: false }
    }
}

#[derive(Debug)]
struct End {
    link: Option<Link>,
    /// The connection that it writes to.
    on: Option<usize>,
    sent: Vec<Bytes>,
    taken: u64,
    finished: u64,
}

#[derive(Debug)]
struct Pair {
    ends: [End; 2],
    /// By connection: from end 0 to end 1, and back.
    ways: VecDeque<[Way; 2]>,
    /// The number of the first connection in `ways`.
    first: usize,
    now: Timestamp,
    story: Story,
}

/// Plays until the choices are used up. `choose(n)` gives a number below `n`, or nothing at the end.
///
/// # Errors
/// The promise that was broken.
pub(crate) fn play(choose: &mut dyn FnMut(usize) -> Option<usize>) -> Result<Story, String> {
    let agreed = Agreed { ours: WINDOW, theirs: WINDOW, patience: PATIENCE };
    let id = LinkId { cell: CellId(3), term: TERM, number: 1 };
    let end = |link| End { link, on: None, sent: Vec::new(), taken: 0, finished: 0 };
    let ends = [end(Some(Link::open(id, agreed, Timestamp(0)))), end(None)];
    let mut pair = Pair { ends, ways: VecDeque::new(), first: 0, now: Timestamp(0), story: Story::default() };
    pair.connect();
    pair.attach(0);
    pair.attach(1);
    while let Some(act) = choose(32) {
        pair.act(act, choose)?;
        pair.check()?;
    }
    pair.settle()?;
    Ok(pair.story)
}

impl Pair {
    fn act(&mut self, act: usize, choose: &mut dyn FnMut(usize) -> Option<usize>) -> Result<(), String> {
        let mut pick = |below: usize| choose(below).unwrap_or(0);
        let side = pick(2);
        match act {
            0..=7 => self.send(side, pick(24))?,
            8..=13 => self.write(side, 1 + pick(6)),
            14..=20 => {
                let (way, bytes) = (pick(self.ways.len()), 1 + pick(200));
                self.read(way, side, bytes)?;
            }
            21..=23 => {
                self.take(side)?;
            }
            24..=25 => {
                let end = &self.ends[side];
                let upto = end.finished + pick(1 + (end.taken - end.finished) as usize) as u64;
                self.finish(side, upto);
            }
            26 => self.connect(),
            27..=28 => self.attach(side),
            29 => {
                let way = pick(self.ways.len());
                let kept = pick(60);
                self.cut(way, kept);
            }
            30 => {
                self.now = self.now + Millis(pick(300) as u64);
                self.ends.iter_mut().filter_map(|end| end.link.as_mut()).for_each(|link| link.tick(self.now));
            }
            // Rarely, since little happens on a link that has ended; but what still can should.
            _ => match (pick(if self.has_ended(side) { 4 } else { 40 }), &mut self.ends[side].link) {
                (1, Some(link)) => {
                    link.raise(Term(TERM.0 + 1));
                    if link.take().is_some() {
                        return Err("a message of a fenced term was handed out".into());
                    }
                }
                (2, Some(link)) => link.close(),
                _ => {}
            },
        }
        Ok(())
    }

    fn has_ended(&self, side: usize) -> bool {
        self.ends[side].link.as_ref().is_some_and(|link| link.ended().is_some())
    }

    fn connect(&mut self) {
        if self.ways.len() == CONNECTIONS {
            self.cut(0, 0);
            self.ways.pop_front();
            self.first += 1;
        }
        self.ways.push_back([Way::new(), Way::new()]);
        self.story.connections += 1;
    }

    /// An end goes over to the newest connection, if that one stands.
    fn attach(&mut self, side: usize) {
        if self.ways.back().is_none_or(|way| way[side].cut) {
            return;
        }
        self.ends[side].on = Some(self.first + self.ways.len() - 1);
        if let Some(link) = &mut self.ends[side].link {
            link.attach();
        }
    }

    /// A connection breaks: of what is on its way only the first bytes arrive.
    fn cut(&mut self, way: usize, kept: usize) {
        for side in 0..2 {
            let one = &mut self.ways[way][side];
            one.cut = true;
            one.flying.truncate(kept);
            let end = &mut self.ends[side];
            if end.on == Some(self.first + way) {
                end.on = None;
                if let Some(link) = &mut end.link {
                    link.detach(self.now);
                }
            }
        }
    }

    fn send(&mut self, side: usize, padding: usize) -> Result<(), String> {
        let end = &mut self.ends[side];
        let Some(link) = &mut end.link else { return Ok(()) };
        let mut body = (end.sent.len() as u64).to_le_bytes().to_vec();
        body.resize(8 + padding, side as u8);
        let body = Bytes::from(body);
        match link.send(body.clone()) {
            Ok(number) => {
                end.sent.push(body);
                if number != end.sent.len() as u64 {
                    return Err(format!("message {} was given number {number}", end.sent.len()));
                }
            }
            Err(SendError::Full(back) | SendError::Ended { body: back, .. }) if back == body => {}
            Err(other) => return Err(format!("a message within its limits was refused: {other}")),
        }
        Ok(())
    }

    fn write(&mut self, side: usize, frames: usize) {
        let end = &mut self.ends[side];
        let (Some(link), Some(on)) = (&mut end.link, end.on) else { return };
        let Some(way) = on.checked_sub(self.first).and_then(|at| self.ways.get_mut(at)) else { return };
        for frame in std::iter::from_fn(|| link.transmit()).take(frames) {
            frame.write(&mut way[side].flying);
        }
    }

    /// The other end reads what `side` wrote to a connection.
    fn read(&mut self, way: usize, side: usize, bytes: usize) -> Result<(), String> {
        let Way { flying, frames, .. } = &mut self.ways[way][side];
        let arrived = flying.split_to(bytes.min(flying.len()));
        frames.buffer().extend_from_slice(&arrived);
        let mut whole = Vec::new();
        while let Some(frame) = frames.next_frame().map_err(|error| error.to_string())? {
            whole.push(frame);
        }
        whole.into_iter().for_each(|frame| self.handle(1 - side, frame));
        Ok(())
    }

    fn handle(&mut self, side: usize, frame: Frame) {
        let end = &mut self.ends[side];
        if let (None, Frame::Open(Open { link, cell, term })) = (&end.link, &frame) {
            let agreed = Agreed { ours: WINDOW, theirs: WINDOW, patience: PATIENCE };
            let id = LinkId { cell: CellId(*cell), term: Term(*term), number: *link };
            let mut link = Link::accept(id, agreed, self.now);
            if end.on.is_some() {
                link.attach();
            }
            end.link = Some(link);
        }
        if let Some(link) = &mut end.link {
            link.handle(frame);
        }
    }

    fn take(&mut self, side: usize) -> Result<bool, String> {
        let Some((number, body)) = self.ends[side].link.as_mut().and_then(Link::take) else { return Ok(false) };
        let end = &mut self.ends[side];
        end.taken += 1;
        self.story.taken += 1;
        let expected = end.taken;
        let sent = self.ends[1 - side].sent.get(expected as usize - 1);
        if number != expected || sent != Some(&body) {
            return Err(format!("message {number} with {body:?} was taken where {expected} with {sent:?} was due"));
        }
        Ok(true)
    }

    fn finish(&mut self, side: usize, upto: u64) {
        if let Some(link) = &mut self.ends[side].link {
            link.finish(upto);
            self.ends[side].finished = upto;
        }
    }

    /// What holds at every moment.
    fn check(&self) -> Result<(), String> {
        for side in 0..2 {
            let (end, other) = (&self.ends[side], &self.ends[1 - side]);
            let Some(link) = &end.link else { continue };
            if link.ended() == Some(Ended::Breach) {
                return Err(format!("end {side} found the other one against the rules"));
            }
            if link.finished() > other.finished {
                return Err(format!("{} messages count as finished, {} are", link.finished(), other.finished));
            }
            let (sent, held) = link.lengths();
            if sent.max(held) > WINDOW.messages as usize {
                return Err(format!("{sent} messages sent and {held} held; {} is the limit", WINDOW.messages));
            }
        }
        Ok(())
    }

    /// Everything works from now on.
    fn settle(&mut self) -> Result<(), String> {
        (0..self.ways.len()).for_each(|way| self.cut(way, 0));
        self.connect();
        self.attach(0);
        self.attach(1);
        let newest = self.ways.len() - 1;
        // Each round moves a window at least; a story is far shorter than this.
        for _ in 0..10_000 {
            let mut moved = false;
            for side in 0..2 {
                self.write(side, usize::MAX);
                moved |= !self.ways[newest][side].flying.is_empty();
                self.read(newest, side, usize::MAX)?;
                while self.take(side)? {
                    moved = true;
                }
                self.finish(side, self.ends[side].taken);
                self.check()?;
            }
            if !moved {
                break;
            }
        }
        self.conclude()
    }

    fn conclude(&mut self) -> Result<(), String> {
        let ended = self.ends.iter().filter_map(|end| end.link.as_ref()?.ended()).next();
        self.story.ended = ended;
        if ended.is_some() && self.ends.iter().filter_map(|end| end.link.as_ref()).any(|link| link.ended().is_none()) {
            return Err("one end waits for ever on a link whose other end is gone".into());
        }
        for side in 0..2 {
            let (taken, finished) = (self.ends[1 - side].taken, self.ends[1 - side].finished);
            let end = &mut self.ends[side];
            let Some(link) = &mut end.link else { continue };
            self.story.repeated += link.dropped().repeated;
            let sent = end.sent.len() as u64;
            if ended.is_none() {
                if (taken, link.finished()) != (sent, sent) {
                    return Err(format!("of {sent} messages {taken} were taken and {} are known to be", link.finished()));
                }
            } else if link.ended().is_some() {
                // Whatever the other owner has not finished comes back, in order and to the last one.
                let back = link.unfinished();
                let first = back.first().map_or(sent + 1, |(number, _)| *number);
                let whole = back.iter().map(|(number, _)| *number).eq(first..=sent);
                let same = back.iter().all(|(number, body)| end.sent[*number as usize - 1] == *body);
                if first > finished + 1 || !whole || !same {
                    return Err(format!("{finished} of {sent} messages were finished, and from {first} on they came back"));
                }
            }
        }
        Ok(())
    }
}
