//! Tests the limiter in front of a model node, whose contacts cost CPU for seconds after they were admitted.

use super::capacity::Reading;
use super::limiter::Limiter;
use super::waiting_line::{Turn, WaitingLines};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use tidegate_model::{AccountId, TenantId};

const TICKS_PER_SECOND: u32 = 20;
const TICK: Duration = Duration::from_millis(50);
/// Contacts that the node serves in a tick.
const CAPACITY: u32 = 20;
/// The cost of a refusal, in contacts.
const REFUSAL: f64 = 0.03;
/// The backlog, in contacts, at which the node is late: 20 ms of work.
const LATE: f64 = 8.0;

/// A tenant, its attempts in each tick, and whether they have priority.
type Stream = (u32, u32, bool);

struct Node {
    limiter: Limiter,
    /// The work that arrives in each of the next ticks. A contact brings 30 % at once, and spreads the rest over all of them.
    later: VecDeque<f64>,
    backlog: f64,
    /// The part of its CPU that it gets. With none, it is stalled.
    speed: f64,
    /// The load of clients that wait for each answer, and so add delay but no backlog.
    agents: f64,
}

/// What happened in a run.
#[derive(Debug)]
struct Run<const N: usize> {
    /// Each stream's admissions in a tick, on average.
    admitted: [f64; N],
    /// The part of the CPU that was used.
    busy: f64,
    longest_delay_ms: f64,
}

impl Node {
    fn new(weights: &[u32], contact_s: u32) -> Self {
        let limiter = Limiter::new((1..).map(TenantId).zip(weights.iter().copied()), 5, true);
        let later = vec![0.0; (contact_s * TICKS_PER_SECOND).max(1) as usize].into();
        Self { limiter, later, backlog: 0.0, speed: 1.0, agents: 0.0 }
    }

    /// Works for a tick, in which so many were admitted and refused. Returns the part of the CPU that it used.
    fn work(&mut self, admitted: u32, refused: u32) -> f64 {
        let each = 0.7 * f64::from(admitted) / self.later.len() as f64;
        self.later.iter_mut().for_each(|work| *work += each);
        self.backlog += 0.3 * f64::from(admitted) + REFUSAL * f64::from(refused) + self.later.pop_front().expect("a tick");
        self.later.push_back(0.0);
        let done = self.backlog.min(self.speed * f64::from(CAPACITY));
        self.backlog -= done;
        self.limiter.tick(TICK, if self.speed > 0.0 { Reading::Load(self.backlog / LATE + self.agents) } else { Reading::Stalled });
        done / f64::from(CAPACITY)
    }

    fn run<const N: usize>(&mut self, seconds: u32, streams: [Stream; N]) -> Run<N> {
        let (mut run, ticks) = (Run { admitted: [0.0; N], busy: 0.0, longest_delay_ms: 0.0 }, seconds * TICKS_PER_SECOND);
        for _ in 0..ticks {
            let (mut admitted, mut refused) = (0, 0);
            for (mean, (tenant, attempts, has_priority)) in run.admitted.iter_mut().zip(streams) {
                let count = (0..attempts).filter(|_| self.limiter.admit(TenantId(tenant), has_priority).is_ok()).count() as u32;
                (admitted, refused) = (admitted + count, refused + attempts - count);
                *mean += f64::from(count) / f64::from(ticks);
            }
            run.busy += self.work(admitted, refused) / f64::from(ticks);
            run.longest_delay_ms = run.longest_delay_ms.max(20.0 * self.backlog / LATE);
        }
        run
    }

    fn refused(&self, tenant: usize) -> u64 {
        self.limiter.counts()[tenant - 1].1.refused
    }

    fn limit(&self) -> f64 {
        self.limiter.counts()[0].1.limit_per_second.expect("a limit")
    }
}

const fn flood(times: u32) -> Stream {
    (1, times * CAPACITY, false)
}

/// A tenth of the capacity.
const QUIET: Stream = (2, CAPACITY / 10, false);

#[test]
fn a_flood_keeps_the_cpu_busy_and_the_delay_short_however_late_the_work_comes() {
    for (times, contact_s, agents) in [(2, 0, 0.0), (4, 3, 0.0), (10, 0, 0.0), (10, 3, 0.0), (4, 10, 0.0), (4, 3, 0.6)] {
        let mut node = Node { agents, ..Node::new(&[1], contact_s) };
        node.run(40, [flood(times)]);
        let run = node.run(20, [flood(times)]);
        assert!(run.busy > 0.93 && run.longest_delay_ms < 100.0, "{times}x, {contact_s} s, {agents}: {run:?}");
        node.run(15, [(1, CAPACITY / 2, false)]);
        assert!(!node.limiter.is_limiting(), "{times}x, {contact_s} s, {agents}");
    }
}

