//! Requirements taken apart: parts that sum to an independent total, and that are what the formulas say where formulas know.
//!
//! Needs of formulas are interpolated between whole agents, as the floor's are. Seeds are fixed; `TIDEGATE_NIGHTLY=1` plays eight
//! times as much.

use tidegate_plan::apart::{Apart, ApartError, Cause, Question, rostered, take_apart};
use tidegate_sim::erlang::{Agents, Demand, Patience, ServiceLevelKind, Slowdown, Waiting, chats};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Alone, Figure};
use tidegate_sim::scenario::{Target, parse};

/// Queues that need the skill of their own name.
fn setup(queues: &[&str], text: &str) -> Setup {
    let mut policy = format!(
        "name = \"plain\"\nselection = \"least-loaded\"\ndefault_queue = \"{}\"\ndefault_class = \"all\"\nskills = {queues:?}\n[[class]]\nname = \"all\"\n",
        queues[0]
    );
    for queue in queues {
        policy += &format!("[[queue]]\nname = \"{queue}\"\n  [[queue.step]]\n  name = \"own\"\n  requires = {{ {queue} = 1 }}\n");
    }
    let text = format!("name = \"case\"\npolicy_text = \"\"\n{text}");
    let scenario = parse("case.toml", &text).unwrap_or_else(|errors| panic!("{errors}"));
    Setup::new(scenario, "case.toml", &text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"))
}

fn nightly() -> bool {
    std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1")
}

fn question(setup: &Setup, replications: u64) -> Question<'_> {
    Question {
        setup,
        people: rostered(setup.scenario()),
        targets: vec![Target { served_within: Some(0.8), ..Target::default() }],
        span: None,
        group: None,
        order: None,
        replications: if nightly() { 8 * replications } else { replications },
        seed: 7,
    }
}

/// Takes a requirement apart and holds it to its sum.
fn apart(question: &Question<'_>) -> Apart {
    let apart = take_apart(question, &Alone).unwrap_or_else(|error| panic!("{error}"));
    let mean = |figure: &Figure| figure.mean.expect("a mean");
    let sum = mean(&apart.load) + apart.parts.iter().map(|part| mean(&part.agents)).sum::<f64>();
    assert!((sum - mean(&apart.requirement)).abs() < 1e-9, "{sum}: {apart:#?}");
    assert!((sum + mean(&apart.rounding) - apart.people).abs() < 1e-9, "{apart:#?}");
    assert!(apart.adds_up(), "{} agents away from the independent run: {apart:#?}", apart.gap());
    let known = |figure: &Figure| figure.ci95.is_some() && figure.n == question.replications;
    assert!(apart.parts.iter().all(|part| known(&part.agents)) && known(&apart.independent), "{apart:#?}");
    apart
}

fn part(apart: &Apart, cause: Cause) -> Figure {
    apart.parts.iter().find(|part| part.cause == cause).unwrap_or_else(|| panic!("no {cause:?}: {apart:#?}")).agents
}

/// A figure is an exact value, within its interval widened to 99.9 %.
fn is(figure: Figure, exact: f64, what: &str) {
    let (mean, half) = (figure.mean.expect("a mean"), figure.half_width().expect("an interval"));
    assert!((mean - exact).abs() <= 1.7 * half + 0.01, "{what}: {mean} ± {half}, exactly {exact}");
}

/// Agents for four in five within 20 s by a formula of whole agents, between them straight.
fn need(level: impl Fn(u32) -> f64) -> f64 {
    let above = (1..).find(|agents| level(*agents) >= 0.8).expect("enough agents");
    let (from, to) = (level(above - 1), level(above));
    f64::from(above - 1) + (0.8 - from) / (to - from)
}

/// The same of one queue: contacts a minute, seconds of handle time, seconds of patience.
fn erlang(per_minute: f64, handle_s: f64, patience_s: Option<f64>) -> f64 {
    seats(1, per_minute, handle_s, patience_s)
}

/// The same with so many contacts at once in a seat, none slower for it.
fn seats(at_once: u32, per_minute: f64, handle_s: f64, patience_s: Option<f64>) -> f64 {
    let demand = Demand::new(per_minute / 60.0, handle_s).expect("a demand");
    let patience = patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
    need(|seats| {
        let agents = Agents::new(f64::from(at_once * seats));
        // Below the load nobody is served in time for long.
        let solved = agents.and_then(|agents| Waiting::new(agents, demand, patience));
        solved.map_or(0.0, |waiting| waiting.service_level(ServiceLevelKind::ServedWithinOfOffered, 20.0))
    })
}

