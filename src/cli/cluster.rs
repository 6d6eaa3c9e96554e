//! Arguments of `tidegate cluster`.

use clap::{Args, Subcommand};
use std::path::PathBuf;
use tidegate_router::cluster::CELLS_MAX;

/// `tidegate cluster`.
#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Writes everything that a cluster on this machine needs into a new directory: keys, secrets, a configuration a node.
    Init {
        /// The directory; it must not hold a cluster already.
        dir: PathBuf,
        /// How many nodes. Three survive the loss of one, five of two.
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=7))]
        nodes: u16,
        /// How many cells: each decides for its own tenants, which name it by `cell`.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(CELLS_MAX)))]
        cells: u32,
        /// Nodes serve people from this TCP port on, and speak to each other over the UDP ports of the same numbers.
        #[arg(long, default_value_t = 8_081, value_parser = clap::value_parser!(u16).range(1..=65_500))]
        port: u16,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Draws a node's key: NAME.crt and NAME.key, and the lines for the configuration of every node.
    Keys {
        /// The node's name.
        name: String,
        /// Where the files go.
        #[arg(long, default_value = ".")]
        dir: PathBuf,
        /// For how many days the certificate is good.
        #[arg(long, default_value_t = 3_650, value_parser = clap::value_parser!(u32).range(1..=36_500))]
        days: u32,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Who leads, which nodes are there, how far each has come. Fails while the cluster cannot serve.
    Status {
        #[command(flatten)]
        at: Asked,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Adds a node to the list in configurations, its own among them. Running nodes take it in when they read theirs again.
    Join {
        /// The new node's name.
        name: String,
        /// Where the others reach it over UDP.
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
        /// Its key, as `cluster keys` printed it.
        #[arg(long)]
        key: String,
        #[command(flatten)]
        files: Listed,
    },
    /// Takes a node out of the list in the configurations of those that stay, once these can do without it.
    Remove {
        /// Its name in the list.
        name: String,
        #[command(flatten)]
        files: Listed,
        #[command(flatten)]
        others: Waits,
    },
    /// Waits until the others can do without the node that is asked, and names everybody's release. Run it before each restart.
    Upgrade {
        #[command(flatten)]
        others: Waits,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Has the node that is asked lead a cell, or with --tenant has a cell decide for a tenant. Nothing is lost and no connection ends.
    Move {
        /// The cell's number.
        #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(CELLS_MAX)))]
        cell: u32,
        /// Moves this tenant into the cell, with all that is open, and leaves the lead where it is.
        #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u32).range(1..))]
        tenant: Option<u32>,
        #[command(flatten)]
        at: Asked,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
    /// Takes the node that is asked out of service: its lead first, then its connections, then itself.
    Drain {
        #[command(flatten)]
        at: Asked,
        /// As JSON on stdout.
        #[arg(long)]
        json: bool,
    },
}

/// Configurations whose list of nodes is changed.
#[derive(Debug, Args)]
pub struct Listed {
    /// A node's configuration; once for each that is on this machine.
    #[arg(long, short, value_name = "FILE", required = true)]
    pub config: Vec<PathBuf>,
    /// As JSON on stdout.
    #[arg(long)]
    pub json: bool,
}

/// Who is asked how the others stand, and for how long.
#[derive(Debug, Args)]
pub struct Waits {
    #[command(flatten)]
    pub at: Asked,
    /// For so many seconds nodes that do not serve are waited for.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub wait: u64,
}

/// A running node, and a token for it.
#[derive(Debug, Args)]
pub struct Asked {
    /// The node's address, as http://HOST:PORT.
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8080")]
    pub at: String,
    /// A file whose first line is an administration token.
    #[arg(long, value_name = "FILE", default_value = "admin.token")]
    pub token_file: PathBuf,
}
