//! Call records: one for the customer's leg, and one for each leg to an outside number.

use super::caller::Stage;
use super::connection::{Connection, Progress};
use super::{Call, Step};
use std::time::Duration;
use tidegate_media::LegId;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::InboundAct;
use tidegate_model::internal::CallRecord;

fn ms(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

impl Call {
    pub(super) fn measure_times(&mut self) {
        if let Some(customer) = &mut self.customer {
            customer.talk.set_running(self.stage == Stage::Forwarded || (self.audio.is_bridged && !self.audio.is_held));
            customer.hold.set_running(self.audio.is_held);
        }
        if let Some(outside) = self.outside.as_mut().filter(|outside| outside.connection.is_answered()) {
            outside.connection.talk.set_running(!outside.is_held);
            outside.connection.hold.set_running(outside.is_held);
        }
    }

    /// Hangs up. The leg must still be in the room, which has its statistics.
    pub(super) async fn close(&self, leg: LegId, connection: Connection, cause: &str) -> CallRecord {
        let known = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let (summary, duration, audio) = (connection.summary(), connection.began.elapsed(), self.room.statistics(leg).await);
        let received = audio.filter(|audio| audio.packets_received() > 0);
        CallRecord {
            direction: connection.direction,
            account: self.line.account.account.0,
            from: known(&connection.from),
            to: known(&connection.to),
            trunk: connection.trunk().map(|trunk| trunk.name.clone()),
            call_id: known(&summary.call_id),
            cause: cause.to_owned(),
            sip_status: summary.status,
            duration_ms: ms(duration),
            ring_ms: Some(ms(if let Progress::Answered(at) = connection.progress { at - connection.began } else { duration })),
            talk_ms: Some(ms(connection.talk.elapsed())),
            hold_ms: Some(ms(connection.hold.elapsed())),
            codec: audio.map(|audio| audio.codec().name().to_owned()),
            packets_received: audio.map(|audio| audio.packets_received()),
            packets_lost: received.map(|audio| audio.packets_lost()),
            jitter_us: received.and_then(|audio| audio.jitter().as_micros().try_into().ok()),
        }
    }

    pub(super) async fn log_record(&self, record: &CallRecord) -> Step {
        if self.log.takes_call_details().await? {
            let body = serde_json::to_vec(record).unwrap_or_default();
            self.log.inbound(InboundAct::Annotate { kind: Annotation::CallRecord, body: &body }).await?;
        }
        Ok(())
    }
}
