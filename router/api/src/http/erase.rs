//! Erasing somebody over HTTP: what he said, and what was said to him, is nobody's to read any more.
//!
//! ```text
//! POST /v1/tenants/{tenant}/customers/{customer}/erase          every conversation of a customer
//! POST /v1/tenants/{tenant}/conversations/{conversation}/erase  whoever speaks there, known or not
//! ```
//!
//! The audit has the act before it is done; it names the conversations and nothing that was said. It refuses to know keys and files: that
//! is the node's matter.

use super::audit::Details;
use super::errors::to_problem;
use super::idempotency::Answer;
use super::json::Fields;
use super::request::Sent;
use super::{Api, checks, customers, names, removals};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_feature::kinds;
use tidegate_feature::kinds::OnErase;
use tidegate_history::{CallSearch, Search, chat_sender, conversations_with_mail_from, list_calls};
use tidegate_http::Problem;
use tidegate_identity::Identity;
use tidegate_model::Timestamp;
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};
use tidegate_model::output::CustomerChange;
use tidegate_model::port::{BoxFuture, Ingress as _};
use tidegate_node::node::{Erased, NodeHandle, erase_conversation};
use tidegate_people::{Customer, ERASED_REASON, ErasurePlan, Error, Removal, announce};
use tidegate_store::keys::{EraseError, Whom, customer_of, is_record_key};
use utoipa::ToSchema;

/// Largest body here, in bytes.
const BODY_BYTES_MAX: usize = 1_024;
/// How long the response waits for the search entries to be removed.
const PURGE_WAIT: std::time::Duration = std::time::Duration::from_secs(10);
/// How long it waits for the search for the customer's e-mails in other conversations.
const SEARCH_WAIT: std::time::Duration = std::time::Duration::from_secs(10);
/// How many of a customer's newest contacts may have been open at an earlier erasure.
const LATE_CONTACTS_MAX: usize = 100;
/// Longer than a working history takes to store an entry.
const HISTORY_DELAY: std::time::Duration = std::time::Duration::from_millis(2_500);
/// Conversations that the audit's record names.
const NAMED: usize = 16;

/// What was erased.
#[derive(Serialize, ToSchema)]
pub struct Erasure {
    /// The erased conversations, each 32 hexadecimal digits. Their transcripts keep their items, without text.
    conversations: Vec<String>,
    /// Conversations linked by a verified identity or a campaign's row that were not erased; empty if `linked` was set.
    linked: Vec<String>,
    /// Other conversations that hold an e-mail from this customer or an answer to one of the erased chats, and chats whose replies
    /// were e-mailed to this customer's address. They are not erased, whatever `linked` says.
    wrote_in: Vec<String>,
    /// False if `wrote_in` may lack some, because the history is behind or cannot be read.
    wrote_in_complete: bool,
    /// How many rows of campaigns were erased, with their survey answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    campaign_rows: Option<usize>,
    /// Conversations that were not erased, because they may be somebody else's too: under a number or address that the customer
    /// had for only a part of their time, linked to one of those, or under the digits of their number at a provider that is not known.
    uncertain: Vec<String>,
    /// How many were removed of each kind: `conversations`, `customer_records` and `campaign_rows`.
    removed: BTreeMap<&'static str, usize>,
    /// What remains, by kind: the number of conversations in `linked`, `wrote_in` and `uncertain`, and 1 for a `block`.
    remaining: BTreeMap<&'static str, usize>,
    /// The kinds of record that may keep a keyed hash of the customer or the id of a conversation, and no text.
    kept_without_text: Vec<String>,
}

impl Erasure {
    /// What the audit's record says about it.
    pub fn audit_details(&self) -> Vec<(&'static str, String)> {
        let named = &self.conversations[..self.conversations.len().min(NAMED)];
        vec![("count", self.conversations.len().to_string()), ("conversations", named.join(" "))]
    }
}

pub(super) async fn erase_rows(api: &Api, tenant: TenantId, whose: &[Whom]) -> Result<Vec<Vec<ConversationId>>, Problem> {
    let Some(features) = api.inner.features.get() else { return Ok(Vec::new()) };
    let (mut customers, mut conversations) = (Vec::new(), Vec::new());
    for whom in whose {
        match *whom {
            Whom::Customer(id) => customers.push(id),
            Whom::Conversation(id) => conversations.push(id),
        }
    }
    features.erase(tenant, customers, conversations).await
}

