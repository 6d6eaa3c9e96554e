//! The commands of the tutorials and the README, run as a newcomer would: in an empty directory, with `tidegate` on the PATH.
//!
//! A tutorial's `sh` blocks are one script under `bash -euo pipefail`, and its `text` blocks are excerpts of what that prints. In a
//! `console` block each `$` line is run, and must print the lines below it. `[…]` stands for lines that the page leaves out.

use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const TUTORIALS: [&str; 3] = ["operator", "planner", "platform"];
const READMES: [&str; 2] = ["README.md", "README.zh.md"];
/// One of the bank's original files, which the repository does not hold.
const BANK_FILE: &str = "may.txt.gz";

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The fenced blocks of one kind in `docs/start/{name}.md`, in order.
fn blocks(name: &str, kind: &str) -> Vec<String> {
    let text = read(&format!("docs/start/{name}.md"));
    text.split(&format!("```{kind}\n")).skip(1).map(|part| part.split("```").next().unwrap_or("").to_owned()).collect()
}

fn empty_directory() -> TempDir {
    tempfile::tempdir().expect("an empty directory")
}

/// Runs a script that must succeed, and returns its stderr followed by its stdout. Whatever it started ends with it.
#[track_caller]
fn shell(dir: &TempDir, script: &str) -> String {
    if script.contains("curl") {
        tidegate_harness::require(&["curl"]);
    }
    let binary = std::env::var_os("TIDEGATE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_tidegate").into());
    let binaries = Path::new(&binary).parent().expect("the binary's directory");
    let output = Command::new("timeout")
        .args(["--kill-after=5", "240", "bash", "-euo", "pipefail", "-c"])
        .arg(format!("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{script}"))
        .current_dir(dir)
        .env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").expect("a PATH")))
        .env("TIDEGATE__LISTEN", "127.0.0.1:0")
        .env_remove("TIDEGATE_LANG")
        .env_remove("TIDEGATE_LOG")
        .output()
        .expect("a shell");
    let printed = format!("{}{}", String::from_utf8_lossy(&output.stderr), String::from_utf8_lossy(&output.stdout));
    assert!(output.status.success(), "{script}\n{}\n{printed}", output.status);
    printed
}

/// Checks that the lines shown were printed in that order, and returns their number.
#[track_caller]
fn assert_printed(shown: &str, printed: &str) -> usize {
    let (wanted, mut rest): (Vec<_>, _) = (shown.lines().filter(|line| *line != "[…]").collect(), printed.lines());
    for wanted in &wanted {
        assert!(rest.any(|line| line == *wanted), "{printed}\nlacks, in its place,\n{wanted}");
    }
    wanted.len()
}

#[track_caller]
fn follow(tutorial: &str) -> (TempDir, String) {
    let dir = empty_directory();
    let printed = shell(&dir, &blocks(tutorial, "sh").join("\n"));
    for shown in blocks(tutorial, "text") {
        assert_printed(&shown, &printed);
    }
    (dir, printed)
}

#[test]
fn the_operator_tutorial_runs() {
    let (dir, printed) = follow("operator");
    for wanted in ["/chat/?inbox=shop", "/desk/#token=", "/wall/#token=", "requires = { returns = 1 }", "config.reload"] {
        assert!(printed.contains(wanted), "no {wanted} in\n{printed}");
    }
    assert!(dir.path().join("backup/manifest.json").exists());
    assert!(printed.contains("tidegate serve --config team/tidegate.toml"), "{printed}");
    assert!(!printed.contains("no allow-list"), "{printed}");

    let live = shell(
        &dir,
        r"sed -i -E 's/^# (\[http\]|public_url|trusted_proxies)/\1/' team/tidegate.toml
          tidegate serve --config team/tidegate.toml > team.out &
          until grep -qs /sign-in/# team.out; do kill -0 $!; sleep 0.2; done
          kill $!; wait $!; cat team.out",
    );
    assert!(live.contains("https://support.example.com/sign-in/#"), "{live}");
    assert!(!live.contains("as an agent"), "{live}");
}

