//! Provider accounts as a running channel: callbacks in, replies out.

use axum::extract::Request;
use axum::response::Response;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_channels::channel::{Host, Running, Started, Status, Terms};
use tidegate_channels::gauges::Gauge;
use tidegate_channels::provider::{self, Account, Health, Outward, Provider};
use tidegate_model::port::{BoxFuture, Delivery, PushAnswer, PushChannel};
use tidegate_model::survey::Questions;
use tidegate_model::{ContactId, ConversationId};

struct Providers {
    handle: provider::Handle,
    /// By account name.
    senders: HashMap<String, Arc<Outward>>,
}

pub(super) fn start(providers: Vec<Arc<dyn Provider>>, host: &Host) -> Started {
    let sender =
        |one: &Arc<dyn Provider>| (one.account().name.clone(), Arc::new(Outward::new(Arc::clone(one), host.ports.clone())));
    let senders = providers.iter().map(sender).collect();
    tidegate_channels::internal::register_providers(host, &providers);
    Ok(Box::new(Providers { handle: provider::serve(providers, host.ports.clone()).1, senders }))
}

/// The terms of an account that was opened and never runs.
pub(super) fn terms(idle: &dyn Provider) -> Terms {
    let mut terms = Terms::default();
    (terms.promise, terms.callback_timeout, terms.callback_bytes_max) = (idle.promise(), idle.patience(), idle.body_bytes_max());
    terms
}

impl Running for Providers {
    fn callback(&self, account: &Account, request: Request) -> BoxFuture<Response> {
        let (handle, name) = (self.handle.clone(), account.name.clone());
        Box::pin(async move { handle.answer(name, request).await })
    }

    fn send(&self, account: &Account, delivery: Delivery) -> BoxFuture<PushAnswer> {
        self.senders[&account.name].deliver(delivery)
    }

    fn survey(&self, account: &Account, of: (ConversationId, ContactId), questions: Questions) -> BoxFuture<()> {
        let sender = Arc::clone(&self.senders[&account.name]);
        Box::pin(async move {
            sender.survey(of.0, of.1, questions).await;
        })
    }

    fn health(&self, account: &Account) -> Option<Status> {
        let (sender, mut status) = (self.senders.get(&account.name)?, Status::default());
        status.health = sender.provider().health().map(Health::report).unwrap_or_default();
        (status.inbound, status.replies) = (self.handle.counters_of(&account.name), sender.counts().into());
        Some(status)
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.handle.gauges()
    }

    fn stop(&self) {
        self.handle.stop();
    }

    fn drain(&self) -> BoxFuture<()> {
        let handle = self.handle.clone();
        Box::pin(async move { handle.drain().await })
    }
}
