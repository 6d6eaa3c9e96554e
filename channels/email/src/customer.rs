//! The parties of a thread: its customer, who is fixed by the first letter, people who are copied, and third parties.

use crate::mailbox::Mailbox;
use crate::message::{Message, Person};
use crate::settings::Settings;
use crate::stored::{Stored, key_of};
use crate::thread::Thread;
use tidegate_model::SeatId;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, TranscriptItem};

/// The user names, without punctuation, that web forms send from.
const FORM_USERS: [&str; 9] =
    ["form", "forms", "webform", "contactform", "formsubmission", "wordpress", "website", "wwwdata", "apache"];

/// How many of a thread's newest e-mails are read for its parties.
const LETTERS_READ: usize = 50;

/// What somebody is to a thread, the closest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Role {
    Customer,
    /// In To or Cc of a letter from or to the customer.
    Copied,
    ThirdParty,
}

/// Whether an address has a name that web forms and notifications send from.
fn has_shared_name(address: &str) -> bool {
    let user = address.split('@').next().unwrap_or_default().to_lowercase().replace(['-', '_', '.'], "");
    FORM_USERS.contains(&user.as_str())
        || ["noreply", "donotreply"].iter().any(|word| user.starts_with(word) || user.ends_with(word))
}

impl Settings {
    /// Neither this mailbox nor an address that many people's mail comes from.
    fn is_personal(&self, address: &str) -> bool {
        !self.owns(address)
            && !has_shared_name(address)
            && !self.shared_senders.iter().any(|shared| shared.eq_ignore_ascii_case(address))
    }

    /// Who wrote a message: `From`, or behind a shared sender, whom it names.
    pub(crate) fn writer<'a>(&self, message: &'a Message) -> Option<&'a Person> {
        message.senders().find(|who| self.is_personal(&who.address))
    }

    /// Where a reply to a message goes. It decides nothing about who wrote it.
    pub(crate) fn reply_address<'a>(&self, message: &'a Message) -> Option<&'a Person> {
        message.authors().find(|who| self.is_personal(&who.address))
    }
}

/// An e-mail of a thread, read.
pub struct Letter<'a> {
    pub item: &'a TranscriptItem,
    pub message: Message,
    /// In lower case: who wrote it, or for one of ours whom it went to.
    pub party: Option<String>,
}

/// The e-mails that routing took to be from or to the customer.
fn letters(items: &[TranscriptItem]) -> impl DoubleEndedIterator<Item = &TranscriptItem> {
    let is_letter = |pair: &&[TranscriptItem]| match pair[0].item {
        Item::Mail { seat: SeatId::NONE, .. } => pair[1].item == Item::FromCustomer,
        item => matches!(item, Item::Mail { .. }) && matches!(pair[1].item, Item::FromSeat { .. }),
    };
    items.windows(2).filter(is_letter).map(|pair| &pair[0])
}

