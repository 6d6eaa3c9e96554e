//! `tidegate erlang`: one pool by formula, and the formulas against a table of reference values.
//!
//! Its arguments stand here beside it. Times are read with their units and go to the formulas in seconds; what comes back is
//! printed as a table, or as one JSON document whose keys are stable. A mistake in a word is wrong use (2); words that contradict
//! each other, a target that nobody reaches and a broken table are bad input (3); a value off the table is a failed check (1).

use super::columns::aligned;
use super::{heard, print_json};
use crate::cli::values;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use clap::{Args, ValueEnum};
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_plan::staff::scheduled;
use tidegate_sim::erlang::units::{self, Goal};
use tidegate_sim::erlang::varying::{Approach, Handling, Profile, staff};
use tidegate_sim::erlang::{
    Agents, Checked, Demand, ErlangError, Formula, Need, Patience, ServiceLevelKind, Slowdown, TOLERANCE, Target, Waiting, WaitsOf,
    agents_for, blocking, chat_agents_for, chats, check_table, square_root_agents,
};

/// The most bytes of a table of reference values.
const TABLE_BYTES_MAX: u64 = 64 << 20;
/// Quantiles of the wait that are shown.
const QUANTILES: [(&str, f64); 4] = [("p50_s", 0.5), ("p90_s", 0.9), ("p95_s", 0.95), ("p99_s", 0.99)];

/// `tidegate erlang`.
#[derive(Debug, Args)]
pub struct Erlang {
    /// b: no queue, so blocked contacts are lost. c: customers wait indefinitely. a: customers abandon when their patience runs
    /// out.
    #[arg(required_unless_present = "check")]
    model: Option<Model>,
    /// Arrival rate, such as 4.2/min, 250/h or 100/30min. With --interval, one rate per interval, comma-separated.
    #[arg(long, value_parser = units::rate, value_delimiter = ',', required_unless_present = "check")]
    arrivals: Vec<f64>,
    /// Interval length, for a day that starts empty: staff each interval by SIPP, lagged SIPP and modified offered load.
    #[arg(long, value_parser = units::span, conflicts_with_all = ["agents", "slow_down"])]
    interval: Option<f64>,
    /// For chat: multiples of --aht when an agent handles 1, 2, … chats at once, such as 1,1.35,1.7. The length of the list is the
    /// concurrency limit.
    #[arg(
        long,
        value_name = "FACTORS",
        value_delimiter = ',',
        conflicts_with_all = ["of", "max_asa", "max_abandon", "max_block", "max_waiting"]
    )]
    slow_down: Vec<f64>,
    /// Average handle time (AHT) including wrap-up, such as 2min, 90s or 1h30m.
    #[arg(long, value_parser = units::span, required_unless_present = "check")]
    aht: Option<f64>,
    /// Number of agents; may be fractional. Defaults to the number that the targets need.
    #[arg(long, value_parser = agents)]
    agents: Option<f64>,
    /// Mean time that a customer waits before abandoning (model a).
    #[arg(long, value_parser = units::span, required_if_eq("model", "a"))]
    patience: Option<f64>,
    /// Service level threshold; defaults to that of --target, or 20 s.
    #[arg(long, value_parser = units::span)]
    awt: Option<f64>,
    /// Service level target to staff for, such as 80/20s.
    #[arg(long, value_parser = values::target)]
    target: Option<Goal>,
    /// Service level definition for --target.
    #[arg(long, value_enum, default_value = "served-within-of-offered", requires = "target")]
    of: Kind,
    /// Maximum average speed of answer (ASA).
    #[arg(long, value_parser = units::span)]
    max_asa: Option<f64>,
    /// Maximum abandonment rate, such as 5%.
    #[arg(long, value_parser = units::share)]
    max_abandon: Option<f64>,
    /// Maximum share of contacts that have to wait; also shows the square-root staffing rule.
    #[arg(long, value_parser = units::share)]
    max_waiting: Option<f64>,
    /// Maximum share of blocked contacts (model b).
    #[arg(long, value_parser = units::share)]
    max_block: Option<f64>,
    /// Maximum occupancy, such as 85%.
    #[arg(long, value_parser = values::share)]
    max_occupancy: Option<f64>,
    /// Share of scheduled time in which agents are not available, such as 30%; adds scheduled agents and FTE.
    #[arg(long, value_parser = values::shrinkage)]
    shrinkage: Option<f64>,
    /// Hours a week for which these agents are needed, for FTE; defaults to --fte-hours.
    #[arg(long, value_name = "HOURS", value_parser = values::weekly_hours, conflicts_with = "interval")]
    open_hours: Option<f64>,
    /// Paid hours a week of one full-time agent [default: 40].
    #[arg(long, value_name = "HOURS", value_parser = values::weekly_hours)]
    fte_hours: Option<f64>,
    /// Instead of calculating, check the formulas against a table of reference values and show each column's largest error.
    #[arg(
        long,
        value_name = "CSV",
        conflicts_with_all = ["model", "arrivals", "aht", "agents", "patience", "awt", "target", "max_asa", "max_abandon", "max_block", "max_occupancy",
            "max_waiting", "interval", "slow_down", "shrinkage", "open_hours", "fte_hours"]
    )]
    check: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
}

