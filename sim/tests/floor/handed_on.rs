//! Waits after being handed on are counted, and in no other wait: a day that can be worked out by hand.

use crate::floor::kit::{policy, run, setup};

/// Three come at once, each to a desk of his own for ten seconds, and are handed on to a single agent who takes a minute: nobody, one minute and two minutes are
/// waited then.
#[test]
fn who_is_handed_on_waits_again() {
    let played = |patience: &str| {
        let text = format!(
            "name = \"on\"\nlength = \"10min\"\n[[demand]]\nname = \"a\"\narrivals = {{ recorded = [\"5s\", \"5s\", \"5s\"] }}\n{patience}\
             handle = {{ kind = \"constant\", value = \"10s\" }}\ntransfer = {{ share = 1.0, to = \"b\" }}\n\
             [[demand]]\nname = \"b\"\nhandle = {{ kind = \"constant\", value = \"1min\" }}\n\
             [[group]]\nname = \"first\"\nskills = {{ a = 1 }}\nstaffing = {{ agents = 3 }}\n\
             [[group]]\nname = \"second\"\nskills = {{ b = 1 }}\nstaffing = {{ agents = 1 }}\n"
        );
        run(&setup(&text, &policy(&[("a", 0), ("b", 0)])), 1, 1).remove(0)
    };
    let found = played("").demands[0];
    assert_eq!((found.transfers, found.waits_again, found.wait_again_ms, found.left_again), (3, 3, 180_000, 0));
    assert_eq!((found.counts.wait_ms, found.counts.served), (0, 3));
    // Who was helped once and hangs up later was served, and hung up after being handed on.
    let found = played("patience = { kind = \"constant\", value = \"100s\" }\n").demands[0];
    assert_eq!((found.waits_again, found.wait_again_ms, found.left_again), (3, 160_000, 1));
    assert_eq!((found.counts.wait_ms, found.counts.served, found.counts.abandoned), (0, 3, 0));
}
#[test]
fn a_deadline_that_passed_before_the_transfer_does_not_turn_the_clock_back() {
    let text = "name = 'on'\nlength = '10min'\n\
                [[demand]]\nname = 'a'\narrivals = { recorded = ['5s', '5s'] }\nhandle = { kind = 'constant', value = '1min' }\n\
                transfer = { share = 1.0, to = 'b' }\n[[demand]]\nname = 'b'\nhandle = { kind = 'constant', value = '1min' }\n\
                [[group]]\nname = 'first'\nskills = { a = 1 }\nstaffing = { agents = 2 }\n\
                [[group]]\nname = 'second'\nskills = { b = 1 }\nstaffing = { agents = 1 }\n";
    let policy = policy(&[("a", 0), ("b", 0)]).replace("length_max", "gives_up_after = '30s'\nlength_max");
    let found = run(&setup(text, &policy), 1, 1).remove(0).demands[0];
    assert_eq!((found.transfers, found.waits_again, found.wait_again_ms), (2, 2, 0));
}
