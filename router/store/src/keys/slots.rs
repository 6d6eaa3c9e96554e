//! Keys on the disk: slots of 128 bytes in files of their own, each overwritten in its place, so that a key can be destroyed.
//!
//! ```text
//! wrap.key    32 secret bytes, and 16 of their BLAKE3: what the keys themselves are encrypted under
//! keys-0000   8,192 slots and a trailer, which is a line longer when there is a next file
//! slot        version 1 | 1 | first in its slot? 1 | 1 | tenant 4 | conversation 16 | customer 8 | draw 4 | 4 | made at 8 | key, wrapped 32 | tag 16 | 32
//! of several  version 2 | grave? 1 | 2 | the same | base 8 | generation 4 | revision 4 | term 8 | key, wrapped 32 | tag 16 | 8
//! ```
//!
//! A slot lies within one sector, which a disk writes whole or not at all; so a power cut leaves the slot of before or the one of
//! after, and its neighbours as they were. Files are written in full before they get their name: a key costs a write and a sync of
//! data. It refuses to know who asks for a key.
//!
//! Loss never looks like erasure. A standalone node marks a slot [`UNUSED`] or [`DESTROYED`], so zeroes are damage; a cluster
//! records erasures as graves, and its unused slots are zeroes. Files of the first format have no trailer, and zeroes in every
//! free slot; the first write converts them (`upgrade`).

use super::KEYS_MAX;
use super::form::Secret;
use super::shared::Mark;
use crate::replicated::Version;
use std::io;
use tidegate_journal::{Disk, DiskFile};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};

/// Bytes of a slot.
pub const SLOT_BYTES: usize = 128;
/// Slots of a file.
pub const FILE_SLOTS: u32 = 8_192;
pub(super) const FILE_BYTES: u64 = FILE_SLOTS as u64 * SLOT_BYTES as u64;
/// A new file is written in such pieces. Linux may cache each write as one unit, all of whose blocks every later write and sync visits.
const PIECE_BYTES: usize = 64 << 10;
const WRAP: &str = "wrap.key";
/// The wrap key of a directory whose creation has not finished.
const NEW_WRAP: &str = "wrap.new";
/// Follows the slots of a file. Only the file's length is read, so damage to these bytes changes nothing.
pub(super) const TRAILER: &[u8] = b"tidegate keys, format 2\n";
/// Follows the trailer in every file but the last.
pub(super) const CONTINUED: &[u8] = b"continued in the next file\n";
pub(super) const ZEROES: [u8; SLOT_BYTES] = [0; SLOT_BYTES];
/// A slot that never held a key.
const UNUSED: [u8; SLOT_BYTES] = filler(*b"[unused]");
/// The record of an erasure: a slot whose key was destroyed on purpose.
pub(super) const DESTROYED: [u8; SLOT_BYTES] = filler(*b"[erased]");
/// A slot that a cut file lacked.
const LOST: [u8; SLOT_BYTES] = [0xff; SLOT_BYTES];
/// A file that has no name of its own yet.
const UNFINISHED: &str = "unfinished";
const VERSION: u8 = 1;
const HEAD: usize = 48;
/// Of a key that nodes have in common.
const SHARED_VERSION: u8 = 2;
const SHARED_HEAD: usize = 72;

const fn filler(word: [u8; 8]) -> [u8; SLOT_BYTES] {
    let (mut slot, mut at) = (ZEROES, 0);
    while at < SLOT_BYTES {
        slot[at] = word[at % word.len()];
        at += 1;
    }
    slot
}

/// A key and whose it is.
#[derive(Clone, Copy)]
pub(super) struct Held {
    pub tenant: TenantId,
    pub conversation: ConversationId,
    pub customer: CustomerId,
    pub draw: u32,
    /// No key was destroyed in its slot before it; false also where that is not known.
    pub is_first: bool,
    /// Wall clock, in milliseconds since the Unix epoch.
    pub made_ms: u64,
    pub secret: Secret,
    /// What the nodes of a cluster know it by.
    pub shared: Option<Mark>,
}

/// What a slot holds.
pub(super) enum Slot {
    Unused,
    Destroyed,
    Key(Held),
    /// Cut off or zeroed.
    Broken,
    /// None of these: damaged, or wrapped under another key.
    Garbled,
}

