//! [`Leading`]: the part of the channel that fetches and sends, with mailboxes that come, change and go.
//!
//! A change gives the mailbox a new [`Leader`]. Its two loops start again with that one, but not while they store or send, and an
//! attempt to send ends with the settings that it began with.

use crate::account_mail::Senders;
use crate::chat::ReplyFeed;
use crate::fetch::Fetcher;
use crate::leader::Leader;
use crate::mailbox::Mailboxes;
use crate::settings::Settings;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use std::any::Any;
use std::collections::HashMap;
use std::future::{pending, ready};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_channels::channel::{Host, LiveAccounts, Running, Status};
use tidegate_channels::provider::Account;
use tidegate_channels::provider::health::Operation;
use tidegate_channels::web::TRANSCRIPT_QUERY;
use tidegate_channels::{Dispatched, NotStarted, OutboundAttempt, Outreach};
use tidegate_model::port::{BoxFuture, Delivery, PushAnswer};
use tidegate_model::survey::Questions;
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, TenantId};
use tokio::sync::watch;
use tokio::task::JoinSet;

type Key = (TenantId, AccountId);

pub(crate) struct Leading {
    mailboxes: Arc<Mailboxes>,
    feed: Option<Arc<dyn ReplyFeed>>,
    senders: Senders,
    /// A mailbox's loops end when its entry is dropped.
    leaders: Mutex<HashMap<Key, watch::Sender<Arc<Leader>>>>,
    loops: Mutex<JoinSet<()>>,
}

enum Loop {
    Fetch,
    Chats(Arc<dyn ReplyFeed>),
}

impl Leading {
    pub(crate) fn start(
        mailboxes: Arc<Mailboxes>,
        feed: Option<Arc<dyn ReplyFeed>>,
        senders: Senders,
        all: Vec<(Account, Settings)>,
        host: &Host,
    ) -> Self {
        let leading = Self { mailboxes, feed, senders, leaders: Mutex::default(), loops: Mutex::default() };
        let all: Vec<_> = all.into_iter().map(|(account, settings)| leading.mailboxes.open(account, settings, host)).collect();
        // Each must know its siblings before it fetches.
        all.iter().for_each(|mailbox| leading.mailboxes.insert(mailbox));
        all.into_iter().for_each(|mailbox| leading.run(Leader::new(mailbox)));
        leading
    }

    fn of(&self, account: &Account) -> Option<Arc<Leader>> {
        self.leaders.lock().get(&(account.tenant, account.account)).map(|now| Arc::clone(&now.borrow()))
    }

    /// Starts a mailbox's loops, or hands them its new leader.
    fn run(&self, leader: Leader) {
        let leader = Arc::new(leader);
        self.senders.insert(&leader);
        let Leader { mailbox, login, state, .. } = &*leader;
        *mailbox.shared.session.lock() = Some((mailbox.settings.clone(), login.clone(), state.clone()));
        let (mut leaders, key) = (self.leaders.lock(), (mailbox.account.tenant, mailbox.account.account));
        if let Some(now) = leaders.get(&key) {
            now.send_replace(leader);
            return;
        }
        let (now, mut loops) = (watch::Sender::new(leader), self.loops.lock());
        while loops.try_join_next().is_some() {}
        for one in self.feed.clone().map(Loop::Chats).into_iter().chain([Loop::Fetch]) {
            loops.spawn(one.follow(now.subscribe()));
        }
        leaders.insert(key, now);
    }
}

impl Loop {
    /// Runs with each leader in turn, until the mailbox is removed.
    async fn follow(self, mut now: watch::Receiver<Arc<Leader>>) {
        loop {
            let (leader, busy) = (Arc::clone(&now.borrow_and_update()), tokio::sync::Mutex::new(()));
            let change = async {
                let is_removed = now.changed().await.is_err();
                drop(busy.lock().await);
                is_removed
            };
            let is_removed = tokio::select! {
                biased;
                is_removed = change => is_removed,
                never = self.run(&leader, &busy) => match never {},
            };
            if is_removed {
                return;
            }
        }
    }

    async fn run(&self, leader: &Leader, busy: &tokio::sync::Mutex<()>) -> std::convert::Infallible {
        let settings = &leader.mailbox.settings;
        match (self, &settings.imap) {
            (Self::Chats(feed), _) => leader.mail_chats(&**feed, busy).await,
            (Self::Fetch, Some(imap)) if !settings.awaits_sign_in() => Fetcher::run(leader, imap, busy).await,
            (Self::Fetch, _) => leader.mailbox.shared.fetched_s.store(0, Ordering::Relaxed),
        }
        pending().await
    }
}

