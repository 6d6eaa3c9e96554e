//! A mailbox on the leader: it sends the outbox's replies within the account's rates, and retries them for hours.
//!
//! The outbox row is the durable record. A reply is sent at least once: if the node dies between the server's 250 and the log entry
//! that notes it, the customer gets it again under the same `Message-ID`.

use crate::compose::{self, Draft, Quote};
use crate::customer::Letter;
use crate::intake::NOTICE_EVERY;
use crate::login::Login;
use crate::mailbox::Mailbox;
use crate::message::{Attachment, Message};
use crate::server::{Step, of_files, of_port};
use crate::state::State;
use crate::stored::{Stamp, Stored};
use crate::submit::{NotSent, submit};
use crate::token::Token;
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::health::Operation;
use tidegate_channels::provider::media::whole;
use tidegate_channels::{Markup, render_markdown};
use tidegate_model::mail::Origin;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, Delivery, FileRef, PushAnswer, TranscriptItem, Undelivered};
use tidegate_model::{ConversationId, EffectId, Millis};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// Connections to the submission server at once. Microsoft 365 allows three.
const CONNECTIONS: usize = 3;
pub(crate) const CAMPAIGN_CONNECTIONS: usize = CONNECTIONS - 1;
/// Less than the outbox waits for an answer. A longer attempt goes on, and the next call gets its result.
const ANSWER_WITHIN: Duration = Duration::from_secs(8);
/// Answers of AI agents to one address, each within an hour of the last.
const AUTOMATIC_ANSWERS_MAX: u32 = 10;
/// The same while the customer answers questions: enough to ask each question of the longest form twice.
const GUIDED_ANSWERS_MAX: u32 = 50;
/// Failures after which people in Cc and Bcc are given up, once the others have the reply. Later replies wait behind it.
const COPY_FAILURES_MAX: u32 = 4;
/// Replies that have reached only some recipients and are remembered over a restart.
const PARTLY_SENT_MAX: usize = 200;
const QUARTER_S: u64 = 900;

/// One version of a mailbox's settings. The other fields are shared by all its versions in a term.
#[derive(Clone)]
pub struct Leader {
    pub mailbox: Arc<Mailbox>,
    pub state: State,
    pub login: Login,
    pub(crate) connections: Arc<Semaphore>,
    /// Those of them that campaigns may use.
    pub(crate) campaign_connections: Arc<Semaphore>,
    /// When the last minute's attempts began.
    minute: Arc<Mutex<VecDeque<Instant>>>,
    attempts: Arc<Mutex<HashMap<EffectId, Attempts>>>,
}

/// What this node has done about one reply.
struct Attempts {
    since: Instant,
    failures: u32,
    running: Option<JoinHandle<Result<(), Held>>>,
    settled: Settled,
}

/// The recipients of a reply who need no further attempt, each with its refusal if there was one.
type Settled = Arc<Mutex<HashMap<String, Option<NotSent>>>>;

/// Why a reply has not left.
pub(crate) enum Held {
    /// A rate is used up for so long.
    Rate(Duration),
    /// Sending it could keep two programs answering each other.
    Suppressed,
    Failed(NotSent),
}

impl<T: Into<NotSent>> From<T> for Held {
    fn from(error: T) -> Self {
        Self::Failed(error.into())
    }
}

/// A reply that is ready to go.
struct Outgoing {
    raw: Vec<u8>,
    stamp: Stamp,
    /// For an automatic one: its customer, as a key of the mailbox's memory.
    automatic: Option<ConversationId>,
}

fn unreadable(error: BlobError) -> NotSent {
    let permanent = matches!(error, BlobError::Unknown | BlobError::Damaged).then_some(Undelivered::Content);
    NotSent { permanent, ..Step::Store.failed(format!("a stored message cannot be read: {}", of_files(&error))).into() }
}

fn no_recipient() -> NotSent {
    NotSent { permanent: Some(Undelivered::Recipient), ..Step::Send.failed("the thread has no address to reply to").into() }
}

/// Notes what became of the recipients that were `tried`. Returns those who will never get the reply, or why it is tried again.
fn settle(
    settled: &mut HashMap<String, Option<NotSent>>,
    (header, stamp): (&Message, &Stamp),
    tried: Vec<String>,
    refused: Vec<(String, NotSent)>,
    failures: u32,
) -> Result<Vec<(String, NotSent)>, NotSent> {
    settled.extend(tried.into_iter().map(|address| (address, None)));
    let is_copy = |address: &str| header.to.iter().all(|who| who.address != address) && !stamp.is_primary(header, address);
    let is_over = failures >= COPY_FAILURES_MAX && refused.iter().all(|(address, why)| why.permanent.is_some() || is_copy(address));
    let mut later = None;
    for (address, why) in refused {
        if why.permanent.is_some() || is_over {
            settled.insert(address, Some(why));
        } else {
            settled.remove(&address);
            later = Some(why);
        }
    }
    let failure = |address: String| settled.get(&address)?.clone().map(|why| (address, why));
    later.map_or_else(|| Ok(stamp.recipients(header).into_iter().filter_map(failure).collect()), Err)
}