#[test]
fn a_stall_refuses_nobody_below_the_capacity() {
    let (mut node, streams) = (Node::new(&[1], 3), [(1, CAPACITY / 2, false)]);
    for (speed, seconds) in [(1.0, 5), (0.0, 2), (1.0, 10), (0.0, 1), (1.0, 10)] {
        node.speed = speed;
        node.run(seconds, streams);
    }
    assert_eq!(node.refused(1), 0);
}

#[test]
fn a_stall_leaves_the_limit_where_it_was() {
    let mut node = Node::new(&[1], 0);
    node.run(30, [flood(4)]);
    let before = node.limit();
    node.speed = 0.0;
    node.run(2, [flood(4)]);
    assert!((node.limit() / before - 1.0).abs() < 0.01, "{before} became {}", node.limit());
    node.speed = 1.0;
    assert!(node.run(5, [flood(4)]).busy > 0.97);
    node.limiter.tick(Duration::from_secs(5), Reading::Stalled);
    assert!(node.run(1, [flood(4)]).busy > 0.97 && node.limit() > 0.8 * before, "{before} became {}", node.limit());
}

#[test]
fn a_collapse_spares_the_quiet_tenant_and_the_limit_returns_within_seconds() {
    let (mut node, streams) = (Node::new(&[1, 1], 3), [flood(4), QUIET]);
    node.run(20, streams);
    // Something else takes the CPU, so that no cut helps.
    node.agents = 30.0;
    node.run(30, streams);
    assert!(node.limit() < 10.0, "{}", node.limit());
    node.agents = 0.0;
    node.run(6, streams);
    let run = node.run(10, streams);
    assert!(run.busy > 0.85 && node.refused(2) == 0, "{run:?}, {}", node.refused(2));
}

#[test]
fn a_tenant_within_its_share_is_never_refused() {
    for (warm_s, attempts) in [(0, CAPACITY / 10), (0, CAPACITY / 3), (20, CAPACITY / 3)] {
        let (mut node, quiet) = (Node::new(&[1, 1], 3), (2, attempts, false));
        node.run(warm_s, [quiet]);
        node.run(40, [flood(10), quiet]);
        assert!(node.refused(1) > 0 && node.refused(2) == 0, "{warm_s} s, {attempts}: {:?}", node.limiter.counts());
    }
}

#[test]
fn a_rush_is_caught_at_once_and_all_of_it_is_served_in_turn() {
    let mut node = Node::new(&[1, 1], 3);
    // The attempts of the rush in each tick. The quiet tenant's 300 come together when the delay is longest.
    let (mut due, mut ticks, mut served) = (vec![0_u32; 4_000], 0, 0);
    due[0] = 12_000;
    while served < 12_000 {
        let quiet = if ticks == 10 { 300 } else { 0 };
        assert!((0..quiet).all(|_| node.limiter.admit(TenantId(2), false).is_ok()));
        let (attempts, mut admitted) = (due[ticks], 0);
        for _ in 0..attempts {
            match node.limiter.admit(TenantId(1), false) {
                Ok(()) => admitted += 1,
                Err(delay) => due[ticks + (delay.0 / 50) as usize] += 1,
            }
        }
        assert!(admitted <= 1_000, "{admitted} in tick {ticks}");
        node.work(admitted + quiet, attempts - admitted);
        (served, ticks) = (served + admitted, ticks + 1);
    }
    // The work itself takes 31 s, and the last retry may come 30 s later.
    assert!(ticks < 70 * TICKS_PER_SECOND as usize && node.refused(1) < 60_000, "{ticks} ticks, {} refusals", node.refused(1));
}

#[test]
fn a_burst_is_as_large_as_what_the_node_has_shown_it_can_take() {
    let burst = |node: &mut Node, idle_s| {
        node.run(idle_s, []);
        (0..2_000).filter(|_| node.limiter.admit(TenantId(1), false).is_ok()).count()
    };
    let mut node = Node::new(&[1], 0);
    assert_eq!(burst(&mut node, 1), 1_000);
    assert_eq!(burst(&mut node, 30), 1_000, "one burst is no measurement");
    node.agents = 0.6;
    node.run(30, [flood(2)]);
    let measured = burst(&mut node, 30);
    assert!((330..450).contains(&measured), "{measured}");
    assert_eq!(burst(&mut node, 3_600), 1_000);
    node.limiter.set_clustered(true);
    assert_eq!(burst(&mut node, 30), 150);
}

