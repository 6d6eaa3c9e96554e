//! Merged threads. Each keeps its own transcript; a note in both says where later letters go.

use crate::customer::Letter;
use crate::mailbox::Mailbox;
use crate::stored::Stored;
use crate::thread::Thread;
use tidegate_channels::channel::Host;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::InboundAct;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{BlobError, PortError, TranscriptItem};
use tidegate_model::{ConversationId, TenantId};

/// Most threads that are merged into one, itself included.
pub(crate) const THREADS_MAX: usize = 32;
const INTO: &str = "merged_into";
const FROM: &str = "merged_from";

/// The conversations that a thread's notes name under `key`, each with the note's number, oldest first.
fn noted<'a>(items: &'a [TranscriptItem], key: &'a str) -> impl Iterator<Item = (u32, ConversationId)> + 'a {
    items.iter().filter(|item| item.item == Item::Annotated { kind: Annotation::Mail }).filter_map(move |item| {
        let id = std::str::from_utf8(&item.body).ok()?.strip_prefix(key)?.strip_prefix('\t')?;
        Some((item.n, ConversationId(u128::from_str_radix(id, 16).ok()?)))
    })
}

impl Thread {
    pub(crate) async fn read(host: &Host, tenant: TenantId, conversation: ConversationId) -> Result<Self, PortError> {
        Ok(Self { conversation, items: host.transcript(tenant, conversation, 0).await?, token: None })
    }

    /// A thread of which these items have been read.
    pub(crate) fn of(conversation: ConversationId, items: &[TranscriptItem]) -> Self {
        Self { conversation, items: items.to_vec(), token: None }
    }

    /// The thread that this one was last merged into.
    pub(crate) fn merged_into(&self) -> Option<ConversationId> {
        noted(&self.items, INTO).last().map(|(_, id)| id)
    }

    /// Where its letters go now. While a bounce or an agent has reopened it, it keeps them.
    fn successor(&self) -> Option<ConversationId> {
        let (n, into) = noted(&self.items, INTO).last()?;
        let last = self.items.iter().rfind(|item| matches!(item.item, Item::Began { .. } | Item::Ended { .. }));
        last.is_none_or(|item| item.n < n || matches!(item.item, Item::Ended { .. })).then_some(into)
    }

    /// The threads that its letters pass on to, in order; the last one takes them.
    pub(crate) async fn successors(&self, host: &Host, tenant: TenantId) -> Result<Vec<Self>, PortError> {
        let mut chain: Vec<Self> = Vec::new();
        while let Some(next) = chain.last().unwrap_or(self).successor()
            && chain.len() < THREADS_MAX
            && chain.iter().chain([self]).all(|seen| seen.conversation != next)
        {
            let next = Self::read(host, tenant, next).await?;
            // It has expired.
            if next.items.is_empty() {
                break;
            }
            chain.push(next);
        }
        Ok(chain)
    }

    /// This thread, and then all that were merged into it.
    pub(crate) async fn with_merged(self, host: &Host, tenant: TenantId) -> Result<Vec<Self>, PortError> {
        let (mut all, mut at) = (vec![self], 0);
        while let Some(parent) = all.get(at) {
            let (into, named) = (parent.conversation, Vec::from_iter(noted(&parent.items, FROM)));
            for (_, id) in named {
                if all.len() < THREADS_MAX && all.iter().all(|seen| seen.conversation != id) {
                    all.extend(Some(Self::read(host, tenant, id).await?).filter(|other| other.merged_into() == Some(into)));
                }
            }
            at += 1;
        }
        Ok(all)
    }
}

impl Mailbox {
    /// What a plain reply answers in the first of `threads`: the customer's newest letter in any of them, or else ours to them.
    pub(crate) async fn last_letter<'a>(&self, threads: &'a [Thread]) -> Result<Option<Letter<'a>>, BlobError> {
        let Some((own, merged)) = threads.split_first() else { return Ok(None) };
        let Some(mut last) = self.answered(&own.items).await? else { return Ok(None) };
        let rank = |letter: &Letter<'_>| (!letter.item.item.is_for_customer(), letter.item.at);
        // A reply that is tried again answers the same letter.
        let until = own.items.last().map(|item| item.at);
        for thread in merged {
            let items = &thread.items[..thread.items.partition_point(|item| Some(item.at) <= until)];
            let name = Stored::mailbox_of(&self.host, self.account.tenant, items).await?;
            let mailbox = name.and_then(|name| self.sibling(&name));
            let letter = mailbox.as_deref().unwrap_or(self).answered(items).await?;
            if let Some(letter) = letter.filter(|letter| letter.party == last.party && rank(letter) > rank(&last)) {
                last = letter;
            }
        }
        Ok(Some(last))
    }

    /// Notes in one thread of this mailbox that it has taken in another. It counts once the other has its own note.
    pub(crate) async fn note_merged_from(
        &self,
        own: ConversationId,
        other: ConversationId,
        key: u128,
    ) -> Result<Outcome, PortError> {
        self.note(own, FROM, other, key).await
    }

    pub(crate) async fn note_merged_into(
        &self,
        own: ConversationId,
        other: ConversationId,
        key: u128,
    ) -> Result<Outcome, PortError> {
        self.note(own, INTO, other, key).await
    }

    async fn note(&self, own: ConversationId, name: &str, other: ConversationId, key: u128) -> Result<Outcome, PortError> {
        let body = format!("{name}\t{:032x}", other.0);
        let key = crate::stored::hash([&key.to_le_bytes()[..], body.as_bytes()]);
        self.log(own, None, key, InboundAct::Annotate { kind: Annotation::Mail, body: body.as_bytes() }).await
    }
}
