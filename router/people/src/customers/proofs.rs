//! Conversations in which a number or an address was verified, such as a web guest's.
//!
//! A proof links every conversation that has it. So when an address leaves a record, its proofs are replaced by one for that holder
//! alone, and the next holder's conversations link to none of theirs.

use super::Directory;
use super::index::Handle;
use crate::error::Error;
use tidegate_identity::{Identity, proof_id};
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::ids::IdentityId;
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::{ConversationId, CustomerId, EventId};

impl Directory<'_> {
    /// With `until_ms`, that of the holder who had the identity until then.
    fn proof(&self, identity: &Identity, until_ms: Option<u64>) -> Option<(IdentityId, Evidence)> {
        let (by, value) = match identity {
            Identity::Phone(number) => (Evidence::Phone, number),
            Identity::Email(address) => (Evidence::Email, address),
            _ => return None,
        };
        let value = until_ms.map_or_else(|| value.clone(), |until_ms| format!("{value}\n{until_ms}"));
        Some((proof_id(self.tenant, by, &value), by))
    }

    /// The conversations that have this proof and are not erased, which a proof outlives.
    pub(super) async fn holders_of(&self, proof: IdentityId) -> Result<Vec<ConversationId>, Error> {
        let mut holders = Vec::new();
        for holder in self.node().query(self.tenant, move |machine| tidegate_core::tenant::holders_of(machine, proof)).await? {
            holders.extend(self.has_key(holder).await?.then_some(holder));
        }
        Ok(holders)
    }

    pub(super) async fn has_key(&self, conversation: ConversationId) -> Result<bool, Error> {
        Ok(!self.conversations(Handle::Conversation(conversation)).await?.is_empty())
    }

    /// Where an identity was verified, apart from its own threads.
    pub(super) async fn verified_in(&self, identity: &Identity, until_ms: Option<u64>) -> Result<Vec<ConversationId>, Error> {
        let Some((proof, _)) = self.proof(identity, until_ms) else { return Ok(Vec::new()) };
        let mut holders = self.holders_of(proof).await?;
        if !holders.is_empty() {
            let own = self.conversations(self.handle(identity)).await?;
            holders.retain(|holder| !own.contains(holder));
        }
        Ok(holders)
    }

    /// Leaves an identity's proofs with the holder who had it until this time.
    pub(super) async fn retire_proofs(&self, identity: &Identity, until_ms: u64) -> Result<(), Error> {
        let Some(((old, by), (new, _))) = self.proof(identity, None).zip(self.proof(identity, Some(until_ms))) else {
            return Ok(());
        };
        for conversation in self.holders_of(old).await? {
            let Some(account) = self.node().query(self.tenant, move |machine| machine.account_of(conversation)).await? else {
                continue;
            };
            let replacement = InboundAct::Prove { identity: new, by, witness: Witness::Platform };
            for (event, act) in
                [(EventId::NONE, InboundAct::Disprove { identity: old }), (EventId(new.0 ^ conversation.0), replacement)]
            {
                let inbound = Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
                self.node().submit(self.tenant, &Input::Inbound(inbound)).await?;
            }
        }
        Ok(())
    }
}
