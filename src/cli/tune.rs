//! Arguments of `tidegate tune`.

use super::Goal;
use clap::Args;
use std::path::PathBuf;

/// `tidegate tune`.
#[derive(Debug, Args)]
pub struct Tune {
    /// Scenario (TOML).
    pub scenario: PathBuf,
    /// Starting policy; defaults to the scenario's own. Its weights, preferences, spares, head starts, slopes and step durations are tuned.
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    /// File to write the tuned policy to.
    #[arg(short, long, value_name = "FILE")]
    pub output: PathBuf,
    /// Weight of a goal, as GOAL=WEIGHT; repeat for each goal. Goals are those of `compare --goal`. Shares are fractions (0.01 is
    /// one percentage point) and waits are in seconds.
    #[arg(long = "weigh", value_name = "GOAL=WEIGHT", value_parser = weighed, default_value = "service-level=1")]
    pub weights: Vec<(Goal, f64)>,
    /// Replications for each candidate policy.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub reps: u32,
    /// Maximum number of candidate policies to evaluate.
    #[arg(long, default_value_t = 400, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub looks: u32,
    /// Replications for the finalists, on traffic that the search has not seen.
    #[arg(long, value_name = "N", default_value_t = 200, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub finals: u32,
    /// Random seed; defaults to the scenario's.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Write a self-contained HTML report in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    pub report: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

fn weighed(text: &str) -> Result<(Goal, f64), String> {
    let parse = || {
        let (goal, weight) = text.split_once('=')?;
        let goal = <Goal as clap::ValueEnum>::from_str(goal, false).ok()?;
        Some((goal, weight.parse().ok().filter(|weight: &f64| weight.is_finite() && *weight >= 0.0)?))
    };
    parse().ok_or_else(|| {
        let goals = "service-level, abandonment, mean-wait, fairness, cost";
        format!("write a goal ({goals}) and a weight of 0 or more, such as abandonment=2")
    })
}