impl Leader {
    pub fn new(mailbox: Arc<Mailbox>) -> Self {
        let state = State::new(&mailbox.host, &mailbox.account);
        let (login, minute, attempts) = Default::default();
        let [connections, campaign_connections] = [CONNECTIONS, CAMPAIGN_CONNECTIONS].map(|count| Arc::new(Semaphore::new(count)));
        Self { mailbox, state, login, connections, campaign_connections, minute, attempts }
    }

    /// Its successor, which goes on from the same position and rates, and collects the results of the attempts under way.
    pub fn with(&self, mailbox: Arc<Mailbox>) -> Self {
        Self { mailbox, ..self.clone() }
    }

    /// Ends the attempts under way: another node leads.
    pub fn stop(&self) {
        self.attempts.lock().drain().filter_map(|(_, own)| own.running).for_each(|task| task.abort());
    }

    pub async fn deliver(self: Arc<Self>, delivery: Delivery) -> PushAnswer {
        let (effect, send) = (delivery.effect, &self.mailbox.settings.send);
        let retry_for = Duration::from_secs(u64::from(send.retry_hours) * 3_600);
        let known = self.attempts.lock().remove(&effect);
        let mut own =
            known.unwrap_or_else(|| Attempts { since: Instant::now(), failures: 0, running: None, settled: Settled::default() });
        let mut task = own
            .running
            .take()
            .unwrap_or_else(|| tokio::spawn(Arc::clone(&self).attempt(delivery, Arc::clone(&own.settled), own.failures)));
        let (health, count) = (&self.mailbox.shared.health, |result| self.mailbox.count_reply(result));
        let pause = match tokio::time::timeout(ANSWER_WITHIN, &mut task).await {
            Err(_) => {
                own.running = Some(task);
                Duration::ZERO
            }
            Ok(Err(_)) => return PushAnswer::Unknown,
            Ok(Ok(Ok(()))) => {
                health.worked(Operation::Send);
                count("sent");
                return PushAnswer::Sent;
            }
            Ok(Ok(Err(Held::Rate(pause)))) => pause,
            Ok(Ok(Err(Held::Suppressed))) => {
                count("suppressed");
                return PushAnswer::Refused(Undelivered::Recipient);
            }
            Ok(Ok(Err(Held::Failed(not_sent)))) => {
                self.count_failure(&not_sent);
                if let Some(why) = not_sent.permanent {
                    return PushAnswer::Refused(why);
                }
                own.failures += 1;
                Duration::from_secs(u64::from(send.retry_s) * (1 << (own.failures - 1).min(5)).min(20))
            }
        };
        // The row would expire first, and then read as unconfirmed.
        if own.running.is_none() && own.since.elapsed() + pause + Duration::from_secs(60) >= retry_for {
            return PushAnswer::Refused(Undelivered::Refused);
        }
        let mut attempts = self.attempts.lock();
        if attempts.len().is_power_of_two() {
            attempts.retain(|_, other| other.since.elapsed() < retry_for);
        }
        attempts.insert(effect, own);
        PushAnswer::Later { after: Millis(pause.as_millis() as u64) }
    }

