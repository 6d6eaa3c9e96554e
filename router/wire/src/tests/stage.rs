//! A gateway and two nodes that lead a cell by turns, on a net with weather, and the books that are kept of it.
//!
//! The gateway sends numbered inputs over links to whoever leads, again when a link ends. A leader enters them into the cell's log
//! after a pause, answers with a notice, and is then done with them. Meanwhile nodes ask each other questions, some of which they
//! drop. The net worsens, ways are cut, leaders change, die, come back, and show new keys. After the storm everything must come to
//! rest. The log stands for the replicated one: whoever does not lead in the newest term cannot write to it.

use super::Random;
use super::net::{Net, Weather};
use crate::config::Config;
use crate::keys::{Identity, KeyFiles};
use crate::link::{Ended, LinkId};
use crate::links::{LinkHandle, LinkHost};
use crate::node::NodeWire;
use crate::parting::{Cause, Parting};
use crate::trust::AllowList;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire};
use tidegate_model::{CellId, Millis, NodeId, Term, Timestamp};
use tokio::time::{Instant, sleep, sleep_until, timeout};

const CELL: CellId = CellId(5);
const GATEWAY: NodeId = NodeId(2);
const LEADERS: [NodeId; 2] = [NodeId(1), NodeId(3)];
const INPUTS: u64 = 400;
const STORM: Duration = Duration::from_secs(8);
/// The gateway sends so many inputs at once, and then rests so long, on the average.
const BURST: u64 = 16;
const PAUSE_MS: u64 = 320;
/// Longer than any pause, patience and silence of the transport together.
const REST: Duration = Duration::from_secs(60);

/// After a storm everybody reaches everybody within this span: a silence, a pause, and an attempt.
const SOON: Duration = Duration::from_secs(5);

/// What a run saw.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Outcome {
    /// Datagrams, and the hash of everything that happened.
    pub trace: (u64, u64),
    pub links: u64,
    pub answers: u64,
    pub repeated: u64,
    pub restarts: u64,
    pub terms: u64,
}

/// One run. The error names the promise that was broken.
pub(super) fn run(seed: u64) -> Result<Outcome, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime").block_on(async {
        let stage = Stage::new(seed);
        let outcome = stage.clone().play().await;
        stage.net.close();
        outcome
    })
}

/// Keys are drawn once a process: two for each node.
fn identities() -> &'static [(NodeId, [Identity; 2])] {
    static KEYS: OnceLock<Vec<(NodeId, [Identity; 2])>> = OnceLock::new();
    let draw = || KeyFiles::make(Timestamp(0), 365 * 1_000).and_then(|files| files.identity()).expect("a key");
    KEYS.get_or_init(|| [LEADERS[0], GATEWAY, LEADERS[1]].map(|node| (node, [draw(), draw()])).into())
}

fn address(node: NodeId) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], 7_000 + node.0 as u16))
}

struct Stage {
    net: Arc<Net>,
    books: Mutex<Books>,
}

struct Books {
    random: Random,
    leader: NodeId,
    term: Term,
    log: Vec<u64>,
    /// The process that runs as each node.
    incarnations: BTreeMap<NodeId, u64>,
    /// The highest term that was raised on each node.
    floors: BTreeMap<NodeId, Term>,
    broken: Option<String>,
    outcome: Outcome,
}

impl Stage {
    fn new(seed: u64) -> Arc<Self> {
        let books = Books {
            random: Random(seed ^ 0x5741_4745),
            leader: LEADERS[0],
            term: Term(1),
            log: Vec::new(),
            incarnations: BTreeMap::new(),
            floors: BTreeMap::new(),
            broken: None,
            outcome: Outcome::default(),
        };
        Arc::new(Self { net: Net::new(seed), books: Mutex::new(books) })
    }

    fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().expect("no run goes on after a panic")
    }

    fn below(&self, bound: u64) -> u64 {
        self.books().random.below(bound)
    }

    /// Notes a broken promise; the first one counts.
    fn hold(&self, holds: bool, what: impl FnOnce() -> String) {
        if !holds {
            self.books().broken.get_or_insert_with(what);
        }
    }

    /// Starts a process as a node; one that ran before is dead.
    fn start(self: &Arc<Self>, node: NodeId, incarnation: u64, at: SocketAddr) -> NodeWire {
        let (_, keys) = identities().iter().find(|(of, _)| *of == node).expect("a node of the stage");
        let allow = identities().iter().flat_map(|(node, keys)| keys.iter().map(|key| (key.key(), *node)));
        let allow = allow.fold(AllowList::new(), |list, (key, node)| list.allow(key, node));
        let mut config = Config::new(9, node, incarnation, keys[0].clone(), allow);
        config.seed = self.below(u64::MAX);
        config.limits.link.messages = 16;
        config.limits.requests = 8;
        let mut endpoint = quinn::EndpointConfig::default();
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&self.below(u64::MAX).to_le_bytes());
        endpoint.rng_seed(Some(seed));
        let wire = NodeWire::start_on(config, endpoint, self.net.socket(at)).expect("a wire");
        let host = Arc::new(Leader { stage: self.clone(), node, incarnation });
        wire.serve(ServiceId::Control, host.clone());
        wire.host_links(host);
        identities().iter().for_each(|(peer, _)| wire.meet(*peer, address(*peer)));
        wire
    }

    async fn play(self: Arc<Self>) -> Result<Outcome, String> {
        let mut wires = BTreeMap::new();
        for (node, _) in identities() {
            self.books().incarnations.insert(*node, 10);
            wires.insert(*node, self.start(*node, 10, address(*node)));
        }
        let gateway = tokio::spawn(gateway(self.clone(), wires[&GATEWAY].clone()));
        let asking = tokio::spawn(ask(self.clone(), wires[&GATEWAY].clone()));
        let calm = Instant::now() + STORM;
        let mut ghosts = Vec::new();
        while Instant::now() < calm {
            sleep(Duration::from_millis(20 + self.below(400))).await;
            self.worsen(&mut wires, &mut ghosts);
        }
        self.net.mend();
        let rested = timeout(REST, gateway).await;
        asking.abort();
        let (broken, log) = {
            let books = self.books();
            (books.broken.clone(), books.log.clone())
        };
        broken.map_or(Ok(()), Err)?;
        rested
            .map_err(|_| format!("a minute after the storm {} of {INPUTS} inputs are in the log", log.len()))?
            .map_err(|error| format!("the gateway fell: {error}"))?;
        if !log.iter().copied().eq(0..INPUTS) {
            return Err(format!("the log is not the inputs in order: {log:?}"));
        }
        self.ask_everybody(&wires).await?;
        let counts = wires[&GATEWAY].counts();
        let mut outcome = self.books().outcome;
        outcome.repeated = counts.repeated;
        outcome.trace = self.net.trace();
        Ok(outcome)
    }

    /// Something gets worse, or better.
    fn worsen(self: &Arc<Self>, wires: &mut BTreeMap<NodeId, NodeWire>, ghosts: &mut Vec<NodeWire>) {
        let node = |pick: u64| identities()[pick as usize % identities().len()].0;
        let (one, other) = (node(self.below(3)), node(self.below(3)));
        match self.below(16) {
            0..=2 => {
                let (lost, doubled, late) = (self.below(200), self.below(100), self.below(40));
                self.net.weather(Weather { lost, doubled, late_ms: (1, 1 + late) });
            }
            3..=4 => self.net.cut(address(one), address(other), true),
            5..=6 => {
                self.net.cut(address(one), address(other), true);
                self.net.cut(address(other), address(one), true);
            }
            7..=8 => self.net.mend(),
            9..=10 => self.elect(wires),
            // Connections break, with whatever was on its way.
            11..=12 => {
                let conns = wires[&one].core().peers().into_iter().flat_map(|peer| peer.connections());
                conns.for_each(|conn| conn.part(Parting::new(Cause::Transport, "broken by the storm")));
            }
            13 => {
                let leader = LEADERS[self.below(2) as usize];
                let incarnation = self.books().incarnations[&leader] + 1;
                self.books().incarnations.insert(leader, incarnation);
                self.books().floors.remove(&leader);
                self.books().outcome.restarts += 1;
                wires.insert(leader, self.start(leader, incarnation, address(leader)));
            }
            14 => {
                let keys = &identities().iter().find(|(of, _)| *of == one).expect("a node of the stage").1;
                wires[&one].show(keys[self.below(2) as usize].clone());
            }
            // Somebody starts an old copy of a node elsewhere.
            _ => ghosts.push(self.start(LEADERS[1], 5, SocketAddr::from(([10, 0, 0, 9], 9_000 + ghosts.len() as u16)))),
        }
    }

    /// A new term begins, under the same leader or the other one. The nodes hear of it at different times.
    fn elect(self: &Arc<Self>, wires: &BTreeMap<NodeId, NodeWire>) {
        let leader = LEADERS[self.below(2) as usize];
        let mut books = self.books();
        books.term = Term(books.term.0 + 1);
        books.leader = leader;
        books.outcome.terms += 1;
        let term = books.term;
        drop(books);
        for (node, wire) in wires.clone() {
            let (stage, late) = (self.clone(), self.below(30));
            let process = self.books().incarnations[&node];
            tokio::spawn(async move {
                sleep(Duration::from_millis(late)).await;
                wire.raise(CELL, term);
                let mut books = stage.books();
                if books.incarnations[&node] != process {
                    return;
                }
                let floor = books.floors.entry(node).or_default();
                *floor = term.max(*floor);
            });
        }
    }

    /// Writes an input to the log, once; whether this process still leads.
    fn commit(&self, node: NodeId, incarnation: u64, term: Term, input: u64) -> bool {
        let mut books = self.books();
        let leads = (books.leader, books.term, books.incarnations[&node]) == (node, term, incarnation);
        if leads && !books.log.contains(&input) {
            books.log.push(input);
        }
        leads
    }

    /// At rest everybody answers everybody.
    async fn ask_everybody(&self, wires: &BTreeMap<NodeId, NodeWire>) -> Result<(), String> {
        for (from, wire) in wires {
            for to in wires.keys().filter(|to| *to != from) {
                let request = Request { service: ServiceId::Control, cell: CELL, body: 77_u64.to_le_bytes().to_vec() };
                let until = Instant::now() + SOON;
                while let Err(why) = wire.request(*to, request.clone(), Millis(1_000)).await {
                    if Instant::now() > until {
                        return Err(format!("at rest {from} asked {to}: {why}"));
                    }
                    sleep(Duration::from_millis(10)).await;
                }
            }
        }
        Ok(())
    }
}

