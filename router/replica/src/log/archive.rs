//! Reading the journal back: entries that are no longer in memory, and single parts by their place.
//!
//! Every frame is checked on every read, and what does not check is an error by name, never a wrong entry. Entries are read in the
//! order of the log, mostly one behind the other, so one scan serves many. All of it waits for the disk. It refuses to know what is
//! committed.

use super::entry::{Body, Entry, Packet, Places};
use crate::codec::disk::{self, Head, HeadBody};
use crate::files::{FilesError, Place};
use bytes::Bytes;
use std::io;
use std::sync::Arc;
use tidegate_journal::chain;
use tidegate_journal::disk::patiently;
use tidegate_journal::{Disk, Journal, Position, Purged, ReadError, Scan, ScanError, ScanStep, Scrub};
use tidegate_model::CellId;

/// A scan goes on to the next entry wanted when it stands no more bytes before it; else a new one begins there.
const NEAR_BYTES: u32 = 256 << 10;

/// What can be asked of a node's journal without knowing its disk.
pub trait Archive: Send + Sync + 'static {
    /// Entries by index and place, in order: at most about so many bytes of them and at least one.
    ///
    /// # Errors
    /// `InvalidData` for damage, by name; the disk's failures.
    fn entries(&self, cell: CellId, wanted: &[(u64, u64)], bytes: usize) -> io::Result<Vec<Arc<Entry>>>;

    /// One part.
    ///
    /// # Errors
    /// [`FilesError`].
    fn part(&self, place: Place) -> Result<Vec<u8>, FilesError>;

    /// The oldest place that is kept.
    fn oldest(&self) -> Place;

    /// The end of what is durable.
    fn newest(&self) -> Place;

    /// The newest segment's number.
    fn newest_segment(&self) -> u32;

    /// Bytes of a segment.
    fn segment_bytes(&self) -> u32;

    /// A scrubber of all of it.
    fn scrub(&self) -> Box<dyn Scrub>;

    /// Whether the writer's next segment is ready. It does not wait for the disk.
    fn is_prepared(&self) -> bool;

    /// Makes room ready for the writer's next segment.
    ///
    /// # Errors
    /// The disk's failures; the writer will meet the same.
    fn prepare(&self) -> io::Result<()>;

    /// Gives back segments that lie wholly before a place.
    ///
    /// # Errors
    /// The disk's failures; it can be asked for again.
    fn purge(&self, upto: Place) -> io::Result<Purged>;
}

/// The archive of a journal.
pub struct Pages<D: Disk>(pub Journal<D>);

impl<D: Disk> Archive for Pages<D> {
    fn entries(&self, cell: CellId, wanted: &[(u64, u64)], bytes: usize) -> io::Result<Vec<Arc<Entry>>> {
        let mut entries = Vec::with_capacity(wanted.len());
        let mut read = 0;
        let mut scan: Option<Scan<D>> = None;
        for (index, place) in wanted {
            let place = Position::from_bits(*place);
            let mut at = scan.take().filter(|scan| is_near(scan.position(), place)).unwrap_or_else(|| self.0.scan(place));
            let entry = entry(&mut at, cell, *index, place)?;
            read += entry.bytes();
            entries.push(Arc::new(entry));
            if read >= bytes {
                break;
            }
            scan = Some(at);
        }
        Ok(entries)
    }

    fn part(&self, place: Place) -> Result<Vec<u8>, FilesError> {
        match self.0.reader().read_at(Position::from_bits(place.0)) {
            // Heads are the log's own matter.
            Ok(entry) if entry.group % 2 == 1 => Ok(entry.payload),
            Ok(_) | Err(ReadError::Purged { .. } | ReadError::NotDurable { .. } | ReadError::NoRecord { .. }) => {
                Err(FilesError::NotKept { place })
            }
            Err(ReadError::Disk(fault)) => Err(FilesError::Failed { what: chain(&fault) }),
            Err(error) => Err(FilesError::Damaged { place, what: error.to_string() }),
        }
    }

    fn oldest(&self) -> Place {
        Place(self.0.first().to_bits())
    }

    fn newest(&self) -> Place {
        Place(self.0.durable().to_bits())
    }

    fn newest_segment(&self) -> u32 {
        self.0.durable().segment
    }

    fn segment_bytes(&self) -> u32 {
        self.0.options().segment_bytes
    }

    fn scrub(&self) -> Box<dyn Scrub> {
        self.0.scrub()
    }

    fn is_prepared(&self) -> bool {
        self.0.spares() > 0
    }

    fn prepare(&self) -> io::Result<()> {
        patiently(|| self.0.prepare_spare()).map_err(|fault| io::Error::other(chain(&fault)))
    }

    fn purge(&self, upto: Place) -> io::Result<Purged> {
        self.0.purge(Position::from_bits(upto.0)).map_err(|error| io::Error::other(chain(&error)))
    }
}

fn is_near(at: Position, wanted: Position) -> bool {
    at.segment == wanted.segment && at.offset <= wanted.offset && wanted.offset - at.offset <= NEAR_BYTES
}

/// The entry whose first record stands at a place.
fn entry<D: Disk>(scan: &mut Scan<D>, cell: CellId, index: u64, place: Position) -> io::Result<Entry> {
    let mut parts: Vec<Bytes> = Vec::new();
    let mut places: Vec<u64> = Vec::new();
    loop {
        let record = match scan.step() {
            Ok(Some(ScanStep::Entry(record))) => record,
            Ok(Some(ScanStep::Hole(hole))) if hole.position < place => continue,
            Ok(Some(ScanStep::Hole(hole))) => return Err(damaged(index, &hole.to_string())),
            Ok(None) => return Err(damaged(index, "the log ends before it")),
            Err(ScanError::Disk(fault)) => return Err(io::Error::other(chain(&fault))),
            Err(error) => return Err(damaged(index, &error.to_string())),
        };
        if record.position < place {
            continue;
        }
        if record.group == disk::parts_of(cell) {
            parts.push(Bytes::copy_from_slice(record.payload));
            places.push(record.position.to_bits());
        } else if record.group == disk::heads(cell) {
            let first = places.first().copied().unwrap_or_else(|| record.position.to_bits());
            let head = Head::read(record.payload).map_err(|error| damaged(index, &error.to_string()))?;
            let Head::Entry { stamp, body, .. } = head else {
                return Err(damaged(index, "another record is at its position"));
            };
            let body = match body {
                HeadBody::Blank => Body::Blank,
                HeadBody::Members(members) => Body::Members(members),
                HeadBody::Packet { parts: count, .. } if count as usize != parts.len() => {
                    return Err(damaged(index, "parts of it are missing"));
                }
                HeadBody::Packet { term, number, .. } => Body::Packet(Arc::new(Packet::new(term, number, parts))),
            };
            if stamp.index != index {
                return Err(damaged(index, &format!("entry {stamp} is at its position")));
            }
            let entry = Entry::new(stamp, body);
            let _first_time = entry.places.set(Places { first, parts: places });
            return Ok(entry);
        } else if !parts.is_empty() {
            return Err(damaged(index, "its header is missing"));
        }
    }
}

fn damaged(index: u64, what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("entry {index} of the log cannot be read: {what}"))
}
