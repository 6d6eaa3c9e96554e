//! [`Installation`]: what a node would run, from its configuration and from the resources in its data directory.

use super::finding::{Finding, Topic};
use crate::channels::{Accounts, Registry};
use crate::config::{Checked, Membership};
use crate::data_dir::secret;
use crate::file_room::{DiskShare, FileRoom};
use crate::resources::{Catalogue, Declared};
use crate::shards::Directory;
use crate::system::wall_ms;
use anyhow::Context;
use serde::de::DeserializeOwned;
use std::fs::{self, File, TryLockError};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_ai_agents::AiConfig;
use tidegate_email::Email;
use tidegate_model::TenantId;
use tidegate_router::documents;
use tidegate_router::events::EventsConfig;
use tidegate_voice::Voice;

pub(super) struct Installation {
    pub(super) checked: Checked,
    /// Those from the API keep their confinement.
    pub(super) accounts: Accounts,
    pub(super) ai: Vec<AiConfig>,
    pub(super) tools: Vec<(TenantId, String)>,
    pub(super) file_room: FileRoom,
    /// How many tenants are in the file or have a resource.
    pub(super) tenants: u64,
    /// Whether a process holds the log.
    pub(super) is_running: bool,
}

impl Installation {
    /// Also returns what is wrong with the stored resources. Blocking.
    pub(super) fn read(checked: Checked) -> (Self, Vec<Finding>) {
        let dir = &checked.data_dir;
        let share = DiskShare::among(checked.tenants_without_file_quota(), dir);
        let file_room = FileRoom::new(dir, checked.files.tenant_bytes, share, checked.storage.is_some());
        let mut node = Self {
            checked,
            accounts: Accounts::default(),
            ai: Vec::new(),
            tools: Vec::new(),
            file_room,
            tenants: 0,
            is_running: false,
        };
        let mut findings = Vec::new();
        if node.is_edge() {
            return (node, findings);
        }
        let lock = File::open(node.log().join("lock"));
        node.is_running = lock.is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)));
        let catalogue = node.catalogue().unwrap_or_else(|error| {
            let (topic, unread) =
                (Topic::new("resources", ""), "the mailboxes, lines and AI agents from the console and the API are unknown");
            findings.push(topic.failed(error, "run this as the node's user, or restore the file from a backup"));
            findings.push(topic.not_checked(unread, "fix the data directory first"));
            None
        });
        if let Some(catalogue) = catalogue {
            (node.accounts, node.ai) = (catalogue.accounts(), catalogue.ai().collect());
            for tenant in catalogue.tenants() {
                node.tenants += 1;
                node.file_room.set_quota(tenant, catalogue.files_mib(tenant));
                node.tools.extend(catalogue.tool_names(tenant).into_iter().map(|name| (tenant, name)));
                for (key, fault) in catalogue.faults(tenant) {
                    let topic = Topic::new("resources", format!("{}/{key}", tenant.0));
                    // Here a semicolon leads to the next fault, not to a remedy.
                    let first = fault.split("; ").next().unwrap_or(&fault);
                    findings.push(topic.failed(first, "correct it in the console, or check [resources]"));
                }
            }
        } else {
            let Checked { accounts, ai, tenants, tools, .. } = &node.checked;
            node.tools = tools
                .iter()
                .filter(|(tenant, _)| node.is_home_of(*tenant))
                .map(|(tenant, tool)| (*tenant, tool.settings.name.clone()))
                .collect();
            node.accounts = Accounts(accounts.0.iter().filter(|one| node.is_home_of(one.account.tenant)).cloned().collect());
            node.ai = ai.iter().filter(|ai| node.is_home_of(ai.tenant)).cloned().collect();
            node.tenants = tenants.iter().filter(|tenant| node.is_home_of(tenant.id)).count() as u64;
        }
        (node, findings)
    }

    /// None before the first start, when opening it would write.
    fn catalogue(&self) -> anyhow::Result<Option<Catalogue>> {
        let dir = &self.checked.data_dir;
        let path = dir.join(documents::DIRECTORY);
        let unreadable = || format!("{} cannot be read", path.display());
        if !path.try_exists().with_context(unreadable)? || !self.log().exists() {
            return Ok(None);
        }
        crate::cluster::find_log(dir, self.checked.cluster.is_some())?;
        let documents = Arc::new(documents::Documents::inspect(&path, wall_ms).with_context(unreadable)?);
        let directory = self.checked.cluster.as_ref().map(|own| Directory::open(own, &documents, dir)).transpose()?;
        let secret = self.secret()?.unwrap_or_default();
        Ok(Some(Catalogue::open(&Registry::default(), documents, &secret, Declared::of(&self.checked), directory)))
    }

    /// None if the start would create it.
    pub(super) fn secret(&self) -> anyhow::Result<Option<Vec<u8>>> {
        self.checked.cluster.as_ref().map_or_else(
            || secret::read(&self.checked.data_dir),
            |own| crate::cluster::data_key::read(&self.checked.data_dir, own).map(Some),
        )
    }

    pub(super) fn is_edge(&self) -> bool {
        self.checked.cluster.as_ref().is_some_and(Membership::is_edge)
    }

    /// Whether the file gives a tenant to this node's shard.
    pub(super) fn is_home_of(&self, tenant: TenantId) -> bool {
        self.checked.cluster.as_ref().is_none_or(|own| own.layout.tenants.get(&tenant).map(|at| at.shard) == own.shard)
    }

    /// The log's directory.
    pub(super) fn log(&self) -> PathBuf {
        let dir = &self.checked.data_dir;
        if self.checked.cluster.is_some() { dir.join("cluster") } else { dir.clone() }
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = fs::DirEntry> {
        fs::read_dir(self.log())
            .into_iter()
            .flatten()
            .flatten()
            .filter(|file| file.file_name().to_string_lossy().starts_with("wal-"))
    }

    pub(super) fn cells(&self) -> u64 {
        self.checked.cluster.as_ref().map_or(1, |own| own.cells.into())
    }

    /// The size of a segment of the event journal.
    pub(super) fn event_segment_bytes(&self) -> u64 {
        EventsConfig::new(self.checked.data_dir.join("events")).segment_bytes.into()
    }

    /// Whether a line uses this listener. Otherwise a start does not open it.
    pub(super) fn has_line_at(&self, listen: SocketAddr) -> bool {
        self.accounts.of::<Voice>().iter().any(|(_, line)| line.listener().listen == listen)
    }

    /// The same for a mailbox.
    pub(super) fn has_mailbox_at(&self, listen: SocketAddr) -> bool {
        self.accounts.of::<Email>().into_iter().filter_map(|(_, mailbox)| mailbox.smtp).any(|smtp| smtp.listen == listen)
    }

    pub(super) fn sip(&self) -> Vec<tidegate_voice::settings::Listener> {
        let own = self.accounts.of::<Voice>().into_iter().map(|(_, line)| line.listener().clone());
        let mut all: Vec<_> = self.shared("sip").into_iter().chain(own).collect();
        all.sort_by_key(|listener| listener.listen);
        all.dedup_by_key(|listener| listener.listen);
        all
    }

    pub(super) fn smtp(&self) -> Vec<tidegate_email::settings::Listener> {
        let own = self.accounts.of::<Email>().into_iter().filter_map(|(_, mailbox)| mailbox.smtp);
        let mut all: Vec<_> = self.shared("smtp").into_iter().chain(own).collect();
        all.sort_by_key(|listener| listener.listen);
        all.dedup_by_key(|listener| listener.listen);
        all
    }

    /// A listener of `[resources]`, which opens with its first account.
    fn shared<L: DeserializeOwned>(&self, protocol: &str) -> Option<L> {
        crate::channels::from_json(self.checked.bounds.listeners.get(protocol).filter(|_| !self.is_edge())?).ok()
    }
}
