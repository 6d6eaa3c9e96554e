//! Who a conversation's own channel has verified its customer to be.
//!
//! Linked identities do not count: links are transitive, and an e-mail's sender or a caller's number is only a claim.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// The attribute under which agents see a customer's UnionID.
pub(crate) const UNION_ID: &str = "union_id";

/// An id with its issuer. The same id on two channels may be two people.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct VerifiedCustomer {
    /// `web`, `wechat`, `wecom`, or the name of a provider profile.
    pub channel: String,
    /// The name of the inbox or account.
    pub account: String,
    /// The site's or the provider's id of the customer.
    pub id: String,
    /// Their WeChat UnionID, if the provider has given it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub union_id: Option<String>,
    /// What the provider passes on and the customer can choose: a nickname, or the parameters of the link that opened the chat.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unverified: BTreeMap<String, String>,
}

impl VerifiedCustomer {
    pub(crate) fn new(channel: &str, account: &str, id: &str) -> Self {
        Self { channel: channel.to_owned(), account: account.to_owned(), id: id.to_owned(), ..Self::default() }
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
    let mut customer = found.next()?;
    for earlier in found {
        if earlier.id != customer.id {
            return None;
        }
        // After a restart, the id may be logged again before the provider has answered.
        customer.union_id = customer.union_id.or(earlier.union_id);
    }
    // A site has its own way to tell its back end what its pages know.
    if customer.channel != "web"
        && let Some(item) =
            items.iter().rfind(|item| item.item == Item::Annotated { kind: Annotation::Profile } && !item.is_erased())
    {
        let Profile { name, mut attributes, .. } = Profile::read(&String::from_utf8_lossy(&item.body));
        attributes.remove(UNION_ID);
        attributes.extend((!name.is_empty()).then(|| ("nickname".to_owned(), name)));
        customer.unverified = attributes;
    }
    Some(customer)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::Timestamp;
    use tidegate_model::port::ERASED;

    #[test]
    fn a_union_id_outlasts_a_restart_and_a_pages_profile_stays_out() {
        let item = |kind, body: String| TranscriptItem {
            n: 1,
            at: Timestamp(0),
            item: Item::Annotated { kind },
            body: body.as_bytes().into(),
        };
        let bare = VerifiedCustomer::new("wecom", "shop", "wm1");
        let full = VerifiedCustomer { union_id: Some("u1".to_owned()), ..bare.clone() };
        assert_eq!(verified_customer(&[full.body(), bare.body()].map(|body| item(Annotation::Verified, body))), Some(full));
        let anna = VerifiedCustomer::web("shop", "anna");
        let items = [item(Annotation::Verified, anna.body()), item(Annotation::Profile, "Anna\n\nplan\tgold".to_owned())];
        assert_eq!(verified_customer(&items), Some(anna));
    }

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
