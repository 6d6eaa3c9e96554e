//! The end-to-end tests that plain `cargo test` runs. They need no root, peer, network or extra tool.

mod cli;
mod demo_shop;
mod erlang;
mod example;
mod explain;
mod simulate;
mod version;

/// A running node.
pub mod serve {
    mod kill;
    pub mod talk;
}

/// The helpers are public because they are shared with `main.rs`, which uses more of them.
pub mod support {
    pub mod golden;
    pub mod node;
    pub mod run;
}
