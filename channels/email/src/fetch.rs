//! Follows an IMAP folder by UID, on the leader. The cursor moves only past messages that are durable.

use crate::imap::Folder;
use crate::intake::{Envelope, Incoming};
use crate::leader::Leader;
use crate::message::Unreadable;
use crate::server::{Failure, Server, Step};
use crate::settings::{Existing, Imap};
use crate::state::{Cursor, Saved};
use futures_util::future::try_join_all;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_channels::provider::health::Operation;
use tidegate_model::port::PortError;
use tokio::sync::Mutex;

/// Messages and bytes that are fetched at once.
const BATCH: usize = 32;
const BATCH_BYTES: usize = 8 << 20;
/// How much is kept of each end of a message that is too large. Its text stands before its attachments or after them.
const END_BYTES: usize = 256 << 10;
/// Failed fetches of one message after which it is set aside, if the server hands a later one over.
const TRIES_MAX: u32 = 5;
const BACKOFF_MAX: Duration = Duration::from_secs(600);

pub struct Fetcher<'a> {
    leader: &'a Leader,
    imap: &'a Imap,
    /// Held while messages or the position are stored.
    busy: &'a Mutex<()>,
    /// Failures since the last success.
    failures: u32,
    /// The first UID of a fetch that failed, and how often it has.
    stuck: (u32, u32),
}

impl<'a> Fetcher<'a> {
    /// Runs until it is dropped, which interrupts nothing unless it holds `busy`.
    pub async fn run(leader: &'a Leader, imap: &'a Imap, busy: &'a Mutex<()>) {
        let (mut this, health) = (Self { leader, imap, busy, failures: 0, stuck: (0, 0) }, &leader.mailbox.shared.health);
        let (ingress, tenant) = (&leader.mailbox.host.ports.ingress, leader.mailbox.account.tenant);
        let is_suspended = || ingress.check_active(tenant) == Err(PortError::Suspended);
        loop {
            // The folder keeps its mail meanwhile.
            while is_suspended() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            let Err(failure) = this.follow().await;
            if is_suspended() {
                continue;
            }
            if matches!(failure.step, Step::Token | Step::Login | Step::Folder) {
                leader.login.refused().await;
                health.broken(Operation::Poll, &failure);
            } else {
                health.stumbled(Operation::Poll, &failure);
            }
            let pause = Duration::from_secs((1 << this.failures.min(10)).min(imap.poll_s.into()));
            tokio::time::sleep(pause.max(backoff(&failure).unwrap_or_default())).await;
            this.failures += 1;
        }
    }

    async fn follow(&mut self) -> Result<std::convert::Infallible, Failure> {
        let Leader { mailbox, state, login, .. } = self.leader;
        let fetched_s = self.save(|saved| *saved.fetched_s.get_or_insert(mailbox.now_s())).await?;
        mailbox.shared.fetched_s.fetch_max(fetched_s, Ordering::Relaxed);
        let secret = login.secret(&mailbox.settings, state).await?.ok_or_else(|| Step::Login.failed("no password"))?;
        let mut folder = Folder::open(&mailbox.settings, self.imap, secret).await?;
        let (name, siblings) = (self.folder_name(), mailbox.siblings().iter().map(|one| one.account.account).collect::<Vec<_>>());
        let deleted = state.last_reader(&name).await?.filter(|(account, _)| !siblings.contains(account)).map(|(_, cursor)| cursor);
        let resume =
            |saved: &mut Saved| saved.cursor.insert(self.resume(saved.cursor.clone(), deleted, &folder, fetched_s)).clone();
        let mut cursor = self.save(resume).await?;
        state.become_reader(&name, &mailbox.readers_turn).await?;
        loop {
            let (next, (below, key)) = (cursor.next_uid, cursor.backlog.clone());
            let mut uids = if next < below { folder.search(&format!("UID {next}:{} {key}", below - 1)).await? } else { Vec::new() };
            // `n:*` always matches the last message, even below n.
            let from = next.max(below);
            uids.extend(folder.search(&format!("UID {from}:*")).await?.into_iter().filter(|uid| *uid >= from));
            let mut rest = &uids[..];
            while !rest.is_empty() {
                let count = self.take(&mut folder, rest, below).await?;
                (cursor.next_uid, rest) = (rest[count - 1].saturating_add(1), &rest[count..]);
                self.save(|saved| saved.cursor = Some(cursor.clone())).await?;
            }
            cursor.next_uid = cursor.next_uid.max(below);
            let now_s = mailbox.now_s();
            self.save(|saved| (saved.cursor, saved.fetched_s) = (Some(cursor.clone()), Some(now_s - now_s % 60))).await?;
            mailbox.shared.fetched_s.store(now_s, Ordering::Relaxed);
            mailbox.shared.health.worked(Operation::Poll);
            self.failures = 0;
            folder.wait(Duration::from_secs(self.imap.poll_s.into())).await?;
        }
    }

