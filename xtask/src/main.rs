//! Development tasks: the test gate behind `./verify`, and tests of single crates.
//!
//! [`parts`] lists what the gate checks, [`runner`] runs each part in a process of its own, and [`outcome`] judges its log.
#![forbid(unsafe_code)]

mod checks;
mod filters;
mod guides;
mod inputs;
mod lint;
mod long_tier;
mod operations;
mod options;
mod outcome;
mod packages;
mod pages;
mod parts;
mod peers;
mod process;
mod python;
mod releases;
mod runner;
mod suites;
mod system;
mod timing;
mod tools;
mod visibility;

use std::process::ExitCode;

use anyhow::{Context, Result};

use options::Options;

const USAGE: &str = "\
usage: ./verify [--install] [--quick | (--nightly | --full) [--again] [--crate CRATE]...] [--within MINUTES] [--list] [PART...]
       cargo xtask test CRATE [NEXTEST ARGUMENT...]

  (no option)        everything that must hold for every commit
  --install          first install the missing Debian packages, as root or with sudo; without it, their tests are skipped
  --quick            formatting, lints, licences, `cargo test`, and the other tests that start no nodes
  --nightly          the long tier at smaller counts, stalest part first; it skips a part whose inputs have passed, unless --again is given
  --full             the long tier at full counts, which takes most of a day
  --crate CRATE      only the parts of the long tier that cover this crate; may be repeated
  --within MINUTES   skip the parts that do not fit; they are counted, and fail the run when CI is set
  --read-cargo-test  judge the output of `cargo test -- --show-output` on the standard input, instead of running it
  --list             list the parts instead of running them, with their usual durations
  PART...            run only these parts

environment: TIDEGATE_DATA (outside data sets), TIDEGATE_SEED (replay a seed),
             TIDEGATE_FUZZ_SECONDS (time per fuzz target), CARGO_TARGET_DIR, CI (implies --install)";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    dispatch(&arguments).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::FAILURE
    })
}

fn dispatch(arguments: &[&str]) -> Result<ExitCode> {
    let usage_error = |message: &str| {
        eprintln!("{message}\n\n{USAGE}");
        Ok(ExitCode::from(2))
    };
    match arguments {
        _ if arguments.iter().take(2).any(|argument| ["--help", "-h"].contains(argument)) => println!("{USAGE}"),
        ["test", package, rest @ ..] => suites::one_crate(package, rest)?,
        ["provide", variables @ ..] => peers::provide(variables)?,
        ["measure-part", name] => return timing::measure(process::command(process::own_program(), "run-part").arg(name)),
        ["run-part", name] => system::skip_if_missing(parts::find(name).context("no such part")?.run())?,
        ["verify", rest @ ..] => match Options::parse(rest) {
            Ok(options) if options.list => runner::list(&options),
            Ok(options) => return runner::run(&options),
            Err(error) => return usage_error(&error.to_string()),
        },
        _ => return usage_error("unknown task"),
    }
    Ok(ExitCode::SUCCESS)
}
