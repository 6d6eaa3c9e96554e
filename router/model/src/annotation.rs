//! What is noted about a conversation beside its messages: who the customer says they are, and agents' tags.
//!
//! An annotation is a transcript item whose body is plain lines of text, so it is encrypted, searched, expired and erased like a
//! message. The newest of each kind counts. No value may hold a control character.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// First version of the deciding code that takes annotations. Older nodes cannot read these entries, so check before logging one.
pub const ANNOTATIONS_SINCE: u32 = crate::internal::since::ANNOTATIONS;

/// A kind of annotation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Annotation {
    /// A [`Profile`].
    Profile,
    /// One tag on each line; see [`tags`].
    Tags,
    /// What the e-mail channel notes about a thread, such as a merge: a key, a tab and a value.
    Mail,
    /// An anonymous visitor has signed in. The body is the site's verified id of them. From here on the conversation is theirs alone.
    SignIn,
}

impl Annotation {
    /// The place is the number in entries and indexes.
    pub const ALL: &[Self] = &[Self::Profile, Self::Tags, Self::Mail, Self::SignIn];

    /// The first version of the deciding code that takes this kind. Older nodes cannot read it, so check before logging one.
    pub const fn since(self) -> u32 {
        if matches!(self, Self::Profile | Self::Tags) { ANNOTATIONS_SINCE } else { crate::internal::since::OUTCOMES }
    }
}

/// What a customer's page says about them. None of it is verified.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Profile {
    /// May be empty.
    pub name: String,
    /// May be empty.
    pub email: String,
    /// The site's own data.
    pub attributes: BTreeMap<String, String>,
}

impl Profile {
    /// The name, the address, and a key, a tab and a value on each further line.
    pub fn text(&self) -> String {
        let head = format!("{}\n{}", self.name, self.email);
        self.attributes.iter().fold(head, |text, (key, value)| format!("{text}\n{key}\t{value}"))
    }

    /// Reads [`Self::text`].
    pub fn read(text: &str) -> Self {
        let mut lines = text.split('\n');
        let (name, email) = (lines.next().unwrap_or_default().into(), lines.next().unwrap_or_default().into());
        let attributes = lines.filter_map(|line| line.split_once('\t')).map(|(key, value)| (key.into(), value.into())).collect();
        Self { name, email, attributes }
    }
}

/// The text of some tags. It is never empty, as no body is.
pub fn tags_text(tags: &[String]) -> String {
    tags.join("\n") + "\n"
}

/// Reads [`tags_text`].
pub fn tags(text: &str) -> Vec<String> {
    text.split('\n').filter(|tag| !tag.is_empty()).map(String::from).collect()
}
