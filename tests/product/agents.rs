//! What agents do. An action first brings its agent to the desk if it needs them there, and returns whether it had an effect.

use super::customers::{self, SUPPLIER};
use super::failure::Checked;
use super::ledger::{Channel, Contact, Direction, Text, name_of};
use super::search;
use super::site::{DAY_MS, HOUR_MS, MINUTE_MS, QUEUES, SEATS, list, text};
use super::tenant::{Claim, Tenant, choose};
use serde_json::{Value, json};
use std::sync::atomic::Ordering;

pub(crate) const SNOOZE_MAX_MS: u64 = 3 * DAY_MS;
/// The replies that WeChat takes after a customer's message.
const WECHAT_REPLIES: u32 = 5;
const COPIED: &str = "friend@customer.example";
const BLIND_COPIED: &str = "archive@office.example";

/// One of the agent's own claims that `fits`.
fn claim_where(tenant: &mut Tenant, seat: u32, choice: u32, fits: fn(&Tenant, &Contact) -> bool) -> Checked<Option<Claim>> {
    let claims = tenant.work(seat)?.into_iter().filter(|claim| !claim.is_guest);
    Ok(choose(claims.filter(|claim| fits(tenant, &tenant.ledger.contacts[claim.contact - 1])), choice))
}

pub(crate) fn any_claim(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<Option<Claim>> {
    claim_where(tenant, seat, choice, |_, _| true)
}

/// The place of the customer's last e-mail in a thread, unless it is erased or may have expired.
fn last_letter(tenant: &Tenant, contact: &Contact) -> Option<usize> {
    let texts = &tenant.ledger.texts;
    let place = texts.iter().rposition(|text| text.is_from_customer && text.conversation == contact.conversation)?;
    (texts[place].is_kept(tenant.now_ms()) && Channel::of(contact.customer) == Channel::Mail).then_some(place)
}

fn has_letter(tenant: &Tenant, contact: &Contact) -> bool {
    last_letter(tenant, contact).is_some()
}

pub(crate) fn colleague(seat: u32, choice: u32) -> u32 {
    (seat + choice % (SEATS - 1)) % SEATS + 1
}

pub(crate) fn record(tenant: &mut Tenant, contact: usize, word: String) -> &mut Text {
    let Contact { conversation, customer, .. } = tenant.ledger.contact(contact).clone();
    tenant.ledger.add_text(word, &conversation, customer, tenant.site.now_ms())
}

/// Records an answer to the customer. Their next e-mail in that thread answers it in turn.
fn record_reply(tenant: &mut Tenant, contact: usize, word: String) -> Checked<&mut Text> {
    tenant.site.settle(tenant.id)?;
    // A deleted account delivers nothing, so an answer is owed, as after a bounce.
    if tenant.ledger.is_gone(tenant.ledger.contacts[contact - 1].customer) {
        tenant.ledger.contact(contact).is_owed = true;
        return Ok(record(tenant, contact, word));
    }
    tenant.ledger.contact(contact).reply(tenant.site.now_ms());
    let Contact { conversation, customer: who, .. } = tenant.ledger.contact(contact).clone();
    let (name, channel, customer) = (name_of(who), Channel::of(who), tenant.ledger.customer(who));
    let message_id = if channel == Channel::Mail { tenant.site.peers.message_id(&name, &word) } else { None };
    customer.replies += 1;
    if channel == Channel::Mail && customer.conversation == Some(conversation) {
        customer.key = message_id.clone().unwrap_or_default();
    }
    tenant.ledger.contact(contact).last_mail = Some(tenant.site.now_ms()).zip(message_id);
    let text = record(tenant, contact, word);
    text.must_reach.extend((channel != Channel::Task).then_some(name));
    Ok(text)
}

fn send_mail(tenant: &Tenant, seat: u32, word: &str, mut body: Value) -> Checked<Value> {
    (body["id"], body["text"]) = (json!(tenant.site.new_word()), json!(word));
    tenant.site.demand(tenant.token(seat), "POST", &format!("/v1/desk/mailboxes/mail{}/messages", tenant.setup.label), body)
}

fn answer(tenant: &mut Tenant, claim: &Claim) -> Checked {
    let word = tenant.site.new_word();
    tenant.command(claim.seat, json!({ "act": "send", "claim": claim.id, "text": word }))?;
    record_reply(tenant, claim.contact, word).map(drop)
}

fn whisper(tenant: &mut Tenant, claim: &Claim) -> Checked {
    let word = tenant.site.new_word();
    tenant.command(claim.seat, json!({ "act": "whisper", "claim": claim.id, "text": word }))?;
    record(tenant, claim.contact, word);
    Ok(())
}

fn end_claim(tenant: &mut Tenant, claim: &Claim, wraps_up: bool) -> Checked {
    tenant.command(claim.seat, json!({ "act": "end", "claim": claim.id }))?;
    if !claim.is_guest {
        tenant.ledger.contact(claim.contact).end_with_agent("served", tenant.site.now_ms());
    }
    if wraps_up {
        tenant.try_command(claim.seat, json!({ "act": "wrap_up", "claim": claim.id, "code": "done" }))?;
    }
    Ok(())
}

pub(crate) fn accept(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    Ok(!tenant.work(seat)?.is_empty())
}

pub(crate) fn decline(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let desk = tenant.arrive(seat)?;
    let Some(offer) = choose(list(&desk["offers"]), choice) else { return Ok(false) };
    tenant.command(seat, json!({ "act": "decline", "offer": offer["offer"], "reason": "busy" })).map(|()| true)
}

pub(crate) fn reply(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let can_be_reached = |tenant: &Tenant, contact: &Contact| match Channel::of(contact.customer) {
        // The customer's address expires with their last letter.
        Channel::Mail => contact.direction == Direction::Outbound || has_letter(tenant, contact),
        Channel::WeChat => tenant.ledger.customers[&contact.customer].replies + 1 < WECHAT_REPLIES,
        _ => true,
    };
    let Some(claim) = claim_where(tenant, seat, choice, can_be_reached)? else { return Ok(false) };
    answer(tenant, &claim).map(|()| true)
}

/// The mail server refuses a reply, so the answer is still owed.
pub(crate) fn reply_in_vain(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let is_owed = |tenant: &Tenant, contact: &Contact| contact.is_owed && has_letter(tenant, contact);
    let Some(claim) = claim_where(tenant, seat, choice, is_owed)? else { return Ok(false) };
    let word = tenant.site.new_word();
    tenant.site.peers.refuses_mail.store(true, Ordering::SeqCst);
    tenant.command(seat, json!({ "act": "send", "claim": claim.id, "text": word }))?;
    tenant.site.settle(tenant.id)?;
    tenant.site.peers.refuses_mail.store(false, Ordering::SeqCst);
    tenant.ledger.contact(claim.contact).last_mail = None;
    record(tenant, claim.contact, word);
    Ok(true)
}

/// A WeChat customer writes, and gets all the replies that are allowed but not one more. Then they write again.
pub(crate) fn reply_past_limit(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let fits = |tenant: &Tenant, contact: &Contact| {
        Channel::of(contact.customer) == Channel::WeChat && !tenant.ledger.is_blocked(contact.customer)
    };
    let Some(claim) = claim_where(tenant, seat, choice, fits)? else { return Ok(false) };
    let who = tenant.ledger.contact(claim.contact).customer;
    customers::write(tenant, who, 0)?;
    (0..WECHAT_REPLIES).try_for_each(|_| answer(tenant, &claim))?;
    let word = tenant.site.new_word();
    tenant.command(seat, json!({ "act": "send", "claim": claim.id, "text": word }))?;
    tenant.site.settle(tenant.id)?;
    record(tenant, claim.contact, word);
    customers::write(tenant, who, 0)
}

/// A customer whom the agent serves starts a second thread. If the agent gets that too, they merge one into the other.
pub(crate) fn merge_threads(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let fits = |tenant: &Tenant, contact: &Contact| {
        let ledger = &tenant.ledger;
        has_letter(tenant, contact)
            && !ledger.is_blocked(contact.customer)
            && !ledger.merged_threads.contains_key(&contact.conversation)
    };
    let Some(claim) = claim_where(tenant, seat, choice, fits)? else { return Ok(false) };
    let who = tenant.ledger.contact(claim.contact).customer;
    customers::write(tenant, who, customers::NEW_THREAD)?;
    tenant.observe(false)?;
    let new = tenant.ledger.contacts.len();
    if tenant.work(seat)?.iter().all(|claim| claim.contact != new) {
        return Ok(false);
    }
    let pair = if choice.is_multiple_of(2) { [new, claim.contact] } else { [claim.contact, new] };
    if pair[1] == new {
        answer(tenant, &claim)?;
    }
    let [from, into] = pair.map(|id| tenant.ledger.contact(id).conversation.clone());
    tenant.site.demand(tenant.token(seat), "POST", &format!("/v1/desk/threads/{from}/merge"), json!({ "into": into }))?;
    // The new letter is unanswered, whichever thread stays.
    let kept = tenant.ledger.contact(pair[1]);
    (kept.is_owed, kept.has_written) = (true, true);
    tenant.ledger.contact(pair[0]).end("cancelled", tenant.site.now_ms());
    tenant.ledger.merged_threads.insert(from, (into, tenant.site.now_ms()));
    Ok(true)
}

pub(crate) fn note(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    whisper(tenant, &claim).map(|()| true)
}

/// Answers an e-mail with a Cc and a Bcc. Neither was on the customer's letter, so they must not get a quote of it.
pub(crate) fn reply_with_copies(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = claim_where(tenant, seat, choice, has_letter)? else { return Ok(false) };
    let (word, conversation) = (tenant.site.new_word(), tenant.ledger.contact(claim.contact).conversation.clone());
    send_mail(tenant, seat, &word, json!({ "answers": { "conversation": conversation }, "cc": [COPIED], "bcc": [BLIND_COPIED] }))?;
    record_reply(tenant, claim.contact, word)?.must_reach.extend([COPIED, BLIND_COPIED].map(str::to_owned));
    Ok(true)
}

/// Forwards the customer's last letter to the supplier, which does not answer the customer.
pub(crate) fn forward(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    // After a merge, the last letter may be another thread's.
    let fits = |tenant: &Tenant, contact: &Contact| {
        has_letter(tenant, contact) && tenant.ledger.merged_threads.values().all(|(into, _)| *into != contact.conversation)
    };
    let Some(claim) = claim_where(tenant, seat, choice, fits)? else { return Ok(false) };
    let (word, contact) = (tenant.site.new_word(), tenant.ledger.contact(claim.contact).clone());
    send_mail(
        tenant,
        seat,
        &word,
        json!({ "answers": { "conversation": contact.conversation }, "forward": true, "to": [SUPPLIER] }),
    )?;
    tenant.site.settle(tenant.id)?;
    if let Some(place) = last_letter(tenant, &contact) {
        tenant.ledger.texts[place].must_reach.insert(SUPPLIER.to_owned());
    }
    let message_id = tenant.site.peers.message_id(SUPPLIER, &word);
    record(tenant, claim.contact, word).must_reach.insert(SUPPLIER.to_owned());
    tenant.ledger.customer(contact.customer).forward = message_id.map(|id| (contact.conversation, id));
    Ok(true)
}

/// Starts an e-mail thread with a customer who has written before.
pub(crate) fn start_thread(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let known = tenant.ledger.customers.keys().copied();
    let reachable = known.filter(|who| Channel::of(*who) == Channel::Mail && !tenant.ledger.is_blocked(*who));
    let Some(who) = choose(reachable, choice) else { return Ok(false) };
    tenant.arrive(seat)?;
    let word = tenant.site.new_word();
    let conversation = text(&send_mail(tenant, seat, &word, json!({ "to": [name_of(who)], "subject": "Offer" }))?["conversation"]);
    let id = tenant.ledger.begin(&conversation, who, Direction::Outbound, tenant.site.now_ms()).id;
    tenant.entrust(seat, &conversation);
    tenant.ledger.customer(who).conversation = Some(conversation);
    record_reply(tenant, id, word).map(|_| true)
}

pub(crate) fn end(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    end_claim(tenant, &claim, choice % 4 < 3).map(|()| true)
}

/// As [`end`], and the contact's words are indexed later.
pub(crate) fn end_in_peak(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    end_claim(tenant, &claim, choice % 4 < 3)?;
    search::put_off(tenant, claim.contact).map(|()| true)
}

pub(crate) fn close(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    let reason = choose(["spam", "no_reply_needed"], choice);
    tenant.command(seat, json!({ "act": "close", "claim": claim.id, "reason": reason }))?;
    let contact = tenant.ledger.contact(claim.contact);
    let was_served = reason == Some("no_reply_needed") && contact.replies > 0;
    contact.end(if was_served { "served" } else { "cancelled" }, tenant.site.now_ms());
    Ok(true)
}

/// A snooze without an end is refused while an answer is owed.
pub(crate) fn snooze(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let is_async = |tenant: &Tenant, contact: &Contact| tenant.ledger.policy.is_async(&contact.queue);
    let Some(claim) = claim_where(tenant, seat, choice, is_async)? else { return Ok(false) };
    match [Some(10 * MINUTE_MS), Some(4 * HOUR_MS), Some(SNOOZE_MAX_MS), None][choice as usize % 4] {
        Some(for_ms) => tenant.command(seat, json!({ "act": "snooze", "claim": claim.id, "for_ms": for_ms })).map(|()| true),
        None => tenant.try_command(seat, json!({ "act": "snooze", "claim": claim.id })),
    }
}

/// Resumes a conversation that the agent keeps.
pub(crate) fn take(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    tenant.arrive(seat)?;
    let kept = tenant.listed(seat, "mine")?.into_iter().filter(|row| row["assignment"]["status"] != "active");
    let Some(row) = choose(kept, choice) else { return Ok(false) };
    tenant.try_command(seat, json!({ "act": "take", "conversation": row["conversation"], "contact": row["contact"] }))
}

/// Undoes one of the agent's ends of the last day.
pub(crate) fn reopen(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    tenant.arrive(seat)?;
    let (ledger, now_ms) = (&tenant.ledger, tenant.now_ms());
    let recent = ledger.contacts.iter().filter(|one| one.seat == seat && one.ended_ms.is_some_and(|at| now_ms < at + DAY_MS));
    let newest = recent.filter(|one| ledger.last_in(&one.conversation).is_some_and(|last| last.id == one.id));
    // A deleted account leaves the roster by the system's clock, and its contacts can be reopened only until then.
    let newest = newest.filter(|one| !ledger.is_gone(one.customer));
    // What an erased thread leaves has no address to answer.
    let readable =
        newest.filter(|one| ledger.texts.iter().any(|text| text.conversation == one.conversation && text.is_kept(now_ms)));
    let Some(ended) = choose(readable, choice).cloned() else { return Ok(false) };
    let is_done =
        tenant.try_command(seat, json!({ "act": "take", "conversation": ended.conversation, "contact": ended.id.to_string() }))?;
    if is_done {
        let new = tenant.ledger.begin(&ended.conversation, ended.customer, Direction::Internal, now_ms);
        (new.has_written, new.replies, new.is_follow_up) = (ended.has_written, ended.replies, ended.is_follow_up);
        new.is_owed = ended.is_owed;
    }
    Ok(is_done)
}

/// Picks from the waiting list, without being ready for offers.
pub(crate) fn pick(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    if tenant.desk(seat)?["presence"] == "signed_out" {
        tenant.sign_in(seat)?;
    }
    let Some(row) = choose(tenant.listed(seat, "unassigned")?, choice) else { return Ok(false) };
    let is_done = tenant.try_command(seat, json!({ "act": "pick", "conversation": row["conversation"] }))?;
    if is_done {
        tenant.entrust(seat, &text(&row["conversation"]));
    }
    Ok(is_done)
}

/// To a queue, which may be closed, or to a colleague, who may be signed out.
pub(crate) fn transfer(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    let to = match QUEUES.get(choice as usize % (QUEUES.len() + 2)) {
        Some(queue) => json!({ "queue": queue }),
        None => json!({ "seat": colleague(seat, choice).to_string() }),
    };
    if !tenant.try_command(seat, json!({ "act": "transfer", "claim": claim.id, "to": to }))? {
        return Ok(false);
    }
    let contact = tenant.ledger.contact(claim.contact);
    contact.transfers += 1;
    contact.needs_agent = true;
    let conversation = contact.conversation.clone();
    // An e-mail becomes theirs without an offer.
    if to["seat"].is_string() && tenant.desk(colleague(seat, choice))?["presence"] == "signed_out" {
        tenant.entrust(colleague(seat, choice), &conversation);
    }
    Ok(true)
}

/// A colleague is invited, writes a note and leaves.
pub(crate) fn consult(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    let guest = colleague(seat, choice);
    tenant.arrive(guest)?;
    tenant.try_command(seat, json!({ "act": "invite", "claim": claim.id, "seat": guest.to_string(), "role": "consult" }))?;
    let Some(visit) = tenant.work(guest)?.into_iter().find(|one| one.is_guest) else { return Ok(false) };
    whisper(tenant, &visit)?;
    end_claim(tenant, &visit, true).map(|()| true)
}

pub(crate) fn pause(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    tenant.try_command(seat, json!({ "act": "pause", "reason": "lunch" }))
}

pub(crate) fn away(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    tenant.try_command(seat, json!({ "act": "away", "away": true }))
}

pub(crate) fn sign_out(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    tenant.ledger.sign_out(seat);
    tenant.try_command(seat, json!({ "act": "sign_out" }))
}

/// Answers and ends everything that the agent has or is offered.
pub(crate) fn finish(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    let claims = tenant.work(seat)?;
    for claim in &claims {
        if !claim.is_guest && tenant.ledger.contact(claim.contact).is_owed {
            answer(tenant, claim)?;
        }
        end_claim(tenant, claim, true)?;
    }
    Ok(!claims.is_empty())
}
