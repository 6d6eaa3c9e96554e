//! What a run leaves: the file that another machine's can be merged with, that can be verified, and that a report is made of.
//!
//! It names the scenario by the hash of its text and policy, the seed, and which replications it holds; two outcomes merge only
//! when all of that fits. The digest is BLAKE3 over the replications in order of their numbers: whoever played them.

use super::bands::IntervalShares;
use super::campaigns::{CampaignReport, CampaignRuns};
use super::fairness::{FairnessSums, GoalReport};
use super::figure::Figure;
use super::report::{Report, Summed};
use super::series::{IntervalSums, SeriesSums};
use super::waits::WaitSums;
use super::{Part, classes, observations};
use crate::floor::{DemandOutcome, GroupOutcome, Replication, Setup};
use crate::report::{Counts, Tally, TallyRecord};
use crate::scenario::ROWS_MAX;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The file's kind and version.
const FORMAT: &str = "tidegate-simulation/1";
/// Longest file that is read, in bytes.
pub const BYTES_MAX: usize = 1 << 30;

/// Integers that JSON carries everywhere, and whose sums over any files that fit into memory fit into 64 bits.
const NUMBER_MAX: u64 = 1 << 53;

/// Why a file is no outcome.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// Not the JSON of an outcome.
    #[error("line {line}, column {column}: not a result of `simulate --json` ({cause})")]
    Json {
        /// Line, from 1.
        line: usize,
        /// Column, from 1.
        column: usize,
        /// What the reader says.
        cause: String,
    },
    /// Another format or version.
    #[error("format is \"{0}\", expected \"{FORMAT}\"")]
    Format(String),
    /// The digest is not that of the replications.
    #[error("the digest {found} does not match its replications ({expected}): the file was changed")]
    Digest {
        /// In the file.
        found: String,
        /// Computed.
        expected: String,
    },
    /// Parts that do not belong to one run, or numbers that no run gives.
    #[error("invalid result: {0}")]
    Unsound(&'static str),
    /// Too long.
    #[error("{0} bytes; the limit is {BYTES_MAX}")]
    TooLong(usize),
}

/// Why outcomes do not merge.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum MergeError {
    /// Nothing to merge.
    #[error("no result file was given")]
    Nothing,
    /// Two runs of different things.
    #[error("{field} differs ({left}, {right}): only shards of one run can be merged")]
    Differs {
        /// The field.
        field: &'static str,
        /// In the first.
        left: String,
        /// In the other.
        right: String,
    },
    /// A replication is in two of them.
    #[error("replication {0} is in two of the files")]
    Twice(u64),
    /// Two replications that mirror each other came apart.
    #[error("replication {0} and its antithetic pair are not in one file: run the shards again, all with the same --reps")]
    Apart(u64),
}

/// What a run leaves.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// The file's kind and version.
    pub format: String,
    /// The scenario's name.
    pub scenario: String,
    /// SHA-256 of the scenario's and the policy's text, in hexadecimal.
    pub config_sha256: String,
    /// The seed.
    pub seed: u64,
    /// Whether every second replication was mirrored.
    pub antithetic: bool,
    /// BLAKE3 over the replications, in hexadecimal.
    pub digest: String,
    /// Figures with intervals.
    pub report: Report,
    /// Acceptable waits of the demands, in milliseconds.
    pub within_ms: Vec<u64>,
    /// Distributions of the demands, over all replications.
    pub tallies: Vec<TallyRecord>,
    /// Sums of the intervals.
    pub series: SeriesSums,
    /// Fairness by group, summed; none in files of before it was counted.
    #[serde(default)]
    pub fairness: Vec<FairnessSums>,
    /// Waits by steps, summed: of all demands, of each, and of each customer class; none in files of before percentiles had intervals.
    #[serde(default)]
    pub waits: Vec<WaitSums>,
    /// The scenario's goals of fairness, and whether they held.
    #[serde(default)]
    pub goals: Vec<GoalReport>,
    /// Each replication.
    pub replications: Vec<Replication>,
    /// The outbound campaigns' metrics. [`Self::read`] computes them from `campaign_runs`.
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    pub campaigns: Vec<CampaignReport>,
    /// Each campaign's counts in each replication.
    #[serde(default, skip_serializing_if = "CampaignRuns::is_empty")]
    pub campaign_runs: CampaignRuns,
}

