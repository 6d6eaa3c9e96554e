//! Released exit codes stay: 0 for success, 1 for a failed check, 2 for wrong usage and 3 for bad input.
//!
//! Each case is a command line. The baseline has the code that the release returned for it.

use super::facts::Facts;
use std::fs;
use std::process::Stdio;

/// `data` is the directory of a stopped node, and `damaged` one with a damaged log. `missing` does not exist, and `bad.*` cannot
/// be parsed.
const CASES: &[&str] = &[
    "--help",
    "--version",
    "--no-such-flag",
    "no-such-command",
    "answers ask shop.en.toml qwerty",
    "answers check bad.toml",
    "answers check shop.en.toml",
    "answers compare shop.en.toml bad.toml --log data",
    "answers compare shop.en.toml shop.en.toml",
    "answers judged missing",
    "audit verify data",
    "audit verify missing",
    "backtest missing",
    "backup damaged damaged-copy",
    "backup data copy",
    "backup data data",
    "backup missing other-copy",
    "calibrate bad.csv",
    "calibrate missing",
    "capacity missing",
    "cluster",
    "compare scenario.toml",
    "compare scenario.toml --goal profit",
    "completions bash",
    "completions no-such-shell",
    "config check bad.toml",
    "config check missing",
    "config check tidegate.toml",
    "config explain bad.toml",
    "demo --hours never",
    "doctor -c bad.toml",
    "doctor -c tidegate.toml --timeout 0",
    "drill missing",
    "erlang c --arrivals 4/min --aht 5min --target 80/20s",
    "erlang c --arrivals many",
    "erlang --check missing",
    "example no-such-example",
    "example steady",
    "explain 1 --dir missing",
    "explain 99 --dir data",
    "forecast bad.csv",
    "forecast missing",
    "forms check bad.toml",
    "forms check missing",
    "history migrate -c tidegate.toml",
    "history rewind -c tidegate.toml",
    "init .",
    "init new",
    "intervals convert missing out.csv",
    "journal verify damaged",
    "journal verify data",
    "journal verify missing",
    "mail check -c missing",
    "man bad.toml/man1",
    "merge missing missing",
    "outcomes data",
    "outcomes missing",
    "plan bad.toml",
    "plan missing",
    "planner --listen nowhere",
    "replay data",
    "replay missing",
    "restore copy data",
    "restore copy restored",
    "restore missing other",
    "review data --rules bad.toml",
    "review data --rules rules.toml",
    "review data --rules rules.toml --check bad",
    "serve --config bad.toml",
    "serve --listen 127.0.0.1:0 --dir damaged",
    "simulate bad.toml",
    "simulate missing",
    "simulate scenario.toml --precision 2",
    "simulate scenario.toml --reps 2",
    "simulate scenario.toml --verify bad.toml",
    "simulate other.toml --verify result.json",
    "staff bad.csv",
    "staff missing",
    "tune missing -o tuned.toml",
    "workbook scenario missing",
];

#[test]
fn released_exit_codes_stay() {
    let dir = super::samples();
    let path = |name: &str| dir.path().join(name);
    let mut facts = Facts::default();
    let mut note = |case: &str, status: std::process::ExitStatus| {
        facts.add(case, format!("exits {}", status.code().unwrap_or_else(|| panic!("{case}: {status}"))));
    };
    for data in ["data", "damaged"] {
        note("serve, on SIGTERM", super::serve(dir.path(), &format!("--dir {data}")).terminate().0);
    }
    fs::write(path("damaged/wal-00000001.seg"), "not a segment").expect("written");
    fs::write(path("bad.toml"), "[unclosed").expect("written");
    fs::write(path("bad.csv"), "one,two\nx,y\n").expect("written");
    fs::write(path("result.json"), super::json(dir.path(), "simulate scenario.toml --reps 2 --json").to_string()).expect("written");
    let scenario = fs::read_to_string(path("scenario.toml")).expect("the scenario");
    fs::write(path("other.toml"), scenario.replace("agents = 3", "agents = 4")).expect("written");

    let status = |case: &str, out: Stdio| {
        super::binary(dir.path(), case).stdin(Stdio::null()).stdout(out).stderr(Stdio::null()).status().expect("the binary runs")
    };
    for case in CASES {
        note(case, status(case, Stdio::null()));
    }
    note("config schema, to a full disk", status("config schema", fs::File::create("/dev/full").expect("the device").into()));
    let (_, closed) = std::io::pipe().expect("a pipe");
    note("config schema, to a closed pipe", status("config schema", closed.into()));
    facts.assert_compatible("exit-codes");
}
