//! AI pools: how sure they are, and what they may ask in a minute.
//!
//! Contacts come at given moments and conversations last as long as said, so that what a limit does can be counted by hand. That a seat of a
//! live AI agent waits and gives up alike is no matter of this test: both ask `tidegate_model::allowance`.

use crate::floor::kit::{policy, run, setup};
use tidegate_sim::floor::{DemandOutcome, Setup};
use tidegate_sim::scenario::parse;

/// An hour with so many contacts, evenly, before a pool with these fields; plenty of people.
fn pool(contacts: u32, fields: &str) -> Setup {
    let at: Vec<String> = (0..contacts).map(|i| format!("\"{}ms\"", u64::from(i) * 3_600_000 / u64::from(contacts))).collect();
    let text = format!(
        "name = \"pool\"\nlength = \"1h\"\n[[demand]]\nname = \"a\"\narrivals = {{ recorded = [{}] }}\n\
         handle = {{ kind = \"constant\", value = \"1min\" }}\n[[group]]\nname = \"g\"\nskills = {{ a = 1 }}\nstaffing = {{ agents = 2000 }}\n\
         [[ai]]\nname = \"bot\"\nslots = 5000\nlatency = {{ kind = \"constant\", value = \"30s\" }}\n{fields}\n",
        at.join(", ")
    );
    setup(&text, &policy(&[("a", 0)]))
}

fn played(setup: &Setup) -> DemandOutcome {
    run(setup, 1, 1)[0].demands[0]
}

#[test]
fn it_speaks_where_it_is_sure_and_is_right_as_often_as_it_says() {
    let at = |threshold: f64| {
        let fields =
            format!("containment = {{ a = 0.9 }}\nconfidence = {{ a = [0.95, 0.2, 0.8, 0.5, 0.7] }}\nthreshold = {threshold}");
        let setup = pool(20_000, &fields);
        let expected = setup.scenario().ai[0].ends("a").expect("it meets them");
        let found = played(&setup);
        println!("from {threshold}: {} contained of 20,000, {} not sure; {expected:.3} expected", found.contained, found.abstained);
        // Five deviations of a share of 20,000.
        assert!((found.contained as f64 / 20_000.0 - expected).abs() < 0.018, "{found:?}");
        assert_eq!(found.counts.contacts, found.contained + found.counts.offered);
        found
    };
    let (all, some, few) = (at(0.0), at(0.6), at(0.9));
    assert_eq!(all.abstained, 0);
    assert!((some.abstained as f64 / 20_000.0 - 0.4).abs() < 0.018 && (few.abstained as f64 / 20_000.0 - 0.8).abs() < 0.018);
    assert!(all.contained > some.contained && some.contained > few.contained);
}

/// Two questions a second where one may be asked: half of them have to go to people, each after ten seconds.
#[test]
fn who_would_wait_longer_than_ten_seconds_for_his_turn_is_a_persons() {
    let free = played(&pool(7_200, "containment = { a = 1.0 }"));
    assert_eq!((free.contained, free.stood_in_line, free.over_budget), (7_200, 0, 0));
    let wide = played(&pool(7_200, "containment = { a = 1.0 }\nrequests_per_minute = 120"));
    assert_eq!(wide, free, "a limit that is not reached changes nothing");
    let found = played(&pool(7_200, "containment = { a = 1.0 }\nrequests_per_minute = 60"));
    println!("{found:?}");
    assert!((3_580..=3_620).contains(&found.contained), "one a second");
    assert_eq!(found.over_budget, 7_200 - found.contained);
    assert!(found.stood_in_line > 7_100, "nearly all had to wait");
    assert_eq!((found.counts.offered, found.counts.wait_ms), (found.over_budget, 0), "people are there at once");
}

/// Tokens bind as questions do: three a contact, 500 tokens each, 90,000 a minute are one contact a second.
#[test]
fn tokens_bind_by_what_answers_cost() {
    let limits = |tokens: u32| format!("containment = {{ a = 1.0 }}\nquestions = 3\ntokens = 500\ntokens_per_minute = {tokens}");
    let half = played(&pool(7_200, &limits(90_000)));
    println!("{half:?}");
    // Who is given up after his first or second question has spent those.
    assert!((2_000..=3_640).contains(&half.contained) && half.over_budget == 7_200 - half.contained);
    let enough = played(&pool(7_200, &limits(181_000)));
    assert_eq!((enough.contained, enough.over_budget), (7_200, 0));
}

/// An outage hands over whoever stands in line, too, once.
#[test]
fn an_outage_empties_the_line() {
    let fields = "containment = { a = 1.0 }\nrequests_per_minute = 60\noutage = [{ from = \"10min\", lasts = \"10min\" }]";
    let found = played(&pool(7_200, fields));
    assert_eq!(found.counts.contacts, 7_200);
    assert_eq!(found.counts.offered + found.contained, 7_200);
    // Fifty minutes at one a second.
    assert!((2_950..=3_030).contains(&found.contained), "{found:?}");
}

#[test]
fn mistakes_are_told_and_limits_hold() {
    let errors = |fields: &str| {
        let text = format!(
            "name = \"p\"\npolicy = \"p\"\nlength = \"1h\"\n[[demand]]\nname = \"a\"\narrivals = {{ rate = \"1/min\" }}\n\
             handle = {{ kind = \"constant\", value = \"1min\" }}\n[[ai]]\nname = \"bot\"\nslots = 5\ncontainment = {{ a = 0.5 }}\n\
             latency = {{ kind = \"constant\", value = \"30s\" }}\n{fields}\n"
        );
        parse("p.toml", &text).map_or_else(|errors| errors.to_string(), |_| String::new())
    };
    let trial = |n: usize| format!("confidence = {{ a = [{}] }}", vec!["0.5"; n].join(", "));
    for (fields, expected) in [
        ("confidence = { a = [0.5, 1.2] }".to_owned(), "ai[0].confidence.a: 1.2 is not a share"),
        ("confidence = { b = [0.5] }".to_owned(), "does not handle \"b\""),
        (trial(0), "expected 1 to 100000"),
        (trial(100_001), "expected 1 to 100000"),
        (trial(1_000_000), "expected 1 to 100000"),
        ("threshold = 0.5".to_owned(), "add them for each demand"),
        ("threshold = 1.5\nconfidence = { a = [0.5] }".to_owned(), "1.5 is not a share"),
        ("tokens_per_minute = 5".to_owned(), "set the tokens per answer"),
        ("questions = 0".to_owned(), "expected 1 to 1000"),
        ("questions = 1001".to_owned(), "expected 1 to 1000"),
        ("questions = 10010".to_owned(), "expected 1 to 1000"),
    ] {
        let found = errors(&fields);
        assert!(found.contains("p.toml:1") && found.contains(expected), "{}: {found}", &fields[..fields.len().min(60)]);
    }
    for fields in [trial(100_000), "questions = 1000".to_owned(), "tokens_per_minute = 5\ntokens = 4000000000".to_owned()] {
        assert_eq!(errors(&fields), "");
    }
}
