//! Who the customer is: of one message, and of a thread that others have written into.

use crate::mailbox::Mailbox;
use crate::message::{Message, Person};
use crate::settings::Settings;
use crate::stored::Stored;
use tidegate_model::SeatId;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, TranscriptItem};

/// The user names, without punctuation, that web forms send from.
const FORM_USERS: [&str; 9] =
    ["form", "forms", "webform", "contactform", "formsubmission", "wordpress", "website", "wwwdata", "apache"];

impl Settings {
    /// The one customer behind a message. None if it names only this mailbox and addresses that many people's mail comes from.
    pub(crate) fn customer<'a>(&self, message: &'a Message) -> Option<&'a Person> {
        let is_shared = |address: &str| {
            let user = address.split('@').next().unwrap_or_default().to_lowercase().replace(['-', '_', '.'], "");
            self.shared_senders.iter().any(|shared| shared.eq_ignore_ascii_case(address))
                || FORM_USERS.contains(&user.as_str())
                || ["noreply", "donotreply"].iter().any(|word| user.starts_with(word) || user.ends_with(word))
        };
        message.authors().find(|who| !self.owns(&who.address) && !is_shared(&who.address))
    }
}

/// An e-mail of a thread, read.
pub struct Letter<'a> {
    pub item: &'a TranscriptItem,
    pub message: Message,
    /// In lower case: who wrote it, or for one of ours whom it went to.
    party: Option<String>,
}

/// A thread's e-mails without the notices, which have no text after them.
fn letters(items: &[TranscriptItem]) -> impl DoubleEndedIterator<Item = &TranscriptItem> {
    let is_letter = |pair: &&[TranscriptItem]| match pair[0].item {
        Item::Mail { seat: SeatId::NONE, .. } => pair[1].item == Item::FromCustomer,
        item => matches!(item, Item::Mail { .. }),
    };
    items.windows(2).filter(is_letter).map(|pair| &pair[0])
}

impl Mailbox {
    /// None if it has been erased or has expired.
    async fn letter<'a>(&self, item: &'a TranscriptItem) -> Result<Option<Letter<'a>>, BlobError> {
        let message = match Stored::read(&self.host, self.account.tenant, item).await {
            Err(BlobError::Unknown | BlobError::Damaged) => return Ok(None),
            stored => stored?.parse().await,
        };
        let party = if item.item.is_for_customer() { message.to.first() } else { self.settings.customer(&message) };
        Ok(Some(Letter { item, party: party.map(|who| who.address.to_lowercase()), message }))
    }

    /// The first letter that names somebody: they are the thread's customer.
    async fn opening<'a>(&self, items: &'a [TranscriptItem]) -> Result<Option<Letter<'a>>, BlobError> {
        for item in letters(items) {
            if let Some(letter) = self.letter(item).await?.filter(|letter| letter.party.is_some()) {
                return Ok(Some(letter));
            }
        }
        Ok(None)
    }

    /// Whether an incoming message is from somebody else than the customer of the thread with these `items`.
    pub async fn is_third_party(&self, items: &[TranscriptItem], message: &Message) -> Result<bool, BlobError> {
        let author = self.settings.customer(message).map(|who| who.address.to_lowercase());
        Ok(self.opening(items).await?.is_some_and(|opening| opening.party != author))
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
