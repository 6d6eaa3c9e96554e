//! What the nodes of the cell do: propose, commit, handle, speak; begin a term and lose it.
//!
//! The rules are the design's (§3, §6, §7): every replica handles every entry, only the leader speaks, and only of entries behind the ones
//! with which it announced its term; before that it says what is open; the gap without a leader is an entry; nothing is answered before it
//! is on a majority.

use crate::core_rig::faults::Stage;
use crate::core_rig::log::Record;
use crate::core_rig::node::{Office, Row};
use crate::core_rig::planted::Plant;
use crate::core_rig::setting::{NODES, Promise};
use crate::core_rig::world::{Event, World};
use std::collections::BTreeMap;
use tidegate_core::Tenant;
use tidegate_model::codec;
use tidegate_model::file::FileHash;
use tidegate_model::input::{EffectResult, Inbound, InboundAct, Input};
use tidegate_model::output::{Effect, Item, Outcome, Output, SeatNotice};
use tidegate_model::{ContactId, Millis, SeatId, Term, Timestamp};

/// A leader that is so much log time behind takes nothing: less than any span after which a thread leaves memory.
const LATE: Millis = Millis(5_000);
/// How long the planted bug of files that come late lets them wait.
const PATIENCE_OF_COPIES_MS: u64 = 2_000;

/// The file that an entry names.
fn file_of(entry: &[u8]) -> Option<FileHash> {
    match codec::decode(entry).ok()?.input {
        Input::Inbound(Inbound { act: InboundAct::File { file, .. }, .. }) => Some(file.hash),
        _ => None,
    }
}

impl World {
    /// Whether a node leads, or believes so, and has announced its term.
    pub fn speaks(&self, node: usize) -> bool {
        let node = &self.nodes[node];
        node.office.as_ref().is_some_and(|office| node.handled >= office.opens_at)
    }

    pub fn arrives(&mut self, node: usize, request: usize) -> Result<(), String> {
        let asked = &self.requests[request];
        let is_heard = self.people[asked.floor].connections.get(&asked.sender).is_some_and(|connection| connection.hears(asked));
        if !is_heard || !self.speaks(node) {
            return Ok(());
        }
        let (floor, entry) = (asked.floor, asked.entry.clone());
        if self.is_late(node) {
            self.tally.count("refused by late leaders");
            return Ok(());
        }
        if let Some(file) = file_of(&entry)
            && self.nodes.iter().filter(|node| node.files.contains(&file)).count() <= NODES / 2
        {
            return self.stores(node, request, file);
        }
        self.propose(node, floor, entry, Some(request))
    }

    /// Whether a leader's replica is so far behind that it may not know how far a thread is that has left memory since. It may be behind the
    /// log, and at the beginning of its term behind time: a machine's fuel does not suffice for all that a long gap made due.
    fn is_late(&mut self, node: usize) -> bool {
        let now = self.now();
        let it = &mut self.nodes[node];
        let Some(office) = &mut it.office else { return true };
        let is_done = |tenant: &Tenant| tenant.next_deadline().is_none_or(|at| at > tenant.now());
        office.is_up_to_date = office.is_up_to_date || it.machines.tenants.values().all(is_done);
        let waits_since = self.log.first_at_behind(it.handled);
        !office.is_up_to_date || waits_since.is_some_and(|since| office.log_time(now).since(since) > LATE)
    }

    /// A file is on a majority of disks before the entry that names it.
    fn stores(&mut self, node: usize, request: usize, file: FileHash) -> Result<(), String> {
        self.tally.count("files");
        self.nodes[node].files.insert(file);
        let to = (node + 1 + self.dice.below(NODES as u64 - 1) as usize) % NODES;
        let copied = Event::Copied { node, to, request, file };
        if self.plant == Some(Plant::StoresFilesBehindTheirEntries) {
            self.after(PATIENCE_OF_COPIES_MS, copied);
            let (floor, entry) = (self.requests[request].floor, self.requests[request].entry.clone());
            return self.propose(node, floor, entry, Some(request));
        }
        let ms = 1 + self.dice.below(20);
        self.after(ms, copied);
        Ok(())
    }