    async fn attempt(self: Arc<Self>, delivery: Delivery, settled: Settled, failures: u32) -> Result<(), Held> {
        let _connection = self.connections.acquire().await;
        self.admit().await?;
        let Outgoing { raw, stamp, automatic } = self.prepare(&delivery).await?;
        let header = Message::of_header(&raw);
        let everybody = stamp.recipients(&header);
        let all = || everybody.iter();
        let name = format!("{:032x}-{}", delivery.conversation.0, delivery.n);
        if let Some((_, places)) = self.state.read().await?.reached.iter().find(|(reply, _)| *reply == name) {
            settled.lock().extend(places.iter().filter_map(|at| Some((all().nth(*at)?.clone(), None))));
        }
        let recipients: Vec<_> = all().filter(|address| !settled.lock().contains_key(*address)).cloned().collect();
        let refused = match submit(&self.mailbox.settings, &self.login, &self.state, &name, &recipients, &raw).await {
            Ok(refused) => refused,
            Err(error) => recipients.iter().map(|address| (address.clone(), error.clone())).collect(),
        };
        self.count_recipients(recipients.len() - refused.len()).await;
        let unreached = settle(&mut settled.lock(), (&header, &stamp), recipients, refused, failures);
        let has_it = |address: &String| unreached.is_err() && matches!(settled.lock().get(address), Some(None));
        self.note_reached(name, all().enumerate().filter(|(_, address)| has_it(address)).map(|(at, _)| at).collect()).await;
        let unreached = unreached?;
        let has_arrived = |address: &String| unreached.iter().all(|(to, _)| to != address);
        let has_failed = !all().any(|address| stamp.is_primary(&header, address) && has_arrived(address));
        // Routing wakes the conversation when the customer's reply fails. For a forward, the report has to.
        let origin = if has_failed && stamp.is_to_others { Origin::ThirdParty } else { Origin::Notice };
        if !unreached.is_empty() && (origin == Origin::ThirdParty || all().any(has_arrived)) {
            let row = |(to, why): &(String, NotSent)| (to.clone(), why.permanent.unwrap_or_default(), why.failure.cause.clone());
            self.mailbox.report(delivery.conversation, &header, &unreached.iter().map(row).collect::<Vec<_>>(), origin).await;
        }
        if has_failed {
            let failure = unreached.into_iter().find(|(to, _)| stamp.is_primary(&header, to));
            return Err(failure.map_or_else(no_recipient, |(_, why)| why).into());
        }
        if let Some(customer) = automatic {
            let mut memory = self.mailbox.shared.memory.lock();
            if matches!(delivery.item, Item::Explained { .. }) {
                memory.notices.put(customer, delivery.conversation);
            }
            let answers = memory.answers.get(&customer, Duration::from_secs(3_600)).unwrap_or(0);
            memory.answers.put(customer, answers + 1);
        }
        Ok(())
    }

    /// One attempt at a message with one recipient, within the mailbox's rates.
    pub(crate) async fn send_single(&self, name: &str, to: &str, raw: &[u8]) -> Result<(), Held> {
        let _connection = self.connections.acquire().await;
        self.admit().await?;
        let refused = submit(&self.mailbox.settings, &self.login, &self.state, name, &[to.to_owned()], raw).await;
        if let Some(not_sent) = refused.map_or_else(Some, |mut refused| refused.pop().map(|(_, why)| why)) {
            self.count_failure(&not_sent);
            return Err(not_sent.into());
        }
        self.count_recipients(1).await;
        self.mailbox.shared.health.worked(Operation::Send);
        self.mailbox.count_reply("sent");
        Ok(())
    }

    fn count_failure(&self, NotSent { failure, permanent, .. }: &NotSent) {
        let health = &self.mailbox.shared.health;
        match (permanent, failure.step) {
            (Some(Undelivered::Account), _) | (_, Step::Login | Step::Token) => health.broken(Operation::Send, failure),
            (Some(_), _) => health.note(failure),
            (None, _) => health.stumbled(Operation::Send, failure),
        }
        self.mailbox.count_reply(if permanent.is_some() { "refused" } else { "later" });
    }

    /// Counts them against `send.per_day`.
    pub(crate) async fn count_recipients(&self, count: usize) {
        if self.mailbox.settings.send.per_day.is_some() && count > 0 {
            let quarter = self.mailbox.now_s() / QUARTER_S;
            // It has left, so a failure to count it must not send it again.
            drop(self.state.change(|saved| *saved.sent.entry(quarter).or_default() += count as u32).await);
        }
    }

    /// Keeps who has a reply that others still wait for, so that a restart does not send it to them again.
    async fn note_reached(&self, name: String, places: Vec<usize>) {
        let note = |saved: &mut crate::state::Saved| match saved.reached.iter().position(|(reply, _)| *reply == name) {
            Some(at) if places.is_empty() => drop(saved.reached.remove(at)),
            Some(at) => saved.reached[at].1 = places,
            None if places.is_empty() => {}
            None => {
                saved.reached.drain(..(saved.reached.len() + 1).saturating_sub(PARTLY_SENT_MAX));
                saved.reached.push((name, places));
            }
        };
        drop(self.state.change(note).await);
    }

    /// Takes one attempt from the rates.
    async fn admit(&self) -> Result<(), Held> {
        let send = &self.mailbox.settings.send;
        if let Some(pause) = self.daily_pause(send.per_day).await? {
            self.mailbox.shared.health.note("replies wait: send.per_day is used up");
            return Err(Held::Rate(pause));
        }
        self.admit_in_minute(send.per_minute.into()).map_err(Held::Rate)
    }

    /// How long to wait, if the last 24 hours had `most` recipients.
    pub(crate) async fn daily_pause(&self, most: Option<u32>) -> Result<Option<Duration>, NotSent> {
        let now_s = self.mailbox.now_s();
        if let Some(most) = most {
            let today = |saved: &mut crate::state::Saved| {
                saved.sent.retain(|quarter, _| quarter + 96 >= now_s / QUARTER_S);
                saved.sent.values().sum::<u32>()
            };
            if self.state.change(today).await? >= most {
                return Ok(Some(Duration::from_secs(QUARTER_S - now_s % QUARTER_S)));
            }
        }
        Ok(None)
    }

