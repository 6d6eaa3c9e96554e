//! `tidegate drill`: its arguments, its own nodes, and the order of a run. The load itself is `tidegate-drill`'s.

mod output;

use super::cluster::{begin, write_new};
use super::{print_json, runtime, simulate};
use crate::failure::Failure;
use crate::nodes::{Nodes, free_ports};
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::{Args, value_parser};
use rustix::process::{Signal, set_parent_process_death_signal};
use serde_json::json;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_drill::{self as drill, Knee, Mix, Options, Report, Script, Site, Target, Widget};
use tidegate_server::system::{random_token, wall_ms};
use tidegate_sim::scenario::{ClockTime, Span};
use tokio::time::{Instant, sleep_until};

/// The default directory of a set-up.
const SETUP: &str = "drill-setup";
/// Time to open the event stream before the first customer is due.
const LEAD: Duration = Duration::from_secs(1);
/// Seats with a phone for each agent of the scenario, so that a set-up also serves a larger scale or a search.
const SEATS_PER_AGENT: usize = 16;
const SEATS_MAX: usize = 10_000;
const DAY_S: u32 = 86_400;

/// `tidegate drill`.
#[derive(Debug, Args)]
pub struct Drill {
    /// A scenario file or a workbook, as for `simulate`.
    #[arg(required_unless_present = "node")]
    scenario: Option<PathBuf>,
    /// Running nodes, as `http(s)://HOST:PORT`, separated by commas. Without it the drill starts its own.
    #[arg(long, value_name = "URL", value_delimiter = ',', conflicts_with_all = ["cluster", "kill_leader"])]
    against: Vec<String>,
    /// Write the configuration that --against needs into --dir, and exit.
    #[arg(long, conflicts_with_all = ["against", "cluster", "kill_leader", "find_limit", "report", "shard"])]
    prepare: bool,
    /// The directory of the set-up, by default `drill-setup`. If the drill starts its own nodes, their data is kept here.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// A file whose first line is an administration token; defaults to admin.token in --dir.
    #[arg(long, value_name = "FILE", requires = "against")]
    token_file: Option<PathBuf>,
    /// With --prepare: the number of the tenant for drills.
    #[arg(long, default_value_t = 1, requires = "prepare", value_parser = value_parser!(u32).range(1..))]
    tenant: u32,
    /// With --prepare: the IP address at which the nodes reach the drill's machine.
    #[arg(long, value_name = "IP", default_value = "127.0.0.1", requires = "prepare")]
    host: IpAddr,
    /// With --prepare: the first of five consecutive ports.
    #[arg(long, default_value_t = 8180, requires = "prepare", value_parser = value_parser!(u16).range(1..=65_531))]
    port: u16,
    /// Multiplier on arrivals and staffing.
    #[arg(long, default_value_t = 1.0, value_parser = |text: &str| between(text, 0.001, 10_000.0))]
    scale: f64,
    /// Scenario seconds in a real second.
    #[arg(long, default_value_t = 60.0, value_parser = |text: &str| between(text, 1.0, 100_000.0))]
    speed: f64,
    /// Weights of the channels among customers.
    #[arg(long, value_name = "WEIGHTS", default_value = "web=60,wechat=25,email=5,voice=10")]
    channels: Mix,
    /// Whose requests web customers make: the current widget's, the old widget's, or only a session and a WebSocket.
    #[arg(long, default_value = "current", value_parser = ["current", "old", "none"])]
    widget: String,
    /// The share of web customers who return with a visitor id and a warm cache.
    #[arg(long, value_name = "SHARE", default_value_t = 0.3, value_parser = |text: &str| between(text, 0.0, 1.0))]
    returning: f64,
    /// Add a rush: this many pages are open beforehand and begin at once.
    #[arg(long, value_name = "PAGES", conflicts_with = "find_limit", value_parser = value_parser!(u32).range(1..=1_000_000))]
    rush: Option<u32>,
    /// With --rush: a time on the scenario's clock, or a duration since its start, such as 90min.
    #[arg(long, value_name = "TIME", default_value = "00:00", requires = "rush", value_parser = rush_at)]
    rush_at: RushAt,
    /// Random seed; defaults to the scenario's.
    #[arg(long)]
    seed: Option<u64>,
    /// Start a cluster of this many nodes (3 to 7) on this machine.
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(3..=7))]
    cluster: Option<u16>,
    /// Kill the leader at the peak, and restart it two seconds later.
    #[arg(long, requires = "cluster", conflicts_with = "find_limit")]
    kill_leader: bool,
    /// Play only part I of N of the web customers. Part 1 also plays the agents, WeChat, e-mail and voice.
    #[arg(long, value_name = "I/N", value_parser = crate::cli::shard, requires_all = ["against", "start_at"])]
    shard: Option<(u64, u64)>,
    /// When to start, in Unix seconds; the same for every shard.
    #[arg(long, value_name = "SECONDS")]
    start_at: Option<u64>,
    /// Raise the peak's load step by step until the node falls behind, and report the knee.
    #[arg(long, conflicts_with_all = ["shard", "start_at"])]
    find_limit: bool,
    /// With --find-limit: the length of a step.
    #[arg(long, value_name = "SECONDS", default_value_t = 10, requires = "find_limit", value_parser = value_parser!(u64).range(1..=3_600))]
    step: u64,
    /// With --find-limit: the most steps to run.
    #[arg(long, value_name = "N", default_value_t = 10, requires = "find_limit", value_parser = value_parser!(u8).range(1..=30))]
    steps: u8,
    /// Write a self-contained HTML report in the language of --lang.
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    /// Serve this configuration until the parent process ends: what a drill starts for each of its own nodes.
    #[arg(long, hide = true)]
    node: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
