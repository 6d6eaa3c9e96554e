//! How many requests at once: more while that goes well, fewer when the provider is late or says that it is too much.
//!
//! An [`AdaptiveLimit`] that grows only while the slots are in use, and loses three tenths at a sign of overload, once for all requests
//! that were under way then.

use super::limit::AdaptiveLimit;

/// See the module head.
#[derive(Clone, Copy, Debug)]
pub struct Slots {
    limit: AdaptiveLimit,
    used: u32,
    /// Requests that have begun.
    begun: u64,
    /// Those that began up to here saw the last overload already.
    cut_at: u64,
    /// Those that began up to here were under way when every slot was used.
    full_at: u64,
}

impl Slots {
    /// Begins with `first` slots, and never has more than `max`.
    pub fn new(first: u32, max: u32) -> Self {
        Self { limit: AdaptiveLimit::new(first, max), used: 0, begun: 0, cut_at: 0, full_at: 0 }
    }

    /// Slots there are.
    pub fn limit(&self) -> u32 {
        self.limit.get()
    }

    /// Slots that are free.
    pub fn free(&self) -> u32 {
        self.limit().saturating_sub(self.used)
    }

    /// Takes a slot; gives the request's number.
    pub fn enter(&mut self) -> u64 {
        (self.used, self.begun) = (self.used + 1, self.begun + 1);
        if self.used >= self.limit() {
            self.full_at = self.begun;
        }
        self.begun
    }

    /// Gives it back: after a good answer (`Some(true)`), after a sign of overload (`Some(false)`), or after anything else.
    pub fn leave(&mut self, number: u64, went_well: Option<bool>) {
        self.used = self.used.saturating_sub(1);
        match went_well {
            Some(true) if number <= self.full_at => self.limit.grow(),
            Some(false) if number > self.cut_at => {
                self.limit.shrink_to_tenths(7);
                self.cut_at = self.begun;
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rounds in which every free slot is used against a provider that answers up to `capacity` at once.
    fn after(rounds: usize, capacity: u32, slots: &mut Slots) -> u32 {
        for _ in 0..rounds {
            let numbers: Vec<u64> = (0..slots.free()).map(|_| slots.enter()).collect();
            let many = numbers.len() as u32 > capacity;
            numbers.into_iter().rev().for_each(|number| slots.leave(number, Some(!many)));
        }
        slots.limit()
    }

    #[test]
    fn it_finds_what_a_provider_can_do() {
        let mut slots = Slots::new(2, 100);
        for capacity in [20, 5, 50] {
            let found: Vec<u32> = (0..200).map(|_| after(1, capacity, &mut slots)).skip(100).collect();
            let (least, most) = (found.iter().min(), found.iter().max());
            assert!(least >= Some(&(capacity * 6 / 10)) && most <= Some(&(capacity + 1)), "{capacity}: {least:?} to {most:?}");
        }
        assert_eq!(after(1_000, 1_000, &mut slots), 100);
        assert_eq!(after(1_000, 0, &mut slots), 1);
    }

    #[test]
    fn unused_slots_do_not_grow() {
        let mut slots = Slots::new(4, 100);
        for _ in 0..1_000 {
            let number = slots.enter();
            slots.leave(number, Some(true));
        }
        assert_eq!(slots.limit(), 4);
    }
}
