//! A [`Run`]: one running campaign. It picks the rows that the rules permit now, logs their attempts and starts them.

use super::addresses::{History, Known};
use super::agenda::Agenda;
use super::launch::{Launch, end, new_conversation};
use super::results::{Batch, RowKey};
use super::status::{Idle, Reason};
use super::tenant::{Tenant, busy, number};
use super::throttle::Throttle;
use super::unread::has_waiting_reply;
use crate::address::Channel;
use crate::data::{Campaign, Data};
use crate::error::Result;
use crate::row::{self, Outcome, Row};
use crate::rules::Effective;
use crate::schedule::{Next, next};
use crate::settings;
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, OnceLock};
use tidegate_channels::NotStarted;
use tidegate_model::campaign::{AttemptAct, AttemptKey, AttemptResult, CampaignView, Mode, Pacing};
use tidegate_model::output::{self, Refusal};
use tidegate_model::{ConversationId, Millis, QueueName};
use tidegate_services::{SEND_WITHIN, wall_ms};

/// Rows that one turn looks at.
const LOOKS_MAX: usize = 256;
const MESSAGES_AT_ONCE: u32 = 16;
/// Before a row is looked at again whose address is in use, or for which no agent could be reserved.
const AGAIN_MS: u64 = 1_000;

/// Between two looks at rows that wait behind a reply, so that many of them do not hold up the rest.
const REPLY_LOOK_MS: u64 = 50;
const BOUNCED: &str = "An earlier message to this address has bounced.";

pub(super) struct Run {
    pub(super) revision: u64,
    pub(super) rules: Effective,
    pub(super) pacing: Pacing,
    pub(super) agenda: Agenda,
    pub(super) throttle: Arc<Mutex<Throttle>>,
    /// None while it has more to do at once.
    pub(super) idle: Option<Idle>,
    /// The turn in which it last began an attempt.
    pub(super) turn: u64,
    reserves_from_ms: u64,
    reply_look_at_ms: u64,
}

/// What the campaigns of a tenant share.
#[derive(Default)]
pub(super) struct Ledger {
    pub(super) history: History,
    /// Each campaign's next serial number. Counted here, so that the log refuses this runner once another has begun an attempt.
    pub(super) serials: BTreeMap<u32, u64>,
    /// A row stays in use until this runner itself has stored its result.
    pub(super) in_use: BTreeMap<RowKey, InUse>,
    addresses_in_use: HashSet<String>,
    /// What to store next.
    pub(super) batch: Batch,
}

#[derive(Default)]
pub(super) struct InUse {
    /// The attempt whose end is awaited.
    pub(super) awaited: Option<ConversationId>,
    pub(super) detail: Arc<OnceLock<String>>,
    address: Option<String>,
}

impl Ledger {
    pub(super) fn take(&mut self, key: AttemptKey, conversation: ConversationId, address: Option<String>) {
        self.addresses_in_use.extend(address.clone());
        self.in_use.insert((number(key.campaign), key.row), InUse { awaited: Some(conversation), address, ..InUse::default() });
    }

    pub(super) fn free(&mut self, row: RowKey) {
        if let Some(address) = self.in_use.remove(&row).and_then(|used| used.address) {
            self.addresses_in_use.remove(&address);
        }
    }

    fn conclude(&mut self, row: RowKey, attempt: Option<row::Attempt>) {
        self.in_use.insert(row, InUse::default());
        self.batch.rows.insert(row, attempt);
    }

    pub(super) fn rows_in_use(&self, campaign: u32) -> impl Iterator<Item = u32> {
        self.in_use.range((campaign, 0)..=(campaign, u32::MAX)).map(|((_, row), _)| *row)
    }
}

impl Run {
    pub(super) fn new(campaign: &Campaign) -> Self {
        let (settings, mut agenda) = (&campaign.settings, Agenda::default());
        let rules = campaign.rules();
        campaign.rows().for_each(|row| agenda.put(row));
        let calls = Pacing {
            mode: match settings.mode {
                settings::Mode::Preview => Mode::Preview,
                settings::Mode::Progressive => Mode::Progressive,
                settings::Mode::Predictive => Mode::Predictive,
                settings::Mode::Ai | settings::Mode::Message => Mode::Agentless,
            },
            is_running: true,
            queue: settings.queue.as_deref().map_or(QueueName::NONE, QueueName::of),
            abandon_cap_ppm: (rules.abandon_cap_percent * 10_000.0).round() as u32,
            ring: Millis(u64::from(rules.ring_s) * 1_000),
            ..Pacing::default()
        };
        let messages =
            Pacing { mode: Mode::Message, concurrent_max: MESSAGES_AT_ONCE, ring: Millis(SEND_WITHIN.as_millis() as u64), ..calls };
        let pacing = if settings.channel == Channel::Voice { calls } else { messages };
        Self {
            revision: campaign.revision,
            rules,
            pacing,
            agenda,
            throttle: Arc::default(),
            idle: None,
            turn: 0,
            reserves_from_ms: 0,
            reply_look_at_ms: 0,
        }
    }

