//! How long a run to a precision will take is said from what its intervals have reached, not from the most that it may play.

use crate::floor::kit::erlang;
use std::cell::RefCell;
use tidegate_sim::run::{Alone, Crew, Part, RunConfig, simulate};

/// One hand that notes what it is told.
#[derive(Default)]
struct Noted(RefCell<Vec<Option<u64>>>);

impl Crew for Noted {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        Alone.play(numbers, new_part, play)
    }

    fn stopped(&self) -> bool {
        false
    }

    fn reckons(&self, in_all: Option<u64>) {
        self.0.borrow_mut().push(in_all);
    }
}

#[test]
fn the_end_of_a_run_to_a_precision_is_foreseen() {
    let setup = erlang("4h", "", 120.0, 240.0, 9, None);
    let crew = Noted::default();
    let config = RunConfig { seed: 5, replications: 100_000, antithetic: false, precision: Some(0.03), shard: (1, 1) };
    let played = simulate(&setup, &config, &crew).rows().len() as u64;
    let told = crew.0.into_inner();
    assert_eq!(told[0], None, "nothing is known before anybody played");
    assert!(played >= 200 && told.len() as u64 == played / 20, "{played}: {told:?}");
    // From a quarter of the way on it is known to a half.
    for in_all in told[told.len() / 4..].iter().map(|in_all| in_all.expect("known")) {
        assert!((played / 2..=played * 3 / 2).contains(&in_all), "{played} played, and on the way {told:?}");
    }
}
