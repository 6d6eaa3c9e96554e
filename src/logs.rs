//! What the node writes to standard error, in which form, and how the level changes while it runs.
//!
//! The variable TIDEGATE_LOG wins over the configuration, so that an operator can ask for more without editing a file. It
//! refuses to know what is logged.

use std::io::IsTerminal;
use tidegate_server::config::file::LogFormat;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, fmt, reload};

/// The variable that wins over the configuration.
const VARIABLE: &str = "TIDEGATE_LOG";
/// The engine of the log warns of each heartbeat that a dead node misses, twenty times a second for each cell; the transport says it once.
const DEFAULT: &str = "warn,openraft=error";
/// Libraries that log callers' numbers, tools' results and every stray packet. They are silent unless a directive names them.
const QUIET: [&str; 2] = ["rmcp", "str0m"];
/// Modules whose older names still work in directives.
const TARGETS: [(&str, &str); 4] =
    [("r::live", "r::actors"), ("::standing", "::queue_position"), ("::floor", "::server"), ("::hearing", "::live_review")];
/// The crates that a directive for the whole server covers too.
const SERVER_CRATES: [&str; 8] = ["listener", "feature", "services", "ai_agents", "campaigns", "planning", "review", "tools"];
/// Modules of the server that are now in other crates, and their paths there.
const MOVED: [(&str, &str); 7] = [
    ("ai", "ai_agents"),
    ("campaigns", "campaigns"),
    ("tools", "tools"),
    ("workforce", "planning::workforce"),
    ("look_ahead", "planning::look_ahead"),
    ("live_review", "review::live_review"),
    ("training", "review::training"),
];

/// The level of a process's log.
#[derive(Clone, Debug)]
pub struct Logs {
    level: reload::Handle<EnvFilter, Registry>,
}

impl Logs {
    /// Starts writing. `level` is a level or directives; empty for warnings.
    pub fn start(level: &str, format: LogFormat) -> Self {
        let (filter, handle) = reload::Layer::new(filter(level));
        let lines = fmt::layer().with_writer(std::io::stderr);
        let lines = match format {
            LogFormat::Text if std::io::stderr().is_terminal() => lines.boxed(),
            LogFormat::Text => lines.with_ansi(false).boxed(),
            LogFormat::Json => lines.json().flatten_event(true).boxed(),
        };
        tracing_subscriber::registry().with(filter).with(lines).init();
        Self { level: handle }
    }

    /// Another level from now on.
    pub fn set(&self, level: &str) {
        if let Err(error) = self.level.reload(filter(level)) {
            tracing::error!(%error, "the log level cannot be changed");
        }
    }
}

fn filter(level: &str) -> EnvFilter {
    let parse = |directives: &str| EnvFilter::try_new(with_current_targets(directives)).ok();
    let asked = std::env::var(VARIABLE).ok().and_then(|directives| parse(&directives));
    let filter = asked.or_else(|| parse(level).filter(|_| !level.trim().is_empty())).unwrap_or_else(|| EnvFilter::new(DEFAULT));
    let named = filter.to_string();
    let quiet = QUIET
        .iter()
        .filter(|target| !named.contains(&format!("{target}=")))
        .filter_map(|target| format!("{target}=off").parse().ok());
    quiet.fold(filter, EnvFilter::add_directive)
}

/// Makes a directive for `tidegate_router`, or for a module of the server, apply to the crates that hold the code.
fn with_current_targets(directives: &str) -> String {
    let mut all = directives.to_owned();
    for directive in directives.split(',').map(str::trim) {
        let (target, level) = directive.split_once('=').unwrap_or((directive, "trace"));
        let target = TARGETS.iter().fold(target.to_owned(), |target, (old, new)| target.replace(old, new));
        let current = match target.split_once("::").unwrap_or((&target, "")) {
            ("tidegate_router", "") => {
                ["cell", "store", "cluster", "webhook", "node", "diagnostics", "people", "api", "http"].map(str::to_owned).to_vec()
            }
            ("tidegate_router", path) if path.starts_with("cluster") || path.starts_with("webhook") => vec![path.to_owned()],
            ("tidegate_router", path) => {
                ["cell", "store", "node", "diagnostics", "api"].map(|name| format!("{name}::{path}")).to_vec()
            }
            ("tidegate_server", "") => SERVER_CRATES.map(str::to_owned).to_vec(),
            ("tidegate" | "tidegate_server", path) if path.starts_with("listener") || path.starts_with("forwarding") => {
                vec![format!("listener::{path}")]
            }
            ("tidegate" | "tidegate_server", path) if let Some(moved) = moved_from_server(path) => vec![moved],
            ("tidegate", path) if !path.is_empty() => vec![format!("server::{path}")],
            _ => Vec::new(),
        };
        all.extend(current.iter().map(|target| format!(",tidegate_{target}={level}")));
    }
    all
}

fn moved_from_server(path: &str) -> Option<String> {
    let module = path.split("::").next()?;
    let (_, now) = MOVED.iter().find(|(old, _)| *old == module)?;
    Some(path.replacen(module, now, 1))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_directive_for_the_router_reaches_its_crates() {
        let all = super::with_current_targets("warn,tidegate_router=info,tidegate_router::live=debug,tidegate::ai");
        for wanted in ["warn", "tidegate_cluster=info", "tidegate_node::actors=debug", "tidegate_ai_agents=trace"] {
            assert!(all.split(',').any(|directive| directive == wanted), "{wanted} in {all}");
        }
    }

    #[test]
    fn a_directive_for_the_server_reaches_its_crates() {
        let all = super::with_current_targets(
            "tidegate_server=info,tidegate_server::forwarding=debug,tidegate_server::campaigns::runner",
        );
        for wanted in ["listener=info", "tools=info", "listener::forwarding=debug", "campaigns::runner=trace"] {
            assert!(all.split(',').any(|directive| directive == format!("tidegate_{wanted}")), "{wanted} in {all}");
        }
    }
}
