//! Policies of a node: read, checked, activated by an entry, and their texts kept by hash.
//!
//! The log holds the compiled policy and the hash of its text; the text itself is kept beside it, content-addressed, so that
//! whoever asks for the active policy gets the very bytes that were activated, or is told that this node does not have
//! them. One activation of a tenant at a time: a second one meanwhile is a conflict, never a race. It refuses to know HTTP.

use super::{NodeHandle, WeakNode};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_cluster::{Condition, Texts};
use tidegate_core::policy::{FileFaults, WholePolicy};
use tidegate_model::ids::TenantId;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_store::files;

/// Texts kept in memory.
const TEXTS_MAX: usize = 64;

/// A policy's text with the name by which its errors call it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyText {
    /// The file's name.
    pub file: String,
    /// The TOML text.
    pub text: String,
}

/// Which policy must be active for an activation to go through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfActive {
    /// Whichever.
    Any,
    /// None at all.
    None,
    /// Some policy.
    Some,
    /// The one with this hash.
    Is([u8; 32]),
}

/// An active (or checked) policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivePolicy {
    /// BLAKE3 of the text.
    pub hash: [u8; 32],
    /// The policy's name.
    pub name: String,
    /// Whether an entry activated it (a dry run does not).
    pub activated: bool,
}

/// Why a policy was not activated.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ActivateError {
    /// The text has faults.
    #[error("the policy cannot be used:\n{0}")]
    Invalid(FileFaults),
    /// Another activation of the tenant is under way.
    #[error("another activation of this tenant's policy is in progress")]
    UnderWay,
    /// The condition does not hold.
    #[error("the active policy is not the expected one")]
    Changed {
        /// The active one, if any.
        active: Option<[u8; 32]>,
    },
    /// The port did not take it.
    #[error("the policy could not be logged: {0:?}")]
    Port(PortError),
    /// The machine refused it.
    #[error("the policy was refused: {0:?}")]
    Refused(Outcome),
}

/// The texts that this node has.
pub(super) struct PolicyTexts {
    directory: Option<PathBuf>,
    recent: Mutex<VecDeque<([u8; 32], Arc<str>)>>,
    writing: Mutex<()>,
    under_way: Mutex<Vec<TenantId>>,
}

impl PolicyTexts {
    pub(super) fn new(directory: Option<PathBuf>) -> Self {
        Self { directory, recent: Mutex::default(), under_way: Mutex::default(), writing: Mutex::default() }
    }

    /// Keeps a text, and says whether that went well; called where blocking is allowed.
    fn keep(&self, hash: [u8; 32], text: &str) -> bool {
        {
            let mut recent = self.recent.lock();
            recent.retain(|(other, _)| *other != hash);
            if recent.len() == TEXTS_MAX {
                recent.pop_front();
            }
            recent.push_back((hash, text.into()));
        }
        let Some(directory) = &self.directory else { return true };
        let _one_writer = self.writing.lock();
        let write = || files::open(directory)?.replace(&file_name(&hash), text.as_bytes());
        // The policy is in the log all the same; only its text cannot be shown after a restart.
        write().inspect_err(|error| tracing::warn!(%error, "the text of a policy could not be stored")).is_ok()
    }

    /// A text by its hash; called where blocking is allowed.
    fn find(&self, hash: &[u8; 32]) -> Option<Arc<str>> {
        if let Some((_, text)) = self.recent.lock().iter().find(|(other, _)| other == hash) {
            return Some(Arc::clone(text));
        }
        let text = std::fs::read_to_string(self.directory.as_ref()?.join(file_name(hash))).ok()?;
        (blake3::hash(text.as_bytes()).as_bytes() == hash).then(|| text.into())
    }
}

fn file_name(hash: &[u8; 32]) -> String {
    format!("{}.toml", blake3::Hash::from(*hash).to_hex())
}

impl Texts for WeakNode {
    fn find(&self, hash: &[u8; 32]) -> Option<String> {
        self.upgrade()?.find_text(hash).map(|text| text.to_string())
    }

    fn keep(&self, text: &str) -> bool {
        self.upgrade().is_some_and(|node| node.inner.texts.keep(*blake3::hash(text.as_bytes()).as_bytes(), text))
    }
}

/// One tenant's activation under way.
struct Activation<'n> {
    texts: &'n PolicyTexts,
    tenant: TenantId,
}

