//! Mentions, an agent's merge of customers, and the mail that belongs to no thread: transcripts, invitations and password resets.

use super::agents::{any_claim, colleague, record};
use super::checks;
use super::customers::post_mail;
use super::failure::{Check, Checked};
use super::ledger::{Channel, Contact, Text, name_of};
use super::managers::directory_id;
use super::peers::Delivery;
use super::site::{SEATS, text, words};
use super::tenant::{Tenant, choose};
use super::wait::wait_for;
use serde_json::{Value, json};

/// What one chat gets in a day of the system's clock.
const TRANSCRIPTS_MAX: u32 = 3;
const SIGN_IN_URL: &str = "https://help.shop.example";

/// An agent who has never had a conversation, and was never mentioned in it.
fn outsider(tenant: &Tenant, conversation: &str) -> Option<u32> {
    let is_in_it = |word: &String| tenant.ledger.text(word).is_some_and(|note| note.conversation == conversation);
    let knows_it = |seat: &u32| tenant.agents[seat].conversations.contains(conversation);
    (1..=SEATS).find(|seat| !knows_it(seat) && !tenant.agents[seat].mentions.iter().any(is_in_it))
}

/// A note names a colleague, who may then read the conversation. The other tenant mostly has an agent of the same name.
pub(crate) fn mention(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    let (word, named) = (tenant.site.new_word(), colleague(seat, choice));
    let note = format!("@{} {word}", tenant.agents[&named].name);
    tenant.command(seat, json!({ "act": "whisper", "claim": claim.id, "text": note }))?;
    let conversation = record(tenant, claim.contact, word.clone()).conversation.clone();
    tenant.site.settle(tenant.id)?;
    let item = tenant.items(&conversation)?.into_iter().find(|item| item["item"] == "whispered" && item["text"] == note);
    let item = item.ok_or_else(|| Check::Delivery.failed(format!("{word} is no note in {conversation}")))?;
    let path = format!("/v1/desk/conversations/{conversation}");
    tenant.site.demand(tenant.token(seat), "PUT", &format!("{path}/mentions"), json!({ "n": item["n"] }))?;
    tenant.agents.get_mut(&named).expect("an agent").mentions.insert(word);
    checks::mentions_reach_only_the_named(tenant)?;
    for (reader, expected) in outsider(tenant, &conversation).map(|other| (other, 403)).into_iter().chain([(named, 200)]) {
        let (status, answer) = tenant.site.request(tenant.token(reader), "GET", &format!("{path}/messages"), Value::Null)?;
        Check::Delivery.require(status == expected, || format!("{named} is mentioned, and {reader} reads {status} {answer}"))?;
    }
    Ok(true)
}

/// An agent merges the customer whom they serve into one with an address or a number. A colleague has tried that in vain.
pub(crate) fn merge_served(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(claim) = any_claim(tenant, seat, choice)? else { return Ok(false) };
    let Contact { conversation, customer: who, .. } = tenant.ledger.contact(claim.contact).clone();
    let (site, ledger, group) = (&tenant.site, &tenant.ledger, tenant.ledger.group(who));
    let can_be_named = |other: &u32| matches!(Channel::of(*other), Channel::Mail | Channel::Phone) && !group.contains(other);
    let others = ledger.customers.keys().copied().filter(can_be_named).filter(|other| directory_id(tenant, *other).is_some());
    let Some(other) = directory_id(tenant, who).and(choose(others, choice)) else { return Ok(false) };
    let customer = format!("/v1/desk/conversations/{conversation}/customer");
    let merge = |by: u32| site.request(tenant.token(by), "PUT", &format!("{customer}/merge"), json!({ "into": name_of(other) }));
    let is_merged = || -> Checked<bool> {
        let shown = site.expect_or(&[404], tenant.token(seat), "GET", &customer, Value::Null)?;
        // A customer who was merged away before their address was saved is shown under the address that they were merged into.
        let shown = shown.unwrap_or_default().to_string();
        Ok(ledger.group(other).iter().any(|one| can_be_named(one) && shown.contains(&name_of(*one))))
    };
    if let Some(stranger) = outsider(tenant, &conversation) {
        let (status, answer) = merge(stranger)?;
        let is_refused = status == 403 && !is_merged()?;
        Check::Directory.require(is_refused, || format!("agent {stranger} merges a colleague's customer: {status} {answer}"))?;
    }
    // Only a team lead may pass a block on, and retention may have removed an unsaved customer.
    let expected = if ledger.is_blocked(who) == ledger.is_blocked(other) { 200 } else { 422 };
    let is_old = |one: &u32| {
        !ledger.is_saved(*one)
            && !ledger.texts.iter().any(|text| text.customer == *one && text.is_from_customer && text.is_kept(site.now_ms()))
    };
    let (status, answer) = merge(seat)?;
    let is_right = (status == expected || (status == 404 && [who, other].iter().any(is_old))) && is_merged()? == (status == 200);
    Check::Directory.require(is_right, || format!("the merge of {who} into {other} is not a {expected}: {status} {answer}"))?;
    if status == 200 {
        tenant.ledger.merge(who, other);
    }
    Ok(status == 200)
}

/// Waits for an address's e-mail at this place in their order. It must come from the tenant's own mailbox.
fn await_mail(tenant: &Tenant, address: &str, place: usize) -> Checked<Delivery> {
    let mail = wait_for(address, || Ok(tenant.site.peers.deliveries().into_iter().filter(|one| one.to == address).nth(place)))?;
    Check::Delivery.require(mail.tenant == tenant.setup.label, || format!("tenant {} wrote to {address}", mail.tenant))?;
    Ok(mail)
}

