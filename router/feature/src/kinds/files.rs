//! The table of files: every [`File`] that a node may keep in its data directory, whose it is, and what its loss means.
//!
//! Each cell but the first has the same names under `cells/NUMBER/`.

/// A file of a data directory, or a directory with all that it holds.
#[derive(Clone, Copy, Debug)]
pub struct File {
    /// Its path. A final `*` stands for any text. With a final slash, the inventory lists each file of the directory.
    pub name: &'static str,
    /// What writes it.
    pub owner: Owner,
    /// What happens when it is missing.
    pub loss: Loss,
}

/// The part of a node that writes a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The log and its snapshots.
    Log,
    /// The key store.
    Keys,
    /// API tokens and the node's secret.
    Tokens,
    /// The audit log.
    Audit,
    /// Replicated documents, each of a [`Kind`](super::Kind).
    Documents,
    /// The history database and retention.
    History,
    /// The event journal.
    Events,
    /// Webhook delivery.
    Webhooks,
    /// Attachments and recordings.
    Attachments,
    /// The texts of policies.
    Policies,
    /// Channels and their accounts.
    Channels,
    /// Agents' verdicts on AI drafts.
    Drafts,
    /// The built-in embedding model, which the operator installs.
    Models,
    /// What the node has applied of its configuration.
    Configuration,
    /// The data directory itself: its lock, its inventory and the marks of a restore.
    Directory,
}

/// What happens when a file is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The node depends on it. Its owner rebuilds it or stops the start.
    Checked,
    /// The node depends on it. The inventory watches it, and logs this consequence.
    Logged(&'static str),
    /// The node does without it.
    Ignored,
}

const fn file(name: &'static str, owner: Owner, loss: Loss) -> File {
    File { name, owner, loss }
}

/// Every file. The first row that matches a path counts.
pub const FILES: &[File] = &[
    file("wal-*", Owner::Log, Loss::Checked),
    file("spare-*", Owner::Log, Loss::Checked),
    file("snap-*", Owner::Log, Loss::Checked),
    file("watermark", Owner::Log, Loss::Checked),
    file("cluster", Owner::Log, Loss::Checked),
    file("trust-copy-*", Owner::Log, Loss::Ignored),
    file("keys", Owner::Keys, Loss::Checked),
    file("token.key", Owner::Tokens, Loss::Checked),
    file("data.key", Owner::Tokens, Loss::Checked),
    file("audit-before-joining-*", Owner::Audit, Loss::Ignored),
    file("tokens.json", Owner::Tokens, Loss::Logged("API tokens are no longer accepted")),
    file("audit/", Owner::Audit, Loss::Logged("the audit log is incomplete")),
    file(
        "documents/records.sqlite",
        Owner::Documents,
        Loss::Logged("a customer, a campaign and all else that tenants have saved is lost, unless another node has it"),
    ),
    file("documents/records.sqlite-*", Owner::Documents, Loss::Ignored),
    file("documents/tmp-*", Owner::Documents, Loss::Ignored),
    file("documents/log", Owner::Documents, Loss::Ignored),
    file(
        "documents/",
        Owner::Documents,
        Loss::Logged("a user, a tenant's name or something else made in the console or over the API is lost"),
    ),
    file(
        "history/history.sqlite",
        Owner::History,
        Loss::Logged("reports, search and transcripts from before the log's start are lost, unless the history is in PostgreSQL"),
    ),
    file("history", Owner::History, Loss::Ignored),
    file("retention-clock.json", Owner::History, Loss::Ignored),
    file("events", Owner::Events, Loss::Logged("old events are lost")),
    file("webhooks/", Owner::Webhooks, Loss::Logged("the webhook has lost its settings, its position or its dead letters")),
    file("webhooks", Owner::Webhooks, Loss::Logged("all webhooks are lost")),
    file("blobs", Owner::Attachments, Loss::Logged("all attachments are lost")),
    file("policies/", Owner::Policies, Loss::Logged("the text of this policy may not be shown")),
    file("accounts/", Owner::Channels, Loss::Logged("the channel account has lost its position at the provider")),
    file("sip-phones.json", Owner::Channels, Loss::Ignored),
    file("opt-outs", Owner::Channels, Loss::Ignored),
    file("drafts/", Owner::Drafts, Loss::Logged("agents' verdicts on drafts are lost")),
    file("models", Owner::Models, Loss::Ignored),
    file("configuration.json", Owner::Configuration, Loss::Logged("edits to the configuration file count as conflicts")),
    file(
        "file-accounts.json",
        Owner::Configuration,
        Loss::Logged("an account that has left the configuration file may keep its open contacts"),
    ),
    file("placement", Owner::Configuration, Loss::Logged("a change of a tenant's cell may go unnoticed")),
    file("first-inbox.json", Owner::Configuration, Loss::Ignored),
    file("lock", Owner::Directory, Loss::Checked),
    file("inventory", Owner::Directory, Loss::Ignored),
    file("accept-loss", Owner::Directory, Loss::Ignored),
    file("restored", Owner::Directory, Loss::Ignored),
    file("restore-unfinished", Owner::Directory, Loss::Ignored),
    file("tmp-backup-*", Owner::Directory, Loss::Ignored),
];

impl File {
    /// The row of a path in a data directory. A `.new` file has the row of the file that it will replace.
    pub fn of(path: &str) -> Option<&'static Self> {
        let in_cell = path.strip_prefix("cells/").and_then(|rest| rest.split_once('/'));
        let path = in_cell.filter(|(cell, _)| cell.parse::<u32>().is_ok()).map_or(path, |(_, rest)| rest);
        let path = path.strip_suffix(".new").unwrap_or(path);
        FILES.iter().find(|file| covers(file.name, path))
    }

    /// Whether it is, or lies below, this name at the top of a data directory.
    pub fn is_under(&self, top: &str) -> bool {
        covers(self.name.split_once('/').map_or(self.name, |(first, _)| first), top)
    }
}

fn covers(name: &str, path: &str) -> bool {
    match name.strip_suffix('*') {
        Some(start) => path.starts_with(start),
        None => path.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || name.ends_with('/')),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_has_its_row() {
        for (path, name) in [
            ("wal-00000001.seg", Some("wal-*")),
            ("cells/2/events/wal-00000001.seg", Some("events")),
            ("tokens.json.new", Some("tokens.json")),
            ("webhooks/00000001.cur", Some("webhooks/")),
            ("history/history.sqlite-wal", Some("history")),
            ("cells/notes/keys", None),
            ("keys.txt", None),
        ] {
            assert_eq!(File::of(path).map(|file| file.name), name, "{path}");
        }
    }

    #[test]
    fn no_row_is_hidden_by_an_earlier_one() {
        for file in FILES {
            assert_eq!(File::of(file.name).map(|found| found.name), Some(file.name));
        }
    }
}
