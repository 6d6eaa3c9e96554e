//! The servers that the node calls: its database, its bucket, mail servers, SIP trunks and models.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use super::{clock, tail};
use crate::system::wall_ms;
use tidegate_ai_agents::AiConfig;
use tidegate_channels::channel::TestStep;
use tidegate_email::check;
use tidegate_email::settings::Settings as Mailbox;
use tidegate_history::{Database, Inspection, Tables, inspect};
use tidegate_model::{Seq, Timestamp};

const ASK_PROVIDER: &str = "compare the address and the login with those from the provider";

pub(super) fn database(topic: &Topic, node: &Installation) -> Vec<Finding> {
    let settings = &node.checked.history;
    let is_server = matches!(settings.database, Some(Database::Postgres { .. }));
    let found = match inspect(settings, &node.checked.data_dir.join("history"), wall_ms) {
        Ok(found) => found,
        Err(error) if is_server => return vec![topic.failed(error, "check history.url, and that the server runs")],
        Err(error) => return vec![topic.failed(error, "check data_dir, the user and the release, or restore a backup")],
    };
    let tables = match (found.tables, is_server) {
        (Tables::Missing, false) => topic.ok("the node will create its SQLite database"),
        (Tables::Current, false) => topic.ok("the SQLite database opens, and its schema is current"),
        (Tables::Missing, true) => topic.ok("signed in to PostgreSQL; the user may create the tables"),
        (Tables::Current, true) => topic.ok("signed in to PostgreSQL; the schema is current, and the user may write it"),
        (Tables::Older, _) => topic.warning(
            "the start will upgrade the schema, which was not tried",
            "back up the database, and let the node's user own it",
        ),
    };
    [tables]
        .into_iter()
        .chain(found.connections_max.map(|limit| connections(limit, node)))
        .chain(against_log(topic, node, &found))
        .chain(is_server.then(|| clock::against_machine("database", found.skew_ms)))
        .collect()
}

/// The nodes of a shard share the database.
fn connections(limit: u64, node: &Installation) -> Finding {
    let (topic, needed) = (Topic::new("database", "connections"), Inspection::connections_needed(node.cells()));
    let wanted = needed.end() * node.checked.cluster.as_ref().map_or(1, |own| own.nodes.len() as u64);
    let detail = format!("PostgreSQL allows this user {limit} connection(s), and up to {wanted} are needed");
    let remedy = "raise max_connections, or the CONNECTION LIMIT of the user or the database";
    if limit < *needed.start() {
        topic.failed(detail, remedy)
    } else if limit < wanted {
        topic.warning(detail, remedy)
    } else {
        topic.ok(detail)
    }
}

/// A cluster node's log may rightly be behind the database.
fn against_log(topic: &Topic, node: &Installation, found: &Inspection) -> Option<Finding> {
    if found.tables == Tables::Missing {
        return None;
    }
    let mut fits = Ok(());
    let compare = |seq, at| {
        if fits.is_ok() {
            fits = found.check_entry(seq, at);
        }
    };
    let Some(Ok(Some((last, _)))) = node.checked.cluster.is_none().then(|| tail::last(&node.log(), compare)) else {
        return Some(topic.not_checked("the database was not compared with the log", "read the node's messages when it starts"));
    };
    // The next entry will be later than all that are stored.
    let error = fits.and(found.check_entry(Seq(last.0 + 1), Timestamp(u64::MAX))).err()?;
    Some(topic.failed(error, "restore it from a backup"))
}

pub(super) fn storage(topic: &Topic, node: &Installation) -> Vec<Finding> {
    let Some(settings) = &node.checked.storage else { return Vec::new() };
    match crate::bucket::try_reading(settings) {
        Ok(()) => vec![
            topic.ok("the key may read from the bucket"),
            topic.not_checked("writing and deleting objects was not tried", "make sure that the key may do both"),
        ],
        Err(error) => vec![topic.failed(error, "check the endpoint, the bucket, the region and the key in [storage]")],
    }
}

/// A provider may replace a refresh token when it is used, and only the node can store the new one.
pub(super) fn untouchable(topic: &Topic, mailbox: &Mailbox) -> Option<Finding> {
    mailbox.oauth.as_ref()?.refresh_token_file.as_ref()?;
    Some(topic.not_checked("signing in could use up the node's OAuth refresh token", "try it on the running node"))
}

pub(super) async fn receiving(topic: Topic, mailbox: Mailbox) -> Vec<Finding> {
    match check::receiving(&mailbox).await {
        Some(Ok(_)) => vec![topic.ok("signed in, and opened the folder")],
        Some(Err(failure)) => vec![topic.failed(failure, ASK_PROVIDER)],
        None => Vec::new(),
    }
}

pub(super) async fn sending(topic: Topic, mailbox: Mailbox) -> Vec<Finding> {
    if mailbox.send.server.is_none() {
        return vec![topic.warning("replies are written to a directory and not sent", "set send.server to send them")];
    }
    match check::sending(&mailbox, None, 0).await {
        Ok(()) => vec![
            topic.ok("the server accepts mail from this address"),
            topic.not_checked(
                "mail to other domains, for which a relay may need a login, was not tried",
                "write to the mailbox from an outside address, and see that the reply arrives",
            ),
        ],
        Err(failure) => vec![topic.failed(failure, ASK_PROVIDER)],
    }
}

pub(super) async fn trunks(topic: Topic, line: tidegate_voice::Config) -> Vec<Finding> {
    let finding = |(name, step): (String, Option<TestStep>)| match step {
        Some(step) => tested(&topic.part(&name), &step),
        None => topic.part(&name).not_checked("it has no server to test", "call the line to try it"),
    };
    tidegate_voice::test_trunks(line).await.into_iter().map(finding).collect()
}

pub(super) async fn models(topic: Topic, ai: AiConfig) -> Vec<Finding> {
    tidegate_ai_agents::test_models(&ai).await.iter().map(|step| tested(&topic.part(step.step()), step)).collect()
}

fn tested(topic: &Topic, step: &TestStep) -> Finding {
    if step.is_ok() { topic.ok(step.detail()) } else { topic.failed(step.detail(), ASK_PROVIDER) }
}