#[test]
fn brief_lateness_starts_the_limit_only_in_a_surge() {
    let mut node = Node::new(&[1], 0);
    node.run(30, [(1, CAPACITY * 3 / 4, false)]);
    let mut late_tick = |attempts| {
        assert!((0..attempts).all(|_| node.limiter.admit(TenantId(1), false).is_ok()));
        node.limiter.tick(TICK, Reading::Load(1.5));
        node.limiter.is_limiting()
    };
    assert_eq!([15, 15, 15, 300].map(&mut late_tick), [false, false, false, true]);
}

#[test]
fn tenants_that_all_flood_share_by_weight() {
    let (mut node, streams) = (Node::new(&[1, 3, 100], 0), [flood(6), (2, 2 * CAPACITY, false)]);
    node.run(20, streams);
    let Run { admitted: [light, heavy], busy, .. } = node.run(20, streams);
    assert!((2.8..3.2).contains(&(heavy / light)) && busy > 0.95, "{light}, {heavy}, {busy}");
}

#[test]
fn a_tenant_that_is_added_or_reweighted_under_load_gets_its_share() {
    let (mut node, streams) = (Node::new(&[1], 0), [flood(3), (2, 3 * CAPACITY, false)]);
    node.run(10, [streams[0]]);
    for weight in [1, 3] {
        node.limiter.set_weight(TenantId(2), Some(weight));
        node.run(10, streams);
        let [old, new] = node.run(20, streams).admitted;
        assert!((0.9..1.1).contains(&(new / old / f64::from(weight))), "{weight}: {old}, {new}");
    }
    node.limiter.set_weight(TenantId(2), None);
    assert_eq!(node.limiter.counts().len(), 1);
}

#[test]
fn priority_customers_go_first_and_count_against_the_limit() {
    let (mut node, streams) = (Node::new(&[1], 0), [flood(4), (1, 8, true)]);
    node.run(20, streams);
    let [ordinary, priority] = node.run(20, streams).admitted;
    assert!(priority > 7.99 && (8.0..12.0).contains(&ordinary), "{ordinary}, {priority}");
}

#[test]
fn the_retries_of_a_large_crowd_are_spread_over_half_a_minute() {
    let mut node = Node::new(&[1], 0);
    node.run(20, [flood(10)]);
    let before = node.refused(1);
    let delays: Vec<u64> = (0..1_000).filter_map(|_| node.limiter.admit(TenantId(1), false).err()).map(|delay| delay.0).collect();
    assert_eq!(node.refused(1) - before, delays.len() as u64);
    assert_eq!(delays.into_iter().map(|ms| ms / 1_000).collect::<BTreeSet<_>>(), (1..30).collect());
}

const INBOX: (TenantId, AccountId) = (TenantId(1), AccountId(1));

#[derive(Clone, Copy)]
struct Visitor {
    arrived_s: f64,
    place_s: Option<f64>,
}

/// Visitors who wait as the chat page does, behind a proxy that keeps the turn for a second and a half.
struct Crowd {
    node: Node,
    lines: WaitingLines,
    /// Those who act in each of the next ticks.
    due: VecDeque<Vec<Visitor>>,
    ticks: u32,
    random: u64,
    cached: Option<(f64, Turn)>,
    patience_s: f64,
    attempts: u32,
    /// When the admitted visitors arrived, in the order of admission.
    admitted: Vec<f64>,
}

impl Crowd {
    fn new(patience_s: f64) -> Self {
        let due = vec![Vec::new(); 700].into();
        let node = Node::new(&[1, 1], 3);
        Self {
            node,
            lines: WaitingLines::default(),
            due,
            ticks: 0,
            random: 1,
            cached: None,
            patience_s,
            attempts: 0,
            admitted: Vec::new(),
        }
    }