#[test]
fn one_queue_has_the_credits_of_erlang() {
    let text = "length = \"2d\"\nwarm_up = \"2h\"\n[[demand]]\nname = \"a\"\narrivals = { rate = \"2/min\" }\n\
                handle = { kind = \"exponential\", mean = \"3min\" }\npatience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"desk\"\nskills = { a = 1 }\nstaffing = { agents = 9 }\n";
    let setup = setup(&["a"], text);
    let apart = apart(&question(&setup, 32));
    let (c, a) = (erlang(2.0, 180.0, None), erlang(2.0, 180.0, Some(120.0)));
    is(apart.load, 6.0, "load");
    is(part(&apart, Cause::Randomness), c - 6.0, "reserve for chance: Erlang C's need less the load");
    is(part(&apart, Cause::Abandonment), a - c, "credit of abandonment: Erlang A's need less Erlang C's");
    is(apart.requirement, a, "requirement");
    assert!((apart.people - a.ceil()).abs() < 1e-9, "{}", apart.people);
    assert!((apart.planned - 9.0).abs() < 1e-9);
    assert_eq!(apart.parts.len(), 2);
}

/// Intervals hold the exact value about as often as they say, and parts meet the independent run: over seeds, not for one of
/// them.
#[test]
fn intervals_hold_the_exact_values() {
    let text = "length = \"1d\"\nwarm_up = \"2h\"\n[[demand]]\nname = \"a\"\narrivals = { rate = \"1/min\" }\n\
                handle = { kind = \"exponential\", mean = \"3min\" }\npatience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"desk\"\nskills = { a = 1 }\nstaffing = { agents = 5 }\n";
    let setup = setup(&["a"], text);
    let (c, a) = (erlang(1.0, 180.0, None), erlang(1.0, 180.0, Some(120.0)));
    let (seeds, least, most_apart) = if nightly() { (60, 162, 6) } else { (8, 18, 1) };
    let (mut held, mut missed) = (0, 0);
    for seed in 0..seeds {
        let apart =
            take_apart(&Question { seed: 1_000 + 2 * seed, replications: 32, ..question(&setup, 32) }, &Alone).expect("an answer");
        let figures =
            [(part(&apart, Cause::Randomness), c - 3.0), (part(&apart, Cause::Abandonment), a - c), (apart.requirement, a)];
        held += figures.iter().filter(|(figure, exact)| figure.ci95.is_some_and(|[low, high]| (low..high).contains(exact))).count();
        missed += usize::from(!apart.adds_up());
    }
    println!("{held} of {} intervals hold the exact value; {missed} of {seeds} sums miss the independent run", 3 * seeds);
    assert!(held >= least && missed <= most_apart, "{held} of {} held, {missed} sums missed", 3 * seeds);
}

/// The requirement is an estimate too. Judged by the independent run's interval alone, two equally precise runs of the same
/// scenario would disagree one time in six.
#[test]
fn the_sum_is_judged_by_the_error_of_both_runs() {
    let figure = |(mean, half): (f64, f64)| Figure { mean: Some(mean), ci95: Some([mean - half, mean + half]), n: 32 };
    let adds_up = |requirement, independent| {
        let (requirement, independent, rounding) = (figure(requirement), figure(independent), figure((0.0, 0.0)));
        Apart { load: requirement, parts: Vec::new(), requirement, independent, rounding, people: 10.0, planned: 10.0 }.adds_up()
    };
    assert!(adds_up((10.0, 0.09), (10.14, 0.12)) && !adds_up((10.0, 0.09), (10.16, 0.12)), "the difference is known to 0.15");
    assert!(adds_up((10.0, 0.0), (9.89, 0.12)) && !adds_up((10.0, 0.0), (9.87, 0.12)), "an exact requirement adds no error");
    assert!(adds_up((10.0, 0.01), (10.09, 0.01)) && !adds_up((10.0, 0.01), (10.11, 0.01)), "a tenth of an agent always passes");
}

#[test]
fn two_queues_that_share_agents_need_fewer() {
    let text = "length = \"2d\"\nwarm_up = \"2h\"\n\
                [[demand]]\nname = \"a\"\narrivals = { rate = \"1/min\" }\nhandle = { kind = \"exponential\", mean = \"3min\" }\n\
                patience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[demand]]\nname = \"b\"\narrivals = { rate = \"1.5/min\" }\nhandle = { kind = \"exponential\", mean = \"2min\" }\n\
                patience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"one\"\nskills = { a = 1 }\nstaffing = { agents = 3 }\n\
                [[group]]\nname = \"two\"\nskills = { a = 1, b = 1 }\ncost = \"1h\"\nstaffing = { agents = 5 }\n";
    let setup = setup(&["a", "b"], text);
    let question = question(&setup, 24);
    let apart = apart(&question);
    let alone = erlang(1.0, 180.0, None) + erlang(1.5, 120.0, None);
    is(part(&apart, Cause::Randomness), alone - 6.0, "reserve of two desks");
    let pooling = part(&apart, Cause::Pooling);
    assert!(pooling.ci95.is_some_and(|[_, high]| high < -0.5), "{pooling:?}");
}

