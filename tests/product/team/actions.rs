//! What the team and its customers do. An action that finds nothing to act on, or that the server refuses, has no effect.

use super::Team;
use super::office::address_of;
use super::witness::Debt;
use crate::product::agents::colleague;
use crate::product::failure::Checked;
use crate::product::site::{DAY_MS, HOUR_MS, SEATS, list, text};
use crate::product::tenant::choose;
use serde_json::{Value, json};
use std::sync::atomic::Ordering;

const CUSTOMERS: u32 = 10;

pub(super) struct Action {
    pub name: &'static str,
    /// How often a week has it.
    pub weight: usize,
    /// Its two random numbers choose the person, and among the things that are there.
    pub run: fn(&mut Team, u32, u32) -> Checked,
}

const fn action(name: &'static str, weight: usize, run: fn(&mut Team, u32, u32) -> Checked) -> Action {
    Action { name, weight, run }
}

pub(super) static ACTIONS: [Action; 17] = [
    action("write", 24, write),
    action("end_chat", 8, end_chat),
    action("ask_for_a_later_reply", 4, ask_for_a_later_reply),
    action("reply", 18, |team, who, choice| reply(team, who, choice, false)),
    action("reply_in_vain", 3, |team, who, choice| reply(team, who, choice, true)),
    action("note", 2, |team, who, choice| {
        on_claim(team, who, choice, json!({ "act": "whisper", "text": "Asked the courier" })).map(drop)
    }),
    action("open_ticket", 5, open_ticket),
    action("end", 7, |team, who, choice| end(team, who, choice, json!({ "act": "end" }))),
    action("close", 2, |team, who, choice| end(team, who, choice, json!({ "act": "close", "reason": "no_reply_needed" }))),
    action("snooze", 7, snooze),
    action("transfer", 4, transfer),
    action("take", 6, take),
    action("pick", 3, pick),
    action("decline", 4, decline),
    action("leave_the_desk", 9, leave_the_desk),
    action("restart", 1, |team, _, _| team.office.site.restart(HOUR_MS, || Ok(())).and_then(|()| team.office.await_ready())),
    action("crash", 1, |team, _, _| team.office.site.crash(HOUR_MS).and_then(|()| team.office.await_ready())),
];

const fn seat_of(who: u32) -> u32 {
    who % SEATS + 1
}

fn write(team: &mut Team, who: u32, _: u32) -> Checked {
    let office = &mut team.office;
    let customer = who % CUSTOMERS;
    let word = office.site.new_word();
    if let Some(address) = address_of(customer) {
        let id = format!("<{}@customer.example>", word.replace("zq", "id"));
        let thread = office.customers.get(&customer).map(|first| format!("In-Reply-To: {first}\r\n")).unwrap_or_default();
        office.post_mail(format!(
            "From: {address}\r\nTo: support1@shop.example\r\nMessage-ID: {id}\r\nSubject: Order\r\n{thread}\r\n{word}\r\n"
        ))?;
        office.customers.entry(customer).or_insert(id);
    } else {
        if !office.customers.contains_key(&customer) {
            let session = office.post("", "sessions", json!({ "inbox": "support" }))?.expect("a session");
            office.customers.insert(customer, text(&session["token"]));
        }
        office.post(&office.customers[&customer], "messages", json!({ "client_msg_id": word, "text": word }))?.expect("a message");
    }
    team.witness.note(&word, customer, Debt::Question);
    Ok(())
}

fn end_chat(team: &mut Team, who: u32, _: u32) -> Checked {
    let visitors = team.office.customers.iter().filter(|(customer, _)| address_of(**customer).is_none());
    let Some((_, token)) = choose(visitors, who) else { return Ok(()) };
    team.office.post(token, "leave", json!({ "client_msg_id": team.office.site.new_number().to_string() })).map(drop)
}

/// A visitor writes while nobody is ready for offers, and does not want to wait.
fn ask_for_a_later_reply(team: &mut Team, who: u32, _: u32) -> Checked {
    pause_all(team)?;
    let visitor = who * 2 % CUSTOMERS;
    write(team, visitor, 0)?;
    let body = json!({ "client_msg_id": team.office.site.new_number().to_string() });
    team.office.post(&team.office.customers[&visitor], "call_back", body).map(drop)
}

fn pause_all(team: &Team) -> Checked {
    (1..=SEATS).try_for_each(|seat| team.office.command(seat, json!({ "act": "pause", "reason": "meeting" })).map(drop))
}

/// Brings an agent to their desk, ready, and returns the desk.
fn arrive(team: &Team, seat: u32) -> Checked<Value> {
    let desk = team.office.desk(seat)?;
    let needed = [
        (desk["presence"] == "signed_out", json!({ "act": "sign_in" })),
        (desk["away"] == true, json!({ "act": "away", "away": false })),
        (desk["presence"] != "ready", json!({ "act": "ready" })),
    ];
    for (_, body) in needed.into_iter().filter(|(is_needed, _)| *is_needed) {
        team.office.command(seat, body)?;
    }
    team.office.desk(seat)
}