    /// Above 0, and at most 1.
    fn uniform(&mut self) -> f64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        ((self.random >> 11) + 1) as f64 / (1_u64 << 53) as f64
    }

    /// The pause before the visitor's next step, unless they were admitted.
    fn step(&mut self, visitor: &mut Visitor) -> Option<f64> {
        if let Some((at_s, turn)) = self.cached {
            let drawn_s = at_s + turn.head_start.as_secs_f64() * self.uniform().ln();
            let early_s = *visitor.place_s.get_or_insert(drawn_s) - (at_s - turn.delay.as_secs_f64());
            if early_s > 0.0 {
                return Some(early_s.clamp(1.0, 15.0) * (0.75 + self.uniform() / 2.0));
            }
            self.lines.count_attempt(INBOX);
        }
        self.attempts += 1;
        let refusal = self.node.limiter.admit(INBOX.0, false).err();
        self.admitted.extend(refusal.is_none().then_some(visitor.arrived_s));
        refusal.map(|delay| delay.0 as f64 / 1e3)
    }

    /// `others` attempt without waiting in each tick. Returns the part of the CPU that was used.
    fn run(&mut self, seconds: u32, arrivals: u32, others: u32) -> f64 {
        self.attempts = 0;
        self.admitted.clear();
        let mut busy = 0.0;
        for _ in 0..seconds * TICKS_PER_SECOND {
            let now_s = f64::from(self.ticks) * TICK.as_secs_f64();
            if self.ticks.is_multiple_of(30) {
                self.cached = self.lines.turn(INBOX, self.node.limiter.pressure(INBOX.0)).map(|turn| (now_s, turn));
            }
            let before = self.node.limiter.counts()[0].1;
            let mut visitors = self.due.pop_front().expect("a tick");
            self.due.push_back(Vec::new());
            visitors.extend((0..arrivals).map(|_| Visitor { arrived_s: now_s, place_s: None }));
            for mut visitor in visitors {
                if now_s - visitor.arrived_s <= self.patience_s
                    && let Some(pause_s) = self.step(&mut visitor)
                {
                    self.due[(pause_s / TICK.as_secs_f64()) as usize].push(visitor);
                }
            }
            for _ in 0..others {
                let _refusal = self.node.limiter.admit(INBOX.0, false);
            }
            assert!(self.node.limiter.admit(TenantId(2), false).is_ok());
            let after = self.node.limiter.counts()[0].1;
            busy += self.node.work((after.admitted - before.admitted) as u32 + 1, (after.refused - before.refused) as u32);
            self.lines.tick(TICK, |tenant| self.node.limiter.pressure(tenant));
            self.ticks += 1;
        }
        assert!(self.lines.turn((TenantId(2), AccountId(2)), self.node.limiter.pressure(TenantId(2))).is_none());
        busy / f64::from(seconds * TICKS_PER_SECOND)
    }
}

#[test]
fn a_waiting_line_keeps_a_flood_away_and_the_node_busy_however_patient_visitors_are() {
    for (times, patience_s) in [(2, 600.0), (4, 5.0), (10, 0.0), (10, 5.0), (10, 30.0), (10, 600.0), (40, 10.0)] {
        let mut crowd = Crowd::new(patience_s);
        crowd.run(30, times * CAPACITY, 0);
        crowd.run(60, times * CAPACITY, 0);
        let contacts = f64::from(60 * TICKS_PER_SECOND * CAPACITY);
        let goodput = crowd.admitted.len() as f64 / contacts;
        let attempts = f64::from(crowd.attempts) / contacts;
        assert!(goodput > 0.85 && attempts < 3.0, "{times}x, {patience_s} s: {goodput}, {attempts}");
    }
}

#[test]
fn a_waiting_line_serves_earlier_visitors_first_then_everybody_and_ends() {
    let mut crowd = Crowd::new(f64::INFINITY);
    crowd.run(120, 4 * CAPACITY, 0);
    let first = crowd.admitted.len();
    let overtakers = crowd.admitted.iter().filter(|arrived_s| **arrived_s > 70.0).count();
    assert!(overtakers * 20 < first, "{overtakers} of {first}");
    crowd.run(480, 0, 0);
    assert_eq!(first + crowd.admitted.len(), (120 * TICKS_PER_SECOND * 4 * CAPACITY) as usize);
    assert!(crowd.cached.is_none());
}

#[test]
fn attempts_from_outside_a_waiting_line_do_not_stop_it() {
    let mut crowd = Crowd::new(f64::INFINITY);
    crowd.run(90, CAPACITY / 10, 5 * CAPACITY);
    assert!(crowd.cached.is_some_and(|(_, turn)| turn.delay < Duration::from_secs(1)), "{:?}", crowd.cached);
}
