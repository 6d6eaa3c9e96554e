//! The cover costs what the cheapest of all covers costs, found by trying every one of them.

use crate::rostering::kit::{centre, cover, hours, need};
use proptest::prelude::*;
use tidegate_sim::scenario::{BreakRule, Cover, Scenario, ShiftRule, Shrinkage, ShrinkageCode};

const SLOTS: usize = 5;
const UNDER: f64 = 3.0;

/// A kind of shift in hours: (groups, earliest, latest, lasts, break window or none, most agents).
type Kind = (u8, usize, usize, usize, Option<(usize, usize)>, Option<u32>);

fn kind() -> impl Strategy<Value = Kind> {
    let shape = (1_usize..=4).prop_flat_map(|lasts| {
        let from = 0..=(SLOTS - lasts);
        (from.clone(), from, Just(lasts), prop::option::of((1..lasts.max(2), 1..lasts.max(2))))
    });
    (0_u8..3, shape, prop::option::weighted(0.2, 1_u32..3)).prop_map(|(groups, (a, b, lasts, window), most)| {
        // A break has work before and behind it.
        let window = window.filter(|_| lasts > 2).map(|(a, b)| (a.min(b).min(lasts - 2), a.max(b).min(lasts - 2)));
        (groups, a.min(b), a.max(b).min(a.min(b) + 1), lasts, window, most)
    })
}

/// One way to work: group, cost, kind, and the hours at work.
struct Way {
    group: usize,
    cost: f64,
    kind: usize,
    works: [bool; SLOTS],
}

fn ways(kinds: &[Kind], cost: [f64; 2]) -> Vec<Way> {
    let mut ways = Vec::new();
    for (kind, (groups, earliest, latest, lasts, window, _)) in kinds.iter().enumerate() {
        for group in (0..2).filter(|group| *groups == 2 || usize::from(*groups) == *group) {
            for from in *earliest..=*latest {
                let places: Vec<Option<usize>> = window.map_or(vec![None], |(a, b)| (a..=b).map(Some).collect());
                for place in places {
                    let works = std::array::from_fn(|slot| {
                        (from..from + lasts).contains(&slot) && place.is_none_or(|at| from + at != slot)
                    });
                    let paid = lasts - usize::from(place.is_some());
                    ways.push(Way { group, cost: cost[group] * paid as f64, kind, works });
                }
            }
        }
    }
    ways
}

/// Price of what is missing: agents who know both stand in for those who know one.
fn missing(there: &[[f64; SLOTS]; 2], needed: &[Vec<f64>; 2]) -> f64 {
    let slot = |slot: usize| {
        let (one, both) = (there[0][slot] - needed[0][slot], there[1][slot] - needed[1][slot]);
        (-both).max(0.0) + (-(one + both.max(0.0))).max(0.0)
    };
    (0..SLOTS).map(slot).sum()
}

/// Tries every number of agents for every way.
fn cheapest(ways: &[Way], most: &[Option<u32>], presence: f64, needed: &[Vec<f64>; 2], price: f64) -> f64 {
    struct Search<'a> {
        ways: &'a [Way],
        presence: f64,
        needed: &'a [Vec<f64>; 2],
        price: f64,
        best: f64,
    }
    fn go(search: &mut Search<'_>, way: usize, cost: f64, left: &mut [u32], there: &mut [[f64; SLOTS]; 2]) {
        if cost >= search.best {
            return;
        }
        let Some(Way { group, cost: each, kind, works }) = search.ways.get(way) else {
            search.best = search.best.min(cost + search.price * missing(there, search.needed));
            return;
        };
        let before = (there[*group], left[*kind]);
        let mut agents = 0;
        loop {
            go(search, way + 1, cost + f64::from(agents) * each, left, there);
            // Six agents are more than twice of what is needed at most.
            if left[*kind] == 0 || agents == 6 || cost + f64::from(agents) * each >= search.best {
                break;
            }
            agents += 1;
            left[*kind] -= 1;
            (0..SLOTS).filter(|slot| works[*slot]).for_each(|slot| there[*group][slot] += search.presence);
        }
        (there[*group], left[*kind]) = before;
    }
    let mut search = Search { ways, presence, needed, price, best: f64::INFINITY };
    let mut left: Vec<u32> = most.iter().map(|most| most.unwrap_or(100)).collect();
    go(&mut search, 0, 0.0, &mut left, &mut [[0.0; SLOTS]; 2]);
    search.best
}

fn ruled(scenario: &mut Scenario, kinds: &[Kind], dear: f64, absent: bool) {
    let plan = scenario.plan.as_mut().expect("a plan");
    plan.cost.insert("both".into(), dear);
    plan.cover = Cover { under: UNDER, over: 0.0 };
    let span = |n: usize| hours(n as f64);
    plan.shift = kinds
        .iter()
        .enumerate()
        .map(|(i, (groups, earliest, latest, lasts, window, most))| ShiftRule {
            name: format!("kind {i}"),
            group: [["one"], ["both"]].get(usize::from(*groups)).map_or(Vec::new(), |names| names.map(String::from).to_vec()),
            lasts: span(*lasts),
            earliest: span(*earliest),
            latest: Some(span(*latest)),
            every: None,
            agents_max: *most,
            pauses: window
                .iter()
                .map(|(a, b)| BreakRule { earliest: span(*a), latest: Some(span(*b)), lasts: span(1), paid: false })
                .collect(),
        })
        .collect();
    for group in &mut scenario.group {
        group.shrinkage =
            if absent { vec![Shrinkage { code: ShrinkageCode::Sickness, share: 0.2, spell: None }] } else { Vec::new() };
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1") { 3_000 } else { 60 }, ..ProptestConfig::default() })]

    #[test]
    fn no_cover_is_cheaper(
        kinds in prop::collection::vec(kind(), 1..3),
        halves in prop::collection::vec(prop::collection::vec(0_u8..5, SLOTS), 2),
        dear in 1_u8..3,
        absent in any::<bool>(),
    ) {
        let (mut scenario, policy) = centre("length = \"5h\"\ngrid = \"1h\"", "[plan]\n");
        let dear = f64::from(dear);
        ruled(&mut scenario, &kinds, dear, absent);
        scenario.check().unwrap_or_else(|errors| panic!("{errors}"));
        let needed: [Vec<f64>; 2] = std::array::from_fn(|g| halves[g].iter().map(|n| f64::from(*n) / 2.0).collect());
        let ways = ways(&kinds, [1.0, dear]);
        prop_assume!(ways.len() <= 6);
        let most: Vec<Option<u32>> = kinds.iter().map(|kind| kind.5).collect();
        let expected = cheapest(&ways, &most, if absent { 0.8 } else { 1.0 }, &needed, UNDER * dear.max(1.0));
        let found = cover(&scenario, &policy, &need(1.0, &[&needed[0], &needed[1]])).unwrap_or_else(|error| panic!("{error}"));
        prop_assert!((found.price - expected).abs() < 1e-4, "{} found, {expected} is cheapest: {found:?}", found.price);
        prop_assert!((found.price_at_least - expected).abs() < 1e-4, "bound {}", found.price_at_least);
        // The price is that of the shifts that are told.
        let short: f64 = found.price - found.cost;
        prop_assert!(short > -1e-4 && (short < 1e-4) == found.gaps.is_empty(), "{found:?}");
    }
}
