//! Asks for a tool's arguments, and goes on after its outcome. The server asks for a write's confirmation and reads the answer.

use super::clauses::{ANSWER, beside_code, beside_request, is_longer, is_question};
use super::progress::Call;
use super::status::{Status, TurnKind};
use super::{Content, Message, Talk};
use crate::choices::{Choices, Chosen, escape_markdown};
use crate::services::{ToolInfo, ToolOutcome, ToolRequest};
use serde_json::{Map, Value};
use tidegate_answers::form::{Event, State};
use tidegate_answers::{ANYTHING_ELSE, Act, Formula, has_question_word, has_subject};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::{HandOverReason, Item};
use tidegate_model::port::TranscriptItem;

const REFUSALS_MAX: u8 = 2;
const CANCEL: [&str; 6] = ["cancel", "stop", "never mind", "取消", "算了", "退出"];
/// These withdraw the request whatever follows. "Cancel …" may name the tool's own action.
const NEVER_MIND: [&str; 2] = ["never mind", "算了"];
const NOT_UNDERSTOOD: [&str; 2] =
    ["Sorry, I did not understand. You can also reply \"cancel\".", "抱歉，我没有理解。您也可以回复“取消”。"];
const ONE_AT_A_TIME: [&str; 2] =
    ["I take one request at a time. You can ask about CODE afterwards.", "我一次只能办理一项，CODE 可以稍后再问。"];
const SIGN_IN: [&str; 2] = [
    "Please sign in first, so that we know it is you. Or type \"agent\" to talk to a person.",
    "请先登录，以便我们确认您的身份；或输入“人工”转人工。",
];

/// A write that the customer has neither confirmed nor declined.
#[derive(Debug)]
pub(super) struct Proposal {
    call: Value,
    step_n: u32,
    is_asked: bool,
    /// The customer's next message was written earlier, so it is no answer.
    is_next_late: bool,
}

/// The contact's last write, as far as the transcript shows it.
#[derive(Debug)]
pub(super) struct Write {
    pub proposal_n: u32,
    /// The customer's message that ended its question.
    pub reply_n: Option<u32>,
    /// Its newest step.
    pub step: Value,
    step_n: u32,
    is_told: bool,
}

impl Talk {
    /// What came of the write that a form still waits for. No text ends one that expires, is cancelled or is answered with a file.
    pub(super) fn outcome_for_form(&self) -> Option<ToolOutcome> {
        self.progress.form.as_ref().filter(|state| state.awaits_tool())?;
        let write = self.write.as_ref().filter(|write| write.is_told)?;
        if self.heard.front().is_some_and(|message| message.n < write.step_n) {
            return None;
        }
        match write.step["state"].as_str()? {
            "proposed" => None,
            "done" => Some(ToolOutcome::Done(None, write.step["fields"].as_object().cloned().unwrap_or_default())),
            "declined" | "expired" => Some(ToolOutcome::Declined),
            _ => Some(ToolOutcome::Failed),
        }
    }

    /// While this holds, earlier messages wait: after a reply to one, a "yes" would be ambiguous.
    pub(super) fn awaits_confirmation(&self) -> bool {
        self.proposal.as_ref().is_some_and(|proposal| proposal.is_asked)
    }

    pub(super) fn awaits_approval(&self) -> bool {
        self.write.as_ref().is_some_and(|write| write.step["state"] == "awaiting_approval")
    }

