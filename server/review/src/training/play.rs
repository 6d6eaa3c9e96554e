//! Plays an attempt against the simulated customer, reviews it and scores it. The result depends only on the arguments.

use super::customer::Customer;
use std::cmp::Reverse;
use tidegate_answers::review::{Figures, Finding, Message, Reviewer, Severity, Side, Watch, coaching};
use tidegate_http::Problem;
use tidegate_router::http::workplace::training::{
    Attempt, Exercise, PracticeCheck, PracticeCheckKind as Kind, PracticeLine, PracticeScore, PracticeState, TURNS_MAX,
};

// Points are deducted, not earned, so that a tenant's many easy rules cannot outweigh a failed conversation.
const FACT_PENALTY: u32 = 15;
const SOLUTION_PENALTY: u32 = 40;
const DISPOSITION_PENALTY: u32 = 5;

const fn penalty(severity: Severity) -> u32 {
    match severity {
        Severity::Notice => 5,
        Severity::Minor => 10,
        Severity::Major => 25,
        Severity::Critical => 50,
    }
}

/// Adds the checks and the next deadline of one set of rules to `state`, whose messages are complete.
fn review(state: &mut PracticeState, kind: Kind, reviewer: &Reviewer, now_ms: u64, is_finished: bool) {
    let (mut watch, mut figures, mut found) = (Watch::new(reviewer), Figures::new(reviewer), Vec::<Finding>::new());
    watch.agent_came(0);
    for (number, line) in (1..).zip(&state.lines) {
        let side = if line.from_trainee { Side::Agent } else { Side::Customer };
        found.extend(watch.message(reviewer, &Message { number, at_ms: line.at_ms, side, text: &line.text }, &mut figures));
    }
    if is_finished {
        found.extend(watch.end(reviewer, now_ms, &mut figures));
    } else {
        found.extend(watch.tick(reviewer, now_ms, &mut figures));
        let next = watch.next_deadline_ms(reviewer).filter(|_| !state.left);
        state.deadline_ms = state.deadline_ms.into_iter().chain(next).min();
    }
    for (at, rule) in reviewer.rules().iter().enumerate() {
        let Some(coaching) = coaching(reviewer, rule) else { continue };
        let evidence = found.iter().filter(|finding| finding.rule == at).filter_map(|finding| finding.evidence.last().copied());
        // The customer's forbidden words are not the trainee's fault.
        let evidence: Vec<_> =
            evidence.filter(|number| !coaching.forbids || state.lines[*number as usize - 1].from_trainee).collect();
        if !evidence.is_empty() || figures.rules[at].conversations > 0 {
            let check = row(kind, &rule.name, coaching.better, evidence.is_empty(), penalty(rule.severity));
            let (about, severity) = (rule.about.clone(), Some(rule.severity.name().to_owned()));
            state.checks.push(PracticeCheck { about, severity, evidence, ..check });
        }
    }
}

fn row(kind: Kind, name: &str, better: &str, has_passed: bool, penalty: u32) -> PracticeCheck {
    let (name, better, penalty) = (name.to_owned(), better.to_owned(), if has_passed { 0 } else { penalty });
    PracticeCheck { kind, name, about: String::new(), severity: None, penalty, evidence: Vec::new(), better }
}

fn own_rules(exercise: &Exercise) -> Result<Option<Reviewer>, Problem> {
    let rules = Some(exercise.rules.as_str()).filter(|rules| !rules.trim().is_empty());
    rules.map(Reviewer::read).transpose().map_err(|error| Problem::field("/rules", error.to_string()))
}

/// Refuses an exercise whose own model sentences do not solve it.
pub fn check(exercise: &Exercise) -> Result<(), Problem> {
    let Exercise { title, customer, opening, fallback, closing, .. } = exercise;
    let texts = [("/title", title), ("/customer", customer), ("/opening", opening), ("/fallback", fallback), ("/closing", closing)];
    if let Some((pointer, _)) = texts.into_iter().find(|(_, text)| text.trim().is_empty()) {
        return Err(Problem::field(pointer, "the text is blank"));
    }
    own_rules(exercise)?;
    let mut customer = Customer::new(exercise)?;
    let unfit = "the model sentence must contain one of its phrases, and none that makes the customer leave";
    for (at, fact) in exercise.facts.iter().enumerate() {
        customer.answer(&fact.question);
        if customer.has_left || !customer.has_revealed(at) {
            return Err(Problem::field(format!("/facts/{at}/question"), format!("fact \"{}\": {unfit}", fact.name)));
        }
    }
    customer.answer(&exercise.solution);
    if customer.is_solved() { Ok(()) } else { Err(Problem::field("/solution", unfit)) }
}

pub(super) fn play(exercise: &Exercise, tenant_rules: Option<&Reviewer>, attempt: &Attempt) -> Result<PracticeState, Problem> {
    let (mut customer, own, mut now_ms) = (Customer::new(exercise)?, own_rules(exercise)?, attempt.now_ms);
    let line = |from_trainee, at_ms, text: &str| PracticeLine { from_trainee, at_ms, text: text.to_owned() };
    let mut lines = vec![line(false, 0, &exercise.opening)];
    for (at, (at_ms, text)) in attempt.turns.iter().enumerate() {
        if customer.has_left {
            return Err(Problem::field(format!("/turns/{at}"), "the customer has left before this message"));
        }
        lines.push(line(true, *at_ms, text));
        lines.extend(customer.answer(text).into_iter().map(|answer| line(false, *at_ms, answer)));
        customer.has_left |= at + 1 == TURNS_MAX;
        if customer.has_left {
            now_ms = *at_ms;
        }
    }
    let (hint, solved, left) = (customer.hint(), customer.is_solved(), customer.has_left);
    let mut state = PracticeState { lines, hint, solved, left, ..PracticeState::default() };
    for (kind, rules) in [(Kind::ExerciseRule, own.as_ref()), (Kind::TenantRule, tenant_rules)] {
        if let Some(reviewer) = rules {
            review(&mut state, kind, reviewer, now_ms, attempt.is_finished);
        }
    }
    if attempt.is_finished {
        score(&mut state, exercise, &customer, &attempt.disposition);
    }
    Ok(state)
}

fn score(state: &mut PracticeState, exercise: &Exercise, customer: &Customer<'_>, disposition: &str) {
    let checks = &mut state.checks;
    for (at, fact) in exercise.facts.iter().enumerate() {
        checks.push(row(Kind::Fact, &fact.name, &fact.question, customer.has_revealed(at), FACT_PENALTY));
    }
    checks.push(row(Kind::Solution, "", &exercise.solution, state.solved, SOLUTION_PENALTY));
    if !exercise.disposition.is_empty() {
        let is_right = disposition == exercise.disposition;
        let check = row(Kind::Disposition, &exercise.disposition, "", is_right, DISPOSITION_PENALTY);
        checks.push(PracticeCheck { about: disposition.to_owned(), ..check });
    }
    checks.sort_by_key(|check| Reverse(check.penalty));
    let points = 100_u32.saturating_sub(checks.iter().map(|check| check.penalty).sum());
    let is_critical = checks.iter().any(|check| check.penalty > 0 && check.severity.as_deref() == Some(Severity::Critical.name()));
    let passed = points >= u32::from(exercise.pass_mark) && state.solved && !is_critical;
    state.score = Some(PracticeScore { points, pass_mark: exercise.pass_mark, passed });
}
