//! What replicas of a group say to each other, and what they answer.
//!
//! Every question names the group's origin, the life it is meant for and the life that asks, so that nothing reaches a replica of
//! another cluster, nor one that has begun anew since. Entries are read without copying their parts out of the message.
//!
//! ```text
//! question: version u8 | kind u8 | origin u64 | to u64 | from u64 | body        answer: version u8 | kind u8 | body
//! ```

use super::parts::{self, Malformed};
use crate::log::entry::{Body, Entry, Member, Membership, Packet, Stamp, Vote};
use bytes::{Buf, BufMut, Bytes};
use std::sync::Arc;

const VERSION: u8 = 1;

/// For whom a question is meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Address {
    /// The group.
    pub origin: u64,
    /// The life that is asked; 0 for whichever it is.
    pub to: u64,
    /// The life that asks.
    pub from: u64,
}

/// A question.
#[derive(Debug)]
pub enum Question {
    /// Entries of a leader; none for a heartbeat.
    Append {
        /// The leader's.
        vote: Vote,
        /// The entry before them.
        previous: Option<Stamp>,
        /// What the leader knows to be committed.
        committed: Option<Stamp>,
        /// The entries.
        entries: Vec<Entry>,
    },
    /// A candidate asks for a vote.
    Vote(Candidate),
    /// Whether a vote would be given; nothing is promised by the answer.
    PreVote(Candidate),
    /// A leader hands over.
    Transfer {
        /// The leader's vote.
        from: Vote,
        /// Who is to lead.
        to: Member,
        /// What it must hold for that.
        last: Option<Stamp>,
    },
    /// A snapshot is about to be sent.
    Offer {
        /// The last entry in it.
        last: Stamp,
        /// Who belonged to the group there.
        members: Membership,
        /// Its length.
        bytes: u64,
    },
    /// A piece of the snapshot offered.
    Piece {
        /// The last entry in it.
        last: Stamp,
        /// Where the piece stands in it.
        offset: u64,
        /// The piece.
        bytes: Bytes,
    },
    /// All pieces were sent: take it over.
    Install {
        /// The leader's vote.
        vote: Vote,
        /// The last entry in it.
        last: Stamp,
        /// Hash of all its bytes.
        hash: [u8; 32],
    },
    /// Which life the replica is.
    Who,
    /// Up to where a reader must have come to have seen everything acknowledged by now.
    Barrier,
    /// The replica once acknowledged an entry that it now denies: it forgot, and must begin anew.
    Forgot(Stamp),
    /// A heartbeat that asks how long the voter will now refuse other candidates.
    Lease(Vote),
}

/// Who wants to lead.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The vote that is asked for.
    pub vote: Vote,
    /// Its last entry.
    pub last: Option<Stamp>,
    /// Whether the leader itself asked it to.
    pub transfer: bool,
}

/// An answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The entries are durable.
    Appended,
    /// The entry before them is not there.
    Conflict,
    /// Somebody newer leads, or wants to.
    Higher(Vote),
    /// About a vote.
    Voted {
        /// The vote that the replica holds now.
        vote: Vote,
        /// Whether it is the one asked for.
        granted: bool,
        /// Its last entry.
        last: Option<Stamp>,
    },
    /// It will lead.
    Transferring,
    /// It will not: its vote is another one by now.
    TransferVote(Vote),
    /// It will not: it does not hold enough yet.
    TransferBehind(Option<Stamp>),
    /// So many bytes of the snapshot are there.
    Received(u64),
    /// The snapshot was taken over, or refused for a newer vote.
    Installed(Vote),
    /// Who the replica is; also when it was meant for another life of it.
    Life {
        /// Its life.
        life: u64,
        /// Its group; 0 when it belongs to none yet.
        origin: u64,
        /// Whether it may lead.
        eligible: bool,
    },
    /// The place of a barrier.
    Barrier(u64),
    /// It does not lead.
    NotLeader,
    /// For so many milliseconds it votes for nobody else.
    Promised(u64),
}

fn put_candidate(to: &mut Vec<u8>, candidate: &Candidate) {
    parts::put_vote(to, &candidate.vote);
    parts::put_stamp(to, candidate.last.as_ref());
    to.put_u8(u8::from(candidate.transfer));
}

fn candidate(from: &mut impl Buf) -> Result<Candidate, Malformed> {
    Ok(Candidate { vote: parts::vote(from)?, last: parts::optional_stamp(from)?, transfer: parts::flag(from)? })
}

