//! Agents with nothing to do leave their desk, are passed over meanwhile, and come back when somebody waits.

use crate::floor::kit::{policy, setup};
use tidegate_sim::floor::{Happened, Setup};

/// Callers at these seconds, each served for ten seconds.
fn desk(callers: &[u32], group: &str) -> Setup {
    let recorded: Vec<String> = callers.iter().map(|at| format!("\"{at}s\"")).collect();
    let text = format!(
        "name = \"desk\"\nlength = \"1h\"\n[[demand]]\nname = \"a\"\narrivals = {{ recorded = [{}] }}\n\
         handle = {{ kind = \"constant\", value = \"10s\" }}\n[[group]]\nname = \"g\"\nskills = {{ a = 1 }}\n{group}\n",
        recorded.join(", ")
    );
    setup(&text, &policy(&[("a", 0)]))
}

/// Seconds that each caller waits when every agent leaves after every contact and needs half a minute to come back.
fn check(callers: &[u32], staffing: &str, expected: &[u64]) {
    let always = "steps_away = { share = 1.0, back_after = { kind = \"constant\", value = \"30s\" } }";
    let setup = desk(callers, &format!("staffing = {staffing}\n{always}"));
    let (mut asked, mut waits) = (Vec::new(), Vec::new());
    setup.replicate_observed(1, 0, &mut setup.tallies(), &mut |event| match event {
        Happened::Asks { at_ms, .. } => asked.push(at_ms),
        Happened::Meets { at_ms, contact, .. } => waits.push((at_ms - asked[contact as usize - 1]) / 1_000),
        _ => {}
    });
    assert_eq!(waits, expected, "{callers:?}, {staffing}");
}

#[test]
fn who_left_comes_back_for_a_caller_and_others_take_him_meanwhile() {
    check(&[0, 100, 200], "{ agents = 1 }", &[0, 30, 30]);
    check(&[0, 100, 200], "{ agents = 2 }", &[0, 0, 30]);
    // Both are on their way: the second caller finds the one who is back.
    check(&[0, 1, 100, 101, 135], "{ agents = 2 }", &[0, 0, 30, 29, 5]);
    // He had somebody to serve when he had finished, so he stayed.
    check(&[0, 5], "{ agents = 1 }", &[0, 5]);
}

#[test]
fn a_break_ends_his_absence() {
    let shift = |pause: &str| format!("{{ shift = [{{ from = \"0s\", lasts = \"1h\", agents = 1{pause} }}] }}");
    check(&[0, 100], &shift(""), &[0, 30]);
    check(&[0, 100], &shift(", break = [{ after = \"50s\", lasts = \"20s\" }]"), &[0, 0]);
}

#[test]
fn a_share_of_nothing_changes_nothing() {
    let digest = |more: &str| {
        let group = format!("staffing = {{ agents = 2 }}\nhidden_idle = {{ kind = \"exponential\", mean = \"20s\" }}\n{more}");
        let setup = desk(&[0, 3, 9, 30, 33, 40, 90], &group);
        setup.replicate(7, 0, false, &mut setup.tallies()).digest
    };
    let step = |share: f64| format!("steps_away = {{ share = {share}, back_after = {{ kind = \"constant\", value = \"30s\" }} }}");
    assert_eq!(digest(""), digest(&step(0.0)));
    assert_ne!(digest(""), digest(&step(1.0)));
}
