//! The keys of all cells of a node behind one cell's seam: what a tenant says is sealed under the keys of its home, wherever it is decided.
//!
//! So a move copies no key, an erasure has one place, and what is repeated behind a move has the same bytes as before it. It refuses to know
//! how a key gets here (`settle`).

use super::place_of;
use super::routing_table::Atlas;
use std::sync::Arc;
use tidegate_cell::cell::{LogError, Sealer};
use tidegate_model::input::Input;
use tidegate_model::output::{Item, Output};
use tidegate_model::port::PortError;
use tidegate_model::{ClaimId, ConversationId, TenantId};
use tidegate_store::keys::Keys;

/// See the module head.
pub struct Keyring {
    /// This cell's keys.
    pub own: Keys,
    /// Cell 1 first.
    pub all: Arc<[Keys]>,
    /// Which cell has each tenant.
    pub atlas: Arc<Atlas>,
}

impl Keyring {
    fn of(&self, tenant: TenantId) -> &Keys {
        // A tenant that no configuration names was created in cell 1.
        self.all.get(self.atlas.home(tenant).and_then(place_of).unwrap_or(0)).unwrap_or(&self.own)
    }

    /// The keys that must learn of a tenant's claim. While its home is not known yet, that is all of them.
    fn learners(&self, tenant: TenantId, has_just_come: bool) -> &[Keys] {
        let is_unsure = (has_just_come || !self.atlas.is_drawn()) && self.atlas.home(tenant).is_none();
        if is_unsure { &self.all[..] } else { std::slice::from_ref(self.of(tenant)) }
    }
}

#[deny(clippy::missing_trait_methods)]
impl Sealer for Keyring {
    fn seal(&self, tenant: TenantId, input: &Input<'_>, entry: &mut Vec<u8>) -> Result<(), PortError> {
        self.of(tenant).seal(tenant, input, entry)
    }

    /// Another cell's key is on a majority before it is used here.
    fn make_durable(&self) -> Result<(), LogError> {
        self.own.make_durable()
    }

    fn lacks(&self, tenant: TenantId, conversation: ConversationId, item: &Item, body: &[u8]) -> bool {
        self.of(tenant).lacks(tenant, conversation, item, body)
    }

    fn open(&self, tenant: TenantId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        self.of(tenant).open(tenant, item, body)
    }

    fn hear(&self, tenant: TenantId, output: &Output) {
        if matches!(output, Output::Seat { .. } | Output::Moved(_)) {
            self.learners(tenant, matches!(output, Output::Moved(_))).iter().for_each(|keys| keys.hear(tenant, output));
        }
    }

    fn begin(&self, claims: &[(TenantId, ClaimId, ConversationId)], is_known: &dyn Fn(TenantId, ConversationId) -> bool) {
        for claims in claims.chunk_by(|one, next| one.0 == next.0) {
            self.learners(claims[0].0, true).iter().for_each(|keys| keys.begin(claims, is_known));
        }
    }
}
