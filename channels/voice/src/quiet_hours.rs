//! Puts off a waiting callback while it is night at its number.

use crate::exchange::{Exchange, Key};
use crate::log::Log;
use crate::sweep::last_call;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tidegate_channels::internal::night_left;
use tidegate_model::call::CallView;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::PortError;
use tidegate_model::{Millis, TenantId, Timestamp};

/// The ages at which a callback is put off. A customer who has just asked is awake, and a queue may be open only in their night.
const AGES: Range<Duration> = Duration::from_hours(1)..Duration::from_hours(7 * 24);
const CHECK_EVERY: Duration = Duration::from_mins(1);

/// When each callback is to be checked again.
#[derive(Default)]
pub(crate) struct QuietHours(BTreeMap<Key, SystemTime>);

impl QuietHours {
    pub(crate) async fn keep(&mut self, exchange: &Exchange, tenant: TenantId, views: &[CallView]) -> Result<(), PortError> {
        let now = SystemTime::now();
        self.0.retain(|_, next| *next > now);
        for view in views.iter().filter(|view| view.is_callback && view.node.is_none() && view.owner().is_none()) {
            let key = (tenant, view.conversation);
            if !self.0.contains_key(&key) {
                self.0.insert(key, now + CHECK_EVERY);
                if let Some(left) = put_off(&Log::new(exchange, tenant, view.account, view.conversation), now).await? {
                    self.0.insert(key, now + left);
                }
            }
        }
        Ok(())
    }
}

async fn put_off(log: &Log, now: SystemTime) -> Result<Option<Duration>, PortError> {
    let time = |at: Timestamp| UNIX_EPOCH + Duration::from_millis(at.0);
    let (number, _) = last_call(log).await?;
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
