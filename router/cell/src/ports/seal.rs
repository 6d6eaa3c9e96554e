//! The seam to whoever encrypts what people say, before it is logged and before anything decides.
//!
//! The proposer has the texts of each entry sealed ([`Sealer::seal`]), and the keys made durable before the batch that
//! needs them ([`Sealer::make_durable`]), readers of transcripts have texts opened ([`Sealer::open`]). What lies between, the deciding code
//! and every replay of the log included, sees sealed bytes alone; so a replay decides the same when keys are gone. The cell refuses to know
//! keys (`tidegate_store::keys`). A seat names a claim and no conversation: the sealer hears outputs, to know whose it is.

use super::LogError;
use crate::primitive::Arc;
use tidegate_model::input::Input;
use tidegate_model::output::{Item, Output};
use tidegate_model::port::PortError;
use tidegate_model::{ClaimId, ConversationId, TenantId};

/// See the module head. Called from any thread.
pub trait Sealer: Send + Sync + 'static {
    /// Seals the texts of an input in its encoded entry. The same input gives the same bytes for as long as its key lives: by them
    /// repetitions are known. The cell logs nothing while it runs.
    ///
    /// # Errors
    /// Then the input is not taken.
    fn seal(&self, tenant: TenantId, input: &Input<'_>, entry: &mut Vec<u8>) -> Result<(), PortError>;

    /// Returns once every key that was used so far is durable. Called by the proposer, before each batch.
    ///
    /// # Errors
    /// Then the log takes nothing more: what is said could never be read.
    fn make_durable(&self) -> Result<(), LogError>;

    /// Whether a body is sealed under a key that another replica may have and this one has not: it must be asked there.
    fn lacks(&self, tenant: TenantId, conversation: ConversationId, item: &Item, body: &[u8]) -> bool {
        let _ = (tenant, conversation, item, body);
        false
    }

    /// The body of an item as it was given; [`ERASED`](tidegate_model::port::ERASED) when its key is destroyed, empty when it cannot be
    /// opened for another reason. One that was logged unsealed stays as it is.
    fn open(&self, tenant: TenantId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]>;

    /// What was decided, in the order of the log, from replay and egress alike.
    fn hear(&self, tenant: TenantId, output: &Output);

    /// The log was replayed: claims that are open, and which conversations it still has something of.
    fn begin(&self, claims: &[(TenantId, ClaimId, ConversationId)], is_known: &dyn Fn(TenantId, ConversationId) -> bool);
}
