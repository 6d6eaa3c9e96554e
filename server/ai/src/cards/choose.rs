//! Which [`ActionCard`]s suit a conversation: its [`Situation`], its FAQ matches and the tenant's rules.

use super::rule::Rule;
use crate::beside::Helper;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::mind::Question;
use tidegate_ai::{Answerer, Answering, Audience, Finding};
use tidegate_answers::dialogue::Mode;
use tidegate_answers::faq::Action;
use tidegate_answers::signals::{Mood, Signals, Topic};
use tidegate_answers::text::{CHARS_MAX, plain};
use tidegate_channels::{Markup, render_markdown};
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use utoipa::ToSchema;

/// The customer's last messages, which conditions look at.
const RECENT: usize = 3;
/// A contact with more messages is not searched for anger, and so gets no sales offer.
const SEARCHED_MAX: usize = 200;
/// For FAQs that are still being learnt, or a slow embedding model.
const MATCH_WITHIN: Duration = Duration::from_secs(4);
const MOODS: [(Mood, &str); 3] = [(Mood::Pleased, "pleased"), (Mood::Unhappy, "unhappy"), (Mood::Angry, "angry")];

/// Something that an agent could do next.
#[derive(Serialize, ToSchema)]
pub(super) struct ActionCard {
    pub(super) id: String,
    title: String,
    pub(super) action: CardAction,
    reasons: Vec<CardReason>,
}

/// What a card does.
#[derive(Clone, PartialEq, Eq, Serialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum CardAction {
    Reply { text: String },
    Form { form: String },
    Tool { tool: String },
    Transfer { queue: String },
}

/// Why a card is shown.
#[derive(Serialize, ToSchema)]
pub(super) struct CardReason {
    pub(super) kind: CardReasonKind,
    /// What matched.
    pub(super) value: String,
}

/// A sure or a possible FAQ match, or a condition of a rule.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum CardReasonKind {
    Faq,
    Similar,
    Intent,
    Phrase,
    Signal,
    Attribute,
    Queue,
}

/// What is known of the open contact.
#[derive(Default)]
pub(super) struct Situation {
    /// Newest first.
    messages: Vec<String>,
    pub(super) plain: Vec<String>,
    pub(super) intents: Vec<String>,
    pub(super) signals: Vec<String>,
    pub(super) attributes: BTreeMap<String, String>,
    pub(super) queue: Option<String>,
    allows_sales: bool,
    /// What the desk shows as its suggested reply.
    drafted: Vec<CardAction>,
    from_faqs: Vec<ActionCard>,
}

impl Situation {
    /// From a whole transcript. Blocking.
    pub(super) fn of(items: &[TranscriptItem], queue: Option<String>, has_sales: bool) -> Self {
        let text = |item: &TranscriptItem| String::from_utf8_lossy(&item.body).into_owned();
        let contact =
            items.iter().rev().take_while(|item| !matches!(item.item, Item::Began { .. })).filter(|item| !item.is_erased());
        let messages: Vec<_> = contact.clone().filter(|item| item.item == Item::FromCustomer).take(RECENT).map(text).collect();
        let all: Vec<_> = contact
            .filter(|item| {
                matches!(item.item, Item::FromCustomer | Item::FileFromCustomer | Item::Annotated { kind: Annotation::Picture })
            })
            .collect();
        let profile =
            items.iter().rfind(|item| matches!(item.item, Item::Annotated { kind: Annotation::Profile }) && !item.is_erased());
        let mut signals = Vec::new();
        for found in messages.iter().map(|message| Signals::of(message)) {
            signals.extend(MOODS.iter().filter(|(mood, _)| *mood == found.mood).map(|(_, name)| (*name).to_owned()));
            signals.extend(found.topics.iter().map(|topic| topic.name().to_owned()));
        }
        Self {
            plain: messages.iter().map(|message| plain(message)).collect(),
            attributes: profile.map(|item| Profile::read(&text(item)).attributes).unwrap_or_default(),
            allows_sales: has_sales && all.len() <= SEARCHED_MAX && !all.into_iter().any(|item| needs_care(&text(item))),
            messages,
            signals,
            queue,
            ..Self::default()
        }
    }

    /// Adds what the tenant's FAQs find in time. No language model is asked.
    pub(super) async fn match_faqs(&mut self, helpers: &[Helper]) {
        let all = async {
            for helper in helpers {
                self.match_with(helper).await;
            }
        };
        let _in_time = tokio::time::timeout(MATCH_WITHIN, all).await;
    }

    async fn match_with(&mut self, helper: &Helper) {
        let Some(answerer) = helper.mind.answerer().await else { return };
        let answerer = Answerer { writer: None, ..answerer };
        for (age, text) in self.messages.iter().enumerate() {
            let answer = answerer.answer(Question { text: text.clone(), before: Vec::new() }, Audience::Customer).await;
            let (entries, is_sure) = match answer.unwrap_or_default().finding {
                Finding::Entry(entry) => (vec![entry], true),
                Finding::Choices(entries) if age == 0 => (entries, false),
                _ => continue,
            };
            for entry in entries {
                self.intents.extend(entry.found.intent.clone().filter(|_| is_sure));
                let action = match entry.action {
                    Some(Action::Tool(tool)) => CardAction::Tool { tool },
                    Some(Action::Form(form)) => CardAction::Form { form },
                    None if age > 0 || helper.modes.of(&entry.found) == Mode::Person => continue,
                    None => CardAction::Reply { text: render_markdown(&entry.found.text, Markup::Plain) },
                };
                if is_sure && matches!(action, CardAction::Reply { .. }) {
                    self.drafted.push(action);
                    continue;
                }
                let kind = if is_sure { CardReasonKind::Faq } else { CardReasonKind::Similar };
                let reasons = vec![CardReason { kind, value: entry.title.clone() }];
                self.from_faqs.push(ActionCard { id: format!("faq-{}", entry.key), title: entry.title, action, reasons });
            }
        }
    }

    /// All that suit it, those of rules first.
    pub(super) fn cards(self, rules: &[Arc<Rule>]) -> Vec<ActionCard> {
        let card = |rule: &Arc<Rule>| {
            let reasons = rule.reasons(&self).filter(|_| self.allows_sales || !rule.is_sales())?;
            Some(ActionCard { id: rule.id(), title: rule.settings.title.clone(), action: rule.action.clone(), reasons })
        };
        let mut cards: Vec<_> = rules.iter().filter_map(card).collect();
        let is_withheld =
            |card: &ActionCard| !self.allows_sales && rules.iter().any(|rule| rule.is_sales() && rule.action == card.action);
        cards.extend(self.from_faqs.into_iter().filter(|card| !is_withheld(card)));
        let own_queue = self.queue.map(|queue| CardAction::Transfer { queue });
        cards.retain(|card| !self.drafted.contains(&card.action) && own_queue.as_ref() != Some(&card.action));
        cards
    }
}

pub(super) fn signal_names() -> Vec<&'static str> {
    MOODS.iter().map(|(_, name)| *name).chain(Topic::ALL.map(Topic::name)).collect()
}

/// Signals come from the start of a text, so a long one is read in overlapping parts.
fn needs_care(text: &str) -> bool {
    let mut parts = text.char_indices().step_by(CHARS_MAX * 9 / 10).map(|(at, _)| Signals::of(&text[at..]));
    parts.any(|signals| signals.mood == Mood::Angry || signals.topics.iter().next().is_some())
}
