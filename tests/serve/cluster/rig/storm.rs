//! One fault after the other under changing weather, drawn from a seed; then everything heals and everybody must be served.
//! Meanwhile customers are saved, and each batch must be on all nodes or on none.
//!
//! `TIDEGATE_SEED` repeats the faults, their victims and their spans. What they meet is the scheduler's: histories that repeat to the byte
//! are the stack rig's (`router/rig`).

use super::people::People;
use super::relay::{Cut, Weather};
use super::{Rig, is_nightly};
use crate::serve::cluster::records::{Writer, assert_kept};
use std::os::unix::fs::FileExt;
use std::time::Duration;
use tidegate_journal::rng::SplitMix64;
use tokio::task::block_in_place;
use tokio::time::sleep;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Cut(Cut),
    Kill,
    Pause,
    SlowDisk,
    /// It is killed, and a bit of its log flips.
    Damage,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_doubled_or_left_alone_in_a_storm() {
    let seed = std::env::var("TIDEGATE_SEED").map_or(618, |seed| seed.parse().expect("TIDEGATE_SEED is a number"));
    let (mut rig, mut random) = (Rig::new(seed), SplitMix64::new(seed));
    rig.converged();
    let people = People::begin(&rig).await;
    people.all_are_served().await;
    let writer = Writer::start(&rig.stand);
    for round in 0..if is_nightly() { 100 } else { 6 } {
        let weather = Weather {
            lost_percent: random.below(6),
            doubled_percent: random.below(10),
            delay_us: random.below(5_000),
            jitter_us: random.below(10_000),
            bytes_per_second: (random.below(4) == 0).then_some(250_000),
        };
        let (at, span) = (random.below(3) as usize, Duration::from_millis(100 + random.below(4_000)));
        let cuts = [Cut::Off(at), Cut::Mute(at), Cut::Deaf(at), Cut::Bridge(at, (at + 1) % 3)].map(Fault::Cut);
        let fault = [cuts, [Fault::Kill, Fault::Pause, Fault::SlowDisk, Fault::Damage]].concat()[random.below(8) as usize];
        println!("seed {seed}, round {round}: {fault:?} at node {at} for {span:?}, {weather:?}");
        rig.set(weather);
        // Paces: the fault.
        let lasts = sleep(span);
        match fault {
            Fault::Cut(cut) => {
                rig.cut(cut);
                lasts.await;
            }
            Fault::Pause => rig.pause(at, span).await,
            Fault::SlowDisk => {
                let _slow = rig.slow_disk(at);
                lasts.await;
            }
            Fault::Kill => {
                rig.stand.kill(at);
                lasts.await;
                block_in_place(|| rig.stand.restart(at));
            }
            Fault::Damage => {
                rig.stand.kill(at);
                flip_a_bit(&rig, at, &mut random);
                block_in_place(|| rig.stand.restart(at));
                // Two of three that have forgotten are more than is promised.
                rig.heal();
                rig.converged();
            }
        }
    }
    rig.heal();
    rig.converged();
    people.all_are_served().await;
    block_in_place(|| assert_kept(&rig.stand, &writer.end()));
    people.end(&rig).await;
}

/// Somewhere in what was written of the newest segment.
fn flip_a_bit(rig: &Rig, at: usize, random: &mut SplitMix64) {
    let files = std::fs::read_dir(rig.stand.directory(at).join("cluster")).expect("its log").flatten();
    let newest = files.filter(|file| file.file_name().to_string_lossy().starts_with("wal-0")).map(|file| file.path()).max();
    let path = newest.expect("a segment");
    let bytes = std::fs::read(&path).expect("read");
    let pages = bytes.chunks(4_096).take_while(|page| **page != [0; 4_096]).count() as u64;
    let place = random.next_u64() % (pages * 4_096);
    let file = std::fs::OpenOptions::new().write(true).open(path).expect("opened");
    file.write_all_at(&[bytes[place as usize] ^ 1 << random.below(8)], place).expect("written");
}
