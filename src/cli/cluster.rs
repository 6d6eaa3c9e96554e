//! Arguments of `tidegate cluster`.

use clap::{Args, Subcommand};
use std::path::PathBuf;
use tidegate_router::cluster::CELLS_MAX;

/// `tidegate cluster`.
#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Create the keys, secrets and configurations for a cluster on this machine, or for the Helm chart.
    Init(ClusterInit),
    /// Generate a node's NAME.crt and NAME.key, and print the lines to add to every configuration.
    Keys {
        /// The node's name.
        name: String,
        /// Output directory.
        #[arg(long, default_value = ".")]
        dir: PathBuf,
        /// Validity of the certificate, in days.
        #[arg(long, default_value_t = 3_650, value_parser = clap::value_parser!(u32).range(1..=36_500))]
        days: u32,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Show leaders, nodes and replication progress; fails if the cluster cannot serve.
    Status {
        #[command(flatten)]
        at: Asked,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Add a node to the node list in configuration files, including its own. Running nodes apply the change on reload.
    Join {
        /// The new node's name.
        name: String,
        /// UDP address at which the other nodes reach it.
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
        /// Its key fingerprint, as printed by `cluster keys`.
        #[arg(long)]
        key: String,
        /// List it as a gateway, which serves clients but does not vote.
        #[arg(long)]
        gateway: bool,
        /// List it as an edge, which holds clients' connections and no data.
        #[arg(long, conflicts_with_all = ["gateway", "shard"])]
        edge: bool,
        /// Its shard, which is added if it is new. The default is shard 1.
        #[arg(long, value_parser = clap::value_parser!(u32).range(1..=64))]
        shard: Option<u32>,
        #[command(flatten)]
        files: Listed,
    },
    /// Remove a node from the remaining nodes' configurations, once they can serve without it.
    Remove {
        /// Name of the node to remove.
        name: String,
        #[command(flatten)]
        files: Listed,
        #[command(flatten)]
        others: Waits,
    },
    /// Wait until the node at --at can be stopped safely, and show each node's release. Run it before each restart.
    Upgrade {
        #[command(flatten)]
        others: Waits,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Make the node at --at a cell's leader, or move a tenant to a cell or a shard. No data or connections are lost.
    Move {
        /// The cell's number. With --shard, the default is the cell with the least load.
        #[arg(required_unless_present_any = ["shard", "cancel"], value_parser = clap::value_parser!(u32).range(1..=i64::from(CELLS_MAX)))]
        cell: Option<u32>,
        /// Move the tenant to this shard, and wait until the move has ended. Both shards need the same PostgreSQL database.
        #[arg(long, value_name = "ID", requires = "tenant", value_parser = clap::value_parser!(u32).range(1..))]
        shard: Option<u32>,
        /// Cancel the tenant's move to another shard while its data is still being copied.
        #[arg(long, requires = "tenant", conflicts_with_all = ["cell", "shard"])]
        cancel: bool,
        /// Move this tenant and its open contacts to the cell, without changing the leader.
        #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u32).range(1..))]
        tenant: Option<u32>,
        #[command(flatten)]
        at: Asked,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Propose moves that even out the shards' load, from the tenants' contacts in the last ten minutes.
    Rebalance {
        /// Make the moves, one after the other.
        #[arg(long)]
        apply: bool,
        #[command(flatten)]
        at: Asked,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Start a new cluster from the data of one stopped node, after a majority of the nodes has lost its data for good.
    Rebuild {
        /// Data directory of the surviving node.
        data_dir: PathBuf,
        /// A copy of the keys or a backup, whose erasures, opt-outs and removed users the survivor may have missed. Repeatable.
        #[arg(long, value_name = "DIR")]
        removals_from: Vec<PathBuf>,
    },
    /// Shut down the node at --at gracefully: hand over leadership, close connections, then exit.
    Drain {
        #[command(flatten)]
        at: Asked,
        /// Print the result as JSON.
        #[arg(long)]
        json: bool,
    },
}

/// Configurations whose list of nodes is changed.
#[derive(Debug, Args)]
pub struct Listed {
    /// Configuration file to edit; repeat for each node on this machine.
    #[arg(long, short, value_name = "FILE", required = true)]
    pub config: Vec<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// Who is asked how the others stand, and for how long.
#[derive(Debug, Args)]
pub struct Waits {
    #[command(flatten)]
    pub at: Asked,
    /// How long to wait for nodes that are not serving.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub wait: u64,
}

/// A running node, and a token for it.
#[derive(Debug, Args)]
pub struct Asked {
    /// Address of a running node, as http(s)://HOST:PORT.
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8080")]
    pub at: String,
    /// A file whose first line is an administration token.
    #[arg(long, value_name = "FILE", default_value = "admin.token")]
    pub token_file: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterInit {
    /// Output directory; it must not already contain a cluster.
    pub(crate) dir: PathBuf,
    /// Number of nodes in each shard. Three survive the loss of one; five survive the loss of two.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=7))]
    pub(crate) nodes: u16,
    /// Number of cells in each shard. Each cell routes the tenants whose `cell` setting names it.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(CELLS_MAX)))]
    pub(crate) cells: u32,
    /// Number of shards. Each holds some of the tenants.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) shards: u16,
    /// Number of edges, which hold clients' connections and no data.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u16).range(0..=256))]
    pub(crate) edges: u16,
    /// Write the Helm chart's values and the files of its Secret, instead of configurations.
    #[arg(long, conflicts_with = "port")]
    pub(crate) helm: bool,
    /// First port. Nodes serve clients on consecutive TCP ports and talk to each other on the same UDP ports.
    #[arg(long, default_value_t = 8_081, value_parser = clap::value_parser!(u16).range(1..=65_500))]
    pub(crate) port: u16,
    /// Print the result as JSON.
    #[arg(long)]
    pub(crate) json: bool,
}