#[test]
fn the_platform_tutorial_runs() {
    let (_, printed) = follow("platform");
    assert_eq!(printed.matches("It arrives tomorrow.").count(), 1, "sent twice, stored once:\n{printed}");
    assert!(printed.contains(r#""exit":"served""#), "{printed}");
}

#[test]
fn the_planner_tutorial_runs_and_prints_what_it_shows() {
    let (dir, _) = follow("planner");
    let (mut commands, mut lines) = (0, 0);
    for block in blocks("planner", "console") {
        for part in format!("\n{block}").split("\n$ ").skip(1) {
            let (command, shown) = part.split_once('\n').unwrap_or((part, ""));
            lines += assert_printed(shown, &shell(&dir, command));
            commands += 1;
        }
    }
    assert!(commands >= 6 && lines >= 20, "{commands} commands, {lines} lines");

    let own = shell(
        &dir,
        "(cat history.csv; sed '1d; s/support/Billing/' history.csv) > two.csv
         sed s/support/Billing/g centre.toml > billing.toml
         tidegate forecast two.csv --scenario billing.toml -o own.toml
         ! tidegate forecast two.csv --begin 2026-10-01",
    );
    for wanted in ["queues without a [[demand]] were left out: support\n", "set --begin to a day after the history"] {
        assert!(own.contains(wanted), "no {wanted} in\n{own}");
    }
}

/// Step 3's advice on other names and further queues, with the page's own fragments.
#[test]
fn the_planner_tutorial_plans_two_queues_and_a_name_with_a_space() {
    let (dir, steps) = (empty_directory(), blocks("planner", "sh"));
    let (queue, demand) = (r#"{ name = "Sales" },"#, r#"demand = "Sales""#);
    for page in ["docs/start/planner.md", "docs/start/planner.zh.md"] {
        assert!(read(page).contains(queue) && read(page).contains(demand), "{page}");
    }
    shell(&dir, &format!("{}{}", steps[0], steps[2]).replace("support", "Tech Support"));
    let file = dir.path().join("centre.toml");
    let one = fs::read_to_string(&file).expect("the scenario");
    let table = |header| one.split("\n\n").find(|table| table.starts_with(header)).expect("a table");
    let two = [
        one.replace("queue = [", &format!("queue = [{queue}")),
        table("[[demand]]").replace("Tech Support", "Sales"),
        format!("{}{demand}", table("[[plan.target]]")),
    ];
    fs::write(file, two.join("\n")).expect("written");
    let printed = shell(&dir, &format!("sed -i '1!{{p; s/Tech Support/Sales/}}' history.csv\n{}", steps[3..].concat()));
    for wanted in ["Tech Support (mean", "Sales (mean", "meets the targets", "all, service level ≥", "Sales, service level ≥"] {
        assert!(printed.contains(wanted), "no {wanted} in\n{printed}");
    }
}

/// One run then covers both languages.
#[test]
fn both_languages_have_the_same_commands() {
    for name in TUTORIALS {
        assert!(blocks(name, "sh").len() >= 3, "{name}");
        for kind in ["sh", "console"] {
            assert_eq!(blocks(name, kind), blocks(&format!("{name}.zh"), kind), "{name}");
        }
    }
}

/// The arguments of each fenced `tidegate` command, and of each inline one that sets up or starts a node, or plays the bank's file.
fn readme_commands(readme: &str) -> Vec<String> {
    let text = read(readme);
    let arguments = |line: &str| {
        let line = line.split(" #").next().unwrap_or(line).trim();
        ["tidegate ", "cargo run -- ", "cargo run --release -- "]
            .iter()
            .find_map(|program| line.strip_prefix(program))
            .map(str::to_owned)
    };
    let mut commands = Vec::new();
    for (at, part) in text.split("```").enumerate() {
        if at % 2 == 1 {
            commands.extend(part.lines().filter_map(arguments));
        } else {
            let inline = part.split('`').skip(1).step_by(2).filter_map(arguments);
            commands.extend(
                inline.filter(|command| command.starts_with("serve") || command.starts_with("init") || command.contains(BANK_FILE)),
            );
        }
    }
    commands
}

/// Runs one command of a README. A demo plays only its two busiest hours, and a node stops once it has printed its links.
#[track_caller]
fn run_readme_command(dir: &TempDir, arguments: &str) {
    // The standard ports that a README shows may be taken, by another test or by the machine's own servers.
    let any_port = |word| if str::starts_with(word, "127.0.0.1:") { "127.0.0.1:0" } else { word };
    let arguments = arguments.split(' ').map(any_port).collect::<Vec<_>>().join(" ");
    let script = match arguments.split(' ').next() {
        // With no PATH it finds no browser to open.
        Some("demo") if arguments.contains("--open") => format!(
            "rm -f node.out; program=$(command -v tidegate); PATH=/nowhere $program {arguments} 2> node.out &
             until grep -s '#token' node.out; do kill -0 $!; sleep 0.2; done
             kill $!; wait $!"
        ),
        Some("demo") if !arguments.contains("--ai") => format!("tidegate {arguments} --hours 20-22 --speed 600"),
        Some("serve") => format!(
            "rm -f node.out; tidegate {arguments} --listen 127.0.0.1:0 > node.out &
             until grep -s /desk/#token node.out; do kill -0 $!; sleep 0.2; done
             kill $!; wait $!"
        ),
        _ => format!("tidegate {arguments}"),
    };
    assert!(!shell(dir, &script).is_empty(), "{arguments} printed nothing");
}

#[test]
fn the_readme_commands_run() {
    let mut played = Vec::new();
    for readme in READMES {
        let (dir, mut commands) = (empty_directory(), readme_commands(readme));
        commands.retain(|command| !command.contains(BANK_FILE));
        assert!(commands.len() >= 3, "{readme}: {commands:?}");
        commands.retain(|command| !played.contains(command));
        commands.iter().for_each(|command| run_readme_command(&dir, command));
        played.extend(commands);
    }
}

#[test]
fn the_readme_plays_the_banks_own_file() {
    let file = std::env::var_os("TIDEGATE_DATA").map(|data| Path::new(&data).join("anonymous-bank").join(BANK_FILE));
    let Some(file) = file.filter(|file| file.exists()) else {
        println!("SKIPPED: TIDEGATE_DATA holds no anonymous-bank/{BANK_FILE}");
        return;
    };
    let dir = empty_directory();
    fs::copy(file, dir.path().join(BANK_FILE)).expect("a copy of the bank's file");
    let mut commands: Vec<_> =
        READMES.into_iter().flat_map(readme_commands).filter(|command| command.contains(BANK_FILE)).collect();
    commands.dedup();
    assert!(!commands.is_empty(), "no README command names {BANK_FILE}");
    commands.iter().for_each(|command| run_readme_command(&dir, command));
}