    async fn save<T>(&self, change: impl FnOnce(&mut Saved) -> T) -> Result<T, Failure> {
        let _busy = self.busy.lock().await;
        self.leader.state.change(change).await
    }

    /// The login and the folder.
    fn folder_name(&self) -> String {
        let settings = &self.leader.mailbox.settings;
        format!("{} {}", settings.username.as_ref().unwrap_or(&settings.address), self.imap.folder)
    }

    /// Where to go on in the folder as it is now. `deleted` is the position of a mailbox that read it before.
    fn resume(&self, saved: Option<Cursor>, deleted: Option<Cursor>, folder: &Folder, fetched_s: u64) -> Cursor {
        let (settings, name) = (&self.leader.mailbox.settings, self.folder_name());
        let host = Server::parse(&self.imap.server, "imap", settings).ok().map(|server| server.host.to_lowercase());
        // Many servers give every folder the same UIDVALIDITY.
        let is_valid = |saved: &Cursor| saved.uid_validity == folder.uid_validity && (saved.host.is_none() || saved.host == host);
        let first_new = deleted.filter(is_valid).map_or(1, |deleted| deleted.next_uid);
        let (next_uid, key) = match (saved.filter(|saved| saved.folder == name), self.imap.existing) {
            (Some(saved), _) if is_valid(&saved) => return Cursor { host, ..saved },
            // The folder was renumbered, or has moved to another server. What is read twice is recognised.
            (Some(_), _) => {
                let date = mail_parser::DateTime::from_timestamp(fetched_s as i64 - 86_400);
                let month = &"JanFebMarAprMayJunJulAugSepOctNovDec"[usize::from(date.month - 1) * 3..][..3];
                (1, format!("SINCE {}-{month}-{}", date.day, date.year))
            }
            (None, Existing::Unread) => (first_new, "UNSEEN".to_owned()),
            (None, Existing::All) => (first_new, "ALL".to_owned()),
            (None, Existing::None) => (folder.next_uid, String::new()),
        };
        Cursor { folder: name, host, uid_validity: folder.uid_validity, next_uid, backlog: (folder.next_uid, key) }
    }

