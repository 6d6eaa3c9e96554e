//! Call records: one for the customer's leg, and one for each leg to an outside number.

use super::caller::{Phase, Stage};
use super::connection::{Connection, Progress};
use super::{CUSTOMER, Call, Step};
use crate::lost::{OpenDialog, OpenLeg, Saver};
use std::time::Duration;
use tidegate_media::LegId;
use tidegate_model::CallRecord;

/// A shorter call costs no write.
const SAVED_AFTER: Duration = Duration::from_millis(500);

fn ms(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

impl Call {
    pub(super) fn measure_times(&mut self) {
        if let Some(customer) = &mut self.customer {
            let needs_no_agent = matches!(self.stage, Stage::Forwarded | Stage::Campaign(Phase::Message | Phase::Survey));
            customer.talk.set_running(needs_no_agent || (self.audio.is_bridged && !self.audio.is_held));
            customer.hold.set_running(self.audio.is_held);
        }
        if let Some(outside) = self.outside.as_mut().filter(|outside| outside.connection.is_answered()) {
            outside.connection.talk.set_running(!outside.is_held);
            outside.connection.hold.set_running(outside.is_held);
        }
    }

    /// Hangs up. The leg must still be in the room, which has its statistics.
    pub(super) async fn close(&self, leg: LegId, connection: Connection, cause: &str) -> CallRecord {
        let (record, audio) = (self.record_so_far(&connection), self.room.statistics(leg).await);
        let received = audio.filter(|audio| audio.packets_received() > 0);
        CallRecord {
            cause: cause.to_owned(),
            codec: audio.map(|audio| audio.codec().name().to_owned()),
            packets_received: audio.map(|audio| audio.packets_received()),
            packets_lost: received.map(|audio| audio.packets_lost()),
            jitter_us: received.and_then(|audio| audio.jitter().as_micros().try_into().ok()),
            ..record
        }
    }

    fn record_so_far(&self, connection: &Connection) -> CallRecord {
        let known = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let (summary, duration) = (connection.summary(), connection.began.elapsed());
        CallRecord {
            direction: connection.direction,
            account: self.line.account.account.0,
            from: known(&connection.from),
            to: known(&connection.to),
            trunk: connection.trunk().map(|trunk| trunk.name.clone()),
            call_id: known(&summary.call_id),
            sip_status: summary.status,
            duration_ms: ms(duration),
            ring_ms: Some(ms(if let Progress::Answered(at) = connection.progress { at - connection.began } else { duration })),
            talk_ms: Some(ms(connection.talk.elapsed())),
            hold_ms: Some(ms(connection.hold.elapsed())),
            ..CallRecord::default()
        }
    }

    /// Saves what the records need if this node dies.
    pub(super) async fn save_open_legs(&mut self) {
        let open = || self.customer.iter().chain(self.outside.iter().map(|outside| &outside.connection));
        if open().any(|own| own.began.elapsed() >= SAVED_AFTER) {
            let leg = |own| OpenLeg {
                record: self.record_so_far(own),
                is_talking: own.talk.is_running(),
                is_held: own.hold.is_running(),
            };
            let legs = open().map(leg).collect();
            let dialogs = self.open_dialogs();
            self.saver.get_or_insert_with(|| Saver::start(self.log.clone())).update(&self.log, legs, dialogs).await;
        }
    }

    fn open_dialogs(&mut self) -> Vec<OpenDialog> {
        let others = self.outside.iter().map(|outside| outside.leg).chain(self.second_call.iter().map(|second| second.leg));
        let legs: Vec<_> = self.parties.iter().map(|party| party.leg).chain(others).chain([CUSTOMER]).collect();
        let mut dialogs = Vec::new();
        for leg in legs {
            let Some(connection) = self.connection(leg) else { continue };
            let trunk = connection.trunk().map(|trunk| trunk.name.clone());
            let saved = connection.line.saved_dialogs(&connection.summary().call_id);
            dialogs.extend(saved.into_iter().map(|dialog| OpenDialog { dialog, trunk: trunk.clone() }));
        }
        dialogs
    }

    pub(super) async fn log_record(&self, record: &CallRecord) -> Step {
        self.log.record(record.clone(), self.is_erased || self.log.is_erased().await).await
    }
}
