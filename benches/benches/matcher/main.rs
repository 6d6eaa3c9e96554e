//! CPU per assignment of the market, beside its peers and the physical limit, in one run.
//!
//! [`roofline`]: the primitives that a decision cannot do without. [`small`]: 1,000 agents against a mutex with linear scans.
//! [`scale`]: 100,000 agents and a million waiting against vector scans, with every limit that is asked at that size.
//!
//! `cargo bench -p tidegate-benches --bench matcher [-- --quick] [PART]`. Exit code 1 when an answer differs from a peer's or a limit
//! is missed. Figures and machine: `docs/reference/performance.md`.

mod kit;
mod parallel;
mod roofline;
mod scale;
mod scan;
mod small;

use scale::Size;
use tidegate_benches::load;

fn main() -> std::process::ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|a| a != "--bench").collect();
    let quick = arguments.iter().any(|a| a == "--quick");
    let parts: Vec<&str> = arguments.iter().map(String::as_str).filter(|a| !a.starts_with("--")).collect();
    let wanted = |part: &str| parts.is_empty() || parts.contains(&part);
    tidegate_benches::as_the_binary();
    println!("matcher bench; load average {}; thread CPU time where it says CPU", load());
    let mut holds = true;
    if wanted("roofline") {
        roofline::roofline();
    }
    if wanted("small") {
        holds &= if quick { small::run(100_000, 3) } else { small::run(1_000_000, 7) };
    }
    if wanted("scale") {
        let (tenth, rounds) = if quick { (10, 50_000) } else { (1, 300_000) };
        let size = |seats: u32, profiles: u32, waiting: u32| Size {
            seats: seats / tenth,
            profiles: profiles / tenth,
            waiting: waiting / tenth,
        };
        // A scan's cost shrinks with the size, and the matcher's does not.
        let times_faster = |at_full_size: f64| at_full_size / f64::from(tenth);
        let small = scale::small_cycle(rounds);
        holds &= scale::floor(size(10_000, 10_000, 100_000), times_faster(4.0), &small, rounds);
        holds &= scale::floor(size(100_000, 5_000, 1_000_000), times_faster(100.0), &small, rounds);
        holds &= scale::floor(size(100_000, 100_000, 1_000_000), times_faster(100.0), &small, rounds);
    }
    println!("\nload average {}", load());
    if holds { std::process::ExitCode::SUCCESS } else { std::process::ExitCode::FAILURE }
}
