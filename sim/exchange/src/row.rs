//! One interval of one queue: the row into which every dialect is read and out of which every dialect is written.
//!
//! Numbers are totals over the interval, because totals add up and averages do not; what a file does not say is absent, not zero.
//! The beginning is a moment with its offset from universal time, so that the two equal hours of an autumn night stay two. Rows are
//! data: whether they overlap is asked by [`crate::order`], what a column is called by [`crate::dialect`].

use crate::amount::Amount;
use crate::moment::Moment;

macro_rules! measures {
    ($($(#[$doc:meta])* $name:ident = $column:literal,)*) => {
        /// A number of an interval.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Measure {
            $($(#[$doc])* $name,)*
        }

        impl Measure {
            /// All, in the order of the columns.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// The column's name.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $column,)*
                }
            }
        }
    };
}

measures! {
    /// Contacts that asked for an agent.
    Offered = "offered",
    /// Of these, served.
    Handled = "handled",
    /// Of these, gone without service.
    Abandoned = "abandoned",
    /// Of the abandoned, gone so soon that a service level leaves them out.
    ShortAbandoned = "short_abandoned",
    /// Waits of the abandoned, in seconds.
    AbandonedWait = "aban_wait_sum_s",
    /// Time in conversation, in seconds.
    Talk = "talk_s",
    /// Time on hold, in seconds.
    Hold = "hold_s",
    /// Time of wrap-up, in seconds.
    Wrap = "wrap_s",
    /// All handle time in seconds, where its parts are not known.
    Handle = "handle_s",
    /// Other contacts in the same seats, over time, in seconds.
    Concurrency = "concurrency_sum_s",
    /// Contacts that met the service level.
    LevelMet = "sl_met",
    /// The service level's acceptable wait, in seconds.
    LevelThreshold = "sl_threshold_s",
    /// Ended by an AI agent alone.
    Contained = "contained",
    /// Handed over by an AI agent to a person.
    HandedOff = "handed_off",
    /// Opened again after they were closed.
    Reopened = "reopened",
    /// Agents asked for or at work, on average over the interval.
    Agents = "agents",
}

/// A text of an interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Label {
    /// The queue, skill or planning group.
    Queue,
    /// The queue's number in the system that the file is for.
    QueueId,
    /// The channel, in small letters: voice, chat, email, message, callback.
    Channel,
    /// Skills that were asked for, parted by `|||`.
    Skills,
    /// The language that was asked for.
    Language,
    /// Which service level `sl_met` counts.
    Definition,
    /// Which sample path a forecast's row belongs to.
    Path,
}

impl Label {
    /// All, in the order of their numbers.
    pub const ALL: &[Self] =
        &[Self::Queue, Self::QueueId, Self::Channel, Self::Skills, Self::Language, Self::Definition, Self::Path];

    /// The column's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::QueueId => "queue_id",
            Self::Channel => "channel",
            Self::Skills => "skills",
            Self::Language => "language",
            Self::Definition => "sl_definition",
            Self::Path => "path_id",
        }
    }
}

/// Cells that describe a queue's work, each with its column's name.
pub type WorkCells = Vec<(&'static str, String)>;

/// One interval of one queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IntervalRow {
    /// When it begins.
    pub start: Moment,
    /// How long it is, in seconds.
    pub interval_s: u32,
    labels: [String; Label::ALL.len()],
    amounts: [Option<Amount>; Measure::ALL.len()],
    pub(crate) shrinkage: Option<Amount>,
    pub(crate) variation: [Option<Amount>; 2],
    /// The filled cells that describe the queue's work, by their columns.
    pub work: WorkCells,
}

impl IntervalRow {
    /// An interval of a queue of which nothing is known yet.
    pub fn new(queue: &str, start: Moment, interval_s: u32) -> Self {
        Self { start, interval_s, ..Self::default() }.with_label(Label::Queue, queue)
    }

    /// The queue.
    pub fn queue(&self) -> &str {
        self.label(Label::Queue)
    }

