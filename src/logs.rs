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
/// The crates that a directive for the whole router covers too.
const ROUTER_CRATES: [&str; 9] = ["cell", "store", "cluster", "webhook", "node", "diagnostics", "people", "api", "http"];
/// The crates that a directive for the whole server covers too.
const SERVER_CRATES: [&str; 8] = ["listener", "feature", "services", "ai_agents", "campaigns", "planning", "review", "tools"];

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
    let parse = |directives: &str| EnvFilter::try_new(with_member_crates(directives)).ok();
    let asked = std::env::var(VARIABLE).ok().and_then(|directives| parse(&directives));
    let filter = asked.or_else(|| parse(level).filter(|_| !level.trim().is_empty())).unwrap_or_else(|| EnvFilter::new(DEFAULT));
    let named = filter.to_string();
    let quiet = QUIET
        .iter()
        .filter(|target| !named.contains(&format!("{target}=")))
        .filter_map(|target| format!("{target}=off").parse().ok());
    quiet.fold(filter, EnvFilter::add_directive)
}

/// Makes a directive for `tidegate_router` or `tidegate_server` apply to the crates that hold their code.
fn with_member_crates(directives: &str) -> String {
    let mut all = directives.to_owned();
    for directive in directives.split(',').map(str::trim) {
        let (target, level) = directive.split_once('=').unwrap_or((directive, "trace"));
        let crates = match target {
            "tidegate_router" => ROUTER_CRATES.as_slice(),
            "tidegate_server" => SERVER_CRATES.as_slice(),
            _ => &[],
        };
        all.extend(crates.iter().map(|name| format!(",tidegate_{name}={level}")));
    }
    all
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_directive_for_the_router_or_the_server_reaches_its_crates() {
        let all = super::with_member_crates("warn,tidegate_router=info,tidegate_server");
        for wanted in ["warn", "tidegate_cluster=info", "tidegate_node=info", "tidegate_listener=trace", "tidegate_tools=trace"] {
            assert!(all.split(',').any(|directive| directive == wanted), "{wanted} in {all}");
        }
    }
}
