//! Completes a forecast's description of each queue's work: first from a node's policy and people, then from the planner's own entries.

use super::shared::{Volumes, channel_of, on_channel};
use super::{Forecast, Targets};
use crate::centre::{ActivePolicy, Person, Queue};
use crate::context::Context;
use crate::error::{Error, Result, text};
use serde::{Deserialize, Serialize};
use tidegate_exchange::Channel;
use tidegate_plan::staff::CONCURRENCY_MAX;
use tidegate_plan::{DEADLINE_MIN_S, Work};
use utoipa::ToSchema;

const QUEUES_MAX: usize = 200;
const WEEK_S: f64 = 7.0 * 86_400.0;

/// One queue's work. Among the targets, each value that is given replaces what the history and the policy say.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceQueueWork)]
pub(crate) struct QueueWork {
    name: String,
    /// `voice`, `chat` or `email`.
    channel: Option<String>,
    /// Chats that an agent handles at once.
    concurrency: Option<u16>,
    service_level: Option<f64>,
    /// The threshold, or the deadline of mail.
    within_s: Option<f64>,
    patience_s: Option<f64>,
    /// Mail that is waiting at the start.
    backlog: Option<f64>,
}

/// One queue's work in a response, which may gain fields. They mean the same as in a request.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceShownQueueWork)]
pub(super) struct ShownWork {
    name: String,
    channel: Option<String>,
    concurrency: Option<u16>,
    service_level: Option<f64>,
    within_s: Option<f64>,
    patience_s: Option<f64>,
    backlog: Option<f64>,
}

impl From<QueueWork> for ShownWork {
    fn from(QueueWork { name, channel, concurrency, service_level, within_s, patience_s, backlog }: QueueWork) -> Self {
        Self { name, channel, concurrency, service_level, within_s, patience_s, backlog }
    }
}

impl QueueWork {
    /// What is known of a forecast's queue.
    pub(super) fn of(queue: &Volumes) -> Self {
        let Work { can_wait, chats_at_once, target_share, target_within_s, patience_s, backlog, .. } = queue.work;
        let implied = if can_wait { Some(Channel::Mail) } else { chats_at_once.filter(|chats| *chats > 1).map(|_| Channel::Chat) };
        Self {
            name: queue.name.clone(),
            channel: implied.or(channel_of(&queue.name, &queue.channel)).map(|kind| super::shared::channel_name(kind).to_owned()),
            concurrency: chats_at_once,
            service_level: target_share,
            within_s: if can_wait { Some(queue.work.target(0.0, 0.0).1) } else { target_within_s },
            patience_s,
            backlog,
        }
    }

    pub(super) fn check(all: &[Self]) -> Result<()> {
        if all.len() > QUEUES_MAX {
            return Err(Error::invalid("/queues", text!("At most {QUEUES_MAX} queues", "最多 {QUEUES_MAX} 个技能组")));
        }
        for (at, own) in all.iter().enumerate() {
            let invalid = |field: &str, text| Err(Error::invalid(format!("/queues/{at}/{field}"), text));
            if own.name.len() > 400 || own.channel.as_ref().is_some_and(|name| !["voice", "chat", "email"].contains(&name.as_str()))
            {
                return invalid("channel", text!("Choose voice, chat or email", "请选择 voice、chat 或 email"));
            }
            let soonest_s = if own.channel.as_deref() == Some("email") { DEADLINE_MIN_S } else { 1.0 };
            let ranges = [
                ("concurrency", own.concurrency.map(f64::from), 1.0, f64::from(CONCURRENCY_MAX)),
                ("service_level", own.service_level, 0.01, 0.999),
                ("within_s", own.within_s, soonest_s, WEEK_S),
                ("patience_s", own.patience_s, 1.0, 86_400.0),
                ("backlog", own.backlog, 0.0, 1e6),
            ];
            let is_outside =
                |(_, value, least, most): &(&str, Option<f64>, f64, f64)| value.is_some_and(|x| !(*least..=*most).contains(&x));
            if let Some((field, _, least, most)) = ranges.into_iter().find(is_outside) {
                let name = &own.name;
                return invalid(
                    field,
                    text!("“{name}”: give a value from {least} to {most}", "“{name}”：取值应在 {least} 到 {most} 之间"),
                );
            }
        }
        Ok(())
    }

