//! Snapshots of a cell: what they hold, byte by byte.
//!
//! One file holds the whole cell at one entry: every machine, the answers still owed, the transcript index; so that a restart
//! takes one file or the one before it, and never a mixture. The encoding is canonical: the same state gives the same bytes,
//! whoever came to it. `snapshotter` makes and writes them. It refuses to know what a machine's bytes mean, threads and disks.
//!
//! ```text
//! magic 8 | (version 2: node u64) | term u64 | seq u64 | log time u64 | resume u64 | tenants u32 | unanswered u32
//! tenant := id u32 | length u64 | bytes      unanswered := seq u64 | tenant u32 | position u64      index := the rest
//! ```

use super::apply::Last;
use super::machines::Machines;
use crate::transcript::Transcripts;
use tidegate_core::{Guard, Tenant};
use tidegate_model::{NodeId, Seq, TenantId, Term, Timestamp};

/// Of a node that is alone.
const MAGIC: &[u8; 8] = b"TGCELL01";
/// Of one of several: it says whose log the positions are of.
const MAGIC_OF_NODE: &[u8; 8] = b"TGCELL02";
/// The name of a cell's snapshots in their store.
pub const NAME: &str = "cell";

/// An entry whose answer was still owed when the snapshot was taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unanswered {
    pub seq: Seq,
    pub tenant: TenantId,
    pub position: u64,
}

/// A snapshot read back.
pub(crate) struct State<'a> {
    /// The node that wrote it; none for one that is alone.
    pub node: NodeId,
    pub term: Term,
    pub last: Last,
    pub machines: Machines,
    pub unanswered: Vec<Unanswered>,
    pub index: &'a [u8],
}

/// Why bytes whose checksums hold are no snapshot of a cell.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the snapshot cannot be read at byte {at}: {what}")]
pub struct StateError {
    /// Where.
    pub at: usize,
    /// What was found.
    pub what: String,
}

/// Serialises the machines.
pub(crate) fn state(
    out: &mut Vec<u8>,
    node: NodeId,
    machines: &Machines,
    last: Last,
    term: Term,
    unanswered: impl Iterator<Item = Unanswered>,
) {
    let unanswered: Vec<Unanswered> = unanswered.collect();
    if node.is_none() {
        out.extend_from_slice(MAGIC);
    } else {
        out.extend_from_slice(MAGIC_OF_NODE);
        out.extend_from_slice(&node.0.to_le_bytes());
    }
    for word in [term.0, last.seq.0, last.at.0, last.resume] {
        out.extend_from_slice(&word.to_le_bytes());
    }
    out.extend_from_slice(&(machines.iter().len() as u32).to_le_bytes());
    out.extend_from_slice(&(unanswered.len() as u32).to_le_bytes());
    for (id, tenant) in machines.iter() {
        out.extend_from_slice(&id.0.to_le_bytes());
        let length_at = out.len();
        out.extend_from_slice(&[0; 8]);
        tenant.snapshot(out);
        let length = (out.len() - length_at - 8) as u64;
        out[length_at..length_at + 8].copy_from_slice(&length.to_le_bytes());
    }
    for u in &unanswered {
        out.extend_from_slice(&u.seq.0.to_le_bytes());
        out.extend_from_slice(&u.tenant.0.to_le_bytes());
        out.extend_from_slice(&u.position.to_le_bytes());
    }
}

/// Reads what [`state`] wrote, with the index behind it.
pub(crate) fn read_state(bytes: &[u8], guard: Guard) -> Result<State<'_>, StateError> {
    let mut r = Reader { bytes, at: 0 };
    let Head { node, term, last } = r.head()?;
    let tenants = r.u32()?;
    let owed = r.u32()?;
    let mut machines = Machines::guarded(guard);
    for _ in 0..tenants {
        let id = TenantId(r.u32()?);
        let length = r.u64()? as usize;
        let at = r.at;
        let state = r.slice(length)?;
        let tenant = Tenant::restore(state, guard).map_err(|e| StateError { at, what: format!("tenant {id}: {e}") })?;
        if tenant.id() != id {
            return Err(StateError { at, what: format!("tenant {id}: the state is of tenant {}", tenant.id()) });
        }
        machines.insert(tenant);
    }
    let unanswered = (0..owed)
        .map(|_| Ok(Unanswered { seq: Seq(r.u64()?), tenant: TenantId(r.u32()?), position: r.u64()? }))
        .collect::<Result<Vec<_>, StateError>>()?;
    Ok(State { node, term, last, machines, unanswered, index: &bytes[r.at..] })
}