/// This node no longer fetches or sends for the mailbox.
fn resign(leader: &Leader) {
    leader.mailbox.shared.fetched_s.store(0, Ordering::Relaxed);
    *leader.mailbox.shared.session.lock() = None;
}

impl LiveAccounts for Leading {
    fn put(&self, account: Account, config: &(dyn Any + Send + Sync), host: &Host) -> BoxFuture<Result<(), String>> {
        let Some(settings) = config.downcast_ref::<Settings>() else { return Box::pin(ready(Err("not a mailbox".to_owned()))) };
        let (old, mailbox) = (self.of(&account), self.mailboxes.open(account, settings.clone(), host));
        self.mailboxes.insert(&mailbox);
        // The old settings' failures say nothing of the new ones.
        [Operation::Poll, Operation::Send].into_iter().for_each(|operation| mailbox.shared.health.worked(operation));
        self.run(match old {
            Some(old) => old.with(mailbox),
            None => Leader::new(mailbox),
        });
        Box::pin(ready(Ok(())))
    }

    fn remove(&self, account: &Account) -> BoxFuture<()> {
        self.mailboxes.remove(account);
        let removed = self.leaders.lock().remove(&(account.tenant, account.account));
        if let Some(leader) = removed.map(|now| Arc::clone(&now.borrow())) {
            // Work in progress must not write the note of a tenant that is being deleted, or that of a successor.
            leader.state.make_read_only();
            resign(&leader);
        }
        Box::pin(ready(()))
    }
}

fn not_running() -> NotStarted {
    NotStarted::Unavailable("The mailbox is not running".to_owned())
}

impl Outreach for Leading {
    fn prepare(&self, account: &Account, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        self.of(account).ok_or_else(not_running)?.admit_campaign(attempt)
    }

    fn start(&self, account: &Account, attempt: OutboundAttempt) -> BoxFuture<Result<Dispatched, NotStarted>> {
        let leader = self.of(account);
        Box::pin(async move { leader.ok_or_else(not_running)?.send_campaign(&attempt).await })
    }

    fn address(&self, account: &Account, conversation: ConversationId) -> BoxFuture<Option<String>> {
        let mailbox = self.of(account).map(|leader| Arc::clone(&leader.mailbox));
        Box::pin(async move {
            let mailbox = mailbox?;
            let items = mailbox.host.transcript(mailbox.account.tenant, conversation, 0).await.ok()?;
            mailbox.customer(&items).await.ok()?
        })
    }
}

impl Running for Leading {
    fn outreach(&self) -> Option<tidegate_channels::channel::CampaignSupport<'_>> {
        Some(<dyn Outreach>::support(self))
    }

    fn live(&self) -> Option<&dyn LiveAccounts> {
        Some(self)
    }

    fn send(&self, account: &Account, delivery: Delivery) -> BoxFuture<PushAnswer> {
        match self.of(account) {
            Some(leader) => Box::pin(leader.deliver(delivery)),
            None => Box::pin(ready(PushAnswer::Unknown)),
        }
    }

    fn survey_with_link(
        &self,
        account: &Account,
        of: (ConversationId, ContactId),
        questions: Questions,
        base_url: Option<String>,
    ) -> BoxFuture<()> {
        let leader = self.of(account).filter(|leader| leader.mailbox.settings.surveys);
        Box::pin(async move {
            match (leader, base_url) {
                (Some(leader), Some(base_url)) => leader.send_survey(of, questions, &base_url).await,
                (Some(leader), None) => leader.mailbox.shared.health.note("a survey needs the node's address; set http.public_url"),
                (None, _) => {}
            }
        })
    }

    fn callback(&self, account: &Account, request: Request) -> BoxFuture<Response> {
        if let Some(leader) = self.of(account).filter(|_| crate::unsubscribe::LINK.token(request.uri()).is_some()) {
            return Box::pin(async move { leader.mailbox.unsubscribe(request.into_parts().0).await });
        }
        if let Some(leader) = self.of(account).filter(|_| crate::survey::LINK.token(request.uri()).is_some()) {
            return Box::pin(async move { leader.mailbox.answer_survey(request).await });
        }
        match self.of(account).filter(|_| request.method() == Method::POST && request.uri().query() == Some(TRANSCRIPT_QUERY)) {
            Some(leader) => Box::pin(leader.answer_transcript(request)),
            None => Box::pin(ready(StatusCode::NOT_FOUND.into_response())),
        }
    }

    fn health(&self, account: &Account) -> Option<Status> {
        self.of(account).map(|leader| leader.mailbox.status())
    }

    fn stop(&self) {
        self.loops.lock().abort_all();
        for now in self.leaders.lock().values() {
            let leader = now.borrow();
            leader.stop();
            resign(&leader);
        }
    }
}
