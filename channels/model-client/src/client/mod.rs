//! The rim: one answer from whichever provider gives it, in time.
//!
//! [`Client::ask`] goes through a provider's [`Gate`], and each phase has its own time-out ([`Phases`]). A provider that has not said its first word
//! when 95 of 100 answers have begun is raced by the next one, and the first who speaks goes on alone. Failures are tried again elsewhere
//! first, and nobody waits for a pause that is longer than he has time. Whatever happens to a request, dropped futures included, its gate hears of it.
//! It refuses to know what is asked, and no text, key or address stands in an error.

pub(crate) mod embed;
mod fault;
mod request;
mod setup;

pub use embed::embed;
pub use fault::{Fault, NoAnswer};
pub use setup::{Key, Phases, Provider, Setup, SetupError};

use crate::answer::{End, Event, Limits, Reader, ToolUse, Usage};
use crate::gate::{Gate, Pass, Shut, Went};
use crate::prompt::Prompt;
use crate::tools::Toolbox;
use fault::{fault_of, refusal};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use parking_lot::Mutex;
use request::{Body, Endpoint};
use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_http::Egress;
use tidegate_http::client as http;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

/// After its last word, how long an answer is waited for to end.
const TAIL: Duration = Duration::from_millis(500);
/// After an answer's end, how long the end of its bytes is.
const LAST: Duration = Duration::from_millis(10);

/// What a model answered: whole, and believed in nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Answer {
    /// Its words, without thoughts.
    pub text: String,
    /// The tools that it wants used.
    pub uses: Vec<ToolUse>,
    /// What it cost, as far as its provider says.
    pub usage: Usage,
    /// The model was stopped at its length.
    pub is_short: bool,
    /// Who gave it: the place in [`Setup::providers`].
    pub provider: usize,
}

struct Peer {
    endpoint: Endpoint,
    gate: Mutex<Gate>,
}

/// See the module head. Share it by `Arc`.
pub struct Client {
    peers: Vec<Peer>,
    http: http::Client,
    phases: Phases,
    limits: Limits,
    tries_max: u32,
    seed: u64,
    began: Instant,
    /// A request has entered or left.
    changed: Notify,
    counts: Mutex<BTreeMap<&'static str, u64>>,
}

/// A request under way. Its gate hears how it went when it is dropped, wherever that happens.
struct Attempt<'a> {
    client: &'a Client,
    at: usize,
    body: Body,
    pass: Option<Pass>,
    went: Went,
    tokens: Option<u64>,
    has_spoken: bool,
}

/// An answer that has begun.
struct Speaking<'a> {
    attempt: Attempt<'a>,
    body: Incoming,
    reader: Reader,
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        if let Some(pass) = self.pass.take() {
            let now = self.client.now();
            self.client.peers[self.at].gate.lock().leave(now, pass, self.went, self.tokens, self.has_spoken);
            self.client.changed.notify_waiters();
        }
    }
}

impl Attempt<'_> {
    fn endpoint(&self) -> &Endpoint {
        &self.client.peers[self.at].endpoint
    }

    /// Sends the request, and returns the body of a successful response.
    async fn send(&self) -> Result<Incoming, Fault> {
        let answered = self.client.http.open(self.endpoint().request(&self.body)).await;
        let (head, body) = answered
            .map_err(|error| if matches!(error, http::Error::NotSent(_)) { Fault::NotReached } else { Fault::Cut })?
            .into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        let (fault, reason) = refusal(head.status, &head.headers, body).await;
        self.endpoint().refused(&self.body, Some(head.status.as_u16()), &reason);
        // llama.cpp refuses tools with 500, and OpenRouter with 404.
        let code = head.status.as_u16();
        let is_about_tools = self.body.without_tools.is_some() && matches!(code, 404 | 500 | 501) && reason.contains("tool");
        Err(if is_about_tools { Fault::Refused { code } } else { fault })
    }

    /// What an answer's end says against it. An error inside the stream is reported like one in its place.
    fn fault_of(&self, end: &End) -> Option<Fault> {
        if let End::Refused { code, what } = end {
            self.endpoint().refused(&self.body, *code, what);
        }
        fault_of(end)
    }

    /// The fault, after the gate has its verdict.
    fn failed(mut self, fault: Fault) -> Fault {
        self.went = fault.went();
        self.client.count(fault.name());
        // Where the provider gave a reason, that is logged already.
        if matches!(
            fault,
            Fault::NotReached | Fault::Silent | Fault::Stalled | Fault::Cut | Fault::Endless | Fault::Filtered | Fault::Malformed
        ) {
            tracing::warn!(provider = self.endpoint().provider.name, %fault, "a language model request failed");
        }
        fault
    }
}

