//! Spreads a large batch of computing over the machine's cores.

use std::num::NonZero;
use std::sync::LazyLock;
use std::thread;

/// Less work than this is not worth a thread.
const SHARE_MIN: usize = 32;
const THREADS_MAX: usize = 8;

static THREADS: LazyLock<usize> = LazyLock::new(|| thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX));

/// The results of `work`, in the order of `inputs`. The calling thread does a share, and any for which no thread can be started.
pub(crate) fn map<I: Sync, O: Send>(inputs: &[I], work: impl Fn(&I) -> O + Sync) -> Vec<O> {
    let threads = (inputs.len() / SHARE_MIN).clamp(1, *THREADS);
    let mut shares = inputs.chunks(inputs.len().div_ceil(threads).max(1));
    let run = &|share: &[I]| share.iter().map(&work).collect::<Vec<O>>();
    let own = shares.next().unwrap_or_default();
    thread::scope(|scope| {
        let start = |share| (share, thread::Builder::new().name("history-words".into()).spawn_scoped(scope, move || run(share)));
        let others: Vec<_> = shares.map(start).collect();
        let mut results = run(own);
        for (share, started) in others {
            results.extend(match started {
                Ok(worker) => worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
                Err(_) => run(share),
            });
        }
        results
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_input_gives_one_result_in_its_place() {
        for count in [0, 1, 2 * SHARE_MIN - 1, 2 * SHARE_MIN + 1, 1_001] {
            assert_eq!(map(&Vec::from_iter(0..count), |number| number + 1), Vec::from_iter(1..=count));
        }
    }
}
