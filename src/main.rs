//! The `tidegate` binary: arguments, commands and output. The server itself is `tidegate-server`.
//!
//! It is the only place that reads arguments and the environment, sets the allocator and starts
//! runtimes. Data goes to stdout, everything else to stderr. Exit codes: 0 done, 1 a check failed, 2 wrong use, 3 bad input.
#![forbid(unsafe_code)]

// First, so that every module gets its macros.
#[macro_use]
mod print;

mod beside;
mod cli;
mod commands;
mod failure;
mod l10n;
mod logs;
mod nodes;
mod panics;
mod results;
mod say;
mod standin;
mod supervise;

use std::process::ExitCode;
use tidegate_matcher::allocator::LargeTables;

#[global_allocator]
static ALLOCATOR: LargeTables<mimalloc::MiMalloc> = LargeTables(mimalloc::MiMalloc);

fn main() -> ExitCode {
    panics::install();
    tidegate_node::set_commit(env!("BUILD_COMMIT"));
    // A first touch of a huge page makes the kernel compact memory: 5 to 19 ms inside a single decision while a tenant's tables
    // grow (`--bench burst`). Small pages cost a fifth more a decision at a million conversations (`--bench apply`). Where the
    // kernel does not know the setting nothing is lost but that.
    let _large_pages_stay = rustix::thread::disable_transparent_huge_pages(true);
    let (lang, parsed) = commands::parse();
    let done = parsed.and_then(|(cli, mapping)| {
        commands::run(cli, std::env::vars_os())?;
        mapping.map_or(Ok(()), |mapping| mapping.save())
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(lang),
    }
}
