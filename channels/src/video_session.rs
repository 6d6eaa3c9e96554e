//! A video [`Session`], and the annotations that it is read from: each [`Event`], and the parts of both sides' SDP.

use serde::{Deserialize, Serialize};
use serde_json::json;
use tidegate_model::annotation::Annotation;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{OfferId, SeatId};

/// Leaves room in a body for the [`Part`] before the text.
const PART_BYTES: usize = BODY_BYTES_MAX - 96;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Side {
    Customer,
    Agent,
}

/// Why a session ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Cause {
    Stopped,
    Unanswered,
    Lost,
    Reassigned,
    Closed,
    Call,
    Disabled,
}

/// `client` is the page that takes part for its side. `video` is the number of the request's item, and `count` that of the contact's
/// requests so far.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub(crate) enum Event {
    Requested { by: Side, client: String, seat: u64, offer: u64, count: u32 },
    Accepted { by: Side, client: String, video: u32 },
    Declined { by: Side, video: u32 },
    Ended { by: Side, why: Cause, video: u32 },
}

/// What an item's frame says of an [`Event`].
#[derive(Serialize, Deserialize)]
pub(crate) struct EventFrame {
    event: String,
    by: Side,
    #[serde(skip_serializing_if = "Option::is_none")]
    video: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<Cause>,
}

/// The first line of a `VideoSignal`.
#[derive(Serialize, Deserialize)]
struct Part {
    video: u32,
    by: Side,
    index: usize,
    is_last: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    Requested,
    Active,
    Ended,
}

#[derive(Default)]
pub(crate) struct Party {
    pub(crate) client: Option<String>,
    parts: Vec<String>,
    is_complete: bool,
}

pub(crate) struct Session {
    pub(crate) video: u32,
    pub(crate) requester: Side,
    /// The agent, and the assignment for which the customer's consent holds.
    pub(crate) seat: SeatId,
    pub(crate) offer: OfferId,
    pub(crate) count: u32,
    pub(crate) stage: Stage,
    pub(crate) has_met_call: bool,
    parties: [Party; 2],
}

impl Side {
    pub(crate) fn other(self) -> Self {
        if self == Self::Agent { Self::Customer } else { Self::Agent }
    }
}

impl Event {
    pub(crate) fn read(item: &TranscriptItem) -> Option<Self> {
        let is_event = matches!(item.item, Item::Annotated { kind: Annotation::Video | Annotation::VideoStarted });
        is_event.then(|| serde_json::from_slice(&item.body).ok())?
    }

    pub(crate) fn kind(&self) -> Annotation {
        if matches!(self, Self::Accepted { .. }) { Annotation::VideoStarted } else { Annotation::Video }
    }

    pub(crate) fn body(&self) -> String {
        let (mut body, (en, zh)) = (json!(self), self.summary());
        body["summary"] = json!({ "en": en, "zh": zh });
        body.to_string()
    }

    /// What staff read and search in the history.
    fn summary(&self) -> (&'static str, &'static str) {
        match self {
            Self::Requested { by: Side::Agent, .. } => ("The agent asked for video or screen sharing", "坐席请求视频或屏幕共享"),
            Self::Requested { .. } => {
                ("The customer asked for and consented to video or screen sharing", "客户请求并同意视频或屏幕共享")
            }
            Self::Accepted { by: Side::Agent, .. } => ("The agent accepted the video request", "坐席接受了视频请求"),
            Self::Accepted { .. } => ("The customer consented to video or screen sharing", "客户同意视频或屏幕共享"),
            Self::Declined { by: Side::Agent, .. } => ("The agent declined the video request", "坐席拒绝了视频请求"),
            Self::Declined { .. } => ("The customer declined the video request", "客户拒绝了视频请求"),
            Self::Ended { why, by, .. } => match (why, by) {
                (Cause::Stopped, Side::Agent) => ("The agent ended the video", "坐席结束了视频"),
                (Cause::Stopped, Side::Customer) => ("The customer ended the video", "客户结束了视频"),
                (Cause::Unanswered, _) => ("The video request was not answered", "视频请求无人应答"),
                (Cause::Lost, _) => ("Video ended: no connection", "视频已结束：连接中断或无法建立"),
                (Cause::Reassigned, _) => ("Video ended: the agent no longer has the contact", "视频已结束：该坐席不再接待此会话"),
                (Cause::Closed, _) => ("Video ended with the contact", "视频随会话结束"),
                (Cause::Call, _) => ("Video ended: a voice call started", "视频已结束：语音通话开始"),
                (Cause::Disabled, _) => ("Video ended: it was turned off for this inbox", "视频已结束：该收件箱已关闭视频"),
            },
        }
    }
}

impl Party {
    pub(crate) fn sdp(&self) -> Option<String> {
        self.is_complete.then(|| self.parts.concat())
    }
}

impl Session {
    /// The last session among these items.
    pub(crate) fn read(items: &[TranscriptItem]) -> Option<Self> {
        let mut last: Option<Self> = None;
        for item in items {
            match (Event::read(item), &mut last) {
                (Some(Event::Requested { by, client, seat, offer, count }), _) => {
                    let (seat, offer, stage, mut parties) =
                        (SeatId(seat), OfferId(offer), Stage::Requested, <[Party; 2]>::default());
                    parties[by as usize].client = Some(client);
                    last = Some(Self { video: item.n, requester: by, seat, offer, count, stage, has_met_call: false, parties });
                }
                (Some(event), Some(session)) => session.apply(event),
                (None, Some(session)) => match item.item {
                    Item::Began { .. } => session.count = 0,
                    Item::Call { event, .. } if event.starts() => session.has_met_call = true,
                    Item::Annotated { kind: Annotation::VideoSignal } => session.add_part(&String::from_utf8_lossy(&item.body)),
                    _ => {}
                },
                (_, None) => {}
            }
        }
        last
    }

    pub(crate) fn party(&self, side: Side) -> &Party {
        &self.parties[side as usize]
    }

    /// The bodies that hold one side's SDP, which is ASCII.
    pub(crate) fn signal_bodies(&self, by: Side, sdp: &str) -> Vec<String> {
        let body = |(index, text): (usize, &[u8])| {
            let part = Part { video: self.video, by, index, is_last: (index + 1) * PART_BYTES >= sdp.len() };
            format!("{}\n{}", json!(part), String::from_utf8_lossy(text))
        };
        sdp.as_bytes().chunks(PART_BYTES).enumerate().map(body).collect()
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Accepted { by, client, video } if video == self.video && self.stage == Stage::Requested => {
                self.stage = Stage::Active;
                self.parties[by as usize].client = Some(client);
            }
            Event::Declined { video, .. } | Event::Ended { video, .. } if video == self.video => self.stage = Stage::Ended,
            _ => {}
        }
    }

    fn add_part(&mut self, body: &str) {
        let Some((head, text)) = body.split_once('\n') else { return };
        let Ok(Part { video, by, index, is_last }) = serde_json::from_str(head) else { return };
        let party = &mut self.parties[by as usize];
        if video == self.video && index == party.parts.len() && !party.is_complete {
            party.parts.push(text.to_owned());
            party.is_complete = is_last;
        }
    }
}