    /// Takes each item of the transcript, in order.
    pub(super) fn follow_proposal(&mut self, item: &TranscriptItem) {
        if matches!(item.item, Item::Annotated { kind: Annotation::ToolCall }) {
            let step = serde_json::from_slice::<Value>(&item.body).unwrap_or_default();
            if step["state"] == "proposed" {
                self.proposal = Some(Proposal { call: step["call"].clone(), step_n: item.n, is_asked: false, is_next_late: false });
                self.write = Some(Write { proposal_n: item.n, reply_n: None, step, step_n: item.n, is_told: false });
            } else {
                self.proposal = self.proposal.take().filter(|proposal| proposal.call != step["call"]);
                if let Some(write) = self.write.as_mut().filter(|write| write.step["call"] == step["call"]) {
                    (write.step, write.step_n, write.is_told) = (step, item.n, false);
                }
            }
        }
        match item.item {
            Item::Began { .. } => self.write = None,
            Item::Explained { of, .. } => self.write.iter_mut().for_each(|write| write.is_told |= of == write.step_n),
            _ => {}
        }
        let Some(proposal) = &mut self.proposal else { return };
        match item.item {
            Item::Explained { of, .. } if of == proposal.step_n => {
                proposal.is_asked = true;
                // The server then lets their replies wait for the write's outcome.
                for message in self.heard.iter_mut().filter(|message| message.content == Content::Text) {
                    message.content = Content::MayConfirm;
                }
            }
            Item::Late { .. } => proposal.is_next_late = true,
            Item::FromCustomer | Item::FileFromCustomer if proposal.is_next_late || !proposal.is_asked => {
                proposal.is_next_late = false
            }
            Item::FromCustomer | Item::FileFromCustomer | Item::Ended { .. } => {
                self.proposal = None;
                self.write.iter_mut().for_each(|write| write.reply_n = Some(item.n));
            }
            _ => {}
        }
    }

    /// A message that waited may have led to another question meanwhile, which stays open.
    pub(super) fn after_confirmation(&mut self, outcome: ToolOutcome) {
        let has_moved_on = self.is_guiding() && !self.progress.form.as_ref().is_some_and(State::awaits_tool);
        if has_moved_on && outcome != ToolOutcome::Failed { self.checkpoint(true) } else { self.after_tool(outcome) }
    }

    pub(super) fn tool(&self, name: &str) -> Option<ToolInfo> {
        self.services.as_ref()?.tool(name, self.is_chinese())
    }

    /// Whether the customer has said more since they asked for this write. Only a question can wait until it is confirmed.
    pub(super) fn is_write_overtaken(&self, call: &Call) -> bool {
        let is_more = |message: &Message| is_statement(message) && !is_question(&message.text);
        let is_write = || self.tool(&call.request.tool).is_some_and(|tool| tool.is_write);
        self.progress.form.is_none() && self.heard.iter().any(|message| !message.is_calm() || is_more(message)) && is_write()
    }

    /// `proposed` are a model's arguments. They are checked like a customer's answers.
    pub(super) fn start_tool(&mut self, name: String, proposed: &Map<String, Value>, opening: &str) {
        let Some(tool) = self.tool(&name) else {
            tracing::warn!(tool = %name, "an AI agent cannot use a tool that its tenant does not have");
            return self.hand_over(HandOverReason::Tool);
        };
        self.keeps_progress = true;
        if !tool.is_public && !self.services.as_ref().is_some_and(|services| services.is_verified(&self.identity)) {
            let can_sign_in = !self.is_on_call && self.mail_is_automatic.is_none();
            return if can_sign_in { self.refuse(self.pick(SIGN_IN)) } else { self.hand_over(HandOverReason::Tool) };
        }
        let has_one_code = tool.arguments.iter().filter(|one| one.is_code).count() == 1;
        let known = tool.arguments.iter().filter_map(|one| {
            let value = match proposed.get(&one.name) {
                Some(Value::String(text)) => (one.read)(text),
                Some(value @ (Value::Number(_) | Value::Bool(_))) => (one.read)(&value.to_string()),
                _ => (one.read)(opening).filter(|_| one.is_code && has_one_code),
            };
            Some((one.name.clone(), value?))
        });
        let request = ToolRequest { tool: name, arguments: known.collect(), cause: self.progress.handled };
        self.progress.has_guessed = has_one_code && !request.arguments.is_empty();
        if let Some(other) = other_code(&tool, &request, opening) {
            let hint = self.one_at_a_time(&other);
            self.preface = Some(self.preface.take().map(|preface| preface + "\n").unwrap_or_default() + &hint);
        }
        if !tool.is_write && self.deferred.is_empty() && self.progress.form.is_none() && !self.is_mail() {
            self.keep_statements(opening);
        }
        self.collect(&tool, request, false);
    }

