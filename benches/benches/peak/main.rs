//! The Double-11 peak through the lock-free matcher, beside one router behind a mutex, on a calm host and a crowded one.
//!
//! Worker threads play the customers and the human and AI agents, 300 times faster than real time. The load is open-loop: a worker's
//! latency counts from the time at which its call was due. An occasional caller wakes twice a millisecond for one call. A crowded host
//! also has two spinning threads for each core. Then two threads call without a pause, to show what a call costs.
//!
//! `cargo bench -p tidegate-benches --bench peak [-- --quick]`.

mod night;

use hdrhistogram::Histogram;
use night::{AI_QUEUE, LAST_HUMAN, Night};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{park_timeout, scope};
use std::time::{Duration, Instant};
use tidegate_benches::{cpu_ns, load, one_queue, variable};
use tidegate_core::embed::{Agent, Call, Contact, Event, Router, SharedRouter};

const WORKERS: usize = 3;
const SPEED: u32 = 300;
/// A worker sets the router's clock so often, in the scenario's time.
const TICK: Duration = Duration::from_millis(500);
const OCCASIONAL_PAUSE: Duration = Duration::from_micros(500);

/// One thread's way to the router.
enum Access {
    Mutex(Arc<Mutex<Router>>),
    LockFree(SharedRouter),
}

impl Access {
    fn of(router: Router, threads: usize, is_lock_free: bool) -> Vec<Self> {
        if is_lock_free {
            return router.share(threads).into_iter().map(Self::LockFree).collect();
        }
        std::iter::repeat_n(Arc::new(Mutex::new(router)), threads).map(Self::Mutex).collect()
    }

    /// A call may be refused, as when a customer has just left.
    fn call(&mut self, call: Call, events: &mut Vec<Event>) {
        match self {
            Self::Mutex(router) => {
                let mut router = router.lock().expect("no panic");
                let _refused = router.call(call);
                events.extend(std::iter::from_fn(|| router.next_event()));
            }
            Self::LockFree(handle) => {
                let _refused = handle.call(call);
                events.extend(std::iter::from_fn(|| handle.next_event()));
            }
        }
    }

    fn read<R>(&mut self, look: impl FnOnce(&Router) -> R) -> R {
        match self {
            Self::Mutex(router) => look(&router.lock().expect("no panic")),
            Self::LockFree(handle) => handle.read(look),
        }
    }
}

const fn name(is_lock_free: bool) -> &'static str {
    if is_lock_free { "lock-free" } else { "mutex" }
}

fn histogram() -> Histogram<u64> {
    Histogram::new(3).expect("three digits")
}

/// Plays one worker's visits, and whatever their events ask for. Returns its latencies in nanoseconds and its processor time.
fn work(mut access: Access, night: &Night, worker: usize, has_agent: &[AtomicBool], began: Instant) -> (Histogram<u64>, u64) {
    let mut agenda = BTreeMap::new();
    let mut serial = 0;
    let mut plan = |agenda: &mut BTreeMap<_, _>, at: Duration, call| {
        serial += 1;
        agenda.insert((at, serial), call);
    };
    for (id, visit) in (1..).zip(&night.visits).skip(worker).step_by(WORKERS) {
        let queue = if visit.ai.is_some() { AI_QUEUE } else { &visit.queue };
        plan(&mut agenda, visit.at, Call::Submit(Contact::new(id).queue(queue).class(&visit.class)));
        plan(&mut agenda, visit.at + visit.ai.map_or(Duration::ZERO, |(time, _)| time) + visit.patience, Call::Abandon(id));
    }
    for at in (0..).map(|n| TICK * n).take_while(|at| *at < night::LENGTH).skip(worker).step_by(WORKERS) {
        plan(&mut agenda, at, Call::AdvanceTo(at));
    }
    let mut latencies = histogram();
    let mut events = Vec::new();
    let cpu = cpu_ns();
    while let Some(((at, _), call)) = agenda.pop_first().filter(|((at, _), _)| *at < night::LENGTH) {
        if matches!(call, Call::Abandon(id) if has_agent[id as usize - 1].load(Ordering::Relaxed)) {
            continue;
        }
        let due = began + at / SPEED;
        while let Some(wait) = due.checked_duration_since(Instant::now()) {
            park_timeout(wait);
        }
        access.call(call, &mut events);
        latencies += due.elapsed().as_nanos() as u64;
        for event in events.drain(..) {
            match event {
                Event::Offered { agent, contact, .. } => plan(&mut agenda, at, Call::Accept(agent, contact)),
                Event::Assigned { agent, contact, .. } => {
                    let visit = &night.visits[contact as usize - 1];
                    let (time, is_last) = visit.ai.filter(|_| agent > LAST_HUMAN).unwrap_or((visit.handle, true));
                    has_agent[contact as usize - 1].store(is_last, Ordering::Relaxed);
                    let end =
                        if is_last { Call::Complete(agent, contact) } else { Call::Transfer(agent, contact, visit.queue.clone()) };
                    plan(&mut agenda, at + time, end);
                }
                _ => {}
            }
        }
    }
    (latencies, cpu_ns() - cpu)
}

