//! On the leader: sends the replies that a web visitor has not seen.
//!
//! The mailbox's note keeps the position in the feed of replies together with the chats that are still to be looked at. What is to be
//! sent follows from a chat's transcript alone, so looking twice does no harm. As with any e-mail, a node that dies between the
//! server's 250 and the log entry causes a second copy with the same `Message-ID`.

use crate::chat::{Chat, ChatInbox, ReplyFeed};
use crate::compose::is_address;
use crate::leader::{Held, Leader};
use crate::server::{Failure, Step, of_files, of_port};
use crate::state::Saved;
use crate::submit::NotSent;
use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_channels::{ChatNote, Withheld, ids};
use tidegate_model::port::{CustomerGrant, PortError, TranscriptItem, Undelivered};
use tidegate_model::{ConversationId, SeatId, Timestamp};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

const POLL: Duration = Duration::from_millis(500);
/// Before a chat is looked at again when the node itself failed.
const RETRY: Duration = Duration::from_secs(2);
/// How often a position is saved that has passed no reply.
const SAVE_EVERY: Duration = Duration::from_secs(60);
/// With so many chats to look at, the feed waits. They must fit into the mailbox's note.
const WAITING_MAX: usize = 750;
/// An agent who keeps writing puts the e-mail off for at most so many delays.
const DELAYS_MAX: u32 = 5;
/// How long past its delay a reply still brings in a chat whose address is older than the inbox's mailbox.
const ADOPT_WITHIN: Duration = Duration::from_secs(60);

fn port(error: PortError) -> Failure {
    Step::Store.failed(of_port(&error))
}

impl Leader {
    /// Runs until it is dropped, which loses nothing unless it holds `busy`.
    pub(crate) async fn mail_chats(&self, feed: &dyn ReplyFeed, busy: &Mutex<()>) {
        loop {
            self.mailbox.named_by_inbox().await;
            self.follow_chats(feed, busy).await;
        }
    }

    /// Returns when no inbox names the mailbox.
    async fn follow_chats(&self, feed: &dyn ReplyFeed, busy: &Mutex<()>) {
        let (mailbox, tenant) = (&self.mailbox, self.mailbox.account.tenant);
        let shortest_delay = || mailbox.inboxes().iter().map(|inbox| inbox.delay).min();
        let Some(delay) = shortest_delay() else { return };
        let saved = loop {
            match self.state.read().await {
                Ok(saved) => break saved.chats,
                Err(_) => sleep(RETRY).await,
            }
        };
        // Visitors get the time to reconnect, and to say what they have seen.
        let restored = saved.waiting.iter().filter_map(|id| u128::from_str_radix(id, 16).ok());
        let mut waiting: BTreeMap<_, _> = restored.map(|id| (ConversationId(id), Instant::now() + delay)).collect();
        let (mut position, mut saved_at, mut has_changed) = (saved.position.clone(), Instant::now(), saved.position.is_empty());
        while let Some(delay) = shortest_delay() {
            let accounts = mailbox.inboxes().iter().map(|inbox| inbox.account).collect();
            let read = if waiting.len() < WAITING_MAX { feed.read(tenant, accounts, position.clone()).await } else { None };
            let is_idle = read.as_ref().is_none_or(|(_, next)| *next == position);
            if let Some((conversations, next)) = read {
                let before = waiting.len();
                conversations.into_iter().for_each(|id| _ = waiting.entry(id).or_insert_with(|| Instant::now() + delay));
                (position, has_changed) = (next, has_changed || waiting.len() > before);
            }
            let due: Vec<_> = waiting.iter().filter(|(_, at)| **at <= Instant::now()).map(|(id, _)| *id).collect();
            for id in due {
                let _busy = busy.lock().await;
                let again = self.mail_chat(feed, id).await.unwrap_or_else(|failure| {
                    mailbox.shared.health.note(format!("a chat's replies wait: {failure}"));
                    Some(RETRY)
                });
                match again {
                    Some(pause) => _ = waiting.insert(id, Instant::now() + pause),
                    None => has_changed |= waiting.remove(&id).is_some(),
                }
            }
            if has_changed || saved_at.elapsed() >= SAVE_EVERY {
                let save = |saved: &mut Saved| {
                    saved.chats.position.clone_from(&position);
                    saved.chats.waiting = waiting.keys().map(|id| format!("{:x}", id.0)).collect();
                };
                let _busy = busy.lock().await;
                // After a failure, the older pair leads to the same chats.
                drop(self.state.change(save).await);
                (saved_at, has_changed) = (Instant::now(), false);
            }
            sleep(if is_idle { POLL } else { POLL / 10 }).await;
        }
    }

    /// Notes an address that was given before the inbox named a mailbox, and says when to look again. It takes a fresh reply,
    /// because a new feed also names old chats, whose visitors have long read theirs.
    async fn adopt_chat(
        &self,
        feed: &dyn ReplyFeed,
        inboxes: &[ChatInbox],
        conversation: ConversationId,
    ) -> Result<Option<Duration>, PortError> {
        let (host, tenant) = (&self.mailbox.host, self.mailbox.account.tenant);
        let Some((account, customer)) = feed.owner(tenant, conversation).await else { return Ok(None) };
        let Some(inbox) = inboxes.iter().find(|inbox| inbox.account == account) else { return Ok(None) };
        let chat = Chat::of_visitor(host, inbox, CustomerGrant { tenant, account, conversation, customer }, false).await?;
        let Some(replied_at) = chat.replies().next_back().map(|(_, item)| item.at) else { return Ok(None) };
        let (now, _) = host.seats.clock(tenant).await?;
        if chat.address().is_none() || Duration::from_millis(now.since(replied_at).0) > inbox.delay + ADOPT_WITHIN {
            return Ok(None);
        }
        chat.note(ChatNote::Reachable { account: account.0, customer: customer.0, language: None }).await?;
        Ok(Some(POLL))
    }