    /// Keeps what stands beside the request, since a read answers only that.
    fn keep_statements(&mut self, text: &str) {
        let is_matter = |clause: &&str| matches!(Act::of(clause), Act::Complaint | Act::Danger | Act::Person);
        let (matters, remarks): (Vec<_>, Vec<_>) =
            beside_request(text).into_iter().partition(|clause| is_matter(clause) && Formula::of(clause).is_none());
        self.deferred.extend(matters.into_iter().map(str::to_owned));
        if !remarks.is_empty() {
            self.remark = Some(remarks.join(", "));
        }
    }

    /// Tells the customer to bring this up again.
    pub(super) fn one_at_a_time(&self, other: &str) -> String {
        self.pick(ONE_AT_A_TIME).replace("CODE", &escape_markdown(other))
    }

    /// Repeats the last read, or a refused proposal, if the text says no more than another code, as "and A1002?" does.
    pub(super) fn repeat_read(&mut self, text: &str) -> bool {
        let Some(name) = self.progress.last_read.clone() else { return false };
        let code = self.tool(&name).and_then(|tool| (tool.arguments.iter().find(|one| one.is_code)?.read)(text));
        let rest = code.as_ref().and_then(Value::as_str).map(|code| text.to_lowercase().replace(&code.to_lowercase(), " "));
        if rest.is_none_or(|rest| has_subject(&rest)) {
            return false;
        }
        self.recall();
        self.start_tool(name, &Map::new(), text);
        self.progress.has_guessed = false;
        true
    }

    /// Asks for the next argument, or leaves the call ready to be made.
    fn collect(&mut self, tool: &ToolInfo, request: ToolRequest, has_missed: bool) {
        let missing = tool.arguments.iter().find(|one| !request.arguments.contains_key(&one.name));
        self.progress.call = Some(Call { request, awaits: missing.map(|one| one.name.clone()), has_missed });
        match missing {
            Some(one) => {
                self.tell(TurnKind::Question, &escape_markdown(&one.question), Some(Choices::new(&one.options, Value::Null)));
            }
            // Nothing may be said between a write's question and its answer.
            None if tool.is_write && (self.preface.is_some() || self.greeting.is_some()) => {
                self.tell(TurnKind::Question, self.pick(["One moment, please.", "请稍候。"]), None);
            }
            None if tool.is_write => self.checkpoint(true),
            None => {}
        }
    }

    /// Leaves the message open if it changes the subject.
    pub(super) fn answer_argument(&mut self, Call { mut request, awaits, has_missed }: Call, message: &Message) {
        let Some(tool) = self.tool(&request.tool) else { return self.hand_over(HandOverReason::Tool) };
        let asked = tool.arguments.iter().find(|one| Some(&one.name) == awaits.as_ref());
        let is_answer = message.content != Content::Description && message.chosen != Some(Chosen::Stale);
        let may_read = |is_code: bool| is_answer || is_code && message.content == Content::Description;
        let value = asked
            .filter(|one| may_read(one.is_code))
            .and_then(|one| Some((one.name.clone(), (one.read)(message.argument(one.is_code)?)?)));
        let asks = message.text.contains(['?', '？']) || has_question_word(&message.text) && has_subject(&message.text);
        if value.is_none() && is_answer && asks {
            return;
        }
        let bare = message.text.trim_matches(|sign: char| !sign.is_alphanumeric()).to_lowercase();
        let gives_up = value.is_none() && NEVER_MIND.iter().any(|words| bare.starts_with(words));
        if is_answer && !message.is_label() && (CANCEL.contains(&bare.as_str()) || gives_up) {
            self.pop();
            return self.withdraw();
        }
        let is_statement = is_answer && is_statement(message) && !self.is_mail();
        if value.is_none() && is_statement && Act::of(&message.text) == Act::Complaint {
            return;
        }
        self.pop();
        let is_code = asked.is_some_and(|one| one.is_code);
        let more = match &value {
            Some((_, code)) => {
                Some(beside_code(&message.text, code.as_str().unwrap_or_default())).filter(|more| is_code && !more.is_empty())
            }
            None => Some(message.text.clone()).filter(|text| is_longer(text, ANSWER)),
        };
        if let Some(more) = more.filter(|_| is_statement) {
            // It may limit the request, as "only one of the items" does, and the tool would not heed it.
            if tool.is_write || value.is_some() && more == message.text {
                self.begun().recall(&message.text);
                return self.hand_over(HandOverReason::Tool);
            }
            self.deferred.push(more);
        }
        let is_miss = value.is_none() && message.chosen != Some(Chosen::Stale) && !message.is_card();
        if is_miss && self.is_early(message) {
            self.progress.call = Some(Call { request, awaits, has_missed });
            return self.checkpoint(true);
        }
        if is_miss && has_missed {
            return self.hand_over(HandOverReason::Tool);
        }
        self.preface = is_miss.then(|| self.pick(NOT_UNDERSTOOD).to_owned());
        request.arguments.extend(value);
        self.collect(&tool, request, is_miss);
    }

