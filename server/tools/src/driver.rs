//! [`Driver`]: takes one row through its states. Each state is stored, then logged, then told to the customer, and only then acted on.
//!
//! A new leader's driver begins at the stored state, and skips what the transcript already shows.

use super::back_end::{self, Context, Failure, Purpose, unusable};
use super::evidence::Sent;
use super::ledger::{Decide, Ledger};
use super::question::{Answer, Question};
use super::row::{Row, ToolCallReason as Reason, ToolCallState as State};
use super::step::{Step, message_of, steps};
use super::text::{Values, fill};
use super::tool::Tool;
use super::transcript::Transcript;
use super::{Tools, count};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_services::wall_ms;
use tokio::sync::{OwnedRwLockReadGuard, mpsc};
use tokio::time::{Instant, sleep, timeout};

const PAUSE: Duration = Duration::from_secs(1);
/// Seconds before each attempt to send.
const ATTEMPTS_S: [u64; 3] = [0, 1, 3];
/// Back ends forget idempotency keys, so an older request is not repeated.
const REPEAT_WITHIN_MS: u64 = 3_600_000;
/// After this, a conversation that is unknown or takes no item counts as gone.
const GONE_AFTER: Duration = Duration::from_secs(900);
/// A tenant that has just moved here gets its rows a moment before its tools.
const TOOLS_WITHIN: Duration = Duration::from_secs(5);
const ASK_AGAIN: [&str; 2] =
    ["Nothing has been changed yet. Please reply \"Confirm\" or \"No\".", "尚未办理，请回复“确认”或“不用了”。"];

pub(super) struct Driver {
    tools: Arc<Tools>,
    ledger: Arc<Ledger>,
    transcript: Transcript,
    row: Row,
    decisions: mpsc::Receiver<Decide>,
    started: Instant,
    /// Whether it is certain that nobody has sent the request. It is never so for a row that was taken over as sent.
    is_unsent: bool,
    /// Holds up a drain while the request is out.
    sending: Option<OwnedRwLockReadGuard<()>>,
    /// What the back end has answered, until the next step records it.
    fields: Values,
    refusal: Option<String>,
}

/// A row's proposal, and the transcript from there on.
struct Logged {
    proposal: Step,
    items: Vec<TranscriptItem>,
}

impl Logged {
    fn step(&self, state: State) -> Option<(u32, Step)> {
        steps(&self.items).find(|(_, step)| step.call == self.proposal.call && step.state == state)
    }
}

impl Driver {
    pub(super) fn new(tools: Arc<Tools>, ledger: Arc<Ledger>, row: Row, decisions: mpsc::Receiver<Decide>) -> Self {
        let (transcript, started) = (tools.transcript(ledger.tenant, row.conversation), Instant::now());
        Self {
            tools,
            ledger,
            transcript,
            row,
            decisions,
            started,
            is_unsent: false,
            sending: None,
            fields: Values::new(),
            refusal: None,
        }
    }

