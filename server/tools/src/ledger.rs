//! [`Ledger`]: a tenant's rows while this node leads, and the requests that other nodes pass to it.
//!
//! Each row is a record. The leader of the first cell reads them once in its term, and writes under
//! that term, which a deposed leader cannot do. Only a row's own [`Driver`] writes it.

use super::Tools;
use super::driver::Driver;
use super::row::{Row, Rows, ToolCallDecision, ToolCallReason};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Job, JobRunner, Leader, Resend};
use tidegate_model::TenantId;
use tidegate_router::documents::{Document, document_name, record_of};
use tidegate_services::wall_ms;
use tidegate_store::records::Step;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout_at};

/// The topic of requests to the leader.
pub(crate) const TOPIC: &str = "CALL TOOLS";
/// How long a leader is looked for.
const PATIENCE: Duration = Duration::from_secs(8);
const PAUSE: Duration = Duration::from_millis(100);
const WRITE_AGAIN: Duration = Duration::from_secs(1);

/// A decision for a row's driver, which drops the sender once it has stored or ignored it.
pub(super) type Decide = (ToolCallDecision, oneshot::Sender<()>);

/// Each may be repeated.
#[derive(Deserialize, Serialize)]
pub(super) enum Request {
    Open(Box<Row>),
    Decide { id: String, decision: ToolCallDecision },
    List { is_waiting: bool, offset: usize, max: usize },
}

#[derive(Deserialize, Serialize)]
pub(super) enum Response {
    Opened,
    NotOpened(ToolCallReason),
    /// As it stands afterwards, whether or not the decision was taken.
    Decided(Option<Box<Row>>),
    Listed {
        rows: Vec<Row>,
        waiting: usize,
        total: usize,
    },
}

pub(super) struct Ledger {
    pub(super) tenant: TenantId,
    pub(super) term: u64,
    pub(super) rows: Mutex<Rows>,
    /// Of the open rows, by id.
    drivers: Mutex<HashMap<String, mpsc::Sender<Decide>>>,
    has_ended: watch::Sender<bool>,
    jobs: JobRunner,
}

impl Ledger {
    /// Stops its drivers.
    pub(super) fn end(&self) {
        self.has_ended.send_replace(true);
    }

    fn drive(self: &Arc<Self>, tools: &Arc<Tools>, row: Row) {
        let instance = format!("{}/{}", self.tenant.0, row.id);
        let state = (Arc::clone(self), Arc::clone(tools), row.id);
        self.jobs.start(Job::new("tool-call", state, |(ledger, tools, id)| ledger.run_driver(tools, id)).instance(instance));
    }

    /// After a failure it takes the row over as a new leader would, from the last state that was saved.
    async fn run_driver(self: Arc<Self>, tools: Arc<Tools>, id: String) {
        let Some(row) = self.rows.lock().values().find(|row| row.id == id).cloned() else { return };
        let (sender, decisions) = mpsc::channel(1);
        self.drivers.lock().insert(id.clone(), sender);
        let mut has_ended = self.has_ended.subscribe();
        tokio::select! {
            biased;
            _ = has_ended.wait_for(|has_ended| *has_ended) => {}
            () = Driver::new(tools, Arc::clone(&self), row, decisions).run() => {}
        }
        self.drivers.lock().remove(&id);
    }

    /// Returns once a majority has the row. After a failure any node may have it, so only the same row is tried again.
    pub(super) async fn save(&self, tools: &Tools, row: &Row) {
        while self.write(tools, row).await.is_none() {
            sleep(WRITE_AGAIN).await;
        }
        self.rows.lock().insert(row.slot, row.clone());
    }

    async fn write(&self, tools: &Tools, row: &Row) -> Option<()> {
        let leads = || (tools.term(self.tenant) == Some(self.term)).then_some(());
        leads()?;
        let name = document_name(self.tenant, Row::KIND, row.slot.into());
        let body = serde_json::to_vec(row).ok()?;
        let written = tools.records.commit_as_leader(self.term, self.tenant, vec![Step::Write(record_of(&name, Some(body)))]).await;
        written.inspect_err(|error| tracing::warn!("a tool call is not stored yet, so it waits: {error}")).ok()?;
        // A slow write may have missed the last copy of a move.
        leads()
    }

    fn open(self: &Arc<Self>, tools: &Arc<Tools>, row: &Row) -> Result<(), ToolCallReason> {
        let most = tools.writes_max(self.tenant);
        let mut rows = self.rows.lock();
        if rows.values().all(|other| other.id != row.id) {
            let row = Row { slot: row.slot_among(&rows, most, wall_ms())?, ..row.clone() };
            rows.insert(row.slot, row.clone());
            self.drive(tools, row);
        }
        Ok(())
    }