    /// Counts an attempt unless the last minute had `most`, and otherwise says how long to wait.
    pub(crate) fn admit_in_minute(&self, most: u32) -> Result<(), Duration> {
        let (mut minute, span) = (self.minute.lock(), Duration::from_secs(60));
        while minute.front().is_some_and(|at| at.elapsed() >= span) {
            minute.pop_front();
        }
        match minute.front() {
            Some(first) if minute.len() >= most as usize => Err(span.saturating_sub(first.elapsed())),
            _ => {
                minute.push_back(Instant::now());
                Ok(())
            }
        }
    }

    /// The message for a transcript item: an agent's own as it is stored, any other as a reply to the customer's last.
    async fn prepare(&self, delivery: &Delivery) -> Result<Outgoing, Held> {
        let (mailbox, tenant) = (&self.mailbox, delivery.tenant);
        let host = &mailbox.host;
        let own = TranscriptItem { n: delivery.n, at: delivery.valid_until, item: delivery.item, body: Arc::clone(&delivery.body) };
        if own.is_erased() || own.body.is_empty() {
            return Err(unreadable(BlobError::Unknown).into());
        }
        if matches!(own.item, Item::Mail { .. }) {
            let Stored { raw, stamp } = Stored::read(host, tenant, &own).await.map_err(unreadable)?;
            return Ok(Outgoing { raw, stamp, automatic: None });
        }
        let items = host.transcript(tenant, delivery.conversation, 0).await.map_err(|error| Step::Store.failed(of_port(&error)))?;
        let before = &items[..items.partition_point(|item| item.n <= own.n)];
        let threads = crate::thread::Thread::of(delivery.conversation, before).with_merged(host, tenant).await;
        let threads = threads.map_err(|error| Step::Store.failed(of_port(&error)))?;
        let Letter { item: answered, message: earlier, .. } =
            mailbox.last_letter(&threads).await.map_err(unreadable)?.ok_or_else(no_recipient)?;
        let (to, _) = compose::reply_recipients(&earlier, &mailbox.settings, answered.item.is_for_customer());
        let customer = mailbox.conversation(&to.first().ok_or_else(no_recipient)?.to_lowercase(), "automatic");
        let signature = match own.item {
            Item::FromSeat { seat } | Item::FileFromSeat { seat } if !host.was_ai(tenant, seat, own.at) => {
                Some(mailbox.signature(seat).await)
            }
            _ => None,
        };
        let is_automatic = signature.is_none();
        if is_automatic {
            let letter = before.iter().rposition(|item| matches!(item.item, Item::Mail { .. })).unwrap_or(0);
            let is_guided = crate::thread::awaits_answer(&before[..letter]);
            let answers_max = if is_guided { GUIDED_ANSWERS_MAX } else { AUTOMATIC_ANSWERS_MAX };
            let memory = mailbox.shared.memory.lock();
            let has_had_notice = memory.notices.get(&customer, NOTICE_EVERY).is_some_and(|thread| thread != delivery.conversation);
            if matches!(answered.item, Item::Mail { automatic: true, .. })
                || matches!(own.item, Item::Explained { .. }) && has_had_notice
                || memory.answers.get(&customer, Duration::from_secs(3_600)) >= Some(answers_max)
            {
                return Err(Held::Suppressed);
            }
        }
        let mut draft = Draft {
            to,
            subject: compose::reply_subject(&earlier),
            answers: Some(&earlier),
            // An automatic reply quotes nothing, or anyone could have their text sent to a forged sender.
            quote: Quote::of(&earlier, &mailbox.settings).filter(|_| !is_automatic),
            signature,
            is_automatic,
            ..Draft::default()
        };
        match (own.file(), &host.ports.blobs) {
            (Some(FileRef { hash, name, media_type, .. }), Some(blobs)) => {
                let bytes = whole(&**blobs, tenant, hash, u64::MAX).await.map_err(unreadable)?;
                draft.attachments.push(Attachment { name: name.to_owned(), media_type: media_type.to_owned(), bytes });
            }
            _ if is_automatic && matches!(own.item, Item::FromSeat { .. }) => {
                let text = String::from_utf8_lossy(&own.body).replace(['\r', '\0'], "");
                (draft.text, draft.html) = (render_markdown(&text, Markup::Plain), Some(render_markdown(&text, Markup::Html)));
            }
            _ => draft.text = String::from_utf8_lossy(&own.body).into_owned(),
        }
        let token = mailbox.signer.sign(Token { conversation: delivery.conversation, message: own.n });
        let raw = compose::write(draft, &mailbox.settings, &token, mailbox.now_s());
        Ok(Outgoing { raw, stamp: Stamp::default(), automatic: is_automatic.then_some(customer) })
    }
}
