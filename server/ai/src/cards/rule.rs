//! [`Rule`]: a tenant's own card, its settings and its conditions.

use super::choose::{CardAction, CardReason, CardReasonKind as Kind, Situation, signal_names};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_answers::text::phrases::Phrases;
use tidegate_channels::channel::Check;
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_services::unknown;

const VALUES_MAX: usize = 64;
const LINE_CHARS_MAX: usize = 200;

/// A card that the desk suggests. Every condition that is given must hold; within a list, one value is enough.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CardSettings {
    /// Its name, under which its record is kept: letters, digits, _ and -.
    pub name: String,
    /// What agents read on it.
    pub(super) title: String,
    /// A reply to draft. A card has exactly one of `reply`, `form`, `tool` and `transfer`.
    reply: Option<String>,
    /// A guided form to start.
    form: Option<String>,
    /// A tool to use.
    tool: Option<String>,
    /// A queue to transfer to.
    transfer: Option<String>,
    /// Whether it is a sales offer, which is withheld after anger or a sensitive topic.
    #[serde(default)]
    sales: bool,
    /// Intents of FAQ entries that answer one of the customer's last three messages.
    #[serde(default)]
    intents: Vec<String>,
    /// Phrases in one of those messages, written as in review rules.
    #[serde(default)]
    phrases: Vec<String>,
    /// Moods or sensitive topics in one of those messages, such as `pleased`, `unhappy`, `angry` or `legal`.
    #[serde(default)]
    signals: Vec<String>,
    /// Values that the customer's profile must all have.
    #[serde(default)]
    attributes: BTreeMap<String, String>,
    /// The contact's queue.
    #[serde(default)]
    queues: Vec<String>,
}

/// Checked settings.
pub struct Rule {
    /// As they were given.
    pub settings: CardSettings,
    pub(super) action: CardAction,
    phrases: Phrases,
}

impl Rule {
    /// An error has its key.
    pub fn new(settings: &CardSettings) -> Result<Arc<Self>, (&'static str, String)> {
        let CardSettings { name, title, reply, form, tool, transfer, intents, phrases, signals, attributes, queues, .. } = settings;
        if !(1..=NAME_BYTES_MAX).contains(&name.len())
            || !name.chars().all(|letter| letter.is_alphanumeric() || "_-".contains(letter))
        {
            return Err(("name", format!("must be 1 to {NAME_BYTES_MAX} bytes of letters, digits, _ and -")));
        }
        let action = match (reply.clone(), form.clone(), tool.clone(), transfer.clone()) {
            (Some(text), None, None, None) => CardAction::Reply { text },
            (None, Some(form), None, None) => CardAction::Form { form },
            (None, None, Some(tool), None) => CardAction::Tool { tool },
            (None, None, None, Some(queue)) => CardAction::Transfer { queue },
            _ => return Err(("reply", "give exactly one of reply, form, tool and transfer".to_owned())),
        };
        if reply.as_ref().is_some_and(|text| text.trim().is_empty() || text.len() > BODY_BYTES_MAX) {
            return Err(("reply", format!("must be a text of 1 to {BODY_BYTES_MAX} bytes")));
        }
        let (keys, values): (Vec<_>, Vec<_>) = attributes.clone().into_iter().unzip();
        let lines: [(&'static str, &[String]); 10] = [
            ("title", std::slice::from_ref(title)),
            ("form", form.as_slice()),
            ("tool", tool.as_slice()),
            ("transfer", transfer.as_slice()),
            ("intents", intents.as_slice()),
            ("phrases", phrases.as_slice()),
            ("signals", signals.as_slice()),
            ("queues", queues.as_slice()),
            ("attributes", keys.as_slice()),
            ("attributes", values.as_slice()),
        ];
        for (key, lines) in lines {
            if lines.len() > VALUES_MAX {
                return Err((key, format!("must have at most {VALUES_MAX} values")));
            }
            if lines
                .iter()
                .any(|line| line.trim().is_empty() || line.chars().count() > LINE_CHARS_MAX || line.contains(char::is_control))
            {
                return Err((key, format!("a value must be one line of 1 to {LINE_CHARS_MAX} characters")));
            }
        }
        let known = signal_names();
        if let Some(wrong) = signals.iter().find(|signal| !known.contains(&signal.as_str())) {
            return Err(("signals", unknown(wrong, &known)));
        }
        if [intents, phrases, signals, queues, &keys].iter().all(|list| list.is_empty()) {
            return Err(("phrases", "give at least one of intents, phrases, signals, attributes and queues".to_owned()));
        }
        let phrases =
            Phrases::new(phrases.iter().map(|phrase| (0, phrase.as_str()))).map_err(|error| ("phrases", error.to_string()))?;
        Ok(Arc::new(Self { settings: settings.clone(), action, phrases }))
    }

    /// Also checks its queues, if the policy is known.
    pub fn check(settings: &CardSettings, check: &mut Check<'_>) -> Option<Arc<Self>> {
        let rule = Self::new(settings).map_err(|(key, problem)| check.error(key, problem)).ok()?;
        if let Some(policy) = check.policy {
            let known: Vec<_> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
            for (key, queues) in [("transfer", settings.transfer.as_slice()), ("queues", settings.queues.as_slice())] {
                if let Some(wrong) = queues.iter().find(|queue| !known.contains(&queue.as_str())) {
                    check.error(key, unknown(wrong, &known));
                }
            }
        }
        Some(rule)
    }

    pub(super) fn id(&self) -> String {
        format!("rule-{}", self.settings.name)
    }

    pub(super) fn is_sales(&self) -> bool {
        self.settings.sales
    }

    /// How each condition is met; none if one is not.
    pub(super) fn reasons(&self, now: &Situation) -> Option<Vec<CardReason>> {
        let (settings, mut reasons) = (&self.settings, Vec::new());
        if !settings.phrases.is_empty() {
            let mut value = None;
            for text in &now.plain {
                self.phrases.each(text, |found| value = text.get(found.start..found.end).map(str::to_owned));
            }
            reasons.push(CardReason { kind: Kind::Phrase, value: value? });
        }
        for (kind, wanted, present) in [
            (Kind::Intent, &settings.intents, now.intents.as_slice()),
            (Kind::Signal, &settings.signals, now.signals.as_slice()),
            (Kind::Queue, &settings.queues, now.queue.as_slice()),
        ] {
            if !wanted.is_empty() {
                reasons.push(CardReason { kind, value: wanted.iter().find(|one| present.contains(one))?.clone() });
            }
        }
        for (key, value) in &settings.attributes {
            now.attributes.get(key).filter(|own| *own == value)?;
            reasons.push(CardReason { kind: Kind::Attribute, value: format!("{key} = {value}") });
        }
        Some(reasons)
    }
}