enum RushAt {
    Clock(ClockTime),
    After(Span),
}

fn rush_at(text: &str) -> Result<RushAt, &'static str> {
    let read = text.parse().map(RushAt::Clock).or_else(|_| text.parse().map(RushAt::After));
    read.map_err(|_| "write a time of day or a duration, such as 00:00 or 90min")
}

fn options(args: &Drill, start: ClockTime) -> Options {
    let mut options = Options::new(args.scale, args.speed, args.channels);
    (options.seed, options.shard) = (args.seed, args.shard.unwrap_or((1, 1)));
    (options.returning, options.rush) = (args.returning, args.rush.unwrap_or(0) as usize);
    options.widget = match args.widget.as_str() {
        "old" => Widget::Old,
        "none" => Widget::None,
        _ => Widget::Current,
    };
    options.rush_at = Duration::from_secs_f64(match args.rush_at {
        RushAt::Clock(at) => ((at.seconds() + DAY_S - start.seconds()) % DAY_S).into(),
        RushAt::After(after) => after.seconds(),
    });
    options
}

fn between(text: &str, least: f64, most: f64) -> Result<f64, String> {
    text.parse()
        .ok()
        .filter(|number| (least..=most).contains(number))
        .ok_or_else(|| format!("write a number from {least} to {most}"))
}

impl From<drill::Error> for Failure {
    fn from(error: drill::Error) -> Self {
        if matches!(error, drill::Error::Input(_)) { Self::Input(error.into()) } else { Self::Check(error.into()) }
    }
}

pub fn run(args: &Drill, lang: Lang) -> Result<(), Failure> {
    if let Some(file) = &args.node {
        set_parent_process_death_signal(Some(Signal::KILL)).context("cannot tie the node to its parent process")?;
        let program = std::env::current_exe().context("cannot find the tidegate executable")?;
        let error = std::process::Command::new(program).args(["serve", "--json", "--config"]).arg(file).exec();
        return Err(anyhow!(error).context("cannot start a node").into());
    }
    let path = args.scenario.clone().unwrap_or_default();
    // For errors with the file's own lines.
    simulate::read_in(&path, lang)?;
    let texts = simulate::texts_in(&path, lang)?;
    let options = options(args, texts.scenario.start);
    let script = Script::new(texts.scenario, &texts.policy, options)?;
    if args.prepare {
        return prepare(args, &script, lang);
    }
    if let Some(page) = &args.report {
        let opened = std::fs::File::options().create(true).append(true).open(page);
        opened.with_context(|| format!("{} cannot be written", page.display())).map_err(Failure::Input)?;
    }
    tidegate_server::listener::raise_open_file_limit();
    runtime()?.block_on(async {
        tokio::select! {
            done = conduct(args, script, lang) => done,
            _ = tokio::signal::ctrl_c() => Err(Failure::check("the drill was interrupted")),
        }
    })
}

