//! [`Replaceable`]: an account whose settings change while it runs.
//!
//! Callbacks and replies see one [`Provider`] throughout, so the order of a conversation, waiting replies and counts outlast a change.
//! A call that has begun ends with the settings that it began with.

use super::media::CopyError;
use super::{Account, Callback, Health, HealthReport, Intake, NoUnionId, Peers, Provider, Rate, Received};
use crate::markdown::{Markup, render_markdown};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Delivery, FileFacts, Promise, PushAnswer};
use tidegate_model::{ConversationId, SeatId, TenantId};
use tokio::sync::watch;

/// Whether an AI agent has a seat now.
type IsAi = Box<dyn Fn(TenantId, SeatId) -> bool + Send + Sync>;

/// See the module head.
pub(crate) struct Replaceable {
    account: Account,
    peers: Arc<Peers>,
    is_ai: IsAi,
    /// With the markup in which AI agents' messages leave.
    current: watch::Sender<(Arc<dyn Provider>, Markup)>,
}

impl Replaceable {
    /// `first` and each replacement must use `peers`.
    pub(crate) fn new(first: Arc<dyn Provider>, markup: Markup, peers: Arc<Peers>, is_ai: IsAi) -> Self {
        Self { account: first.account().clone(), peers, is_ai, current: watch::Sender::new((first, markup)) }
    }

    pub(crate) fn replace(&self, next: Arc<dyn Provider>, markup: Markup) {
        self.current.send_replace((next, markup));
    }

    /// The health of the present settings.
    pub(crate) fn report(&self) -> HealthReport {
        self.current().health().map(Health::report).unwrap_or_default()
    }

    fn current(&self) -> Arc<dyn Provider> {
        Arc::clone(&self.current.borrow().0)
    }
}

impl Provider for Replaceable {
    fn account(&self) -> &Account {
        &self.account
    }

    fn peers(&self) -> &Peers {
        &self.peers
    }

    fn body_bytes_max(&self) -> usize {
        self.current().body_bytes_max()
    }

    fn patience(&self) -> Duration {
        self.current().patience()
    }

    fn receive(&self, call: &Callback<'_>) -> Received {
        self.current().receive(call)
    }

    fn copy(&self, conversation: ConversationId, key: &str) -> BoxFuture<Result<FileFacts, CopyError>> {
        self.current().copy(conversation, key)
    }

    fn tells_union_ids(&self) -> bool {
        self.current().tells_union_ids()
    }

    fn union_id(&self, address: Arc<str>) -> BoxFuture<Result<Option<String>, NoUnionId>> {
        self.current().union_id(address)
    }

    fn promise(&self) -> Promise {
        self.current().promise()
    }

    fn rate(&self) -> Rate {
        self.current().rate()
    }

    fn send(&self, mut delivery: Delivery) -> BoxFuture<PushAnswer> {
        let (provider, markup) = self.current.borrow().clone();
        if matches!(delivery.item, Item::FromSeat { seat } if (self.is_ai)(delivery.tenant, seat))
            && let Ok(text) = std::str::from_utf8(&delivery.body)
        {
            delivery.body = render_markdown(text, markup).into_bytes().into();
        }
        provider.send(delivery)
    }

    fn shows_typing(&self) -> bool {
        self.current().shows_typing()
    }

    fn typing(&self, conversation: ConversationId) {
        self.current().typing(conversation);
    }

    fn run(&self, intake: Intake) -> BoxFuture<()> {
        let mut current = self.current.subscribe();
        Box::pin(async move {
            loop {
                let own = current.borrow_and_update().0.run(intake.clone());
                let changed = tokio::select! {
                    () = own => None,
                    changed = current.changed() => Some(changed),
                };
                let changed = match changed {
                    Some(changed) => changed,
                    None => current.changed().await,
                };
                if changed.is_err() {
                    return;
                }
            }
        })
    }
}