impl Client {
    /// A client of these providers. Must be made inside a tokio runtime.
    ///
    /// # Errors
    /// [`SetupError`].
    pub fn new(setup: Setup) -> Result<Self, SetupError> {
        Self::within(setup, tidegate_http::Egress::default())
    }

    /// As [`Client::new`], and it connects only where `egress` allows.
    ///
    /// # Errors
    /// [`SetupError`].
    pub fn within(setup: Setup, egress: Egress) -> Result<Self, SetupError> {
        let http = http::Client::within(setup.phases.connect, egress);
        Self::over(setup, http)
    }

    /// A client whose every request goes to this stand-in, over connections in memory: time may be virtual.
    ///
    /// # Errors
    /// As [`Client::new`].
    pub fn in_memory(setup: Setup, standin: &crate::standin::Standin) -> Result<Self, SetupError> {
        Self::over(setup, standin.client())
    }

    fn over(setup: Setup, http: http::Client) -> Result<Self, SetupError> {
        let Setup { providers, phases, limits, tries_max, seed } = setup;
        if providers.is_empty() {
            return Err(SetupError::NoProvider);
        }
        let peer = |provider: Provider| {
            let gate = Mutex::new(Gate::new(provider.allowed, provider.slots_max));
            Ok(Peer { endpoint: Endpoint::new(provider)?, gate })
        };
        let peers = providers.into_iter().map(peer).collect::<Result<_, _>>()?;
        let (changed, counts) = (Notify::new(), Mutex::default());
        Ok(Self { peers, http, phases, limits, tries_max, seed, began: Instant::now(), changed, counts })
    }

    /// Requests that would be let through now: how many conversations an AI seat may take. 0 while every breaker is open.
    pub fn free(&self) -> u32 {
        let now = self.now();
        self.peers.iter().map(|peer| peer.gate.lock().free(now)).fold(0, u32::saturating_add)
    }

    /// Waits until [`Client::free`] is another number than `known`, and gives it.
    pub async fn free_changed(&self, known: u32) -> u32 {
        loop {
            let changed = self.changed.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            let free = self.free();
            if free != known {
                return free;
            }
            let now = self.now();
            match self.peers.iter().filter_map(|peer| peer.gate.lock().wakes_at(now)).min() {
                Some(at) => tokio::select! { () = changed => {}, () = sleep_until(self.began + at) => {} },
                None => changed.await,
            }
        }
    }

    /// The longest that [`Client::ask`] takes.
    pub fn timeout(&self) -> Duration {
        self.phases.whole
    }

