//! The node as channels that hold calls see it.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};
use tidegate_channels::{CampaignRecords, Node, OtherShards};
use tidegate_core::Tenant;
use tidegate_core::tenant::ringing;
use tidegate_model::call::CallView;
use tidegate_model::campaign::Ringing;
use tidegate_model::input::ContactRequest;
use tidegate_model::policy::{AI_SKILL, Queue};
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{
    AccountId, CellId, ClaimId, ClassName, ConversationId, Level, Millis, NodeId, QueueName, SeatId, SkillName, TenantId,
};
use tidegate_router::cluster::Transport;
use tidegate_router::node::Cells;
use tokio::sync::watch;

/// How long another node may take to answer.
const PATIENCE: Millis = Millis(5_000);

pub struct ThisNode {
    pub cells: Cells,
    pub directory: PathBuf,
    pub transport: Option<Arc<dyn Transport>>,
    /// See [`Node::caught_up`].
    pub caught_up: watch::Receiver<bool>,
    pub other_shards: Option<Arc<dyn OtherShards>>,
    pub answers: OnceLock<Arc<Answers>>,
    /// Set once the campaigns have started. Weak, because they hold the node.
    pub campaigns: Arc<OnceLock<Weak<dyn CampaignRecords>>>,
}

/// Where the account's usual queue asks an AI agent first: a queue without one that the agent serves, best one with the same steps.
fn outbound_queue(machine: &Tenant, account: AccountId, seat: SeatId) -> Option<QueueName> {
    let (policy, agent) = (machine.policy()?, machine.agent(seat)?);
    let own = machine.accounts().into_iter().find(|view| view.account == account)?.queue;
    let usual = if own.is_none() { QueueName::of(&policy.default_queue) } else { own };
    let asks_for_ai = |queue: &&Queue| {
        queue.steps.iter().flat_map(|step| &step.any_of).flat_map(|way| &way.requires).any(|need| need.skill == AI_SKILL)
    };
    let usual = policy.queues.iter().find(|queue| QueueName::of(&queue.name) == usual).filter(asks_for_ai)?;
    let has = |skill: &str, level: Level| agent.skills.iter().any(|(own, at)| *own == SkillName::of(skill) && *at >= level);
    let served = policy
        .queues
        .iter()
        .filter(|queue| !queue.exclusive && !asks_for_ai(queue) && queue.steps.iter().any(|step| step.admits(has)));
    let is_alike = |queue: &Queue| queue.steps.iter().all(|step| usual.steps.iter().any(|own| own.any_of == step.any_of));
    served.min_by_key(|queue| !is_alike(queue)).map(|queue| QueueName::of(&queue.name))
}

pub(crate) struct Answers(Box<dyn Fn(Vec<u8>) -> BoxFuture<Vec<u8>> + Send + Sync>);

impl Service for Answers {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let answer = (self.0)(request.body);
        Box::pin(async move { Ok(answer.await) })
    }
}

impl Node for ThisNode {
    fn id(&self) -> NodeId {
        self.cells.first().cluster().map_or(NodeId::NONE, |cluster| cluster.me())
    }

    fn is_ready(&self, tenant: TenantId) -> bool {
        self.cells.of(tenant).is_ready()
    }

    fn caught_up(&self) -> BoxFuture<()> {
        let mut caught_up = self.caught_up.clone();
        Box::pin(async move {
            // The node has stopped before it caught up.
            if caught_up.wait_for(|is_so| *is_so).await.is_err() {
                std::future::pending::<()>().await;
            }
        })
    }

    fn has_caught_up(&self) -> bool {
        *self.caught_up.borrow()
    }

    fn leads(&self, tenant: TenantId) -> bool {
        self.cells.of(tenant).cluster().is_none_or(|cluster| cluster.leads())
    }

    fn hears(&self, node: NodeId) -> bool {
        let is_heard = |cluster: &tidegate_router::cluster::Cluster| {
            cluster.standings().iter().any(|standing| standing.node == node) && !cluster.silent().contains(&node)
        };
        self.cells.first().cluster().is_some_and(is_heard)
    }

    fn others(&self) -> Vec<NodeId> {
        let all = self.cells.first().cluster().map(|cluster| cluster.standings()).unwrap_or_default();
        all.iter().map(|standing| standing.node).filter(|node| *node != self.id() && self.hears(*node)).collect()
    }

