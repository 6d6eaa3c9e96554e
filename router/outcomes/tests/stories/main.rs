//! Hand-worked stories: what happened in plain sentences, then every figure that follows from it, each with its reason.
//!
//! Source: DESIGN §10 (outcomes as types) and `docs/guides/outcomes.md`. The sentences are played by a tenant's machine; the expected
//! figures were worked out on paper, and a figure that a story does not name must be nothing. The text explains its own form at its top.
#![forbid(unsafe_code)]

mod floor;

use floor::Floor;
use std::collections::BTreeMap;
use tidegate_model::ReasonName;
use tidegate_outcomes::{Machines, Measure, Repeats, Report, Share};

const STORIES: &str = include_str!("stories.txt");

struct Story<'a> {
    title: &'a str,
    lines: Vec<&'a str>,
    /// Row, figures, reason.
    expected: Vec<(&'a str, &'a str, &'a str)>,
}

fn stories() -> Vec<Story<'static>> {
    let blocks = STORIES.split("\n## ").skip(1);
    blocks
        .map(|block| {
            let mut lines = block.lines().filter(|line| !line.trim().is_empty() && !line.starts_with("# "));
            let mut story = Story { title: lines.next().unwrap_or_default(), lines: Vec::new(), expected: Vec::new() };
            for line in lines {
                match line.strip_prefix("= ") {
                    None => story.lines.push(line),
                    Some(row) => {
                        let (figures, reason) = row.split_once(" | ").unwrap_or_else(|| panic!("{row}: no reason"));
                        let (name, figures) = figures.trim().split_once(' ').unwrap_or_else(|| panic!("{row}: no figures"));
                        story.expected.push((name, figures.trim(), reason.trim()));
                    }
                }
            }
            story
        })
        .collect()
}

fn of(share: Share) -> String {
    format!("{}/{}", share.n, share.of)
}

fn again(repeats: &Repeats) -> String {
    let spans = [("24h", repeats.within_24h), ("7d", repeats.within_7d)];
    let told: Vec<String> =
        spans.iter().filter(|(_, share)| share.of > 0).map(|(span, share)| format!("{span} {}", of(*share))).collect();
    told.join(", ")
}

/// What machines did, by what they said that it was about.
fn intents(machines: &Machines) -> String {
    let told = ["refund", "contract"].iter().filter_map(|name| {
        let work = machines.intents.get(&ReasonName::of(name))?;
        let (contained, seconds) = (work.containment, |ms: u64| ms / 1_000);
        let mut told = format!("{name} contained {}/{}, enough {}", contained.contained, contained.had, of(work.helped));
        for (what, spans) in
            [("in", work.contained_for), ("handed over after", work.handed_over_after), ("people", work.people_then)]
        {
            if spans.n > 0 {
                told += &format!(", {what} {} s", seconds(spans.sum_ms));
            }
        }
        Some(told)
    });
    told.collect::<Vec<_>>().join("; ")
}

