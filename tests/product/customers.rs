//! What customers and their suppliers do. Each action returns whether it had an effect.

use super::assistant::Turn;
use super::failure::{Check, Checked};
use super::ledger::{Channel, Contact, Direction, LATE_MS, name_of};
use super::pushes::{inbox, uses_hello};
use super::setup::WECHAT_KEY;
use super::site::{ADMIN, Site, text, words};
use super::sockets::{Owner, Socket};
use super::tenant::{Tenant, choose};
use serde_json::{Value, json};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::wechat::crypto;
use tidegate_channels::{Key, KeyRing};

pub(crate) const SUPPLIER: &str = "supplier@partner.example";
/// The choice with which an e-mail starts a new thread.
pub(crate) const NEW_THREAD: u32 = 3;

pub(crate) fn post_mail(tenant: &Tenant, from: &str, answers: Option<&str>, word: &str) -> Checked<String> {
    let name = words(word).next().unwrap_or(word).replace("zq", "id");
    let (id, message_id) = (tenant.setup.label, format!("<{name}@customer.example>"));
    let thread =
        answers.map_or_else(|| "Subject: Order".to_owned(), |earlier| format!("Subject: Re: Order\r\nIn-Reply-To: {earlier}"));
    let mail = format!("From: {from}\r\nTo: support{id}@shop.example\r\nMessage-ID: {message_id}\r\n{thread}\r\n\r\n{word}\r\n");
    tenant.site.demand(&tenant.setup.secret(Channel::Mail), "POST", &format!("/v1/mail/mail{id}"), mail.into()).map(|_| message_id)
}

/// WeChat calls back, in safe mode. Each message is of a later second, which renews the replies that are allowed.
fn post_wechat(tenant: &Tenant, who: u32, mut fields: Value) -> Checked {
    let (id, now_s) = (tenant.setup.label, system_clock()());
    (fields["FromUserName"], fields["CreateTime"]) = (json!(name_of(who)), json!(now_s + tenant.site.new_number()));
    let key = crypto::Key::new(&tenant.setup.secret(Channel::WeChat), WECHAT_KEY, &format!("wx{id}")).expect("a key");
    let sealed = key.seal([0; 16], &now_s.to_string(), "1", fields.to_string().as_bytes());
    let path = format!("/v1/callbacks/wechat{id}?timestamp={now_s}&nonce=1&encrypt_type=aes&msg_signature={}", sealed.signature);
    tenant.site.demand("", "POST", &path, json!({ "Encrypt": sealed.encrypt }))?;
    tenant.site.flush(tenant.id)
}

/// A session, and the socket that opened it unless that was a request.
fn open_session(tenant: &Tenant, who: u32, mut fields: Value) -> Checked<(Value, Option<Socket>)> {
    if uses_hello(who) {
        let socket = tenant.greet(who, &json!({ "type": "hello", "session": fields }))?;
        let session = socket.received().session.clone();
        return Ok((session, Some(socket)));
    }
    fields["inbox"] = json!(inbox(tenant, who));
    tenant.site.demand("", "POST", "/v1/web/sessions", fields).map(|session| (session, None))
}

/// What the site signs for a customer who has signed in.
fn identity(tenant: &Tenant, who: u32, user: &str) -> String {
    let keys = KeyRing::new(vec![Key::new("k1", tenant.setup.secret(Channel::of(who)))]).expect("a key");
    sign_identity(&keys, &inbox(tenant, who), user, system_clock()() + 3_000).expect("signed")
}

/// The status with which a customer's inbox answers a signed identity. It is that of somebody who never writes.
pub(crate) fn try_identity(tenant: &Tenant, who: u32) -> Checked<u16> {
    let body = json!({ "inbox": inbox(tenant, who), "identity": identity(tenant, who, "onlooker") });
    tenant.site.request("", "POST", "/v1/web/sessions", body).map(|(status, _)| status)
}

