//! Which tests of the workspace build each part runs, as nextest filters, and the check that together they leave none out.
//!
//! For the parts that run on every commit, `.config/nextest.toml` also takes away the modules named `nightly`.
//! Plain `cargo test` runs the default members' tests, except the binary's `integration` and those that are marked `#[ignore]`.

use anyhow::{Result, ensure};

use crate::long_tier;
use crate::parts::{PARTS, Part, Tier, Work};
use crate::process::{Run, is_set};
use crate::suites::{self, END_TO_END};

pub const NODES: &str = "binary_id(=tidegate::integration) & test(/^(api|demo|drill|product|security|serve|tutorials|voice)::/) - test(/^serve::(cluster|shards)::/)";
pub const CLUSTER: &str = "package(tidegate) & test(/^serve::(cluster|shards)::/)";
pub const BROWSER: &str = "package(tidegate-browser)";
pub const FUZZ: &str = "package(tidegate-fuzz)";
pub const UPGRADE: &str =
    "package(tidegate) & test(/^serve::(cluster::rolling|cluster::records|shards::upgrade|golden::interrupted)::nightly::/)";
pub const STALE_LEADER: &str = "package(tidegate) & test(/^serve::cluster::stale::/)";
pub(crate) const STORMS: &str = "package(tidegate-wire) & test(storms_lose_and_repeat_nothing)";
pub const PRODUCT: &str = "package(tidegate) & test(/^product::nightly::/)";
pub const EMBEDDINGS: &str = "package(tidegate) & test(/^serve::ai_knowledge::nightly::/)";
pub const SPEECH: &str = "package(tidegate) & test(/^voice::speech::nightly::/)";
pub const MODEL_SERVER: &str = "package(tidegate-model-client) & test(/^real::/)";
/// The long simulations, which `--quick` leaves out.
const SLOW: &str = "test(/^(rig|why|plan)::/)";
/// The libraries' tests that `cargo test` ignores because they need a peer.
const WITH_PEERS: &str = "test(/::foreign::|pyarrow|pyworkforce|dkimpy|openpyxl/)";
/// No test, but the child process of others.
const CHILD: &str = "test(/::the_node_that_is_killed$/)";

fn any<T: AsRef<str>>(filters: impl IntoIterator<Item = T>) -> String {
    filters.into_iter().fold("(none()".to_owned(), |all, filter| format!("{all} | ({})", filter.as_ref())) + ")"
}

/// The part `balanced`: tests that know a node only by its address.
pub(crate) fn balanced() -> String {
    const TESTS: &str = "package(tidegate-browser) | package(tidegate) & test(/^(api::(document|platform)|security::people|serve::\
        (ai|identity|look_ahead|models|resources::(agents|queues)|tasks|tenancy::(changes|grants)|webhooks|wechat))::/)";
    /// These use something that each node has for itself.
    const OF_ONE_NODE: [&str; 7] = [
        // Its metrics.
        "over_http_alone|counted_once",
        // Its audit log.
        "people_sign_in|^settings::people_and_answers|^console::a_supervisor_steps_into",
        // Its data directory.
        "::survival::|when_the_token_expires|a_task_starts_at_its_time",
        // Its history file, into which the test writes past weeks.
        "^controls::workforce::|^workforce::nightly::a_week_is_planned",
        // The thread that applies its log, which the test stalls.
        "while_nothing_is_decided",
        // Its limit of one AI replay at a time.
        "^ai_replay::nightly::",
        // The directory and the first link of `tidegate init`.
        "^journey::",
    ];
    format!("({TESTS}) - test(/{}/)", OF_ONE_NODE.join("|"))
}

/// The test binaries of plain `cargo test`, without the tests that need a peer.
fn libraries() -> String {
    let members = suites::default_members().expect("the part `build` has run");
    let packages = any(members.iter().map(|name| format!("package(={name})")));
    format!("{packages} - binary_id(={END_TO_END}) - {WITH_PEERS}")
}

/// The part `tests`: whatever no other part of its tier runs.
pub fn in_process() -> String {
    let libraries = libraries();
    let others = [&libraries, NODES, CLUSTER, BROWSER, FUZZ];
    format!("not {}", any(others.into_iter().chain(is_set("TIDEGATE_QUICK").then_some(SLOW))))
}

/// The tests of the space-separated `crates`, except those that have a part of their own.
pub fn of_crates(crates: &str) -> String {
    let package = |name| if name == "tidegate" { "package(tidegate)".to_owned() } else { format!("package(tidegate-{name})") };
    format!("{} - {}", any(crates.split(' ').map(package)), any([UPGRADE, PRODUCT, EMBEDDINGS, SPEECH, MODEL_SERVER, STORMS]))
}

/// Tests on the real clock have two sizes, and the gate runs the smaller. So only `--full` runs the gate's tests again.
pub(crate) fn beyond_the_gate(filter: &str) -> String {
    let settings = include_str!("../../.config/nextest.toml");
    let gate = settings.split("'''").nth(1).expect("the default filter is the first multi-line string");
    if long_tier::is_full() { filter.to_owned() } else { format!("({filter}) - ({})", gate.trim()) }
}

/// The names of the tests that `filter` selects. `ignored` is a value of nextest's `--run-ignored`.
fn list(filter: &str, ignored: &str) -> Result<String> {
    let arguments = format!("list --ignore-default-filter --message-format oneline --run-ignored {ignored} --filterset");
    suites::on_the_build(&arguments).arg(filter).read()
}

/// The names of the tests that neither `cargo test` nor any of `parts` runs.
fn left_out<'a>(parts: impl Iterator<Item = &'a Part>) -> Result<String> {
    let selected = parts.filter_map(|part| match part.work {
        Work::Nextest(filter, _) if part.tier == Tier::Nightly => Some(filter()),
        Work::Nextest(filter, _) => Some(format!("default() & ({})", filter())),
        _ => None,
    });
    let filter = format!("not ({} | {CHILD})", any(selected));
    Ok(list(&filter, "only")? + &list(&format!("{filter} - ({})", libraries()), "default")?)
}

/// The part `tiers`.
pub fn check_tiers() -> Result<()> {
    let planted = left_out(PARTS.iter().filter(|part| part.name != "seeds-store"))?;
    ensure!(planted.contains("keys::tests::nightly::"), "without the part seeds-store, its long test was not missed:\n{planted}");
    let missed = left_out(PARTS.iter())?;
    ensure!(missed.trim().is_empty(), "no part runs these tests; add their crate to one in xtask/src/parts.rs:\n{missed}");
    let misplaced = format!("not ({CHILD} | binary_id(={END_TO_END})) & ({} - default() | {WITH_PEERS})", libraries());
    let misplaced = list(&misplaced, "default")?;
    ensure!(misplaced.trim().is_empty(), "these need a peer or belong to the long tier; mark them with #[ignore]:\n{misplaced}");
    Ok(())
}