/// Every figure, by the name of its row; rows that say nothing are left out.
fn rows(report: &Report) -> BTreeMap<&'static str, String> {
    let figures = &report.all;
    let (summary, judged) = (&figures.summary, &figures.judged);
    let counted = |counts: &[(&str, u64)]| {
        let told: Vec<String> = counts.iter().filter(|(_, n)| *n > 0).map(|(name, n)| format!("{name} {n}")).collect();
        told.join(", ")
    };
    let seconds = |ms: u64| ms / 1_000;
    let (wait, level) = (&summary.wait, &summary.service_level);
    let (machines, surveys) = (&judged.containment, &judged.surveys);
    let mut rows = BTreeMap::new();
    rows.insert("exits", counted(&summary.exits.iter().map(|(slug, n)| (*slug, *n)).collect::<Vec<_>>()));
    if wait.n > 0 {
        let (p50, p95, p99) = (seconds(wait.p50_ms), seconds(wait.p95_ms), seconds(wait.p99_ms));
        rows.insert("waits", format!("{}: mean {}, p50 {p50}, p95 {p95}, p99 {p99}", wait.n, wait.mean_ms / 1_000.0));
        let (within, offered) = (level.served_within, level.offered);
        rows.insert("level", format!("{within}/{offered} {within}/{} {}/{offered}", level.served, level.left_within));
    }
    rows.insert(
        "judged",
        counted(&[
            ("confirmed", judged.confirmed),
            ("no_repeat_7d", judged.no_repeat_7d),
            ("repeated", judged.repeated),
            ("unconfirmed", judged.unconfirmed),
        ]),
    );
    rows.insert("again", again(&judged.repeats));
    if machines.had > 0 {
        let (had, over, contained) = (machines.had, machines.handed_over, machines.contained);
        let again = [" again ", &again(&machines.repeats)].concat();
        let again = if machines.repeats == Repeats::default() { "" } else { &again };
        rows.insert("machines", format!("had {had}, handed over {over}, contained {contained}{again}"));
    }
    if surveys.answered.of > 0 {
        let mut told = format!("answered {}", of(surveys.answered));
        for (name, share) in [("solved", surveys.solved), ("csat", surveys.csat())] {
            if share.of > 0 {
                told += &format!(", {name} {}", of(share));
            }
        }
        if let Some(nps) = surveys.nps() {
            told += &format!(", nps {nps:.0}");
        }
        rows.insert("surveys", told);
    }
    rows.insert("handed", counted(&report.hand_overs.iter().collect::<Vec<_>>()));
    rows.insert("told", counted(&judged.explained.iter().collect::<Vec<_>>()));
    let orders = &report.orders;
    if orders.made > 0 {
        let (in_time, solved) = (of(orders.in_time), of(orders.solved));
        rows.insert("orders", format!("made {}, again {}, in time {in_time}, solved {solved}", orders.made, orders.again));
    }
    rows.retain(|_, figures| !figures.is_empty());
    rows
}

#[test]
fn every_figure_of_every_story_is_what_was_worked_out_by_hand() {
    let stories = stories();
    assert!(stories.len() >= 50, "{} stories", stories.len());
    let mut wrong = Vec::new();
    for story in &stories {
        let mut floor = Floor::new();
        story.lines.iter().for_each(|line| floor.play(line));
        let mut found = rows(&floor.report());
        let by_intent = intents(&floor.machines());
        if !by_intent.is_empty() {
            found.insert("intents", by_intent);
        }
        let expected: BTreeMap<&str, String> = story.expected.iter().map(|(name, figures, _)| (*name, (*figures).into())).collect();
        assert!(story.expected.iter().all(|(.., reason)| reason.len() > 2), "{}: a reason is missing", story.title);
        if found != expected {
            wrong.push(format!("{}\n  expected {expected:?}\n  found   {found:?}", story.title));
        }
    }
    assert!(wrong.is_empty(), "{} of {} stories\n{}", wrong.len(), stories.len(), wrong.join("\n"));
}

/// Each figure stands in some story with a value of its own: a row that no story has would be tested by nothing.
#[test]
fn the_stories_show_every_row_and_every_exit() {
    for needed in ["exits ", "waits ", "level ", "judged ", "again ", "machines ", "surveys "] {
        assert!(STORIES.matches(&format!("\n= {needed}")).count() >= 5, "{needed}");
    }
    // A fault of ours needs a planted panic, which the core's own tests have.
    for slug in tidegate_core::ledger::ExitTotals::default().reported().map(|(slug, _)| slug).filter(|slug| *slug != "failed") {
        assert!(STORIES.contains(&format!("{slug} 1")), "no story ends by {slug}");
    }
}

/// A hundred elders wait half a minute each, a hundred others a second: the gap is found, in that measure and in no other.
#[test]
fn a_class_that_waits_longer_raises_an_alarm() {
    let mut floor = Floor::new();
    let serve = |floor: &mut Floor, name: &str, wait: &str| {
        floor.play(&format!("{name} asks for a person"));
        floor.play(&format!("{wait}: Wang comes"));
        floor.play("Wang answers");
        floor.play("1min: Wang ends");
        floor.play("Wang goes");
    };
    for n in 0..100 {
        serve(&mut floor, &format!("Old{n} (elder)"), "30s");
        serve(&mut floor, &format!("Young{n}"), "1s");
    }
    let report = floor.report();
    let told: Vec<_> = report.gaps.iter().map(|gap| (gap.class.as_str(), gap.measure, gap.here, gap.elsewhere)).collect();
    let (none, all) = (Share { n: 0, of: 100 }, Share { n: 100, of: 100 });
    assert_eq!(told, [("elder", Measure::ServedInTime, none, all)]);
}
