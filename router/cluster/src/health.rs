//! Whether this node is a good place for people to be: it may be cut off from the others, or limp while they are well.
//!
//! Neither endangers what was acknowledged; the log sees to that. But a socket to such a node stays open, and whoever is at its other
//! end would wait there while two other nodes could serve him. So the node says `Busy`, stops being ready, and sends its people away.
//!
//! Time is counted in looks, not by a clock: a node that stood still itself has not seen the others fall silent. Limping is judged
//! beside the others, so that trouble which all of them share moves nobody (Huang et al., "Gray Failure", HotOS 2017). It refuses to know
//! clocks and sockets: `monitor` drives it, by one [`Judge::look`] every [`LOOK`].

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_model::NodeId;

/// From one look to the next on a near network. Looks are rarer at a distance, which lengthens all times below.
pub(super) const LOOK: Duration = Duration::from_millis(50);
/// Looks without an answer after which a node counts as out of reach: within one lease and one election.
const UNANSWERED: u32 = 12;
/// Looks after which nobody should wait here any longer; also how long a node that is back doubts what it knows.
const LONG: u32 = 40;
/// Looks within which a follower must apply what its leader had applied.
const LAG: u32 = 60;
/// Looks without a leader after which the node no longer names the last one. An election takes fewer.
const LEADERLESS: u32 = 20;
/// So many recent stalls are no accident.
const STALLS_LIMPING: u32 = 3;
/// A disk is slow when its syncs take so long, and so many times as long as another one's.
const SYNC_SLOW: Duration = Duration::from_millis(10);
const SYNC_TIMES: u32 = 10;
/// A disk is judged by the syncs of so many looks.
pub(super) const SYNC_LOOKS: usize = 40;
/// Looks for which a node that limped must be well: people are not sent back and forth.
const CONVALESCENCE: u32 = 100;

/// How a node stands for those who are connected to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Fitness {
    /// Inputs are taken, or will be after an election.
    #[default]
    Fit,
    /// It was apart a moment ago: desks may have moved without its knowledge.
    Back,
    /// It reaches no majority, or no leader although the others have one, or it cannot keep up with its leader.
    Apart,
    /// Apart for seconds.
    Stranded,
    /// Its process or its disk does much worse than those of a majority.
    Limping,
    /// Its clock differs from a majority's, so it and they would refuse each other's tokens.
    WrongClock,
}

impl Fitness {
    /// Whether an input would wait in vain.
    pub fn is_apart(self) -> bool {
        matches!(self, Self::Apart | Self::Stranded)
    }

    /// Whether people are sent to other nodes.
    pub fn sheds(self) -> bool {
        matches!(self, Self::Stranded | Self::Limping | Self::WrongClock)
    }

    /// What an operator is told; nothing while the node serves.
    pub fn trouble(self) -> Option<&'static str> {
        match self {
            Self::Fit | Self::Back => None,
            Self::Apart | Self::Stranded => {
                Some("it is cut off from the majority or from its leader, or its link to them is too slow")
            }
            Self::WrongClock => Some("its clock differs from the other nodes' by more than a minute"),
            Self::Limping => Some("its process stalls or its disk is slow, compared with the other nodes"),
        }
    }
}

/// What a node measures of itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Vitals {
    /// How often its process has stood still lately.
    pub stalls: u32,
    /// What a sync of its log takes in the median; unknown while little is written.
    pub sync: Option<Duration>,
    /// What one takes at least, at three looks of four; unknown unless it writes so often.
    pub sync_least: Option<Duration>,
}

impl Vitals {
    /// From the quickest sync of each of the last [`SYNC_LOOKS`] looks that had one.
    pub fn of(stalls: u32, mut syncs: Vec<Duration>) -> Self {
        syncs.sort_unstable();
        let sync = (syncs.len() >= SYNC_LOOKS / 4).then(|| syncs[syncs.len() / 2]);
        Self { stalls, sync, sync_least: syncs.len().checked_sub(SYNC_LOOKS * 3 / 4).map(|at| syncs[at]) }
    }

    fn is_much_worse_than(self, other: Self) -> bool {
        // Trouble that all share moves the others' median ten looks before it moves this node's least: their news are five looks old.
        let is_slow = self.sync_least.zip(other.sync).is_some_and(|(own, other)| own >= SYNC_SLOW && own / SYNC_TIMES >= other);
        other.stalls == 0 && (is_slow || self.stalls >= STALLS_LIMPING)
    }
}

