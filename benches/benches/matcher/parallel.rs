//! Searches dealt to two cores by crossbeam-deque, against one core: what docs/internals/matcher.md rests on.
//!
//! The state stands still and a batch of freed seats looks for contacts, which is the most that could ever be done in parallel: a
//! real decision changes what the next one sees. Each answer goes into a sum that does not depend on who found it, and sums must
//! be equal before a time is printed. The helper spins, which no node would let it do: the figures are in its favour.

use crossbeam_deque::{Steal, Stealer, Worker};
use std::hint::spin_loop;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Instant;
use tidegate_matcher::market::{Market, SeatSlot};
use tidegate_model::Timestamp;
use tidegate_model::name::mix;

/// Seats that are dealt at once.
const HAND: usize = 8;

struct Table<'a> {
    market: &'a Market,
    seats: &'a [SeatSlot],
    now: Timestamp,
    sum: AtomicU64,
    done: AtomicUsize,
    over: AtomicBool,
}

impl Table<'_> {
    /// Searches for `seats[from..]`, one hand of them at most.
    fn search(&self, from: usize, until: usize) {
        let hand = &self.seats[from..(from + HAND).min(until)];
        let sum = hand.iter().enumerate().fold(0_u64, |sum, (n, seat)| {
            let contact = self.market.select_contact(*seat, self.now).choice.map_or(0, |choice| choice.contact.0);
            sum.wrapping_add(mix(contact ^ ((from + n) as u64) << 40))
        });
        self.sum.fetch_add(sum, Ordering::Relaxed);
        self.done.fetch_add(hand.len(), Ordering::Release);
    }

    fn help(&self, others: &Stealer<(usize, usize)>) {
        while !self.over.load(Ordering::Relaxed) {
            match others.steal() {
                Steal::Success((from, until)) => self.search(from, until),
                Steal::Empty | Steal::Retry => spin_loop(),
            }
        }
    }

    /// Wall nanoseconds of a search, and the sum of the answers.
    fn round(&self, batch: usize, hands: Option<&Worker<(usize, usize)>>) -> (f64, u64) {
        self.sum.store(0, Ordering::Relaxed);
        self.done.store(0, Ordering::Relaxed);
        let from = Instant::now();
        match hands {
            None => (0..batch).step_by(HAND).for_each(|from| self.search(from, batch)),
            Some(hands) => {
                (0..batch).step_by(HAND).for_each(|from| hands.push((from, batch)));
                while let Some((from, until)) = hands.pop() {
                    self.search(from, until);
                }
                while self.done.load(Ordering::Acquire) < batch {
                    spin_loop();
                }
            }
        }
        (from.elapsed().as_nanos() as f64 / batch as f64, self.sum.load(Ordering::Relaxed))
    }
}

/// Prints both for growing batches; whether all answers were equal.
pub fn compare(market: &Market, seats: &[SeatSlot], now: Timestamp) -> bool {
    let hands = Worker::new_lifo();
    let others = hands.stealer();
    let (sum, done, over) = (AtomicU64::new(0), AtomicUsize::new(0), AtomicBool::new(false));
    let table = Table { market, seats, now, sum, done, over };
    std::thread::scope(|scope| {
        scope.spawn(|| table.help(&others));
        let mut equal = true;
        println!("  searches dealt to two cores, wall ns a search, best and median of 99 batches:");
        for batch in [1, 8, 64, 512, 4_096] {
            let batch = batch.min(seats.len());
            let (mut one, mut two) = (Vec::new(), Vec::new());
            for _ in 0..99 {
                let (alone, shared) = (table.round(batch, None), table.round(batch, Some(&hands)));
                equal &= alone.1 == shared.1;
                one.push(alone.0);
                two.push(shared.0);
            }
            one.sort_by(f64::total_cmp);
            two.sort_by(f64::total_cmp);
            println!("    {batch:>5} at once: one core {:>6.0} {:>6.0}, two {:>6.0} {:>6.0}", one[0], one[49], two[0], two[49]);
        }
        table.over.store(true, Ordering::Relaxed);
        if !equal {
            println!("  FAILED: two cores answer otherwise");
        }
        equal
    })
}
