//! Where the phones that registered at this node are. Each login has one [`Binding`]; those over UDP are kept in a file.

use crate::line::Line;
use crate::sip::{Flow, Stack};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::UNIX_EPOCH;
use tokio::sync::Notify;

/// A listener's address, and a key of [`Line::phone_keys`].
type Key = (SocketAddr, String);

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Binding {
    pub contact: String,
    /// Where its REGISTER came from.
    pub peer: SocketAddr,
    pub registered_ms: u64,
    pub expires_ms: u64,
    /// None over UDP.
    #[serde(skip)]
    pub connection: Option<Flow>,
}

pub(super) struct Bindings {
    all: Mutex<BTreeMap<Key, Binding>>,
    file: Option<PathBuf>,
    pub changed: Notify,
}

pub(super) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

fn key_at(line: &Line, phone: &str) -> Key {
    (line.listener.stack.bound, phone.to_owned())
}

impl Binding {
    fn is_live(&self) -> bool {
        now_ms() < self.expires_ms && !self.connection.as_ref().is_some_and(Flow::is_closed)
    }

    pub(super) fn flow(&self, stack: &Arc<Stack>) -> Flow {
        self.connection.clone().unwrap_or_else(|| stack.datagrams(self.peer))
    }
}

impl Bindings {
    /// A file that cannot be read costs only the time until the phones register again.
    pub(super) fn open(file: Option<PathBuf>) -> Self {
        let stored = file.as_ref().and_then(|file| serde_json::from_slice::<Vec<_>>(&std::fs::read(file).ok()?).ok());
        Self { all: Mutex::new(stored.into_iter().flatten().collect()), file, changed: Notify::new() }
    }

    pub(super) fn get(&self, line: &Line, phone: &str) -> Option<Binding> {
        let is_usable = |own: &&Binding| own.is_live() && line.config.egress.allows(own.peer.ip().to_canonical());
        self.all.lock().get(&key_at(line, phone)).filter(is_usable).cloned()
    }

    pub(super) fn has_host(&self, host: IpAddr) -> bool {
        self.all.lock().values().any(|own| own.peer.ip().to_canonical() == host && own.is_live())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.lock().is_empty()
    }

    pub(super) fn put(&self, line: &Line, phone: &str, binding: Binding) {
        self.all.lock().insert(key_at(line, phone), binding);
        self.changed.notify_one();
    }

    /// `*` stands for any contact.
    pub(super) fn remove(&self, phone: &str, contact: &str) {
        self.all.lock().retain(|(_, key), own| key != phone || contact != "*" && own.contact != contact);
        self.changed.notify_one();
    }

    /// Forgets bindings that have expired, or whose login none of these lines has. Returns the flows of the others.
    pub(super) fn prune(&self, lines: &[Arc<Line>]) -> Vec<Flow> {
        let phones = lines.iter().flat_map(|line| line.phone_keys.values().map(move |phone| (key_at(line, phone), line)));
        let phones: BTreeMap<_, _> = phones.collect();
        let mut all = self.all.lock();
        all.retain(|key, own| {
            own.is_live() && phones.get(key).is_some_and(|line| line.config.egress.allows(own.peer.ip().to_canonical()))
        });
        all.iter().map(|(key, own)| own.flow(&phones[key].listener.stack)).collect()
    }

    pub(super) async fn save(&self) -> io::Result<()> {
        let Some(file) = self.file.clone() else { return Ok(()) };
        let kept: Vec<_> = self.all.lock().clone().into_iter().filter(|(_, own)| own.connection.is_none()).collect();
        let write = move || {
            if kept.is_empty() && !file.exists() {
                return Ok(());
            }
            let new = file.with_extension("new");
            std::fs::write(&new, serde_json::to_vec(&kept)?).and_then(|()| std::fs::rename(new, file))
        };
        tokio::task::spawn_blocking(write).await?
    }
}
