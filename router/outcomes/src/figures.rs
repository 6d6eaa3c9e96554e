//! The figures of a set of contacts, as data that adds up: counts beside what they are counts of.

use crate::gaps::Gap;
use crate::judge::{Automation, DAY, JUDGEMENT, Known, Resolution, WEEK};
use crate::metrics::Summary;
use serde::{Serialize, Serializer};
use tidegate_model::Timestamp;
use tidegate_model::output::{About, HandOverReason};
use tidegate_model::survey::{Question, Word};

/// So many of so many.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Share {
    /// Those that it is true of.
    pub n: u64,
    /// Those that it could be true of.
    pub of: u64,
}

impl Share {
    pub(crate) const fn take(&mut self, is_true: bool) {
        self.n += is_true as u64;
        self.of += 1;
    }

    pub(crate) const fn add(&mut self, other: Self) {
        self.n += other.n;
        self.of += other.of;
    }

    /// From 0 to 1; none of nobody.
    pub fn rate(self) -> Option<f64> {
        (self.of > 0).then(|| self.n as f64 / self.of as f64)
    }
}

/// Whose customer came again after the end: of those contacts that ended longer ago than the span, so that the youngest do not look better.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Repeats {
    /// Within 24 hours.
    pub within_24h: Share,
    /// Within seven days.
    pub within_7d: Share,
}

/// What a machine (a bot, an AI agent) did with the contacts that it had. There is no such figure without who came again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Containment {
    /// Contacts that a machine had at some time.
    pub had: u64,
    /// Of these, taken over by a person.
    pub handed_over: u64,
    /// Neither taken over nor waiting for a person when they ended: hang-ups included, so this is no success by itself.
    pub contained: u64,
    /// Of the contained, who came again.
    pub repeats: Repeats,
}

impl Containment {
    /// A contact that a machine had.
    pub(crate) fn take(&mut self, handed_over: bool, contained: bool, known: &Known) {
        self.had += 1;
        self.handed_over += u64::from(handed_over);
        if contained {
            self.contained += 1;
            self.repeats.take(known);
        }
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.had += other.had;
        self.handed_over += other.handed_over;
        self.contained += other.contained;
        self.repeats.add(other.repeats);
    }
}

/// What customers said, each with his last word on a question.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Surveyed {
    /// Who answered anything, of those who were asked.
    pub answered: Share,
    /// Who said that it is solved, of those who said whether it is.
    pub solved: Share,
    /// How many gave 1, 2, 3, 4, 5 (CSAT).
    pub satisfied: [u64; 5],
    /// How many gave 0 to 10 (NPS).
    pub recommends: [u64; 11],
}

impl Surveyed {
    pub(crate) fn take(&mut self, words: impl Iterator<Item = Word>) {
        let said = self.score(words);
        self.answered.take(said);
    }

    /// Counts answers without touching the response rate; whether there were any.
    pub fn score(&mut self, words: impl Iterator<Item = Word>) -> bool {
        let mut said = false;
        for word in words {
            said = true;
            let value = word.value();
            match word.question() {
                Question::Solved => self.solved.take(value == 1),
                Question::Satisfied => self.satisfied[usize::from(value) - 1] += 1,
                Question::Recommends => self.recommends[usize::from(value)] += 1,
            }
        }
        said
    }

    /// CSAT: who gave 4 or 5, of all who gave stars.
    pub fn csat(&self) -> Share {
        Share { n: self.satisfied[3..].iter().sum(), of: self.satisfied.iter().sum() }
    }

    /// NPS from -100 to 100: the share of 9 and 10 less that of 0 to 6, in points; none of nobody.
    pub fn nps(&self) -> Option<f64> {
        let of: u64 = self.recommends.iter().sum();
        let (against, by): (u64, u64) = (self.recommends[..7].iter().sum(), self.recommends[9..].iter().sum());
        (of > 0).then(|| (by as f64 - against as f64) * 100.0 / of as f64)
    }
}

/// What is judged later than counted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Judged {
    /// An agent served them to the end; the four that follow add up to it.
    pub served: u64,
    /// The customer said that it is solved.
    pub confirmed: u64,
    /// No word, and he did not come again for seven days.
    pub no_repeat_7d: u64,
    /// He came again within seven days.
    pub repeated: u64,
    /// Not known yet, or he says that it is not solved.
    pub unconfirmed: u64,
    /// Who came again after a served contact.
    pub repeats: Repeats,
    /// What machines did.
    pub containment: Containment,
    /// What customers said.
    pub surveys: Surveyed,
    /// What they asked about their own contact, and were told.
    pub explained: Explained,
}

impl Judged {
    /// Counts one ended contact's resolution, repeat and containment.
    pub fn record(&mut self, known: &Known, automation: Automation) {
        if let Some(resolution) = Resolution::of(known) {
            self.resolved(resolution);
            self.repeats.take(known);
        }
        if automation != Automation::None {
            self.containment.take(automation == Automation::HandedOver, automation == Automation::Contained, known);
        }
    }