    /// A replica has died and starts again: from a snapshot of somebody's, or with an empty disk, its files gone as well. Not two at a time:
    /// what was on a majority of disks would be on none.
    pub fn starts_again(&mut self, node: usize, from: usize) {
        let kept = self.nodes[from].kept.clone();
        let others_are_whole = self.nodes.iter().enumerate().all(|(other, it)| other == node || it.handled >= it.whole_from);
        if kept.is_some() {
            let files = self.nodes.iter().flat_map(|node| &node.files).copied().collect();
            self.nodes[node].files = files;
        } else if others_are_whole {
            self.tally.count("disks lost");
            let whole_from = self.log.next().0 - 1;
            let it = &mut self.nodes[node];
            it.files.clear();
            (it.kept, it.whole_from) = (None, whole_from);
        }
        self.nodes[node].restart(kept.as_ref());
        self.wake(node);
    }

    /// A replica that handles an entry has its file, or gets it from another one.
    fn fetches(&mut self, node: usize, seq: u64) -> Result<(), String> {
        let Some(file) = file_of(&self.log.get(seq).bytes) else { return Ok(()) };
        if !self.nodes.iter().any(|node| node.files.contains(&file)) {
            return Err(format!("I14: the file that entry {seq} names is on no disk"));
        }
        self.nodes[node].files.insert(file);
        Ok(())
    }

    /// A node that leads, or believes so, appends an entry.
    pub fn propose(&mut self, node: usize, floor: usize, entry: Vec<u8>, asked: Option<usize>) -> Result<(), String> {
        let mut bytes = self.numbered(node, floor, entry);
        let (now, seq) = (self.now(), self.log.next());
        let Some(office) = &mut self.nodes[node].office else { return Ok(()) };
        if (self.log.leader(), self.log.term()) != (Some(node), office.term) {
            self.tally.count("proposals of old leaders");
            return Ok(());
        }
        let at = office.log_time(now);
        codec::stamp(&mut bytes, seq, at);
        office.proposed[floor] = seq.0;
        let term = office.term;
        self.log.append(Record { floor, term, at, bytes, asked });
        self.commits_soon();
        if let (Some(Plant::AnswersBeforeCommit), Some(request)) = (self.plant, asked) {
            self.after(0, Event::Answer { request, outcome: Outcome::Done { contact: ContactId::NONE, n: 0 } });
        }
        if self.plant == Some(Plant::HandlesBeforeCommit) && self.nodes[node].handled + 1 == seq.0 {
            let entry = codec::decode(&self.log.get(seq.0).bytes).map_err(|error| error.to_string())?;
            self.nodes[node].machines.handle(&entry, &mut Vec::new());
            self.nodes[node].handled = seq.0;
        }
        self.reaches(seq.0, Stage::Proposed)
    }

    /// The ingress says how far a thread is, in case it has left memory.
    fn numbered(&self, node: usize, floor: usize, entry: Vec<u8>) -> Vec<u8> {
        match codec::decode(&entry).map(|entry| entry.input) {
            Ok(Input::Inbound(inbound)) if self.plant != Some(Plant::ForgetsTheNumberOfAThread) => {
                let known_n = self.nodes[node].heads.get(&(floor, inbound.conversation)).copied().unwrap_or_default();
                self.encoded(floor, &Input::Inbound(Inbound { known_n, ..inbound }))
            }
            _ => entry,
        }
    }

    fn commits_soon(&mut self) {
        if !self.commits && self.log.leader().is_some() && self.log.in_flight() > 0 {
            self.commits = true;
            let ms = 1 + self.dice.below(8);
            self.after(ms, Event::Commit(self.log.term()));
        }
    }

