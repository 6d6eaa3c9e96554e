//! What a mailbox remembers over restarts and changes of leader, in the account's note.
//!
//! The note of account 0 lists which of the tenant's accounts read each folder last. A mailbox that is deleted and created again has
//! a new account, and finds its former position by that list.

use crate::server::{Failure, Step};
use crate::upgrade::PlainToken;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_channels::channel::Host;
use tidegate_channels::provider::Account;
use tidegate_cipher::{Secret, TAG};
use tidegate_model::AccountId;
use tidegate_model::port::Notes;
use tidegate_model::provider::NoteError;

/// AES-GCM-SIV allows a fixed nonce: it shows only whether two tokens are equal.
const NONCE: [u8; 12] = [0; 12];

/// Folders of one tenant whose last reader is remembered.
const FOLDERS_MAX: usize = 1_024;

/// The hash of a [`Cursor::folder`] and the account that read it last; oldest first.
type Readers = Vec<(String, u32)>;

/// The note, as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    pub cursor: Option<Cursor>,
    /// When the folder was last read to its end, or else when fetching first began, in Unix seconds.
    pub fetched_s: Option<u64>,
    /// It is sealed into `sealed_token` when it is read.
    refresh_token: Option<PlainToken>,
    /// The provider's newest refresh token, in base64. Its key depends on the configured one that it replaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    sealed_token: Option<String>,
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
    /// The same for transcripts.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub transcripts: BTreeMap<u32, (u64, u32)>,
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
    /// The server's host. An old note lacks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    pub uid_validity: u32,
    /// Everything below this UID is stored.
    pub next_uid: u32,
    /// Below this UID, only messages that meet this search key are fetched.
    pub backlog: (u32, String),
}

/// The note of one mailbox, read when it is first needed. Clones share it. The default keeps nothing.
#[derive(Clone, Default)]
pub struct State {
    place: Option<(Arc<dyn Notes>, Account)>,
    key: [u8; 32],
    saved: Arc<tokio::sync::Mutex<Option<Saved>>>,
    is_read_only: Arc<AtomicBool>,
}

impl State {
    pub fn new(host: &Host, account: &Account) -> Self {
        let owner = [&host.signing_key[..], &account.tenant.0.to_le_bytes(), &account.account.0.to_le_bytes()].concat();
        let key = blake3::derive_key("tidegate mail refresh tokens 1", &owner);
        Self { place: Some((Arc::clone(&host.ports.notes), account.clone())), key, ..Self::default() }
    }

    /// From now on, changes stay in memory.
    pub fn make_read_only(&self) {
        self.is_read_only.store(true, Ordering::Relaxed);
    }

    fn secret(&self, configured: &str) -> Secret {
        Secret(blake3::keyed_hash(&self.key, configured.as_bytes()).into())
    }

    /// The refresh token that the provider has given in place of the configured one, or else that one.
    pub async fn refresh_token(&self, configured: &str) -> Result<String, Failure> {
        let newest = |saved: &mut Saved| {
            if let Some(token) = saved.refresh_token.take().and_then(|plain| plain.in_place_of(configured)) {
                saved.sealed_token = Some(seal(&self.secret(configured), &token));
            }
            unseal(&self.secret(configured), saved.sealed_token.as_ref()?)
        };
        Ok(self.change(newest).await?.unwrap_or_else(|| configured.to_owned()))
    }

    pub async fn replace_refresh_token(&self, configured: &str, newer: &str) -> Result<(), Failure> {
        self.change(|saved| saved.sealed_token = Some(seal(&self.secret(configured), newer))).await
    }

    pub async fn read(&self) -> Result<Saved, Failure> {
        self.change(|saved| saved.clone()).await
    }

