//! File transfers: customers and agents upload a file, and download those of their conversations.
//!
//! A client uploads a file and gets its address; a `message` or `send` then names the address instead of a text. The upload is
//! durable before it is answered, and only whoever uploaded a file for a conversation may name it there. A file can be read where
//! it stands in a transcript: in a customer's own conversation, and in an agent's claims until their release. [`media`] recognises
//! file types, an [`Inspector`] can scan uploads for viruses, and [`Blobs`](tidegate_model::port::Blobs) stores the bytes.

mod http;
pub(crate) mod service;
mod transfer;

pub use crate::attachment::media::{self, MediaType, fuzz_upload};
pub use crate::attachment::{FileRules, Inspection, Inspector, Named, Unfit};
pub use service::FileService;
