//! The voice channel: `[[tenant.voice]]` in a server's configuration.
//!
//! ```text
//! SIP trunk ──┐                ┌─ log: start, queue, hold, speech, recording, end
//! web page ───┼─► call actor ──┼─ room (tidegate-media): relays, mixes, plays, records
//! agent dials ┘                └─ agents: browser, SIP phone, AI agent, outside bot
//! ```
//!
//! A call stays on the node that answered it. Its actor follows the contact in the log, and connects whoever the log says has it;
//! it decides no routing itself. [`Voice`] is the channel. Embedders get it with `tidegate-server`; this crate is internal.

#![forbid(unsafe_code)]

mod admission;
mod bot;
mod call;
mod campaign;
mod config;
mod customer;
mod dialler;
mod exchange;
mod line;
mod listener;
mod log;
mod lookup;
mod lost;
mod openapi;
mod outreach;
pub mod phone;
mod probe;
mod prompts;
mod quiet_hours;
mod recording;
mod redirect;
mod refusals;
mod registrar;
mod registration;
mod routes;
pub mod settings;
mod sip;
mod speech;
mod sweep;
mod text;
mod trace;
mod trunk;

pub use config::Config;
pub use config::check_listener;
pub use openapi::describe;
pub use probe::test_trunks;
pub use refusals::stray_refusals;
pub use sip::{Message as SipMessage, check as check_sip};
pub use speech::speech_to_text;
pub use trace::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine, TracedMessage};

use exchange::Exchange;
use settings::Settings;
use std::any::Any;
use std::net::SocketAddr;
use std::sync::Arc;
use tidegate_channels::Outreach;
use tidegate_channels::channel::{Channel, Check, Host, LiveAccounts, Running, Started, Status, TestStep};
use tidegate_channels::gauges::Gauge;
use tidegate_channels::provider::Account;
use tidegate_model::policy::Delivery;
use tidegate_model::port::BoxFuture;

/// The channel. It runs on every node.
pub struct Voice;

impl Channel for Voice {
    const SECTION: &'static str = "voice";
    const DELIVERY: Delivery = Delivery::View;
    const CAN_BE_CONFINED: bool = true;
    type Settings = Settings;
    type Config = Config;

    fn check(&self, settings: &Settings, check: &mut Check<'_>) -> Option<Config> {
        Some(Config::check(settings, check))
    }

    #[inline(never)]
    fn test(&self, account: Account, config: Config, host: Host) -> impl Future<Output = Vec<TestStep>> + Send {
        Box::pin(probe::test(account, config, host)) as BoxFuture<Vec<TestStep>>
    }

    // Boxed, so that the SIP stack is compiled here and not in the crate that awaits this.
    #[inline(never)]
    fn start(&self, accounts: Vec<(Account, Config)>, host: Host) -> impl Future<Output = Started> + Send {
        Box::pin(start_lines(accounts, host)) as BoxFuture<Started>
    }
}

async fn start_lines(accounts: Vec<(Account, Config)>, host: Host) -> Started {
    let exchange = Exchange::start(accounts, host).await?;
    routes::offer_web_calls(&exchange);
    Ok(Box::new(Lines(Arc::clone(&exchange), outreach::Calls(exchange))))
}

struct Lines(Arc<Exchange>, outreach::Calls);

impl Running for Lines {
    fn routes(&self) -> axum::Router {
        routes::routes(Arc::clone(&self.0))
    }

    fn live(&self) -> Option<&dyn LiveAccounts> {
        Some(self)
    }

    fn outreach(&self) -> Option<tidegate_channels::channel::CampaignSupport<'_>> {
        Some(<dyn Outreach>::support(&self.1))
    }

    fn listeners(&self) -> Vec<(&'static str, SocketAddr)> {
        let listeners = self.0.listeners();
        listeners
            .iter()
            .map(|listener| &listener.stack)
            .flat_map(|stack| std::iter::once(("sip", stack.bound)).chain(stack.bound_tls.map(|address| ("sips", address))))
            .collect()
    }

    fn health(&self, account: &Account) -> Option<Status> {
        self.0.line(account.tenant, account.account).map(|line| line.status(|seat| self.0.registrar.is_registered(&line, seat)))
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.0.gauges()
    }

    fn finish(&self) -> BoxFuture<()> {
        Box::pin(Arc::clone(&self.0).finish())
    }

    fn stop(&self) {
        self.0.stop();
    }

    fn drain(&self) -> BoxFuture<()> {
        Box::pin(Arc::clone(&self.0).drain())
    }
}

impl LiveAccounts for Lines {
    fn put(&self, account: Account, config: &(dyn Any + Send + Sync), _: &Host) -> BoxFuture<Result<(), String>> {
        let (exchange, config) = (Arc::clone(&self.0), config.downcast_ref::<Config>().cloned());
        Box::pin(async move { exchange.put(account, config.ok_or("these are not the settings of a line")?).await })
    }

    fn remove(&self, account: &Account) -> BoxFuture<()> {
        self.0.remove((account.tenant, account.account));
        Box::pin(std::future::ready(()))
    }
}

/// A task that ends with its owner.
struct Task(tokio::task::AbortHandle);

impl Task {
    fn spawn(task: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(tokio::spawn(task).abort_handle())
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}