#[test]
fn chats_share_a_seat_and_slow_each_other_down() {
    let text = "length = \"2d\"\nwarm_up = \"2h\"\n[[channel]]\nname = \"chat\"\nslow_down = [1.0, 1.3, 1.7]\n\
                [[demand]]\nname = \"a\"\nchannel = \"chat\"\narrivals = { rate = \"3/min\" }\n\
                handle = { kind = \"exponential\", mean = \"3min\" }\npatience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"desk\"\nskills = { a = 1 }\nunits = 3\nstaffing = { agents = 7 }\n";
    let setup = setup(&["a"], text);
    let apart = apart(&question(&setup, 24));
    let slowdown = Slowdown::new(180.0, vec![1.0, 1.3, 1.7]).expect("a curve");
    let exact = need(|agents| {
        let solved = chats(agents, 0.05, &slowdown, Patience::Exponential { mean: 120.0 });
        solved.map_or(0.0, |waiting| waiting.service_level(ServiceLevelKind::ServedWithinOfOffered, 20.0))
    });
    // The model spreads chats evenly at every moment; the floor when they come, and what has begun stays where it is.
    let found = apart.requirement.mean.expect("a mean");
    is(apart.requirement, found.clamp(exact, exact + 0.1), "the balanced chat model's need, or a little more");
    // At best a seat does 3 / 1.7 of one: that alone saves nine less 5.1 seats.
    let concurrency = part(&apart, Cause::Concurrency).mean.expect("a mean");
    assert!((-6.5..-3.5).contains(&concurrency), "{concurrency}");
}

#[test]
#[ignore = "long tier"]
fn a_day_has_its_hours_and_its_absences() {
    let text = "length = \"6h\"\ngrid = \"1h\"\n[[demand]]\nname = \"a\"\n\
                arrivals = { grid = \"1h\", contacts = [60, 120, 180, 150, 100, 60], busyness = { shape = 60 } }\n\
                handle = { kind = \"log-normal\", mean = \"3min\", cv = 0.8 }\nwrap_up = { kind = \"constant\", value = \"20s\" }\n\
                patience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"desk\"\nskills = { a = 1 }\nstaffing = { grid = \"1h\", by_interval = [5, 9, 13, 12, 9, 6] }\n\
                shrinkage = [{ code = \"leave\", share = 0.1 }, { code = \"meeting\", share = 0.05, spell = { kind = \"constant\", value = \"15min\" } }]\n";
    let setup = setup(&["a"], text);
    let mut question = question(&setup, 160);
    let day = apart(&question);
    is(day.load, 670.0 * 200.0 / 21_600.0, "load");
    let shrinkage = part(&day, Cause::Shrinkage).mean.expect("a mean");
    assert!((1.0..2.5).contains(&shrinkage), "a seventh of some nine, and that absences come by chance: {shrinkage}");
    part(&day, Cause::Variation);
    // The busiest hour by itself: its own load, and far more people than the day's mean.
    question.span = Some(("2h".parse().expect("a span"), "3h".parse().expect("a span")));
    question.replications /= 4;
    let hour = apart(&question);
    is(hour.load, 180.0 * 200.0 / 3_600.0, "load of the hour");
    assert!(hour.requirement.mean > day.requirement.mean.map(|mean| mean + 3.0));
}

/// The plan has nobody from six to eight, when some still call: they hang up, and would wait for hours if nobody did.
#[test]
fn who_comes_when_nobody_is_there_asks_for_nobody() {
    let text = "length = \"9h\"\ngrid = \"1h\"\n[[demand]]\nname = \"a\"\n\
                arrivals = { grid = \"1h\", contacts = [120, 120, 120, 120, 120, 120, 10, 10, 120] }\n\
                handle = { kind = \"exponential\", mean = \"3min\" }\npatience = { kind = \"exponential\", mean = \"2min\" }\n\
                [[group]]\nname = \"desk\"\nskills = { a = 1 }\n\
                staffing = { grid = \"1h\", by_interval = [9, 9, 9, 9, 9, 9, 0, 0, 9] }\n";
    let setup = setup(&["a"], text);
    let mut question = question(&setup, 96);
    question.targets = vec![Target { abandoned: Some(0.05), ..Target::default() }];
    let apart = apart(&question);
    is(apart.load, 7.0 * 120.0 * 180.0 / 32_400.0, "the load of the hours with people");
    assert!(part(&apart, Cause::Abandonment).mean < Some(0.0), "{apart:#?}");
}