    fn apply(&self, queue: &mut Volumes) {
        let work = &mut queue.work;
        if let Some(channel) = self.channel.as_ref().filter(|channel| Self::contradicts(channel, work)) {
            *work = Work { patience_s: work.patience_s, ..Work::default() };
            queue.channel.clone_from(channel);
        }
        queue.channel = self.channel.clone().unwrap_or_else(|| queue.channel.clone());
        work.chats_at_once = self.concurrency.or(work.chats_at_once);
        work.target_share = self.service_level.or(work.target_share);
        work.target_within_s = self.within_s.or(work.target_within_s);
        work.patience_s = self.patience_s.or(work.patience_s);
        work.backlog = self.backlog.or(work.backlog);
        queue.work = on_channel(std::mem::take(work), channel_of(&queue.name, &queue.channel));
    }

    /// Whether this channel contradicts what was known of the work.
    fn contradicts(channel: &str, work: &Work) -> bool {
        (channel == "email") != work.can_wait || channel == "chat" && work.chats_at_once == Some(1)
    }
}

impl Forecast {
    /// Adds what a node's policy and people say.
    pub(super) fn describe_by_policy(&mut self, cx: &Context) -> Result<()> {
        add_policy(cx, self.queues.iter_mut().map(|queue| (queue.name.as_str(), queue.channel.as_str(), &mut queue.work)))
    }

    /// The share of the work, of one queue or of all, whose agents' pauses are simulated.
    pub(crate) fn paused_share(&self, only: Option<&str>) -> f64 {
        let queues = || self.queues.iter().filter(|queue| only.is_none_or(|name| name == queue.name));
        let work_s = |queue: &Volumes| {
            let cells = queue.offered.iter().flatten().zip(queue.aht_s.iter().flatten());
            cells.map(|(offered, aht_s)| offered * aht_s.unwrap_or(0.0)).sum::<f64>()
        };
        let paused = queues().filter(|queue| queue.work.paused_agents(None).is_some_and(|agents| agents.pauses.is_some()));
        paused.map(work_s).sum::<f64>() / queues().map(work_s).sum::<f64>().max(1.0)
    }

    /// Adds the planner's entries, and returns the targets that are left. A general value replaces the history's but not an
    /// entry's, so beside an entry it moves into the other queues' work.
    pub(crate) fn describe(&mut self, targets: &Targets) -> Targets {
        let left = targets.beside_entries();
        for queue in &mut self.queues {
            let work = &mut queue.work;
            work.patience_s = targets.patience_s.filter(|_| left.patience_s.is_none()).or(work.patience_s);
            if targets.concurrency != left.concurrency {
                work.chats_at_once = Some(work.concurrency(targets.concurrency));
            }
            if let Some(entry) = targets.queues.iter().find(|entry| entry.name == queue.name) {
                entry.apply(queue);
            }
        }
        left
    }
}

impl Targets {
    /// Without the general values that some queue's entry replaces.
    pub(crate) fn beside_entries(&self) -> Self {
        Self {
            patience_s: self.patience_s.filter(|_| self.queues.iter().all(|entry| entry.patience_s.is_none())),
            concurrency: self.concurrency.filter(|_| self.queues.iter().all(|entry| entry.concurrency.is_none())),
            ..self.clone()
        }
    }
}

/// Adds what a node's policy and people say to the work of these series, each with its name and channel.
pub(super) fn add_policy<'a>(cx: &Context, series: impl Iterator<Item = (&'a str, &'a str, &'a mut Work)>) -> Result<()> {
    let Some((centre, active)) = cx.centre.as_ref().and_then(|centre| Some((centre, centre.policy().ok()?))) else {
        return Ok(());
    };
    let people = centre.people()?;
    for (name, channel, work) in series {
        if let Some(queue) = active.queue_of(name, channel) {
            by_policy(work, channel_of(name, channel), queue, &active, &people);
        }
    }
    Ok(())
}

fn by_policy(work: &mut Work, channel: Option<Channel>, queue: &Queue, active: &ActivePolicy, people: &[Person]) {
    let within_ms = queue.mail_within_ms.filter(|_| channel == Some(Channel::Mail)).unwrap_or(queue.within_ms);
    let within_s = within_ms as f64 / 1e3;
    if within_s >= DEADLINE_MIN_S && channel != Some(Channel::Voice) {
        work.can_wait = true;
        work.target_within_s = Some(within_s.min(WEEK_S));
        work.target_share = Some(f64::from(queue.percent.clamp(1, 99)) / 100.0);
    } else if channel != Some(Channel::Voice) && !work.can_wait {
        let mut at_once: Vec<u16> =
            people.iter().filter_map(|person| active.at_once(queue, &person.skills, person.units)).collect();
        at_once.sort_unstable();
        work.chats_at_once = at_once.get(at_once.len() / 2).map(|chats| (*chats).min(CONCURRENCY_MAX)).or(work.chats_at_once);
    }
}