impl Outcome {
    /// The outcome of a run.
    pub fn new(setup: &Setup, config_sha256: String, seed: u64, antithetic: bool, part: Part) -> Self {
        let scenario = setup.scenario();
        let demands = scenario.demand.iter().map(|demand| demand.name.clone()).zip(classes(setup));
        let report = Report::new(
            demands.collect(),
            scenario.group.iter().map(|group| group.name.clone()).collect(),
            scenario.grid.seconds(),
            &observations(&part.rows, antithetic).collect::<Vec<_>>(),
            Summed { tallies: &part.tallies, series: &part.series, fairness: &part.fairness, waits: &part.waits },
        );
        Self {
            format: FORMAT.into(),
            scenario: scenario.name.clone(),
            config_sha256,
            seed,
            antithetic,
            digest: digest(&part.rows),
            goals: scenario.fairness.as_ref().map_or_else(Vec::new, |goals| GoalReport::all(goals, &report)),
            report,
            within_ms: setup.within_ms().collect(),
            tallies: part.tallies.iter().map(Tally::to_record).collect(),
            series: part.series,
            fairness: part.fairness,
            waits: part.waits,
            replications: part.rows,
            campaigns: part.campaigns.reports(antithetic),
            campaign_runs: part.campaigns,
        }
    }

