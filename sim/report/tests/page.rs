//! A simulation's page as a whole: its structure, what it may not hold, what names cannot do to it, and that it is read back.
//!
//! The structure is a golden file (`tests/data/outline.txt`): sections with their tables and pictures, not bytes. `TIDEGATE_BLESS=1` writes it anew.

use std::path::Path;
use tidegate_plan::compare::{Compared, Comparison, Figures, Place, Selection};
use tidegate_plan::merit::Goal;
use tidegate_plan::tune::Change;
use tidegate_plan::{Compared as Rule, GroupPlan, Held, Planned, PoolPlan, Standing};
use tidegate_report::{ComparisonPage, Language, PlanPage, Reason, SimulationPage, read_simulation};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Alone, Figure, Outcome, RunConfig, simulate};
use tidegate_sim::scenario::{Scenario, parse};

const HOSTILE: &str = "</td></svg><script src=//x.example>alert(1)</script>\u{202e}'\"&\u{0}";

/// Four hours around midnight with AI agents, an outage, two demands and two groups.
fn scenario() -> Scenario {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/scenarios/double-11.toml");
    let text = std::fs::read_to_string(&file).expect("the example is there");
    let mut scenario = parse("double-11.toml", &text).expect("a scenario");
    scenario.grid = "15min".parse().expect("a span");
    for demand in &mut scenario.demand {
        let arrivals = demand.arrivals.as_mut().expect("they come");
        arrivals.rate = arrivals.rate.map(|rate| format!("{}/s", rate.in_a_second() / 40.0).parse().expect("a rate"));
    }
    for group in &mut scenario.group {
        group.staffing.by_interval = Some(vec![1, 2, 4, 2]);
    }
    scenario
}

fn played(scenario: &Scenario, replications: u64) -> Outcome {
    let policy = scenario.policy_text.clone().expect("a policy");
    let setup = Setup::new(scenario.clone(), "s.toml", "", "p.toml", &policy).expect("it fits");
    let config = RunConfig { seed: 1, replications, antithetic: false, precision: None, shard: (1, 1) };
    let part = simulate(&setup, &config, &Alone);
    Outcome::new(&setup, "00".repeat(32), 1, false, part)
}

fn page(scenario: &Scenario, outcome: &Outcome, language: Language) -> String {
    SimulationPage { outcome, scenario, file: "s.toml", language }.to_html()
}

/// Elements by name and class in the order of their beginnings, indented; every one must end where it should.
fn outline(page: &str) -> String {
    let page = page.split_once("</style>").expect("a style sheet").1;
    let (mut open, mut outline): (Vec<&str>, String) = (Vec::new(), String::new());
    for piece in page.split('<').skip(1) {
        let tag = piece.split_once('>').unwrap_or_else(|| panic!("an open tag: {piece}")).0;
        if tag.starts_with('!') {
            continue;
        }
        if let Some(name) = tag.strip_prefix('/') {
            assert!(open.pop().is_none_or(|last| last == name), "</{name}> closes something else");
            continue;
        }
        let name = tag.split([' ', '/']).next().unwrap_or_default();
        let attribute = |name: &str| tag.split_once(&format!(" {name}=\"")).and_then(|(_, rest)| rest.split('"').next());
        if ["section", "h1", "h3", "figure", "svg", "table", "details", "dl", "ul", "pre", "template"].contains(&name) {
            let known = attribute("id").or(attribute("class")).map(|known| format!(" {known}")).unwrap_or_default();
            let depth = open.iter().filter(|name| ["section", "figure", "details"].contains(*name)).count();
            outline.push_str(&format!("{}{name}{known}\n", "  ".repeat(depth)));
        }
        if !tag.ends_with('/') && !["br", "meta"].contains(&name) {
            open.push(name);
        }
    }
    assert!(open.is_empty(), "left open: {open:?}");
    outline
}