    /// Does what is due in a chat, and says when to look again.
    async fn mail_chat(&self, feed: &dyn ReplyFeed, conversation: ConversationId) -> Result<Option<Duration>, Failure> {
        let (mailbox, tenant) = (&*self.mailbox, self.mailbox.account.tenant);
        let inboxes = mailbox.inboxes();
        let Some(chat) = Chat::read(&mailbox.host, &inboxes, conversation).await.map_err(port)? else {
            return self.adopt_chat(feed, &inboxes, conversation).await.map_err(port);
        };
        let mut replies = chat.unsent();
        let (Some(&(_, first)), Some(&(_, last))) = (replies.first(), replies.last()) else {
            return Ok(None);
        };
        let to = chat.address().unwrap_or_default();
        let (now, _) = mailbox.host.seats.clock(tenant).await.map_err(port)?;
        let age = |at: Timestamp| Duration::from_millis(now.since(at).0);
        // An e-mail that may have left already is repeated as it was, without the replies that have come since.
        let begun = chat.notes.iter().find_map(|(at, note)| match note {
            ChatNote::Sending { n, to: then } if *n >= first.n && *then == to => {
                Some((*n, chat.items.iter().find(|item| item.n == *at)?.at))
            }
            _ => None,
        });
        let delay = chat.inbox.delay;
        let wait = delay.saturating_sub(age(last.at)).min((delay * DELAYS_MAX).saturating_sub(age(first.at)));
        if begun.is_none() && !wait.is_zero() {
            return Ok(Some(wait));
        }
        let (n, since) = begun.unwrap_or((last.n, now));
        replies.retain(|(_, item)| item.n <= n);
        if let Some(why) = self.withheld(&chat, &to, begun.is_none()).await? {
            mailbox.count_reply("suppressed");
            chat.note(ChatNote::NotSent { n, why }).await.map_err(port)?;
            return Ok(Some(delay));
        }
        if begun.is_none() {
            chat.note(ChatNote::Sending { n, to: to.clone() }).await.map_err(port)?;
        }
        Ok(Some(self.send_chat(&chat, &replies, to, age(since)).await?.unwrap_or(delay)))
    }

    /// Why nothing may go to this address. Otherwise a new e-mail is counted against the inbox's day.
    async fn withheld(&self, chat: &Chat<'_>, to: &str, is_new: bool) -> Result<Option<Withheld>, Failure> {
        let (mailbox, grant) = (&self.mailbox, &chat.grant);
        let is_blocked = |conversation, customer| mailbox.host.ports.ingress.is_blocked(grant.tenant, conversation, customer);
        if is_blocked(grant.conversation, grant.customer) || is_blocked(ConversationId::NONE, ids::customer(grant.tenant, to)) {
            return Ok(Some(Withheld::Blocked));
        }
        if to.is_empty() {
            return Ok(Some(Withheld::NoAddress));
        }
        if !is_address(to) || mailbox.is_ours(to) {
            return Ok(Some(Withheld::Address));
        }
        if mailbox.has_stopped(to).await.map_err(port)? {
            return Ok(Some(Withheld::Stopped));
        }
        let today = mailbox.now_s() / 86_400;
        let take = |saved: &mut Saved| {
            let (day, count) = saved.chats.counts.entry(grant.account.0).or_default();
            let used = if *day == today { *count } else { 0 };
            (*day, *count) = (today, (used + 1).min(chat.inbox.per_day));
            used < chat.inbox.per_day
        };
        Ok((is_new && !self.state.change(take).await?).then_some(Withheld::Limit))
    }

    /// One attempt at an e-mail that has been tried for so long. Gives the pause before the next, if there is to be one.
    async fn send_chat(
        &self,
        chat: &Chat<'_>,
        replies: &[(SeatId, &TranscriptItem)],
        to: String,
        tried_for: Duration,
    ) -> Result<Option<Duration>, Failure> {
        let (mailbox, send) = (&self.mailbox, &self.mailbox.settings.send);
        let n = replies.last().map_or(0, |(_, item)| item.n);
        let raw = mailbox.chat_letter(chat, replies, &to).await.map_err(|error| Step::Store.failed(of_files(&error)))?;
        let is_over = tried_for >= Duration::from_secs(u64::from(send.retry_hours) * 3_600);
        let retry = Duration::from_secs(send.retry_s.into());
        let (why, cause) = match self.send_single(&format!("{:032x}-{n}", chat.grant.conversation.0), &to, &raw).await {
            Ok(()) => {
                // It has left, so a busy log must not send it again.
                while let Err(PortError::Busy { .. } | PortError::AskAgain { .. }) =
                    chat.note(ChatNote::Sent { n, to: to.clone() }).await
                {
                    sleep(POLL).await;
                }
                return Ok(None);
            }
            Err(Held::Failed(NotSent { failure, permanent, .. })) if is_over || permanent.is_some() => {
                (permanent.unwrap_or_default(), failure.cause)
            }
            Err(Held::Rate(pause)) if !is_over => return Ok(Some(pause)),
            Err(_) if !is_over => return Ok(Some(tried_for.clamp(retry, retry * 20))),
            Err(_) => (Undelivered::Refused, "the mailbox's sending rate stayed used up".to_owned()),
        };
        mailbox.chat_failed(chat, n, why, &cause).await.map_err(|error| Step::Store.failed(error))?;
        chat.note(ChatNote::NotSent { n, why: Withheld::Failed }).await.map_err(port)?;
        Ok(None)
    }
}