impl Erlang {
    /// Whether the table shows scheduled agents and FTE; the JSON always has them.
    fn shows_fte(&self) -> bool {
        self.shrinkage.or(self.open_hours).or(self.fte_hours).is_some()
    }

    fn scheduled(&self, agents: f64) -> u32 {
        scheduled(agents, self.shrinkage.unwrap_or(0.0))
    }

    fn fte_hours(&self) -> f64 {
        self.fte_hours.unwrap_or(40.0)
    }

    fn fte(&self, agents: f64) -> f64 {
        f64::from(self.scheduled(agents)) * self.open_hours.map_or(1.0, |hours| hours / self.fte_hours())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Model {
    B,
    C,
    A,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    ServedWithinOfOffered,
    ServedWithinOfServed,
    LeftWithinOfOffered,
}

impl Kind {
    const fn kind(self) -> ServiceLevelKind {
        match self {
            Self::ServedWithinOfOffered => ServiceLevelKind::ServedWithinOfOffered,
            Self::ServedWithinOfServed => ServiceLevelKind::ServedWithinOfServed,
            Self::LeftWithinOfOffered => ServiceLevelKind::LeftWithinOfOffered,
        }
    }
}

fn agents(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().map_err(|_| "expected a number of agents, as in 12 or 11.4".to_owned())?;
    Agents::new(number).map(Agents::count).map_err(|error| error.to_string())
}

/// Figures of one pool.
struct Figures {
    agents: f64,
    load: f64,
    p_wait: f64,
    p_block: f64,
    p_abandon: f64,
    mean_wait_s: f64,
    mean_wait_served_s: f64,
    mean_wait_abandoned_s: Option<f64>,
    mean_queue: f64,
    occupancy: f64,
    awt_s: f64,
    service_level: [(ServiceLevelKind, f64); 3],
    wait_quantiles: [(&'static str, f64); 4],
    /// Agents for `--max-waiting` by the rule.
    square_root: Option<f64>,
}

pub fn run(args: &Erlang, lang: Lang) -> Result<(), Failure> {
    if let Some(path) = &args.check {
        return check(path, args.json, lang);
    }
    // clap has seen to it that these are there.
    let (Some(model), Some(aht)) = (args.model, args.aht) else {
        return Err(input(anyhow!("give a model (a, b or c) with --arrivals and --aht, or use --check with a table")));
    };
    let formula = formula(model, args.patience, lang)?;
    let targets = targets(args, model, lang)?;
    let arrivals = match (args.interval, &args.arrivals[..]) {
        (Some(interval), _) => return day(args, interval, aht, formula, &targets, lang),
        (None, [arrivals]) => *arrivals,
        (None, _) => {
            return Err(input(anyhow!(lang.say(
                "--arrivals: several rates need an interval length, such as --interval 30min",
                "--arrivals：给出多个到达率时须指定时段长度，如 --interval 30min"
            ))));
        }
    };
    let demand = Demand::new(arrivals, aht).map_err(refused)?;
    let chat = match formula {
        _ if args.slow_down.is_empty() => None,
        Formula::Queue(patience) => Some((Slowdown::new(aht, args.slow_down.clone()).map_err(refused)?, patience)),
        Formula::Loss => {
            return Err(input(anyhow!(lang.say(
                "--slow-down needs a model with a queue; use model c or a",
                "--slow-down 需要带排队的模型；请使用模型 c 或 a"
            ))));
        }
    };
    let need = match (&chat, args.target) {
        _ if targets.is_empty() => None,
        (Some((slowdown, patience)), goal) => {
            let for_goal = goal.map(|goal| chat_agents_for(arrivals, slowdown, *patience, goal.share, goal.within_s));
            let mut agents = for_goal.transpose().map_err(refused)?.unwrap_or(1);
            while let Some(cap) = args.max_occupancy {
                match chats(agents, arrivals, slowdown, *patience) {
                    Ok(solved) if solved.occupancy() <= cap => break,
                    Ok(_) | Err(ErlangError::Unstable { .. }) => agents += 1,
                    Err(error) => return Err(refused(error)),
                }
            }
            Some(Need { agents, fractional: f64::from(agents) })
        }
        _ => Some(agents_for(formula, demand, &targets).map_err(refused)?),
    };
    let agents = match (args.agents, need) {
        (Some(agents), _) => agents,
        (None, Some(need)) => f64::from(need.agents),
        (None, None) => {
            return Err(input(anyhow!(
                lang.say("give --agents, or a target such as --target 80/20s", "请给出 --agents，或给出目标，如 --target 80/20s")
            )));
        }
    };
    let awt_s = args.awt.or(args.target.map(|goal| goal.within_s)).unwrap_or(20.0);
    let mut figures = match &chat {
        Some(_) if agents.fract() > 0.0 => {
            return Err(input(anyhow!(
                "--agents {agents}: {}",
                lang.say("--slow-down needs whole agents", "--slow-down 要求坐席数为整数")
            )));
        }
        Some((slowdown, patience)) => {
            chats(agents as u32, arrivals, slowdown, *patience).and_then(|solved| of_queue(&solved, agents, demand.load(), awt_s))
        }
        None => figures(formula, agents, demand, awt_s),
    }
    .map_err(refused)?;
    if let (Some(p_wait), Formula::Queue(patience)) = (args.max_waiting, formula) {
        figures.square_root = Some(square_root_agents(p_wait, demand, patience).map_err(refused)?);
    }
    if args.json { print_json(&document(args, model, &figures, need)) } else { print(args, model, &figures, need, lang) }
}

/// Agents for each interval of a day, by three approaches; handle times are exponential.
fn day(args: &Erlang, interval_s: f64, aht: f64, formula: Formula, targets: &[Target], lang: Lang) -> Result<(), Failure> {
    if targets.is_empty() {
        return Err(input(anyhow!(
            lang.say("--interval needs a target, such as --target 80/20s", "--interval 需要一个目标，如 --target 80/20s")
        )));
    }
    let profile = Profile::new(interval_s, args.arrivals.clone(), 0.0).map_err(refused)?;
    let by = |approach| staff(approach, &profile, &Handling::Exponential { mean: aht }, formula, targets).map_err(refused);
    let needs = [by(Approach::Sipp)?, by(Approach::LaggedSipp)?, by(Approach::ModifiedOfferedLoad)?];
    let rows = args.arrivals.iter().enumerate().map(|(at, rate)| {
        (at as f64 * interval_s, rate * interval_s, needs.each_ref().map(|needs| needs[at].map_or(0, |need| need.agents)))
    });
    let scheduled = |agents: [u32; 3]| agents.map(|agents| args.scheduled(agents.into()));
    // As in `staff`: a day is a fifth of a working week, and five to seven days are a whole one.
    let days = (args.arrivals.len() as f64 * interval_s / 86_400.0).ceil();
    let fte_s = args.fte_hours() * 3_600.0 * days / days.clamp(5.0, 7.0);
    let fte = [0, 1, 2].map(|i| rows.clone().map(|(.., agents)| f64::from(scheduled(agents)[i]) * interval_s).sum::<f64>() / fte_s);
    if args.json {
        let by_approach = |[sipp, lagged, mol]: [Value; 3]| json!({"sipp": sipp, "lagged_sipp": lagged, "mol": mol});
        let row = |(from_s, contacts, agents): (f64, f64, [u32; 3])| {
            let [agents, scheduled] = [agents, scheduled(agents)].map(|each| by_approach(each.map(Value::from)));
            json!({"from_s": from_s, "contacts": contacts, "agents": agents, "scheduled": scheduled})
        };
        return print_json(&json!({ "intervals": rows.map(row).collect::<Vec<_>>(), "fte": by_approach(fte.map(Value::from)) }));
    }
    let mut out = std::io::stdout().lock();
    if args.shows_fte() {
        let head = [lang.say("from min", "起始分钟"), lang.say("contacts", "呼入量"), "SIPP", lang.say("lagged", "滞后"), "MOL"];
        let mut table = vec![head.map(str::to_owned).to_vec()];
        for (from_s, contacts, agents) in rows {
            let both = agents.into_iter().zip(scheduled(agents)).map(|(agents, scheduled)| format!("{agents} ({scheduled})"));
            table.push([(from_s / 60.0).to_string(), format!("{contacts:.1}")].into_iter().chain(both).collect());
        }
        table.push(["FTE".to_owned(), String::new()].into_iter().chain(fte.map(|fte| format!("{fte:.1}"))).collect());
        let legend = lang.say("Scheduled agents are in brackets.", "括号内为排班人数。");
        return heard(writeln!(out, "{}{legend}", aligned(&table, 0)));
    }
    heard(writeln!(
        out,
        "{}",
        lang.say("from min  contacts    SIPP  lagged     MOL", "起始分钟    呼入量    SIPP    滞后     MOL")
    ))?;
    for (from_s, contacts, [sipp, lagged, mol]) in rows {
        heard(writeln!(out, "{:>8} {contacts:>9.1} {sipp:>7} {lagged:>7} {mol:>7}", from_s / 60.0))?;
    }
    Ok(())
}

fn input(error: anyhow::Error) -> Failure {
    Failure::Input(error)
}

fn refused(error: ErlangError) -> Failure {
    Failure::Input(error.into())
}

fn formula(model: Model, patience: Option<f64>, lang: Lang) -> Result<Formula, Failure> {
    match (model, patience) {
        (Model::A, Some(mean)) => Ok(Formula::Queue(Patience::Exponential { mean })),
        (Model::C, None) => Ok(Formula::Queue(Patience::Endless)),
        (Model::B, None) => Ok(Formula::Loss),
        (Model::A, None) => Err(input(anyhow!(lang.say(
            "model a needs the mean time to abandon, such as --patience 1min",
            "模型 a 需要客户放弃前的平均等待时长，如 --patience 1min"
        )))),
        (Model::B | Model::C, Some(_)) => Err(input(anyhow!(lang.say(
            "--patience: models b and c have no abandonment; omit it, or use model a",
            "--patience：模型 b 和 c 不考虑放弃；请去掉该选项，或使用模型 a"
        )))),
    }
}

fn targets(args: &Erlang, model: Model, lang: Lang) -> Result<Vec<Target>, Failure> {
    let level = args.target.map(|goal| Target::ServiceLevel { kind: args.of.kind(), share: goal.share, within: goal.within_s });
    let queue = [
        ("--max-asa", args.max_asa.map(Target::MeanWaitOfServed)),
        ("--max-abandon", args.max_abandon.map(Target::Abandonment)),
        ("--max-waiting", args.max_waiting.map(Target::Wait)),
    ];
    let misplaced = |flag: &str, wants: &str| {
        input(match lang {
            Lang::En => anyhow!("{flag}: model {model:?} does not have this metric; omit it, or use model {wants}"),
            Lang::Zh => anyhow!("{flag}：模型 {model:?} 没有该指标；请去掉该选项，或使用模型 {wants}"),
        })
    };
    match model {
        Model::B => {
            if let Some((flag, _)) = queue.iter().find(|(_, target)| target.is_some()) {
                return Err(misplaced(flag, lang.say("c or a", "c 或 a")));
            }
        }
        Model::C if args.max_abandon.is_some() => return Err(misplaced("--max-abandon", "a")),
        Model::A | Model::C => {}
    }
    if model != Model::B && args.max_block.is_some() {
        return Err(misplaced("--max-block", "b"));
    }
    let others = [args.max_block.map(Target::Blocking), args.max_occupancy.map(Target::Occupancy)];
    Ok([level].into_iter().chain(queue.map(|(_, target)| target)).chain(others).flatten().collect())
}

fn figures(formula: Formula, agents: f64, demand: Demand, awt_s: f64) -> Result<Figures, ErlangError> {
    let (of, load) = (Agents::new(agents)?, demand.load());
    let Formula::Queue(patience) = formula else {
        let p_block = blocking(of, demand);
        // Whoever is not blocked is served at once; whoever is, is gone at once.
        let service_level = ServiceLevelKind::ALL.map(|kind| match kind {
            ServiceLevelKind::ServedWithinOfOffered => (kind, 1.0 - p_block),
            _ => (kind, 1.0),
        });
        let occupancy = load * (1.0 - p_block) / agents;
        let wait_quantiles = QUANTILES.map(|(name, _)| (name, 0.0));
        return Ok(Figures {
            agents,
            load,
            p_wait: 0.0,
            p_block,
            p_abandon: 0.0,
            mean_wait_s: 0.0,
            mean_wait_served_s: 0.0,
            mean_wait_abandoned_s: None,
            mean_queue: 0.0,
            occupancy,
            awt_s,
            service_level,
            wait_quantiles,
            square_root: None,
        });
    };
    of_queue(&Waiting::new(of, demand, patience)?, agents, load, awt_s)
}

fn of_queue(waiting: &Waiting, agents: f64, load: f64, awt_s: f64) -> Result<Figures, ErlangError> {
    let mut wait_quantiles = QUANTILES;
    for (_, value) in &mut wait_quantiles {
        *value = waiting.wait_quantile(*value, WaitsOf::Everybody)?;
    }
    Ok(Figures {
        agents,
        load,
        p_wait: waiting.p_wait(),
        p_block: 0.0,
        p_abandon: waiting.p_abandon(),
        mean_wait_s: waiting.mean_wait(),
        mean_wait_served_s: waiting.mean_wait_of_served(),
        mean_wait_abandoned_s: waiting.mean_wait_of_abandoned(),
        mean_queue: waiting.mean_queue(),
        occupancy: waiting.occupancy(),
        awt_s,
        service_level: ServiceLevelKind::ALL.map(|kind| (kind, waiting.service_level(kind, awt_s))),
        wait_quantiles,
        square_root: None,
    })
}

fn document(args: &Erlang, model: Model, figures: &Figures, need: Option<Need>) -> Value {
    let levels: serde_json::Map<_, _> =
        figures.service_level.iter().map(|(kind, share)| (kind.slug().to_owned(), json!(share))).collect();
    let quantiles: serde_json::Map<_, _> =
        figures.wait_quantiles.iter().map(|(name, seconds)| ((*name).to_owned(), json!(seconds))).collect();
    json!({
        "model": format!("{model:?}").to_lowercase(),
        "agents": figures.agents,
        "scheduled": args.scheduled(figures.agents),
        "fte": args.fte(figures.agents),
        "load": figures.load,
        "p_wait": figures.p_wait,
        "p_block": figures.p_block,
        "p_abandon": figures.p_abandon,
        "mean_wait_s": figures.mean_wait_s,
        "mean_wait_served_s": figures.mean_wait_served_s,
        "mean_wait_abandoned_s": figures.mean_wait_abandoned_s,
        "wait": quantiles,
        "mean_queue": figures.mean_queue,
        "occupancy": figures.occupancy,
        "awt_s": figures.awt_s,
        "service_level": levels,
        "square_root_agents": figures.square_root,
        "need": need.map(|need| json!({"agents": need.agents, "fractional": need.fractional})),
    })
}

fn print(args: &Erlang, model: Model, figures: &Figures, need: Option<Need>, lang: Lang) -> Result<(), Failure> {
    let mut out = std::io::stdout().lock();
    let say = |en, zh| lang.say(en, zh);
    let percent = |share: f64| format!("{:.2} %", share * 100.0);
    let seconds = |seconds: f64| format!("{seconds:.2} s");
    let mut rows = vec![(say("offered load (Erlang)", "话务量（爱尔兰）").to_owned(), format!("{:.4}", figures.load))];
    if let Some(need) = need {
        let value = format!("{} ({:.2})", need.agents, need.fractional);
        rows.push((say("agents required", "达标所需坐席").to_owned(), value));
    }
    if let Some(agents) = figures.square_root {
        rows.push((say("square-root staffing rule", "按平方根法则").to_owned(), format!("{agents:.2}")));
    }
    rows.push((say("agents", "坐席数").to_owned(), figures.agents.to_string()));
    if args.shows_fte() {
        rows.push((say("agents scheduled", "排班人数").to_owned(), args.scheduled(figures.agents).to_string()));
        rows.push((say("FTE", "全职人力（FTE）").to_owned(), format!("{:.1}", args.fte(figures.agents))));
    }
    rows.push((say("occupancy", "占用率").to_owned(), percent(figures.occupancy)));
    if model == Model::B {
        rows.push((say("blocking rate", "呼损率").to_owned(), percent(figures.p_block)));
    } else {
        rows.push((say("probability of waiting", "排队概率").to_owned(), percent(figures.p_wait)));
        if model == Model::A {
            rows.push((say("abandonment rate", "放弃率").to_owned(), percent(figures.p_abandon)));
        }
        rows.push((say("mean wait, all offered", "平均等待（全部）").to_owned(), seconds(figures.mean_wait_s)));
        rows.push((say("average speed of answer (ASA)", "平均应答速度（ASA）").to_owned(), seconds(figures.mean_wait_served_s)));
        if let Some(wait) = figures.mean_wait_abandoned_s {
            rows.push((say("mean time to abandon", "平均放弃时长").to_owned(), seconds(wait)));
        }
        for (name, wait) in figures.wait_quantiles {
            let name = name.trim_end_matches("_s").to_uppercase();
            rows.push((format!("{} {name}", say("wait, all offered,", "等待（全部）")), seconds(wait)));
        }
        rows.push((say("mean queue length", "平均排队人数").to_owned(), format!("{:.4}", figures.mean_queue)));
    }
    for (kind, share) in figures.service_level {
        let name = format!("{} {}", say("service level", "服务水平"), kind.slug());
        rows.push((name, format!("{} / {} s", percent(share), figures.awt_s)));
    }
    // Chinese letters are two columns wide.
    let width = |text: &str| text.chars().map(|letter| if letter.is_ascii() { 1 } else { 2 }).sum::<usize>();
    let widest = rows.iter().map(|(name, _)| width(name)).max().unwrap_or(0);
    for (name, value) in rows {
        heard(writeln!(out, "{name}{}  {value}", " ".repeat(widest - width(&name))))?;
    }
    Ok(())
}

fn check(path: &Path, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let shown = path.display();
    let unread = |what: String| input(anyhow!("{shown}: {what}; give a CSV file of reference values"));
    let size = std::fs::metadata(path).map_err(|error| unread(format!("cannot be read ({error})")))?.len();
    if size > TABLE_BYTES_MAX {
        return Err(unread(format!("{size} bytes, expected at most {TABLE_BYTES_MAX}")));
    }
    let bytes = std::fs::read(path).map_err(|error| unread(format!("cannot be read ({error})")))?;
    let checked = check_table(&bytes).map_err(|error| input(anyhow!("{shown}: {error}")))?;
    report(&checked, as_json, lang)?;
    if checked.holds() {
        return Ok(());
    }
    Err(Failure::check(format!("{shown}: a value differs by more than {TOLERANCE:e}; see the lines marked OFF")))
}

fn report(checked: &Checked, as_json: bool, lang: Lang) -> Result<(), Failure> {
    if as_json {
        let columns: Vec<_> = checked
            .worst
            .iter()
            .map(|((model, column), worst)| {
                json!({
                    "model": model.to_string(), "column": column, "values": worst.values, "off": worst.off, "line": worst.line,
                    "expected": worst.expected, "found": worst.found,
                })
            })
            .collect();
        let rows: u64 = checked.rows.values().sum();
        return print_json(&json!({ "rows": rows, "tolerance": TOLERANCE, "holds": checked.holds(), "columns": columns }));
    }
    let mut out = std::io::stdout().lock();
    heard(writeln!(out, "{}", lang.say("model column        values  worst    line", "公式  列            数值数  最差     行")))?;
    for ((model, column), worst) in &checked.worst {
        let (values, off, line) = (worst.values, worst.off, worst.line);
        let verdict = if off <= TOLERANCE { "" } else { lang.say("  OFF", "  超差") };
        heard(writeln!(out, "{model:<5} {column:<12} {values:>7}  {off:<7.1e} {line:>5}{verdict}"))?;
    }
    Ok(())
}