    /// What was proposed, or the first part of it, is on a majority.
    pub fn commit(&mut self, term: Term) -> Result<(), String> {
        if self.log.leader().is_none() || self.log.term() != term {
            return Ok(());
        }
        self.commits = false;
        let all = self.log.in_flight();
        let most = if self.dice.chance(80) { all } else { 1 + self.dice.below(all as u64) as usize };
        for seq in self.log.commit(most) {
            if seq > self.log.committed() {
                break;
            }
            let Record { floor, at, ref bytes, .. } = *self.log.get(seq);
            self.trace.say(at, || {
                let input = codec::decode(bytes).map(|entry| format!("{:?}", entry.input)).unwrap_or_default();
                format!("(log time) entry {seq} of tenant {}: {input:.240}", floor + 1)
            });
            let mut said = Vec::new();
            let verdict = self.judge.commit(seq, self.log.get(seq), &mut said);
            said.iter().for_each(|output| self.trace.say(at, || format!("(log time) it says {:.240}", format!("{output:?}"))));
            verdict.map_err(|wrong| format!("entry {seq}: {wrong}"))?;
            // Customers read their thread by number, at whichever node: nothing of it is lost on the way.
            let of_threads =
                |output: &&Output| matches!(output, Output::Transcript { item: Item::Began { .. } | Item::Ended { .. }, .. });
            said.iter().filter(of_threads).for_each(|output| self.people[floor].rig.observe(output));
            self.tally.count("entries");
            self.tally.add("decisions", said.iter().filter(|output| matches!(output, Output::Decision(_))).count() as u64);
            self.reaches(seq, Stage::Committed)?;
        }
        self.commits_soon();
        (0..NODES).for_each(|node| self.wake(node));
        Ok(())
    }

    /// A node will look at the log, at its own pace.
    pub fn wake(&mut self, node: usize) {
        let (leads, now) = (self.log.leader() == Some(node), self.now());
        let pace = self.dice.below(if leads { 2 } else { 40 });
        let it = &mut self.nodes[node];
        if !std::mem::replace(&mut it.is_woken, true) {
            let ms = it.frozen_until.saturating_sub(now).max(pace);
            self.after(ms, Event::Wakes(node));
        }
    }

    pub fn wakes(&mut self, node: usize) -> Result<(), String> {
        self.nodes[node].is_woken = false;
        if self.nodes[node].frozen_until > self.now() {
            self.wake(node);
            return Ok(());
        }
        let burst = 1 + self.dice.below(48);
        for _ in 0..burst {
            if !self.is_behind(node) {
                return Ok(());
            }
            self.handle(node)?;
        }
        if self.is_behind(node) {
            self.wake(node);
        }
        Ok(())
    }

    fn is_behind(&self, node: usize) -> bool {
        let node = &self.nodes[node];
        node.handled < node.knows.unwrap_or(self.log.committed())
    }

    /// A node handles the next entry, and speaks of it if it leads.
    fn handle(&mut self, node: usize) -> Result<(), String> {
        let it = &mut self.nodes[node];
        let seq = it.handled + 1;
        let mut record = self.log.get(seq);
        if (self.plant, node) == (Some(Plant::FollowsTheOrderOfAMap), 1) && seq < self.log.committed() && seq.is_multiple_of(7) {
            record = self.log.get(seq + 1);
        }
        let (floor, mut said) = (record.floor, Vec::new());
        let entry = codec::decode(&record.bytes).map_err(|error| error.to_string())?;
        it.machines.handle(&entry, &mut said);
        it.handled = seq;
        if node == 1 && seq.is_multiple_of(16) {
            match self.plant {
                Some(Plant::PanicsAlone) => it.machines.panics_alone(),
                Some(Plant::TicksByItself) => {
                    for tenant in it.machines.tenants.values_mut() {
                        tenant.handle(tenant.now() + Millis(300), entry.seq, Input::Tick);
                        while tenant.poll_output().is_some() {}
                    }
                }
                _ => {}
            }
        }
        for output in &said {
            if let Output::Transcript { conversation, n, .. } = output {
                it.heads.insert((floor, *conversation), *n);
            }
        }
        self.judge.handled(node, seq, &it.machines)?;
        self.fetches(node, seq)?;
        if self.log.leader() == Some(node) {
            self.reaches(seq, Stage::Handled)?;
        }
        let office = self.nodes[node].office.as_ref().map(|office| (office.term, office.opens_at));
        match office {
            Some((_, opens_at)) if seq == opens_at => self.begins(node)?,
            Some((term, opens_at)) if seq > opens_at => {
                self.speak(node, term, floor, &said);
                self.look(node, floor);
            }
            _ if self.plant == Some(Plant::FollowersSpeak) => {
                for output in &said {
                    if let Output::EffectOpened { id, effect: Effect::Deliver { .. }, .. } = output {
                        self.judge.sent(floor, *id)?;
                    }
                }
            }
            _ => {}
        }
        if self.log.leader() == Some(node) { self.reaches(seq, Stage::Told) } else { Ok(()) }
    }

