//! When customers come, and who they are: quiet weeks, and then a sale that does not end.

use super::stories::{FAMILY, GIVEN};
use super::team::Channel;
use crate::say::Lang;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::{Millis, Timestamp};

pub(super) const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
/// Days of history before today: enough to compare a week with the one before. More would delay the start.
pub(super) const DAYS: u64 = 14;
/// How long before the start the sale began. It takes most of that time to reach its full rate.
const SALE_AGE: Millis = Millis(60 * MINUTE_MS);
const SALE_RISE_MS: u64 = 40 * MINUTE_MS;
/// Contacts an hour at the sale's height: about a third more than the agents for orders can take.
const SALE_PER_HOUR: u64 = 680;
/// Contacts in each hour of an ordinary day.
const PER_HOUR: [u64; 24] = [3, 2, 1, 1, 1, 1, 2, 3, 4, 7, 10, 11, 12, 10, 8, 8, 9, 10, 12, 15, 16, 10, 5, 4];
/// Each weekday's traffic in percent, from Thursday, on which the Unix epoch began.
const WEEKDAYS: [u64; 7] = [100, 92, 74, 84, 124, 110, 102];
/// Customers who have a record in the directory, and come back.
pub(super) const MEMBERS: u64 = 40;

/// The shop's calendar.
#[derive(Clone, Copy)]
pub(super) struct Traffic {
    /// When the node takes over from the generated past.
    pub start: Timestamp,
    /// From UTC to the viewer's time zone.
    pub offset_ms: i64,
}

impl Traffic {
    /// The local midnight at which the history begins.
    pub(super) fn first(self) -> Timestamp {
        self.start.before(Millis(DAYS * DAY_MS + self.start.shifted(self.offset_ms).0 % DAY_MS))
    }

    /// The local day since the epoch, and the minute within it.
    pub(super) fn local(self, at: Timestamp) -> (u64, u64) {
        let local = at.shifted(self.offset_ms).0;
        (local / DAY_MS, local % DAY_MS / MINUTE_MS)
    }

    pub(super) fn sale(self) -> Timestamp {
        self.start.before(SALE_AGE)
    }

    fn per_hour(self, at: Timestamp) -> u64 {
        if at >= self.sale() {
            return SALE_PER_HOUR / 4 + SALE_PER_HOUR * 3 / 4 * at.since(self.sale()).0.min(SALE_RISE_MS) / SALE_RISE_MS;
        }
        let (day, minute) = self.local(at);
        PER_HOUR[(minute / 60) as usize] * WEEKDAYS[(day % 7) as usize] / 100
    }

    /// The next arrival of a Poisson process whose rate changes by the minute.
    pub(super) fn next_arrival(self, mut at: Timestamp, random: &mut SplitMix64) -> Timestamp {
        loop {
            let gap = (3_600_000_u64.checked_div(self.per_hour(at))).map(|mean_ms| exponential(mean_ms, random));
            match gap.filter(|gap| gap.0 < MINUTE_MS) {
                Some(gap) => return at + gap,
                None => at = at + Millis(MINUTE_MS),
            }
        }
    }

    /// The channel of an arrival, unless it is left out.
    pub(super) fn channel(self, at: Timestamp, random: &mut SplitMix64) -> Option<Channel> {
        let is_night = !(8 * 60..22 * 60).contains(&self.local(at).1);
        let channel = match (random.below(100), at >= self.sale()) {
            // One agent works at night, on chats.
            (0..24, false) if is_night => Channel::Web,
            (0..3, true) | (0..10, false) => Channel::Voice,
            (3..8, true) | (10..24, false) => Channel::Email,
            (8..26, true) | (24..44, false) => Channel::WeChat,
            _ => Channel::Web,
        };
        // Only a web chat can be open at the start. The others would lack their call, their stored letter or their mock's customer.
        let might_be_open = at < self.start && self.start.since(at).0 < 15 * MINUTE_MS;
        if might_be_open { matches!(channel, Channel::Web | Channel::WeChat).then_some(Channel::Web) } else { Some(channel) }
    }
}

pub(super) fn exponential(mean_ms: u64, random: &mut SplitMix64) -> Millis {
    let uniform = (random.below(1 << 24) + 1) as f64 / f64::from(1 << 24);
    Millis((-uniform.ln() * mean_ms as f64) as u64)
}

/// A customer. The first [`MEMBERS`] numbers are those of the directory.
#[derive(Clone)]
pub(super) struct Person {
    pub name: String,
    /// What agents call them.
    pub short_name: String,
    pub email: String,
    pub phone: String,
    /// The shop's id of a member.
    pub member: Option<String>,
}

impl Person {
    pub(super) fn numbered(number: u64, lang: Lang) -> Self {
        // The lists' lengths are coprime, so every pair of names occurs.
        let pick = |names: &'static str| names.split(' ').nth(number as usize % names.split(' ').count()).unwrap_or_default();
        let (given, family) = (pick(GIVEN.of(lang)), pick(FAMILY.of(lang)));
        let (name, short_name, mailbox) = match lang {
            Lang::En => (format!("{given} {family}"), given.to_owned(), format!("{given}.{family}").to_lowercase()),
            Lang::Zh => (format!("{family}{given}"), format!("{family}{given}"), format!("kehu{}", 1_000 + number)),
        };
        Self {
            name,
            short_name,
            email: format!("{mailbox}@example.com"),
            // A range that is reserved for fiction.
            phone: format!("+442079460{:03}", 1 + number % 999),
            member: (number < MEMBERS).then(|| format!("member-{}", 1_001 + number)),
        }
    }
}