    /// What has happened, by name.
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        self.counts.lock().iter().map(|(name, count)| (*name, *count)).collect()
    }

    pub(crate) fn count(&self, name: &'static str) {
        *self.counts.lock().entry(name).or_default() += 1;
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    /// One answer. `draft` shows its text as it grows; another try may begin it again.
    ///
    /// # Errors
    /// [`NoAnswer`].
    pub async fn ask(&self, prompt: &Prompt, toolbox: &Toolbox, draft: Option<&watch::Sender<String>>) -> Result<Answer, NoAnswer> {
        let messages = prompt.messages();
        self.complete(&|endpoint| endpoint.chat_body(&messages, toolbox.offered()), draft).await
    }

    /// As [`Client::ask`], but a provider that refuses the request is asked again without the tools.
    pub(crate) async fn ask_with_optional_tools(&self, prompt: &Prompt, tools: &serde_json::Value) -> Result<Answer, NoAnswer> {
        let messages = prompt.messages();
        self.complete(&|endpoint| endpoint.body_with_optional_tools(&messages, tools), None).await
    }

    pub(crate) async fn ask_without_tools(&self, prompt: &Prompt) -> Result<Answer, NoAnswer> {
        let messages = prompt.messages();
        self.complete(&|endpoint| endpoint.chat_body(&messages, &serde_json::Value::Null), None).await
    }

    /// Whether every provider has been found to take no tools.
    pub fn refuses_tools(&self) -> bool {
        self.peers.iter().all(|peer| peer.endpoint.refuses_tools())
    }

    /// The provider's own reason for the latest error: at most 200 characters, without the key or passages of the request.
    pub fn last_reason(&self) -> Option<String> {
        self.peers.iter().find_map(|peer| peer.endpoint.last_reason.lock().clone())
    }

    pub(crate) async fn ask_about_picture(&self, messages: &serde_json::Value) -> Result<Answer, NoAnswer> {
        self.complete(&|endpoint| endpoint.picture_body(messages), None).await
    }

    async fn complete(
        &self,
        body_for: &(dyn Fn(&Endpoint) -> Body + Sync),
        draft: Option<&watch::Sender<String>>,
    ) -> Result<Answer, NoAnswer> {
        self.count("asked");
        let until = Instant::now() + self.phases.whole;
        // An endpoint learns each thing once, so this repeats at most three times per provider in the client's life.
        let answer = loop {
            let asked: Vec<Body> = self.peers.iter().map(|peer| body_for(&peer.endpoint)).collect();
            let answer = timeout_at(until, self.tried(asked.clone(), until, draft)).await.unwrap_or(Err(NoAnswer::Late));
            let has_learnt = self.peers.iter().zip(&asked).any(|(peer, body)| peer.endpoint.has_outdated(body));
            if !has_learnt || Instant::now() >= until || answer.as_ref().is_ok_and(|answer| !answer.is_short) {
                break answer;
            }
        };
        self.count(if answer.is_ok() { "answered" } else { "unanswered" });
        answer
    }

    async fn tried(&self, mut asked: Vec<Body>, until: Instant, draft: Option<&watch::Sender<String>>) -> Result<Answer, NoAnswer> {
        let mut useless = vec![false; self.peers.len()];
        let mut last = None;
        for number in 1.. {
            let attempt = self.enter(&asked, &useless, last, until).await?;
            let answer = match self.raced(attempt, &asked, &useless).await {
                Ok(speaking) => speaking.heard_out(draft).await,
                Err(failed) => Err(failed),
            };
            let (at, fault) = match answer {
                Ok(answer) => return Ok(answer),
                Err(failed) => failed,
            };
            let is_unexplained = matches!(fault, Fault::Refused { .. }) && !self.peers[at].endpoint.has_outdated(&asked[at]);
            if let Some(body) = asked[at].without_tools.take_if(|_| is_unexplained) {
                asked[at] = *body;
                continue;
            }
            useless[at] |= fault.is_final();
            if number >= self.tries_max || useless.iter().all(|useless| *useless) {
                return Err(fault.into());
            }
            // Somebody else is asked at once, the same one after a moment.
            let others = (0..self.peers.len()).any(|other| other != at && !useless[other]);
            if !others {
                sleep(self.pause(number)).await;
            }
            self.count("tried_again");
            last = Some(at);
        }
        Err(NoAnswer::Late)
    }

    /// 200 ms, doubled with each try, less up to a half, so that nodes that failed together do not come back together.
    fn pause(&self, number: u32) -> Duration {
        // SplitMix64 (Steele, Lea, Flood 2014) of what is different for each request.
        let mut mixed = self.seed ^ (self.now().as_nanos() as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        let full = Duration::from_millis(200 << number.min(6)) / 2;
        full - full * ((mixed >> 32) as u32 % 1_000) / 2_000
    }

    /// Goes through the first gate that is open, or waits for one as long as that makes sense. Who failed last is asked last.
    async fn enter(&self, asked: &[Body], useless: &[bool], last: Option<usize>, until: Instant) -> Result<Attempt<'_>, NoAnswer> {
        loop {
            let changed = self.changed.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            let (mut opens, mut may_open, mut fits) = (None::<Duration>, false, false);
            let order = (0..self.peers.len()).filter(|at| Some(*at) != last).chain(last);
            for at in order.filter(|at| !useless[*at]) {
                match self.entered(at, &asked[at]) {
                    Ok(attempt) => return Ok(attempt),
                    Err(Shut::Never) => continue,
                    Err(Shut::Until(at)) => opens = Some(opens.map_or(at, |known| known.min(at))),
                    Err(Shut::Full) => may_open = true,
                }
                fits = true;
            }
            if !fits {
                return Err(NoAnswer::TooLarge);
            }
            let opens = opens.map(|at| self.began + at);
            if let Some(opens) = opens.filter(|at| *at >= until && !may_open) {
                return Err(NoAnswer::Busy { again: opens - Instant::now() });
            }
            tokio::select! { () = changed => {}, () = sleep_until(opens.unwrap_or(until)) => {} }
        }
    }

    fn entered(&self, at: usize, asked: &Body) -> Result<Attempt<'_>, Shut> {
        let pass = self.peers[at].gate.lock().enter(self.now(), asked.tokens)?;
        self.changed.notify_waiters();
        Ok(Attempt {
            client: self,
            at,
            body: asked.clone(),
            pass: Some(pass),
            went: Went::Elsewhere,
            tokens: None,
            has_spoken: false,
        })
    }

    /// The first of one provider, and of a second one if the first is late, that speaks.
    async fn raced<'a>(&'a self, first: Attempt<'a>, asked: &[Body], useless: &[bool]) -> Result<Speaking<'a>, (usize, Fault)> {
        let (at, after) = (first.at, self.peers[first.at].gate.lock().hedge_after());
        let first = self.opened(first);
        tokio::pin!(first);
        let Some(after) = after else { return first.await };
        tokio::select! { biased; opened = &mut first => return opened, () = sleep(after) => {} }
        let others = (0..self.peers.len()).filter(|other| *other != at && !useless[*other]);
        let Some(second) = others.into_iter().find_map(|other| self.entered(other, &asked[other]).ok()) else { return first.await };
        self.count("raced");
        let second = self.opened(second);
        tokio::pin!(second);
        let (opened, is_second) =
            tokio::select! { biased; opened = &mut first => (opened, false), opened = &mut second => (opened, true) };
        match (opened, is_second) {
            (Err(_), false) => second.await,
            (Err(_), true) => first.await,
            (opened, _) => {
                self.count(if is_second { "race_won" } else { "race_lost" });
                opened
            }
        }
    }

    /// Sends a request and waits for its first word.
    async fn opened<'a>(&'a self, mut attempt: Attempt<'a>) -> Result<Speaking<'a>, (usize, Fault)> {
        let at = attempt.at;
        let opened = timeout(self.phases.first, self.first_word(&attempt)).await.unwrap_or(Err(Fault::Silent));
        match opened {
            Ok((body, reader)) => {
                attempt.has_spoken = true;
                if let Some(pass) = &attempt.pass {
                    self.peers[at].gate.lock().spoke(self.now(), pass);
                }
                Ok(Speaking { attempt, body, reader })
            }
            Err(fault) => Err((at, attempt.failed(fault))),
        }
    }

    async fn first_word(&self, attempt: &Attempt<'_>) -> Result<(Incoming, Reader), Fault> {
        let mut body = attempt.send().await?;
        let mut reader = Reader::new(self.limits);
        while reader.heard() == 0 && reader.ending().is_none() {
            match body.frame().await {
                Some(Ok(frame)) => frame.data_ref().into_iter().for_each(|bytes| reader.feed(bytes)),
                Some(Err(_)) => return Err(Fault::Cut),
                None => reader.end(),
            }
        }
        reader.ending().and_then(|end| attempt.fault_of(end)).map_or(Ok((body, reader)), Err)
    }
}

