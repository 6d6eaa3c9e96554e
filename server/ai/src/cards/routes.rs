//! The routes of cards.

use super::Cards;
use super::choose::{ActionCard, CardAction, Situation};
use super::record::{CardCounts, Sample, Slot, Verdict};
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_core::tenant::OwnerRole;
use tidegate_feature::{Access, Reply, Request, Route, RouteGroup, path_parameter};
use tidegate_http::Problem;
use tidegate_http::schema::{any_text, decimal, pattern};
use tidegate_model::port::Ingress;
use tidegate_model::{ConversationId, Millis, QueueName, TenantId};
use tidegate_router::auth::Permission;
use tidegate_tools::ToolText;
use utoipa::ToSchema;

const CARDS_MAX: usize = 3;
/// How long the list of records looks for new outcomes first.
const REFRESH_WITHIN: Duration = Duration::from_secs(2);

/// What an agent could do next.
#[derive(Serialize, ToSchema)]
struct ActionCardList {
    /// Whether the tenant has rules or FAQs for cards to come from.
    in_use: bool,
    /// The open contact, in decimal.
    contact: String,
    /// At most three, the best first.
    cards: Vec<ActionCard>,
    /// The titles of all forms, by name.
    forms: BTreeMap<String, ToolText>,
    /// The titles of all tools, by name.
    tools: BTreeMap<String, ToolText>,
}

/// What became of an agent's verdict.
#[derive(Serialize, ToSchema)]
struct CardReceipt {
    /// False if the contact is outside the sample, the agent was not shown the card, or it has another verdict.
    recorded: bool,
}

/// All rules, and the FAQ entries that were shown as cards, the best first.
#[derive(Serialize, ToSchema)]
struct CardRecordList {
    cards: Vec<CardRecord>,
}

/// How one card has done.
#[derive(Serialize, ToSchema)]
struct CardRecord {
    /// `rule-` and a rule's name, or `faq-` and a key.
    id: String,
    title: String,
    /// Whether a rule is never shown, because its form, tool or queue does not exist.
    broken: bool,
    counts: CardCounts,
}

pub(super) fn all() -> RouteGroup<Cards> {
    let suggest = |cards: Arc<Cards>, request: Request| async move { Reply::json(&cards.suggest(&request).await?) };
    let records = |cards: Arc<Cards>, request: Request| async move { Reply::json(&cards.records(request.tenant).await?) };
    let routes = [
        Route::new("GET", "/v1/tenants/{tenant}/conversations/{conversation}/cards", Access::Desk, suggest)
            .named("cards", "suggestCards", "Suggest what to do next in a conversation")
            .query("except", any_text(), "The cards that the agent has used or dismissed, separated by commas.")
            .described(|operation| {
                operation.says("Each card counts as shown, once for the contact.").answers::<ActionCardList>(200, "The cards.")
            }),
        note(Verdict::Used, "/v1/tenants/{tenant}/cards/{card}/contacts/{contact}/used")
            .named("cards", "noteCardUsed", "Record that a card was used")
            .audited("card.use"),
        note(Verdict::Dismissed, "/v1/tenants/{tenant}/cards/{card}/contacts/{contact}/dismissed")
            .named("cards", "noteCardDismissed", "Record that a card was dismissed")
            .audited("card.dismiss"),
        Route::new("GET", "/v1/tenants/{tenant}/cards", Access::Permission(Permission::ReadWebhooks), records)
            .named("cards", "listCardRecords", "List how each card has done")
            .lists("cards")
            .described(|operation| operation.answers::<CardRecordList>(200, "The complete list.")),
    ];
    RouteGroup::new(routes.map(|route| route.body_bytes_max(1 << 10)))
        .with_tag("cards", "Next-best action at the desk. Rules are declared as resources of the kind `card`.")
        .path_parameters(|name| match name {
            "conversation" => (pattern("^[0-9a-fA-F]{1,32}$"), "The conversation id."),
            "contact" => (pattern(decimal(u64::MAX)), "The contact in which the card was shown."),
            "card" => (any_text(), "The card's id."),
            other => path_parameter(other),
        })
}

