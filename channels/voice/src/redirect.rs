//! A call to a number of another shard is redirected to a node of that shard, so that its audio never passes through this one.
//!
//! That node names its own listener, and only to a host that may be a trunk of the line. It checks the call itself when it comes.

use crate::config::is_number;
use crate::exchange::Exchange;
use crate::sip::Invite;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::sync::Arc;
use tidegate_model::TenantId;
use tokio::sync::Semaphore;

const TOPIC: &str = "sip";

/// Calls of the process that wait for another shard's answer.
static WAITING: Semaphore = Semaphore::const_new(1_024);

#[derive(Serialize, Deserialize)]
struct Question {
    tenant: u32,
    number: String,
    host: IpAddr,
    transport: String,
}

/// The status of the response, and its Contact header.
type Answer = (u16, String);

/// The first of these numbers that belongs to a tenant of another shard, with that tenant.
pub(crate) fn owner(exchange: &Exchange, dialled: &[String]) -> Option<(TenantId, String)> {
    let shards = exchange.node.other_shards()?;
    dialled.iter().filter(|number| is_number(number)).find_map(|number| Some((shards.owner_of_number(number)?, number.clone())))
}

/// Answers with 302, or with the other shard's refusal. After a 503 a carrier tries its next address.
pub(crate) fn redirect(exchange: &Exchange, invite: Invite, (tenant, number): (TenantId, String)) {
    let question =
        Question { tenant: tenant.0, number, host: invite.flow.host(), transport: invite.flow.transport.name().to_owned() };
    let (Some(shards), Ok(question), Ok(place)) =
        (exchange.node.other_shards(), serde_json::to_vec(&question), WAITING.try_acquire())
    else {
        return invite.refuse(503, "");
    };
    let asked = shards.ask(tenant, TOPIC, question);
    tokio::spawn(async move {
        let answer = asked.await.and_then(|answer| serde_json::from_slice::<Answer>(&answer).ok());
        let (status, contact) = answer.unwrap_or((503, String::new()));
        invite.refuse(status, &contact);
        drop(place);
    });
}

/// Answers the other shards for as long as the exchange lives.
pub(crate) fn answer_other_shards(exchange: &Arc<Exchange>) {
    let Some(shards) = exchange.node.other_shards() else { return };
    let exchange = Arc::downgrade(exchange);
    shards.answer_with(
        TOPIC,
        Arc::new(move |question| {
            let asked = exchange.upgrade().zip(serde_json::from_slice::<Question>(&question).ok());
            let answer = asked.and_then(|(exchange, question)| serde_json::to_vec(&answer(&exchange, &question)?).ok());
            Box::pin(std::future::ready(answer))
        }),
    );
}

/// Nothing while another node should answer.
fn answer(exchange: &Exchange, question: &Question) -> Option<Answer> {
    if exchange.is_starting() || exchange.is_finishing() {
        return None;
    }
    let lines = exchange.lines_of(TenantId(question.tenant));
    let allowed = lines.iter().filter(|line| line.trunks(question.host).next().is_some());
    let best = allowed.filter_map(|line| Some((line.config.fit(&question.number)?, line))).max_by_key(|(fit, _)| *fit);
    let contact = best.and_then(|(_, line)| line.listener.stack.contact_over(question.host, &question.number, &question.transport));
    Some(contact.map_or((403, String::new()), |contact| (302, contact)))
}