impl Speaking<'_> {
    /// Reads an answer to its end.
    async fn heard_out(mut self, draft: Option<&watch::Sender<String>>) -> Result<Answer, (usize, Fault)> {
        let at = self.attempt.at;
        let mut answer = Answer { provider: at, ..Answer::default() };
        match self.all(&mut answer, draft).await {
            Ok(()) => {
                self.attempt.went = Went::Well;
                self.attempt.endpoint().answered(&self.attempt.body);
                if answer.is_short {
                    self.attempt.endpoint().cut_off(&self.attempt.body, &answer);
                }
                // A body that is read to its end leaves a connection for the next one.
                let _read = timeout(LAST, self.body.frame()).await;
                Ok(answer)
            }
            Err(fault) => Err((at, self.attempt.failed(fault))),
        }
    }

    async fn all(&mut self, answer: &mut Answer, draft: Option<&watch::Sender<String>>) -> Result<(), Fault> {
        let gap = self.attempt.client.phases.gap;
        let (mut heard, mut heard_at) = (0, Instant::now());
        loop {
            let mut has_grown = false;
            while let Some(event) = self.reader.poll() {
                match event {
                    Event::Text(text) => answer.text.push_str(&text),
                    Event::Withdrawn => answer.text.clear(),
                    Event::ToolUse(wanted) => answer.uses.push(wanted),
                    Event::Usage(usage) => {
                        answer.usage = usage;
                        self.attempt.tokens = Some(usage.total).filter(|total| *total > 0);
                    }
                    Event::Ended(end) => {
                        answer.is_short = end == End::Short;
                        return self.attempt.fault_of(&end).map_or(Ok(()), Err);
                    }
                }
                has_grown = true;
            }
            if let Some(draft) = draft.filter(|_| has_grown) {
                draft.send_replace(answer.text.clone());
            }
            if self.reader.heard() > heard {
                (heard, heard_at) = (self.reader.heard(), Instant::now());
            }
            let wait = if self.reader.is_finished() { TAIL } else { gap };
            match timeout_at(heard_at + wait, self.body.frame()).await {
                Ok(Some(Ok(frame))) => frame.data_ref().into_iter().for_each(|bytes| self.reader.feed(bytes)),
                Ok(None) => self.reader.end(),
                // A connection may break after the last word.
                Ok(Some(Err(_))) if self.reader.is_finished() => self.reader.end(),
                Ok(Some(Err(_))) => return Err(Fault::Cut),
                Err(_) if self.reader.is_announced() => self.reader.end(),
                Err(_) => return Err(Fault::Stalled),
            }
        }
    }
}
