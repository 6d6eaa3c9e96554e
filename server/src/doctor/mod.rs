//! The checks of `tidegate doctor`: a configuration against this machine and the services that it names.
//!
//! [`diagnose`] first reads the `installation`, and then runs the other checks side by side until one deadline. They use the node's
//! own clients and start-up checks. None changes anything, so they may run beside a node.

mod certificates;
mod clock;
mod data;
mod disk;
mod finding;
mod installation;
mod left_out;
mod limits;
mod network;
mod services;
mod tail;

pub use finding::{Finding, Verdict};

use crate::config::Checked;
use finding::Topic;
use futures_util::future::BoxFuture;
use installation::Installation;
use std::sync::Arc;
use std::time::Duration;
use tidegate_email::Email;
use tidegate_voice::Voice;
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout_at};

/// Mailboxes, lines, models and peers that are tried at once.
const AT_ONCE: usize = 64;

/// Checks in progress, in the order of the report.
struct Checks {
    node: Arc<Installation>,
    places: Arc<Semaphore>,
    tasks: Vec<(Topic, JoinHandle<Vec<Finding>>)>,
}

/// Runs every check. One that is not done `within` this time fails, and may go on blocking a thread of the runtime.
#[inline(never)]
pub fn diagnose(checked: Checked, within: Duration) -> BoxFuture<'static, Vec<Finding>> {
    Box::pin(async move {
        let (deadline, topic) = (Instant::now() + within, Topic::new("configuration", ""));
        crate::listener::raise_open_file_limit();
        let mut findings = vec![topic.ok("the configuration is valid")];
        findings.extend(checked.warnings().iter().map(|warning| topic.warning(warning, "correct this setting")));
        let topic = Topic::new("data", checked.data_dir.display());
        let (node, faults) = match finish(&topic, spawn_blocking(|| Installation::read(checked)), deadline).await {
            Ok(read) => read,
            Err(unfinished) => return [findings, unfinished].concat(),
        };
        findings.extend(faults);
        let mut checks = Checks { node: Arc::new(node), places: Arc::new(Semaphore::new(AT_ONCE)), tasks: Vec::new() };
        checks.start_local();
        checks.start_remote();
        for (topic, task) in checks.tasks {
            findings.extend(finish(&topic, task, deadline).await.unwrap_or_else(|unfinished| unfinished));
        }
        findings.extend(left_out::list(&checks.node));
        findings
    })
}

async fn finish<T>(topic: &Topic, mut task: JoinHandle<T>, deadline: Instant) -> Result<T, Vec<Finding>> {
    match timeout_at(deadline, &mut task).await {
        Ok(ended) => ended.map_err(|panic| vec![topic.failed(panic, "report this as a bug")]),
        Err(_) => {
            task.abort();
            Err(vec![topic.failed("the check did not finish in time", "make sure that it responds, or raise --timeout")])
        }
    }
}

impl Checks {
    fn blocking(&mut self, check: &'static str, work: fn(&Topic, &Installation) -> Vec<Finding>) {
        let (topic, node) = (Topic::new(check, ""), Arc::clone(&self.node));
        self.tasks.push((topic.clone(), spawn_blocking(move || work(&topic, &node))));
    }

    fn spawn<F: Future<Output = Vec<Finding>> + Send + 'static>(&mut self, topic: Topic, work: impl FnOnce(Topic) -> F) {
        let (work, places) = (Box::pin(work(topic.clone())), Arc::clone(&self.places));
        let task = tokio::spawn(async move {
            let _place = places.acquire().await;
            work.await
        });
        self.tasks.push((topic, task));
    }

    fn start_local(&mut self) {
        let node = Arc::clone(&self.node);
        self.blocking("limits", |_, node| limits::check(node));
        if !node.is_edge() {
            self.blocking("disk", |_, node| disk::check(node));
            self.blocking("disk", |_, node| disk::recordings(node));
            self.blocking("data", data::check);
        }
        self.blocking("clock", |_, _| vec![clock::synchronised()]);
        self.blocking("certificate", |_, node| certificates::check(node));
        self.spawn(Topic::new("listen", ""), |_| network::listeners(node));
    }

    fn start_remote(&mut self) {
        let node = Arc::clone(&self.node);
        if let Some(own) = node.checked.cluster.clone().map(Arc::new) {
            // Edges do not call each other.
            for peer in own.layout.nodes.iter().filter(|peer| peer.id != own.me && peer.shard.or(own.shard).is_some()) {
                self.spawn(Topic::new("peer", &peer.name), |topic| network::peer(topic, Arc::clone(&own), peer.clone()));
            }
        }
        if !node.is_edge() {
            self.blocking("database", services::database);
            self.blocking("storage", services::storage);
        }
        for (account, mailbox) in node.accounts.of::<Email>() {
            let topic = Topic::new("mail", format!("{}/{}", account.tenant.0, account.name));
            if let Some(finding) = services::untouchable(&topic, &mailbox) {
                self.spawn(topic, |_| async { vec![finding] });
                continue;
            }
            self.spawn(topic.part("imap"), |topic| services::receiving(topic, mailbox.clone()));
            self.spawn(topic.part("send"), |topic| services::sending(topic, mailbox));
        }
        for (account, line) in node.accounts.of::<Voice>() {
            self.spawn(Topic::new("trunk", format!("{}/{}", account.tenant.0, account.name)), |topic| {
                services::trunks(topic, line)
            });
        }
        for ai in &node.ai {
            self.spawn(Topic::new("model", format!("{}/{}", ai.tenant.0, ai.profile.name)), |topic| {
                services::models(topic, ai.clone())
            });
        }
    }
}