/// Why keys cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeysError {
    /// The disk.
    #[error("the key directory cannot be used")]
    Disk(#[from] io::Error),
    /// The system gives no random bytes.
    #[error("the system's random number generator failed")]
    Entropy,
    /// There are keys and nothing that opens them.
    #[error("{WRAP} is missing or damaged: no message can be decrypted without it; restore the file that belongs to these keys")]
    Wrap,
    /// A key file is not there.
    #[error("the key file {file} is missing")]
    Missing {
        /// Its name.
        file: String,
    },
    /// None of the keys is wrapped under the one that is here.
    #[error("{WRAP} does not match any of the {keys} keys: restore the file that belongs to them, or {} if it is damaged", name(0))]
    OtherWrap {
        /// How many there are.
        keys: u64,
    },
    /// A node alone and one of several keep keys differently.
    #[error("these keys belong to {whose} and cannot be used here; in a cluster, erase through any running node")]
    Whose {
        /// Of whom.
        whose: &'static str,
    },
}

/// What stands before the key, its length, and the nonce.
fn beside(held: &Held, slot: u32) -> ([u8; SHARED_HEAD], usize, [u8; 12]) {
    let mut head = [0; SHARED_HEAD];
    (head[0], head[2]) = (VERSION, u8::from(held.is_first));
    head[4..8].copy_from_slice(&held.tenant.0.to_le_bytes());
    head[8..24].copy_from_slice(&held.conversation.0.to_le_bytes());
    head[24..32].copy_from_slice(&held.customer.0.to_le_bytes());
    head[32..36].copy_from_slice(&held.draw.to_le_bytes());
    head[40..48].copy_from_slice(&held.made_ms.to_le_bytes());
    let mut nonce = [0; 12];
    nonce[..4].copy_from_slice(&slot.to_le_bytes());
    nonce[4..8].copy_from_slice(&held.draw.to_le_bytes());
    let Some(mark) = &held.shared else { return (head, HEAD, nonce) };
    let Version { generation, is_grave, term, revision } = mark.version;
    (head[0], head[1]) = (SHARED_VERSION, u8::from(is_grave));
    head[48..56].copy_from_slice(&mark.base.to_le_bytes());
    head[56..60].copy_from_slice(&generation.to_le_bytes());
    head[60..64].copy_from_slice(&revision.to_le_bytes());
    head[64..72].copy_from_slice(&term.to_le_bytes());
    nonce[8..].copy_from_slice(&generation.to_le_bytes());
    (head, SHARED_HEAD, nonce)
}

/// The bytes of a slot.
pub(super) fn encode(held: &Held, slot: u32, wrap: &Secret) -> [u8; SLOT_BYTES] {
    let (head, length, nonce) = beside(held, slot);
    let mut secret = held.secret.0;
    let tag = wrap.lock(nonce, &head[..length], &mut secret);
    let mut bytes = [0; SLOT_BYTES];
    bytes[..length].copy_from_slice(&head[..length]);
    bytes[length..length + 32].copy_from_slice(&secret);
    bytes[length + 32..length + 48].copy_from_slice(&tag);
    bytes
}

/// The key in a slot, if it holds one. Total, for any bytes.
fn decode(bytes: &[u8; SLOT_BYTES], slot: u32, wrap: &Secret) -> Option<Held> {
    let word = |at: usize| u32::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
    let long = |at: usize| u64::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
    let shared = (bytes[0] == SHARED_VERSION).then(|| {
        let version = Version { generation: word(56), is_grave: bytes[1] != 0, term: long(64), revision: word(60) };
        Mark { base: long(48), version }
    });
    let held = Held {
        tenant: TenantId(word(4)),
        conversation: ConversationId(u128::from(long(8)) | u128::from(long(16)) << 64),
        customer: CustomerId(long(24)),
        draw: word(32),
        is_first: bytes[2] != 0,
        made_ms: long(40),
        secret: Secret([0; 32]),
        shared,
    };
    let (head, length, nonce) = beside(&held, slot);
    let mut secret: [u8; 32] = std::array::from_fn(|i| bytes[length + i]);
    let tag = std::array::from_fn(|i| bytes[length + 32 + i]);
    let is_ours = bytes[..length] == head[..length] && bytes[length + 48..].iter().all(|byte| *byte == 0);
    (is_ours && wrap.unlock(nonce, &head[..length], &mut secret, tag)).then_some(Held { secret: Secret(secret), ..held })
}

impl Slot {
    /// What the bytes of a slot hold, in a file of this length.
    pub fn of(bytes: &[u8; SLOT_BYTES], slot: u32, wrap: &Secret, is_shared: bool, file_length: u64) -> Self {
        match *bytes {
            LOST => Self::Broken,
            UNUSED => Self::Unused,
            DESTROYED => Self::Destroyed,
            ZEROES if is_shared => Self::Unused,
            ZEROES if file_length > FILE_BYTES => Self::Broken,
            ZEROES => Self::Destroyed,
            _ => decode(bytes, slot, wrap).map_or(Self::Garbled, Self::Key),
        }
    }
}

