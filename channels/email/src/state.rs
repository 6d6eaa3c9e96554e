//! What a mailbox remembers over restarts and changes of leader, in the account's note.

use crate::server::{Failure, Step};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_channels::provider::Account;
use tidegate_model::port::Notes;

/// The note, as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    pub cursor: Option<Cursor>,
    /// When the folder was last read to its end, or else when fetching first began, in Unix seconds.
    pub fetched_s: Option<u64>,
    /// The provider's newest refresh token, after the hash of the configured one that it replaces.
    pub refresh_token: Option<(String, String)>,
    /// Recipients by Unix time in quarters of an hour, for the last day.
    pub sent: BTreeMap<u64, u32>,
    /// Of replies that some recipients still wait for, oldest first: the reply's name, and the places in To, Cc and Bcc of the others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reached: Vec<(String, Vec<usize>)>,
    #[serde(skip_serializing_if = "ChatProgress::is_empty")]
    pub chats: ChatProgress,
}

/// How far the unseen replies of web chats have been dealt with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ChatProgress {
    /// In the feed of replies.
    pub position: String,
    /// The conversations before that position which are still to be looked at, in hexadecimal.
    pub waiting: Vec<String>,
    /// By an inbox's account: a day since the Unix epoch, and its e-mails.
    pub counts: BTreeMap<u32, (u64, u32)>,
}

impl ChatProgress {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A position in an IMAP folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The login and the folder that it belongs to.
    pub folder: String,
    pub uid_validity: u32,
    /// Everything below this UID is stored.
    pub next_uid: u32,
    /// Below this UID, only messages that meet this search key are fetched.
    pub backlog: (u32, String),
}

/// The note of one mailbox, read when it is first needed.
pub struct State {
    /// None for a check, which keeps nothing.
    place: Option<(Arc<dyn Notes>, Account)>,
    saved: tokio::sync::Mutex<Option<Saved>>,
}

impl State {
    pub fn new(place: Option<(Arc<dyn Notes>, Account)>) -> Self {
        Self { place, saved: tokio::sync::Mutex::default() }
    }

    pub async fn read(&self) -> Result<Saved, Failure> {
        self.change(|saved| saved.clone()).await
    }

    /// Applies `change`, and returns once its effect is durable.
    pub async fn change<T>(&self, change: impl FnOnce(&mut Saved) -> T) -> Result<T, Failure> {
        let failed = |error| match error {
            tidegate_model::provider::NoteError::Disk { what } => Step::Store.failed(format!("the mailbox's state: {what}")),
            _ => Step::Store.failed("the mailbox's state is too large to keep"),
        };
        let mut held = self.saved.lock().await;
        if let (None, Some((notes, own))) = (&*held, &self.place)
            && let Some(note) = notes.read(own.tenant, own.account).await.map_err(failed)?
        {
            // Another kind of channel may have had this account's number.
            *held = serde_json::from_slice(&note).ok();
        }
        let saved = held.get_or_insert_default();
        let before = saved.clone();
        let result = change(saved);
        if let Some((notes, own)) = self.place.as_ref().filter(|_| *saved != before) {
            notes.keep(own.tenant, own.account, serde_json::to_vec(saved).unwrap_or_default()).await.map_err(failed)?;
        }
        Ok(result)
    }
}
