//! How campaigns place calls: checks an attempt against its line's limits, and starts the call of a logged one.

use crate::call::{self, Campaign, Opening, Origin, standby};
use crate::campaign::{Mode, Script};
use crate::config::is_number;
use crate::exchange::Exchange;
use crate::line::Line;
use crate::log::Log;
use crate::sweep;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Account;
use tidegate_channels::{Audio, Dispatched, NotStarted, OutboundAttempt, Outreach};
use tidegate_model::port::BoxFuture;
use tidegate_model::{ConversationId, CustomerId, SeatId};

const FULL: NotStarted = NotStarted::Limited(Duration::from_millis(250));
/// How long a logged attempt may wait for its texts to be spoken.
const SYNTHESIS_MAX: Duration = Duration::from_secs(10);

pub(crate) struct Calls(pub Arc<Exchange>);

impl Outreach for Calls {
    fn prepare(&self, account: &Account, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        let line = line_of(&self.0, account)?;
        Script::check(&line, attempt.clone())?;
        let number = line.config.allowed_form(&attempt.address);
        let number = number.ok_or_else(|| NotStarted::Invalid("the line's dial list does not allow this number".to_owned()))?;
        let customer = free_customer(&self.0, &line, &attempt.address)?;
        let trunks = line.trunks_for(&number);
        let first = trunks.first().filter(|at| line.is_trunk_up(**at) != Some(false));
        let first = first.ok_or_else(|| unavailable("no trunk is in service; if yours ignores OPTIONS, set its options_s to 0"))?;
        if !self.0.has_room_for_campaign(&line) {
            return Err(FULL);
        }
        // Calls may be failing over to a slower trunk.
        if let Some(pace) = trunks.iter().filter_map(|at| line.paces.get(at)).find(|pace| pace.has_waiting_calls()) {
            return Err(NotStarted::Limited(pace.interval));
        }
        line.paces.get(first).map_or(Ok(()), |pace| pace.admit()).map_err(NotStarted::Limited)?;
        Ok(customer)
    }

    fn start(&self, account: &Account, attempt: OutboundAttempt) -> BoxFuture<Result<Dispatched, NotStarted>> {
        let (exchange, line) = (Arc::clone(&self.0), line_of(&self.0, account));
        Box::pin(async move { place(exchange, line?, attempt).await })
    }

    fn address(&self, account: &Account, conversation: ConversationId) -> BoxFuture<Option<String>> {
        let (line, log) = (line_of(&self.0, account), Log::new(&self.0, account.tenant, account.account, conversation));
        Box::pin(async move {
            let (number, _) = sweep::last_call(&log).await.ok()?;
            Some(line.ok()?.config.settings.international(&number)).filter(|number| is_number(number))
        })
    }
}

fn unavailable(why: &str) -> NotStarted {
    NotStarted::Unavailable(why.to_owned())
}

fn line_of(exchange: &Exchange, account: &Account) -> Result<Arc<Line>, NotStarted> {
    let line = exchange.line(account.tenant, account.account).filter(|_| !exchange.is_finishing());
    line.ok_or_else(|| unavailable("the line is not running on this node"))
}

/// The customer behind a number, unless they are on a call.
fn free_customer(exchange: &Exchange, line: &Line, number: &str) -> Result<CustomerId, NotStarted> {
    let customer = line.config.settings.customer(line.account.tenant, number);
    if exchange.is_on_call(line.account.tenant, customer) { Err(NotStarted::AddressBusy) } else { Ok(customer) }
}

async fn place(exchange: Arc<Exchange>, line: Arc<Line>, attempt: OutboundAttempt) -> Result<Dispatched, NotStarted> {
    let log = Log::new(&exchange, line.account.tenant, line.account.account, attempt.conversation);
    let slot = exchange.reserve(&line, attempt.conversation).ok_or(FULL)?;
    let (number, name) = (attempt.address.clone(), attempt.attributes.get("name").cloned().unwrap_or_default());
    let script = Script::check(&line, attempt)?;
    // Nobody is called before there is something to say to them.
    let clips = tokio::time::timeout(SYNTHESIS_MAX, script.clips(&line));
    let needs_agents = matches!(script.mode, Mode::Progressive | Mode::Predictive);
    let has_agents = async { !needs_agents || standby::connect_agents(&exchange, &log).await };
    let (clips, has_agents) = tokio::join!(clips, has_agents);
    let clips = clips.map_err(|_| unavailable("the speech service is too slow"))??;
    if !has_agents {
        return Err(FULL);
    }
    let has_waited =
        needs_agents || script.mode == Mode::Ai || script.settings.audio().any(|(_, audio)| matches!(audio, Audio::Text(_)));
    if has_waited && log.is_listed(&line, &number).await.map_err(|_| unavailable("the do-not-call list cannot be read"))? {
        return Err(NotStarted::OptedOut);
    }
    let seat = match script.mode {
        Mode::Preview => previewing_agent(&log).await.ok_or_else(|| unavailable("the agent no longer has this preview"))?,
        _ => SeatId::NONE,
    };
    free_customer(&exchange, &line, &number)?;
    let origin = Origin::Campaign(Box::new(Campaign::new(script, clips)), seat);
    // The INVITE leaves only after a successful opening.
    let opened = call::open(Opening::new(slot, origin, number, name.replace(char::is_control, " "))).await;
    opened.map(|()| Dispatched::Calling).map_err(|_| unavailable("the call could not be logged"))
}

async fn previewing_agent(log: &Log) -> Option<SeatId> {
    log.host.ports.ingress.catch_up(log.tenant).await.ok()?;
    Some(log.view(0).await.ok()?.owner()?.seat)
}