fn percentiles(latencies: &Histogram<u64>) -> String {
    let [p50, p99, p999, max] = [0.5, 0.99, 0.999, 1.0].map(|share| latencies.value_at_quantile(share) as f64 / 1e3);
    format!("p50 {p50:.1}, p99 {p99:.0}, p99.9 {p999:.0}, longest {max:.0} µs")
}

fn peak(night: &Night, spinners: usize, is_lock_free: bool) {
    let mut accesses = Access::of(night.router().0, WORKERS + 1, is_lock_free);
    let mut occasional = accesses.pop().expect("one for each thread");
    let has_agent: &[_] = &night.visits.iter().map(|_| AtomicBool::new(false)).collect::<Vec<_>>();
    let is_over = AtomicBool::new(false);
    let mut waking = histogram();
    let began = Instant::now() + Duration::from_millis(300);
    let played: Vec<_> = scope(|scope| {
        for _ in 0..spinners {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    std::hint::spin_loop()
                }
            });
        }
        let workers =
            accesses.into_iter().enumerate().map(|(n, access)| scope.spawn(move || work(access, night, n, has_agent, began)));
        let workers: Vec<_> = workers.collect();
        while !workers.iter().all(|worker| worker.is_finished()) {
            park_timeout(OCCASIONAL_PAUSE);
            let start = Instant::now();
            // An agent who is unknown: the call is ordered and decided, and causes no event that a worker would miss.
            occasional.call(Call::Ready(u64::MAX), &mut Vec::new());
            // The calls that a long one has held back count too.
            waking.record_correct(start.elapsed().as_nanos() as u64, OCCASIONAL_PAUSE.as_nanos() as u64).expect("it grows");
        }
        is_over.store(true, Ordering::Relaxed);
        workers.into_iter().map(|worker| worker.join().expect("no panic")).collect()
    });
    let ledger = occasional.read(|router| router.tenant().check().map(|()| router.tenant().ledger())).expect("a sound state");
    assert_eq!(ledger.offered, night.visits.len() as u64);
    let served = occasional.read(|router| router.tenant().ledger().exits.get("served"));
    assert!(served > ledger.offered / 4, "{ledger:?}");
    let latencies: Histogram<u64> = played.iter().map(|(latencies, _)| latencies.clone()).sum();
    let cpu_ns = played.iter().map(|(_, cpu)| cpu).sum::<u64>() / latencies.len();
    println!("  {}: {} calls, {served} served, {cpu_ns} ns of the workers' CPU a call", name(is_lock_free), latencies.len());
    println!("    workers, from the due time: {}", percentiles(&latencies));
    println!("    occasional caller: {}", percentiles(&waking));
}

/// Processor time for a call, while so many threads route contacts without a pause.
fn cost(threads: usize, contacts: u128, is_lock_free: bool) -> u64 {
    let mut router = Router::new(&one_queue("offer_timeout = '10min'")).expect("a policy");
    (1..=1_000).for_each(|id| router.sign_in(Agent::new(id).skill("sales", 5)).expect("signed in"));
    let route = |mut access: Access, first: u128| {
        let mut events = Vec::new();
        let mut calls = 0;
        let cpu = cpu_ns();
        for n in 0..contacts {
            let mut next = vec![Call::Submit(Contact::new(first + n))];
            next.extend((n % 16 == 0).then(|| Call::AdvanceTo(Duration::from_millis(n as u64))));
            while let Some(call) = next.pop() {
                access.call(call, &mut events);
                calls += 1;
                next.extend(events.drain(..).filter_map(|event| match event {
                    Event::Offered { agent, contact, .. } => Some(Call::Accept(agent, contact)),
                    Event::Assigned { agent, contact, .. } => Some(Call::Complete(agent, contact)),
                    _ => None,
                }));
            }
        }
        assert!(calls >= 2 * contacts as u64);
        (cpu_ns() - cpu, calls)
    };
    let (cpu, calls) = scope(|scope| {
        let accesses = Access::of(router, threads, is_lock_free).into_iter().zip(0..);
        let threads: Vec<_> = accesses.map(|(access, n)| scope.spawn(move || route(access, 1 + n * contacts))).collect();
        threads.into_iter().map(|thread| thread.join().expect("no panic")).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1))
    });
    cpu / calls
}

fn main() {
    let is_quick = std::env::args().any(|argument| argument == "--quick");
    let night = Night::new(variable("TIDEGATE_BENCH_MERCHANTS", if is_quick { 2 } else { 10 }) as u32);
    println!("load {}; {} agents, {} contacts in {:?}", load(), night.router().1, night.visits.len(), night::LENGTH / SPEED);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    for (host, spinners) in [("calm", 0), ("crowded", 2 * cores)] {
        println!("{host} host");
        [false, true].into_iter().for_each(|is_lock_free| peak(&night, spinners, is_lock_free));
    }
    for threads in [1, 2, 4] {
        let [mutex, lock_free] =
            [false, true].map(|is_lock_free| cost(threads, if is_quick { 10_000 } else { 200_000 }, is_lock_free));
        println!("{threads} threads without a pause: mutex {mutex} ns of CPU a call, lock-free {lock_free} ns");
    }
}