    /// A leader tells whoever is concerned what came of an entry.
    fn speak(&mut self, node: usize, term: Term, floor: usize, said: &[Output]) {
        let entry = self.nodes[node].handled;
        let mut desks: BTreeMap<SeatId, Vec<SeatNotice>> = BTreeMap::new();
        for output in said {
            match output {
                Output::Seat { seat, notice } => desks.entry(*seat).or_default().push(*notice),
                Output::Reply { seq, outcome } => {
                    let record = self.log.all().get(seq.0 as usize - 1).filter(|record| record.term == term);
                    if let Some(request) = record.and_then(|record| record.asked) {
                        self.travels(Event::Answer { request, outcome: *outcome });
                    }
                }
                Output::EffectOpened { id, valid_until, effect: Effect::Deliver { .. } } => {
                    if let Some(office) = &mut self.nodes[node].office {
                        office.outbox.insert((floor, *id), Row { valid_until: *valid_until });
                        self.after(0, Event::Attempt { node, term, floor, effect: *id });
                    }
                }
                Output::EffectClosed { id } => {
                    if let Some(office) = &mut self.nodes[node].office {
                        office.outbox.remove(&(floor, *id));
                    }
                }
                _ => {}
            }
        }
        for (seat, notices) in desks {
            self.travels(Event::Notices { floor, seat, entry, notices });
        }
    }

    /// A leader will look at a tenant's next deadline when it has come.
    fn look(&mut self, node: usize, floor: usize) {
        let (now, tenant) = (self.now(), self.setting.floors[floor].people.tenant);
        let it = &mut self.nodes[node];
        let deadline = it.machines.tenants.get(&tenant).and_then(|tenant| tenant.next_deadline());
        let (Some(office), Some(deadline)) = (&mut it.office, deadline) else { return };
        let at = office.until(deadline, now);
        // With an entry of the tenant in flight time passes anyway, and it is looked again behind that.
        if office.proposed[floor] <= it.handled && office.looks_at[floor].is_none_or(|other| other > at) {
            office.looks_at[floor] = Some(at);
            let term = office.term;
            self.after(at - now, Event::Due { node, term, floor });
        }
    }

    pub fn due(&mut self, node: usize, term: Term, floor: usize) -> Result<(), String> {
        let (now, tenant) = (self.now(), self.setting.floors[floor].people.tenant);
        let it = &mut self.nodes[node];
        let Some(office) = it.office.as_mut().filter(|office| office.term == term) else { return Ok(()) };
        office.looks_at[floor] = None;
        if office.proposed[floor] > it.handled {
            return Ok(());
        }
        let deadline = it.machines.tenants.get(&tenant).and_then(|tenant| tenant.next_deadline());
        if deadline.is_some_and(|deadline| deadline <= office.log_time(now)) {
            let tick = self.encoded(floor, &Input::Tick);
            return self.propose(node, floor, tick, None);
        }
        self.look(node, floor);
        Ok(())
    }