    fn directory(&self) -> Option<PathBuf> {
        Some(self.directory.clone())
    }

    fn call(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>> {
        Box::pin(self.cells.of(tenant).query(tenant, move |machine| machine.call(conversation)))
    }

    fn calls(&self, tenant: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>> {
        Box::pin(self.cells.of(tenant).query(tenant, |machine| machine.calls()))
    }

    fn ringing(&self, tenant: TenantId) -> BoxFuture<Result<Vec<Ringing>, PortError>> {
        Box::pin(self.cells.of(tenant).query(tenant, ringing))
    }

    fn waiting_callbacks(&self, tenant: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>> {
        Box::pin(self.cells.of(tenant).query(tenant, tidegate_core::Tenant::waiting_callbacks))
    }

    fn other_callback(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>> {
        Box::pin(self.cells.of(tenant).query(tenant, move |machine| machine.other_callback(conversation)))
    }

    fn queue_name(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<String>> {
        let name = self.cells.of(tenant).query(tenant, move |machine| {
            let own = machine.contact_status(conversation)?.queue();
            machine.policy()?.queues.iter().find(|queue| QueueName::of(&queue.name) == own).map(|queue| queue.name.clone())
        });
        Box::pin(async move { name.await.ok().flatten() })
    }

    fn outbound_queue(&self, tenant: TenantId, account: AccountId, seat: SeatId) -> BoxFuture<QueueName> {
        let chosen = self.cells.of(tenant).query(tenant, move |machine| outbound_queue(machine, account, seat));
        Box::pin(async move { chosen.await.ok().flatten().unwrap_or(QueueName::NONE) })
    }

    fn on_engaged(&self, engaged: Arc<dyn Fn(TenantId, ConversationId) + Send + Sync>) {
        for cell in self.cells.all() {
            let engaged = Arc::clone(&engaged);
            cell.live().on_engaged(move |tenant, conversation| engaged(tenant, conversation));
        }
    }

    fn on_sent(&self, sent: Box<dyn Fn(TenantId, SeatId, ClaimId, u32) -> BoxFuture<()> + Send + Sync>) {
        tidegate_router::node::report_sent_to(&self.cells, sent);
    }

    fn knows(&self, tenant: TenantId, request: ContactRequest) -> BoxFuture<bool> {
        let ContactRequest { queue, class, skills, .. } = request;
        let is_known = self.cells.of(tenant).query(tenant, move |machine| {
            machine.policy().is_some_and(|policy| {
                (queue.is_none() || policy.queues.iter().any(|own| QueueName::of(&own.name) == queue))
                    && (class.is_none() || policy.classes.iter().any(|own| ClassName::of(&own.name) == class))
                    && skills
                        .iter()
                        .all(|(skill, _)| skill.is_none() || policy.skills.iter().any(|own| SkillName::of(own) == *skill))
            })
        });
        Box::pin(async move { is_known.await.unwrap_or(false) })
    }

    fn hold_seat(&self, tenant: TenantId, seat: SeatId) {
        self.cells.of(tenant).cluster().iter().for_each(|cluster| cluster.hold_without_desk(tenant, seat));
    }

    fn ask(&self, node: NodeId, body: Vec<u8>) -> BoxFuture<Option<Vec<u8>>> {
        if node == self.id() {
            let answer = self.answers.get().map(|answers| (answers.0)(body));
            return Box::pin(async move { Some(answer?.await) });
        }
        let request = Request { service: ServiceId::Channel, cell: CellId::NONE, body };
        let asked = self.transport.as_ref().map(|transport| transport.request(node, request, PATIENCE));
        Box::pin(async move { asked?.await.ok() })
    }

    fn answer_with(&self, answer: Box<dyn Fn(Vec<u8>) -> BoxFuture<Vec<u8>> + Send + Sync>) {
        let answers = self.answers.get_or_init(|| Arc::new(Answers(answer)));
        if let Some(transport) = &self.transport {
            transport.serve(ServiceId::Channel, Arc::clone(answers) as _);
        }
    }

    fn campaigns(&self) -> Option<Arc<dyn CampaignRecords>> {
        self.campaigns.get()?.upgrade()
    }

    fn other_shards(&self) -> Option<Arc<dyn OtherShards>> {
        self.other_shards.clone()
    }
}
