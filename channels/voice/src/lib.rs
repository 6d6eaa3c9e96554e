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
mod config;
mod customer;
mod exchange;
mod log;
mod openapi;
#[doc(hidden)]
pub mod phone;
mod prompts;
mod recording;
mod routes;
pub mod settings;
mod sip;
mod speech;
mod sweep;

pub use config::Config;
pub use openapi::describe;
#[doc(hidden)]
pub use sip::{Message as SipMessage, check as check_sip};

use exchange::Exchange;
use settings::Settings;
use std::net::SocketAddr;
use std::sync::Arc;
use tidegate_channels::channel::{Channel, Check, Host, Running, Started, Status};
use tidegate_channels::gauges::Gauge;
use tidegate_channels::provider::Account;
use tidegate_model::policy::Delivery;
use tidegate_model::port::BoxFuture;

/// The channel. It runs on every node.
pub struct Voice;

impl Channel for Voice {
    const SECTION: &'static str = "voice";
    const DELIVERY: Delivery = Delivery::View;
    type Settings = Settings;
    type Config = Config;

    fn check(&self, settings: &Settings, check: &mut Check<'_>) -> Option<Config> {
        Some(Config::check(settings, check))
    }

    fn needs_restart(&self, old: &[(Account, Config)], new: &[(Account, Config)]) -> Vec<&'static str> {
        Vec::from_iter((old != new).then_some("a telephone line, or a file that it names,"))
    }

    // Boxed, so that the SIP stack is compiled here and not in the crate that awaits this.
    #[inline(never)]
    fn start(&self, accounts: Vec<(Account, Config)>, host: Host) -> impl Future<Output = Started> + Send {
        Box::pin(start_lines(accounts, host)) as BoxFuture<Started>
    }
}

async fn start_lines(accounts: Vec<(Account, Config)>, host: Host) -> Started {
    Ok(Box::new(Lines(Exchange::start(accounts, host).await?)))
}

struct Lines(Arc<Exchange>);

impl Running for Lines {
    fn routes(&self) -> axum::Router {
        routes::routes(Arc::clone(&self.0))
    }

    fn listeners(&self) -> Vec<(&'static str, SocketAddr)> {
        let stacks = self.0.listeners.iter().map(|listener| &listener.stack);
        stacks
            .flat_map(|stack| std::iter::once(("sip", stack.bound)).chain(stack.bound_tls.map(|address| ("sips", address))))
            .collect()
    }

    fn health(&self, account: &Account) -> Option<Status> {
        self.0.lines.iter().find(|line| line.account == *account).map(|line| line.status())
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