/// What is seen at one look.
#[derive(Debug, Clone)]
pub(super) struct Sight {
    /// This node leads under a lease.
    pub has_lease: bool,
    /// This node has a vote.
    pub votes: bool,
    pub vitals: Vitals,
    /// Of a follower that has caught up once: the newest entry that it has applied, and the newest that its leader has.
    pub applied: Option<(u64, u64)>,
    pub has_wrong_clock: bool,
    /// The other voters.
    pub others: Vec<Other>,
}

/// Another voter, by what it said last.
#[derive(Debug, Clone, Copy)]
pub(super) struct Other {
    pub node: NodeId,
    /// Questions that it has answered: only a round trip shows a cut of one way.
    pub answers: u64,
    pub leads: bool,
    pub ready: bool,
    pub vitals: Vitals,
    /// Its clock is far from this node's, and the majority's time or, failing that, the cluster's speaks against this node.
    pub has_better_clock: bool,
}

/// See the module head.
#[derive(Debug, Default)]
pub(super) struct Judge {
    fitness: Fitness,
    /// Looks since `fitness` changed.
    lasted: u32,
    /// Looks in a row at which others were ready and no leader answered here.
    passed_over: u32,
    /// Looks in a row at which nobody was known to lead.
    leaderless: u32,
    /// The leader's entry that this node has yet to apply, and for how many looks.
    lag: Option<(u64, u32)>,
    /// Looks for which it still counts as limping.
    ailing: u32,
    /// Of each voter: its answers, and looks since the last one.
    unanswered: BTreeMap<NodeId, (u64, u32)>,
}

impl Judge {
    /// How the node stands now.
    pub fn look(&mut self, sight: &Sight) -> Fitness {
        let reached = self.reached(&sight.others);
        let own = usize::from(sight.votes);
        let majority = (sight.others.len() + own) / 2 + 1;
        let is_led = sight.has_lease || sight.others.is_empty() || reached.iter().any(|other| other.leads);
        self.leaderless = if is_led { 0 } else { self.leaderless.saturating_add(1) };
        let ready = || reached.iter().filter(|other| other.ready);
        self.passed_over = if !is_led && ready().count() > 0 { self.passed_over.saturating_add(1) } else { 0 };
        self.lag = sight.applied.and_then(|(own, leader)| match self.lag {
            Some((due, looks)) if own < due.min(leader) => Some((due, looks.saturating_add(1))),
            _ => (own < leader).then_some((leader, 0)),
        });
        let lags = self.lag.is_some_and(|(_, looks)| looks >= LAG);
        let is_apart = lags || !is_led && (reached.len() + own < majority || self.passed_over > LONG);
        let is_worst = ready().filter(|other| sight.vitals.is_much_worse_than(other.vitals)).count() >= majority;
        self.ailing = if is_worst { CONVALESCENCE } else { self.ailing.saturating_sub(1) };
        let limps = self.ailing > 0 && ready().count() >= majority;
        let next = match (self.fitness, is_apart) {
            (Fitness::Stranded, true) => Fitness::Stranded,
            (Fitness::Apart, true) if self.lasted >= LONG => Fitness::Stranded,
            (_, true) => Fitness::Apart,
            (Fitness::Apart | Fitness::Stranded, false) => Fitness::Back,
            (Fitness::Back, false) if self.lasted < LONG => Fitness::Back,
            _ if sight.has_wrong_clock && ready().count() >= majority => Fitness::WrongClock,
            _ if ready().any(|other| other.has_better_clock) => Fitness::WrongClock,
            _ if limps => Fitness::Limping,
            _ => Fitness::Fit,
        };
        self.lasted = if next == self.fitness { self.lasted.saturating_add(1) } else { 1 };
        self.fitness = next;
        next
    }

    /// Whether nobody has led for longer than an election takes. Raft goes on naming the last leader, even one that lost its disk.
    pub fn is_leaderless(&self) -> bool {
        self.leaderless > LEADERLESS
    }