    fn known<'a>(&'a self, data: &'a Data, history: &'a History) -> Known<'a> {
        Known { data, history, rules: &self.rules, is_agentless: self.pacing.mode == Mode::Agentless }
    }

    /// What the rules say of a row by the newest data. None if the campaign or the row is no longer what it was.
    pub(super) fn recheck(&self, tenant: &Tenant, ledger: &Ledger, key: AttemptKey) -> Option<Next> {
        let data = tenant.parts.store.cached(tenant.id)?;
        let campaign = data.campaign(number(key.campaign)).ok().filter(|now| tenant.runs(now) && now.revision == self.revision)?;
        let row = campaign.row(key.row).filter(|row| row.is_pending())?;
        Some(next(&self.rules, row, wall_ms(), &self.known(&data, &ledger.history)))
    }

    /// Begins up to `most` attempts, and says whether it logged anything. After an error the ledger must be read again.
    pub(super) async fn dial(
        &mut self,
        tenant: &Tenant,
        ledger: &mut Ledger,
        data: &Data,
        view: &CampaignView,
        most: usize,
    ) -> Result<bool> {
        let (campaign, mut picked) = (data.campaign(number(view.id))?, Vec::new());
        self.idle = None;
        for _ in 0..LOOKS_MAX {
            let (row, address, reserves_agent) = match self.look(ledger, data, campaign, view.wanted as usize > picked.len()) {
                Ok(Some(due)) if picked.len() < most => due,
                Ok(None) => continue,
                other => {
                    self.idle = other.err();
                    break;
                }
            };
            let (serial, attempt) = (view.serial + picked.len() as u64, row.attempts.len() as u16 + 1);
            let key = AttemptKey { campaign: view.id, serial, row: row.number, attempt, address };
            let to = &row.addresses[usize::from(address)];
            let channel = campaign.settings.channel;
            if channel == Channel::Email && data.is_suppressed(to) {
                ledger.conclude((campaign.id, row.number), refused(key, NotStarted::Invalid(BOUNCED.to_owned())));
                continue;
            }
            // A conversation that cannot be read holds only its own customer's row.
            if channel != Channel::Voice && has_waiting_reply(tenant, channel.customer_at(tenant.id, to)).await.unwrap_or(true) {
                self.reply_look_at_ms = (self.reply_look_at_ms + REPLY_LOOK_MS).max(wall_ms() + AGAIN_MS);
                self.agenda.defer(row, self.reply_look_at_ms, Reason::AddressBusy);
                continue;
            }
            match Launch::prepare(tenant, (&campaign.settings, &self.rules), row, key, new_conversation()?).await {
                Ok(launch) => {
                    self.throttle.lock().take(self.rules.attempts_per_minute, wall_ms());
                    ledger.take(key, launch.thread.conversation, Some(launch.attempt.address.clone()));
                    picked.push((launch, reserves_agent));
                }
                Err(NotStarted::AddressBusy) => self.agenda.defer(row, wall_ms() + AGAIN_MS, Reason::AddressBusy),
                Err(why) => {
                    self.throttle.lock().not_started(&why, false, wall_ms());
                    if let Some(attempt) = refused(key, why) {
                        ledger.conclude((campaign.id, row.number), Some(attempt));
                    }
                }
            }
        }
        if picked.is_empty() {
            return Ok(false);
        }
        tenant.confirm_lead().await?;
        self.begin(tenant, ledger, campaign, picked).await.map(|()| true)
    }

    /// Looks at the first row. Gives it, its address and whether it needs an agent of its own; or nothing if it was put aside.
    fn look<'a>(
        &mut self,
        ledger: &mut Ledger,
        data: &Data,
        campaign: &'a Campaign,
        is_wanted: bool,
    ) -> Result<Option<(&'a Row, u8, bool)>, Idle> {
        let now = wall_ms();
        let Some(first) = self.agenda.first(now) else {
            let outage = self.throttle.lock().check(now).err().filter(|idle| idle.reason == Reason::ChannelUnavailable);
            let empty = if campaign.settings.is_continuous() { Reason::WaitingForRows } else { Reason::Finishing };
            return Err(outage.or_else(|| self.agenda.wait()).unwrap_or(empty.idle()));
        };
        let Some(row) = campaign.row(first).filter(|_| !ledger.in_use.contains_key(&(campaign.id, first))) else {
            self.agenda.remove(first);
            return Ok(None);
        };
        let known = self.known(data, &ledger.history);
        match next(&self.rules, row, now, &known) {
            Next::Finish(_) => ledger.conclude((campaign.id, first), None),
            Next::Attempt { at, wait: Some(wait), .. } => self.agenda.defer(row, at, wait.into()),
            Next::Attempt { address: index, .. } => {
                let address = &row.addresses[usize::from(index)];
                let reserves_agent = self.pacing.mode == Mode::Predictive && known.needs_agent_until(address) > now;
                if ledger.addresses_in_use.contains(address) {
                    self.agenda.defer(row, now + AGAIN_MS, Reason::AddressBusy);
                } else if reserves_agent && now < self.reserves_from_ms {
                    self.agenda.defer(row, self.reserves_from_ms, Reason::NoAgents);
                } else {
                    self.throttle.lock().check(now)?;
                    return if is_wanted { Ok(Some((row, index, reserves_agent))) } else { Err(unwanted(campaign).idle()) };
                }
            }
        }
        Ok(None)
    }

    /// The attempts share one write to the log. When one is refused, the serial numbers of those behind it are wrong too.
    async fn begin(
        &mut self,
        tenant: &Tenant,
        ledger: &mut Ledger,
        campaign: &Campaign,
        picked: Vec<(Launch, bool)>,
    ) -> Result<()> {
        let (is_preview, mut steps, mut certainty) = (self.pacing.mode == Mode::Preview, Vec::new(), Ok(()));
        for (launch, reserves_agent) in &picked {
            let act = AttemptAct::Begin { key: launch.key, node: tenant.me(), reserves_agent: *reserves_agent };
            steps.push(tenant.step(launch.thread, "begin", act, if is_preview { &launch.attempt.task_data } else { "" }));
        }
        for (outcome, (launch, reserves_agent)) in join_all(steps).await.into_iter().zip(picked) {
            let (key, serial, now) = (launch.key, ledger.serials.entry(campaign.id).or_default(), wall_ms());
            match outcome {
                Ok(output::Outcome::Done { .. }) if key.serial == *serial => {
                    *serial += 1;
                    tenant.process.metrics.attempts.add(1_u8);
                    if !is_preview {
                        self.start(tenant, ledger, launch);
                    }
                    continue;
                }
                // A repeated input may be refused although its first copy was taken.
                Ok(output::Outcome::Refused(Refusal::Changed)) if tenant.node().cluster().is_some() => {
                    tokio::spawn(end(tenant.clone(), launch.thread, AttemptResult::Cancelled));
                }
                Ok(output::Outcome::Refused(Refusal::Changed)) => {}
                Ok(output::Outcome::Refused(Refusal::Unfit)) if reserves_agent => self.reserves_from_ms = now + AGAIN_MS,
                Ok(output::Outcome::Refused(Refusal::Unfit)) => self.throttle.lock().pause(unwanted(campaign).until(now + 20)),
                Ok(output::Outcome::Refused(why)) => {
                    self.throttle.lock().pause(Reason::Unavailable.until(now + AGAIN_MS).because(why.slug()))
                }
                // It may be in the log, but nobody will dial it.
                _ => {
                    tokio::spawn(end(tenant.clone(), launch.thread, AttemptResult::Cancelled));
                    certainty = Err(busy("an attempt was not confirmed"));
                }
            }
            ledger.free((campaign.id, key.row));
            campaign.row(key.row).into_iter().for_each(|row| self.agenda.put(row));
        }
        certainty
    }

    /// Starts a logged attempt, unless a rule has come to forbid it while it was logged.
    pub(super) fn start(&self, tenant: &Tenant, ledger: &Ledger, launch: Launch) {
        let key = launch.key;
        if !permits(self.recheck(tenant, ledger, key), key) {
            tokio::spawn(end(tenant.clone(), launch.thread, AttemptResult::Cancelled));
            return;
        }
        let detail = ledger.in_use.get(&(number(key.campaign), key.row)).map(|used| Arc::clone(&used.detail));
        let throttle = Arc::clone(&self.throttle);
        tokio::spawn(launch.start(tenant.clone(), move |why| {
            throttle.lock().not_started(why, true, wall_ms());
            if let (NotStarted::Invalid(cause), Some(detail)) = (why, detail) {
                detail.get_or_init(|| cause.clone());
            }
        }));
    }
}

pub(super) fn permits(next: Option<Next>, key: AttemptKey) -> bool {
    matches!(next, Some(Next::Attempt { address, wait: None, .. }) if address == key.address)
}

fn unwanted(campaign: &Campaign) -> Reason {
    if campaign.settings.needs_agents() { Reason::NoAgents } else { Reason::RateLimit }
}

/// The record of an attempt that its channel will never take.
fn refused(key: AttemptKey, why: NotStarted) -> Option<row::Attempt> {
    let (result, detail) = match why {
        NotStarted::Invalid(cause) => (Outcome::Invalid, Some(cause)),
        NotStarted::OptedOut => (Outcome::OptedOut, None),
        NotStarted::Limited(_) | NotStarted::Unavailable(_) | NotStarted::AddressBusy => return None,
    };
    let (number, address, now) = (key.attempt.into(), key.address, wall_ms());
    Some(row::Attempt {
        number,
        address,
        started_at: now,
        ended_at: now,
        result,
        conversation: None,
        agent: None,
        disposition: None,
        detail,
    })
}
