//! Keys on the disk: slots of 128 bytes in files of their own, each overwritten in its place, so that a key can be destroyed.
//!
//! ```text
//! wrap.key    32 secret bytes, and 16 of their BLAKE3: what the keys themselves are encrypted under
//! keys-0000   8,192 slots, and so on
//! slot        version 1 | 3 | tenant 4 | conversation 16 | customer 8 | draw 4 | 4 | made at 8 | key, wrapped 32 | tag 16 | 32
//! of several  version 2 | grave? 1 | 2 | the same | base 8 | generation 4 | revision 4 | term 8 | key, wrapped 32 | tag 16 | 8
//! ```
//!
//! A free slot is zeroes. A slot lies within one sector, which a disk writes whole or not at all; so a power cut leaves the slot of
//! before or the one of after, and its neighbours as they were. Files are written full of zeroes before they get their name: a key
//! costs a write and a sync of data. It refuses to know who asks for a key.

use super::form::Secret;
use super::shared::Mark;
use crate::depot::Version;
use std::io;
use tidegate_journal::{Disk, DiskFile};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};

/// Bytes of a slot.
pub const SLOT_BYTES: usize = 128;
/// Slots of a file.
pub const FILE_SLOTS: u32 = 8_192;
const FILE_BYTES: u64 = FILE_SLOTS as u64 * SLOT_BYTES as u64;
const WRAP: &str = "wrap.key";
/// A file that has no name of its own yet.
const UNFINISHED: &str = "unfinished";
const VERSION: u8 = 1;
const HEAD: usize = 48;
/// Of a key that nodes have in common.
const SHARED_VERSION: u8 = 2;
const SHARED_HEAD: usize = 72;

/// A key and whose it is.
#[derive(Clone, Copy)]
pub(super) struct Held {
    pub tenant: TenantId,
    pub conversation: ConversationId,
    pub customer: CustomerId,
    pub draw: u32,
    /// Wall clock, in milliseconds since the Unix epoch.
    pub made_ms: u64,
    pub secret: Secret,
    /// What the nodes of a cluster know it by.
    pub shared: Option<Mark>,
}