/// One tenant's machine of what [`state`] wrote, if it has one, and the entry that it stands at. The others are not restored.
pub(crate) fn read_tenant(bytes: &[u8], only: TenantId, guard: Guard) -> Result<(Last, Option<Tenant>), StateError> {
    let mut r = Reader { bytes, at: 0 };
    let last = r.head()?.last;
    let (tenants, _owed) = (r.u32()?, r.u32()?);
    for _ in 0..tenants {
        let (id, length) = (TenantId(r.u32()?), r.u64()? as usize);
        let at = r.at;
        let state = r.slice(length)?;
        if id == only {
            let tenant = Tenant::restore(state, guard).map_err(|e| StateError { at, what: format!("tenant {id}: {e}") })?;
            return Ok((last, Some(tenant)));
        }
    }
    Ok((last, None))
}

/// The machines in a snapshot, for a replay outside a cell.
pub fn tenants(bytes: &[u8]) -> Result<Vec<Tenant>, StateError> {
    Ok(read_state(bytes, Machines::guard())?.machines.into_tenants())
}

/// A snapshot as `node` would have written it from a copy of the log. The copy goes on behind `resume`, and `place` gives each
/// position in it.
pub fn relocate_snapshot(
    bytes: &[u8],
    node: NodeId,
    resume: u64,
    place: &mut dyn FnMut(u64) -> u64,
) -> Result<Vec<u8>, StateError> {
    let old = read_state(bytes, Machines::guard())?;
    let index = Transcripts::detached();
    let index_at = bytes.len() - old.index.len();
    index.restore(old.index, None).map_err(|error| StateError { at: index_at, what: error.to_string() })?;
    index.relocate(place);
    let unanswered = old.unanswered.into_iter().map(|owed| Unanswered { position: place(owed.position), ..owed });
    let mut new = Vec::with_capacity(bytes.len());
    state(&mut new, node, &old.machines, Last { resume, ..old.last }, old.term, unanswered);
    index.snapshot(&mut new);
    Ok(new)
}

/// Gives a snapshot to `heir` if `owner` wrote it. Any other becomes no node's, because its positions are those of another log.
pub fn set_author(head: &mut [u8], owner_and_heir: Option<(NodeId, NodeId)>) {
    let Some((magic, rest)) = head.split_first_chunk_mut::<8>() else { return };
    if let Some(author) = rest.first_chunk_mut::<8>().filter(|_| magic == MAGIC_OF_NODE) {
        let heir = owner_and_heir.filter(|(owner, _)| owner.0.to_le_bytes() == *author);
        *author = heir.map_or(u64::MAX, |(_, heir)| heir.0).to_le_bytes();
    }
}

/// The term and the log time of a snapshot's last entry.
pub fn snapshot_time(bytes: &[u8]) -> Result<(Term, Timestamp), StateError> {
    let head = Reader { bytes, at: 0 }.head()?;
    Ok((head.term, head.last.at))
}

/// What a snapshot says first.
struct Head {
    node: NodeId,
    term: Term,
    last: Last,
}

/// Bytes of the longest head: all that whoever hands a snapshot on needs to read of it.
pub const HEAD_BYTES: usize = 48;

/// At which entry a snapshot stands, and where the log goes on behind it.
pub fn place(bytes: &[u8]) -> Result<(Seq, u64), StateError> {
    let last = Reader { bytes, at: 0 }.head()?.last;
    Ok((last.seq, last.resume))
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl Reader<'_> {
    fn head(&mut self) -> Result<Head, StateError> {
        let node = match &self.take::<8>()? {
            MAGIC => NodeId::NONE,
            MAGIC_OF_NODE => NodeId(self.u64()?),
            _ => return Err(StateError { at: 0, what: "not a cell snapshot of a supported version".into() }),
        };
        let term = Term(self.u64()?);
        Ok(Head { node, term, last: Last { seq: Seq(self.u64()?), at: Timestamp(self.u64()?), resume: self.u64()? } })
    }
}

impl<'a> Reader<'a> {
    fn slice(&mut self, length: usize) -> Result<&'a [u8], StateError> {
        let end = self.at.checked_add(length).filter(|end| *end <= self.bytes.len());
        let Some(end) = end else {
            return Err(StateError {
                at: self.at,
                what: format!("{length} bytes were expected, {} are left", self.bytes.len() - self.at),
            });
        };
        let slice = &self.bytes[self.at..end];
        self.at = end;
        Ok(slice)
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], StateError> {
        let mut out = [0; N];
        out.copy_from_slice(self.slice(N)?);
        Ok(out)
    }

    fn u32(&mut self) -> Result<u32, StateError> {
        Ok(u32::from_le_bytes(self.take()?))
    }

    fn u64(&mut self) -> Result<u64, StateError> {
        Ok(u64::from_le_bytes(self.take()?))
    }
}
