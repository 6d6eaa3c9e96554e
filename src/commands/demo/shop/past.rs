//! Writes the shop's past into the log of a node that has not started yet.
//!
//! The play runs against the real tenant machine on a virtual clock. The node then recovers from that log like from any other, and
//! its history is filled from it, so reports, transcripts and explanations agree.

use super::play::{Action, Play};
use super::traffic::{MINUTE_MS, Traffic};
use crate::commands::demo::TENANT;
use anyhow::{Context, anyhow};
use std::path::Path;
use tidegate_core::policy::WholePolicy;
use tidegate_core::{SEM_VERSION, Tenant, payload};
use tidegate_journal::{Journal, Options, RealDisk, Record, Writer};
use tidegate_model::input::{Admin, EffectOutcome, EffectResult, EffectResults, Input};
use tidegate_model::output::{Effect, Output};
use tidegate_model::{Millis, Seq, Term, Timestamp, codec};
use tidegate_router::cell::{ENTRY_BYTES_MAX, Machines, Sealer, entropy};
use tidegate_router::keys::Keys;
use tidegate_server::config::Checked;
use tidegate_server::data_dir::{keys, secret};

/// The journal's group of a cell's entries.
const GROUP: u32 = 1;

struct Log {
    writer: Writer<RealDisk>,
    keys: Keys,
    machines: Machines,
    last: Seq,
    /// What the entries gave, until it is taken.
    outputs: Vec<Output>,
}

impl Log {
    fn append(&mut self, at: Timestamp, input: &Input<'_>) -> anyhow::Result<()> {
        let (mut entry, mut outputs) = (Vec::new(), Vec::new());
        codec::encode(&mut entry, TENANT, input);
        self.keys.seal(TENANT, input, &mut entry).map_err(|error| anyhow!("a message cannot be encrypted: {error:?}"))?;
        self.last.0 += 1;
        codec::stamp(&mut entry, self.last, at);
        self.machines.replay(&entry, &mut outputs)?;
        self.writer.append_one(Record { group: GROUP, index: self.last.0, payload: &entry })?;
        if self.writer.pending_bytes() > ENTRY_BYTES_MAX {
            self.writer.sync()?;
        }
        outputs.iter().for_each(|output| self.keys.hear(TENANT, output));
        self.outputs.append(&mut outputs);
        Ok(())
    }

    /// The entries with which a node would create the tenant.
    fn create(&mut self, at: Timestamp, checked: &Checked) -> anyhow::Result<()> {
        let tenant = checked.tenants.first().context("the shop has no tenant")?;
        let source = tenant.policy.as_ref().context("the shop has no policy")?;
        let policy = WholePolicy::parse(&source.file, &source.text).map_err(|faults| anyhow!("{faults:?}"))?;
        let (hash, texts) = (blake3::hash(source.text.as_bytes()), checked.data_dir.join("policies"));
        std::fs::create_dir(&texts)?;
        std::fs::write(texts.join(format!("{}.toml", hash.to_hex())), &source.text)?;
        self.append(at, &Input::Admin(Admin::Limits(tenant.limits)))?;
        self.append(at, &Input::LeaderStarted { term: Term(1), gap: Millis(0) })?;
        self.append(at, &Input::Admin(Admin::Version(SEM_VERSION)))?;
        for (account, profile) in &tenant.accounts {
            self.append(at, &Input::Admin(Admin::Account { account: *account, profile: &payload::account(profile) }))?;
        }
        self.append(at, &Input::Admin(Admin::Policy { hash: *hash.as_bytes(), plan: &policy.encode(SEM_VERSION) }))?;
        for (seat, profile) in &tenant.agents {
            self.append(at, &Input::Admin(Admin::Agent { seat: *seat, profile: &payload::agent(profile) }))?;
        }
        Ok(())
    }
}

/// Plays everything before the start. Returns the outputs of the last hour, from which the node forecasts the next.
pub(super) fn generate(checked: &Checked, traffic: Traffic, play: &mut Play) -> anyhow::Result<Vec<(Timestamp, Output)>> {
    let dir: &Path = &checked.data_dir;
    std::fs::create_dir_all(dir)?;
    // Keys without a secret would look like a damaged directory.
    secret::open(dir)?;
    let options = Options {
        segment_bytes: checked.segment_bytes,
        max_payload_bytes: ENTRY_BYTES_MAX as u32,
        salt: entropy(),
        ..Options::default()
    };
    let (journal, _) = Journal::open(RealDisk::open(dir)?, options)?;
    let mut log = Log {
        writer: journal.writer()?,
        keys: keys::open(dir, false)?,
        machines: Machines::new(),
        last: Seq(0),
        outputs: Vec::new(),
    };
    let (mut now, mut last_hour) = (traffic.first(), Vec::new());
    log.create(now, checked)?;
    loop {
        let deadline = log.machines.get(TENANT).and_then(Tenant::next_deadline).unwrap_or(Timestamp::NEVER);
        now = now.max(deadline.min(play.due()));
        if now >= traffic.start {
            break;
        }
        match play.poll(now) {
            Some(Action::Input(entry)) => log.append(now, &codec::decode(&entry)?.input)?,
            _ if deadline <= now => log.append(now, &Input::Tick)?,
            _ => {}
        }
        while !log.outputs.is_empty() {
            for output in std::mem::take(&mut log.outputs) {
                play.hear(now, &output);
                if let Output::EffectOpened { id, effect: Effect::Deliver { .. }, .. } = output {
                    let packed = codec::pack_effect_results(&[EffectOutcome { effect: id, result: EffectResult::Sent }]);
                    log.append(now, &Input::Effects(EffectResults { packed: &packed }))?;
                }
                if traffic.start.since(now).0 <= 60 * MINUTE_MS {
                    last_hour.push((now, output));
                }
            }
        }
    }
    log.keys.make_durable()?;
    log.writer.close()?;
    Ok(last_hour)
}
