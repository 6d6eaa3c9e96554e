//! Campaigns on a provider account: its share of the rate, keywords in replies, and the provider's later [`Report`]s.
//!
//! A provider implements [`CampaignSender`], and [`Campaigns`] does the rest.

use super::event::{Event, Said};
use super::{Callback, Peers, label};
use crate::bucket::Bucket;
use crate::campaign_message::content::{MessageContent, MessageKind};
use crate::campaign_message::keyword::Keyword;
use crate::campaign_message::recipients::{Recipients, SentNote, campaign_share};
use crate::outbound::{Dispatched, NotStarted, OptOutBy, OutboundAttempt};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, PortError, TranscriptItem};
use tidegate_model::unavailable::{TRY_LATER, is_placeholder};
use tidegate_model::{ConversationId, CustomerId, Timestamp};
use tokio::sync::RwLock;
use tokio::time::{Instant, timeout, timeout_at};

/// How long a report waits for the note of a message that it has overtaken.
const NOTE_WITHIN: Duration = Duration::from_secs(2);
pub(crate) const UNDELIVERED: &str = "The provider could not deliver the message";
const PAGE: usize = 64;

/// A provider that takes campaigns' messages.
pub(crate) trait CampaignSender: Send + Sync {
    /// The conversation that a reply from a row's address joins.
    fn thread(&self, address: &str) -> ConversationId;

    /// A row's form of an address in the log.
    fn row_address(&self, logged: &str) -> Option<String>;

    /// Sends once.
    fn dispatch(&self, attempt: &OutboundAttempt, content: &MessageContent) -> BoxFuture<Result<Submitted, NotStarted>>;

    /// What an authentic callback says about campaigns.
    fn reports(&self, call: &Callback<'_>) -> Vec<Report>;
}

/// A provider's response to a campaign's message.
pub(crate) struct Submitted {
    pub(crate) result: Dispatched,
    pub(crate) sent_id: Option<String>,
    /// The address from which the customer will reply, if the provider tells it.
    pub(crate) replies_from: Option<String>,
}

impl From<Dispatched> for Submitted {
    fn from(result: Dispatched) -> Self {
        Self { result, sent_id: None, replies_from: None }
    }
}

/// What a provider says later about a recipient.
pub(crate) struct Report {
    pub(crate) address: String,
    pub(crate) kind: ReportKind,
}

#[derive(Clone)]
pub(crate) enum ReportKind {
    OptedOut(OptOutBy),
    /// A repeated callback has the same id.
    OptedIn {
        id: String,
    },
    Undelivered {
        attempt: ConversationId,
        is_invalid: bool,
        cause: String,
    },
    /// The message with this id of the provider's has failed.
    Failed {
        sent_id: String,
    },
}

/// The campaigns of an account with its present settings, if it can have any.
pub(crate) type CurrentCampaigns = Arc<Mutex<Option<Arc<Campaigns>>>>;

pub(crate) struct Campaigns {
    sender: Arc<dyn CampaignSender>,
    recipients: Recipients,
    share: Mutex<Bucket>,
    started: Instant,
    /// Held for reading from a send to its note.
    sending: RwLock<()>,
}

/// What a conversation holds for campaigns.
#[derive(Default)]
struct History {
    notes: Vec<SentNote>,
    /// Nobody has written since the last note.
    is_unanswered: bool,
    logged_address: Option<String>,
}

impl Campaigns {
    pub(crate) fn new(sender: Arc<dyn CampaignSender>, recipients: Recipients, per_second: u32) -> Self {
        // The burst and a second's share together stay within the provider's rate.
        let share = Bucket::new(campaign_share(per_second), (per_second / 5).max(1), Timestamp(0));
        Self { sender, recipients, share: Mutex::new(share), started: Instant::now(), sending: RwLock::default() }
    }

    pub(crate) fn prepare(&self, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        let customer = self.recipients.check(attempt, self.sender.thread(&attempt.address))?;
        let now = Timestamp(self.started.elapsed().as_millis() as u64);
        self.share.lock().take(now).map_err(|wait| NotStarted::Limited(Duration::from_millis(wait.0)))?;
        Ok(customer)
    }

    pub(crate) async fn start(&self, attempt: OutboundAttempt) -> Result<Dispatched, NotStarted> {
        let content = MessageContent::of(&attempt, self.recipients.kind)?;
        let _sending = self.sending.read().await;
        let submitted = self.sender.dispatch(&attempt, &content).await;
        if matches!(submitted, Err(NotStarted::OptedOut)) {
            // If this fails, the provider refuses the next message in the same way.
            drop(self.recipients.opt_out(attempt.address.clone(), OptOutBy::Provider, Some(attempt.conversation)).await);
        }
        let Submitted { result, sent_id, replies_from } = submitted?;
        if result != Dispatched::Failed {
            let thread = self.sender.thread(replies_from.as_ref().unwrap_or(&attempt.address));
            self.recipients.note(thread, &attempt, &content, sent_id).await;
        }
        Ok(result)
    }