fn seats(script: &Script, is_generous: bool) -> usize {
    if is_generous { (SEATS_PER_AGENT * script.agents()).min(SEATS_MAX).max(script.agents()) } else { script.agents() }
}

/// A node's configuration with the drill's tenant.
fn configuration(site: &Site, script: &Script, port: u16, data_dir: &str) -> Result<String, Failure> {
    let (listen, tenant) = (SocketAddr::new(site.listen_host(), port), site.tenant_table(script)?);
    let admin = "[[admin]]\nname = \"drill\"\nscope = \"admin\"\ntoken_file = \"admin.token\"";
    Ok(format!("listen = \"{listen}\"\ndata_dir = \"{data_dir}\"\n\n{admin}\n\n{tenant}"))
}

/// Writes the files of one node without a cluster, and returns its configuration's path.
fn write_node(dir: &Path, site: &Site, script: &Script, port: u16) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display())).map_err(Failure::Input)?;
    write_new(dir, "tidegate.toml", &configuration(site, script, port, "data")?, 0o644)?;
    write_new(dir, "admin.token", &format!("{}\n", random_token()?), 0o600)?;
    site.write(dir, script)?;
    Ok(dir.join("tidegate.toml"))
}

fn prepare(args: &Drill, script: &Script, lang: Lang) -> Result<(), Failure> {
    let dir = args.dir.clone().unwrap_or_else(|| SETUP.into());
    let file = write_node(&dir, &Site::new(args.tenant, args.host, args.port + 1, seats(script, true))?, script, args.port)?;
    if args.json {
        return print_json(&json!({ "configuration": file }));
    }
    let next = lang.say(
        "Start a node with this file, or copy its [[tenant]] and the drill-* files to your own nodes:",
        "用此文件启动节点，或将其中的 [[tenant]] 和 drill-* 文件复制到自己的节点：",
    );
    println!("{next}\n  tidegate serve -c {}", file.display());
    println!("{} --against http://HOST:{}", lang.say("Then run the drill with", "然后运行演练，加上"), args.port);
    Ok(())
}

/// Starts the drill's own nodes, once this machine's limits are known to suffice.
async fn start_nodes(args: &Drill, script: &Script, dir: &Path) -> Result<(Nodes, Target), Failure> {
    let many = args.cluster.unwrap_or(1);
    let port = free_ports(3 * many + 2)?;
    let site = Site::new(1, Ipv4Addr::LOCALHOST.into(), port + many, seats(script, args.find_limit))?;
    let sites: Vec<_> = (0..many).map(|at| (format!("http://127.0.0.1:{}", port + at), site.of_node(at))).collect();
    if !args.find_limit {
        drill::check_limits(script, &Target::new(&sites, "")?)?;
    }
    let files = if many == 1 { vec![write_node(dir, &site, script, port)?] } else { begin(dir, many, 1, port)? };
    if many > 1 {
        site.write(dir, script)?;
        for ((file, (_, site)), at) in files.iter().zip(&sites).zip(0..) {
            let example = std::fs::read_to_string(file).with_context(|| format!("{} cannot be read", file.display()))?;
            let cluster = example.find("\n[cluster]").map_or("", |at| &example[at..]);
            let text = configuration(site, script, port + at, &format!("node{}", at + 1))? + cluster;
            std::fs::write(file, text).with_context(|| format!("{} cannot be written", file.display()))?;
        }
    }
    let nodes = Nodes::start(files, port, vec!["drill".to_owned()], dir)?;
    nodes.leader().await?;
    let target = Target::new(&sites, &nodes.token)?;
    Ok((nodes, target))
}

fn running_nodes(args: &Drill) -> Result<Target, Failure> {
    let dir = args.dir.clone().unwrap_or_else(|| SETUP.into());
    let (site, file) = (Site::read(&dir)?, args.token_file.clone().unwrap_or_else(|| dir.join("admin.token")));
    let token = std::fs::read_to_string(&file).with_context(|| format!("{} cannot be read", file.display()));
    let sites: Vec<_> = args.against.iter().map(|url| (url.clone(), site.clone())).collect();
    Ok(Target::new(&sites, token.map_err(Failure::Input)?.lines().next().unwrap_or_default().trim())?)
}

