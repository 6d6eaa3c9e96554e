//! Three centres whose days `calibrate` has to predict, each unlike the families that it fits in another way.
//!
//! - *two humps*: half of the callers need a minute, the others eight;
//! - *tides*: how busy it is drifts through the day (a log-normal factor that changes every ten minutes and remembers for two hours);
//! - *unequal agents*: some are twice as quick as others, and all are away for a while after a contact, now and then for minutes.
//!
//! The floor plays their days, from these parameters and nothing that was fitted, and every day is told as a record tells it: who
//! asked when, waited how long, was served by whom from when to when.

use crate::calibrate_kit::record::Record;
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{DayNumber, Names, Observed};
use tidegate_sim::floor::{IntervalOutcome, Setup};
use tidegate_sim::kernel::sample::{normal_quantile, pick, standard_exponential};
use tidegate_sim::kernel::{Mrg32k3a, Purpose, Streams};
use tidegate_sim::scenario::{Arrivals, Scenario, Span, parse};

/// A Monday.
const FIRST_DAY: i64 = 20_458;
/// The rota knows so many agents; each day other ones are on duty.
const KNOWN: usize = 24;
/// Callers are expected in ten-minute steps from eight to eight.
const OPENS_S: f64 = 8.0 * 3_600.0;
const STEP_S: f64 = 600.0;
const STEPS: usize = 72;

/// Who is there when, known to whoever plans: agents, from, hours.
const SHIFTS: [(u32, f64, f64); 3] = [(4, 8.0, 8.0), (3, 10.0, 8.0), (4, 12.5, 8.0)];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum World {
    TwoHumps,
    Tides,
    UnequalAgents,
}

impl World {
    pub const ALL: [Self; 3] = [Self::TwoHumps, Self::Tides, Self::UnequalAgents];

