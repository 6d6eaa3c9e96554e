//! Puts off a waiting callback while it is night at its number.

use crate::exchange::{Exchange, Key};
use crate::line::Line;
use crate::log::Log;
use crate::sweep::last_call;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tidegate_channels::night_left;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::PortError;
use tidegate_model::{Millis, TenantId, Timestamp};
use tokio::time::Instant;

/// The ages at which a callback is put off. A customer who has just asked is awake, and a queue may be open only in their night.
const AGES: Range<Duration> = Duration::from_hours(1)..Duration::from_hours(7 * 24);
const CHECK_EVERY: Duration = Duration::from_mins(1);

#[derive(Default)]
pub(crate) struct QuietHours {
    checked: BTreeMap<TenantId, Instant>,
    /// Until when each callback was put off.
    resting: BTreeMap<Key, SystemTime>,
}

impl QuietHours {
    /// Call it often, on the tenant's leader.
    pub(crate) async fn keep(&mut self, exchange: &Exchange, tenant: TenantId) -> Result<(), PortError> {
        if self.checked.get(&tenant).is_some_and(|at| at.elapsed() < CHECK_EVERY) {
            return Ok(());
        }
        let now = SystemTime::now();
        self.checked.retain(|_, at| at.elapsed() < CHECK_EVERY);
        self.resting.retain(|_, until| *until > now);
        for view in exchange.node.waiting_callbacks(tenant).await? {
            let key = (tenant, view.conversation);
            if let Some(line) =
                exchange.line(tenant, view.account).filter(|_| view.node.is_none() && !self.resting.contains_key(&key))
            {
                let left = put_off(&Log::new(exchange, tenant, view.account, view.conversation), &line, now).await?;
                self.resting.extend(left.map(|left| (key, now + left)));
            }
        }
        self.checked.insert(tenant, Instant::now());
        Ok(())
    }
}

async fn put_off(log: &Log, line: &Line, now: SystemTime) -> Result<Option<Duration>, PortError> {
    let time = |at: Timestamp| UNIX_EPOCH + Duration::from_millis(at.0);
    let (number, _) = last_call(log).await?;
    let number = line.config.settings.standard_forms(&number).map_or(number, |[international, _]| international);
    let Some(left) = night_left(&number, now) else { return Ok(None) };
    let items = log.host.transcript(log.tenant, log.conversation, 0).await?;
    let began = items.iter().rfind(|item| matches!(item.item, Item::Began { .. }));
    let age = began.and_then(|began| now.duration_since(time(began.at)).ok());
    let is_later = |item: Item| matches!(item, Item::CallbackAsked { due } if time(due) + CHECK_EVERY >= now + left);
    if age.is_none_or(|age| !AGES.contains(&age)) || items.last().is_some_and(|last| is_later(last.item)) {
        return Ok(None);
    }
    log.inbound(InboundAct::CallBack { after: Millis(left.as_millis() as u64) }).await.map(|_| Some(left))
}