async fn conduct(args: &Drill, script: Script, lang: Lang) -> Result<(), Failure> {
    let temporary = tempfile::tempdir().context("cannot create a temporary directory")?;
    let (mut nodes, target) = if args.against.is_empty() {
        let (nodes, target) = start_nodes(args, &script, args.dir.as_deref().unwrap_or(temporary.path())).await?;
        (Some(nodes), target)
    } else {
        (None, running_nodes(args)?)
    };
    let (document, shown, verdict) = if args.find_limit {
        let knee = search(args, &script, &target, lang).await?;
        (json!(knee), output::of_search(&knee, lang), knee.steps.iter().try_for_each(|step| judge(&step.report)))
    } else {
        let (report, killed) = play(args, script, &target, nodes.as_mut(), lang).await?;
        let mut document = json!(report);
        document["killed"] = json!(killed.map(|(node, at_s)| json!({ "node": node, "at_s": at_s })));
        (document, output::of_run(&report, killed, lang), judge(&report))
    };
    super::note_development_build(lang);
    if args.json {
        print_json(&document)?;
    } else {
        print!("{}", shown.text());
    }
    if let Some(page) = &args.report {
        std::fs::write(page, shown.page(&document, lang)).with_context(|| format!("{} cannot be written", page.display()))?;
    }
    // Data that is kept should be that of stopped nodes, which `explain` and `replay` can read.
    if let Some(nodes) = nodes.as_mut().filter(|_| args.dir.is_some()) {
        nodes.leader().await?;
        nodes.end().await?;
    }
    verdict
}

fn judge(report: &Report) -> Result<(), Failure> {
    if !report.ledger.agree {
        return Err(Failure::check("the ledgers differ"));
    }
    if report.load.errors.is_empty() { Ok(()) } else { Err(Failure::check("customers or agents met errors")) }
}

/// One run, with the node that was killed and when.
async fn play(
    args: &Drill,
    script: Script,
    target: &Target,
    nodes: Option<&mut Nodes>,
    lang: Lang,
) -> Result<(Report, Option<(usize, f64)>), Failure> {
    let mut drill = drill::Drill::prepare(script, target, None).await?;
    let wait = args.start_at.map(|at_s| Duration::from_millis(at_s.saturating_mul(1_000).saturating_sub(wall_ms())));
    if wait.is_some_and(|wait| !(3..=86_400).contains(&wait.as_secs())) {
        return Err(Failure::Input(anyhow!("--start-at must be at least 3 seconds after the set-up ends, and within a day")));
    }
    let (start, peak, mut killed) = (Instant::now() + wait.unwrap_or(LEAD.max(drill.script().lead())), drill.script().peak(), None);
    eprintln!("{}", output::announcement(drill.script(), lang));
    let kill = async {
        let Some(nodes) = nodes.filter(|_| args.kill_leader) else { return Ok(()) };
        sleep_until(start + peak).await;
        Ok(nodes.kill_leader(|at| killed = Some((at + 1, start.elapsed().as_secs_f64()))).await?)
    };
    let (report, ()) = tokio::try_join!(async { Ok::<_, Failure>(drill.play(start).await?) }, kill)?;
    Ok((report, killed))
}

async fn search(args: &Drill, script: &Script, target: &Target, lang: Lang) -> Result<Knee, Failure> {
    let (mut knee, mut before) = (Knee::default(), None);
    while let Some(factor) = knee.next_factor().filter(|_| knee.steps.len() < args.steps.into()) {
        let prepared = match script.held_at_peak(Duration::from_secs(args.step), factor) {
            Ok(step) => drill::Drill::prepare(step, target, before.take()).await,
            Err(error) => Err(error),
        };
        let drill = match prepared {
            // The steps so far are a result even if this machine or the set-up allows no higher one.
            Err(drill::Error::Input(limit)) if !knee.steps.is_empty() => {
                eprintln!("{}", crate::l10n::errors(&limit, lang));
                break;
            }
            prepared => before.insert(prepared?),
        };
        eprintln!("{}", output::announcement(drill.script(), lang));
        knee.add(factor, drill.play(Instant::now() + LEAD).await?);
    }
    Ok(knee)
}
