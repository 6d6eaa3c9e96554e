//! What customers and their suppliers do. Each action returns whether it had an effect.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Direction, name_of};
use super::site::{ADMIN, text};
use super::tenant::{Tenant, choose};
use serde_json::{Value, json};

pub(crate) const SUPPLIER: &str = "supplier@partner.example";

fn post_mail(tenant: &Tenant, from: &str, answers: Option<&str>, word: &str) -> Checked<String> {
    let (id, message_id) = (tenant.id, format!("<{}@customer.example>", word.replace("zq", "id")));
    let thread =
        answers.map_or_else(|| "Subject: Order".to_owned(), |earlier| format!("Subject: Re: Order\r\nIn-Reply-To: {earlier}"));
    let mail = format!("From: {from}\r\nTo: support{id}@shop.example\r\nMessage-ID: {message_id}\r\n{thread}\r\n\r\n{word}\r\n");
    tenant.site.demand(ADMIN, "POST", &format!("/v1/mail/mail{id}"), mail.into()).map(|_| message_id)
}

/// Sends a word by the customer's channel. Returns its conversation, if the channel or the ledger knows it.
fn send(tenant: &mut Tenant, who: u32, word: &str) -> Checked<Option<String>> {
    let (site, id, name) = (tenant.site.clone(), tenant.id, name_of(who));
    let refusals: &[u16] = if tenant.ledger.is_blocked(who) { &[403] } else { &[] };
    let mut customer = tenant.ledger.customer(who).clone();
    match Channel::of(who) {
        channel @ (Channel::Chat | Channel::LiveChat) => {
            if customer.conversation.is_none() {
                let inbox = if channel == Channel::Chat { "chat" } else { "live" };
                let session = site.demand("", "POST", "/v1/web/sessions", json!({ "inbox": format!("{inbox}{id}") }))?;
                (customer.key, customer.conversation) = (text(&session["token"]), Some(text(&session["conversation"])));
            }
            let body = json!({ "client_msg_id": site.new_word(), "text": word });
            site.expect_or(refusals, &customer.key, "POST", "/v1/web/messages", body)?;
        }
        Channel::Mail if customer.conversation.is_none() => customer.key = post_mail(tenant, &name, None, word)?,
        Channel::Mail => _ = post_mail(tenant, &name, Some(&customer.key), word)?,
        Channel::Provider => {
            let body = json!({ "id": site.new_word(), "user": name, "text": word });
            site.demand("", "POST", &format!("/v1/callbacks/provider{id}?key={ADMIN}"), body)?;
            site.flush(id)?;
        }
        Channel::Task => {
            let body = json!({ "account": Channel::Task as u32, "customer": name, "attributes": { "note": word } });
            let task = site.expect_or(refusals, ADMIN, "POST", &tenant.path("contacts"), body)?;
            customer.conversation = task.map(|task| text(&task["conversation"]));
        }
    }
    let conversation = customer.conversation.clone();
    *tenant.ledger.customer(who) = customer;
    Ok(conversation)
}

/// Writes a message, or creates a task. One e-mail in four starts a new thread.
pub(crate) fn write(tenant: &mut Tenant, who: u32, choice: u32) -> Checked<bool> {
    let (word, now_ms, channel) = (tenant.site.new_word(), tenant.now_ms(), Channel::of(who));
    if channel == Channel::Mail && choice % 4 == 3 {
        tenant.ledger.customer(who).conversation = None;
    }
    let known = send(tenant, who, &word)?;
    if tenant.ledger.is_blocked(who) {
        tenant.ledger.add_text(word, "", who, now_ms).must_reach.clear();
        return Ok(true);
    }
    let conversation = match known {
        Some(conversation) => conversation,
        None => {
            let new = tenant.open_contacts()?.remove(&(tenant.ledger.contacts.len() + 1));
            text(
                &new.ok_or_else(|| Check::Visibility.failed(format!("{} wrote, and no contact began", name_of(who))))?["conversation"],
            )
        }
    };
    tenant.ledger.customer_wrote(&conversation, who, now_ms);
    let text = tenant.ledger.add_text(word, &conversation, who, now_ms);
    text.is_from_customer = true;
    // A page shows the customer's own messages, and an e-mail may quote them.
    let parties = if channel.is_web() { &mut text.must_reach } else { &mut text.may_reach };
    parties.insert(name_of(who));
    tenant.ledger.customer(who).conversation = Some(conversation);
    Ok(true)
}

/// A customer in a chat leaves it.
pub(crate) fn leave(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let ledger = &tenant.ledger;
    let chats = ledger.open().filter(|contact| Channel::of(contact.customer).is_web() && !ledger.is_blocked(contact.customer));
    let Some((id, who)) = choose(chats.map(|contact| (contact.id, contact.customer)), choice) else { return Ok(false) };
    let body = json!({ "client_msg_id": tenant.site.new_word() });
    tenant.site.demand(&ledger.customers[&who].key, "POST", "/v1/web/leave", body)?;
    let (now_ms, contact) = (tenant.site.now_ms(), tenant.ledger.contact(id));
    if contact.status == "active" || contact.is_pending() {
        contact.end_with_agent("customer_left", now_ms);
    } else {
        contact.end(if contact.was_kept && contact.has_reply { "customer_left" } else { "abandoned_waiting" }, now_ms);
    }
    Ok(true)
}

/// The supplier answers a forwarded e-mail. That is for the agents alone, and nobody is owed an answer for it.
pub(crate) fn supplier_writes(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let unblocked = tenant.ledger.customers.iter().filter(|(who, _)| !tenant.ledger.is_blocked(**who));
    let forwards = unblocked.filter_map(|(who, customer)| Some((*who, customer.forward.clone()?)));
    let Some((who, (conversation, message_id))) = choose(forwards, choice) else { return Ok(false) };
    let (word, now_ms) = (tenant.site.new_word(), tenant.now_ms());
    post_mail(tenant, SUPPLIER, Some(&message_id), &word)?;
    if tenant.ledger.open_in(&conversation).is_none() {
        tenant.ledger.begin(&conversation, who, Direction::Internal, now_ms);
    }
    tenant.ledger.add_text(word, &conversation, who, now_ms);
    Ok(true)
}

/// Everything that a customer's page shows.
pub(crate) fn page(tenant: &Tenant, token: &str) -> Checked<String> {
    let (mut shown, mut after) = (String::new(), Value::from(0));
    loop {
        let mut part = tenant.site.get(token, &format!("/v1/web/transcript?after={after}&wait_s=0"))?;
        shown += &part["items"].to_string();
        if part["n"] == after {
            return Ok(shown);
        }
        after = part["n"].take();
    }
}