/// Sends a text by the customer's channel. Returns its conversation, if the channel or the ledger knows it.
fn send(tenant: &mut Tenant, who: u32, word: &str) -> Checked<Option<String>> {
    let (site, id, name) = (tenant.site.clone(), tenant.id, name_of(who));
    let refusals: &[u16] = if tenant.ledger.is_blocked(who) { &[403] } else { &[] };
    let mut customer = tenant.ledger.customer(who).clone();
    match Channel::of(who) {
        Channel::Chat | Channel::LiveChat | Channel::Assistant => {
            if customer.conversation.is_none() {
                let (session, socket) = open_session(tenant, who, json!({}))?;
                socket.map_or(Ok(()), |socket| tenant.adopt(Owner::Visitor(who), socket))?;
                customer.visitor = Some(text(&session["visitor"]));
                (customer.key, customer.conversation) = (text(&session["token"]), Some(text(&session["conversation"])));
            }
            let body = json!({ "client_msg_id": site.new_word(), "text": word });
            site.expect_or(refusals, &customer.key, "POST", "/v1/web/messages", body)?;
        }
        Channel::Mail if customer.conversation.is_none() => customer.key = post_mail(tenant, &name, None, word)?,
        Channel::Mail => _ = post_mail(tenant, &name, Some(&customer.key), word)?,
        Channel::Provider => {
            let body = json!({ "id": site.new_word(), "user": name, "text": word });
            site.demand(
                "",
                "POST",
                &format!("/v1/callbacks/provider{}?key={}", tenant.setup.label, tenant.setup.secret(Channel::Provider)),
                body,
            )?;
            site.flush(id)?;
        }
        Channel::WeChat => post_wechat(tenant, who, json!({ "MsgType": "text", "MsgId": site.new_number(), "Content": word }))?,
        Channel::Phone => unreachable!("callers do not write"),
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

/// Writes what must be refused and must never arrive. Returns the response's status.
pub(crate) fn write_in_vain(tenant: &mut Tenant, who: u32) -> Checked<u16> {
    let word = tenant.site.new_word();
    let status = send(tenant, who, &word).map(|_| 200).or_else(|failure| failure.status.ok_or(failure))?;
    tenant.ledger.add_text(word, "", who, tenant.site.now_ms()).must_reach.clear();
    Ok(status)
}

/// Writes a message, or creates a task. One e-mail in four starts a new thread.
pub(crate) fn write(tenant: &mut Tenant, who: u32, choice: u32) -> Checked<bool> {
    let who = tenant.ledger.current(who);
    let (word, now_ms, channel) = (tenant.site.new_word(), tenant.now_ms(), Channel::of(who));
    if channel == Channel::Phone {
        return Ok(false);
    }
    let earlier = tenant.ledger.customer(who).conversation.clone();
    let thread = earlier.and_then(|conversation| tenant.ledger.thread_for(&conversation, now_ms));
    if channel == Channel::Mail && (choice % 4 == NEW_THREAD || thread.is_none()) {
        tenant.ledger.customer(who).conversation = None;
    }
    let turn = (channel == Channel::Assistant).then(|| Turn::next(tenant, thread.as_deref(), choice));
    let message = turn.map_or_else(|| word.clone(), |turn| turn.text(&word));
    let known = send(tenant, who, &message)?;
    if tenant.ledger.is_blocked(who) {
        tenant.ledger.add_text(word, "", who, now_ms).must_reach.clear();
        return Ok(true);
    }
    let own = known.map_or_else(|| tenant.new_conversation(who), Ok)?;
    let conversation = tenant.ledger.thread_for(&own, now_ms).unwrap_or_default();
    tenant.ledger.customer(who).conversation = Some(own);
    tenant.ledger.customer_wrote(&conversation, who, now_ms);
    if channel.is_web() && !tenant.sockets.contains_key(&Owner::Visitor(who)) {
        tenant.connect(Owner::Visitor(who))?;
    }
    if let Some(turn) = turn {
        turn.complete(tenant, &conversation, &word)?;
    }
    if !message.contains(&word) {
        return Ok(true);
    }
    let text = tenant.ledger.add_text(word, &conversation, who, now_ms);
    text.is_from_customer = true;
    // A page shows the customer's own messages, and an e-mail may quote them.
    let parties = if channel.is_web() { &mut text.must_reach } else { &mut text.may_reach };
    parties.insert(name_of(who));
    Ok(true)
}

/// A visitor signs in to the site during a chat, and keeps it. Their anonymous token and page get nothing more.
pub(crate) fn sign_in_to_site(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let ledger = &tenant.ledger;
    let chatting = ledger.open().map(|contact| contact.customer).filter(|who| !ledger.is_blocked(*who));
    let anonymous = chatting.filter_map(|who| Some((who, ledger.customers[&who].visitor.clone()?)));
    let Some((who, visitor)) = choose(anonymous, choice) else { return Ok(false) };
    let fields = json!({ "identity": identity(tenant, who, &name_of(who)), "from_visitor": visitor });
    let ((session, socket), customer) = (open_session(tenant, who, fields)?, tenant.ledger.customer(who));
    let is_kept = session["kept"] == true && session["conversation"].as_str() == customer.conversation.as_deref();
    Check::Visibility.require(is_kept, || format!("customer {who} signed in and lost the chat: {session}"))?;
    let old_token = std::mem::replace(&mut customer.key, text(&session["token"]));
    customer.visitor = None;
    tenant.ledger.customer(who).is_saved_as_visitor = tenant.ledger.is_saved(who);
    let (status, answer) = tenant.site.request(&old_token, "GET", "/v1/web/transcript?wait_s=0", Value::Null)?;
    Check::Removal.require(status == 401, || format!("the anonymous token of customer {who} reads {answer}"))?;
    tenant.await_dismissal(Owner::Visitor(who))?;
    match socket {
        Some(socket) => tenant.adopt(Owner::Visitor(who), socket),
        None => tenant.connect(Owner::Visitor(who)),
    }
    .map(|()| true)
}

/// A delivery report says that the last reply in a thread did not arrive. That was no answer, and the thread wakes or reopens.
pub(crate) fn bounce(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let (ledger, now_ms) = (&tenant.ledger, tenant.now_ms());
    let is_recent = |contact: &&Contact| {
        let mut texts = ledger.texts.iter().filter(|text| text.conversation == contact.conversation);
        let letter = texts.clone().rfind(|text| text.is_from_customer).or_else(|| texts.next());
        letter.is_some_and(|text| text.is_kept(now_ms) && now_ms < text.at_ms + LATE_MS)
    };
    let sent = ledger.contacts.iter().filter(|contact| contact.last_mail.as_ref().is_some_and(|(at, _)| now_ms < at + LATE_MS));
    let newest = sent.filter(|contact| ledger.last_in(&contact.conversation).is_some_and(|last| last.id == contact.id));
    let reachable = newest.filter(is_recent).filter(|contact| !ledger.is_blocked(contact.customer));
    let Some(Contact { id, conversation, customer: who, .. }) = choose(reachable, choice).cloned() else { return Ok(false) };
    let contact = tenant.ledger.contact(id);
    let (sent_ms, message_id) = contact.last_mail.take().unwrap_or_default();
    contact.first_reply_ms.take_if(|at| *at == sent_ms);
    if contact.outcome.is_none() {
        (contact.replies, contact.is_owed) = (contact.replies - 1, true);
    } else {
        tenant.ledger.begin(&conversation, who, Direction::Internal, now_ms).is_owed = true;
    }
    let (id, number, to) = (tenant.setup.label, tenant.site.new_number(), name_of(who));
    let report = format!(
        "From: MAILER-DAEMON@customer.example\nTo: support{id}@shop.example\nMessage-ID: <report{number}@customer.example>\n\
         Subject: Undelivered\nContent-Type: multipart/report; boundary=b\n\n--b\n\nNot delivered.\n\
         --b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mx.customer.example\n\n\
         Final-Recipient: rfc822; {to}\nAction: failed\nStatus: 5.1.1\n\
         --b\nContent-Type: text/rfc822-headers\n\nMessage-ID: {message_id}\n--b--\n"
    );
    tenant
        .site
        .demand(&tenant.setup.secret(Channel::Mail), "POST", &format!("/v1/mail/mail{id}"), report.replace('\n', "\r\n").into())
        .map(|_| true)
}

/// A customer in a chat leaves it, or unsubscribes on WeChat. In an asynchronous queue, what is owed to a visitor stays.
pub(crate) fn leave(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let ledger = &tenant.ledger;
    let can_leave = |channel: Channel| channel.is_web() || channel == Channel::WeChat;
    let chats = ledger.open().filter(|contact| can_leave(Channel::of(contact.customer)) && !ledger.is_blocked(contact.customer));
    let Some((id, who)) = choose(chats.map(|contact| (contact.id, contact.customer)), choice) else { return Ok(false) };
    if Channel::of(who) == Channel::WeChat {
        post_wechat(tenant, who, json!({ "MsgType": "event", "Event": "unsubscribe" }))?;
    } else {
        let body = json!({ "client_msg_id": tenant.site.new_word() });
        tenant.site.demand(&ledger.customers[&who].key, "POST", "/v1/web/leave", body)?;
        let contact = &ledger.contacts[id - 1];
        if ledger.policy.is_async(&contact.queue) && (contact.is_owed || contact.needs_agent || contact.status == "snoozed") {
            return Ok(true);
        }
    }
    let (now_ms, contact) = (tenant.site.now_ms(), tenant.ledger.contact(id));
    if contact.status == "active" || contact.is_pending() {
        contact.end_with_agent("customer_left", now_ms);
    } else {
        contact.end(if contact.was_kept && contact.replies > 0 { "customer_left" } else { "abandoned_waiting" }, now_ms);
    }
    Ok(true)
}

/// The supplier answers a forwarded e-mail. That is for the agents alone, and nobody is owed an answer for it.
pub(crate) fn supplier_writes(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let unblocked = tenant.ledger.customers.iter().filter(|(who, _)| !tenant.ledger.is_blocked(**who));
    let forwards = unblocked.filter_map(|(who, customer)| Some((*who, customer.forward.clone()?)));
    let Some((who, (conversation, message_id))) = choose(forwards, choice) else { return Ok(false) };
    let (word, now_ms) = (tenant.site.new_word(), tenant.now_ms());
    let Some(conversation) = tenant.ledger.thread_for(&conversation, now_ms) else { return Ok(false) };
    post_mail(tenant, SUPPLIER, Some(&message_id), &word)?;
    if tenant.ledger.open_in(&conversation).is_none() {
        tenant.ledger.begin(&conversation, who, Direction::Internal, now_ms);
    }
    tenant.ledger.add_text(word, &conversation, who, now_ms);
    Ok(true)
}

/// Everything that a customer's page shows.
pub(crate) fn page(site: &Site, token: &str) -> Checked<String> {
    let (mut shown, mut after) = (String::new(), Value::from(0));
    loop {
        let mut part = site.get(token, &format!("/v1/web/transcript?after={after}&wait_s=0"))?;
        shown += &part["items"].to_string();
        if part["n"] == after {
            return Ok(shown);
        }
        after = part["n"].take();
    }
}
