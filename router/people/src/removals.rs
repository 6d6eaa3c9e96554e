//! A record of each erasure and removal, so that a node that is restored from an older backup repeats it.

use crate::administration::Administration;
use crate::error::Error;
use crate::users::{NODE, User};
use serde::{Deserialize, Serialize};
use std::io;
use tidegate_feature::{RecordError, kinds};
use tidegate_model::TenantId;
use tidegate_store::records::{BodyKey, Row, Step};

/// What was removed, by the ids that it had then. Its serialised form is stored.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Removal {
    /// A customer.
    Erasure {
        /// The ids by which features found their records.
        customers: Vec<u64>,
        /// Those whose keys were destroyed.
        conversations: Vec<u128>,
        /// Those of the directory.
        records: Vec<u64>,
        /// Whether open contacts were cancelled.
        cancels: bool,
    },
    /// One membership of a login.
    User {
        /// In lower case.
        login: String,
        /// None for a user of all tenants.
        tenant: Option<u32>,
        /// Other shards may have a later user with this login, who stays.
        #[serde(default)]
        created_ms: Option<u64>,
    },
    /// An agent.
    Agent {
        /// Their seat.
        seat: u64,
        /// How many agents had been removed from it before.
        removals: u32,
    },
    /// What was left of a removed agent.
    FormerAgent {
        /// The seat that they had.
        seat: u64,
        /// How many agents had been removed from it before.
        removals: u32,
    },
    /// The addresses, attributes and answers of a campaign's row.
    CampaignRow {
        /// The campaign's id.
        campaign: u32,
        /// The row's number.
        row: u32,
    },
    /// The rows of campaigns that were added for a number or an address while an erased customer had it.
    RowsAt {
        /// Its customer id.
        address: u64,
        /// In milliseconds since the Unix epoch.
        from_ms: u64,
        /// Inclusive.
        until_ms: u64,
    },
    /// A webhook.
    Webhook {
        /// Its id.
        id: u32,
    },
    /// An API token that was revoked.
    Token {
        /// Its id.
        id: String,
    },
    /// The former secret of an API token.
    TokenSecret {
        /// The token's id.
        id: String,
        /// When it was replaced. Other shards may have the new one, which stays.
        changed_ms: u64,
    },
}

/// A removal that a restore has taken from a later copy.
pub struct PendingRemoval {
    /// Whose it is.
    pub tenant: TenantId,
    /// None if it was stored under another secret.
    pub removal: Option<Removal>,
    row: Row,
}

impl Administration {
    /// Stores a removal that is complete.
    pub async fn note_removal(&self, tenant: TenantId, removal: &Removal) {
        let Ok(store) = self.store() else { return };
        let write = async {
            let mut key = [0; 16];
            getrandom::fill(&mut key).map_err(io::Error::other)?;
            let body = BodyKey::new(&store.key, &key).lock(&serde_json::to_string(removal).map_err(io::Error::from)?)?;
            store.records.commit(tenant, vec![Step::Write(Row::new(kinds::REMOVAL.number, key, Some(body)))]).await
        };
        if let Err(error) = write.await {
            tracing::error!(%tenant, %error, "a removal is done but not recorded: repeat it after a restore from an earlier backup");
        }
    }

    /// The same for a user.
    pub(crate) async fn note_removed_user(&self, user: &User) {
        self.note_removal(NODE, &Removal::User { login: user.login.clone(), tenant: user.tenant, created_ms: user.created_ms })
            .await;
    }

    /// The same for a token's former secret, which a backup would bring back.
    pub async fn note_rotation(&self, id: &str) {
        if let Some(changed_ms) = self.issuer().ok().and_then(|issuer| issuer.tokens.changed_ms(id)) {
            self.note_removal(TenantId::NONE, &Removal::TokenSecret { id: id.to_owned(), changed_ms }).await;
        }
    }

    /// Those that are still to be repeated.
    pub fn pending_removals(&self) -> Result<Vec<PendingRemoval>, Error> {
        let store = self.store()?;
        let Some(records) = store.records.records() else { return Ok(Vec::new()) };
        let mut pending = Vec::new();
        for tenant in records.tenants_with(kinds::PENDING_REMOVAL.number) {
            for row in records.by_key(tenant, kinds::PENDING_REMOVAL.number, &[], usize::MAX).map_err(RecordError::from)? {
                let text = row.body.as_ref().and_then(|body| BodyKey::new(&store.key, &row.key).open(body));
                pending.push(PendingRemoval { tenant, removal: text.and_then(|text| serde_json::from_str(&text).ok()), row });
            }
        }
        Ok(pending)
    }

    /// Removes a user again, if the backup had them.
    pub async fn repeat_user_removal(&self, login: &str, tenant: Option<u32>, created_ms: Option<u64>) -> Result<(), Error> {
        match self.membership(login, tenant).filter(|user| user.created_ms <= created_ms) {
            Some(user) => self.delete_user(&user).await,
            None => Ok(()),
        }
    }

    /// Revokes a token again, if the backup had it as it was before `before_ms`.
    pub async fn repeat_revocation(&self, id: &str, before_ms: u64) -> Result<(), Error> {
        let is_known = self.issuer().is_ok_and(|issuer| issuer.tokens.changed_ms(id).is_some_and(|at_ms| at_ms < before_ms));
        if is_known { self.end_token(id).await } else { Ok(()) }
    }

    /// Keeps a removal that has been repeated as any other.
    pub async fn finish_removal(&self, pending: PendingRemoval) -> Result<(), Error> {
        let Row { kind, key, body, .. } = pending.row;
        let steps = vec![Step::Write(Row::new(kind, key.clone(), None)), Step::Write(Row::new(kinds::REMOVAL.number, key, body))];
        Ok(self.store()?.records.commit(pending.tenant, steps).await.map(drop)?)
    }
}