    /// The account that read a folder last and its position, if that was another one.
    pub async fn last_reader(&self, folder: &str) -> Result<Option<(AccountId, Cursor)>, Failure> {
        let (Some((notes, own)), key) = (&self.place, folder_key(folder)) else { return Ok(None) };
        let last = readers(&**notes, own).await?.into_iter().find(|(of, account)| *of == key && *account != own.account.0);
        let Some(account) = last.map(|(_, account)| AccountId(account)) else { return Ok(None) };
        let note = notes.read(own.tenant, account).await.map_err(failed)?;
        let cursor = note.and_then(|note| serde_json::from_slice::<Saved>(&note).ok()?.cursor);
        Ok(cursor.filter(|cursor| cursor.folder == folder).map(|cursor| (account, cursor)))
    }

    /// Makes this account the last reader of a folder. `turn` is held while the list changes.
    pub async fn become_reader(&self, folder: &str, turn: &tokio::sync::Mutex<()>) -> Result<(), Failure> {
        let Some((notes, own)) = &self.place else { return Ok(()) };
        let entry = (folder_key(folder), own.account.0);
        if readers(&**notes, own).await?.contains(&entry) {
            return Ok(());
        }
        let _turn = turn.lock().await;
        let mut all = readers(&**notes, own).await?;
        all.retain(|(of, _)| *of != entry.0);
        all.push(entry);
        if self.is_read_only.load(Ordering::Relaxed) {
            return Ok(());
        }
        let newest = serde_json::to_vec(&all[all.len().saturating_sub(FOLDERS_MAX)..]).unwrap_or_default();
        notes.keep(own.tenant, AccountId::NONE, newest).await.map_err(failed)
    }

    /// Applies `change`, and returns once its effect is durable.
    pub async fn change<T>(&self, change: impl FnOnce(&mut Saved) -> T) -> Result<T, Failure> {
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
        if let Some((notes, own)) = self.place.as_ref().filter(|_| *saved != before && !self.is_read_only.load(Ordering::Relaxed)) {
            notes.keep(own.tenant, own.account, serde_json::to_vec(saved).unwrap_or_default()).await.map_err(failed)?;
        }
        Ok(result)
    }
}

fn failed(error: NoteError) -> Failure {
    match error {
        NoteError::Disk { what } => Step::Store.failed(format!("the mailbox's state: {what}")),
        _ => Step::Store.failed("the mailbox's state is too large to keep"),
    }
}

fn folder_key(folder: &str) -> String {
    blake3::hash(folder.as_bytes()).to_hex()[..32].to_owned()
}

async fn readers(notes: &dyn Notes, own: &Account) -> Result<Readers, Failure> {
    let note = notes.read(own.tenant, AccountId::NONE).await.map_err(failed)?;
    Ok(note.and_then(|note| serde_json::from_slice(&note).ok()).unwrap_or_default())
}

fn seal(secret: &Secret, token: &str) -> String {
    let mut text = token.as_bytes().to_vec();
    let tag = secret.lock(NONCE, &[], &mut text);
    BASE64_STANDARD.encode([&tag[..], &text].concat())
}

fn unseal(secret: &Secret, sealed: &str) -> Option<String> {
    let mut bytes = BASE64_STANDARD.decode(sealed).ok()?;
    let (tag, text) = bytes.split_first_chunk_mut::<TAG>()?;
    secret.unlock(NONCE, &[], text, *tag).then(|| String::from_utf8_lossy(text).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_released_notes_refresh_token_is_used_and_sealed() {
        let note = serde_json::json!({ "refresh_token": [blake3::hash(b"configured").to_string(), "rotated"] });
        let state = State::default();
        state.change(|saved| *saved = serde_json::from_value(note).expect("a note")).await.expect("kept");
        assert_eq!(state.refresh_token("configured").await.as_deref(), Ok("rotated"));
        let kept = serde_json::to_string(&state.read().await.expect("read")).expect("JSON");
        assert!(!kept.contains("rotated"), "{kept}");
        assert_eq!(state.refresh_token("configured").await.as_deref(), Ok("rotated"));
        assert_eq!(state.refresh_token("another").await.as_deref(), Ok("another"));
    }
}
