//! A leader that is neither dead nor well: its process pauses, each time for less than an election takes, or its disk is slow.
//!
//! Customers at all nodes write in open loop, and each acknowledgement counts from the moment at which its message was due. The nightly run
//! looks for the knee first and offers half of it.

use super::{Rig, is_nightly};
use crate::serve::talk::soon;
use crate::support::node::PATIENCE;
use futures_util::future::join_all;
use std::time::Duration;
use tidegate_channels::client::{Begin, WebClient};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// For so long a fault may be felt.
const GRACE: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy)]
enum Grey {
    Pauses,
    SlowDisk,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_pauses_gives_way_until_it_is_well() {
    check(Grey::Pauses).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_a_slow_disk_gives_way_until_it_is_well() {
    check(Grey::SlowDisk).await;
}

async fn check(grey: Grey) {
    let rig = Rig::new(3);
    rig.converged();
    let (customers, span) = if is_nightly() { (150, Duration::from_secs(10)) } else { (9, Duration::from_secs(1)) };
    let mut pages = Vec::new();
    for who in 0..customers {
        pages.push(rig.page(who).await);
        soon("begin", pages[who].begin(&Begin::default())).await;
        soon("a message", pages[who].send_text("hello")).await;
    }
    let per_second = if is_nightly() { knee(&mut pages).await / 2.0 } else { 90.0 };
    let calm = p99(&mut pages, per_second, span / 5, span).await;
    let leader = rig.converged();
    let fault = async {
        match grey {
            Grey::SlowDisk => {
                let _slow = rig.slow_disk(leader);
                std::future::pending::<()>().await;
            }
            Grey::Pauses => loop {
                rig.pause(leader, Duration::from_millis(200)).await;
                // Paces: the pauses.
                sleep(Duration::from_millis(600)).await;
            },
        }
    };
    // Asked of another node: this one may stand still.
    let has_given_way = || {
        let seen = &rig.stand.status((leader + 1) % 3)["cluster"]["nodes"][leader];
        seen["role"] == "follower" && seen["ready"] == false
    };
    let watched = async {
        let beside = p99(&mut pages, per_second, GRACE, span).await;
        println!("{grey:?}, {per_second:.0} messages/s: p99 {calm:.1?} in calm, {beside:.1?} from {GRACE:?} into the fault on");
        while !has_given_way() {
            p99(&mut pages, per_second, Duration::ZERO, span).await;
        }
    };
    tokio::select! {
        () = fault => {}
        watched = timeout(PATIENCE, watched) => watched.expect("it gives way"),
    }
    crate::support::node::signal("CONT", &rig.stand.node(leader).pid());
    p99(&mut pages, per_second, Duration::ZERO, Duration::from_secs(1)).await;
    rig.converged();
}

/// Messages a second when everybody writes as fast as he is answered; no more of them than a page may send at once.
async fn knee(pages: &mut [WebClient]) -> f64 {
    const EACH: usize = 30;
    let began = Instant::now();
    join_all(pages.iter_mut().map(async |page| {
        for _ in 0..EACH {
            soon("a message", page.send_text("quick")).await;
        }
    }))
    .await;
    (EACH * pages.len()) as f64 / began.elapsed().as_secs_f64()
}

/// Of the messages that are due within `span` behind `uncounted`.
async fn p99(pages: &mut [WebClient], per_second: f64, uncounted: Duration, span: Duration) -> Duration {
    let (began, count) = (Instant::now(), pages.len());
    let times = join_all(pages.iter_mut().enumerate().map(async |(who, page)| {
        let mut times = Vec::new();
        let all_due = (who..).step_by(count).map(|n| Duration::from_secs_f64(n as f64 / per_second));
        for due in all_due.take_while(|due| *due < uncounted + span) {
            sleep_until(began + due).await;
            soon("a message", page.send_text("steady")).await;
            times.extend((due >= uncounted).then(|| (began + due).elapsed()));
        }
        times
    }));
    let mut times = times.await.concat();
    times.sort_unstable();
    times[times.len() * 99 / 100]
}