    pub(crate) fn resolved(&mut self, resolution: Resolution) {
        self.served += 1;
        *match resolution {
            Resolution::Confirmed => &mut self.confirmed,
            Resolution::NoRepeat7d => &mut self.no_repeat_7d,
            Resolution::Unconfirmed => &mut self.unconfirmed,
            Resolution::Repeated => &mut self.repeated,
        } += 1;
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.served += other.served;
        self.confirmed += other.confirmed;
        self.no_repeat_7d += other.no_repeat_7d;
        self.repeated += other.repeated;
        self.unconfirmed += other.unconfirmed;
        self.repeats.add(other.repeats);
        self.containment.add(&other.containment);
        self.explained.add(&other.explained);
        let (mine, theirs) = (&mut self.surveys, &other.surveys);
        mine.answered.add(theirs.answered);
        mine.solved.add(theirs.solved);
        mine.satisfied.iter_mut().zip(theirs.satisfied).for_each(|(a, b)| *a += b);
        mine.recommends.iter_mut().zip(theirs.recommends).for_each(|(a, b)| *a += b);
    }
}

impl Repeats {
    pub(crate) fn take(&mut self, known: &Known) {
        for (span, share) in [(DAY, &mut self.within_24h), (WEEK, &mut self.within_7d)] {
            if known.age > span {
                share.take(known.again_after.is_some_and(|after| after <= span));
            }
        }
    }

    fn add(&mut self, other: Self) {
        self.within_24h.add(other.within_24h);
        self.within_7d.add(other.within_7d);
    }
}

/// How often machines gave contacts to people, by the reason: a contact that came back to one may count twice.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HandOvers {
    reasons: [u64; HandOverReason::ALL.len()],
    unsaid: u64,
}

impl HandOvers {
    pub(crate) const fn take(&mut self, why: Option<HandOverReason>) {
        match why {
            Some(why) => self.reasons[why.code() as usize] += 1,
            None => self.unsaid += 1,
        }
    }

    /// The reasons that there were, by their short names; `unsaid` for transfers without one.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let reasons = HandOverReason::ALL.iter().map(|why| why.slug()).zip(self.reasons);
        reasons.chain([("unsaid", self.unsaid)]).filter(|(_, n)| *n > 0)
    }
}

impl Serialize for HandOvers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

/// How often customers were told what they asked about their own contact, by what it was.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Explained([u64; About::ALL.len()]);

impl Explained {
    pub(crate) const fn take(&mut self, about: About) {
        self.0[about as usize] += 1;
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.0.iter_mut().zip(other.0).for_each(|(mine, theirs)| *mine += theirs);
    }

    /// What was asked, by its short name.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        About::ALL.into_iter().map(About::slug).zip(self.0).filter(|(_, n)| *n > 0)
    }

    /// All of them.
    pub fn all(&self) -> u64 {
        self.0.iter().sum()
    }
}

impl Serialize for Explained {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

/// Everything of one set of contacts.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Figures {
    /// Exits, waits and service level: certain when a contact has left.
    #[serde(flatten)]
    pub summary: Summary,
    /// What is judged later.
    #[serde(flatten)]
    pub judged: Judged,
}

/// The figures of one class of customers.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct OfClass {
    /// Its name; empty for contacts that never asked for an agent.
    pub class: String,
    /// Its figures.
    #[serde(flatten)]
    pub figures: Figures,
}

/// Orders: matters that outlived their contact. They are in no figure of contacts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Orders {
    /// Made by agents.
    pub made: u64,
    /// Begun again, because the customer said that it was not solved.
    pub again: u64,
    /// Done before their deadline, of those done.
    pub in_time: Share,
    /// Said to be solved, of those of which the customer said whether they are.
    pub solved: Share,
}

/// A tenant's figures at one moment.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Report {
    /// [`JUDGEMENT`] of whoever made it.
    pub judgement: u32,
    /// Log time of the judgement.
    pub at: Timestamp,
    /// All contacts.
    pub all: Figures,
    /// Each class of customers.
    pub classes: Vec<OfClass>,
    /// Orders.
    pub orders: Orders,
    /// Why machines gave contacts to people.
    pub hand_overs: HandOvers,
    /// Where one class fares worse than the others, beyond chance.
    pub gaps: Vec<Gap>,
    /// Contacts that were judged before their seven days were over, because too many had to be remembered.
    pub cut_short: u64,
    /// Answers of customers that came after the judgement, or to what nobody asked: counted nowhere else.
    pub late_words: u64,
}

impl Report {
    pub(crate) fn new(at: Timestamp, all: Figures, classes: Vec<OfClass>) -> Self {
        let gaps = crate::gaps::gaps(&classes);
        Self {
            judgement: JUDGEMENT,
            at,
            all,
            classes,
            orders: Orders::default(),
            hand_overs: HandOvers::default(),
            gaps,
            cut_short: 0,
            late_words: 0,
        }
    }
}