/// What a slot holds.
pub(super) enum Slot {
    Free,
    Key(Held),
    /// Neither: damaged, or wrapped under another key.
    Broken,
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
    /// None of the keys is wrapped under the one that is here.
    #[error("{WRAP} does not match any of the {keys} keys: restore the file that belongs to them")]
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
    head[0] = VERSION;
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

/// Reads a slot. Total, for any bytes.
pub(super) fn decode(bytes: &[u8; SLOT_BYTES], slot: u32, wrap: &Secret) -> Slot {
    if bytes.iter().all(|byte| *byte == 0) {
        return Slot::Free;
    }
    let word = |at: usize| u32::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
    let long = |at: usize| u64::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
    let shared = (bytes[0] == SHARED_VERSION).then(|| {
        let version = Version { generation: word(56), is_grave: bytes[1] != 0, term: long(64), revision: word(60) };
        Mark { base: long(48), version, settled: 0 }
    });
    let held = Held {
        tenant: TenantId(word(4)),
        conversation: ConversationId(u128::from(long(8)) | u128::from(long(16)) << 64),
        customer: CustomerId(long(24)),
        draw: word(32),
        made_ms: long(40),
        secret: Secret([0; 32]),
        shared,
    };
    let (head, length, nonce) = beside(&held, slot);
    let mut secret: [u8; 32] = std::array::from_fn(|i| bytes[length + i]);
    let tag = std::array::from_fn(|i| bytes[length + 32 + i]);
    let is_ours = bytes[..length] == head[..length] && bytes[length + 48..].iter().all(|byte| *byte == 0);
    if is_ours && wrap.unlock(nonce, &head[..length], &mut secret, tag) {
        Slot::Key(Held { secret: Secret(secret), ..held })
    } else {
        Slot::Broken
    }
}

/// Files of slots, as whoever writes them sees them.
pub(super) trait Slots: Send {
    /// Writes slots in their places; they are durable when this returns.
    fn write(&mut self, slots: &[(u32, [u8; SLOT_BYTES])]) -> io::Result<()>;
}

struct Files<D: Disk> {
    disk: D,
    files: Vec<D::File>,
}

impl<D: Disk> Files<D> {
    /// Adds a file of free slots, durable before it has its name.
    fn grow(&mut self) -> io::Result<()> {
        match self.disk.remove(UNFINISHED) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let file = self.disk.create(UNFINISHED)?;
        file.preallocate(FILE_BYTES)?;
        self.disk.rename(UNFINISHED, &name(self.files.len()))?;
        self.disk.sync_dir()?;
        self.files.push(file);
        Ok(())
    }
}

fn name(file: usize) -> String {
    format!("keys-{file:04}")
}

impl<D: Disk> Slots for Files<D> {
    fn write(&mut self, slots: &[(u32, [u8; SLOT_BYTES])]) -> io::Result<()> {
        let mut touched = vec![false; self.files.len()];
        for (slot, bytes) in slots {
            let file = (slot / FILE_SLOTS) as usize;
            while self.files.len() <= file {
                self.grow()?;
            }
            touched.resize(self.files.len(), false);
            self.files[file].write_all_at(bytes, u64::from(slot % FILE_SLOTS) * SLOT_BYTES as u64)?;
            touched[file] = true;
        }
        let touched = self.files.iter().zip(touched).filter(|(_, touched)| *touched);
        touched.map(|(file, _)| file).try_for_each(DiskFile::sync_data)
    }
}

/// What lies in a directory of keys.
pub(super) struct Opened {
    pub files: Box<dyn Slots>,
    pub wrap: Secret,
    pub slots: Vec<Slot>,
}

/// Opens a directory of keys, and makes what a new one needs. O(keys).
pub(super) fn open<D: Disk>(disk: D) -> Result<Opened, KeysError> {
    let names = disk.list()?;
    let count = (0..).take_while(|file| names.binary_search(&name(*file)).is_ok()).count();
    let wrap = match disk.open(WRAP) {
        Ok(file) => read_wrap(&file)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound && count == 0 => make_wrap(&disk)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(KeysError::Wrap),
        Err(error) => return Err(error.into()),
    };
    let mut files = Files { files: Vec::with_capacity(count.max(1)), disk };
    let mut slots = Vec::with_capacity(count * FILE_SLOTS as usize);
    let mut bytes = vec![0; FILE_BYTES as usize];
    for number in 0..count {
        let file = files.disk.open(&name(number))?;
        // One that is shorter was cut by somebody: what it lacks is broken, and stays so.
        let read = file.read_full_at(&mut bytes, 0)?;
        bytes[read..].fill(0xff);
        let (whole, _) = bytes.as_chunks::<SLOT_BYTES>();
        for slot in whole {
            slots.push(decode(slot, slots.len() as u32, &wrap));
        }
        files.files.push(file);
    }
    let is = |wanted: fn(&Slot) -> bool| slots.iter().filter(|slot| wanted(slot)).count() as u64;
    let broken = is(|slot| matches!(slot, Slot::Broken));
    if broken > 0 && is(|slot| matches!(slot, Slot::Key(_))) == 0 {
        return Err(KeysError::OtherWrap { keys: broken });
    }
    if count == 0 {
        files.grow()?;
    }
    Ok(Opened { files: Box::new(files), wrap, slots })
}

fn read_wrap(file: &impl DiskFile) -> Result<Secret, KeysError> {
    let mut bytes = [0; 48];
    let read = file.read_full_at(&mut bytes, 0)?;
    let (secret, sum) = bytes.split_at(32);
    let is_whole = read == bytes.len() && blake3::hash(secret).as_bytes()[..16] == *sum;
    secret.first_chunk().filter(|_| is_whole).map(|secret| Secret(*secret)).ok_or(KeysError::Wrap)
}

fn make_wrap(disk: &impl Disk) -> Result<Secret, KeysError> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| KeysError::Entropy)?;
    match disk.remove(UNFINISHED) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    let file = disk.create(UNFINISHED)?;
    file.write_all_at(&secret, 0)?;
    file.write_all_at(&blake3::hash(&secret).as_bytes()[..16], 32)?;
    file.sync_data()?;
    disk.rename(UNFINISHED, WRAP)?;
    disk.sync_dir()?;
    Ok(Secret(secret))
}
