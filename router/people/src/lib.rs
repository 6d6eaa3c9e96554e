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

pub use account_mail::{BASE_URL_PATTERN, Language, NotMailed, base_url_of};
pub use administration::{Administration, AgentKey, DEFAULT_SESSION_S, SignInRules, TotpRule};
pub use agents::LoginChange;
pub use customers::erase::{ERASED_REASON, ErasurePlan};
pub use customers::events::announce;
pub use customers::index::{customers_and_blocks, enforce_blocks};
pub use customers::list::Listing;
pub use customers::sources::Sources;
pub use customers::{Customer, Details, Directory, Record, RecordState};
pub use deletion::{LifecycleChanges, RemoveFromServer};
pub use error::{Conflict, Error, SeatError};
pub use first_administrator::first_administrator_code;
pub use lifecycle::{Deletion, Lifecycle, enforce_lifecycle, is_file_of_deleted_tenant, lifecycle_of};
pub use mailer::{Mail, Mailbox, Mailer};
pub use new_work::NewWork;
pub use placement::WantedPlace;
pub use policy_parts::{Part, PartError, PartKind};
pub use policy_text::{Change, EditedText};
pub use policy_versions::PolicyVersion;
pub use queues::QueueDefinition;
pub use removals::{PendingRemoval, Removal};
pub use revision::{Precondition, Revision};
pub use sessions::actor;
pub use shard_requests::ShardRequest;
pub use shards::{DirectoryError, ListedShard, Placement, Shards};
pub use sign_in::{Attempt, Credentials, FirstAdministrator, RefusalLog, Session};
pub use switching::{Choice, Wanted};
pub use templates::{TEMPLATES, Template};
pub use tenants::{FirstPolicy, TenantSummary};
pub use users::{LOGIN_PATTERN, LOGIN_RULE, User, is_name, login_of};
