//! `tidegate journal`: what a stopped node's log holds, and whether all of it can be read.
//!
//! Read-only: nothing is repaired here. Bodies of messages never leave by `export`.

use super::{heard, print_json};
use crate::cli::{Journal as Command, JournalDir};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufWriter, Write};
use tidegate_journal::{Journal, OnDamage, Options, Position, RealDisk, Recovery, ScanStep, Verify};
use tidegate_model::codec;
use tidegate_model::input::{InboundAct, Input, SeatAct};
use tidegate_router::keys;
use tidegate_server::data_dir::log::Log;

pub fn run(command: &Command, lang: Lang) -> Result<(), Failure> {
    match command {
        Command::Verify(args) => read(args, false, true, lang),
        Command::Inspect(args) => read(args, false, false, lang),
        Command::Export(args) => read(args, true, false, lang),
    }
}

fn open(args: &JournalDir, log: &Log) -> Result<(Journal<RealDisk>, Recovery), Failure> {
    let shown = args.journal.display();
    let disk = RealDisk::open(log)
        .with_context(|| format!("{shown} cannot be opened; stop the node that uses it first"))
        .map_err(Failure::Input)?;
    let options = Options { on_damage: OnDamage::ReadOnly, verify: Verify::Tail, ..Options::default() };
    Journal::open(disk, options).with_context(|| format!("{shown} has no log that this release can read")).map_err(Failure::Input)
}

/// What was read.
#[derive(Default)]
struct Contents {
    kinds: BTreeMap<&'static str, u64>,
    entries: u64,
    bytes: u64,
    last: u64,
    /// Everything that cannot be read, in words.
    damage: Vec<String>,
}

fn read(args: &JournalDir, export: bool, verify: bool, lang: Lang) -> Result<(), Failure> {
    let log = super::open_log(&args.journal)?;
    let (journal, recovery) = open(args, &log)?;
    let mut found = Contents::default();
    let known: BTreeSet<String> = recovery.holes.iter().map(ToString::to_string).collect();
    let mut out = BufWriter::new(std::io::stdout().lock());
    let mut scan = journal.scan(Position::START);
    while let Some(step) = scan.step().context("the rest of the log cannot be read")? {
        match step {
            ScanStep::Hole(hole) => found.damage.extend(Some(hole.to_string()).filter(|hole| !known.contains(hole))),
            ScanStep::Entry(entry) => {
                found.entries += 1;
                found.bytes += entry.payload.len() as u64;
                // What a snapshot made needless may be gone from the beginning, nothing after it.
                if found.last != 0 && entry.index != found.last + 1 {
                    found.damage.push(format!("entries between {} and {} are missing", found.last, entry.index));
                }
                found.last = entry.index;
                match codec::decode(entry.payload) {
                    Ok(decoded) => {
                        *found.kinds.entry(kind(&decoded.input)).or_default() += 1;
                        if export {
                            heard(writeln!(out, "{}", line(&decoded)))?;
                        }
                    }
                    Err(error) => found.damage.push(format!("entry {} cannot be decoded by this release: {error}", entry.index)),
                }
            }
        }
    }
    heard(out.flush())?;
    drop(out);
    found.damage.extend(known);
    if !export {
        show(args, &found, &recovery, lang)?;
    }
    if (verify || export) && !found.damage.is_empty() {
        let parts = found.damage.len();
        return Err(Failure::Check(anyhow!("{parts} part(s) of the log cannot be read; restore it from a backup")));
    }
    Ok(())
}

fn show(args: &JournalDir, found: &Contents, recovery: &Recovery, lang: Lang) -> Result<(), Failure> {
    let torn = recovery.torn.as_ref().map(ToString::to_string);
    if args.json {
        return print_json(&json!({
            "entries": found.entries, "last": found.last, "payload_bytes": found.bytes, "kinds": found.kinds,
            "damage": found.damage, "torn_tail": torn,
        }));
    }
    let (entries, bytes) = (lang.say("entries", "个条目"), lang.say("bytes", "字节"));
    println!("{}: {} {entries}, {} {bytes}", args.journal.display(), found.entries, found.bytes);
    for (kind, count) in &found.kinds {
        println!("  {kind:<16} {count}");
    }
    for note in torn.iter() {
        println!("  {note}");
    }
    for hole in &found.damage {
        println!("  {}{hole}", lang.say("damaged: ", "已损坏："));
    }
    Ok(())
}