/// The name of a key file.
pub(super) fn name(file: u32) -> String {
    format!("keys-{file:04}")
}

/// The number in a key file's name.
fn number(name: &str) -> Option<u32> {
    let number = name.strip_prefix("keys-")?.parse().ok()?;
    (self::name(number) == name && number < KEYS_MAX / FILE_SLOTS).then_some(number)
}

/// Adds a file of unused slots, durable before it has its name.
pub(super) fn add_file(disk: &impl Disk, number: u32, is_shared: bool) -> io::Result<()> {
    match disk.remove(UNFINISHED) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = disk.create(UNFINISHED)?;
    let slot = if is_shared { ZEROES } else { UNUSED };
    let bytes = [&slot.repeat(FILE_SLOTS as usize), TRAILER].concat();
    (0..).step_by(PIECE_BYTES).zip(bytes.chunks(PIECE_BYTES)).try_for_each(|(at, piece)| file.write_all_at(piece, at))?;
    file.sync_data()?;
    disk.rename(UNFINISHED, &name(number))?;
    disk.sync_dir()
}

/// The wrap key of a directory. Makes what a new directory needs; an existing one is not changed.
pub(super) fn open_wrap(disk: &impl Disk, is_shared: bool) -> Result<Secret, KeysError> {
    let names = disk.list()?;
    let is_new = !names.iter().any(|name| number(name).is_some()) || names.iter().any(|name| name == NEW_WRAP);
    match read_wrap(disk)? {
        Some(wrap) => Ok(wrap),
        None if is_new => create(disk, is_shared),
        None => Err(KeysError::Wrap),
    }
}

/// The length of each key file. There is at least one, and none may be missing.
pub(super) fn lengths(disk: &impl Disk) -> Result<Vec<u64>, KeysError> {
    let mut count = disk.list()?.iter().filter_map(|name| number(name)).max().unwrap_or(0) + 1;
    let mut lengths = Vec::new();
    while lengths.len() < count as usize {
        let number = lengths.len() as u32;
        let file = disk.open(&name(number)).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => KeysError::Missing { file: name(number) },
            _ => error.into(),
        })?;
        let length = file.len()?;
        if length > FILE_BYTES + TRAILER.len() as u64 {
            count = count.max(number + 2);
        }
        lengths.push(length);
    }
    Ok(lengths)
}

/// Reads every slot of a key file.
pub(super) fn read_file(file: &dyn DiskFile, number: u32, wrap: &Secret, is_shared: bool) -> io::Result<Vec<Slot>> {
    let (length, mut bytes) = (file.len()?, vec![0; FILE_BYTES as usize]);
    read_bytes(file, &mut bytes, 0)?;
    Ok((number * FILE_SLOTS..)
        .zip(bytes.as_chunks().0)
        .map(|(slot, bytes)| Slot::of(bytes, slot, wrap, is_shared, length))
        .collect())
}

/// Reads whole slots. A file that is shorter was cut: the slots that it lacks are lost, and stay so.
pub(super) fn read_bytes(file: &dyn DiskFile, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    let read = file.read_full_at(bytes, offset)?;
    bytes[read - read % SLOT_BYTES..].fill(LOST[0]);
    Ok(())
}

/// The key of the keys; none if its file is not there.
pub(super) fn read_wrap(disk: &impl Disk) -> Result<Option<Secret>, KeysError> {
    let file = match disk.open(WRAP) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    let mut bytes = [0; 48];
    let read = file.read_full_at(&mut bytes, 0)?;
    let (secret, sum) = bytes.split_at(32);
    let is_whole = read == bytes.len() && blake3::hash(secret).as_bytes()[..16] == *sum;
    secret.first_chunk().filter(|_| is_whole).map(|secret| Some(Secret(*secret))).ok_or(KeysError::Wrap)
}

/// Makes a new directory's files. The wrap key gets its name last, so it never exists without the first key file.
fn create(disk: &impl Disk, is_shared: bool) -> Result<Secret, KeysError> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| KeysError::Entropy)?;
    let file = match disk.open(NEW_WRAP) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => disk.create(NEW_WRAP)?,
        file => file?,
    };
    file.write_all_at(&[&secret, &blake3::hash(&secret).as_bytes()[..16]].concat(), 0)?;
    file.sync_data()?;
    disk.sync_dir()?;
    if !disk.list()?.contains(&name(0)) {
        add_file(disk, 0, is_shared)?;
    }
    disk.rename(NEW_WRAP, WRAP)?;
    disk.sync_dir()?;
    Ok(Secret(secret))
}
