//! Doors to this crate's decoders, for fuzzing them and for whoever keeps golden files.
//!
//! What is read is written again: a format has one spelling for everything, so that equal bytes are equal meaning. Any bytes give an
//! answer, in time and memory linear in their length. Nothing here is needed to replicate a log.

use crate::codec::bundle;
use crate::codec::disk::{Head, HeadBody, State};
use crate::codec::message::{Address, Answer, Candidate, Question};
use crate::log::entry::{Body, Entry, Member, Members, Membership, Packet, Reign, Stamp, Vote};
use bytes::Bytes;
use std::sync::Arc;
use tidegate_model::{CellId, NodeId};

pub use crate::codec::Malformed;

/// A record of the log on disk, read and written again.
///
/// # Errors
/// [`Malformed`].
pub fn record(bytes: &[u8]) -> Result<Vec<u8>, Malformed> {
    let mut again = Vec::new();
    Head::read(bytes)?.put(&mut again);
    Ok(again)
}

/// A question between replicas, read and written again.
///
/// # Errors
/// [`Malformed`].
pub fn question(bytes: &[u8]) -> Result<Vec<u8>, Malformed> {
    let (address, question) = Question::decode(bytes.to_vec())?;
    Ok(question.encode(address))
}

/// An answer between replicas, read and written again.
///
/// # Errors
/// [`Malformed`].
pub fn answer(bytes: &[u8]) -> Result<Vec<u8>, Malformed> {
    Answer::decode(bytes).map(|answer| answer.encode())
}

/// Questions of many cells as one, read and written again.
///
/// # Errors
/// [`Malformed`].
pub fn questions(bytes: &[u8]) -> Result<Vec<u8>, Malformed> {
    let all = bundle::questions(bytes.to_vec())?;
    Ok(bundle::put_questions(all.iter().map(|(cell, question)| (*cell, &question[..]))))
}

/// Their answers, read and written again.
///
/// # Errors
/// [`Malformed`].
pub fn answers(bytes: &[u8]) -> Result<Vec<u8>, Malformed> {
    bundle::answers(bytes.to_vec()).map(|all| bundle::put_answers(&all))
}

/// One good sample of each kind, by name: `record-`, `question-`, `answer-`, `questions-` or `answers-` first.
#[must_use]
pub fn samples() -> Vec<(String, Vec<u8>)> {
    let one = Member { node: NodeId(1), life: 11 };
    let two = Member { node: NodeId(2), life: 22 };
    let reign = Reign { term: 3, leader: one };
    let (stamp, vote) = (Stamp { reign, index: 7 }, Vote { reign, granted: true });
    let members = Members { voters: vec![[one, two].into(), [two].into()], all: [one, two].into() };
    let membership = Membership { stamp: Some(stamp), members: members.clone() };
    let state =
        State { life: 11, origin: 5, vote: Some(vote), committed: Some(stamp), base: Some(stamp), members: membership.clone() };
    let entry = |body| Head::Entry { stamp, again: false, body };
    let records = [
        Head::State { fresh: true, state },
        entry(HeadBody::Blank),
        entry(HeadBody::Members(members.clone())),
        entry(HeadBody::Packet { term: 3, number: 4, parts: 2, first_part: 9 }),
        Head::Vote(vote),
        Head::Committed(stamp),
        Head::Cut(6),
        Head::Offered(membership.clone(), stamp),
        Head::Gone,
        Head::Node(NodeId(1)),
        Head::Hurt("entries 3..=4 are missing".into()),
    ];
    let next = Stamp { reign, index: 8 };
    let packet = Packet::new(3, 4, vec![Bytes::from_static(b"one"), Bytes::from_static(b"")]);
    let entries = vec![Entry::new(next, Body::Packet(Arc::new(packet)))];
    let candidate = Candidate { vote, last: Some(stamp), transfer: false };
    let questions = [
        Question::Append { vote, previous: Some(stamp), committed: Some(stamp), entries },
        Question::Append { vote, previous: None, committed: None, entries: Vec::new() },
        Question::Vote(candidate.clone()),
        Question::PreVote(candidate),
        Question::Transfer { from: vote, to: two, last: None },
        Question::Offer { last: stamp, members: membership, bytes: 900 },
        Question::Piece { last: stamp, offset: 512, bytes: Bytes::from_static(b"a piece") },
        Question::Install { vote, last: stamp, hash: [9; 32] },
        Question::Who,
        Question::Barrier,
        Question::Forgot(stamp),
        Question::Lease(vote),
    ];
    let answers = [
        Answer::Appended,
        Answer::Conflict,
        Answer::Higher(vote),
        Answer::Voted { vote, granted: true, last: Some(stamp) },
        Answer::Transferring,
        Answer::TransferVote(vote),
        Answer::TransferBehind(None),
        Answer::Received(512),
        Answer::Installed(vote),
        Answer::Life { life: 22, origin: 5, eligible: true },
        Answer::Barrier(8),
        Answer::NotLeader,
        Answer::Promised(600),
    ];
    let address = Address { origin: 5, to: 22, from: 11 };
    let record = |head: &Head| {
        let mut bytes = Vec::new();
        head.put(&mut bytes);
        bytes
    };
    let named = |kind: &'static str| move |(at, bytes)| (format!("{kind}-{at:02}"), bytes);
    let records = records.iter().map(record).enumerate().map(named("record"));
    let questions = questions.iter().map(|question| question.encode(address)).enumerate().map(named("question"));
    let answers = answers.iter().map(Answer::encode).enumerate().map(named("answer"));
    let cells = [(CellId(1), &b"one"[..]), (CellId(9), b"")];
    let many = [
        ("questions-00".to_owned(), bundle::put_questions(cells.into_iter())),
        ("answers-00".to_owned(), bundle::put_answers(&[Some(b"one".to_vec()), None])),
    ];
    records.chain(questions).chain(answers).chain(many).collect()
}

#[cfg(test)]
mod tests {
    use super::{answer, answers, question, questions, record, samples};

    #[test]
    fn every_kind_is_read_back_and_no_cut_one_is() {
        for (name, bytes) in samples() {
            let read = match name.split_once('-') {
                Some(("record", _)) => record,
                Some(("question", _)) => question,
                Some(("questions", _)) => questions,
                Some(("answers", _)) => answers,
                _ => answer,
            };
            assert_eq!(read(&bytes).as_deref(), Ok(&bytes[..]), "{name}");
            for length in 0..bytes.len() {
                assert!(read(&bytes[..length]).is_err(), "{name} cut to {length}");
            }
            assert!(read(&[&bytes[..], &[0]].concat()).is_err(), "{name} with a byte more");
        }
    }
}
