//! [`AiConfig`]: an AI agent as it is configured, and the reader of its FAQ files.

use crate::model::{EmbeddingsConfig, ModelConfig};
use anyhow::{Context, anyhow};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use tidegate_ai::AiAgent;
use tidegate_answers::dialogue::Mode;
use tidegate_answers::faq::{Faq, FaqError, Finding, Format};
use tidegate_channels::channel::Contents;
use tidegate_model::policy::AgentProfile;
use tidegate_model::{SeatId, TenantId, pool};

/// An AI agent as configured.
#[derive(Clone, Debug, PartialEq)]
pub struct AiConfig {
    /// The tenant.
    pub tenant: TenantId,
    /// Its first seat.
    pub seat: SeatId,
    /// How many seats share its FAQs and its model.
    pub seats: u32,
    /// Each seat's profile in the roster.
    pub profile: AgentProfile,
    /// What it may do.
    pub agent: AiAgent,
    /// What it answers from.
    pub faqs: Vec<Faq>,
    /// A language model for what the FAQs have no sure answer to.
    pub model: Option<ModelConfig>,
    /// The team's greeting in English, if it has one.
    pub greeting_en: Option<String>,
    /// The same in Chinese.
    pub greeting_zh: Option<String>,
    /// The team's tone and instructions for the language model; may be empty.
    pub guidance: String,
    /// A model that finds entries by their meaning.
    pub embeddings: Option<EmbeddingsConfig>,
    /// A model that looks at pictures.
    pub vision: Option<ModelConfig>,
    /// Where trust stands that follows from outcomes, and what it says.
    pub trust: Option<PathBuf>,
    /// Whether the node writes that file itself.
    pub learns: bool,
    /// What that file said when it was read.
    pub trusted: BTreeMap<String, Mode>,
}

impl AiConfig {
    /// All its seats.
    pub fn seats(&self) -> impl Iterator<Item = SeatId> + use<> {
        pool::seats(self.seat, self.seats)
    }

    /// As the roster takes it.
    pub fn profiles(&self) -> impl Iterator<Item = (SeatId, AgentProfile)> + '_ {
        self.seats().map(|seat| (seat, self.profile.clone()))
    }
}

/// Reads a FAQ's file.
///
/// # Errors
/// What is wrong with it, with its name.
pub fn read_faq(path: &Path) -> anyhow::Result<(Faq, Vec<Finding>)> {
    read_faq_from(&Contents::on_disk(path))
}

/// As [`read_faq`], for a file that may have come over the API.
pub fn read_faq_from(file: &Contents) -> anyhow::Result<(Faq, Vec<Finding>)> {
    let format = Format::of(&file.to_string());
    let format = format.ok_or_else(|| anyhow!("{file} is not a FAQ file; use .toml or .csv"))?;
    let bytes = file.read().with_context(|| format!("{file} cannot be read"))?;
    Faq::read(&bytes, format).map_err(|error| {
        let findings: String = match &error {
            FaqError::Empty { findings } => findings.iter().take(20).map(|finding| format!("\n  {finding}")).collect(),
            _ => String::new(),
        };
        anyhow!("{file}: {error}{findings}")
    })
}
