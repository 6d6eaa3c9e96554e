//! What a seed means before anything has happened: tenants, their people, their limits, their policies.
//!
//! Floors are small and hurried, so that a seed is short and still meets full tables, missed offers, overdue contacts, threads that
//! leave memory. Whoever changes a draw here changes every seed; recorded ones name the commit.

use std::sync::OnceLock;
use tidegate_core::policy;
use tidegate_harness::audit::{Mischief, RigConfig};
use tidegate_journal::rng::SplitMix64;
use tidegate_model::input::Admin;
use tidegate_model::limits::Limits;
use tidegate_model::{Millis, TenantId};

/// Replicas of the cell.
pub const NODES: usize = 3;

/// One step a queue: the order within a lane can be judged by a naive list. The spans are [`GOLD_HEAD_START`] and [`PREFERRED_FOR`].
const ONE_STEP: &str = r#"
name = "one step"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support", "english"]
preferred_for = "1s"
idle_close_after = "25s"
[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "4s"
[[queue]]
name = "sales"
offer_timeout = "3s"
wrap_up = "1s"
  [[queue.step]]
  name = "a"
  requires = { sales = 1 }
[[queue]]
name = "support"
offer_timeout = "2s"
[[refuse]]
tag = "blocked"
reason = "blocked"
"#;
/// What gold contacts are ahead by under `ONE_STEP`.
pub const GOLD_HEAD_START: Millis = Millis(4_000);
/// How long a preferred seat is waited for under `ONE_STEP`.
pub const PREFERRED_FOR: Millis = Millis(1_000);

/// Relaxation, unequal slopes, an overdue tier, an end of patience, last seats.
const STEPS: &str = r#"
name = "steps"
selection = "best-skilled"
idle_slope = 0.001
level_weight = "5s"
affinity = "3s"
preferred_for = "1s"
last_seat_within = "1min"
idle_close_after = "20s"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support", "english"]
[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "3s"
slope = 2.5
[[queue]]
name = "sales"
offer_timeout = "2s"
wrap_up = "1s"
overdue_after = "6s"
gives_up_after = "15s"
callback_attempts = 2
callback_again_after = "4s"
  [[queue.step]]
  name = "strict"
  requires = { sales = 5 }
  lasts = "2s"
  skip_if = "no-seat"
  [[queue.step]]
  name = "wide"
  requires = { sales = 1 }
[[queue]]
name = "support"
weight = "2s"
offer_timeout = "3s"
overdue_after = "5s"
  [[queue.step]]
  name = "strict"
  requires = { support = 3 }
  lasts = "3s"
  [[queue.step]]
  name = "anyone"
[[refuse]]
tag = "blocked"
reason = "blocked"
"#;

/// What the others do without: expressions, overflow, lent agents, shifts, contacts that are parked, people only.
const RULES: &str = r#"
name = "rules"
selection = "longest-idle"
default_queue = "sales"
default_class = "regular"
preferred_for = "1s"
idle_close_after = "20s"
skills = ["sales", "support", "english"]
[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "5s"
people_only = true
offer_timeout = "4s"
[[queue]]
name = "sales"
offer_timeout = "3s"
gives_up_after = "20s"
length_max = 6
overflow = "support"
takes = "4s"
interrupted_by = ["support"]
per_agent_max = 3
quiet_after = "2s"
quiet_keeps = 30
  [[queue.step]]
  name = "wide"
  who = "sales or english and not support"
  lasts = "3s"
  [[queue.step]]
  name = "borrowed"
  who = "sales or support >= 4"
  lender = "support"
  lender_waits_under = "3s"
  weight = "-2s"
[[queue]]
name = "support"
offer_timeout = "2s"
exclusive = true
  [[queue.step]]
  name = "strict"
  requires = { support = 2 }
  lasts = "2s"
  [[queue.step]]
  name = "anyone"
"#;

/// The policies, compiled once a process.
fn plans() -> &'static [Vec<u8>; POLICIES as usize] {
    static PLANS: OnceLock<[Vec<u8>; POLICIES as usize]> = OnceLock::new();
    PLANS.get_or_init(|| {
        [ONE_STEP, STEPS, RULES].map(|text| {
            let policy =
                policy::WholePolicy::parse("core_rig.toml", text).unwrap_or_else(|fault| panic!("the rig's policy: {fault}"));
            policy.encode(1)
        })
    })
}

/// Number of policies.
pub const POLICIES: u64 = 3;

/// One of the policies, as the operator activates it.
pub fn policy(number: usize) -> Admin<'static> {
    Admin::Policy { hash: [MARK + number as u8; 32], plan: &plans()[number] }
}

/// What stands for the first policy's hash; the population's own has another.
const MARK: u8 = 16;

/// Whether the lanes of the policy with this hash are known from what was asked for.
pub const fn has_one_step(hash: &[u8; 32]) -> bool {
    hash[0] == MARK
}

/// How often a message to a customer may reach his provider.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Promise {
    AtMostOnce,
    AtLeastOnce,
}

/// A tenant and its people.
#[derive(Clone, Copy, Debug)]
pub struct Floor {
    pub people: RigConfig,
    pub limits: Limits,
    pub policy: usize,
    pub promise: Promise,
}

/// What a seed means.
#[derive(Clone, Debug)]
pub struct Setting {
    pub seed: u64,
    pub floors: Vec<Floor>,
    /// Entries after which faults end.
    pub healed_at: u64,
    /// Whether decisions about some conversations panic.
    pub is_poisonous: bool,
    /// Nodes that begin with the release before this one; a restart brings the new one.
    pub old: [bool; NODES],
}

impl Setting {
    pub fn of(seed: u64) -> Self {
        let mut dice = SplitMix64::new(seed ^ 0x5e77_1a6e);
        let tenants = 1 + dice.below(2) as u32 + u32::from(dice.chance(10));
        let floors: Vec<Floor> = (1..=tenants).map(|tenant| floor(seed, TenantId(tenant), &mut dice)).collect();
        let (healed_at, is_poisonous, is_mixed) = (140 + dice.below(120), dice.chance(15), dice.chance(30));
        let old = std::array::from_fn(|_| is_mixed && dice.chance(60));
        Self { seed, floors, healed_at, is_poisonous, old }
    }
}

fn floor(seed: u64, tenant: TenantId, dice: &mut SplitMix64) -> Floor {
    let people = RigConfig {
        seed: seed << 2 | u64::from(tenant.0),
        tenant,
        seats: 1 + dice.below(5) as u32,
        arrival_ms: 300 + dice.below(1_500),
        service_ms: 1_000 + dice.below(9_000),
        customers: 4 + dice.below(40),
        mischief: Mischief::Some,
    };
    // Now and then a table so small that it is full all the time.
    let mut size = |ample: u32, tight: u32| if dice.chance(12) { tight } else { ample };
    let limits = Limits {
        conversations: size(64, 8),
        tickets: size(64, 4),
        seats: 8,
        lanes: size(256, 48),
        classes: 64,
        engagements: size(64, 5),
        effects: size(64, 6),
        customers: size(64, 3),
        dedup_events: 1 << 12,
        pending_inputs: 512,
        fuel: size(2_048, 8),
    };
    let promise = if dice.chance(50) { Promise::AtMostOnce } else { Promise::AtLeastOnce };
    Floor { people, limits, policy: dice.below(POLICIES) as usize, promise }
}
