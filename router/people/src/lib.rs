//! Who uses a node and what they administer: users, passwords, sessions, single sign-on, rate limits, tenants, queues and customers.
//!
//! It has no requests, responses or statuses. `tidegate-api` reads a request, calls this crate, and turns an error into a response.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod account_mail;
mod administration;
mod agents;
mod customers;
mod deletion;
mod error;
mod first_administrator;
mod lifecycle;
mod mailer;
mod memberships;
mod new_work;
pub mod oidc;
mod own_seat;
mod passwords;
mod placement;
mod policy_parts;
mod policy_text;
mod policy_versions;
mod queues;
pub mod rates;
mod removals;
mod requests;
mod revision;
mod seats;
mod sessions;
mod shard_requests;
mod shards;
mod sign_in;
mod switching;
mod templates;
mod tenants;
mod token_creators;
mod totp;
mod users;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::account_mail::{BASE_URL_PATTERN, Language, NotMailed, base_url_of};
    pub use crate::administration::{Administration, AgentKey, DEFAULT_SESSION_S, SignInRules, TotpRule};
    pub use crate::agents::LoginChange;
    pub use crate::customers::erase::{ERASED_REASON, ErasurePlan};
    pub use crate::customers::events::announce;
    pub use crate::customers::index::{customers_and_blocks, enforce_blocks};
    pub use crate::customers::list::Listing;
    pub use crate::customers::sources::Sources;
    pub use crate::customers::{Customer, Details, Directory, Record, RecordState};
    pub use crate::deletion::{LifecycleChanges, RemoveFromServer};
    pub use crate::error::{Conflict, Error, SeatError};
    pub use crate::first_administrator::first_administrator_code;
    pub use crate::lifecycle::{Deletion, Lifecycle, enforce_lifecycle, is_file_of_deleted_tenant, lifecycle_of};
    pub use crate::mailer::{Mail, Mailbox, Mailer};
    pub use crate::new_work::NewWork;
    pub use crate::placement::WantedPlace;
    pub use crate::policy_parts::{Part, PartError, PartKind};
    pub use crate::policy_text::{Change, EditedText};
    pub use crate::policy_versions::PolicyVersion;
    pub use crate::queues::QueueDefinition;
    pub use crate::removals::{PendingRemoval, Removal};
    pub use crate::revision::{Precondition, Revision};
    pub use crate::sessions::actor;
    pub use crate::shard_requests::ShardRequest;
    pub use crate::shards::{DirectoryError, ListedShard, Placement, Shards};
    pub use crate::sign_in::{Attempt, Credentials, FirstAdministrator, RefusalLog, Session};
    pub use crate::switching::{Choice, Wanted};
    pub use crate::templates::{TEMPLATES, Template};
    pub use crate::tenants::{FirstPolicy, TenantSummary};
    pub use crate::users::{LOGIN_PATTERN, LOGIN_RULE, User, is_name, login_of};
    pub use tidegate_identity::internal::{Country, EMAIL_BYTES_MAX, Identity};

    /// Gives a provider another map of roles. Open sessions stay open.
    pub fn replace_role_map(provider: &crate::oidc::Provider, map: Vec<crate::oidc::RoleOf>) {
        provider.replace_map(map);
    }

    /// Has a provider sign its states with the first of these secrets and accept all of them, whatever they are at the time.
    pub fn sign_states_with(provider: &crate::oidc::Provider, secrets: std::sync::Arc<dyn Fn() -> Vec<Vec<u8>> + Send + Sync>) {
        provider.follow_secrets(secrets);
    }

    /// Counts a request for a password reset against its limits.
    pub fn admit_reset(rates: &crate::rates::Rates, name: &str, address: Option<std::net::IpAddr>) -> Result<(), Error> {
        rates.reset(name, address)
    }
}
