//! Who a conversation's own channel has verified its customer to be.
//!
//! Linked identities do not count: links are transitive, and an e-mail's sender or a caller's number is only a claim.

use serde::{Deserialize, Serialize};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// An id with its issuer. The same id on two channels may be two people.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct VerifiedCustomer {
    /// `web`, `wechat`, `wecom`, or the name of a provider profile.
    pub channel: String,
    /// The name of the inbox or account.
    pub account: String,
    /// The site's or the provider's id of the customer.
    pub id: String,
}

impl VerifiedCustomer {
    pub(crate) fn new(channel: &str, account: &str, id: &str) -> Self {
        Self { channel: channel.to_owned(), account: account.to_owned(), id: id.to_owned() }
    }

    pub(crate) fn web(inbox: &str, subject: &str) -> Self {
        Self::new("web", inbox, subject)
    }

    /// The body of an [`Annotation::Verified`].
    pub(crate) fn body(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    fn read(item: &TranscriptItem) -> Option<Self> {
        match item.item {
            Item::Annotated { kind: Annotation::Verified } => serde_json::from_slice(&item.body).ok(),
            Item::Annotated { kind: Annotation::SignIn } => {
                std::str::from_utf8(&item.body).ok()?.split_once('\t').map(|(inbox, subject)| Self::web(inbox, subject))
            }
            _ => None,
        }
    }
}

/// The verified customer of a whole transcript. None if it has no readable id, or if several people share the conversation.
pub fn verified_customer(items: &[TranscriptItem]) -> Option<VerifiedCustomer> {
    let mut found = items.iter().rev().filter_map(VerifiedCustomer::read);
    let newest = found.next()?;
    found.all(|earlier| earlier.id == newest.id).then_some(newest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::Timestamp;
    use tidegate_model::port::ERASED;

    #[test]
    fn only_a_channels_own_undisputed_word_counts() {
        let item = |item, body: &[u8]| TranscriptItem { n: 1, at: Timestamp(0), item, body: body.into() };
        let [verified, sign_in, profile] =
            [Annotation::Verified, Annotation::SignIn, Annotation::Profile].map(|kind| Item::Annotated { kind });
        let anna = VerifiedCustomer::web("shop", "anna");
        let body = anna.body().into_bytes();
        assert_eq!(verified_customer(&[item(sign_in, b"shop\tanna")]).as_ref(), Some(&anna));
        assert_eq!(verified_customer(&[item(sign_in, ERASED), item(verified, &body)]), Some(anna));
        assert_eq!(verified_customer(&[item(verified, ERASED)]), None);
        assert_eq!(verified_customer(&[item(sign_in, b"shop\tben"), item(verified, &body)]), None);
        assert_eq!(verified_customer(&[Item::FromCustomer, Item::Address, profile].map(|kind| item(kind, &body))), None);
    }
}