    /// Stores the first few of `uids`, and says how many.
    async fn take(&mut self, folder: &mut Folder, uids: &[u32], old_below: u32) -> Result<usize, Failure> {
        let tries = if self.stuck.0 == uids[0] { self.stuck.1 } else { 0 };
        let fetched = if tries > TRIES_MAX {
            let name = format!(
                "Subject: {} UID {}\r\nMessage-ID: <{}.{1}@imap.invalid>\r\n\r\n",
                self.imap.folder, uids[0], folder.uid_validity
            );
            vec![(uids[0], Some(Incoming::read(name.into(), Some(Unreadable::NotFetched)).await))]
        } else {
            // After a failure one at a time, to find the message that causes it.
            let batch = &uids[..uids.len().min(if tries > 0 { 1 } else { BATCH })];
            // While it holds no other message up, or the server fails on others too, it is tried for ever.
            let is_blocking = tries == TRIES_MAX && uids.len() > 1;
            if is_blocking {
                self.read(folder, &uids[uids.len() - 1..]).await?;
            }
            let counts = |failure: &Failure| backoff(failure).is_none() && (tries < TRIES_MAX || is_blocking);
            self.read(folder, batch).await.inspect_err(|failure| self.stuck = (uids[0], tries + u32::from(counts(failure))))?
        };
        // One customer's messages in order, and different customers at once.
        let mut by_customer = BTreeMap::<_, Vec<_>>::new();
        for (uid, incoming) in fetched.iter().filter_map(|(uid, incoming)| Some((*uid, incoming.as_ref()?))) {
            by_customer
                .entry(self.leader.mailbox.author(&incoming.message).map(|who| who.address.to_lowercase()))
                .or_default()
                .push((uid, incoming));
        }
        let (mailbox, mut stores) = (&self.leader.mailbox, Vec::new());
        for own in by_customer.into_values() {
            stores.push(async move {
                for (uid, incoming) in own {
                    mailbox.store(incoming, &Envelope { is_old: uid < old_below, ..Envelope::default() }).await?;
                }
                Ok(())
            });
        }
        let _busy = self.busy.lock().await;
        try_join_all(stores).await.map_err(|error: crate::intake::Deferred| Step::Store.failed(error))?;
        Ok(fetched.len())
    }

    /// The first messages of `uids` that fit into memory together; none for one that was deleted meanwhile.
    async fn read(&self, folder: &mut Folder, uids: &[u32]) -> Result<Vec<(u32, Option<Incoming>)>, Failure> {
        let (bytes_max, sizes) = (self.leader.mailbox.bytes_max(), folder.fetch(uids, "RFC822.SIZE").await?);
        let size = |uid: &u32| sizes.get(uid).map_or(0, |(size, _)| *size);
        let totals = uids.iter().scan(0, |total, uid| {
            *total += size(uid);
            Some(*total)
        });
        let uids = &uids[..totals.take_while(|total| *total <= BATCH_BYTES.min(bytes_max)).count().max(1)];
        let is_cut = size(&uids[0]) > bytes_max;
        let mut bodies =
            folder.fetch(uids, &if is_cut { format!("BODY.PEEK[]<0.{END_BYTES}>") } else { "BODY.PEEK[]".into() }).await?;
        let mut read = Vec::new();
        for &uid in uids {
            let Some(mut raw) = bodies.remove(&uid).and_then(|(_, raw)| raw) else {
                if folder.search(&format!("UID {uid}")).await?.is_empty() {
                    read.push((uid, None));
                    continue;
                }
                return if read.is_empty() {
                    Err(Step::Fetch.failed(format!("the server gave no content for UID {uid}")))
                } else {
                    Ok(read)
                };
            };
            let is_too_large = is_cut || raw.len() > bytes_max;
            if is_too_large {
                let end = if raw.len() > bytes_max {
                    raw.split_off(raw.len().saturating_sub(END_BYTES))
                } else {
                    let wanted = format!("BODY.PEEK[]<{}.{END_BYTES}>", size(&uid).saturating_sub(END_BYTES));
                    folder.fetch(&[uid], &wanted).await?.remove(&uid).and_then(|(_, end)| end).unwrap_or_default()
                };
                raw.truncate(END_BYTES);
                // A server may ignore the range.
                raw.extend(b"\r\n".iter().chain(&end[end.len().saturating_sub(END_BYTES)..]));
            }
            read.push((uid, Some(Incoming::read(raw, is_too_large.then_some(Unreadable::TooLarge)).await)));
        }
        Ok(read)
    }
}

/// How long to wait, if the server says that it is only busy.
fn backoff(failure: &Failure) -> Option<Duration> {
    let said = failure.cause.to_lowercase();
    let busy = ["throttl", "backoff", "try again", "unavailable", "temporar", "bandwidth", "too many", "busy"];
    let number = |(_, rest): (_, &str)| rest.split(|c: char| !c.is_ascii_digit()).find(|run| !run.is_empty())?.parse().ok();
    let suggested = Duration::from_millis(said.split_once("backoff time").and_then(number).unwrap_or(0));
    busy.iter().any(|words| said.contains(words)).then_some(suggested.min(BACKOFF_MAX))
}