    /// The address of a conversation's customer, as a row has it.
    pub(crate) async fn address(&self, thread: ConversationId) -> Option<String> {
        self.sender.row_address(&self.history(thread).await.ok()?.logged_address?)
    }

    /// Records a callback's reports and keywords, and removes the keywords that need no agent. Whether all is durable by `until`.
    pub(super) async fn receive(
        self: &Arc<Self>,
        call: &Callback<'_>,
        peers: &Peers,
        events: &mut Vec<Event>,
        until: Instant,
    ) -> bool {
        let mut reports: Vec<_> = self.sender.reports(call).into_iter().map(|report| (report, None)).collect();
        for event in events.iter() {
            let Said::Text(text) = &event.said else { continue };
            let Some(keyword) = keyword_of(text, self.recipients.kind) else {
                continue;
            };
            let Some(address) = peers.address(event.conversation).and_then(|logged| self.sender.row_address(&logged)) else {
                continue;
            };
            let kind = if keyword == Keyword::Start {
                ReportKind::OptedIn { id: event.event.0.to_string() }
            } else {
                ReportKind::OptedOut(OptOutBy::Word)
            };
            reports.push((Report { address, kind }, (keyword != Keyword::AmbiguousStop).then_some(event.event)));
        }
        let mut is_durable = true;
        for (report, keyword) in reports {
            match timeout_at(until, tokio::spawn(Arc::clone(self).record(report))).await {
                Ok(Ok(Ok(true))) => events.retain(|event| Some(event.event) != keyword),
                Ok(Ok(Ok(false))) => {}
                _ => is_durable = false,
            }
        }
        is_durable
    }

    /// Whether the last message to the customer was a campaign's.
    async fn record(self: Arc<Self>, report: Report) -> Result<bool, PortError> {
        let Report { address, kind } = &report;
        if let ReportKind::Undelivered { attempt, is_invalid, cause } = kind {
            return self.recipients.undelivered(*attempt, *is_invalid, cause.clone()).await.map(|()| false);
        }
        drop(timeout(NOTE_WITHIN, self.sending.write()).await);
        let history = self.history(self.sender.thread(address)).await;
        if let ReportKind::Failed { sent_id } = kind {
            if let Some(attempt) =
                history?.notes.iter().find(|note| note.sent_id.as_ref() == Some(sent_id)).and_then(SentNote::attempt)
            {
                self.recipients.undelivered(attempt, false, UNDELIVERED.to_owned()).await?;
            }
            return Ok(false);
        }
        // An opt-out counts even if the conversation cannot be read. It is asked for again, since a note may name another address.
        let mut stored = history.as_ref().map(|history| history.is_unanswered).map_err(PortError::clone);
        let notes = history.map(|history| history.notes).unwrap_or_default();
        // WhatsApp writes some countries' numbers in another way than the list does.
        for address in notes.last().map(|note| &note.to).filter(|to| *to != address).into_iter().chain([address]) {
            match kind {
                ReportKind::OptedOut(by) => {
                    // Each address must at least reach this node's disk.
                    let result = self.recipients.opt_out(address.clone(), *by, notes.last().and_then(SentNote::attempt)).await;
                    stored = result.and(stored);
                }
                ReportKind::OptedIn { id } => self.recipients.opt_in(address.clone(), id.clone()).await?,
                ReportKind::Undelivered { .. } | ReportKind::Failed { .. } => {}
            }
        }
        stored
    }

    async fn history(&self, thread: ConversationId) -> Result<History, PortError> {
        let (mut history, mut after) = (History::default(), 0);
        let mut is_partial = false;
        loop {
            let page = match self.recipients.ingress.transcript(self.recipients.tenant, thread, after, PAGE).await {
                Err(PortError::Unknown) => Vec::new(),
                page => page?,
            };
            page.iter().for_each(|item| history.add(item));
            is_partial |= page.iter().any(is_placeholder);
            let Some(last) = page.get(PAGE - 1) else {
                return if is_partial && history.notes.is_empty() { Err(TRY_LATER) } else { Ok(history) };
            };
            after = last.n;
        }
    }
}

/// The keyword that a message is, apart from what it quotes.
pub(crate) fn keyword_of(text: &str, kind: MessageKind) -> Option<Keyword> {
    Keyword::of(text.split(label::QUOTE).next()?, kind)
}

impl History {
    fn add(&mut self, item: &TranscriptItem) {
        if let Some(note) = SentNote::read(item) {
            self.notes.push(note);
            self.is_unanswered = true;
        } else if item.item == Item::Address && !item.is_erased() && !item.body.is_empty() {
            self.logged_address = String::from_utf8(item.body.to_vec()).ok();
        } else if matches!(item.item, Item::FromCustomer | Item::FileFromCustomer) || item.item.is_for_customer() {
            self.is_unanswered = false;
        }
    }
}