    pub(super) fn after_tool(&mut self, outcome: ToolOutcome) {
        self.keeps_progress = true;
        let is_in_form = self.progress.form.as_ref().is_some_and(State::awaits_tool);
        let called = self.progress.call.take().map(|call| call.request.tool).filter(|_| !is_in_form);
        let read = called.as_ref().and_then(|name| self.tool(name)).filter(|tool| !tool.is_write);
        self.progress.last_read = called.filter(|_| read.is_some() || matches!(outcome, ToolOutcome::Refused(_)));
        match outcome {
            ToolOutcome::Proposed => {
                // The question must be read before the next message is taken.
                self.more = true;
                self.checkpoint(true);
                self.log_turn(TurnKind::Question);
            }
            ToolOutcome::Done(_, fields) if is_in_form => self.resume_form(Event::ToolResult(&fields)),
            ToolOutcome::Declined if is_in_form => self.resume_form(Event::ToolDeclined),
            _ if is_in_form => self.resume_form(Event::ToolFailed),
            ToolOutcome::Done(reply, _) => {
                self.progress.refusals = 0;
                let remarks: Vec<_> = self.deferred.extract_if(.., |text| Act::of(text) == Act::Remark).collect();
                self.remark = Some(remarks.join(", ")).filter(|remarks| !remarks.is_empty()).or(self.remark.take());
                let reply = self.with_remark(escape_markdown(reply.as_deref().unwrap_or(self.pick(ANYTHING_ELSE))));
                self.tell(TurnKind::Answer, &reply, None);
            }
            ToolOutcome::AwaitingApproval => self.tell(TurnKind::Answer, self.pick(ANYTHING_ELSE), None),
            ToolOutcome::Declined => self.withdraw(),
            ToolOutcome::Refused(sentence) => {
                // What was taken for a code may have been a product's name.
                let code = read.and_then(|tool| tool.arguments.into_iter().find(|one| one.is_code));
                let question = code.filter(|_| self.progress.has_guessed).map(|one| format!(" {}", one.question));
                self.refuse(&(sentence + &question.unwrap_or_default()));
            }
            ToolOutcome::Failed => self.hand_over(HandOverReason::Tool),
        }
    }

    /// The customer has taken their request back.
    fn withdraw(&mut self) {
        self.status = Status::NotAsked;
        self.tell(TurnKind::Courtesy, self.pick(ANYTHING_ELSE), None);
    }

    fn refuse(&mut self, sentence: &str) {
        (self.preface, self.progress.refusals) = (None, self.progress.refusals.saturating_add(1));
        if self.progress.refusals >= REFUSALS_MAX {
            self.hand_over(HandOverReason::Tool);
        } else {
            self.tell(TurnKind::Miss, &escape_markdown(sentence), None);
        }
    }
}

/// Whether it is the customer's own text, and about something.
fn is_statement(message: &Message) -> bool {
    !message.is_card() && !message.is_label() && has_subject(&message.text) && Formula::of(&message.text).is_none()
}

/// A code in the text that the request leaves out, and that is as long as the one it uses.
fn other_code(tool: &ToolInfo, request: &ToolRequest, text: &str) -> Option<String> {
    let argument = tool.arguments.iter().find(|one| one.is_code)?;
    let used = request.arguments.get(&argument.name)?.as_str()?;
    let is_used = |code: &str| request.arguments.values().filter_map(Value::as_str).any(|one| one.eq_ignore_ascii_case(code));
    text.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '-')
        .filter(|word| word.contains(|sign: char| sign.is_ascii_digit()))
        .filter_map(|word| (argument.read)(word)?.as_str().map(str::to_owned))
        .find(|code| code.len() == used.len() && !is_used(code))
}
