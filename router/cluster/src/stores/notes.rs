//! What accounts at providers remember, kept by all nodes: a page's cursor outlives the node that pulled the page.
//!
//! Each note is an object of the depot, written under the term of the leader whose account it is: one who leads no more moves no cursor. On
//! a node they are small files, as a lone node's (`tidegate_store::notes`), with their version. Behind a tenant's move they are written in its next
//! cell, in a generation of their own; until then the last one of the cells before holds. It refuses to know what a note says.

use super::Kind;
use crate::{Cluster, Reign};
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_model::ids::{AccountId, TenantId};
use tidegate_model::port::BoxFuture;
use tidegate_model::provider::{NOTE_BYTES_MAX, NoteError, Notes};
use tidegate_store::object_files::ObjectFiles;
use tidegate_store::replicated::{Name, Object, Shelf, Version};
use tokio::time::sleep;

/// Between two looks for a majority.
const PAUSE: Duration = Duration::from_millis(50);

/// Why notes cannot be kept in common.
#[derive(Debug, thiserror::Error)]
#[error("the directory of replicated data cannot be used")]
pub struct NotesError(#[from] io::Error);

impl Cluster {
    /// Keeps notes in a directory from now on, for all nodes; once.
    ///
    /// # Errors
    /// [`NotesError`].
    pub fn open_notes(&self, dir: &Path) -> Result<(), NotesError> {
        self.keep_notes(Arc::new(ObjectFiles::open(dir)?));
        Ok(())
    }

    /// Notes for accounts that work while this node leads in a reign, and no longer; without one they are neither read nor kept.
    #[must_use]
    pub fn notes(&self, reign: Option<Reign>) -> Arc<dyn Notes> {
        Arc::new(Shared { cluster: self.clone(), reign, series: Series::Own })
    }
}

struct Shared {
    cluster: Cluster,
    reign: Option<Reign>,
    series: Series,
}

/// Which of an account's notes. It stands above the account's 32 bits in an object's name.
#[derive(Clone, Copy)]
enum Series {
    Own = 0,
    HeldReplies = 1,
}

fn over() -> NoteError {
    NoteError::Disk { what: "the account runs on the leader, which is another node".to_owned() }
}

fn name(tenant: TenantId, account: AccountId) -> Name {
    Name { tenant, of: account.0.into() }
}

impl Cluster {
    /// The generation of the notes that this cell writes of a tenant; none when it is not here.
    fn generation(&self, tenant: TenantId) -> Option<u32> {
        let (cell, moves) = self.atlas().place(tenant).unwrap_or((self.cell(), 0));
        (cell == self.cell()).then_some(moves as u32 + 1)
    }

    /// The newest note of all cells in which its tenant has been, read in a term or in none; nothing without a majority.
    async fn newest_note(&self, name: Name, reign: Option<Reign>) -> Option<Option<Vec<u8>>> {
        let mut newest = match reign {
            Some(reign) => self.gather(Kind::Notes, reign.0, vec![name]).await?.remove(&name),
            None => self.look_up(Kind::Notes, name).await?,
        };
        if newest.as_ref().map(|note| note.version.generation) != self.generation(name.tenant) {
            let visited: BTreeSet<_> = self.atlas().legs(name.tenant).iter().map(|leg| leg.cell).collect();
            for cell in visited.into_iter().filter(|cell| *cell != self.cell() && !cell.is_none()) {
                let there = self.beside(Some(cell)).look_up(Kind::Notes, name).await?;
                newest = newest.into_iter().chain(there).max_by_key(|note| note.version);
            }
        }
        Some(newest.filter(|note| !note.version.is_grave).map(|note| note.body))
    }
}

impl Series {
    fn name(self, tenant: TenantId, account: AccountId) -> Name {
        Name { tenant, of: (self as u128) << 32 | name(tenant, account).of }
    }
}

impl Notes for Shared {
    fn held_replies(&self) -> Option<Arc<dyn Notes>> {
        Some(Arc::new(Self { cluster: self.cluster.clone(), reign: self.reign, series: Series::HeldReplies }))
    }

    fn read(&self, tenant: TenantId, account: AccountId) -> BoxFuture<Result<Option<Vec<u8>>, NoteError>> {
        let (cluster, name) = (self.cluster.clone(), self.series.name(tenant, account));
        let Some(reign) = self.reign else { return Box::pin(std::future::ready(Err(over()))) };
        Box::pin(async move {
            // To begin without a cursor that is there would cost days of pages: it waits for a majority instead.
            while cluster.reign() == Some(reign) {
                if let Some(found) = cluster.newest_note(name, Some(reign)).await {
                    return Ok(found);
                }
                sleep(PAUSE).await;
            }
            // The account runs for a moment longer, and after an error it would fetch all that its provider still has.
            cluster.newest_note(name, None).await.ok_or_else(over)
        })
    }

    fn keep(&self, tenant: TenantId, account: AccountId, note: Vec<u8>) -> BoxFuture<Result<(), NoteError>> {
        if note.len() > NOTE_BYTES_MAX {
            return Box::pin(std::future::ready(Err(NoteError::TooLong)));
        }
        let Some((reign, generation)) = self.reign.zip(self.cluster.generation(tenant)) else {
            return Box::pin(std::future::ready(Err(over())));
        };
        // Counted as it is asked for: the last one stays, whichever arrives last.
        let revision = self.cluster.inner.depot.noted.fetch_add(1, Ordering::Relaxed);
        let version = Version { generation, is_grave: false, term: reign.0, revision };
        let object = Object { name: self.series.name(tenant, account), owner: 0, version, body: note };
        let cluster = self.cluster.clone();
        Box::pin(async move {
            let written = cluster.write_all(Kind::Notes, reign.0, vec![object], false).await;
            written.filter(|()| !cluster.is_exported(tenant)).ok_or_else(over)
        })
    }
}

/// Copies a standalone node's notes into the form of a cluster. Blocking.
///
/// # Errors
/// A note cannot be read or written.
pub fn replicate_notes(from: &Path, to: &Path) -> io::Result<()> {
    let old = tidegate_store::files::open(from)?;
    let new = ObjectFiles::open(to)?;
    let name_of = |file: &str| {
        let (stem, extension) = file.split_once('.')?;
        let (tenant, account) = stem.split_once('-')?;
        let series = match extension {
            "note" => Series::Own,
            "held" => Series::HeldReplies,
            _ => return None,
        };
        Some(series.name(TenantId(tenant.parse().ok()?), AccountId(account.parse().ok()?)))
    };
    for file in old.names()? {
        let Some(name) = name_of(&file) else { continue };
        let Some(body) = tidegate_store::notes::read(&*old, &file)? else { continue };
        new.keep(&[Object { name, owner: 0, version: Version { generation: 1, ..Version::default() }, body }])?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_note_stays_and_is_there_after_a_restart() {
        let dir = tempfile::tempdir().expect("a directory");
        let note = |term, revision, body: &[u8]| Object {
            name: name(TenantId(1), AccountId(2)),
            owner: 0,
            version: Version { generation: 1, is_grave: false, term, revision },
            body: body.to_vec(),
        };
        let drawer = ObjectFiles::open(dir.path()).expect("opened");
        drawer.keep(&[note(2, 0, b"second")]).expect("kept");
        drawer.keep(&[note(1, 900, b"of an old leader")]).expect("passed over");
        let digests = drawer.digests();
        drop(drawer);
        let drawer = ObjectFiles::open(dir.path()).expect("opened again");
        assert_eq!(drawer.read(&[name(TenantId(1), AccountId(2))]), [note(2, 0, b"second")]);
        assert_eq!(drawer.digests(), digests);
        assert!(drawer.read(&[name(TenantId(1), AccountId(3))]).is_empty());
    }
}