/// Sends every input until it is known to be done.
async fn gateway(stage: Arc<Stage>, wire: NodeWire) {
    let body = |input: u64| Bytes::copy_from_slice(&input.to_le_bytes());
    let mut open: Vec<u64> = (0..INPUTS).collect();
    while !open.is_empty() {
        let (leader, term) = {
            let books = stage.books();
            (books.leader, books.term)
        };
        let Ok(link) = wire.link(leader, CELL, term) else {
            sleep(Duration::from_millis(10)).await;
            continue;
        };
        stage.books().outcome.links += 1;
        let (mut sent, mut noticed, mut next) = (0, 0, Instant::now());
        loop {
            tokio::select! {
                biased;
                notice = link.receive() => {
                    let Some((number, notice)) = notice else { break };
                    stage.hold(open.get(noticed).is_some_and(|input| notice == body(*input)), || format!("notice {number} out of order"));
                    noticed += 1;
                    link.finish(number);
                }
                number = async { sleep_until(next).await; link.send(body(open[sent])).await }, if sent < open.len() => match number {
                    Ok(number) => {
                        sent += 1;
                        // Bursts and pauses, so that the inputs last as long as the storm.
                        if stage.below(BURST) == 0 {
                            next = Instant::now() + Duration::from_millis(stage.below(2 * PAUSE_MS));
                        }
                        stage.hold(number == sent as u64, || format!("message {sent} was given number {number}"));
                    }
                    Err(_) => break,
                },
                // Done, or ended before.
                _ = link.finished(open.len() as u64), if sent == open.len() => break,
            }
        }
        link.close();
        stage.hold(link.ended().await != Ended::Breach, || "a link broke the rules of links".into());
        let back = link.unfinished();
        let done = back.first().map_or(sent, |(number, _)| *number as usize - 1);
        stage.hold(back.iter().map(|(_, body)| body.clone()).eq(open[done..sent].iter().map(|input| body(*input))), || {
            format!("{} messages came back of {sent} sent and {done} done", back.len())
        });
        let log: BTreeSet<u64> = stage.books().log.iter().copied().collect();
        for input in open.drain(..done) {
            stage.hold(log.contains(&input), || format!("input {input} counts as done and is not in the log"));
        }
        stage.net.mark(done as u64);
    }
}