/// A short name of what an input is.
fn kind(input: &Input<'_>) -> &'static str {
    match input {
        Input::Inbound(inbound) => match inbound.act {
            InboundAct::Begin { .. } => "begin",
            InboundAct::RequestAgent { .. } => "request_agent",
            InboundAct::Message { .. } | InboundAct::LateMessage { .. } | InboundAct::Reply { .. } => "message",
            InboundAct::Prove { .. } => "prove",
            InboundAct::Disprove { .. } => "disprove",
            InboundAct::Undelivered { .. } => "undelivered",
            InboundAct::Explain { .. } => "explain",
            InboundAct::Flag { .. } => "flag",
            InboundAct::Mail { .. } => "mail",
            InboundAct::Call(_) => "call",
            InboundAct::Annotate { .. } => "annotate",
            InboundAct::Recording { .. } => "recording",
            InboundAct::Task(_) => "task",
            InboundAct::Leave => "leave",
            InboundAct::EndChat => "end_chat",
            InboundAct::Step(_) => "behaviour_step",
            InboundAct::Fail => "fail",
            _ => "inbound",
        },
        Input::Seat(seat) => match seat.act {
            SeatAct::SignIn => "sign_in",
            SeatAct::SignInWithoutDesk => "sign_in_without_desk",
            SeatAct::SignOut => "sign_out",
            SeatAct::Ready => "ready",
            SeatAct::Pause { .. } => "pause",
            SeatAct::Accept { .. } => "accept",
            SeatAct::Decline { .. } => "decline",
            SeatAct::Send { .. } => "send",
            SeatAct::SendMail { .. } => "send_mail",
            SeatAct::ForwardMail { .. } => "forward_mail",
            SeatAct::Snooze { .. } => "snooze",
            SeatAct::Take { .. } => "take",
            SeatAct::Close { .. } => "close",
            SeatAct::Away { .. } => "away",
            SeatAct::End { .. } => "end",
            SeatAct::WrapUp { .. } => "wrap_up",
            SeatAct::Transfer { .. } => "transfer",
            SeatAct::HandOver { .. } | SeatAct::HandOverAs { .. } | SeatAct::HandOverWithMessage { .. } => "hand_over",
            SeatAct::TimeOut { .. } => "time_out",
            SeatAct::LinkDown => "link_down",
            SeatAct::LinkUp => "link_up",
            SeatAct::LeaseEnd => "lease_end",
            SeatAct::LeavesAt { .. } => "leaves_at",
            SeatAct::Pick { .. } => "pick",
            _ => "seat",
        },
        Input::Effects(_) => "effects",
        Input::Admin(_) => "admin",
        Input::Tick => "tick",
        Input::Hash => "hash",
        Input::LeaderStarted { .. } => "leader_started",
        _ => "other",
    }
}

fn line(entry: &codec::Entry<'_>) -> serde_json::Value {
    let mut value = json!({
        "seq": entry.seq.0, "at_ms": entry.at.0, "tenant": entry.tenant.0, "kind": kind(&entry.input),
    });
    match &entry.input {
        Input::Inbound(inbound) => {
            value["conversation"] = json!(format!("{:032x}", inbound.conversation.0));
            if let InboundAct::Message { body } | InboundAct::LateMessage { body, .. } | InboundAct::Reply { body, .. } =
                inbound.act
            {
                // What was said, not what encrypting it adds.
                let sealed = if body.first() == Some(&keys::MARK) { keys::OVERHEAD } else { 0 };
                value["body_bytes"] = json!(body.len().saturating_sub(sealed));
            }
        }
        Input::Seat(seat) => value["seat"] = json!(format!("{:016x}", seat.seat.0)),
        _ => {}
    }
    value
}