fn note(verdict: Verdict, path: &'static str) -> Route<Cards> {
    let note = move |cards: Arc<Cards>, request: Request| async move { Reply::json(&cards.note(&request, verdict).await?) };
    Route::new("POST", path, Access::Desk, note).described(|operation| operation.answers::<CardReceipt>(200, "Whether it counts."))
}

impl Cards {
    async fn suggest(&self, request: &Request) -> Result<ActionCardList, Problem> {
        let seat = request.seat.unwrap_or_default();
        let tenant = request.tenant;
        let id = u128::from_str_radix(request.parameter("conversation").unwrap_or_default(), 16);
        let conversation =
            ConversationId(id.map_err(|_| Problem::parameter("conversation", "must be 1 to 32 hexadecimal digits"))?);
        self.cells.catch_up(tenant).await.map_err(|_| busy())?;
        let held = self.cells.of(tenant).query(tenant, move |machine| {
            let view = machine.conversation(conversation)?;
            let contact = view.contact.filter(|contact| contact.seat == seat && matches!(contact.role, OwnerRole::InService))?;
            Some((contact.contact.0, contact.queue, view.n, queues_of(machine)))
        });
        let not_held = || Problem::of("forbidden", "the agent does not hold this conversation");
        let (contact, queue, n, queues) = held.await.map_err(|_| busy())?.ok_or_else(not_held)?;
        let (rules, helpers) = (self.rules_of(tenant), self.beside.helpers(tenant).unwrap_or_default());
        let in_use = !rules.is_empty() || helpers.iter().any(|helper| helper.name.is_some());
        let mut cards = Vec::new();
        if in_use {
            let items = self.transcript(tenant, conversation, 0).await.map_err(|_| busy())?;
            let queue = queues.iter().find(|name| QueueName::of(name) == queue).cloned();
            let has_sales = rules.iter().any(|rule| rule.is_sales());
            let read = tokio::task::spawn_blocking(move || Situation::of(&items, queue, has_sales));
            let mut situation = read.await.map_err(|_| Problem::internal("the conversation could not be read"))?;
            situation.match_faqs(&helpers).await;
            cards = situation.cards(&rules);
            cards.retain(|card| self.is_possible(tenant, &card.action, &queues));
            self.keep_best(tenant, contact, request.parameter("except").unwrap_or_default(), &mut cards).await;
        }
        if !cards.is_empty() {
            let (ids, first_shown_ms) = (cards.iter().map(|card| card.id.clone()).collect::<Vec<_>>(), self.documents.now_ms());
            let sample =
                Sample { contact, first_shown_ms, follow: Some((conversation, n)), seat: Some(seat.0), ..Sample::default() };
            let is_stored = self.change(tenant, contact, move |slot| slot.show(&sample, &ids)).await;
            self.suggested.fetch_add(1, Ordering::Relaxed);
            self.unrecorded
                .fetch_add(u64::from(!is_stored || self.slot(tenant, contact).sample(contact).is_none()), Ordering::Relaxed);
        }
        let tools = self.tools.list(tenant).iter().map(|tool| (tool.settings.name.clone(), tool.settings.title.clone())).collect();
        let mut forms = BTreeMap::new();
        for form in self.forms.of(tenant).iter() {
            forms.insert(
                form.name().to_owned(),
                ToolText { en: form.title().get(false).to_owned(), zh: form.title().get(true).to_owned() },
            );
        }
        Ok(ActionCardList { in_use, contact: contact.to_string(), cards, forms, tools })
    }