#[test]
fn a_page_has_its_structure_in_both_languages() {
    let scenario = scenario();
    let outcome = played(&scenario, 3);
    let pages = [Language::English, Language::Chinese].map(|language| page(&scenario, &outcome, language));
    let found = outline(&pages[0]);
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/outline.txt");
    if std::env::var_os("TIDEGATE_BLESS").is_some() {
        std::fs::write(&golden, &found).expect("written");
    }
    assert_eq!(found, std::fs::read_to_string(&golden).expect("the golden file"));
    assert_eq!(outline(&pages[1]), found);
    for (page, language) in pages.iter().zip([Language::English, Language::Chinese]) {
        // Nothing asks for an address, and nothing runs. (What is packed may spell anything.)
        let shown = page.split_once("<template").expect("data").0;
        for never in
            ["http:", "https:", "src=", "href=", "url(", "@import", "<script", "javascript:", " style=", " onload", "NaN", "inf "]
        {
            assert!(!shown.contains(never), "{never}");
        }
        let read = read_simulation(page).expect("a page");
        assert_eq!((read.outcome.digest, read.language, read.file.as_str()), (outcome.digest.clone(), language, "s.toml"));
    }
    assert!(pages[0].contains("day 2") && pages[0].contains("00:00"), "midnight is crossed");
}

#[test]
fn names_cannot_change_a_page() {
    let plain = scenario();
    let mut hostile = plain.clone();
    hostile.name = HOSTILE.into();
    hostile.about = HOSTILE.into();
    let outcome = played(&plain, 2);
    let mut named = outcome.clone();
    named.scenario = HOSTILE.into();
    for (demand, report) in hostile.demand.iter_mut().zip(&mut named.report.demands) {
        demand.name = HOSTILE.into();
        report.name = HOSTILE.into();
    }
    for (group, report) in hostile.group.iter_mut().zip(&mut named.report.groups) {
        group.name = HOSTILE.into();
        report.name = HOSTILE.into();
    }
    hostile.ai.iter_mut().for_each(|pool| pool.name = HOSTILE.into());
    let page = SimulationPage { outcome: &named, scenario: &hostile, file: HOSTILE, language: Language::English }.to_html();
    assert_eq!(outline(&page), outline(&self::page(&plain, &outcome, Language::English)));
    assert!(!page.contains("<script") && !page.contains(['\u{202e}', '\u{0}']));
    assert!(page.contains("[U+202E]") && page.contains("&lt;script"));
    assert_eq!(read_simulation(&page).expect("a page").file, HOSTILE);
}

#[test]
fn a_run_of_nothing_is_a_page_too() {
    let mut empty = scenario();
    for demand in &mut empty.demand {
        demand.arrivals = Some(tidegate_sim::scenario::Arrivals { rate: "0/min".parse().ok(), ..Default::default() });
    }
    empty.group.iter_mut().for_each(|group| group.staffing.by_interval = Some(vec![0; 4]));
    let page = page(&empty, &played(&empty, 1), Language::Chinese);
    outline(&page);
    assert!(!page.split_once("<template").expect("data").0.contains("NaN"));
}

fn figure(mean: f64, half: f64) -> Figure {
    Figure { mean: Some(mean), ci95: Some([mean - half, mean + half]), n: 9 }
}

