//! [`Builder`]: opens a router's directory, alone or as a node of a cluster.

use crate::cluster::{Membership, Transport};
use crate::{Behaviour, Error, Member, Router, RoutingError, TENANT, random_id};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::cell::CellConfig;
use tidegate_core::embed::{EMBEDDED_ACCOUNT, embedded_account};
use tidegate_core::policy::WholePolicy;
use tidegate_journal::RealDisk;
use tidegate_model::limits::Limits;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_node::node::{Node, NodeConfig, NodeHandle, PolicyText, TenantConfig};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// Where the log lies in the directory. A lone node and a cluster's write it differently.
const LONE_LOG: &str = "log";
const CLUSTER_LOG: &str = "cluster";
/// How often a starting node looks whether it serves.
const POLL: Duration = Duration::from_millis(20);

type RunBehaviour = Box<dyn FnOnce(NodeHandle) -> BoxFuture<()> + Send>;

/// What a [`Router`] is opened with. Get one from [`Router::builder`].
#[must_use]
pub struct Builder {
    policy: String,
    directory: PathBuf,
    behaviours: Vec<(&'static str, RunBehaviour)>,
    membership: Option<Membership>,
}

impl Router {
    /// Begins to describe a router with the TOML text of a policy, and a directory of its own that is created if it is missing.
    /// Opening it again continues from its last call, with this policy.
    pub fn builder(policy: &str, directory: impl Into<PathBuf>) -> Builder {
        Builder { policy: policy.to_owned(), directory: directory.into(), behaviours: Vec::new(), membership: None }
    }
}

impl Builder {
    /// Adds a behaviour to every conversation, in place of an earlier one with its name. Give every node of a cluster the same ones.
    pub fn behaviour<B: Behaviour>(mut self, behaviour: B) -> Self {
        self.behaviours.retain(|(name, _)| *name != B::NAME);
        self.behaviours.push((B::NAME, Box::new(|node| Box::pin(async move { node.run_behaviour(behaviour).await }))));
        self
    }

    /// Makes this the node `me` of a cluster. `members` lists all nodes, this one included, and is the same on each.
    ///
    /// ```no_run
    /// # async fn open(policy: &str) -> Result<(), Box<dyn std::error::Error>> {
    /// use tidegate_embed::{Member, Router, node_key};
    ///
    /// // Once on each machine: make its key, and tell the others its fingerprint.
    /// println!("{}", node_key("data")?);
    /// # let (first, second, third) = ("", "", "");
    /// let members = [
    ///     Member::new(1, "10.0.0.1:7400".parse()?, first),
    ///     Member::new(2, "10.0.0.2:7400".parse()?, second),
    ///     Member::new(3, "10.0.0.3:7400".parse()?, third),
    /// ];
    /// let router = Router::builder(policy, "data").cluster(2, members).open().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn cluster(self, me: u64, members: impl IntoIterator<Item = Member>) -> Self {
        Self { membership: Some(Membership::new(me, members)), ..self }
    }

    /// Starts the router on the current Tokio runtime, and returns once it takes calls. A cluster's node waits for a majority, and
    /// at the very first start for all nodes.
    ///
    /// # Errors
    /// The policy has errors, or the directory is damaged, in use, or of a lone node where a cluster's is wanted or the reverse.
    pub async fn open(self) -> Result<Router, Error> {
        let Self { policy, directory, behaviours, membership } = self;
        WholePolicy::parse("policy", &policy).map_err(RoutingError::from)?;
        let (log, other) = if membership.is_some() { (CLUSTER_LOG, LONE_LOG) } else { (LONE_LOG, CLUSTER_LOG) };
        if directory.join(other).exists() {
            return Err(Error::Setup(format!(
                "{} was made for another kind of node: a lone node cannot become a cluster's, or the reverse",
                directory.display()
            )));
        }
        let transport = membership.as_ref().map(|membership| Transport::start(membership, &directory)).transpose()?.map(Arc::new);
        let disk = RealDisk::open(directory.join(log));
        let disk = disk.map_err(|error| Error::Setup(format!("{} cannot be opened: {error}", directory.display())))?;
        let tenant = TenantConfig {
            id: TENANT,
            limits: Limits::SMALL,
            accounts: vec![(EMBEDDED_ACCOUNT, embedded_account())],
            policy: Some(PolicyText { file: "policy".to_owned(), text: policy.clone() }),
            agents: Vec::new(),
        };
        let config = NodeConfig::new("embedded".to_owned(), CellConfig::default(), vec![tenant]);
        let runtime = Handle::current();
        let node = match membership.zip(transport.clone()) {
            Some((membership, transport)) => {
                let cluster = membership.config(random_id()? as u64, &config.cell);
                let cells = Node::join_cells(vec![(config, disk)], cluster, transport, &runtime).await;
                cells.map(|cells| cells.first().clone())
            }
            None => Node::start(config, disk, &runtime).await,
        };
        let node = node.map_err(Error::setup)?;
        let mut running = JoinSet::new();
        for (_, run) in behaviours {
            running.spawn(run(node.clone()));
        }
        let router = Router::new(node, transport, running);
        if let Err(error) = serve(&router, &policy).await {
            let _also_failed = router.close().await;
            return Err(error);
        }
        Ok(router)
    }
}

/// Waits until the tenant is complete, and makes the program's policy the active one.
async fn serve(router: &Router, policy: &str) -> Result<(), Error> {
    let node = router.node();
    loop {
        let is_complete = node.query(TENANT, |machine| machine.policy_hash().is_some());
        if is_complete.await == Ok(true) && node.is_ready() {
            match router.set_policy(policy).await {
                Err(Error::Node(PortError::Busy { .. })) => {}
                result => return result,
            }
        }
        if let Some(failure) = node.cell().status().log_failure {
            return Err(Error::Setup(failure));
        }
        tokio::time::sleep(POLL).await;
    }
}
