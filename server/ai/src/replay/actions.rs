//! [`Actions`]: the forms and tools that a replayed message may start. Of a tool it knows no address, so it cannot call one.

use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_ai::mind::{Fault, Question, Speaker};
use tidegate_ai::{PROPOSING, Writer};
use tidegate_answers::faq::Action;
use tidegate_answers::form::Forms;
use tidegate_model_client::client::NoAnswer;
use tidegate_model_client::prompt::{Instructions, Prompt};
use tidegate_model_client::talk::propose;
use tidegate_model_client::tools::{HANDOFF, TOOLS_MAX, Toolbox};
use tidegate_tools::Tool;

pub(super) struct Actions {
    pub(super) forms: Forms,
    tools: BTreeSet<String>,
    toolbox: Option<Toolbox>,
}

impl Actions {
    pub(super) fn new(forms: Forms, tools: &[Arc<Tool>]) -> Self {
        let offered: Vec<_> = tools.iter().filter_map(|tool| tool.for_model()).take(TOOLS_MAX).collect();
        let toolbox = if offered.is_empty() { None } else { Toolbox::new(offered).ok() };
        Self { forms, tools: tools.iter().map(|tool| tool.settings.name.clone()).collect(), toolbox }
    }

    pub(super) fn has(&self, action: &Action) -> bool {
        match action {
            Action::Form(name) => self.forms.get(name).is_some(),
            Action::Tool(name) => self.tools.contains(name),
        }
    }

    /// The tool that the model would start, and the tokens spent.
    pub(super) async fn proposal(&self, writer: &Writer, question: &Question) -> Result<(Option<String>, u32), Fault> {
        let Some(toolbox) = &self.toolbox else { return Ok((None, 0)) };
        let mut prompt = Prompt::new(Instructions::new(PROPOSING));
        for line in &question.before {
            match line.by {
                Speaker::Customer => prompt.customer(&line.text),
                Speaker::Agent => prompt.house(&line.text),
            }
        }
        prompt.customer(&question.text);
        let (act, usage) = propose(&writer.client, &prompt, toolbox).await.map_err(|error| match error {
            NoAnswer::Busy { again } => Fault::Busy(again),
            error => Fault::Failed(error.to_string()),
        })?;
        Ok((act.map(|act| act.name).filter(|name| name != HANDOFF), u32::try_from(usage.total).unwrap_or(u32::MAX)))
    }
}
