//! Topics that a person takes, whatever a machine could say: a stolen card, a threat of court, a threat to oneself.
//!
//! Phrases by topic stand in `lexicon/topics.txt`. A message may touch several. It refuses to know who is the right person.

use super::lexicon::Lexicon;
use crate::text::phrases::Found;
use std::sync::OnceLock;

/// What stands before a reference number.
const REFERENCE_LABELS: [&str; 9] = ["号", "单", "码", "#", "order", "number", "number is", "no.", "ref"];

/// A sensitive topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Topic {
    /// Money or an account in strange hands.
    AccountSecurity,
    /// A complaint to an authority.
    Regulator,
    /// Lawyers and courts.
    Legal,
    /// Newspapers and the public.
    Press,
    /// A danger to oneself.
    SelfHarm,
    /// A danger to others, or from things.
    Danger,
    /// A body in trouble.
    Health,
    /// A child that paid.
    Minor,
}

impl Topic {
    /// Every topic, in the order of their urgency's opposite: as declared.
    pub const ALL: [Self; 8] =
        [Self::AccountSecurity, Self::Regulator, Self::Legal, Self::Press, Self::SelfHarm, Self::Danger, Self::Health, Self::Minor];

    /// Its name in files and JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::AccountSecurity => "account_security",
            Self::Regulator => "regulator",
            Self::Legal => "legal",
            Self::Press => "press",
            Self::SelfHarm => "self_harm",
            Self::Danger => "danger",
            Self::Health => "health",
            Self::Minor => "minor",
        }
    }

    /// The topic of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|topic| topic.name() == name)
    }
}

/// A set of topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Topics(u8);

fn lexicon() -> &'static Lexicon {
    static LEXICON: OnceLock<Lexicon> = OnceLock::new();
    LEXICON.get_or_init(|| Lexicon::new(include_str!("../../lexicon/topics.txt")))
}

impl Topics {
    /// The topics of plain text.
    pub fn of(plain: &str) -> Self {
        let lexicon = lexicon();
        let topic = |group: u32| Topic::named(lexicon.names()[group as usize]);
        // A hotline's number is also somebody's order number.
        let is_reference = |one: &&Found| {
            let before = plain[..one.start].trim_end_matches([' ', ':', '是', '为']);
            let is_number = plain[one.start..one.end].bytes().all(|byte| byte.is_ascii_digit());
            is_number && REFERENCE_LABELS.iter().any(|label| before.ends_with(label))
        };
        Self(
            lexicon
                .found(plain)
                .iter()
                .filter(|one| !is_reference(one))
                .filter_map(|one| topic(one.group))
                .fold(0, |set, topic| set | 1 << topic as u8),
        )
    }

    /// Whether a topic is among them.
    pub fn holds(self, topic: Topic) -> bool {
        self.0 & 1 << topic as u8 != 0
    }

    /// Each of them.
    pub fn iter(self) -> impl Iterator<Item = Topic> {
        Topic::ALL.into_iter().filter(move |topic| self.holds(*topic))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_section_is_a_topic() {
        let known = |name: &&&str| **name != "not" && Topic::named(name).is_none();
        assert_eq!(lexicon().names().iter().find(known), None);
        assert_eq!(lexicon().names().len(), Topic::ALL.len() + 1);
    }
}
