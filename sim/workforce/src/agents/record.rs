//! What is stored of agents: their requests, what they have seen, and their calendar addresses.

use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_handler::{Change, Stored, Versioned};
use utoipa::ToSchema;

/// One agent's requests that await an answer.
pub(super) const OPEN_MAX: usize = 20;
/// One agent's stored requests. The oldest finished one makes room for a new one.
pub(super) const KEPT_MAX: usize = 100;
const NOTE_CHARS_MAX: usize = 500;

/// A person, with the name that they had at the time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceParty)]
pub(super) struct Party {
    pub id: PersonId,
    pub name: String,
}

/// A published shift, with the times that it had when the swap was proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceSwapShift)]
pub(super) struct Slot {
    pub id: u32,
    pub start_ms: i64,
    pub end_ms: i64,
}

/// Time off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceLeaveAsked)]
pub(super) struct LeaveAsked {
    pub first: Day,
    pub last: Day,
    /// Whole days cover the shifts that start on them, to their ends.
    pub is_whole_days: bool,
    pub from_ms: i64,
    pub until_ms: i64,
}

/// A shift that goes to a colleague, perhaps for one of theirs in the same week.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceSwap)]
pub(super) struct Swap {
    pub week: Day,
    pub colleague: Party,
    pub gives: Slot,
    pub takes: Option<Slot>,
}

/// What a request asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceRequestSubject)]
pub(super) enum Subject {
    Leave(LeaveAsked),
    Swap(Swap),
}

/// A colleague `declined`, and an approver `rejected` or `revoked`. `expired`: the time passed without a decision. `outdated`: a shift
/// has changed, or a person has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceRequestStatus)]
pub(super) enum Status {
    AwaitsColleague,
    Pending,
    Approved,
    Rejected,
    Declined,
    Withdrawn,
    Revoked,
    Expired,
    Outdated,
}

impl Status {
    pub(super) fn is_open(self) -> bool {
        matches!(self, Self::AwaitsColleague | Self::Pending)
    }
}

/// An approver's last decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceRequestDecided)]
pub(super) struct Decided {
    pub by: String,
    pub at_ms: i64,
    pub note: String,
}

/// A request for leave or a swap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceRequest)]
pub(super) struct AgentRequest {
    pub id: u64,
    pub person: Party,
    pub subject: Subject,
    /// The time zone of its days and times.
    pub zone: String,
    pub note: String,
    pub created_ms: i64,
    pub status: Status,
    pub decided: Option<Decided>,
}

impl Stored for AgentRequest {
    const KIND: &'static str = "request";
    const COUNT_MAX: usize = 4_000;
}

impl AgentRequest {
    pub(super) fn swap(&self) -> Option<&Swap> {
        match &self.subject {
            Subject::Swap(swap) => Some(swap),
            Subject::Leave(_) => None,
        }
    }

    pub(super) fn involves(&self, person: &PersonId) -> bool {
        self.person.id == *person || self.swap().is_some_and(|swap| swap.colleague.id == *person)
    }

    pub(super) fn start_ms(&self) -> i64 {
        match &self.subject {
            Subject::Leave(leave) => leave.from_ms,
            Subject::Swap(swap) => swap.takes.map_or(i64::MAX, |takes| takes.start_ms).min(swap.gives.start_ms),
        }
    }

    /// Leave can be decided until it ends, so that a sick day can be granted. A swap can be decided until one of its shifts starts.
    pub(super) fn deadline_ms(&self) -> i64 {
        match &self.subject {
            Subject::Leave(leave) => leave.until_ms,
            Subject::Swap(_) => self.start_ms(),
        }
    }

    fn is_finished(&self, now_ms: i64) -> bool {
        self.deadline_ms() <= now_ms || !(self.status.is_open() || self.status == Status::Approved)
    }

    /// `ID:PERSON:COLLEAGUE`, so that a desk finds its own requests without reading the others.
    fn key(&self) -> String {
        format!("{:012}:{}:{}", self.id, self.person.id, self.swap().map_or("", |swap| swap.colleague.id.0.as_str()))
    }
}

/// The requests that a person made or was asked about, oldest first.
pub(super) fn requests_of(cx: &Context, person: &PersonId) -> Result<Vec<Versioned<AgentRequest>>> {
    let keys = cx.store.keys::<AgentRequest>()?;
    let own = keys.iter().filter(|key| key.split(':').skip(1).any(|id| id == person.0));
    own.filter_map(|key| cx.store.get(key).transpose()).collect()
}

pub(super) fn no_such_request() -> Error {
    Error::not_found(text!("This request does not exist.", "该申请不存在。"))
}

pub(super) fn find(cx: &Context, id: u64) -> Result<Versioned<AgentRequest>> {
    let prefix = format!("{id:012}:");
    let key = cx.store.keys::<AgentRequest>()?.into_iter().find(|key| key.starts_with(&prefix));
    cx.store.require(&key.ok_or_else(no_such_request)?)
}

