//! What must hold of the histories that customers and agents kept.
//!
//! It uses the standard library alone: nothing that a node computes is believed here, and no fault of the node's code can be repeated in it.
//! [`faults`] names everything that is wrong.

use std::collections::{BTreeMap, BTreeSet};

/// An item of a transcript; the first has the number 1.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Line {
    pub kind: String,
    pub text: String,
    pub seat: String,
    pub contact: u64,
    pub at_ms: u64,
}

/// One customer's.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// His messages, with the numbers that he was answered.
    pub acknowledged: Vec<(u32, String)>,
    /// What his page showed, as it came.
    pub shown: Vec<Line>,
    /// What each node tells in the end.
    pub told: Vec<Vec<Line>>,
}

/// `claims` are the contacts that desks were told to be theirs, with the seat; a seat serves `units` at once.
pub fn faults(histories: &[History], claims: &BTreeSet<(u64, String)>, units: i32) -> Vec<String> {
    let mut faults = Vec::new();
    let mut assigned = BTreeSet::new();
    let mut loads: BTreeMap<&str, Vec<(u64, i32)>> = BTreeMap::new();
    for (who, history) in histories.iter().enumerate() {
        let mut fault = |what: String| faults.push(format!("customer {who}: {what}"));
        let written = (1..).zip(&history.shown).filter(|(_, line)| line.kind == "customer");
        let written: Vec<(u32, String)> = written.map(|(n, line)| (n, line.text.clone())).collect();
        if written != history.acknowledged {
            fault(format!("acknowledged {:?}, and shown {written:?}", history.acknowledged));
        }
        for (node, told) in history.told.iter().enumerate().filter(|(_, told)| **told != history.shown) {
            let same = told.iter().zip(&history.shown).take_while(|(told, shown)| told == shown).count();
            fault(format!("node {node} tells {:?} where he was shown {:?}", told.get(same), history.shown.get(same)));
        }
        let (mut open, mut primary) = (None, None);
        for line in &history.shown {
            match line.kind.as_str() {
                "began" => open.replace(line.contact).into_iter().for_each(|lost| fault(format!("contact {lost} has no end"))),
                "assigned" => {
                    if let Some(other) = primary.replace(line.seat.as_str()) {
                        fault(format!("contact {open:?} has two primaries, {other} and {}", line.seat));
                    }
                    assigned.extend(open.map(|contact| (contact, line.seat.clone())));
                    loads.entry(&line.seat).or_default().push((line.at_ms, 1));
                }
                "queued" | "ended" => {
                    primary.take().into_iter().for_each(|seat| loads.entry(seat).or_default().push((line.at_ms, -1)));
                    open = open.filter(|_| line.kind == "queued");
                }
                _ => {}
            }
        }
        open.into_iter().for_each(|lost| fault(format!("contact {lost} has no end")));
    }
    faults.extend(claims.difference(&assigned).map(|(contact, seat)| format!("seat {seat} alone believes in contact {contact}")));
    for (seat, mut changes) in loads {
        // Within one millisecond ends come first.
        changes.sort_unstable();
        let (_, most) = changes.iter().fold((0, 0), |(load, most), (_, change)| (load + change, most.max(load + change)));
        if most > units {
            faults.push(format!("seat {seat} is over capacity: {most} at once"));
        }
    }
    faults
}

#[test]
fn each_kind_of_wrong_history_is_named() {
    #[track_caller]
    fn check(spoil: fn(&mut Vec<History>), expected: &str) {
        let line = |(kind, at_ms): (&str, u64)| Line { kind: kind.into(), text: "hi".into(), seat: "a".into(), contact: 1, at_ms };
        let shown: Vec<Line> = ["began", "queued", "assigned", "customer", "ended"].into_iter().zip(0..).map(line).collect();
        let mut histories = vec![History { acknowledged: vec![(4, "hi".into())], told: vec![shown.clone()], shown }];
        let claims = BTreeSet::from([(1, "a".to_owned())]);
        assert_eq!(faults(&histories, &claims, 1), [""; 0]);
        spoil(&mut histories);
        let found = faults(&histories, &claims, 1);
        assert!(found.iter().any(|fault| fault.contains(expected)), "{found:?}");
    }
    check(|all| all[0].acknowledged.push((6, "lost".into())), "acknowledged");
    check(|all| all[0].shown[1].kind = "customer".into(), "acknowledged");
    check(|all| all[0].told[0][3].text = "ho".into(), "node 0 tells");
    check(|all| all[0].shown[1].kind = "assigned".into(), "two primaries");
    check(|all| all[0].shown[2].seat = "b".into(), "alone believes");
    check(|all| all[0].shown.truncate(4), "has no end");
    check(|all| all.push(all[0].clone()), "over capacity");
}
