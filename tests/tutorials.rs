//! Every tutorial, run as a newcomer would: its blocks one after another in an empty directory; and the same in both languages.
//!
//! The blocks of a page are one script under `bash -euo pipefail`, with `tidegate` on the PATH. A page that hangs is ended by
//! `timeout`; whatever it started is ended with its session.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const PAGES: [&str; 3] = ["operator", "planner", "platform"];

fn page(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/start").join(name)
}

/// The `sh` blocks of a page, in order.
fn blocks(name: &str) -> Vec<String> {
    blocks_of(name, "sh")
}

fn blocks_of(name: &str, kind: &str) -> Vec<String> {
    let text = fs::read_to_string(page(name)).unwrap_or_else(|error| panic!("{name}: {error}"));
    let begin = format!("```{kind}\n");
    let mut parts = text.split(begin.as_str());
    parts.next();
    parts.map(|part| part.split("```").next().unwrap_or("").to_owned()).collect()
}

#[track_caller]
fn run(name: &str) {
    let dir = tempfile::tempdir().expect("an empty directory");
    let (work, path) = (dir.path().join("work"), dir.path().join("bin"));
    fs::create_dir(&work).expect("made");
    fs::create_dir(&path).expect("made");
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_tidegate"), path.join("tidegate")).expect("linked");
    let script = format!("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{}", blocks(&format!("{name}.md")).join("\n"));
    let paths = format!("{}:{}", path.display(), std::env::var("PATH").expect("a PATH"));
    let output = Command::new("timeout")
        .args(["--kill-after=5", "240", "bash", "-euo", "pipefail", "-c", &script])
        .current_dir(&work)
        .env("PATH", paths)
        .env_remove("TIDEGATE_LANG")
        .env_remove("TIDEGATE_LOG")
        .output()
        .expect("a shell");
    let said = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let log = fs::read_to_string(work.join("node.log")).unwrap_or_default();
    let (out, err) = (said(&output.stdout), said(&output.stderr));
    assert!(output.status.success(), "{name}: {}\n{out}\n{err}\nnode.log:\n{log}", output.status);
}

#[test]
fn operators_page_runs() {
    run("operator");
}

#[test]
fn planners_page_runs() {
    run("planner");
}

/// From the recorded trace to a plan: each `$` line is run, and what the page shows below it must be printed, line by line and figure by figure;
/// `[…]` stands for lines that it leaves out.
#[test]
fn the_bank_s_day_gives_the_figures_that_the_page_shows() {
    let dir = tempfile::tempdir().expect("an empty directory");
    std::os::unix::fs::symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples"), dir.path().join("examples"))
        .expect("linked");
    let binary = Path::new(env!("CARGO_BIN_EXE_tidegate")).parent().expect("its directory");
    let paths = format!("{}:{}", binary.display(), std::env::var("PATH").expect("a PATH"));
    let (mut runs, mut figures) = (0, 0);
    for block in blocks_of("planner.md", "console") {
        for part in format!("\n{block}").split("\n$ ").skip(1) {
            let (line, shown) = part.split_once('\n').unwrap_or((part, ""));
            let mut shell = Command::new("bash");
            shell.args(["-euo", "pipefail", "-c", line]).current_dir(dir.path()).env("PATH", &paths);
            let output = shell.env_remove("TIDEGATE_LANG").env_remove("TIDEGATE_LOG").output().expect("a shell");
            let printed = format!("{}{}", String::from_utf8_lossy(&output.stderr), String::from_utf8_lossy(&output.stdout));
            assert!(output.status.success(), "{line}: {}\n{printed}", output.status);
            let mut rest = printed.lines();
            for wanted in shown.lines().filter(|line| *line != "[…]") {
                assert!(rest.any(|line| line == wanted), "{line}\n{printed}\nlacks, in its place,\n{wanted}");
                figures += 1;
            }
            runs += 1;
        }
    }
    assert!(runs >= 6 && figures >= 20, "{runs} commands, {figures} lines");
}

#[test]
fn platform_teams_page_runs() {
    run("platform");
}

/// The Chinese page has the same blocks, so that one run proves both.
#[test]
fn both_languages_have_the_same_blocks() {
    for name in PAGES {
        let (english, chinese) = (blocks(&format!("{name}.md")), blocks(&format!("{name}.zh.md")));
        assert!(english.len() >= 3, "{name}");
        assert_eq!(english, chinese, "{name}");
        let shown = |page: String| blocks_of(&page, "console");
        assert_eq!(shown(format!("{name}.md")), shown(format!("{name}.zh.md")), "{name}");
    }
}