/// Stores a new request of the caller's, who has `open` others that await an answer.
pub(super) fn create(cx: &Context, subject: Subject, zone: String, note: &str, open: usize) -> Result<AgentRequest> {
    let (id, note) = (cx.person()?, checked_note(note)?);
    if open >= OPEN_MAX {
        return Err(Error::limit(text!(
            "You have {OPEN_MAX} requests that await an answer. Withdraw one first.",
            "您已有 {OPEN_MAX} 个申请等待处理，请先撤回一个。"
        )));
    }
    let name = cx.centre()?.people()?.into_iter().find(|person| person.id == *id).ok_or_else(Error::forbidden)?.name;
    let mut changes: Vec<Change> = room(cx, id)?.into_iter().collect();
    let request = AgentRequest {
        id: cx.store.next_id(AgentRequest::KIND)?,
        person: Party { id: id.clone(), name },
        status: if matches!(subject, Subject::Swap(_)) { Status::AwaitsColleague } else { Status::Pending },
        subject,
        zone,
        note,
        created_ms: cx.now_ms,
        decided: None,
    };
    changes.push(Change::put(&request.key(), 0, &request)?);
    cx.store.commit(changes)?;
    Ok(request)
}

/// Deletes the oldest finished request, if the person or the tenant has as many as are kept.
fn room(cx: &Context, person: &PersonId) -> Result<Option<Change>> {
    let all = cx.store.keys::<AgentRequest>()?;
    let own: Vec<String> = all.iter().filter(|key| key.split(':').nth(1) == Some(person.0.as_str())).cloned().collect();
    let full = match (own.len() >= KEPT_MAX, all.len() >= AgentRequest::COUNT_MAX) {
        (true, _) => own,
        (_, true) => all,
        _ => return Ok(None),
    };
    for key in &full {
        if let Some(old) = cx.store.get::<AgentRequest>(key)?.filter(|old| old.value.is_finished(cx.now_ms)) {
            return Ok(Some(Change::delete::<AgentRequest>(key, old.revision)));
        }
    }
    let most = full.len();
    Err(Error::limit(text!("At most {most} requests can be open or upcoming.", "待处理和尚未结束的申请最多 {most} 个。")))
}

pub(super) fn checked_note(note: &str) -> Result<String> {
    if note.chars().count() > NOTE_CHARS_MAX || note.chars().any(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t')) {
        let text =
            text!("Write at most {NOTE_CHARS_MAX} characters of plain text.", "最多可填写 {NOTE_CHARS_MAX} 个字符的纯文本。");
        return Err(Error::invalid("/note", text));
    }
    Ok(note.trim().to_owned())
}

/// From one instant to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceMyPeriod)]
pub(super) struct Period {
    pub start_ms: i64,
    pub end_ms: i64,
}

/// The shifts that start on one day, as far as a change must be announced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SeenDay {
    pub shifts: Vec<Period>,
    pub breaks: Vec<Period>,
}

/// A calendar address. Only a hash of its secret is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Subscription {
    pub hash: String,
    pub is_chinese: bool,
    pub created_ms: i64,
}

/// What one agent has confirmed and set up. Its key is their id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Desk {
    pub seen_days: BTreeMap<Day, SeenDay>,
    pub seen_weeks: Vec<Day>,
    pub seen_requests: Vec<(u64, Status)>,
    pub calendar: Option<Subscription>,
}

impl Stored for Desk {
    const KIND: &'static str = "desk";
    const COUNT_MAX: usize = 4_000;
}

/// The changes that delete a person's own requests and record, and put `alias` for their name in their colleagues' requests.
pub(crate) fn erasure(cx: &Context, person: &PersonId, alias: &str) -> Result<Vec<Change>> {
    let mut changes = Vec::from_iter(cx.store.get::<Desk>(&person.0)?.map(|desk| Change::delete::<Desk>(&desk.key, desk.revision)));
    for Versioned { key, revision, mut value } in requests_of(cx, person)? {
        match &mut value.subject {
            Subject::Swap(swap) if value.person.id != *person => {
                alias.clone_into(&mut swap.colleague.name);
                changes.push(Change::put(&key, revision, &value)?);
            }
            _ => changes.push(Change::delete::<AgentRequest>(&key, revision)),
        }
    }
    Ok(changes)
}

pub(super) fn desk_of(cx: &Context, person: &PersonId) -> Result<Desk> {
    Ok(cx.store.get::<Desk>(&person.0)?.map(|desk| desk.value).unwrap_or_default())
}

/// Changes the caller's record. Each new record removes one of a person who has left, so that those never fill the store.
pub(super) fn change_desk(cx: &Context, change: impl Fn(&mut Desk)) -> Result<()> {
    let (person, keys) = (cx.person()?, cx.store.keys::<Desk>()?);
    if !keys.contains(&person.0) {
        let present: std::collections::BTreeSet<String> = cx.centre()?.people()?.into_iter().map(|one| one.id.0).collect();
        let gone = keys.iter().find(|key| !present.contains(*key));
        if let Some(old) = gone.map(|key| cx.store.get::<Desk>(key)).transpose()?.flatten() {
            // Somebody else may have removed it first.
            _ = cx.store.delete::<Desk>(&old.key, old.revision);
        }
    }
    let changed = cx.store.update(&person.0, |old: Option<Desk>| {
        let mut desk = old.unwrap_or_default();
        change(&mut desk);
        Ok(desk)
    });
    changed.map(drop)
}
