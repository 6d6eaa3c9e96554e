//! Prepares a channel as a server does: checks one table of its settings, and gives it a host on the reference router.

use crate::contract::blobs::Memory;
use crate::contract::every::SECRET;
use crate::contract::providers::{ACCOUNT, ports};
use crate::contract::support::{Reference, TENANT, ring};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tidegate_channels::TokenAuthority;
use tidegate_channels::auth::system_clock;
use tidegate_channels::channel::{Channel, Check, Host};
use tidegate_channels::provider::Account;
use tidegate_model::policy::AccountProfile;

/// The file that holds [`secret`], as settings name it.
pub(crate) const SECRET_FILE: &str = "secret";

/// Long enough for any token or password.
pub(crate) fn secret() -> String {
    SECRET.repeat(2)
}

pub(crate) fn account() -> Account {
    Account { tenant: TENANT, account: ACCOUNT, name: "contract".to_owned() }
}

/// The checked account, and the directory of its files.
pub(crate) fn checked<C: Channel>(channel: &C, mut settings: Value) -> (Vec<(Account, C::Config)>, TempDir) {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join(SECRET_FILE), secret()).expect("a file");
    (settings["name"], settings["account"]) = (json!(account().name), json!(ACCOUNT.0));
    let mut check = Check::new(account(), AccountProfile::new(account().name, C::DELIVERY), directory.path(), None);
    let config = channel.check(&serde_json::from_value(settings).expect("settings"), &mut check);
    assert_eq!(check.errors, []);
    (vec![(account(), config.expect("a configuration"))], directory)
}

pub(crate) fn host(port: &Reference) -> Host {
    let mut ports = ports(port);
    ports.blobs = Some(Arc::new(Memory::new(port.clone(), 1 << 20)));
    Host::new(ports, Arc::new(port.clone()), Arc::new(TokenAuthority::new(ring(1), system_clock())), [7; 32])
}

/// Waits for an event. The limit only turns a hang into a failure.
pub(crate) async fn eventually<T>(what: &str, event: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), event).await.unwrap_or_else(|_| panic!("{what} never came"))
}
