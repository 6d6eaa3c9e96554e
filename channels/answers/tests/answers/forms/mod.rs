//! Guided forms: reading answers, whole conversations, and the check of a file. All messages are model-written.

mod checking;
mod reading;
mod running;

use tidegate_answers::form::{Context, Event, Form, Outcome, State, Step};

const TRIAGE: &str = include_str!("../../../../../examples/forms/triage.toml");
const RETURN: &str = include_str!("../../../../../examples/forms/return.toml");
/// Wednesday 12 March 2025, 20:00 UTC. In Shanghai it is Thursday.
const CHAT: Context = Context { now_ms: 1_741_809_600_000, is_spoken: false, has_files: true };

#[track_caller]
fn form(text: &str) -> Form {
    Form::read("form", text.as_bytes()).expect("a valid form")
}

/// Answers with each message. The state passes through JSON every time, as over a restart.
fn talk(form: &Form, context: Context, messages: &[&str]) -> (State, Step) {
    messages.iter().fold(form.start("", false, context), |(state, _), message| {
        let stored = serde_json::to_string(&state).expect("JSON");
        assert!(stored.len() < 3_900, "a state of {} bytes", stored.len());
        let mut state: State = serde_json::from_str(&stored).expect("a state");
        let step = form.resume(&mut state, Event::Message(message), context);
        (state, step)
    })
}

#[track_caller]
fn outcome(step: Step) -> Outcome {
    let Step::End(outcome) = step else { panic!("the form goes on: {step:?}") };
    outcome
}

#[track_caller]
fn asked(step: Step) -> String {
    let Step::Ask(prompt) = step else { panic!("no question: {step:?}") };
    prompt.text
}