/// Asks leaders, and gives up now and then.
async fn ask(stage: Arc<Stage>, wire: NodeWire) {
    let mut newest = BTreeMap::new();
    for question in 1_000_000..=u64::MAX {
        sleep(Duration::from_millis(stage.below(15))).await;
        let (to, patience) = (LEADERS[stage.below(2) as usize], Duration::from_millis(1 + stage.below(60)));
        let request =
            Request { service: ServiceId::Control, cell: CellId(stage.below(8) as u32), body: u64::to_le_bytes(question).to_vec() };
        let Ok(Ok(answer)) = timeout(patience, wire.request(to, request, Millis(500))).await else { continue };
        let word = |at: usize| answer.get(at..at + 8).and_then(|word| word.try_into().ok()).map(u64::from_le_bytes);
        stage.hold(word(0) == Some(question), || format!("question {question} has the answer to {:?}", word(0)));
        let incarnation = word(8).unwrap_or_default();
        let known = newest.insert(to, incarnation).unwrap_or_default();
        stage.hold(known <= incarnation, || format!("process {incarnation} of node {to} answers after its successor {known}"));
        stage.books().outcome.answers += 1;
        stage.net.mark(question);
    }
}

/// What a node of the stage does for others.
struct Leader {
    stage: Arc<Stage>,
    node: NodeId,
    incarnation: u64,
}

impl Service for Leader {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let (stage, incarnation) = (self.stage.clone(), self.incarnation);
        Box::pin(async move {
            sleep(Duration::from_millis(stage.below(30))).await;
            Ok([&request.body[..], &incarnation.to_le_bytes()].concat())
        })
    }
}

impl LinkHost for Leader {
    fn open(&self, _: NodeId, id: LinkId, link: LinkHandle) -> Result<(), Refused> {
        let books = self.stage.books();
        if (books.leader, books.term) != (self.node, id.term) {
            return Err(Refused::Unknown);
        }
        drop(books);
        tokio::spawn(lead(self.stage.clone(), self.node, self.incarnation, id.term, link));
        Ok(())
    }
}

/// Enters into the log what comes over a link.
async fn lead(stage: Arc<Stage>, node: NodeId, incarnation: u64, term: Term, link: LinkHandle) {
    let (mut due, mut leads) = (0, true);
    loop {
        let mut batch = Vec::new();
        let most = 1 + stage.below(16) as usize;
        if link.receive_many(&mut batch, most).await == 0 {
            return;
        }
        let floor = stage.books().floors.get(&node).copied().unwrap_or_default();
        stage.hold(floor <= term || stage.books().incarnations[&node] != incarnation, || {
            format!("node {node} received a message of term {term} after term {floor} had begun")
        });
        sleep(Duration::from_millis(stage.below(16))).await;
        for (number, body) in batch {
            due += 1;
            stage.hold(number == due, || format!("message {number} was received where {due} was due"));
            let input = body[..].try_into().map_or(u64::MAX, u64::from_le_bytes);
            // Whoever leads no more may read on for a while: the fence has to hold against him.
            leads = leads && stage.commit(node, incarnation, term, input) && link.send(body).await.is_ok();
            if leads {
                link.finish(number);
            }
        }
    }
}