    pub fn name(self) -> &'static str {
        match self {
            Self::TwoHumps => "two humps",
            Self::Tides => "tides",
            Self::UnequalAgents => "unequal agents",
        }
    }

    /// Seconds of service of a usual agent, as a scenario writes them.
    fn handle(self) -> &'static str {
        match self {
            Self::TwoHumps => {
                "{ kind = \"mixture\", part = [{ share = 0.55, spread = { kind = \"gamma\", mean = \"55s\", cv = 0.35 } }, \
                 { share = 0.45, spread = { kind = \"gamma\", mean = \"470s\", cv = 0.3 } }] }"
            }
            Self::Tides => "{ kind = \"weibull\", shape = 1.4, scale = \"255s\" }",
            Self::UnequalAgents => "{ kind = \"weibull\", shape = 1.7, scale = \"240s\" }",
        }
    }

    fn patience(self) -> &'static str {
        match self {
            Self::TwoHumps => "{ kind = \"weibull\", shape = 0.7, scale = \"300s\" }",
            Self::Tides => "{ kind = \"gamma\", mean = \"240s\", cv = 0.6 }",
            Self::UnequalAgents => {
                "{ kind = \"mixture\", part = [{ share = 0.2, spread = { kind = \"exponential\", mean = \"25s\" } }, \
                 { share = 0.8, spread = { kind = \"weibull\", shape = 1.3, scale = \"420s\" } }] }"
            }
        }
    }

    fn hidden_idle(self) -> &'static str {
        match self {
            Self::UnequalAgents => {
                "hidden_idle = { kind = \"mixture\", part = [{ share = 0.9, spread = { kind = \"exponential\", mean = \"6s\" } }, \
                 { share = 0.1, spread = { kind = \"gamma\", mean = \"90s\", cv = 0.4 } }] }"
            }
            _ => "",
        }
    }

    /// How much longer an agent takes than a usual one.
    fn factor(self, agent: usize) -> f64 {
        match self {
            Self::UnequalAgents => [0.65, 0.8, 1.0, 1.4][agent % 4],
            _ => 1.0,
        }
    }

    /// Factors on a day's expected callers, a step each.
    fn busyness(self, stream: &mut Mrg32k3a) -> Vec<f64> {
        match self {
            Self::TwoHumps => vec![0.85 + 0.3 * stream.next_u01(); STEPS],
            Self::Tides => {
                let (spread, memory) = (0.22_f64, libm::exp(-STEP_S / 7_200.0));
                let mut score = normal_quantile(stream.next_u01());
                let mut next = || {
                    score = memory * score + (1.0 - memory * memory).sqrt() * normal_quantile(stream.next_u01());
                    libm::exp(spread * score - spread * spread / 2.0)
                };
                (0..STEPS).map(|_| next()).collect()
            }
            Self::UnequalAgents => vec![if stream.next_u01() < 0.15 { 1.2 } else { 0.965 }; STEPS],
        }
    }

    /// Callers expected in each step of a weekday: two humps, Mondays above Fridays.
    fn expected(self, weekday: usize) -> impl Fn(usize) -> f64 {
        let level = [1.12, 1.04, 1.0, 0.96, 0.88][weekday.min(4)];
        move |step| {
            let hour = (step as f64 + 0.5) * STEP_S / 3_600.0;
            let hump = |at: f64, width: f64| libm::exp(-(hour - at) * (hour - at) / (2.0 * width * width));
            level * (5.5 + 6.5 * hump(2.8, 1.3) + 6.0 * hump(7.2, 1.8))
        }
    }

    /// The roster as it is planned, one table `staffing` of a scenario.
    pub fn shifts() -> Vec<tidegate_sim::scenario::Shift> {
        let hours = |hours: f64| Span::from_seconds(hours * 3_600.0).expect("hours");
        let shift = |(agents, from, lasts): (u32, f64, f64)| tidegate_sim::scenario::Shift {
            from: hours(from),
            lasts: hours(lasts),
            agents,
            hand_over: Span::ZERO,
            pauses: Vec::new(),
        };
        SHIFTS.into_iter().map(shift).collect()
    }

    /// The centre without its callers and agents.
    fn template(self) -> (Scenario, String) {
        let policy = "name = \"plain\"\ndefault_queue = \"all\"\ndefault_class = \"all\"\nskills = [\"all\"]\n[[class]]\nname = \"all\"\n\
                      [[queue]]\nname = \"all\"\n  [[queue.step]]\n  name = \"own\"\n  requires = { all = 1 }\n";
        let (handle, patience, idle) = (self.handle(), self.patience(), self.hidden_idle());
        let text = format!(
            "name = \"{}\"\nlength = \"24h\"\ngrid = \"30min\"\nwithin = \"20s\"\npolicy_text = '''\n{policy}'''\n\
             [[demand]]\nname = \"all\"\narrivals = {{ rate = \"1/h\" }}\nhandle = {handle}\npatience = {patience}\n\
             [[group]]\nname = \"agent\"\nskills = {{ all = 1 }}\nstaffing = {{ agents = 1 }}\n{idle}\n",
            self.name()
        );
        (parse("world.toml", &text).unwrap_or_else(|errors| panic!("{errors}")), policy.to_owned())
    }

    /// Working days of one seed, from Monday on: what a record tells, and what each half hour was.
    pub fn days(self, seed: u64, count: usize, names: &mut Names) -> Vec<Day> {
        let class = names.class("all").expect("a class");
        let agents: Vec<_> = (0..KNOWN).map(|agent| names.agent(&format!("A{agent:02}")).expect("an agent")).collect();
        let (template, policy) = self.template();
        let plan = Self::shifts();
        let mut days = Vec::new();
        for (number, day) in (FIRST_DAY..).map(DayNumber).filter(|day| day.weekday() < 5).take(count).enumerate() {
            let streams = Streams::seeded(seed.wrapping_mul(1_000_003) + number as u64);
            let mut stream = streams.for_(Purpose::ContactKind, self as u64);
            let (busyness, expected) = (self.busyness(&mut stream), self.expected(day.weekday()));
            let mut scenario = template.clone();
            let mut moments = Vec::new();
            for (step, busy) in busyness.into_iter().enumerate() {
                let (rate, mut at) = (expected(step) * busy / STEP_S, 0.0);
                loop {
                    at += standard_exponential(stream.next_u01()) / rate;
                    if at >= STEP_S {
                        break;
                    }
                    moments.push(Span::from_seconds(OPENS_S + step as f64 * STEP_S + at).expect("a moment of the day"));
                }
            }
            scenario.demand[0].arrivals = Some(Arrivals { recorded: Some(moments), ..Arrivals::default() });
            // Who is on duty: drawn from all, each a group with a factor.
            let mut rota: Vec<usize> = (0..KNOWN).collect();
            (1..KNOWN).rev().for_each(|last| rota.swap(last, pick(stream.next_u01(), last + 1)));
            let group = scenario.group.remove(0);
            for shift in &plan {
                for _ in 0..shift.agents {
                    let agent = rota.pop().expect("more agents than places");
                    let mut one = group.clone();
                    one.name = format!("A{agent:02}");
                    one.staffing.agents = None;
                    one.staffing.shift = vec![tidegate_sim::scenario::Shift { agents: 1, ..shift.clone() }];
                    one.handle_factor = [("all".to_owned(), self.factor(agent))].into_iter().collect();
                    scenario.group.push(one);
                }
            }
            let on_duty: Vec<_> =
                scenario.group.iter().map(|group| agents[group.name[1..].parse::<usize>().expect("a number")]).collect();
            let setup = Setup::new(scenario, "world", "", "plain", &policy).unwrap_or_else(|error| panic!("{error}"));
            let mut record = Record::new(day.midnight(), class, on_duty);
            let row = setup.replicate_observed(seed, number as u64, &mut setup.tallies(), &mut |event| record.hears(event));
            days.push(Day { day, contacts: record.contacts, intervals: row.series });
        }
        days
    }
}

/// One day.
pub struct Day {
    pub day: DayNumber,
    pub contacts: Vec<Observed>,
    pub intervals: Vec<IntervalOutcome>,
}

impl Day {
    pub fn tell(&self, sink: &mut impl Sink) {
        self.contacts.iter().for_each(|contact| sink.take(*contact));
    }
}