/// A visitor has their chat sent to a new address. That needs an agent's reply, and holds no note and nothing erased.
pub(crate) fn mail_transcript(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let (site, now_ms) = (tenant.site.clone(), tenant.now_ms());
    let recent = tenant.ledger.texts.iter().rev().filter(|text| now_ms < text.kept_until_ms && text.is_from_customer);
    let visitors = recent.map(|text| text.customer).filter(|who| Channel::of(*who) == Channel::LiveChat);
    let Some(who) = choose(visitors, choice) else { return Ok(false) };
    let (customer, address) = (tenant.ledger.customer(who).clone(), format!("reader{}@customer.example", site.new_number()));
    let (status, answer) = wait_for("the mailbox", || {
        let answer = site.request(&customer.key, "POST", "/v1/web/email_transcript", json!({ "email": address }))?;
        Ok((answer.0 != 503).then_some(answer))
    })?;
    let is_shown = |text: &Text| text.customer == who && text.erased_ms.is_none() && text.must_reach.contains(&name_of(who));
    let is_blocked = tenant.ledger.is_blocked(who);
    let mut replies = tenant.ledger.texts.iter().filter(|text| is_shown(text) && !text.is_from_customer && !is_blocked);
    let is_right = match status {
        202 => replies.next().is_some(),
        403 => !replies.any(|text| text.is_kept(now_ms)),
        _ => status == 429 && customer.transcripts >= TRANSCRIPTS_MAX,
    };
    Check::Delivery.require(is_right, || format!("customer {who} asks for a transcript: {status} {answer}"))?;
    if status != 202 {
        return Ok(false);
    }
    tenant.ledger.customer(who).transcripts += 1;
    let mail = await_mail(tenant, &address, 0)?.text;
    let foreign = words(&mail).find(|word| tenant.ledger.text(word).is_some_and(|text| !is_shown(text)));
    Check::Delivery.require(foreign.is_none(), || format!("the transcript of customer {who} has {foreign:?}"))?;
    // The next audit finds a text that is missing here, or that went to another address.
    for text in tenant.ledger.texts.iter_mut().filter(|text| is_shown(text)) {
        let parties = if text.is_kept(now_ms) { &mut text.must_reach } else { &mut text.may_reach };
        parties.insert(address.clone());
    }
    Ok(true)
}

/// The mailed link reaches nobody else, also when a reply quotes it, and opens one session in its tenant. Returns that session.
fn follow_link(tenant: &mut Tenant, address: &str, place: usize) -> Checked<String> {
    let mail = await_mail(tenant, address, place)?.text.replace("=3D", "=");
    let link = mail.lines().find(|line| line.starts_with(SIGN_IN_URL)).unwrap_or_default();
    let code = link.split("#invitation=").nth(1).and_then(|rest| rest.split('&').next());
    let code = code.ok_or_else(|| Check::Delivery.failed(format!("{address} got no link: {mail}")))?;
    let copy = tenant.site.peers.deliveries().into_iter().find(|one| one.to != address && one.text.contains(code));
    Check::Secrets.require(copy.is_none(), || format!("the link for {address} also went to {:?}", copy.map(|one| one.to)))?;
    post_mail(tenant, address, None, &format!("{}\r\n> {link}", tenant.site.new_word()))?;
    // The reply has begun no contact.
    tenant.observe(false)?;
    let body = json!({ "invitation": code, "password": format!("correct horse battery {place}") });
    let session = tenant.site.demand("", "POST", "/v1/auth/invitation", body.clone())?;
    let (again, _) = tenant.site.request("", "POST", "/v1/auth/invitation", body)?;
    Check::Removal.require(session["tenant"] == tenant.id && again == 401, || format!("a link gives {session}, then {again}"))?;
    Ok(text(&session["token"]))
}

/// A new user is invited by e-mail, forgets their password, and is removed. The reset and the removal each end their session.
pub(crate) fn invite(tenant: &mut Tenant, _: u32, _: u32) -> Checked<bool> {
    let (site, login) = (tenant.site.clone(), format!("viewer{}", tenant.site.new_number()));
    let (path, address) = (format!("users/{login}"), format!("{login}@office.example"));
    let is_ended = |session: &str| {
        let (status, answer) = site.request(session, "GET", "/v1/auth/me", Value::Null)?;
        Check::Removal.require(status == 401, || format!("an old session of {login} reads {answer}"))
    };
    tenant.admin("PUT", &path, json!({ "role": "viewer", "email": address }))?;
    let mail =
        tenant.admin("POST", &format!("{path}/invitation"), json!({ "send_mail": true, "base_url": SIGN_IN_URL }))?["mail"].take();
    Check::Delivery.require(mail["outcome"] == "sent", || format!("the invitation of {login} is {mail}"))?;
    let mut session = follow_link(tenant, &address, 0)?;
    // The resets from one network address are limited by the system's clock, which a year's run can reach.
    if site.expect_or(&[429], "", "POST", "/v1/auth/password-reset", json!({ "login": address }))?.is_some() {
        // Anybody can ask for a reset, so that alone ends nothing.
        site.get(&session, "/v1/auth/me")?;
        is_ended(&std::mem::replace(&mut session, follow_link(tenant, &address, 1)?))?;
    }
    tenant.admin("DELETE", &path, Value::Null)?;
    is_ended(&session).map(|()| true)
}