    async fn decide(&self, id: &str, decision: &ToolCallDecision) -> Option<Response> {
        let find = || self.rows.lock().values().find(|row| row.id == id).cloned();
        let is_due = || find().is_some_and(|row| row.state == decision.action.states().0);
        if is_due() {
            let (driver, (sender, handled)) = (self.drivers.lock().get(id)?.clone(), oneshot::channel());
            driver.try_send((decision.clone(), sender)).ok()?;
            let _closed = handled.await;
        }
        (!is_due()).then(|| Response::Decided(find().map(Box::new)))
    }

    /// Those that wait for a person with the oldest first, or all with the newest first.
    fn list(&self, is_waiting: bool, offset: usize, max: usize) -> Response {
        let all = self.rows.lock();
        let mut rows: Vec<_> = all.values().filter(|row| row.state.needs_person()).collect();
        let waiting = rows.len();
        if is_waiting {
            rows.sort_by_key(|row| row.proposed_ms);
        } else {
            rows = all.values().collect();
            rows.sort_by_key(|row| Reverse(row.proposed_ms));
        }
        Response::Listed { rows: rows.into_iter().skip(offset).take(max).cloned().collect(), waiting, total: all.len() }
    }
}

impl Tools {
    /// The tenant's ledger, if this node leads. The first call in a term takes over the open rows.
    pub(super) async fn ledger(self: &Arc<Self>, tenant: TenantId) -> Option<Arc<Ledger>> {
        let term = self.term(tenant)?;
        let known = self.ledgers.lock().get(&tenant).filter(|ledger| ledger.term == term).cloned();
        if known.is_some() {
            return known;
        }
        if let Some(cluster) = self.cells.first().cluster() {
            cluster.catch_up_on_documents(true).await.then_some(())?;
            // Once a majority has answered in this term, no earlier leader completes a write.
            self.records.take_over(term).await.ok()?;
        }
        let documents = Arc::clone(&self.documents);
        let rows = tokio::task::spawn_blocking(move || documents.list::<Row>(tenant)).await.ok()?;
        let mut ledgers = self.ledgers.lock();
        self.term(tenant).filter(|now| *now == term)?;
        match ledgers.get(&tenant) {
            Some(other) if other.term == term => return Some(Arc::clone(other)),
            Some(earlier) => earlier.end(),
            None => {}
        }
        let open: Vec<_> = rows.iter().filter(|row| !row.is_closed).cloned().collect();
        let rows = Mutex::new(rows.into_iter().map(|row| (row.slot, row)).collect());
        let ledger = Arc::new(Ledger {
            tenant,
            term,
            rows,
            drivers: Mutex::default(),
            has_ended: watch::Sender::new(false),
            jobs: JobRunner::new(&self.monitor),
        });
        open.into_iter().for_each(|row| ledger.drive(self, row));
        ledgers.insert(tenant, Arc::clone(&ledger));
        Some(ledger)
    }

    /// None if no leader has answered in time. The request may have been carried out then.
    pub(super) async fn at_leader(self: &Arc<Self>, tenant: TenantId, request: &Request) -> Option<Response> {
        let message = Leader::message(TOPIC, serde_json::to_vec(&(tenant, request)).ok()?);
        let deadline = Instant::now() + PATIENCE;
        let mut response = None;
        while Instant::now() + PAUSE < deadline {
            let attempt = async {
                match self.leader.send(&message, Resend::After(PATIENCE / 2)).await.ok()? {
                    Some(reply) => serde_json::from_slice(&reply.body).ok(),
                    None => self.serve(tenant, request).await,
                }
            };
            response = timeout_at(deadline, attempt).await.ok().flatten();
            // The driver of the earlier question may not have seen its answer yet.
            if !matches!(response, None | Some(Response::NotOpened(ToolCallReason::QuestionOpen))) {
                break;
            }
            sleep(PAUSE).await;
        }
        response
    }

    /// Answers a request of another node.
    pub(crate) async fn respond(self: Arc<Self>, body: Vec<u8>) -> Option<Vec<u8>> {
        let (tenant, request): (TenantId, Request) = serde_json::from_slice(&body).ok()?;
        let response = timeout_at(Instant::now() + PATIENCE, self.serve(tenant, &request)).await.ok()??;
        serde_json::to_vec(&response).ok()
    }

    async fn serve(self: &Arc<Self>, tenant: TenantId, request: &Request) -> Option<Response> {
        let ledger = self.ledger(tenant).await?;
        match request {
            Request::Open(row) => Some(ledger.open(self, row).map_or_else(Response::NotOpened, |()| Response::Opened)),
            Request::Decide { id, decision } => ledger.decide(id, decision).await,
            Request::List { is_waiting, offset, max } => Some(ledger.list(*is_waiting, *offset, *max)),
        }
    }
}
