//! Reads one tenant out of a restored directory, and sends it to its shard as a move would (`restore`).

use super::restore::{Message, Piece, is_file_of};
use crate::backup::epoch::skipped_contacts;
use crate::data_dir::{self, log::Log};
use crate::system::wall_ms;
use anyhow::{Context, bail, ensure};
use serde_bytes::ByteBuf;
use std::fs;
use std::path::{Path, PathBuf};
use tidegate_core::{Abode, Guard, Tenant};
use tidegate_feature::kinds;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::output::Output;
use tidegate_model::{CellId, Seq, ShardId, TenantId, Timestamp};
use tidegate_router::blobs::{BlobLimits, Store, Tree, wall_clock};
use tidegate_router::cluster::Listing;
use tidegate_router::documents::{Documents, WithRecords as _};
use tidegate_router::http::moves::TenantRestore;
use tidegate_router::keys::keys_after;
use tidegate_router::replicated::{BUCKETS, Shelf, newest};
use tidegate_sim::twin::{Keep, Witness};
use tidegate_store::object_files::ObjectFiles;
use tidegate_store::records::Cursor;

const CHUNK_BYTES: usize = 2 << 20;
const PAGE_BYTES: usize = 768 << 10;
/// Log time may be so far behind the clock that dates a backup.
const CLOCK_SLACK_MS: u64 = 60_000;
/// Ticks in which a machine must have worked off its waiting inputs.
const TICKS_MAX: usize = 100_000;

/// Sends the body of one request to the installation.
pub type SendRestore<'a> = &'a dyn Fn(&[u8]) -> anyhow::Result<TenantRestore>;

/// Keeps one tenant's state at the end of a replay.
struct Finder {
    tenant: TenantId,
    last: Seq,
    state: Option<Vec<u8>>,
}

impl Witness for Finder {
    fn entry(&mut self, entry: &Entry<'_>) {
        self.last = entry.seq;
    }

    fn output(&mut self, _: &Entry<'_>, _: &Output) {}

    fn finished(&mut self, machine: &Tenant) {
        if machine.id() == self.tenant && machine.abode() == Abode::Here {
            machine.snapshot(self.state.insert(Vec::new()));
        }
    }
}

/// The tenant's machine, its cell, and that cell's last entry.
fn find(dir: &Path, tenant: TenantId) -> anyhow::Result<(Tenant, CellId, Seq)> {
    for cell in data_dir::all(dir) {
        let mut finder = Finder { tenant, last: Seq(0), state: None };
        let (report, snapshot) = Log::of(&data_dir::of(dir, cell))?.replay(Keep::DecisionDigests, &mut finder)?;
        let Some(state) = finder.state else { continue };
        ensure!(report.unreadable_total == 0, "the backup's log cannot be replayed; restore another one");
        return Ok((Tenant::restore(&state, Guard::none())?, cell, finder.last.max(snapshot.unwrap_or_default())));
    }
    bail!("the backup does not have tenant {tenant}; choose one of the shard that had it then")
}

/// Makes its ids jump as in any restore, and returns its state after the export to `to`. Time stands still meanwhile.
fn export(mut machine: Tenant, (from, to): (CellId, CellId), seq: Seq, data_ms: u64) -> anyhow::Result<Vec<u8>> {
    let number = machine.moves().len() as u32 + 1;
    let handle = |machine: &mut Tenant, input| {
        machine.handle(machine.now(), seq, input);
        while machine.poll_output().is_some() {}
    };
    handle(&mut machine, Input::Admin(Admin::SkipIds { contacts: skipped_contacts(data_ms, wall_ms()) }));
    for _ in 0..TICKS_MAX {
        handle(&mut machine, Input::Move(MoveAct::Export { number, from, to }));
        if machine.abode() == Abode::Exported {
            let mut state = Vec::new();
            machine.snapshot(&mut state);
            return Ok(state);
        }
        handle(&mut machine, Input::Tick);
    }
    bail!("the tenant cannot be exported from this backup; restore another one")
}

struct Sender<'a> {
    send: SendRestore<'a>,
    cell: CellId,
    tenant: TenantId,
    /// The directories of the backup's cells.
    homes: Vec<PathBuf>,
}