/// Writes a question that carries entries, which are only lent.
pub fn put_append<'a>(
    address: Address,
    vote: &Vote,
    previous: Option<&Stamp>,
    committed: Option<&Stamp>,
    entries: impl ExactSizeIterator<Item = (Stamp, &'a Body)>,
) -> Vec<u8> {
    let mut to = head(1, address, 256);
    parts::put_vote(&mut to, vote);
    parts::put_stamp(&mut to, previous);
    parts::put_stamp(&mut to, committed);
    to.put_u32_le(entries.len() as u32);
    for (stamp, body) in entries {
        put_entry(&mut to, &stamp, body);
    }
    to
}

fn head(kind: u8, address: Address, room: usize) -> Vec<u8> {
    let mut to = Vec::with_capacity(room);
    to.put_u8(VERSION);
    to.put_u8(kind);
    to.put_u64_le(address.origin);
    to.put_u64_le(address.to);
    to.put_u64_le(address.from);
    to
}

fn put_entry(to: &mut Vec<u8>, stamp: &Stamp, body: &Body) {
    parts::put_stamp(to, Some(stamp));
    match body {
        Body::Blank => to.put_u8(0),
        Body::Members(members) => {
            to.put_u8(1);
            parts::put_members(to, members);
        }
        Body::Packet(packet) => {
            to.put_u8(2);
            to.put_u64_le(packet.term);
            to.put_u64_le(packet.number);
            to.put_u32_le(packet.parts.len() as u32);
            to.reserve(packet.bytes() + 4 * packet.parts.len());
            for part in &packet.parts {
                parts::put_bytes(to, part);
            }
        }
    }
}

fn entry(from: &mut impl Buf) -> Result<Entry, Malformed> {
    let stamp = parts::stamp(from)?;
    let body = match parts::u8(from)? {
        0 => Body::Blank,
        1 => Body::Members(parts::members(from)?),
        2 => {
            let (term, number) = (parts::u64(from)?, parts::u64(from)?);
            let count = parts::count(from, 4)?;
            let parts = (0..count).map(|_| parts::bytes(from)).collect::<Result<Vec<_>, _>>()?;
            Body::Packet(Arc::new(Packet::new(term, number, parts)))
        }
        _ => return Err(Malformed("an entry of a kind that this version does not know")),
    };
    Ok(Entry::new(stamp, body))
}

impl Question {
    /// The message's bytes.
    pub fn encode(&self, address: Address) -> Vec<u8> {
        match self {
            Self::Append { vote, previous, committed, entries } => {
                let entries = entries.iter().map(|entry| (entry.stamp, &entry.body));
                put_append(address, vote, previous.as_ref(), committed.as_ref(), entries)
            }
            Self::Vote(candidate) | Self::PreVote(candidate) => {
                let kind = if matches!(self, Self::Vote(_)) { 2 } else { 3 };
                let mut to = head(kind, address, 128);
                put_candidate(&mut to, candidate);
                to
            }
            Self::Transfer { from, to: heir, last } => {
                let mut to = head(4, address, 128);
                parts::put_vote(&mut to, from);
                parts::put_member(&mut to, *heir);
                parts::put_stamp(&mut to, last.as_ref());
                to
            }
            Self::Offer { last, members, bytes } => {
                let mut to = head(5, address, 256);
                parts::put_stamp(&mut to, Some(last));
                parts::put_membership(&mut to, members);
                to.put_u64_le(*bytes);
                to
            }
            Self::Piece { last, offset, bytes } => {
                let mut to = head(6, address, 96 + bytes.len());
                parts::put_stamp(&mut to, Some(last));
                to.put_u64_le(*offset);
                parts::put_bytes(&mut to, bytes);
                to
            }
            Self::Install { vote, last, hash } => {
                let mut to = head(7, address, 160);
                parts::put_vote(&mut to, vote);
                parts::put_stamp(&mut to, Some(last));
                to.put_slice(hash);
                to
            }
            Self::Lease(vote) => {
                let mut to = head(11, address, 64);
                parts::put_vote(&mut to, vote);
                to
            }
            Self::Who => head(8, address, 26),
            Self::Barrier => head(9, address, 26),
            Self::Forgot(stamp) => {
                let mut to = head(10, address, 64);
                parts::put_stamp(&mut to, Some(stamp));
                to
            }
        }
    }