impl Drop for Activation<'_> {
    fn drop(&mut self) {
        self.texts.under_way.lock().retain(|tenant| *tenant != self.tenant);
    }
}

impl NodeHandle {
    /// The active policy's hash.
    ///
    /// # Errors
    /// As [`NodeHandle::query`].
    pub async fn policy_hash(&self, tenant: TenantId) -> Result<Option<[u8; 32]>, PortError> {
        self.query(tenant, |machine| machine.policy_hash()).await
    }

    /// A text that any cell of this node has: a tenant brings its policy along, and not the text. Called where blocking is allowed.
    fn find_text(&self, hash: &[u8; 32]) -> Option<Arc<str>> {
        let mut others = self.inner.siblings.get().into_iter().flat_map(|all| all.iter());
        self.inner.texts.find(hash).or_else(|| others.find_map(|other| other.upgrade()?.inner.texts.find(hash)))
    }

    /// The text of a policy, if this node has it.
    pub async fn policy_text(&self, hash: [u8; 32]) -> Option<Arc<str>> {
        let node = self.clone();
        let found = self.inner.runtime.spawn_blocking(move || node.find_text(&hash)).await.ok().flatten();
        if found.is_some() {
            return found;
        }
        // It was activated at another node.
        let text = self.cluster()?.policy_text(hash).await.filter(|text| blake3::hash(text.as_bytes()).as_bytes() == &hash)?;
        let node = self.clone();
        let keep = move || {
            node.inner.texts.keep(hash, &text);
            text.into()
        };
        self.inner.runtime.spawn_blocking(keep).await.ok()
    }

    /// In a cluster the leader checks the condition again, because another node may activate a policy at the same time.
    async fn log_policy(&self, tenant: TenantId, expected: IfActive, input: &Input<'_>) -> Result<Outcome, PortError> {
        let Some(cluster) = self.cluster() else { return self.submit(tenant, input).await };
        let condition = match expected {
            IfActive::Any | IfActive::Some => Condition::Always,
            IfActive::None => Condition::Policy(None),
            IfActive::Is(hash) => Condition::Policy(Some(hash)),
        };
        cluster.submit_if(tenant, condition, input).await
    }

    /// Checks a policy and, unless it is a dry run, activates it by an entry.
    ///
    /// # Errors
    /// [`ActivateError`], by cause; nothing changed then.
    pub async fn activate(
        &self,
        tenant: TenantId,
        source: PolicyText,
        expected: IfActive,
        dry_run: bool,
    ) -> Result<ActivePolicy, ActivateError> {
        let texts = &self.inner.texts;
        let _activation = {
            let mut under_way = texts.under_way.lock();
            if under_way.contains(&tenant) {
                return Err(ActivateError::UnderWay);
            }
            under_way.push(tenant);
            Activation { texts, tenant }
        };
        let parsed = WholePolicy::parse(&source.file, &source.text).map_err(ActivateError::Invalid)?;
        let hash = *blake3::hash(source.text.as_bytes()).as_bytes();
        let active = self.policy_hash(tenant).await.map_err(ActivateError::Port)?;
        let holds = match expected {
            IfActive::Any => true,
            IfActive::None => active.is_none(),
            IfActive::Some => active.is_some(),
            IfActive::Is(expected) => active == Some(expected),
        };
        if !holds {
            return Err(ActivateError::Changed { active });
        }
        let checked = ActivePolicy { hash, name: parsed.name.clone(), activated: !dry_run };
        if dry_run {
            return Ok(checked);
        }
        let node = self.clone();
        let text = source.text;
        if let Some(cluster) = self.cluster() {
            cluster.spread_text(&text).await;
        }
        // Kept first: an active policy whose text was lost in a crash between the two could not be shown.
        let _kept = self.inner.runtime.spawn_blocking(move || node.inner.texts.keep(hash, &text)).await;
        let plan = parsed.encode(self.query(tenant, |machine| machine.version()).await.map_err(ActivateError::Port)?);
        match self.log_policy(tenant, expected, &Input::Admin(Admin::Policy { hash, plan: &plan })).await {
            Ok(Outcome::Conflict) => {
                Err(ActivateError::Changed { active: self.policy_hash(tenant).await.map_err(ActivateError::Port)? })
            }
            Ok(Outcome::Done { .. } | Outcome::Duplicate { .. }) => Ok(checked),
            Ok(outcome) => Err(ActivateError::Refused(outcome)),
            Err(error) => Err(ActivateError::Port(error)),
        }
    }
}