impl Sender<'_> {
    fn piece(&self, piece: &Piece) -> anyhow::Result<()> {
        let bytes = postcard::to_vec(piece)?;
        for (offset, chunk) in (0..).step_by(CHUNK_BYTES).zip(bytes.chunks(CHUNK_BYTES)) {
            let is_last = offset + chunk.len() == bytes.len();
            let mut message = Message::Chunk { cell: self.cell, offset, bytes: ByteBuf::from(chunk), is_last };
            while (self.send)(&postcard::to_vec(&message)?)?.pending {
                message = Message::Wait { cell: self.cell };
            }
        }
        Ok(())
    }

    /// Returns how many files are left out, because they are erased or damaged.
    fn keys_and_files(&self, home: &Path) -> anyhow::Result<usize> {
        let keys = data_dir::keys::beside(home)?;
        if let Some(keys) = &keys {
            let mut after = None;
            loop {
                let (page, is_last) = keys_after(keys, self.tenant, after)?;
                after = page.last().map(|key| key.name.of);
                self.piece(&Piece::Keys(page))?;
                if is_last {
                    break;
                }
            }
        }
        let (store, _) = Store::sealed(Tree::open(home.join("blobs"))?, BlobLimits::default(), wall_clock(), keys)?;
        let mut left_out = 0;
        for (record, _) in
            store.listed(&Vec::from_iter(0..BUCKETS)).into_iter().filter(|(record, _)| is_file_of(self.tenant, record))
        {
            let Some(first) = store.lend(&record, 0) else {
                left_out += 1;
                continue;
            };
            let mut read = first.bytes.len() as u64;
            let mut parts = vec![first];
            while read < parts[0].of {
                let part = store.lend(&record, read).with_context(|| format!("{record} cannot be read"))?;
                read += part.bytes.len() as u64;
                parts.push(part);
            }
            self.piece(&Piece::File(record, parts))?;
        }
        Ok(left_out)
    }

    fn listed(&self, listing: Listing, directory: &str, number: u32) -> anyhow::Result<()> {
        let mut objects = Vec::new();
        for home in &self.homes {
            objects.extend(ObjectFiles::open(&home.join(directory))?.owned(self.tenant, 0));
        }
        self.piece(&Piece::Listed(listing, number, newest(objects).into_values().collect()))
    }

    /// The records, and the texts of the policies that are active or listed in them.
    fn records(&self, documents: &Documents, active_policy: Option<[u8; 32]>) -> anyhow::Result<()> {
        let records = documents.ordered().records().context("the record store is missing")?;
        let mut hashes = active_policy.map(|hash| blake3::Hash::from(hash).to_string()).unwrap_or_default();
        let mut cursor = Cursor::new();
        self.piece(&Piece::Clear)?;
        loop {
            let (rows, is_last) = records.changes(self.tenant, &cursor, PAGE_BYTES)?;
            cursor.extend(rows.iter().map(|row| (row.kind, (row.revision, row.key.clone()))));
            let versions = rows.iter().filter(|row| row.kind == kinds::POLICY_VERSIONS.number);
            hashes.extend(versions.filter_map(|row| row.body.as_deref()).map(String::from_utf8_lossy));
            self.piece(&Piece::Records(rows))?;
            if is_last {
                break;
            }
        }
        for entry in self.homes.iter().flat_map(|home| fs::read_dir(home.join("policies"))).flatten() {
            let path = entry?.path();
            if path.file_stem().is_some_and(|hash| hashes.contains(&*hash.to_string_lossy())) {
                self.piece(&Piece::Policy(fs::read_to_string(&path)?))?;
            }
        }
        Ok(())
    }
}

/// Sends a tenant from `dir`, a restored backup with data as of `data_ms`. Returns its shard, and how many of its files are erased or
/// damaged. Blocking.
pub fn restore_tenant(dir: &Path, tenant: TenantId, data_ms: u64, send: SendRestore<'_>) -> anyhow::Result<(u32, usize)> {
    ensure!(dir.join("cluster").is_dir(), "the backup is of a single node, which is restored as a whole");
    let (machine, cell, last) = find(dir, tenant)?;
    let documents = crate::records::open(dir, true)?;
    let from = crate::shards::stored_shard(&documents);
    let moves = machine.moves().len();
    let begin = Message::Begin { limits: machine.limits(), version: machine.version(), moves };
    let target = send(&postcard::to_vec(&begin)?)?;
    ensure!(target.shard != from.0, "the backup is of the tenant's present shard: restore that shard from it");
    let homes = data_dir::all(dir).into_iter().map(|cell| data_dir::of(dir, cell)).collect();
    let sender = Sender { send, cell: CellId(target.cell), tenant, homes };
    let whole_until = machine.now().max(Timestamp(data_ms.saturating_sub(CLOCK_SLACK_MS)));
    let active_policy = machine.policy_hash();
    let cells = (from.global_cell(cell), ShardId(target.shard).global_cell(sender.cell));
    let state = export(machine, cells, Seq(last.0 + 1), data_ms)?;
    let left_out = sender.homes.iter().map(|home| sender.keys_and_files(home)).sum::<anyhow::Result<usize>>()?;
    sender.listed(Listing::Notes, "accounts", moves as u32 + 1)?;
    sender.listed(Listing::Webhooks, "webhooks", moves as u32 + 1)?;
    sender.records(&documents, active_policy)?;
    sender.piece(&Piece::State(state.into(), whole_until))?;
    Ok((target.shard, left_out))
}