    /// The leader is one no more, whether it knows it or not.
    pub fn depose(&mut self, survivors: u64, gap_ms: u64, unaware_ms: u64, ahead_ms: u64) {
        let Some(old) = self.log.leader() else { return };
        let (in_flight, term) = (self.log.in_flight() as u64, self.log.term());
        let survive = in_flight.min(in_flight * survivors / 4);
        self.tally.count("leaders deposed");
        self.tally.add("entries lost", in_flight - survive);
        self.tally.add("entries committed after all", survive);
        self.log.depose(survive as usize);
        self.commits = false;
        if self.plant == Some(Plant::DropsTheLastRecord) {
            self.log.forget_last();
        }
        if unaware_ms > 0 {
            self.tally.count("leaders unaware");
            self.nodes[old].knows = Some(self.log.committed());
            self.after(gap_ms + unaware_ms, Event::Hears { node: old, term });
        } else {
            self.starts_again(old, old);
        }
        let next = (old + 1 + self.dice.below(NODES as u64 - 1) as usize) % NODES;
        self.after(gap_ms, Event::Elect { node: next, ahead_ms });
    }

    /// A node leads: it says so to every tenant, with the time for which nobody did.
    pub fn elect(&mut self, node: usize, ahead_ms: u64) -> Result<(), String> {
        if self.log.leader().is_some() {
            return Ok(());
        }
        let (now, floors) = (self.now(), self.people.len());
        let last = self.log.last_at();
        // Log time never goes back: a wall clock that stands before it moves nothing.
        let log_time = Timestamp(now + ahead_ms).max(last);
        let gap = if last == Timestamp(0) { Millis(0) } else { log_time.since(last) };
        let term = self.log.elect(node);
        self.nodes[node].knows = None;
        self.nodes[node].office = Some(Office {
            term,
            opens_at: u64::MAX,
            is_up_to_date: false,
            clock: (log_time.0, now),
            proposed: vec![0; floors],
            looks_at: vec![None; floors],
            outbox: BTreeMap::new(),
        });
        let said = if self.plant == Some(Plant::HidesTheGap) { Millis(0) } else { gap };
        for floor in (0..floors).filter(|floor| self.log.has(*floor)).collect::<Vec<_>>() {
            let entry = self.encoded(floor, &Input::LeaderStarted { term, gap: said });
            self.propose(node, floor, entry, None)?;
        }
        let opens_at = self.log.next().0 - 1;
        let it = &mut self.nodes[node];
        // It may have been deposed on the way.
        let Some(office) = it.office.as_mut().filter(|office| office.term == term) else { return Ok(()) };
        office.opens_at = opens_at;
        let is_there = it.handled >= opens_at;
        self.commits_soon();
        self.wake(node);
        if is_there { self.begins(node) } else { Ok(()) }
    }

    /// A new leader is as far as its own first entries: what is open is its business now.
    fn begins(&mut self, node: usize) -> Result<(), String> {
        for floor in 0..self.people.len() {
            let (id, promise) = (self.setting.floors[floor].people.tenant, self.setting.floors[floor].promise);
            let it = &mut self.nodes[node];
            let (Some(tenant), Some(office)) = (it.machines.tenants.get(&id), &mut it.office) else { continue };
            let term = office.term;
            let open: Vec<_> = tenant.open_effects().into_iter().filter(|(id, ..)| !it.forgotten.contains(id)).collect();
            self.judge.begins(it.handled, floor, open.iter().map(|(id, ..)| *id))?;
            for (effect, valid_until, what) in open {
                let Effect::Deliver { .. } = what else { continue };
                let Some(office) = &mut self.nodes[node].office else { continue };
                office.outbox.insert((floor, effect), Row { valid_until });
                // Whether it was tried before, nobody knows.
                let may_repeat = promise == Promise::AtLeastOnce || self.plant == Some(Plant::SendsInheritedMessagesAgain);
                let result = EffectResult::InDoubt;
                let next = Event::Result { node, floor, effect, result };
                self.after(1, if may_repeat { Event::Attempt { node, term, floor, effect } } else { next });
                self.tally.count("effects inherited");
            }
            self.look(node, floor);
        }
        self.refresh()
    }

    /// A deposed leader hears of its successor.
    pub fn hears(&mut self, node: usize, term: Term) {
        let it = &mut self.nodes[node];
        if it.office.as_ref().is_some_and(|office| office.term == term) {
            it.knows = None;
            if self.plant != Some(Plant::OldTermsSpeak) {
                it.office = None;
            }
            self.wake(node);
        }
    }
}