/// An agent accepts their offers, and gives a command for one of their claims. Returns what that showed, if the command was taken.
fn on_claim(team: &Team, who: u32, choice: u32, mut body: Value) -> Checked<Option<String>> {
    let seat = seat_of(who);
    for offer in list(&arrive(team, seat)?["offers"]) {
        team.office.command(seat, json!({ "act": "accept", "offer": offer["offer"] }))?;
    }
    let desk = team.office.desk(seat)?;
    let Some(claim) = choose(list(&desk["claims"]), choice) else { return Ok(None) };
    let screen = team.office.screen(claim)?;
    body["claim"] = claim["claim"].clone();
    Ok(team.office.command(seat, body)?.then_some(screen))
}

fn reply(team: &mut Team, who: u32, choice: u32, refuses_mail: bool) -> Checked {
    let word = team.office.site.new_word();
    let refusal = &team.office.site.peers.refuses_mail;
    refusal.store(refuses_mail, Ordering::SeqCst);
    let screen = on_claim(team, who, choice, json!({ "act": "send", "text": word }))?;
    refusal.store(false, Ordering::SeqCst);
    screen.map_or(Ok(()), |screen| team.witness.replied(&team.office, &screen, &word, refuses_mail))
}

fn open_ticket(team: &mut Team, who: u32, choice: u32) -> Checked {
    let word = team.office.site.new_word();
    let screen = on_claim(team, who, choice, json!({ "act": "order", "kind": "refund", "text": word }))?;
    if let Some(customer) = screen.and_then(|screen| team.witness.customer_on(&screen)) {
        team.witness.note(&word, customer, Debt::Ticket);
    }
    Ok(())
}

fn end(team: &mut Team, who: u32, choice: u32, body: Value) -> Checked {
    on_claim(team, who, choice, body)?.inspect(|screen| team.witness.closed(screen));
    Ok(())
}

fn snooze(team: &mut Team, who: u32, choice: u32) -> Checked {
    let for_ms = [None, Some(4 * HOUR_MS), Some(3 * DAY_MS)][choice as usize / 10 % 3];
    let body = for_ms.map_or(json!({ "act": "snooze" }), |for_ms| json!({ "act": "snooze", "for_ms": for_ms }));
    on_claim(team, who, choice, body)?.inspect(|screen| team.witness.set_promised(screen, for_ms.is_some()));
    Ok(())
}

fn transfer(team: &mut Team, who: u32, choice: u32) -> Checked {
    let to = json!({ "seat": colleague(seat_of(who), choice).to_string() });
    on_claim(team, who, choice, json!({ "act": "transfer", "to": to })).map(drop)
}

/// An agent resumes a conversation of their own, or takes over a colleague's.
fn take(team: &mut Team, who: u32, choice: u32) -> Checked {
    let seat = seat_of(who);
    arrive(team, seat)?;
    let kept = team.office.listed(seat, "all")?.into_iter().filter(|row| row["assignment"]["status"] != "active");
    let Some(row) = choose(kept, choice) else { return Ok(()) };
    if team.office.command(seat, json!({ "act": "take", "conversation": row["conversation"], "contact": row["contact"] }))? {
        team.witness.set_promised(&team.office.screen(&row)?, false);
    }
    Ok(())
}

/// A customer writes while nobody is ready for offers, and an agent picks from the list.
fn pick(team: &mut Team, who: u32, choice: u32) -> Checked {
    pause_all(team)?;
    write(team, choice, 0)?;
    let seat = seat_of(who);
    team.office.command(seat, json!({ "act": "sign_in" }))?;
    let Some(row) = choose(team.office.listed(seat, "unassigned")?, choice) else { return Ok(()) };
    team.office.command(seat, json!({ "act": "pick", "conversation": row["conversation"] })).map(drop)
}

fn decline(team: &mut Team, who: u32, choice: u32) -> Checked {
    let desk = arrive(team, seat_of(who))?;
    let Some(offer) = choose(list(&desk["offers"]), choice) else { return Ok(()) };
    team.office.command(seat_of(who), json!({ "act": "decline", "offer": offer["offer"], "reason": "busy" })).map(drop)
}

fn leave_the_desk(team: &mut Team, who: u32, choice: u32) -> Checked {
    let body = match choice % 4 {
        0 => json!({ "act": "pause", "reason": "lunch" }),
        1 => json!({ "act": "away", "away": true }),
        _ => json!({ "act": "sign_out" }),
    };
    team.office.command(seat_of(who), body).map(drop)
}
