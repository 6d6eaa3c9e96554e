//! Checks a form that is not saved, and plays a conversation through it. No tool is called and nothing is stored.

use std::collections::BTreeMap;
use tidegate_answers::form::{Context, Event, Finding, Form, Outcome, Step};
use tidegate_core::policy::WholePolicy;
use tidegate_router::http::workplace::forms::{
    FormEvent, FormFinding, FormOutcome, FormPreview, FormStep, FormToolCall, PreviewRequest,
};

/// Blocking.
pub(crate) fn run(request: &PreviewRequest, policy: Option<&WholePolicy>, now_ms: u64) -> FormPreview {
    let form = match Form::read("preview", &request.file) {
        Ok(form) => form,
        Err(found) => return FormPreview { findings: findings(found), ..FormPreview::default() },
    };
    let context = Context { now_ms, is_spoken: request.is_spoken, has_files: request.has_files };
    let (mut state, first) = form.start(&request.opening, request.is_chinese, context);
    let later = request.events.iter().map(|one| form.resume(&mut state, event(one), context));
    FormPreview {
        findings: findings(form.findings(policy.map(WholePolicy::view))),
        paths: form.coverage().paths,
        all_paths: form.coverage().is_complete,
        steps: std::iter::once(first).chain(later).map(step).collect(),
    }
}

fn findings(found: Vec<Finding>) -> Vec<FormFinding> {
    found.into_iter().map(|one| FormFinding { line: one.line, field: one.key, problem: one.problem, error: one.is_error }).collect()
}

fn event(event: &FormEvent) -> Event<'_> {
    match event {
        FormEvent::Message(text) => Event::Message(text),
        FormEvent::File(text) => Event::File(text),
        FormEvent::Silence => Event::Silence,
        FormEvent::ToolResult(fields) => Event::ToolResult(fields),
        FormEvent::ToolFailed => Event::ToolFailed,
    }
}

fn step(step: Step) -> FormStep {
    match step {
        Step::Ask(prompt) => FormStep { say: Some(prompt.text), choices: prompt.choices, ..FormStep::default() },
        Step::CallTool { name, arguments } => FormStep { tool: Some(FormToolCall { name, arguments }), ..FormStep::default() },
        Step::Wait => FormStep::default(),
        Step::End(Outcome { ending, rule, hands_over, queue, class, say, summary }) => {
            let summary = BTreeMap::from([("en".to_owned(), summary.en), ("zh".to_owned(), summary.zh)]);
            let outcome = FormOutcome { ending: ending.name(), rule, hands_over, queue, class, summary };
            FormStep { say: Some(say), outcome: Some(outcome), ..FormStep::default() }
        }
    }
}
