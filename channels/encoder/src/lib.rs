//! Runs a sentence-transformers embedding model of the BERT family on the CPU.
//!
//! `bert` computes the vectors, `weights` reads the model's file, and `worker` keeps that work off the serving threads.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod bert;
mod weights;
mod worker;

pub use bert::{CONFIG, Encoder, ModelError, POOLING, TOKENIZER, WEIGHTS};
pub use worker::{Worker, WorkerError};
