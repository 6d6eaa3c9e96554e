//! Notices a leader that is heard but cannot commit, as behind a slow link.
//!
//! Its late heartbeats keep the followers from electing another. So it falls silent for long enough that they can. If they cannot,
//! it still leads afterwards. Time is counted in heartbeats, so a process that was paused does not blame the network.

use crate::config::Timing;

/// Bad windows in a row after which a leader falls silent.
const BAD_WINDOWS: u32 = 3;
/// The same for one that still commits, when its last silence brought no other leader: then all links are slow.
const BAD_WINDOWS_AGAIN: u32 = 12;

/// A leader at one heartbeat.
#[derive(Clone, Copy)]
pub struct Sample {
    /// Whether a majority has answered within the lease.
    pub has_majority: bool,
    pub appended: u64,
    pub committed: u64,
}

/// Begins anew whenever the replica does not lead.
#[derive(Default)]
pub struct Progress {
    beats: u32,
    beats_without_majority: u32,
    /// Heartbeats since it last had a majority, or was silent.
    beats_alone: u32,
    /// The end of the log when the window began.
    due: u64,
    bad_windows: u32,
    silent_beats_left: u32,
    was_silent: bool,
}

impl Progress {
    /// Whether the leader is silent from this heartbeat to the next.
    pub fn beat(&mut self, sample: Sample, timing: &Timing) -> bool {
        let beats_in = |leases: u32| (timing.election_max * leases).div_duration_f32(timing.heartbeat).ceil() as u32;
        if self.silent_beats_left > 0 {
            self.silent_beats_left -= 1;
            return true;
        }
        self.beats += 1;
        self.beats_without_majority += u32::from(!sample.has_majority);
        self.beats_alone = if sample.has_majority { 0 } else { self.beats_alone + 1 };
        if self.beats_alone >= beats_in(2) {
            return self.fall_silent(beats_in(5));
        }
        if self.beats < beats_in(2) {
            return false;
        }
        let has_committed = sample.committed >= std::mem::replace(&mut self.due, sample.appended);
        let (beats, without_majority) = (std::mem::take(&mut self.beats), std::mem::take(&mut self.beats_without_majority));
        if has_committed && without_majority * 4 < beats {
            (self.bad_windows, self.was_silent) = (0, false);
            return false;
        }
        self.bad_windows += 1;
        let allowed = if self.was_silent && has_committed { BAD_WINDOWS_AGAIN } else { BAD_WINDOWS };
        self.bad_windows >= allowed && self.fall_silent(beats_in(5))
    }

    fn fall_silent(&mut self, beats: u32) -> bool {
        *self = Self { silent_beats_left: beats, was_silent: true, due: self.due, ..Self::default() };
        true
    }
}