    /// A text; empty where the file has none.
    pub fn label(&self, label: Label) -> &str {
        &self.labels[label as usize]
    }

    /// A number; `None` where the file has none.
    pub fn amount(&self, measure: Measure) -> Option<Amount> {
        self.amounts[measure as usize]
    }

    /// Says a text.
    pub fn set_label(&mut self, label: Label, text: &str) {
        let own = &mut self.labels[label as usize];
        own.clear();
        own.push_str(text);
    }

    /// Says a number, or that there is none.
    pub fn set(&mut self, measure: Measure, amount: Option<Amount>) {
        self.amounts[measure as usize] = amount;
    }

    /// With this text.
    #[must_use]
    pub fn with_label(mut self, label: Label, text: &str) -> Self {
        self.set_label(label, text);
        self
    }

    /// With this number.
    #[must_use]
    pub fn with(mut self, measure: Measure, amount: Amount) -> Self {
        self.set(measure, Some(amount));
        self
    }

    /// All handle time: as said, or the sum of the parts that are.
    pub fn handle(&self) -> Option<Amount> {
        let parts = [Measure::Talk, Measure::Hold, Measure::Wrap].into_iter().filter_map(|part| self.amount(part));
        self.amount(Measure::Handle).or_else(|| parts.reduce(Amount::plus))
    }

    /// The contacts that asked for an agent: the offered where they are known, else the handled and the abandoned.
    pub fn demand(&self) -> Option<Amount> {
        let of_outcomes = |handled: Amount| self.amount(Measure::Abandoned).map_or(handled, |abandoned| handled.plus(abandoned));
        self.amount(Measure::Offered).or(self.amount(Measure::Handled).map(of_outcomes))
    }

    /// Gives a row with a total handle time the contacts that it belongs to, if they can be told from the abandoned ones.
    pub(crate) fn infer_handled(&mut self) {
        if let (None, Some(offered), Some(abandoned), Some(_)) =
            (self.amount(Measure::Handled), self.amount(Measure::Offered), self.amount(Measure::Abandoned), self.handle())
        {
            self.set(Measure::Handled, Amount::from_f64(offered.as_f64() - abandoned.as_f64()).ok());
        }
    }

    /// How many contacts the handle time belongs to: the handled where they are known, else the offered.
    pub fn worked_on(&self) -> Option<Amount> {
        self.amount(Measure::Handled).or(self.amount(Measure::Offered))
    }

    /// The share of scheduled time that is lost, from 0 to 1; read only with [`crate::table::Options::shrinkage`].
    pub fn shrinkage(&self) -> Option<f64> {
        self.shrinkage.map(Amount::as_f64)
    }

    /// How the volume of whole days and of single intervals varies beyond Poisson, as coefficients of variation.
    pub fn variation(&self) -> [Option<f64>; 2] {
        self.variation.map(|cv| cv.map(Amount::as_f64))
    }

    /// Forgets everything, keeping the texts' memory for the next row.
    pub(crate) fn clear(&mut self) {
        self.labels.iter_mut().for_each(String::clear);
        self.amounts = Default::default();
        self.work.clear();
        (self.shrinkage, self.variation) = (None, [None; 2]);
    }
}

/// Names each row's series: its queue, or `queue/channel` if the queue has several channels among `rows`.
pub fn series_names(rows: &[IntervalRow]) -> impl Fn(&IntervalRow) -> String + use<> {
    let mut channels = std::collections::BTreeMap::new();
    let differs = |row: &&IntervalRow| {
        channels.entry(row.queue().to_owned()).or_insert_with(|| row.label(Label::Channel).to_owned()) != row.label(Label::Channel)
    };
    let mixed: std::collections::BTreeSet<String> = rows.iter().filter(differs).map(|row| row.queue().to_owned()).collect();
    move |row| {
        if mixed.contains(row.queue()) { format!("{}/{}", row.queue(), row.label(Label::Channel)) } else { row.queue().to_owned() }
    }
}
