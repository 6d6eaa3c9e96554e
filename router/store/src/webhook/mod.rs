//! Webhook subscriptions as data: their settings, their files, and the delivery plan. The node sends them.

mod plan;
mod problem;
mod records;
mod settings;
mod store;

pub use plan::{Answer, Attempt, Counts, Lane, Letter, Next, Pace, Pending, Plan, RETRY_AFTER_MAX_MS, Ticket, Verdict};
pub use records::{BookError, Pause, Secret, Standing, Subscription, decode_letters, encode_letters};
pub use settings::{Draft, HOOKS_PER_TENANT_MAX, HookError, HookView, SECRET_BYTES, URL_BYTES_MAX, UrlError, WebhooksConfig};
pub use {
    records::{Part, file_name},
    settings::{checked_secret, new_secret, place_of},
    store::{Files, Kept, Store},
};
