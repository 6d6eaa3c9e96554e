//! Runs a sentence-transformers embedding model of the BERT family on the CPU.
//!
//! `bert` computes the vectors, `weights` reads the model's file, and `worker` keeps that work off the serving threads.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod bert;
mod weights;
mod worker;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::bert::{CONFIG, Encoder, ModelError, POOLING, TOKENIZER, WEIGHTS};
    pub use crate::worker::{Worker, WorkerError};
}
