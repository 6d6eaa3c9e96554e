//! Which events somebody wants: names of kinds, or the first word of them with a star.
//!
//! `contact.ended`, `message.*`, `*`. An empty list means `*`, which leaves out `customer.*`. Unknown names are refused, with the nearest known one:
//! a subscription that would never hear anything is a mistake. It refuses to know tenants and conversations.

use super::fact::{CUSTOMER_EVENT_TYPES, EVENT_TYPES, Fact};

/// Patterns of one filter.
pub const PATTERNS_MAX: usize = 32;

/// See the module head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Filter(u64);
const _: () = assert!(EVENT_TYPES.len() + CUSTOMER_EVENT_TYPES.len() <= u64::BITS as usize, "a filter has one bit for each type");

/// Why a pattern is none.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FilterError {
    /// Unknown.
    #[error("unknown event type {pattern:?}; valid types: {}", all_types().collect::<Vec<_>>().join(", "))]
    Unknown {
        /// The head of what was asked.
        pattern: String,
    },
    /// Too many.
    #[error("{found} patterns; at most {PATTERNS_MAX} are allowed")]
    TooMany {
        /// How many.
        found: usize,
    },
}

impl Filter {
    /// What `*` means: all of [`EVENT_TYPES`].
    pub const ALL: Self = Self((1 << EVENT_TYPES.len()) - 1);

    /// Reads a list of patterns; an empty one is [`Self::ALL`].
    ///
    /// # Errors
    /// [`FilterError`].
    pub fn of<'a>(patterns: impl IntoIterator<Item = &'a str>) -> Result<Self, FilterError> {
        let patterns: Vec<&str> = patterns.into_iter().collect();
        if patterns.is_empty() {
            return Ok(Self::ALL);
        }
        if patterns.len() > PATTERNS_MAX {
            return Err(FilterError::TooMany { found: patterns.len() });
        }
        let mut bits = 0;
        for pattern in patterns {
            let before = bits;
            for (kind, name) in all_types().enumerate() {
                let hit = match pattern.strip_suffix('*') {
                    Some("") => kind < EVENT_TYPES.len(),
                    Some(head) => head.ends_with('.') && name.starts_with(head),
                    None => name == pattern,
                };
                bits |= u64::from(hit) << kind;
            }
            if bits == before && !is_known(pattern) {
                return Err(FilterError::Unknown { pattern: pattern.chars().take(64).collect() });
            }
        }
        Ok(Self(bits))
    }

    /// Whether it wants the event. A ping is for whoever it is sent to.
    #[must_use]
    pub fn wants(self, fact: &Fact) -> bool {
        matches!(fact, Fact::Ping) || self.0 >> fact.place() & 1 == 1
    }

    /// The kinds it wants, by name.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        all_types().enumerate().filter(move |(kind, _)| self.0 >> kind & 1 == 1).map(|(_, name)| name)
    }
}

fn all_types() -> impl Iterator<Item = &'static str> {
    EVENT_TYPES.iter().chain(CUSTOMER_EVENT_TYPES).copied()
}

fn is_known(pattern: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some("") => true,
        Some(head) => head.ends_with('.') && all_types().any(|name| name.starts_with(head)),
        None => all_types().any(|name| name == pattern),
    }
}

#[cfg(test)]
mod tests {
    use super::{Filter, FilterError, PATTERNS_MAX};
    use crate::events::EVENT_TYPES;

    #[test]
    fn patterns_name_kinds_or_their_first_word() {
        let check = |patterns: &[&str]| Filter::of(patterns.iter().copied()).map(|f| f.names().collect::<Vec<_>>());
        assert_eq!(check(&["contact.ended"]).as_deref(), Ok(&["contact.ended"][..]));
        assert_eq!(check(&["message.*"]).as_deref(), Ok(&["message.from_customer", "message.from_agent"][..]));
        assert_eq!(check(&["message.*", "message.from_agent"]).map(|n| n.len()), Ok(2), "twice is once");
        assert_eq!(check(&[]).map(|n| n.len()), Ok(EVENT_TYPES.len()));
        assert_eq!(check(&["*"]).map(|n| n.len()), Ok(EVENT_TYPES.len()));
        assert_eq!(check(&["*", "customer.*"]).map(|n| n.len()), Ok(EVENT_TYPES.len() + 5));
        for wrong in ["", "message", "message.", "mess*", "Contact.ended", "contact.ended ", "nothing.*"] {
            assert!(matches!(check(&[wrong]), Err(FilterError::Unknown { .. })), "{wrong:?}");
        }
        assert!(check(&["*"; PATTERNS_MAX]).is_ok());
        for count in [PATTERNS_MAX + 1, PATTERNS_MAX * 10] {
            assert_eq!(Filter::of(vec!["*"; count]), Err(FilterError::TooMany { found: count }));
        }
    }
}
