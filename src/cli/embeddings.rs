//! The flags that name an embedding model.

use clap::Args;
use std::path::PathBuf;

/// An embedding model, as in `[tenant.ai.embeddings]`.
#[derive(Debug, Args)]
pub(crate) struct Embeddings {
    /// Match by meaning, with the OpenAI-compatible server at this address (the URL before /embeddings), or with the model in this
    /// folder or data directory.
    #[arg(long, value_name = "URL")]
    pub(crate) embeddings: Option<String>,
    /// The embedding model's name, if the server has several.
    #[arg(long, value_name = "NAME", requires = "embeddings")]
    pub(crate) embeddings_model: Option<String>,
    /// A file whose first line is that server's API key.
    #[arg(long, value_name = "FILE", requires = "embeddings")]
    pub(crate) embeddings_key_file: Option<PathBuf>,
    /// The least cosine of a confident answer, from 0 to 1.
    #[arg(long, value_name = "NUMBER", requires = "embeddings")]
    pub(crate) answer_similarity: Option<f64>,
    /// The least lead of a confident answer over the next entry, from 0 to 1.
    #[arg(long, value_name = "NUMBER", requires = "embeddings")]
    pub(crate) answer_lead: Option<f64>,
    /// The least cosine of an entry that is offered as a choice, from 0 to 1.
    #[arg(long, value_name = "NUMBER", requires = "embeddings")]
    pub(crate) offer_similarity: Option<f64>,
}