    /// Those who have answered lately.
    fn reached(&mut self, others: &[Other]) -> Vec<Other> {
        self.unanswered.retain(|node, _| others.iter().any(|other| other.node == *node));
        let is_reached = |other: &Other| {
            let (answers, looks) = self.unanswered.entry(other.node).or_default();
            *looks = if *answers == other.answers { looks.saturating_add(1) } else { 0 };
            *answers = other.answers;
            *looks < UNANSWERED
        };
        others.iter().copied().filter(is_reached).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Fitness::{Apart, Back, Fit, Limping, Stranded};
    use super::*;

    /// A follower of three; the first of the others leads.
    struct Follower(Judge, Sight);

    impl Follower {
        fn new() -> Self {
            let vitals = Vitals::default();
            let other =
                |node| Other { node: NodeId(node), answers: 0, leads: node == 1, ready: true, vitals, has_better_clock: false };
            Self(
                Judge::default(),
                Sight {
                    has_lease: false,
                    votes: true,
                    vitals,
                    applied: None,
                    has_wrong_clock: false,
                    others: vec![other(1), other(2)],
                },
            )
        }

        /// While these others answer, it stands so for so many looks.
        #[track_caller]
        fn check(&mut self, answering: &[usize], expected: &[(Fitness, u32)]) {
            for (fitness, looks) in expected {
                for look in 0..*looks {
                    answering.iter().for_each(|at| self.1.others[*at].answers += 1);
                    assert_eq!(self.0.look(&self.1), *fitness, "look {look}");
                }
            }
        }
    }

    #[test]
    fn a_minority_is_busy_then_sheds_and_doubts_when_it_is_back() {
        let mut node = Follower::new();
        node.check(&[0, 1], &[(Fit, 100)]);
        node.check(&[], &[(Fit, UNANSWERED - 1), (Apart, LONG), (Stranded, 100)]);
        node.check(&[0], &[(Back, LONG), (Fit, 100)]);
    }

    #[test]
    fn a_follower_that_hears_its_leader_but_gets_no_entries_is_apart() {
        let mut node = Follower::new();
        for entry in 0..10 {
            node.1.applied = Some((entry, entry + 1));
            node.check(&[0, 1], &[(Fit, LAG - 1)]);
        }
        node.check(&[0, 1], &[(Fit, 1), (Apart, LONG), (Stranded, 100)]);
        node.1.applied = Some((10, 10));
        node.check(&[0, 1], &[(Back, LONG), (Fit, 100)]);
    }

    #[test]
    fn an_election_sends_nobody_away_however_long_it_takes() {
        let mut node = Follower::new();
        node.check(&[1], &[(Fit, LONG + 5)]);
        node.1.others[1].ready = false;
        node.check(&[1], &[(Fit, 1_000)]);
    }

    #[test]
    fn whoever_lacks_the_leader_that_others_have_is_apart() {
        Follower::new().check(&[1], &[(Fit, UNANSWERED - 1 + LONG), (Apart, LONG), (Stranded, 100)]);
    }

    #[test]
    fn a_node_limps_only_beside_a_majority_that_does_not() {
        let mut node = Follower::new();
        node.1.vitals.stalls = STALLS_LIMPING - 1;
        node.check(&[0, 1], &[(Fit, 100)]);
        (node.1.vitals.stalls, node.1.others[1].vitals.stalls) = (STALLS_LIMPING, 1);
        node.check(&[0, 1], &[(Fit, 100)]);
        node.1.others[1].vitals.stalls = 0;
        node.check(&[0, 1], &[(Limping, 100)]);
        // It is needed again when another one dies.
        node.check(&[0], &[(Limping, UNANSWERED - 1), (Fit, 100)]);
        node.check(&[0, 1], &[(Limping, 1)]);
        node.1.vitals.stalls = 0;
        node.check(&[0, 1], &[(Limping, CONVALESCENCE - 1), (Fit, 100)]);
    }

    #[test]
    fn a_disk_that_all_share_singles_nobody_out() {
        // At a look, of a node that has written since another, when every sync is slow from look 100 on for so long.
        let vitals = |now: usize, since: usize, lasts: usize| {
            let sync = |look| Duration::from_micros(if (100..100 + lasts).contains(&look) { 50_000 } else { 300 });
            Vitals::of(0, (since.max(now - SYNC_LOOKS)..now).map(sync).collect())
        };
        for (since, lasts) in [0, 90, 100, 110].into_iter().flat_map(|since| (1..80).map(move |lasts| (since, lasts))) {
            let is_singled_out = |now: &usize| vitals(*now, since, lasts).is_much_worse_than(vitals(now - 10, 0, lasts));
            assert_eq!((100..250).find(is_singled_out), None, "writing since {since}, slow for {lasts}");
        }
        assert_eq!((100..250).find(|now| vitals(*now, 0, 80).is_much_worse_than(vitals(*now, 0, 0))), Some(130), "its own disk");
    }

    #[test]
    fn a_disk_is_slow_by_itself_and_beside_the_others() {
        for (own_us, others_us, expected) in
            [(10_000, Some(1_000), Limping), (9_999, Some(100), Fit), (40_000, Some(4_001), Fit), (40_000, None, Fit)]
        {
            let mut node = Follower::new();
            node.1.vitals.sync_least = Some(Duration::from_micros(own_us));
            node.1.others.iter_mut().for_each(|other| other.vitals.sync = others_us.map(Duration::from_micros));
            node.check(&[0, 1], &[(expected, 10)]);
        }
    }
}