    /// Reads a message.
    ///
    /// # Errors
    /// [`Malformed`]: not of this version, or no question of ours.
    pub fn decode(bytes: Vec<u8>) -> Result<(Address, Self), Malformed> {
        let from = &mut Bytes::from(bytes);
        if parts::u8(from)? != VERSION {
            return Err(Malformed("a message of another version"));
        }
        let kind = parts::u8(from)?;
        let address = Address { origin: parts::u64(from)?, to: parts::u64(from)?, from: parts::u64(from)? };
        let question = match kind {
            1 => {
                let vote = parts::vote(from)?;
                let (previous, committed) = (parts::optional_stamp(from)?, parts::optional_stamp(from)?);
                let count = parts::count(from, 33)?;
                let entries = (0..count).map(|_| entry(from)).collect::<Result<Vec<_>, _>>()?;
                follow_each_other(previous.as_ref(), &entries)?;
                Self::Append { vote, previous, committed, entries }
            }
            2 => Self::Vote(candidate(from)?),
            3 => Self::PreVote(candidate(from)?),
            4 => Self::Transfer { from: parts::vote(from)?, to: parts::member(from)?, last: parts::optional_stamp(from)? },
            5 => Self::Offer { last: parts::stamp(from)?, members: parts::membership(from)?, bytes: parts::u64(from)? },
            6 => Self::Piece { last: parts::stamp(from)?, offset: parts::u64(from)?, bytes: parts::bytes(from)? },
            7 => {
                let (vote, last) = (parts::vote(from)?, parts::stamp(from)?);
                let mut hash = [0; 32];
                from.try_copy_to_slice(&mut hash).map_err(|_| Malformed("a hash that ends too early"))?;
                Self::Install { vote, last, hash }
            }
            8 => Self::Who,
            9 => Self::Barrier,
            10 => Self::Forgot(parts::stamp(from)?),
            11 => Self::Lease(parts::vote(from)?),
            _ => return Err(Malformed("a question that this version does not know")),
        };
        parts::end(from)?;
        Ok((address, question))
    }
}

/// The engine trusts what it is given: a gap among entries would become a hole in the log.
fn follow_each_other(previous: Option<&Stamp>, entries: &[Entry]) -> Result<(), Malformed> {
    let mut before = previous.copied();
    for entry in entries {
        let follows = match &before {
            None => entry.stamp.index == 1,
            Some(before) => entry.stamp.index == before.index.wrapping_add(1) && entry.stamp.reign >= before.reign,
        };
        if !follows {
            return Err(Malformed("entries that do not follow each other"));
        }
        before = Some(entry.stamp);
    }
    Ok(())
}

impl Answer {
    /// The message's bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut to = Vec::with_capacity(96);
        to.put_u8(VERSION);
        match self {
            Self::Appended => to.put_u8(1),
            Self::Conflict => to.put_u8(2),
            Self::Higher(vote) => {
                to.put_u8(3);
                parts::put_vote(&mut to, vote);
            }
            Self::Voted { vote, granted, last } => {
                to.put_u8(4);
                parts::put_vote(&mut to, vote);
                to.put_u8(u8::from(*granted));
                parts::put_stamp(&mut to, last.as_ref());
            }
            Self::Transferring => to.put_u8(5),
            Self::TransferVote(vote) => {
                to.put_u8(6);
                parts::put_vote(&mut to, vote);
            }
            Self::TransferBehind(last) => {
                to.put_u8(7);
                parts::put_stamp(&mut to, last.as_ref());
            }
            Self::Received(bytes) => {
                to.put_u8(8);
                to.put_u64_le(*bytes);
            }
            Self::Installed(vote) => {
                to.put_u8(9);
                parts::put_vote(&mut to, vote);
            }
            Self::Life { life, origin, eligible } => {
                to.put_u8(10);
                to.put_u64_le(*life);
                to.put_u64_le(*origin);
                to.put_u8(u8::from(*eligible));
            }
            Self::Barrier(index) => {
                to.put_u8(11);
                to.put_u64_le(*index);
            }
            Self::NotLeader => to.put_u8(12),
            Self::Promised(ms) => {
                to.put_u8(13);
                to.put_u64_le(*ms);
            }
        }
        to
    }

    /// Reads an answer.
    ///
    /// # Errors
    /// [`Malformed`]: not of this version, or no answer of ours.
    pub fn decode(mut from: &[u8]) -> Result<Self, Malformed> {
        let from = &mut from;
        if parts::u8(from)? != VERSION {
            return Err(Malformed("an answer of another version"));
        }
        let answer = match parts::u8(from)? {
            1 => Self::Appended,
            2 => Self::Conflict,
            3 => Self::Higher(parts::vote(from)?),
            4 => Self::Voted { vote: parts::vote(from)?, granted: parts::flag(from)?, last: parts::optional_stamp(from)? },
            5 => Self::Transferring,
            6 => Self::TransferVote(parts::vote(from)?),
            7 => Self::TransferBehind(parts::optional_stamp(from)?),
            8 => Self::Received(parts::u64(from)?),
            9 => Self::Installed(parts::vote(from)?),
            10 => Self::Life { life: parts::u64(from)?, origin: parts::u64(from)?, eligible: parts::flag(from)? },
            11 => Self::Barrier(parts::u64(from)?),
            12 => Self::NotLeader,
            13 => Self::Promised(parts::u64(from)?),
            _ => return Err(Malformed("an answer that this version does not know")),
        };
        parts::end(from)?;
        Ok(answer)
    }
}
