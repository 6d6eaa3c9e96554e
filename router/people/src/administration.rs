//! [`Administration`]: the state that this crate's operations share. Each subject adds its methods in its own module.

use crate::error::Error;
use crate::mailer::Mailer;
use crate::passwords::Hasher;
use crate::shards::Shards;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use tidegate_feature::RecordStore;
use tidegate_model::port::DeskTokens;
use tidegate_model::{SeatId, TenantId};
use tidegate_node::node::{Cells, NodeHandle};
use tidegate_store::audit::Audit;
use tidegate_store::auth::Tokens;
use tidegate_store::documents::{Document, Documents};

/// Administers a node's users, agents, tenants and queues.
///
/// An embedded router may have neither documents nor tokens. What needs them then fails, and the rest works.
pub struct Administration {
    pub(crate) cells: Cells,
    pub(crate) configured_logins: ArcSwap<Vec<(AgentKey, String)>>,
    store: OnceLock<Store>,
    issuer: OnceLock<Issuer>,
    pub(crate) mailer: OnceLock<Arc<dyn Mailer>>,
    pub(crate) shards: OnceLock<Arc<dyn Shards>>,
    signing_keys: OnceLock<SigningKeys>,
    edits: Mutex<HashMap<TenantId, Arc<tokio::sync::Mutex<()>>>>,
}

/// The keys that are accepted now. The first one signs.
type SigningKeys = Box<dyn Fn() -> Vec<[u8; 32]> + Send + Sync>;

/// The documents, and what signs in the users among them.
pub(crate) struct Store {
    pub(crate) documents: Arc<Documents>,
    pub(crate) records: RecordStore,
    rules: Mutex<SignInRules>,
    /// Behind the secrets of authenticator apps, and the customer directory's hashes.
    pub(crate) key: [u8; 32],
    pub(crate) hasher: Hasher,
    /// The hash and expiry of the first administrator's invitation.
    pub(crate) first_invitation: Mutex<Option<(String, u64)>>,
}

impl Store {
    pub(crate) fn rules(&self) -> SignInRules {
        *self.rules.lock()
    }
}

/// What makes sessions, and records them.
#[derive(Clone)]
pub(crate) struct Issuer {
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) desk: Arc<dyn DeskTokens>,
    pub(crate) audit: Audit,
}

/// One agent: a seat, and how many agents were removed from it before.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct AgentKey {
    /// The seat's tenant.
    pub tenant: TenantId,
    /// The seat.
    pub seat: SeatId,
    /// How many agents were removed from it before this one.
    pub removals: u32,
}

/// How people sign in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignInRules {
    /// How long a session lasts unless it is renewed, in seconds.
    pub session_s: u64,
    /// Whether a new password that is easy to guess is refused.
    pub rejects_common_passwords: bool,
    /// Who needs a one-time code beside their password.
    pub totp: TotpRule,
}

/// Who needs a one-time code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TotpRule {
    /// Nobody.
    Off,
    /// Users who have set up an app.
    Optional,
    /// Every user.
    Required,
}

/// The default life of a session, in seconds: a shift.
pub const DEFAULT_SESSION_S: u64 = 8 * 3_600;

impl Default for SignInRules {
    fn default() -> Self {
        Self { session_s: DEFAULT_SESSION_S, rejects_common_passwords: false, totp: TotpRule::Off }
    }
}

impl Administration {
    /// Without documents and tokens so far.
    pub fn new(cells: Cells) -> Self {
        Self {
            cells,
            configured_logins: ArcSwap::default(),
            store: OnceLock::new(),
            issuer: OnceLock::new(),
            mailer: OnceLock::new(),
            shards: OnceLock::new(),
            signing_keys: OnceLock::new(),
            edits: Mutex::default(),
        }
    }

    /// Keeps users and the like in `documents`. `key` is a secret that all nodes share. Only the first call counts.
    pub fn attach_documents(&self, documents: Arc<Documents>, rules: SignInRules, key: [u8; 32]) {
        if let Some(cluster) = self.cells.first().cluster() {
            cluster.keep_documents(documents.shelf());
        }
        let rules = Mutex::new(rules);
        let records = RecordStore::new(Arc::clone(&documents), self.cells.first().cluster());
        self.store.get_or_init(|| Store {
            documents,
            records,
            rules,
            key,
            hasher: Hasher::default(),
            first_invitation: Mutex::default(),
        });
    }

    /// Signs switch tokens and the first invitation with these keys, and no longer with that of the documents. Only the first call
    /// counts.
    pub fn attach_signing_keys(&self, keys: SigningKeys) {
        self.signing_keys.get_or_init(|| keys);
    }

    pub(crate) fn signing_keys(&self, store: &Store) -> Vec<[u8; 32]> {
        self.signing_keys.get().map_or_else(|| vec![store.key], |keys| keys())
    }

    /// Makes sessions with these tokens. Only the first call counts.
    pub fn attach_tokens(&self, tokens: Arc<Tokens>, desk: Arc<dyn DeskTokens>, audit: Audit) {
        if let Some(cluster) = self.cells.first().cluster() {
            cluster.keep_tokens(Arc::clone(&tokens));
        }
        self.issuer.get_or_init(|| Issuer { tokens, desk, audit });
    }

    /// How people sign in.
    pub fn sign_in_rules(&self) -> SignInRules {
        self.store.get().map(Store::rules).unwrap_or_default()
    }

    /// How people sign in from now on. Open sessions stay open.
    pub fn replace_sign_in_rules(&self, rules: SignInRules) {
        if let Some(store) = self.store.get() {
            *store.rules.lock() = rules;
        }
    }

    /// Makes this node's edits of one tenant that take several steps wait for each other.
    pub async fn editing(&self, tenant: TenantId) -> tokio::sync::OwnedMutexGuard<()> {
        let lock = Arc::clone(self.edits.lock().entry(tenant).or_default());
        lock.lock_owned().await
    }

    /// Changes a document here, and on a majority of a cluster's nodes. `change` runs again if another node's came first.
    pub async fn write_document<D: Document>(
        &self,
        tenant: TenantId,
        key: &str,
        change: impl FnOnce(Option<D>) -> Result<Option<D>, Error> + Clone + Send + 'static,
    ) -> Result<(), Error> {
        self.check_keeps_documents_of(tenant)?;
        self.store()?.records.update(tenant, key, change).await?;
        // A slow write may have missed the last copy of a move.
        self.check_keeps_documents_of(tenant)
    }

    pub(crate) fn node(&self, tenant: TenantId) -> &NodeHandle {
        self.cells.of(tenant)
    }

    pub(crate) fn has_tenant(&self, tenant: TenantId) -> bool {
        self.node(tenant).has_tenant(tenant)
    }

    pub(crate) fn store(&self) -> Result<&Store, Error> {
        self.store.get().ok_or(Error::NoDocuments)
    }

    pub(crate) fn documents(&self) -> Result<&Documents, Error> {
        Ok(&self.store()?.documents)
    }

    pub(crate) fn issuer(&self) -> Result<&Issuer, Error> {
        self.issuer.get().ok_or(Error::NoTokens)
    }
}