impl Mailbox {
    /// The one person behind a message, by whom identity, blocks and erasure go. The tenant's own mailboxes are nobody.
    pub(crate) fn author<'a>(&self, message: &'a Message) -> Option<&'a Person> {
        self.settings.writer(message).filter(|who| !self.is_ours(&who.address))
    }

    /// The customer of the thread from which one of the tenant's mailboxes sent this message, in lower case.
    pub(crate) async fn customer_of_copy(&self, message: &Message) -> Result<Option<String>, BlobError> {
        let Some((sender, token)) = self.sent_by_sibling(message) else { return Ok(None) };
        let items = self.host.transcript(self.account.tenant, token.conversation, 0).await;
        sender.customer(&items.map_err(|_| BlobError::Busy { retry_after: tidegate_model::Millis(1_000) })?).await
    }

    /// Whether a message that carries a thread's token is from somebody else than the customer of its `opening`.
    pub(crate) fn is_from_other(&self, opening: &Letter<'_>, message: &Message) -> bool {
        let address = |who: &Person| who.address.to_lowercase();
        // The customer may answer from the address that they gave for replies.
        let named = self.settings.reply_address(&opening.message).filter(|_| !opening.item.item.is_for_customer()).map(address);
        let is_customer =
            self.author(message).map(address).is_some_and(|who| opening.party.iter().chain(&named).any(|own| *own == who));
        // A supplier's `noreply` does not speak for whomever it names in `Reply-To`.
        let is_stranger =
            |from: &Person| has_shared_name(&from.address) && opening.message.from.as_ref().map(address) != Some(address(from));
        !is_customer || message.from.as_ref().is_some_and(is_stranger)
    }

    /// None if it has been erased or has expired.
    async fn letter<'a>(&self, item: &'a TranscriptItem) -> Result<Option<Letter<'a>>, BlobError> {
        let Some(stored) = Stored::read_kept(&self.host, self.account.tenant, item).await? else { return Ok(None) };
        let message = stored.parse().await;
        let party = if item.item.is_for_customer() {
            message.to.iter().find(|who| !self.is_ours(&who.address))
        } else {
            self.author(&message)
        };
        Ok(Some(Letter { item, party: party.map(|who| who.address.to_lowercase()), message }))
    }

    /// The first letter that names somebody: they are the thread's customer.
    pub async fn opening<'a>(&self, items: &'a [TranscriptItem]) -> Result<Option<Letter<'a>>, BlobError> {
        for item in letters(items) {
            if let Some(letter) = self.letter(item).await?.filter(|letter| letter.party.is_some()) {
                return Ok(Some(letter));
            }
        }
        Ok(None)
    }

    /// The address of the thread's customer, in lower case.
    pub async fn customer(&self, items: &[TranscriptItem]) -> Result<Option<String>, BlobError> {
        Ok(self.opening(items).await?.and_then(|opening| opening.party))
    }

    /// Everybody on the newest letters of a thread, which is the first of `threads`, and of those merged into it.
    pub(crate) async fn parties(&self, threads: &[Thread]) -> Result<Vec<(Role, Person)>, BlobError> {
        let customer = self.customer(threads.first().map_or(&[][..], |own| &own.items[..])).await?;
        let has_text = |pair: &&[TranscriptItem]| match pair[0].item {
            Item::Mail { automatic: true, .. } => pair[1].item == Item::FromCustomer,
            _ => key_of(&pair[0]).is_some(),
        };
        let mut mails = Vec::new();
        for thread in threads {
            mails.extend(thread.items.windows(2).filter(has_text).map(|pair| &pair[0]));
        }
        mails.sort_by_key(|item| item.at);
        let unnamed = |address: &String| Person { name: String::new(), address: address.clone() };
        let mut found = Vec::from_iter(customer.iter().map(|address| (Role::Customer, unnamed(address))));
        for item in &mails[mails.len().saturating_sub(LETTERS_READ)..] {
            let Some(stored) = Stored::read_kept(&self.host, self.account.tenant, item).await? else { continue };
            let header = Message::of_header(&stored.raw);
            if header.automatic == Some(crate::message::Automatic::Report) {
                continue;
            }
            let is_customer = |who: &Person| customer.as_ref() == Some(&who.address.to_lowercase());
            let (author, named) = (self.author(&header), Vec::from_iter(header.to.iter().chain(&header.cc).cloned()));
            let is_shared =
                if item.item.is_for_customer() { named.iter().any(is_customer) } else { author.is_some_and(is_customer) };
            let others = author.cloned().into_iter().chain(stored.stamp.bcc.iter().map(unnamed)).map(|who| (Role::ThirdParty, who));
            let role = if is_shared { Role::Copied } else { Role::ThirdParty };
            for (role, who) in others.chain(named.into_iter().map(|who| (role, who))).filter(|(_, who)| !self.is_ours(&who.address))
            {
                match found.iter_mut().find(|(_, known)| known.address.to_lowercase() == who.address.to_lowercase()) {
                    Some((closest, known)) => {
                        *closest = role.min(*closest);
                        if known.name.is_empty() {
                            known.name = who.name;
                        }
                    }
                    None => found.push((role, who)),
                }
            }
        }
        found.sort_by_key(|(role, _)| *role);
        Ok(found)
    }

    /// What a plain reply after these `items` answers: the customer's last letter, or else ours to them.
    pub async fn answered<'a>(&self, items: &'a [TranscriptItem]) -> Result<Option<Letter<'a>>, BlobError> {
        let Some(opening) = self.opening(items).await? else { return Ok(None) };
        for item in letters(items).rev().filter(|item| item.n > opening.item.n && !item.item.is_for_customer()) {
            if let Some(letter) = self.letter(item).await?.filter(|letter| letter.party == opening.party) {
                return Ok(Some(letter));
            }
        }
        Ok(Some(opening))
    }
}