    /// Leaves one card for each action, and none for an action that the agent has dealt with.
    async fn keep_best(&self, tenant: TenantId, contact: u64, except: &str, cards: &mut Vec<ActionCard>) {
        let tally = self.tally(tenant).await;
        let verdicts = self.slot(tenant, contact).sample(contact).map(|sample| sample.cards.clone()).unwrap_or_default();
        let is_done =
            |id: &str| except.split(',').any(|one| one == id) || verdicts.get(id).is_some_and(|one| *one != Verdict::Shown);
        let mut taken: Vec<_> = cards.iter().filter(|card| is_done(&card.id)).map(|card| card.action.clone()).collect();
        let score =
            |card: &ActionCard| tally.get(&card.id).copied().unwrap_or_default().without(verdicts.contains_key(&card.id)).score();
        cards.sort_by(|a, b| score(b).total_cmp(&score(a)));
        cards.retain(|card| {
            let is_new = !taken.contains(&card.action);
            taken.push(card.action.clone());
            is_new
        });
        cards.truncate(CARDS_MAX);
    }

    fn is_possible(&self, tenant: TenantId, action: &CardAction, queues: &[String]) -> bool {
        match action {
            CardAction::Reply { .. } => true,
            CardAction::Form { form } => self.forms.of(tenant).get(form).is_some(),
            CardAction::Tool { tool } => self.tools.get(tenant, tool).is_some(),
            CardAction::Transfer { queue } => queues.contains(queue),
        }
    }

    /// The agent need not hold the conversation any more: the card may have transferred it.
    async fn note(&self, request: &Request, verdict: Verdict) -> Result<CardReceipt, Problem> {
        let seat = request.seat.unwrap_or_default();
        let digits = request.parameter("contact").unwrap_or_default();
        let contact = digits.parse::<u64>().ok().filter(|_| !digits.starts_with(['0', '+']));
        let contact = contact.ok_or_else(|| Problem::parameter("contact", "must be a decimal number"))?;
        let card = request.parameter("card").unwrap_or_default().to_owned();
        let apply = move |slot: &mut Slot| {
            let own = slot.sample(contact).filter(|sample| sample.seat == Some(seat.0))?.cards.get_mut(&card)?;
            if *own == Verdict::Shown {
                *own = verdict;
            }
            Some(*own)
        };
        let recorded = apply(&mut self.slot(request.tenant, contact)) == Some(verdict);
        let is_stored = self.change(request.tenant, contact, move |slot| _ = apply(slot)).await;
        is_stored.then_some(CardReceipt { recorded }).ok_or_else(busy)
    }

    async fn records(&self, tenant: TenantId) -> Result<CardRecordList, Problem> {
        let queues = self.cells.of(tenant).query(tenant, queues_of).await.map_err(|_| busy())?;
        self.follow(tenant, REFRESH_WITHIN).await;
        let (mut tally, mut cards) = (Arc::unwrap_or_clone(self.tally(tenant).await), Vec::new());
        for rule in self.rules_of(tenant) {
            let (counts, broken) = (tally.remove(&rule.id()).unwrap_or_default(), !self.is_possible(tenant, &rule.action, &queues));
            cards.push(CardRecord { id: rule.id(), title: rule.settings.title.clone(), broken, counts });
        }
        let helpers = self.beside.helpers(tenant).filter(|_| !tally.is_empty()).unwrap_or_default();
        for helper in helpers.iter() {
            let Some(faqs) = helper.mind.faqs().await else { continue };
            for entry in faqs.entries() {
                let found = tally.remove_entry(&format!("faq-{:016x}", entry.key()));
                cards.extend(found.map(|(id, counts)| CardRecord { id, title: entry.title().to_owned(), broken: false, counts }));
            }
        }
        cards.sort_by(|a, b| b.counts.score().total_cmp(&a.counts.score()));
        Ok(CardRecordList { cards })
    }
}

fn queues_of(machine: &Tenant) -> Vec<String> {
    machine.policy().into_iter().flat_map(|policy| &policy.queues).map(|queue| queue.name.clone()).collect()
}

fn busy() -> Problem {
    Problem::of("busy", "cards are unavailable at present; try again").after(Millis(1_000))
}