/// Chance and one cause more, in that order: chance costs what Erlang C says, and the rest is that cause's.
#[test]
fn a_single_cause_comes_out_as_itself() {
    let c = |per_minute: f64| erlang(per_minute, 180.0, None);
    let a = "handle = { kind = \"exponential\", mean = \"3min\" }\narrivals = ";
    let desk = "[[group]]\nname = \"desk\"\nstaffing = { agents = 9 }\nskills = ";
    let two = seats(2, 2.0, 180.0, None);
    let spell = "spell = { kind = \"constant\", value = \"15min\" }";
    let cases = [
        // Two at once without slowing down are two agents.
        (Cause::Concurrency, format!("{a}{{ rate = \"2/min\" }}\n{desk}{{ a = 1 }}\nunits = 2\n"), two..=two),
        // Two queues that everybody answers are one.
        (
            Cause::Pooling,
            format!("{a}{{ rate = \"1/min\" }}\n[[demand]]\nname = \"b\"\n{a}{{ rate = \"1/min\" }}\n{desk}{{ a = 1, b = 1 }}\n"),
            c(2.0)..=c(2.0),
        ),
        // The same staff all day through a rush of three times the rest: more than for the mean, fewer than for a day of rush.
        (
            Cause::Variation,
            format!("{a}{{ grid = \"12h\", contacts = [720, 2160, 720, 2160] }}\n{desk}{{ a = 1 }}\n"),
            c(2.0) + 1.0..=c(3.0),
        ),
        // A fifth is away: a quarter more, less what those do who finish a contact first (some two of the fifteen minutes), and a
        // little because nobody knows who.
        (
            Cause::Shrinkage,
            format!("{a}{{ rate = \"2/min\" }}\n{desk}{{ a = 1 }}\nshrinkage = [{{ code = \"meeting\", share = 0.2, {spell} }}]\n"),
            1.2 * c(2.0)..=1.25 * c(2.0) + 2.0,
        ),
    ];
    for (cause, text, total) in cases {
        let setup = setup(&["a", "b"], &format!("length = \"2d\"\n[[demand]]\nname = \"a\"\n{text}"));
        let mut question = question(&setup, 32);
        question.order = Some(vec![Cause::Randomness]);
        let apart = apart(&question);
        assert_eq!(apart.parts.len(), 2, "{apart:#?}");
        let alone = if cause == Cause::Pooling { 2.0 * c(1.0) } else { c(2.0) };
        is(part(&apart, Cause::Randomness), alone - 6.0, &format!("chance beside {cause:?}"));
        let found = apart.requirement.mean.expect("a mean");
        let nearest = found.clamp(*total.start(), *total.end());
        is(part(&apart, cause), nearest - alone, &format!("{cause:?}"));
    }
}

/// A target for hang-ups means a wait where nobody hangs up, and impossible questions are refused.
#[test]
fn targets_that_cannot_be_are_refused() {
    let text = |patience: &str| {
        format!(
            "length = \"8h\"\n[[demand]]\nname = \"a\"\narrivals = {{ rate = \"2/min\" }}\n{patience}\
             handle = {{ kind = \"exponential\", mean = \"3min\" }}\n\
             [[group]]\nname = \"desk\"\nskills = {{ a = 1 }}\nstaffing = {{ agents = 9 }}\naccept = {{ kind = \"constant\", value = \"30s\" }}\n"
        )
    };
    let endless = setup(&["a"], &text(""));
    let mut question = question(&endless, 16);
    // Everybody waits for half a minute until his agent accepts.
    assert!(matches!(take_apart(&question, &Alone), Err(ApartError::Unreachable { .. })));
    question.targets = vec![Target { abandoned: Some(0.05), ..Target::default() }];
    assert_eq!(take_apart(&question, &Alone), Err(ApartError::NobodyHangsUp));
    question.targets = Vec::new();
    assert_eq!(take_apart(&question, &Alone), Err(ApartError::NoTarget));
    question.replications = 4;
    question.targets = vec![Target { wait: "1min".parse().ok(), ..Target::default() }];
    assert!(matches!(take_apart(&question, &Alone), Err(ApartError::TooFew { .. })));
}
