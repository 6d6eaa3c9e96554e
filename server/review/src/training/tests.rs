//! The built-in exercises, the customer's script and the scoring.

use super::play::play;
use super::{built_in, check};
use serde_json::json;
use tidegate_answers::review::Reviewer;
use tidegate_router::http::workplace::declared::Item;
use tidegate_router::http::workplace::training::{Attempt, Exercise, PracticeState};

fn parcel() -> Exercise {
    built_in().expect("they parse").remove("late-parcel-en").expect("it is built in")
}

fn attempt(texts: &[&str]) -> Attempt {
    Attempt { turns: texts.iter().map(|text| (0, (*text).to_owned())).collect(), ..Attempt::default() }
}

fn model_attempt(exercise: &Exercise) -> Attempt {
    let texts: Vec<_> = exercise.facts.iter().map(|fact| fact.question.as_str()).chain([exercise.solution.as_str()]).collect();
    Attempt { is_finished: true, disposition: exercise.disposition.clone(), ..attempt(&texts) }
}

fn failed(state: &PracticeState) -> Vec<&str> {
    state.checks.iter().filter(|check| check.penalty > 0).map(|check| check.name.as_str()).collect()
}

#[test]
fn the_model_sentences_of_every_built_in_exercise_score_full_marks() {
    let all = built_in().expect("they parse");
    assert_eq!(all.len(), 6);
    for (id, exercise) in all {
        Item::Exercise(id.clone()).check(&json!(exercise)).and_then(|()| check(&exercise)).expect(&id);
        let state = play(&exercise, None, &model_attempt(&exercise)).expect("played");
        assert_eq!(state.score.map(|score| (score.points, score.passed)), Some((100, true)), "{id}: {:?}", failed(&state));
        let silent = play(&exercise, None, &Attempt { is_finished: true, ..Attempt::default() }).expect("played");
        assert_eq!(silent.score.map(|score| (score.points, score.passed)), Some((25, false)), "{id}");
    }
}

#[test]
fn a_solution_counts_only_after_the_facts_and_a_stuck_trainee_gets_the_next_question() {
    let exercise = parcel();
    let played = |texts: &[&str]| play(&exercise, None, &attempt(texts)).expect("played");
    assert_eq!(played(&["Hello"]).hint, None);
    let early = played(&["Hello", "I will send a replacement"]);
    assert_eq!(
        (early.solved, &early.lines[4].text, early.hint.as_ref()),
        (false, &exercise.fallback, Some(&exercise.facts[0].question))
    );
    let at_once = played(&["Order number? Address? Replacement!"]);
    assert_eq!((at_once.solved, at_once.lines.len()), (false, 4));
    assert!(played(&["Not my problem"]).left);
    assert!(play(&exercise, None, &attempt(&["Not my problem", "Wait"])).is_err());
}

#[test]
fn silence_is_found_at_its_deadline() {
    let at = |now_ms| play(&parcel(), None, &Attempt { now_ms, ..Attempt::default() }).expect("played");
    assert_eq!((at(120_000).deadline_ms, at(120_000).checks.len()), (Some(120_001), 0));
    assert_eq!((at(120_001).deadline_ms, failed(&at(120_001))), (None, vec!["Response time"]));
}

#[test]
fn only_the_trainees_own_words_cost_points_and_a_critical_rule_fails_any_score() {
    let rules = "rule = [
        { name = 'customer', severity = 'major', forbid = { by = 'customer', phrases = ['kettle'] } },
        { name = 'anyone', severity = 'major', forbid = { phrases = ['kettle'] } },
        { name = 'agent', severity = 'critical', forbid = { phrases = ['replacement'] }, better = 'Offer a refund' }]";
    let (rules, exercise) = (Reviewer::read(rules).expect("rules"), Exercise { pass_mark: 0, ..parcel() });
    let state = play(&exercise, Some(&rules), &model_attempt(&exercise)).expect("played");
    assert_eq!((failed(&state), state.checks[0].better.as_str()), (vec!["agent"], "Offer a refund"));
    assert_eq!(state.score.map(|score| (score.points, score.passed)), Some((50, false)));
}
