//! What the benches share; the benches themselves live in `benches/`.
//!
//! Each bench prints the peers and the physical limit measured in the same run, CPU and wall, percentiles and the load average,
//! and checks the result before it prints a speed. `docs/contributing/testing.md` says how to repeat each figure. Nothing here knows what is
//! measured.
#![forbid(unsafe_code)]

use rustix::time::{ClockId, clock_gettime};

/// The binary's allocator, for every bench; the system's with the feature `system-allocator`, to see what that is worth.
#[cfg(not(feature = "system-allocator"))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Processor time of the calling thread, in nanoseconds. Counts the kernel's work for it, and not the turns of others.
pub fn cpu_ns() -> u64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

/// The machine's load averages of 1, 5 and 15 minutes, as text; empty where the system does not tell. Behind them the allocator, when it
/// is not the binary's.
pub fn load() -> String {
    let averages = std::fs::read_to_string("/proc/loadavg").unwrap_or_default().split(' ').take(3).collect::<Vec<_>>().join(" ");
    averages + if cfg!(feature = "system-allocator") { ", the system's allocator" } else { "" }
}

/// Time in which a virtual processor had work and its host ran something else. The load average does not show it, and each such gap is
/// in the tail of whatever is timed by the wall.
#[derive(Debug, Clone, Copy)]
pub struct Steal {
    worked: u64,
    stolen: u64,
}

impl Steal {
    /// Begins to count.
    pub fn from_now() -> Self {
        let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
        let ticks: Vec<u64> = stat.split_whitespace().skip(1).take(8).filter_map(|ticks| ticks.parse().ok()).collect();
        match ticks[..] {
            [user, nice, system, _idle, _disk, hard, soft, stolen] => Self { worked: user + nice + system + hard + soft, stolen },
            _ => Self { worked: 0, stolen: 0 },
        }
    }

    /// Its share of the time with work since then, 0 to 1; 0 where the system does not tell.
    pub fn share(&self) -> f64 {
        let now = Self::from_now();
        let stolen = now.stolen.saturating_sub(self.stolen);
        stolen as f64 / (stolen + now.worked.saturating_sub(self.worked)).max(1) as f64
    }
}

/// A policy of one queue and one skill, both `sales`, and one class, `regular`. `settings` are further lines of the queue.
pub fn one_queue(settings: &str) -> String {
    format!(
        "name = 'bench'\ndefault_queue = 'sales'\ndefault_class = 'regular'\nskills = ['sales']\n[[class]]\nname = 'regular'\n\
         [[queue]]\nname = 'sales'\n{settings}\n[[queue.step]]\nname = 'all'\nrequires = {{ sales = 1 }}\n"
    )
}

/// A whole number from the environment, or `default`.
pub fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|v| v.parse().ok()).unwrap_or(default)
}

/// Turns transparent huge pages off for this process, as the binary does (docs/internals/node.md), unless `TIDEGATE_BENCH_HUGE=1`.
///
/// # Panics
/// When the kernel does not know the request.
pub fn as_the_binary() {
    if variable("TIDEGATE_BENCH_HUGE", 0) == 0 {
        rustix::thread::disable_transparent_huge_pages(true).expect("Linux knows it");
    }
}