#[test]
fn a_comparison_says_who_is_best_and_what_is_more_than_chance() {
    let run = |name: &str, level, less_first| Compared {
        name: name.into(),
        config_sha256: "01".repeat(32),
        digest: "02".repeat(32),
        campaigns: Vec::new(),
        all: Figures { service_level: figure(level, 0.01), abandonment: figure(0.1, 0.01), ..Figures::default() },
        less_first,
        demands: Vec::new(),
    };
    let less = Figures { service_level: figure(0.05, 0.004), abandonment: figure(-0.002, 0.004), ..Figures::default() };
    let place = |name: &str, figure, left| Place { name: name.into(), figure, replications: 30, left };
    let mut comparison = Comparison {
        by: Goal::ServiceLevel.into(),
        seed: 7,
        replications: 20,
        policies: vec![run("today", 0.8, None), run(HOSTILE, 0.85, Some(less))],
        selection: Some(Selection {
            confidence: 0.95,
            indifference: 0.005,
            decided: true,
            places: vec![place(HOSTILE, 0.85, true), place("today", 0.8, false)],
        }),
    };
    let change = Change { field: HOSTILE.into(), from: String::new(), to: "2min".into() };
    let page = |comparison: &Comparison, changes: Option<&[Change]>, language| {
        let page = ComparisonPage { title: HOSTILE, comparison, campaigns: &[], changes, language }.to_html();
        outline(&page);
        assert!(!page.contains("<script"));
        page
    };
    let decided = page(&comparison, Some(&[change]), Language::English);
    assert!(decided.contains("<strong>+5.00\u{a0}% ± 0.40</strong>") && decided.contains("<small>−0.20\u{a0}% ± 0.40</small>"));
    assert!(
        decided.contains("is best by")
            && decided.contains("no other is better by more than 0.500\u{a0}%")
            && decided.contains("2min")
    );
    // Nobody has a figure for cost, so it has no row.
    assert!(!decided.contains("cost per answered contact"));
    if let Some(selection) = &mut comparison.selection {
        (selection.decided, selection.places[1].left) = (false, true);
    }
    let undecided = page(&comparison, Some(&[]), Language::Chinese);
    assert!(undecided.contains("以下方案无法区分") && undecided.contains("策略保持不变"));
    comparison.selection = None;
    let stopped = page(&comparison, None, Language::English);
    assert!(stopped.contains("Stopped before the ranking") && !stopped.contains("id=\"changes\""));
}

#[test]
fn a_plan_says_how_many_and_why_and_whether_it_holds() {
    let scenario = scenario();
    let group = |name: &str, agents: [u32; 4]| GroupPlan {
        name: name.into(),
        agents: agents.into(),
        fractional: agents.map(f64::from).into(),
        hours: 13.0,
        cost: 13.0,
    };
    let held = |holds| Held { target: 0, from_s: Some(3_600.0), asked: 0.8, seen: figure(0.82, 0.01), at_worst: Some(0.79), holds };
    let mut plan = Planned {
        scenario: HOSTILE.into(),
        seed: 1,
        standing: Standing::Shown,
        confidence: 0.95,
        interval_s: 3_600.0,
        cost: 26.0,
        groups: vec![group("first", [2, 3, 5, 3]), group(HOSTILE, [1, 1, 2, 2])],
        pools: vec![PoolPlan { name: HOSTILE.into(), slots: 41, cost: 1.0 }],
        targets: vec![held(true)],
        compared: vec![Rule { name: "Erlang".into(), cost: 31.5, targets: vec![], holds: false, cost_when_it_holds: None }],
        replications: 100,
        digest: String::new(),
    };
    let staffed = plan.on(&scenario);
    let proof = played(&staffed, 2);
    let reason = |name: &str, agents, total| Reason { name: name.into(), agents, total };
    let reasons =
        [reason("load", 3.2, false), reason(HOSTILE, -0.4, false), reason("chance", 1.1, false), reason("in all", 3.9, true)];
    let page = |plan: &Planned, reasons, language| {
        PlanPage { staffed: &staffed, plan, solution: None, reasons, proof: &proof, language }.to_html()
    };
    let shown = page(&plan, &reasons, Language::English);
    let sections = outline(&shown);
    for section in ["targets", "staffing", "why", "cost", "validity"] {
        assert!(sections.contains(&format!("section {section}")), "{sections}");
    }
    assert!(shown.contains("+3.20") && shown.contains("−0.400") && !shown.contains("<script"));
    assert!(
        shown.contains("meets the targets") && shown.contains("worst at 23:00") && shown.contains("31.5") && shown.contains(">41<")
    );
    // The total is as long as the sum of its steps, which is the longest here.
    assert!(shown.contains("width=\"720.0\" height=\"11.0\""), "the longest bar fills the width");
    // A plan that was not shown to hold says so before anything else.
    (plan.standing, plan.targets) = (Standing::NotShown, vec![held(false)]);
    let missed = page(&plan, &[], Language::English);
    assert!(missed.contains("NOT CONFIRMED") && missed.contains("not confirmed") && !outline(&missed).contains("section why"));
    assert!(page(&plan, &[], Language::Chinese).contains("未能以"));
}