    /// Reads an outcome and checks its digest.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read(text: &str) -> Result<Self, ReadError> {
        if text.len() > BYTES_MAX {
            return Err(ReadError::TooLong(text.len()));
        }
        let outcome: Self = serde_json::from_str(text).map_err(|error| ReadError::Json {
            line: error.line(),
            column: error.column(),
            cause: error.to_string(),
        })?;
        if outcome.format != FORMAT {
            return Err(ReadError::Format(outcome.format));
        }
        outcome.sound().map_err(ReadError::Unsound)?;
        let expected = digest(&outcome.replications);
        if outcome.digest != expected {
            return Err(ReadError::Digest { found: outcome.digest, expected });
        }
        let CampaignRuns { names, replications } = &outcome.campaign_runs;
        let has_same_runs = replications.keys().eq(outcome.replications.iter().map(|row| &row.number));
        if replications.values().any(|run| run.len() != names.len()) || !(has_same_runs || names.is_empty()) {
            return Err(ReadError::Unsound("the campaigns do not have one result for each replication"));
        }
        Ok(Self { campaigns: outcome.campaign_runs.reports(outcome.antithetic), ..outcome })
    }

    /// Whether the parts fit each other and sums of them cannot overflow: a file may say anything.
    fn sound(&self) -> Result<(), &'static str> {
        let (demands, groups) = (self.within_ms.len(), self.report.groups.len());
        if self.tallies.len() != demands || self.report.demands.len() != demands || demands > ROWS_MAX {
            return Err("the numbers of demands, tallies and service level thresholds differ");
        }
        let rows = &self.replications;
        if rows.iter().any(|row| row.demands.len() != demands || row.groups.len() != groups || !row.series.is_empty()) {
            return Err("a replication has different demands or groups");
        }
        if rows.windows(2).any(|pair| pair[0].number >= pair[1].number) {
            return Err("the replications are not in order");
        }
        if self.half().is_some() {
            return Err("a replication lacks its antithetic pair");
        }
        let fits = |numbers: &[u64]| numbers.iter().all(|n| *n < NUMBER_MAX);
        let counts = |c: &Counts| {
            let Counts { contacts, offered, served, abandoned, served_within, left_within, wait_ms, .. } = *c;
            fits(&[contacts, offered, served, abandoned, served_within, left_within, wait_ms])
                && fits(&[c.wait_of_served_ms, c.wait_of_abandoned_ms])
                && fits(c.exits.counts())
        };
        let demand = |d: &DemandOutcome| {
            counts(&d.counts)
                && fits(&[d.open, d.late, d.contained, d.redials, d.repeats, d.transfers, d.callbacks, d.queue_ms, d.handled_ms])
                && fits(&[d.abstained, d.stood_in_line, d.over_budget, d.waits_again, d.wait_again_ms, d.left_again])
        };
        let group = |g: &GroupOutcome| fits(&[g.staffed_ms, g.busy_ms, g.engaged_ms]);
        if !rows.iter().all(|r| fits(&[r.counted_ms, r.events]) && r.demands.iter().all(demand) && r.groups.iter().all(group)) {
            return Err("a number exceeds 2^53");
        }
        let buckets = |t: &TallyRecord| t.buckets.iter().flatten().all(|(waited, n)| fits(&[*waited, *n]));
        if !self.tallies.iter().all(|t| counts(&t.counts) && buckets(t)) || !fits(&self.within_ms) {
            return Err("a number of a distribution exceeds 2^53");
        }
        if self.fairness.len() > groups || !self.fairness.iter().all(FairnessSums::fits) {
            return Err("the fairness data has too many groups, or exceeds 2^53");
        }
        if self.waits.len() > 2 * demands + 1 || !self.waits.iter().all(WaitSums::fits) {
            return Err("the wait data has too many demands, or a sum exceeds 2^110");
        }
        if !self.series.shares.iter().all(IntervalShares::fits) {
            return Err("an interval has a share above 1, or a count above 2^53");
        }
        if !self.series.intervals.iter().all(IntervalSums::fits) {
            return Err("a sum of an interval exceeds 2^110");
        }
        Ok(())
    }

    /// A replication without the one that mirrors it; the last of a run may be so.
    fn half(&self) -> Option<u64> {
        let rows = if self.antithetic { self.replications.as_slice() } else { &[] };
        let last = rows.last().map(|row| row.number).filter(|number| number % 2 == 0);
        let mut halves = observations(rows, true).filter(|rows| rows.len() == 1).map(|rows| rows[0].number);
        halves.find(|number| Some(*number) != last)
    }

    /// A ratio of two readings of each replication, with its interval.
    pub fn ratio(&self, of: impl Fn(&Replication) -> (u64, u64)) -> Figure {
        let sum = |rows: &[Replication]| rows.iter().map(&of).fold((0, 0), |(x, y), (more, of)| (x + more, y + of));
        Figure::ratio(observations(&self.replications, self.antithetic).map(sum), 1.0)
    }

    /// Joins shards of one run: the same bytes as if one machine had played all.
    ///
    /// # Errors
    /// [`MergeError`].
    pub fn merge(outcomes: Vec<Self>) -> Result<Self, MergeError> {
        let mut outcomes = outcomes.into_iter();
        let mut whole = outcomes.next().ok_or(MergeError::Nothing)?;
        let mut tallies: Vec<Tally> = restored(&whole);
        for other in outcomes {
            let differs = |field, left: &dyn ToString, right: &dyn ToString| {
                Err(MergeError::Differs { field, left: left.to_string(), right: right.to_string() })
            };
            if whole.config_sha256 != other.config_sha256 {
                return differs("config_sha256", &whole.config_sha256, &other.config_sha256);
            }
            if whole.seed != other.seed {
                return differs("seed", &whole.seed, &other.seed);
            }
            if whole.antithetic != other.antithetic {
                return differs("antithetic", &whole.antithetic, &other.antithetic);
            }
            if whole.within_ms != other.within_ms
                || whole.series.intervals.len() != other.series.intervals.len()
                || whole.report.groups.len() != other.report.groups.len()
            {
                return differs("shape", &whole.within_ms.len(), &other.within_ms.len());
            }
            if whole.campaign_runs.names != other.campaign_runs.names {
                return differs("campaigns", &whole.campaign_runs.names.join(", "), &other.campaign_runs.names.join(", "));
            }
            for (mine, theirs) in tallies.iter_mut().zip(restored(&other)) {
                mine.merge(&theirs);
            }
            whole.series.merge(&other.series);
            // Fairness of some replications is not that of all: without the other's there is none.
            whole.fairness.truncate(other.fairness.len());
            whole.fairness.iter_mut().zip(&other.fairness).for_each(|(mine, theirs)| mine.merge(theirs));
            whole.waits.truncate(other.waits.len());
            whole.waits.iter_mut().zip(&other.waits).for_each(|(mine, theirs)| mine.merge(theirs));
            whole.replications.extend(other.replications);
            whole.campaign_runs.merge(other.campaign_runs);
        }
        whole.replications.sort_by_key(|row| row.number);
        if let Some(pair) = whole.replications.windows(2).find(|pair| pair[0].number == pair[1].number) {
            return Err(MergeError::Twice(pair[0].number));
        }
        if let Some(number) = whole.half() {
            return Err(MergeError::Apart(number));
        }
        whole.digest = digest(&whole.replications);
        whole.tallies = tallies.iter().map(Tally::to_record).collect();
        whole.report = Report::new(
            whole.report.demands.iter().map(|demand| (demand.name.clone(), demand.class.clone())).collect(),
            whole.report.groups.iter().map(|group| group.name.clone()).collect(),
            whole.report.interval_s,
            &observations(&whole.replications, whole.antithetic).collect::<Vec<_>>(),
            Summed { tallies: &tallies, series: &whole.series, fairness: &whole.fairness, waits: &whole.waits },
        );
        whole.goals.iter_mut().for_each(|goal| goal.judge(&whole.report));
        whole.campaigns = whole.campaign_runs.reports(whole.antithetic);
        Ok(whole)
    }
}

fn restored(outcome: &Outcome) -> Vec<Tally> {
    outcome.tallies.iter().zip(&outcome.within_ms).map(|(record, within)| Tally::restore(*within, record)).collect()
}

fn digest(rows: &[Replication]) -> String {
    let mut hasher = blake3::Hasher::new();
    for row in rows {
        hasher.update(&serde_json::to_vec(row).expect("integers and names are JSON"));
        hasher.update(b"\n");
    }
    hasher.finalize().to_hex().to_string()
}