/// A row links its customer to the conversations with all its addresses. They are erased or named like other linked ones.
async fn follow_rows(
    (api, tenant): (&Api, TenantId),
    conversations: Vec<ConversationId>,
    with_linked: bool,
    erased: &mut Erased,
) -> Result<(), Problem> {
    for id in conversations {
        if erased.conversations.contains(&id) || erased.left.contains(&id) {
            continue;
        }
        if with_linked {
            let more = erase_one_of(api.node(tenant), tenant, vec![Whom::Conversation(id)], true).await?;
            erased.conversations.extend(more.into_iter().flat_map(|more| more.conversations));
        } else if api.directory(tenant)?.find(&Identity::Conversation(id.0)).await.map_err(to_problem)?.is_some() {
            erased.left.push(id);
        }
    }
    Ok(())
}

/// POST the end of a customer.
pub(super) async fn customer(Path((tenant, customer)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    erase(sent, &tenant, Target::Customer(&customer), &format!("customers/{customer}")).await
}

/// POST the end of whoever speaks in a conversation.
pub(super) async fn conversation(Path((tenant, conversation)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    erase(sent, &tenant, Target::Conversation(&conversation), &format!("conversations/{conversation}")).await
}

/// Whom a path names.
#[derive(Clone, Copy)]
enum Target<'a> {
    Customer(&'a str),
    Conversation(&'a str),
}

/// Erases the one of `readings` that is stored, if any is.
async fn erase_one_of(
    node: &NodeHandle,
    tenant: TenantId,
    mut readings: Vec<Whom>,
    with_linked: bool,
) -> Result<Option<Erased>, Problem> {
    let mut stored = Vec::new();
    if readings.len() > 1 {
        node.catch_up(tenant).await.map_err(|error| Problem::of_port(&error))?;
        for whom in &readings {
            if let Whom::Customer(id) = *whom
                && node.has_customer_key(tenant, id).await.map_err(problem)?
            {
                stored.push(id);
            }
        }
    }
    if let Some(only) = customers::only(stored)? {
        readings = vec![Whom::Customer(only)];
    }
    // If this node has none of the keys, another may have.
    for whom in readings {
        match node.erase(tenant, whom, with_linked).await {
            Err(EraseError::Unknown) => {}
            erased => return erased.map(Some).map_err(problem),
        }
    }
    Ok(None)
}

fn problem(error: EraseError) -> Problem {
    to_problem(Error::Erase(error))
}

/// Every customer whom a path could mean.
async fn meant(
    api: &Api,
    tenant: TenantId,
    (target, form): (Target<'_>, Option<customers::Form>),
) -> Result<Vec<Customer>, Problem> {
    match target {
        Target::Customer(text) => customers::matches(api, tenant, text, form).await,
        Target::Conversation(text) => {
            let conversation = Identity::Conversation(checks::conversation(text)?.0);
            api.directory(tenant)?.find(&conversation).await.map(Vec::from_iter).map_err(to_problem)
        }
    }
}

/// The conversation whose id stands in place of a customer's, unless a customer has that text as their own id.
async fn conversation_named(api: &Api, tenant: TenantId, text: &str) -> Result<Option<ConversationId>, Problem> {
    let (Ok(directory), Ok(conversation), 32) = (api.directory(tenant), checks::conversation(text), text.len()) else {
        return Ok(None);
    };
    let is_known = directory.find(&Identity::Conversation(conversation.0)).await.map_err(to_problem)?.is_some();
    Ok((is_known && directory.find_written(text).await.map_err(to_problem)?.is_none()).then_some(conversation))
}

/// The ids under which the customer may have sent e-mails; none if they cannot be read. The erasure destroys the way to them.
async fn sender_ids(
    api: &Api,
    tenant: TenantId,
    path: (Target<'_>, Option<customers::Form>),
    with_linked: bool,
) -> Option<Vec<CustomerId>> {
    let (directory, mut ids) = (api.directory(tenant).ok()?, Vec::new());
    let found = meant(api, tenant, path).await.ok()?;
    for customer in &found {
        ids.extend(directory.customer_ids(customer, with_linked).await.ok()?);
    }
    // Somebody who has written only in other people's threads is no customer.
    if let (true, (Target::Customer(text), form)) = (found.is_empty(), path) {
        ids = customers::readings(tenant, text, form).ok()?;
        let dialled = Identity::dialled(text).filter(|_| form.is_none_or(|form| form == customers::Form::Own));
        ids.extend(dialled.map(|number| number.customer_id(tenant)));
    }
    ids.sort_unstable();
    ids.dedup();
    Some(ids)
}

/// Whether links from the customer's conversations may lead to another holder of an address.
async fn has_doubtful_links(api: &Api, tenant: TenantId, path: (Target<'_>, Option<customers::Form>)) -> Result<bool, Problem> {
    let Ok(directory) = api.directory(tenant) else { return Ok(false) };
    let mut is_doubtful = false;
    for customer in meant(api, tenant, path).await? {
        is_doubtful |= directory.sources(&customer).await.map_err(to_problem)?.has_doubtful_links();
    }
    Ok(is_doubtful)
}

/// The conversations that still hold e-mail of these senders or an answer to these chats, and whether that is all of them.
async fn wrote_in(
    api: &Api,
    tenant: TenantId,
    senders: Option<Vec<CustomerId>>,
    chats: &[ConversationId],
) -> (Vec<ConversationId>, bool) {
    let Some(mut senders) = senders else { return (Vec::new(), false) };
    senders.extend(chats.iter().copied().map(chat_sender));
    let search = api.read_history(tenant, move |history| conversations_with_mail_from(history, tenant, &senders));
    let found = tokio::time::timeout(SEARCH_WAIT, search).await.ok().and_then(Result::ok);
    found.map(|(conversations, is_complete)| (Vec::from_iter(conversations), is_complete)).unwrap_or_default()
}

/// Erases what agents have written to these customers since an earlier erasure. Its key names no customer, so only the history leads to it.
async fn erase_late_replies(api: &Api, tenant: TenantId, whose: &[Whom]) -> Result<Vec<ConversationId>, Problem> {
    let customers: Vec<_> = whose.iter().filter_map(|whom| if let Whom::Customer(id) = whom { Some(*id) } else { None }).collect();
    let Some(keys) = api.node(tenant).keys().cloned().filter(|_| !customers.is_empty()) else { return Ok(Vec::new()) };
    let search = api.read_history(tenant, move |history| {
        let mut search = Search::default();
        search.among = Some((customers, Vec::new()));
        search.max = LATE_CONTACTS_MAX;
        let found = history.search(tenant, &search)?.0.into_iter().map(|found| found.contact.conversation);
        Ok(found.filter(|id| customer_of(&keys, tenant, *id) == Ok(Some(CustomerId::NONE))).collect::<BTreeSet<_>>())
    });
    let mut erased = Vec::new();
    for conversation in tokio::time::timeout(SEARCH_WAIT, search).await.ok().and_then(Result::ok).unwrap_or_default() {
        erased.extend(erase_conversation(api.node(tenant), tenant, conversation).await.map_err(problem)?);
    }
    Ok(erased)
}

/// The customer whom a path names, if the directory must erase them: they have a record or an address, or their contacts are to end.
async fn in_directory(
    api: &Api,
    tenant: TenantId,
    path: (Target<'_>, Option<customers::Form>),
    ends_contacts: bool,
) -> Result<Option<Customer>, Problem> {
    let directory = match api.directory(tenant) {
        Err(_) if !ends_contacts => return Ok(None),
        directory => directory?,
    };
    let mut found = meant(api, tenant, path).await?;
    let mut is_needed = ends_contacts || matches!(path.0, Target::Customer(text) if customers::is_address(text));
    for customer in &found {
        is_needed |=
            customer.is_saved() || customers::has_number(customer) || directory.has_predecessor(customer).map_err(to_problem)?;
    }
    if !is_needed {
        return Ok(None);
    }
    if found.len() > 1 { Err(customers::ambiguous()) } else { Ok(found.pop()) }
}

/// Lets the history store the customer's newest call records, whose times it can read only while the key exists.
async fn store_call_records(
    api: &Api,
    tenant: TenantId,
    path: (Target<'_>, Option<customers::Form>),
    plan: Option<&ErasurePlan>,
    ends_contacts: bool,
) -> Option<()> {
    let directory = api.directory(tenant).ok()?;
    let customer = meant(api, tenant, path).await.ok()?.pop()?;
    let plan = match plan {
        Some(plan) => plan,
        None => &directory.plan_erasure(&customer).await.ok()?,
    };
    let conversations = directory.prepare_erasure(&customer, plan, ends_contacts).await.ok()?;
    let history = api.history().cloned()?;
    let since = std::time::UNIX_EPOCH.elapsed().ok()?.saturating_sub(HISTORY_DELAY);
    let from = Some(Timestamp(u64::try_from(since.as_millis()).ok()?));
    let has_new = tokio::task::spawn_blocking(move || {
        history.catch_up();
        conversations.into_iter().any(|id| {
            let search = CallSearch { from, conversation: Some(id), max: 1, compared_max: 1, ..CallSearch::default() };
            list_calls(&history, tenant, &search).is_ok_and(|(calls, _)| !calls.is_empty())
        })
    });
    if tokio::time::timeout(HISTORY_DELAY, has_new).await.ok()?.ok()? && api.node(tenant).cluster().is_some() {
        // The other nodes may have histories of their own.
        tokio::time::sleep(HISTORY_DELAY).await;
    }
    Some(())
}

async fn erase(sent: Sent, tenant: &str, target: Target<'_>, path: &str) -> Result<Response, Problem> {
    let (id, ready) = sent.json_at(tenant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(&ready.body)?;
    let with_linked = fields.flag("linked")?.unwrap_or(false);
    let ends_contacts = fields.flag("cancel_contacts")?;
    let form = match target {
        Target::Customer(_) => {
            fields.word(customers::FORM, &customers::FORMS.map(|(word, form)| (word, Some(form))), Some(None))?
        }
        Target::Conversation(_) => None,
    };
    let request = Request { target, form, readings: readings(id, target, form)?, with_linked, ends_contacts };
    fields.end()?;
    request.check(&ready.api, id)?;
    let mut details = Vec::new();
    let act = async {
        let erasure = request.carry_out(&ready.api, id).await?;
        details = erasure.audit_details();
        Ok(Answer::of(StatusCode::OK, &erasure))
    };
    let mut response = ready.once(&format!("{tenant}/{path}/erase"), act).await?;
    response.extensions_mut().insert(Details(details));
    Ok(response)
}

/// Whom to erase.
pub enum Subject {
    /// By Tidegate's id.
    Id(Whom),
    /// By a number, an address or the tenant's own id.
    Named(String),
}

/// Erases somebody as the routes do. The caller audits it.
pub fn erase_customer(api: &Api, tenant: TenantId, subject: Subject, with_linked: bool) -> BoxFuture<Result<Erasure, Problem>> {
    let api = api.clone();
    Box::pin(async move {
        let (target, form) = match &subject {
            Subject::Id(Whom::Customer(id)) => (Target::Customer(&format!("{:016x}", id.0)), Some(customers::Form::Hex)),
            Subject::Id(Whom::Conversation(id)) => (Target::Conversation(&format!("{:032x}", id.0)), None),
            Subject::Named(name) => (Target::Customer(name), Some(customers::Form::Own)),
        };
        let request = Request { target, form, readings: readings(tenant, target, form)?, with_linked, ends_contacts: None };
        request.check(&api, tenant)?;
        request.carry_out(&api, tenant).await
    })
}

/// Everybody whom a path could mean.
fn readings(tenant: TenantId, target: Target<'_>, form: Option<customers::Form>) -> Result<Vec<Whom>, Problem> {
    Ok(match target {
        Target::Customer(text) => customers::readings(tenant, text, form)?.into_iter().map(Whom::Customer).collect(),
        Target::Conversation(text) => vec![Whom::Conversation(checks::conversation(text)?)],
    })
}

/// An erasure that was asked for.
struct Request<'a> {
    target: Target<'a>,
    form: Option<customers::Form>,
    readings: Vec<Whom>,
    with_linked: bool,
    /// By default, only a saved customer's contacts end.
    ends_contacts: Option<bool>,
}

impl Request<'_> {
    fn check(&self, api: &Api, tenant: TenantId) -> Result<(), Problem> {
        if self.readings.iter().any(|whom| matches!(whom, Whom::Conversation(id) if is_record_key(*id))) {
            return Err(problem(EraseError::Unknown));
        }
        if api.node(tenant).keys().is_none() {
            let detail = "this node stores messages unencrypted; they are deleted only when old log segments expire";
            return Err(Problem::of("no-keys", detail));
        }
        super::moves::check_not_moving(api, tenant)
    }

    async fn carry_out(self, api: &Api, id: TenantId) -> Result<Erasure, Problem> {
        let Self { mut target, form, mut readings, with_linked: asks_linked, ends_contacts } = self;
        let node = api.node(id);
        let (Target::Conversation(text) | Target::Customer(text)) = target;
        let mut named = checks::conversation(text).ok();
        if let Target::Customer(_) = target {
            named = if form.is_none() { conversation_named(api, id, text).await? } else { None };
        }
        if let Some(conversation) = named {
            target = Target::Conversation(text);
            readings = vec![Whom::Conversation(conversation)];
        }
        let mut customer = in_directory(api, id, (target, form), ends_contacts == Some(true)).await?;
        let mut plan = None;
        if let Some(customer) = &customer {
            plan = Some(api.directory(id)?.plan_erasure(customer).await.map_err(to_problem)?);
        }
        // A conversation that may be an earlier holder's goes alone, because it does not name the present one.
        let mut alone = None;
        if let (Some(conversation), Some(customer), Some(plan)) = (named, &customer, &plan) {
            let is_doubtful = api.directory(id)?.may_be_anothers(customer, plan, conversation).await.map_err(to_problem)?;
            alone = is_doubtful.then_some(conversation);
        }
        if alone.is_some() {
            customer = None;
            plan = None;
            readings.clear();
        }
        plan.iter_mut().filter(|_| asks_linked).for_each(ErasurePlan::include_verified);
        let shared_rows: Vec<_> = plan.iter().flat_map(ErasurePlan::shared_rows).collect();
        // The proof of an address that has changed hands links its holders to each other.
        let follows_links = shared_rows.is_empty() && alone.is_none() && !has_doubtful_links(api, id, (target, form)).await?;
        let with_linked = asks_linked && follows_links;
        let senders = if alone.is_some() { Some(Vec::new()) } else { sender_ids(api, id, (target, form), with_linked).await };
        let cancels =
            (customer.is_some() || alone.is_some()) && ends_contacts.unwrap_or(customer.as_ref().is_some_and(Customer::is_saved));
        let records = customer.as_ref().map(Customer::record_ids).unwrap_or_default();
        let mut customer_records = records.len();
        let is_blocked = customer.as_ref().is_some_and(Customer::is_blocked);
        if cancels {
            names::keep_reason(api, id, ERASED_REASON).await?;
        }
        // First, so that nothing more is dialled, and because the keys are the way to the customer's other ids.
        let own = senders.iter().flatten().filter(|id| plan.iter().all(|plan| !plan.shares(**id)));
        let mut whose: Vec<_> = own.copied().map(Whom::Customer).collect();
        whose.extend(readings.iter().filter(|_| shared_rows.is_empty()));
        let mut rows = Vec::new();
        for shared in shared_rows {
            // Their conversations are in the plan.
            rows.extend(vec![Vec::new(); removals::in_features(api, id, shared.clone()).await?]);
            api.people().note_removal(id, &shared).await;
        }
        rows.extend(erase_rows(api, id, &whose).await?);
        let _erased_anyway = store_call_records(api, id, (target, form), plan.as_ref(), cancels && alone.is_none()).await;
        let mut erased = match customer.zip(plan.as_ref()) {
            Some((customer, plan)) => {
                let directory = api.directory(id)?;
                match directory.erase(&customer, plan, with_linked, cancels).await {
                    Err(Error::Erase(EraseError::Unknown)) => None,
                    erased => Some(erased.map_err(to_problem)?),
                }
            }
            None if alone.is_some() => {
                let conversations = api.directory(id)?.erase_exactly(alone.as_slice(), &[], cancels).await.map_err(to_problem)?;
                (!conversations.is_empty()).then_some(Erased { conversations, left: Vec::new() })
            }
            None => erase_one_of(node, id, readings, with_linked).await?,
        };
        let late = erase_late_replies(api, id, &whose).await?;
        if !late.is_empty() {
            erased.get_or_insert_with(|| Erased { conversations: Vec::new(), left: Vec::new() }).conversations.extend(late);
        }
        if let Some(erased) = &erased {
            whose.extend(erased.conversations.iter().copied().map(Whom::Conversation));
            rows.extend(erase_rows(api, id, &whose).await?);
        }
        let campaign_rows = Some(rows.len()).filter(|count| *count > 0);
        if campaign_rows.is_some() {
            let erased = erased.get_or_insert_with(|| Erased { conversations: Vec::new(), left: Vec::new() });
            let mut reached = rows.concat();
            reached.retain(|conversation| plan.iter().all(|plan| !plan.spares(*conversation)));
            follow_rows((api, id), reached, with_linked, erased).await?;
        }
        let mut chats = erased.as_ref().map(|erased| erased.conversations.clone()).unwrap_or_default();
        if let Ok(directory) = api.directory(id) {
            customer_records += directory.erase_records_of(&chats).await.map_err(to_problem)?;
        }
        // A node that never had the key is not told of its end, but may have the name.
        chats.iter().for_each(|conversation| node.introduce(id, *conversation, ""));
        if let (None, Target::Conversation(text)) = (&erased, target) {
            chats.push(checks::conversation(text)?);
        }
        if let Some(history) = api.history().filter(|_| erased.is_some()).cloned() {
            // If the database is down or slow, the node goes on with it by itself.
            let _later = tokio::time::timeout(PURGE_WAIT, tokio::task::spawn_blocking(move || history.purge_erased())).await;
        }
        let (mut others, wrote_in_complete) = wrote_in(api, id, senders, &chats).await;
        others.retain(|other| plan.iter().all(|plan| !plan.spares(*other)));
        let mut uncertain = plan.as_ref().map(|plan| plan.uncertain().to_vec()).unwrap_or_default();
        if let Some(erased) = erased.as_mut().filter(|_| !follows_links) {
            uncertain.extend(erased.left.drain(..).filter(|linked| plan.iter().all(|plan| !plan.spares(*linked))));
        }
        if erased.is_none() && others.is_empty() && uncertain.is_empty() {
            return Err(problem(EraseError::Unknown));
        }
        let erased = erased.unwrap_or_else(|| Erased { conversations: Vec::new(), left: Vec::new() });
        others.retain(|other| !erased.conversations.contains(other));
        uncertain.retain(|other| !erased.conversations.contains(other));
        let removed =
            [("conversations", erased.conversations.len()), ("customer_records", customer_records), ("campaign_rows", rows.len())];
        let remaining = [
            ("linked", erased.left.len()),
            ("wrote_in", others.len()),
            ("uncertain", uncertain.len()),
            ("block", is_blocked.into()),
        ];
        let kept = kinds::ALL.iter().filter(|kind| matches!(kind.on_erase, OnErase::KeptAsHash | OnErase::KeptAsIds));
        let customers = whose.iter().filter_map(|whom| if let Whom::Customer(id) = whom { Some(id.0) } else { None }).collect();
        let conversations = erased.conversations.iter().map(|id| id.0).collect();
        let gone: Vec<_> = records.iter().map(|record| (CustomerId(*record), ConversationId::NONE)).collect();
        api.people().note_removal(id, &Removal::Erasure { customers, conversations, records, cancels }).await;
        let gone = gone.into_iter().chain(erased.conversations.iter().map(|conversation| (CustomerId::NONE, *conversation)));
        for (customer, conversation) in gone.collect::<Vec<_>>() {
            announce(node, id, CustomerChange::Erased, customer, conversation).await;
        }
        api.people().scrub_records().await;
        let named_all = |ids: &[ConversationId]| ids.iter().map(|id| format!("{:032x}", id.0)).collect::<Vec<_>>();
        Ok(Erasure {
            conversations: named_all(&erased.conversations),
            linked: named_all(&erased.left),
            wrote_in: named_all(&others),
            wrote_in_complete,
            campaign_rows,
            uncertain: named_all(&uncertain),
            removed: removed.into(),
            remaining: remaining.into_iter().filter(|(_, count)| *count > 0).collect(),
            kept_without_text: kept.map(|kind| kind.name.to_lowercase()).collect(),
        })
    }
}