    pub(super) async fn run(mut self) {
        // Also a row that was taken over: it must outrank what an earlier leader left on a minority.
        self.ledger.save(&self.tools, &self.row).await;
        let mut failing_since: Option<Instant> = None;
        while !self.row.is_closed {
            match self.announce().await {
                Ok(logged) => {
                    failing_since = None;
                    self.advance(logged).await;
                }
                Err(error @ (PortError::Unknown | PortError::Invalid { .. }))
                    if failing_since.get_or_insert_with(Instant::now).elapsed() > GONE_AFTER =>
                {
                    tracing::warn!(tenant = self.ledger.tenant.0, call = %self.row.id, ?error, "a tool call's conversation is gone");
                    self.advance(None).await;
                }
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    /// None if the tool was removed, or is no longer what the customer was asked about.
    async fn tool(&self) -> Option<Arc<Tool>> {
        let find = || self.tools.get(self.ledger.tenant, &self.row.tool);
        while find().is_none() && self.started.elapsed() < TOOLS_WITHIN {
            sleep(PAUSE).await;
        }
        find().filter(|tool| tool.fingerprint() == self.row.fingerprint)
    }

    /// Logs the row's state and tells the customer. None after an erasure, which nothing may write behind.
    async fn announce(&self) -> Result<Option<Logged>, PortError> {
        let row = &self.row;
        let items = self.transcript.read(row.proposal_n.saturating_sub(1)).await?;
        if items.first().is_some_and(TranscriptItem::is_erased) {
            return Ok(None);
        }
        let proposal = items.first().and_then(Step::of).filter(|step| step.call == row.id && step.state == State::Proposed);
        let logged = Logged { proposal: proposal.ok_or(PortError::Unknown)?, items };
        let (n, step) = match logged.step(row.state) {
            Some(known) => known,
            None => {
                let step = self.step();
                (self.transcript.log(row.account, &step).await?, step)
            }
        };
        if message_of(&logged.items, n).is_none() {
            match self.own_text(&logged.proposal, &step).await.or_else(|| step.notice(&self.title(&logged.proposal), row.language))
            {
                Some(text) if row.state == State::Proposed => {
                    _ = self.transcript.ask(row.account, &row.id, n, &text, row.language).await?
                }
                Some(text) => _ = self.transcript.tell(row.account, &row.id, n, &text).await?,
                None => {}
            }
        }
        Ok(Some(logged))
    }

    /// With what the write is for, because a customer may have several open.
    fn title(&self, proposal: &Step) -> String {
        let (language, title) = (self.row.language, self.row.title.get(self.row.language));
        let target = self.tools.get(self.ledger.tenant, &self.row.tool).and_then(|tool| {
            let name = tool.settings.write.as_ref()?.once_per.as_ref()?;
            tool.values(&proposal.arguments, &proposal.fields, None, language).remove(name)
        });
        target
            .map_or_else(|| title.to_owned(), |target| language.pick(format!("{title} ({target})"), format!("{title}（{target}）")))
    }

    fn step(&self) -> Step {
        let row = &self.row;
        let step = Step {
            call: row.id.clone(),
            tool: row.tool.clone(),
            state: row.state,
            reason: row.reason,
            by: row.decisions.last().filter(|last| last.action.states().1 == row.state).map(|last| last.by.clone()),
            fields: self.fields.clone(),
            refusal: self.refusal.clone(),
            ..Step::default()
        };
        step.summarised(&row.title)
    }

    /// The tool's question or reply. A write that a person has settled may lack the reply's fields.
    async fn own_text(&self, proposal: &Step, step: &Step) -> Option<String> {
        matches!(step.state, State::Proposed | State::Done).then_some(())?;
        let (tool, language) = (self.tool().await?, self.row.language);
        let template = if step.state == State::Done { &tool.settings.reply } else { &tool.settings.write.as_ref()?.confirm };
        let fields: Values = proposal.fields.clone().into_iter().chain(step.fields.clone()).collect();
        fill(template.get(language), &tool.values(&proposal.arguments, &fields, self.row.amount.as_ref(), language))
    }

    async fn advance(&mut self, logged: Option<Logged>) {
        if self.row.state != State::Sent {
            self.sending = None;
        }
        match (self.row.state, logged) {
            (State::Proposed | State::Confirmed | State::AwaitingApproval | State::Approved, None) => {
                self.enter(State::Cancelled, Some(Reason::Unreadable)).await;
            }
            (State::Proposed, Some(logged)) => self.await_answer(&logged.proposal).await,
            (State::Confirmed | State::Approved, Some(logged)) => self.prepare(&logged).await,
            (State::AwaitingApproval | State::InDoubt, logged) => {
                drop(logged);
                self.await_decision().await;
            }
            (State::Sent, logged) => {
                let (state, reason) = match self.send(logged).await {
                    Ok(()) => (State::Done, None),
                    Err(reason) => (if self.is_unsent { State::Failed } else { State::InDoubt }, Some(reason)),
                };
                self.enter(state, reason).await;
            }
            (State::Done | State::Failed | State::Declined | State::Rejected | State::Expired | State::Cancelled, _) => {
                self.save(Row { is_closed: true, ..self.row.clone() }).await;
            }
        }
    }

    async fn enter(&mut self, state: State, reason: Option<Reason>) {
        self.save(self.row.with_state(state, reason)).await;
    }

    async fn save(&mut self, row: Row) {
        self.ledger.save(&self.tools, &row).await;
        self.row = row;
    }

    fn time_left(&self) -> Duration {
        self.row.expires_ms.map_or(Duration::MAX, |at| Duration::from_millis(at.saturating_sub(wall_ms())))
    }

    async fn await_answer(&mut self, proposal: &Step) {
        let n = self.row.proposal_n;
        let is_due = |question: &Question| question.answer.is_some() || question.must_be_repeated();
        let due = self.transcript.wait_for(n, self.time_left(), |items| Question::of(items, n, proposal).filter(is_due)).await;
        match due.map(|question| question.map(|question| (question.answer, question.repeat_n))) {
            Ok(Some((Some(Answer::Yes(_)), _))) => self.confirm().await,
            Ok(Some((Some(Answer::No(_) | Answer::Other), _))) => self.enter(State::Declined, None).await,
            Ok(Some((None, repeat_n))) if !self.time_left().is_zero() => {
                if self.ask_again(proposal, repeat_n).await.is_err() {
                    sleep(PAUSE).await;
                }
            }
            Ok(_) => self.enter(State::Expired, None).await,
            Err(_) => sleep(PAUSE).await,
        }
    }

    /// `repeat_n` is the step that an earlier attempt has logged. The row stays as it is.
    async fn ask_again(&self, proposal: &Step, repeat_n: Option<u32>) -> Result<(), PortError> {
        let row = &self.row;
        // The next turn of the loop ends a call whose conversation was erased meanwhile.
        if self.transcript.page(row.proposal_n.saturating_sub(1), 1).await?.first().is_some_and(TranscriptItem::is_erased) {
            return Ok(());
        }
        let question = self.own_text(proposal, proposal).await.unwrap_or_else(|| self.title(proposal));
        let step = Step { is_repeat: true, confirm_s: proposal.confirm_s, ..self.step() }.summarised(&row.title);
        let n = match repeat_n {
            Some(n) => n,
            None => self.transcript.log(row.account, &step).await?,
        };
        let text = format!("{}\n{question}", row.language.pick(ASK_AGAIN[0], ASK_AGAIN[1]));
        self.transcript.ask(row.account, &row.id, n, &text, row.language).await.map(drop)
    }

    async fn confirm(&mut self) {
        let Some(write) = self.tool().await.and_then(|tool| tool.settings.write.clone()) else {
            return self.enter(State::Cancelled, Some(Reason::ToolChanged)).await;
        };
        // Under one lock, so that two confirmations cannot both take the rest of a limit.
        let next = {
            let mut rows = self.ledger.rows.lock();
            let next = self.row.confirmed(&rows, &write, wall_ms());
            if next.state == State::Confirmed {
                rows.insert(next.slot, next.clone());
            }
            next
        };
        self.save(next).await;
    }

    async fn await_decision(&mut self) {
        let decided = tokio::select! {
        decided = timeout(self.time_left(), self.decisions.recv()) => decided,
        // A write in doubt may have happened, so a person must still settle it.
        () = self.transcript.erased(self.row.proposal_n), if self.row.state == State::AwaitingApproval => return,
        };
        let Ok(Some((decision, _handled))) = decided else {
            if self.time_left().is_zero() {
                self.enter(State::Expired, None).await;
            }
            return;
        };
        let (from, to) = decision.action.states();
        if from == self.row.state {
            if to == State::Approved && self.tool().await.is_none() {
                return self.enter(State::Cancelled, Some(Reason::ToolChanged)).await;
            }
            let mut next = self.row.with_state(to, None);
            next.cleared_ms = next.cleared_ms.or((to == State::Approved).then(wall_ms));
            next.decisions.push(decision);
            self.save(next).await;
        }
    }

    async fn prepare(&mut self, logged: &Logged) {
        if self.tools.cells.check_active(self.ledger.tenant).is_err() {
            return sleep(5 * PAUSE).await;
        }
        // The log of a backup can be newer than its rows.
        self.is_unsent = logged.step(State::Sent).is_none();
        if self.is_unsent && self.tool().await.is_none() {
            return self.enter(State::Cancelled, Some(Reason::ToolChanged)).await;
        }
        self.sending = Some(Arc::clone(&self.tools.sending).read_owned().await);
        self.enter(State::Sent, None).await;
    }

    /// After an error, `is_unsent` says whether the back end has certainly not acted.
    async fn send(&mut self, logged: Option<Logged>) -> Result<(), Reason> {
        let proposal = logged.ok_or(Reason::Unreadable)?.proposal;
        let (tool, row) = (self.tool().await.ok_or(Reason::ToolChanged)?, self.row.clone());
        let context = Context {
            purpose: Purpose::Write,
            tenant: self.ledger.tenant.0,
            conversation: self.transcript.id(),
            language: row.language,
            customer: proposal.customer.as_ref(),
            amount: row.amount.as_ref(),
            idempotency_key: Some(row.id.as_str()),
        };
        let is_recent = self.is_unsent || row.cleared_ms.is_some_and(|at| wall_ms() < at + REPEAT_WITHIN_MS);
        let may_repeat = is_recent && tool.settings.write.as_ref().is_some_and(|write| write.deduplicates);
        for pause_s in ATTEMPTS_S {
            if !(self.is_unsent || may_repeat) {
                break;
            }
            sleep(Duration::from_secs(pause_s)).await;
            count(&self.tools.counters.requests);
            match back_end::call(&tool, &context, &proposal.arguments).await {
                Ok(result) => return self.take_result(&tool, &proposal, &result),
                // The refusal of a repeat may mean "already refunded".
                Err(failure) if failure.is_refusal() => {
                    self.refusal = failure.sentence().filter(|_| self.is_unsent);
                    return Err(Reason::Refused);
                }
                Err(failure) => {
                    self.tools.report(self.ledger.tenant, &tool, &failure);
                    self.is_unsent &= matches!(failure, Failure::NotTaken(_));
                }
            }
        }
        Err(Reason::Unavailable)
    }

    /// A result without evidence of success is not asked for again: the same key would get the same answer.
    fn take_result(&mut self, tool: &Tool, proposal: &Step, result: &Value) -> Result<(), Reason> {
        let language = self.row.language;
        let sent = Sent { settings: &tool.settings, arguments: &proposal.arguments, quoted: &proposal.fields, language };
        if let Err(why) = sent.check(result) {
            self.tools.report(self.ledger.tenant, tool, &unusable(&why));
            self.is_unsent = false;
            return Err(Reason::Unavailable);
        }
        self.fields = tool.fields(result, language).unwrap_or_default();
        Ok(())
    }
}
