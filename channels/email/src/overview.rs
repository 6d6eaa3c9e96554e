//! The desk's routes for a whole thread: its parties and messages, and merging it into another.

use crate::access::{Desk, done, files, hex, port, unknown};
use crate::merge::THREADS_MAX;
use crate::message::one_line;
use crate::post::body;
use crate::stored::hash;
use crate::thread::Thread;
use axum::Json;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_http::Problem;
use tidegate_model::input::{Closing, SeatAct, SeatInput};
use tidegate_model::output::Item;
use tidegate_model::port::AgentGrant;
use tidegate_model::{ClaimId, CommandId, ContactId, ConversationId, Timestamp};

/// The newest messages that are listed.
const MESSAGES_MAX: usize = 500;

fn messages(thread: &Thread) -> impl Iterator<Item = (Timestamp, Value)> + '_ {
    thread.items.iter().enumerate().filter_map(|(at, item)| {
        let (kind, seat) = match item.item {
            Item::FromCustomer => ("from_customer", None),
            Item::FromSeat { seat } => ("to_customer", Some(seat.to_string())),
            Item::FromThirdParty => ("from_third_party", None),
            Item::ToThirdParty { seat } => ("to_third_party", Some(seat.to_string())),
            _ => return None,
        };
        // A notice is the one e-mail without a text after it, and a plain reply may follow one.
        let is_own = |mail: Item| matches!(mail, Item::Mail { seat, .. } if seat.is_none() != kind.starts_with("to_"));
        let mail = thread.items[..at].last().filter(|before| is_own(before.item)).map(|mail| mail.n);
        let text = (!item.is_erased() && !item.body.is_empty()).then(|| String::from_utf8_lossy(&item.body));
        let message = json!({
            "conversation": hex(thread.conversation), "n": item.n, "at": item.at.0, "seat": seat,
            "mail": mail, "kind": kind, "text": text,
        });
        Some((item.at, message))
    })
}

pub(crate) async fn view(State(desk): State<Desk>, Path(id): Path<String>, headers: HeaderMap) -> Result<Response, Problem> {
    let agent = desk.host.agent(&headers).await?;
    let thread = desk.thread(&agent, &id).await?;
    if !desk.may_read(&agent, &thread).await? {
        return Err(unknown());
    }
    let (mailbox, merged_into) = (&desk.mailbox_of(&agent, &thread).await?, thread.merged_into().map(hex));
    let threads = thread.with_merged(&desk.host, agent.tenant).await.map_err(port)?;
    let parties = mailbox.parties(&threads).await.map_err(files)?;
    let parties: Vec<_> =
        parties.iter().map(|(role, who)| json!({ "name": who.name, "address": who.address, "role": role })).collect();
    let mut all: Vec<_> = threads.iter().flat_map(messages).collect();
    all.sort_by_key(|(at, _)| *at);
    let left_out = all.len().saturating_sub(MESSAGES_MAX);
    let shown = json!({
        "mailbox": mailbox.account.name, "parties": parties, "merged_into": merged_into,
        "merged": threads[1..].iter().map(|other| hex(other.conversation)).collect::<Vec<_>>(),
        "messages": all.into_iter().skip(left_out).map(|(_, message)| message).collect::<Vec<_>>(), "is_cut": left_out > 0,
    });
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(shown)).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Merge {
    into: String,
}

fn not_served() -> Problem {
    Problem::of("claim-gone", "this agent must serve the conversation, and serve or keep the open one that it is merged into")
}

/// The agent's claim on a conversation, unless they only take part in it.
async fn claim_in(desk: &Desk, agent: &AgentGrant, id: ConversationId) -> Result<Option<ClaimId>, Problem> {
    Ok(desk.claims(agent).await?.iter().find(|own| own.conversation == id && own.role.is_none()).map(|own| own.claim))
}

/// The thread's open contact, if the agent is its assignee.
async fn kept_contact(desk: &Desk, agent: &AgentGrant, thread: &Thread) -> Result<Option<ContactId>, Problem> {
    let last = thread.items.iter().rfind(|item| matches!(item.item, Item::Began { .. } | Item::Ended { .. }));
    let Some(Item::Began { contact }) = last.map(|item| item.item) else { return Ok(None) };
    Ok(desk.host.seats.is_assignee(agent.tenant, agent.seat, thread.conversation).await.map_err(port)?.then_some(contact))
}

pub(crate) async fn merge(State(desk): State<Desk>, Path(id): Path<String>, request: Request) -> Result<StatusCode, Problem> {
    let (host, agent) = (&desk.host, desk.host.agent(request.headers()).await?);
    let (body, _held) = body(request, 1_024).await?;
    let Merge { into } = serde_json::from_slice(&body).map_err(|error| Problem::malformed(one_line(&error.to_string(), 200)))?;
    let (source, target) = (desk.thread(&agent, &id).await?, desk.thread(&agent, &into).await?);
    let (from, into) = (source.conversation, target.conversation);
    if from == into {
        return Err(Problem::field("/into", "expected another conversation"));
    }
    let served = claim_in(&desk, &agent, into).await?;
    let kept = if served.is_some() { None } else { kept_contact(&desk, &agent, &target).await? };
    // With both in hand, an unanswered letter cannot vanish into a thread that nobody looks at.
    let claim = match claim_in(&desk, &agent, from).await? {
        _ if served.is_none() && kept.is_none() => return Err(not_served()),
        Some(claim) => claim,
        None if source.merged_into() == Some(into) => return Ok(StatusCode::NO_CONTENT),
        None => return Err(not_served()),
    };
    let (own, other) = (&desk.mailbox_of(&agent, &source).await?, &desk.mailbox_of(&agent, &target).await?);
    let customer = own.customer(&source.items).await.map_err(files)?;
    if customer.is_some() && customer != other.customer(&target.items).await.map_err(files)? {
        return Err(Problem::field("/into", "that thread has another customer"));
    }
    if target.merged_into().is_some() {
        return Err(Problem::field("/into", "that thread has itself been merged into another"));
    }
    let known = target.items.len() as u64;
    let mut all = source.with_merged(host, agent.tenant).await.map_err(port)?;
    all.extend(target.with_merged(host, agent.tenant).await.map_err(port)?);
    if all.iter().map(|thread| thread.conversation).collect::<std::collections::BTreeSet<_>>().len() > THREADS_MAX {
        return Err(Problem::field("/into", "at most 31 threads can be merged into another"));
    }
    // Each step counts once, so a retry finishes an interrupted merge.
    let key = hash([&b"merge"[..], &claim.0.to_le_bytes(), &from.0.to_le_bytes(), &into.0.to_le_bytes()]);
    let command = |key, act| host.seats.command(agent.tenant, SeatInput { seat: agent.seat, command: CommandId(key), act });
    if let Some(contact) = kept {
        let resume = hash([&key.to_le_bytes()[..], &known.to_le_bytes()]);
        done(command(resume, SeatAct::Take { conversation: into, contact }).await)?;
    }
    let surviving = claim_in(&desk, &agent, into).await?.ok_or_else(not_served)?;
    done(other.note_merged_from(into, from, key).await)?;
    done(own.note_merged_into(from, into, key).await)?;
    done(command(key, SeatAct::Close { claim, exit: Closing::MergedInto(surviving) }).await)?;
    Ok(StatusCode::NO_CONTENT)
}
