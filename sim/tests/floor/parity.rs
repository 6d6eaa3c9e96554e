//! The floor's fast mode decides as the whole tenant does: contact by contact, seat by seat, millisecond by millisecond.
//!
//! The floor plays a scenario and tells what happens. What people did (asked, hung up, ended, wrapped up, came, went) is fed to a
//! [`Tenant`] under the same policy text; whom the tenant then offers to whom is its own decision and must be the one that the
//! floor's [`tidegate_core::Distributor`] made. The policies have relaxation steps, an overdue tier, head starts, unequal slopes,
//! levels and seats of several units. A changed rule on one side must be seen: the last test breaks one.

use tidegate_core::guard::Guard;
use tidegate_core::policy::WholePolicy;
use tidegate_core::{SEM_VERSION, Tenant, payload};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::campaign::{
    AttemptAct, AttemptKey, AttemptResult, AttemptStage, CampaignAct, CampaignId, CampaignView, Mode, Pacing, pack_serials,
};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Item, Output, SeatNotice};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{
    AccountId, ClaimId, ClassName, CommandId, ConversationId, CustomerId, EventId, Level, Millis, NodeId, OfferId, QueueName,
    ReasonName, SeatId, Seq, TenantId, Timestamp,
};
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::scenario::parse;

const POLICY: &str = r#"
name = "parity"
selection = "best-skilled"
idle_slope = 0.001
level_weight = "5s"
idle_close_after = "20d"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support", "english"]
[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "30s"
slope = 2.5
[[queue]]
name = "sales"
offer_timeout = "10min"
wrap_up = "10h"
overdue_after = "2min"
  [[queue.step]]
  name = "strict"
  requires = { sales = 5 }
  lasts = "10s"
  skip_if = "no-seat"
  [[queue.step]]
  name = "wide"
  requires = { sales = 1 }
[[queue]]
name = "support"
weight = "10s"
offer_timeout = "10min"
wrap_up = "10h"
overdue_after = "90s"
gives_up_after = "5min"
  [[queue.step]]
  name = "strict"
  requires = { support = 3 }
  lasts = "20s"
  [[queue.step]]
  name = "anyone"
"#;

const SCENARIO: &str = r#"
name = "parity"
length = "3h"
at_end = "stop"
[[demand]]
name = "sales"
arrivals = { rate = "12/min" }
handle = { kind = "log-normal", mean = "100s", cv = 1.0 }
patience = { kind = "exponential", mean = "150s" }
wrap_up = { kind = "exponential", mean = "8s" }
[[demand]]
name = "gold"
queue = "sales"
class = "gold"
arrivals = { rate = "3/min" }
handle = { kind = "gamma", mean = "90s", cv = 0.5 }
patience = { kind = "weibull", scale = "120s", shape = 0.8 }
[[demand]]
name = "support"
needs = { english = 2 }
arrivals = { rate = "4/min" }
handle = { kind = "exponential", mean = "150s" }
[[group]]
name = "seniors"
skills = { sales = 8, support = 5, english = 4 }
cost = "3s"
steps_away = { share = 0.4, back_after = { kind = "exponential", mean = "20s" } }
staffing = { grid = "30min", by_interval = [9, 12, 7, 10, 4, 9] }
[[group]]
name = "juniors"
skills = { sales = 2 }
units = 2
staffing = { shift = [{ from = "0s", lasts = "2h", agents = 5, break = [{ after = "40min", lasts = "10min", stagger = "20min" }] }, { from = "1h", lasts = "2h", agents = 4 }] }
[[group]]
name = "helpers"
skills = { english = 3 }
staffing = { agents = 3 }
"#;

/// Calls, chats and letters beside each other: some are parked for others.
const MIXED: &str = r#"
name = "mixed"
idle_close_after = "20d"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support", "english"]
[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "30s"
[[queue]]
name = "sales"
offer_timeout = "10min"
wrap_up = "10h"
interrupted_by = ["support"]
[[queue]]
name = "support"
offer_timeout = "10min"
wrap_up = "10h"
exclusive = true
  [[queue.step]]
  name = "strict"
  requires = { support = 3 }
  lasts = "20s"
  [[queue.step]]
  name = "anyone"
[[queue]]
name = "letters"
offer_timeout = "10min"
wrap_up = "10h"
interrupted_by = ["sales", "support"]
per_agent_max = 1
"#;

const LETTERS: &str = r#"
[[demand]]
name = "letters"
arrivals = { rate = "2/min" }
handle = { kind = "exponential", mean = "200s" }
wrap_up = { kind = "exponential", mean = "8s" }
"#;

fn setup() -> (Setup, WholePolicy) {
    setup_of(POLICY, SCENARIO)
}

fn setup_of(policy: &str, scenario: &str) -> (Setup, WholePolicy) {
    let policy = WholePolicy::parse("policy", policy).unwrap_or_else(|errors| panic!("{errors}"));
    let text = format!("policy = \"inside\"\n{scenario}");
    let scenario = parse("parity.toml", &text).unwrap_or_else(|errors| panic!("{errors}"));
    let setup = Setup::with_policy(scenario, "parity.toml", &text, policy.clone()).unwrap_or_else(|error| panic!("{error}"));
    (setup, policy)
}

struct Twin {
    tenant: Tenant,
    seq: u64,
    command: u64,
    /// The time of the latest event.
    now: u64,
    /// Calls that the tenant wanted and the simulator did not dial.
    undialled: u32,
    /// By contact of the floor: what the tenant decided, (agent, when, offer).
    met: std::collections::BTreeMap<u64, (u32, u64, OfferId)>,
    /// Decisions for a turn that already had one.
    repeated: usize,
    inner: std::collections::BTreeMap<u64, AccountId>,
    /// Contacts that got a peak plan's offer.
    offered: std::collections::BTreeSet<u64>,
    /// Where agents take time to accept: the offers so far by contact and agent, each with its time.
    out: Option<std::collections::BTreeMap<(u64, u32), (u64, OfferId)>>,
}

impl Twin {
    fn new(setup: &Setup, plan: &[u8]) -> Self {
        let tenant = Tenant::new(TenantId(1), Limits::SMALL, Guard::none());
        let mut twin = Self {
            tenant,
            seq: 0,
            command: 0,
            now: 0,
            undialled: 0,
            met: Default::default(),
            repeated: 0,
            inner: Default::default(),
            offered: Default::default(),
            out: setup.scenario().group.iter().all(|group| group.accept.is_some()).then(Default::default),
        };
        twin.put(0, Input::Admin(Admin::Version(SEM_VERSION)));
        // An account's number is the weight of its contacts.
        for weight in [1, 2] {
            let profile = payload::account(&AccountProfile { weight, ..AccountProfile::new("a", Delivery::View) });
            twin.put(0, Input::Admin(Admin::Account { account: AccountId(weight.into()), profile: &profile }));
        }
        twin.put(0, Input::Admin(Admin::Policy { hash: [7; 32], plan }));
        let mut agent = 0;
        for group in &setup.scenario().group {
            let shifts: u32 = group.staffing.shift.iter().map(|shift| shift.agents).sum();
            let most = group.staffing.by_interval.iter().flatten().copied().max().unwrap_or(0);
            let skills = group.skills.iter().map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) });
            let profile = AgentProfile {
                name: group.name.clone(),
                skills: skills.collect(),
                units: group.units,
                cost_ms: group.cost.whole_ms() as i64,
            };
            for _ in 0..shifts + most + group.staffing.agents.unwrap_or(0) {
                agent += 1;
                twin.put(0, Input::Admin(Admin::Agent { seat: SeatId(agent), profile: &payload::agent(&profile) }));
            }
        }
        for (id, campaign) in (1..).zip(&setup.scenario().campaigns) {
            let pacing = Pacing {
                mode: if campaign.mode == tidegate_sim::scenario::Mode::Predictive { Mode::Predictive } else { Mode::Progressive },
                is_running: true,
                queue: QueueName::of(&campaign.queue),
                abandon_cap_ppm: (campaign.abandon_cap * 1e6) as u32,
                ..Pacing::default()
            };
            twin.put(0, CampaignAct::Put(pacing).input(CampaignId(id)));
        }
        twin
    }

    fn campaigns(&self) -> Vec<CampaignView> {
        tidegate_core::tenant::campaigns(&self.tenant, Timestamp(self.now))
    }

    /// Settles a campaign's finished attempts and begins another. Returns whether the tenant allowed it.
    fn dial(&mut self, at: u64, contact: u64, campaign: usize) -> bool {
        let view = self.campaigns().remove(campaign);
        let finished = view.attempts.iter().filter(|attempt| attempt.stage == AttemptStage::Finished);
        let serials = &pack_serials(finished.map(|attempt| attempt.key.serial));
        self.put(at, CampaignAct::Settle { serials }.input(view.id));
        let key = AttemptKey { campaign: view.id, serial: view.serial, row: contact as u32, ..AttemptKey::default() };
        self.inner.insert(contact, AccountId(1));
        self.inbound(at, contact, AttemptAct::Begin { key, node: NodeId(1), reserves_agent: false }.with_data(b""));
        tidegate_core::tenant::attempt(&self.tenant, ConversationId(contact.into())).is_some()
    }

    fn put(&mut self, at: u64, input: Input<'_>) {
        self.seq += 1;
        self.tenant.handle(Timestamp(at), Seq(self.seq), input);
        let mut offers: Vec<(SeatId, OfferId, ConversationId)> = Vec::new();
        loop {
            while let Some(output) = self.tenant.poll_output() {
                if let Output::Seat { seat, notice: SeatNotice::Offered { offer, conversation, .. } } = output {
                    offers.push((seat, offer, conversation));
                } else if let Output::Seat { notice: SeatNotice::Assigned { claim, .. }, .. } = output {
                    // The tenant accepts a woken contact for its assignee.
                    if let Some(place) = offers.iter().position(|(_, offer, _)| offer.claim() == claim) {
                        let (seat, offer, conversation) = offers.remove(place);
                        self.met.insert(conversation.0 as u64, ((seat.0 - 1) as u32, at, offer));
                    }
                } else if let Output::Transcript { conversation, item: Item::PeakOffer { .. }, .. } = output {
                    self.offered.insert(conversation.0 as u64);
                }
            }
            let Some((seat, offer, conversation)) = offers.first().copied() else { return };
            offers.remove(0);
            if let Some(out) = &mut self.out {
                out.insert((conversation.0 as u64, (seat.0 - 1) as u32), (at, offer));
                continue;
            }
            let known = self.met.insert(conversation.0 as u64, ((seat.0 - 1) as u32, at, offer));
            self.repeated += usize::from(known.is_some());
            self.seq += 1;
            self.command += 1;
            let accept = SeatInput { seat, command: CommandId::NONE, act: SeatAct::Accept { offer } };
            self.tenant.handle(Timestamp(at), Seq(self.seq), Input::Seat(accept));
        }
    }

    fn inbound(&mut self, at: u64, contact: u64, act: InboundAct<'_>) {
        let inbound = Inbound {
            account: self.inner[&contact],
            conversation: ConversationId(u128::from(contact)),
            event: EventId::NONE,
            customer: CustomerId::NONE,
            known_n: 0,
            act,
        };
        self.put(at, Input::Inbound(inbound));
    }

    fn seat(&mut self, at: u64, agent: u32, act: SeatAct<'_>) {
        self.put(at, Input::Seat(SeatInput { seat: SeatId(u64::from(agent) + 1), command: CommandId::NONE, act }));
    }

    fn offer(&self, contact: u64, agent: u32) -> Option<(u64, OfferId)> {
        self.out.as_ref()?.get(&(contact, agent)).copied()
    }

    fn claim(&self, contact: u64) -> Option<ClaimId> {
        self.met.get(&contact).map(|met| met.2.claim())
    }

    /// Deadlines up to a moment, each at its own.
    fn until(&mut self, at: u64) {
        if at > self.now {
            self.undialled += self.campaigns().iter().map(|campaign| campaign.wanted).sum::<u32>();
            self.now = at;
        }
        while let Some(deadline) = self.tenant.next_deadline().filter(|deadline| deadline.0 <= at) {
            self.put(deadline.0, Input::Tick);
        }
    }
}

/// Differences between the floor's decisions and the tenant's, and how many decisions there were.
fn compare(setup: &Setup, policy: &WholePolicy) -> (usize, usize) {
    compare_under(setup, &policy.encode(policy.required_version()))
}

/// As [`compare`], with the tenant's policy encoded.
fn compare_under(setup: &Setup, plan: &[u8]) -> (usize, usize) {
    let mut happened = Vec::new();
    setup.replicate_observed(5, 0, &mut setup.tallies(), &mut |h| happened.push(h));
    let mut twin = Twin::new(setup, plan);
    let (mut differences, mut decisions) = (0, 0);
    let (mut preferred, mut offers) = (Vec::new(), 0);
    // The tenant's decisions and offers of turns that are over.
    let (mut earlier_met, mut earlier_offers) = (0, 0);
    for h in happened {
        match h {
            Happened::Asks { at_ms, contact, demand } => {
                twin.until(at_ms);
                let demand = &setup.scenario().demand[demand as usize];
                let mut request = ContactRequest {
                    queue: QueueName::of(demand.queue_name()),
                    class: demand.class.as_deref().map_or(ClassName::NONE, ClassName::of),
                    ..ContactRequest::default()
                };
                for (place, (skill, level)) in request.skills.iter_mut().zip(&demand.needs) {
                    *place = (tidegate_model::SkillName::of(skill), Level(*level));
                }
                twin.inner.insert(contact, AccountId(demand.weight.into()));
                let (with, packed) = (FirstOwner::Queue, PreferredAgents::pack(&std::mem::take(&mut preferred)));
                let create = TaskAction::Create { with, request, preferred: PreferredAgents::read(&packed).expect("a valid list") };
                let act =
                    if packed.is_empty() { InboundAct::Begin { with, request } } else { InboundAct::Task(Task::new(create, 0)) };
                twin.inbound(at_ms, contact, act);
            }
            Happened::Dials { at_ms, contact, campaign } => {
                twin.until(at_ms);
                differences += usize::from(!twin.dial(at_ms, contact, campaign as usize));
            }
            Happened::StopsRinging { at_ms, contact, by_person } => {
                twin.until(at_ms);
                if by_person {
                    twin.inbound(at_ms, contact, InboundAct::Call(Call::new(CallEvent::Started, NodeId(1), SeatId::NONE, b"")));
                }
                let act = if by_person { AttemptAct::Answered } else { AttemptAct::End(AttemptResult::NoAnswer) };
                twin.inbound(at_ms, contact, act.with_data(b""));
            }
            Happened::Prefers { agent, score, .. } => preferred.push((SeatId(u64::from(agent) + 1), score)),
            Happened::Offers { at_ms, contact, agent } => {
                twin.until(at_ms);
                offers += 1;
                differences += usize::from(twin.offer(contact, agent).is_none_or(|(at, _)| at != at_ms));
            }
            Happened::Meets { at_ms, contact, agent } => {
                twin.until(at_ms);
                decisions += 1;
                if let Some((_, offer)) = twin.offer(contact, agent) {
                    twin.met.insert(contact, (agent, at_ms, offer));
                    twin.seat(at_ms, agent, SeatAct::Accept { offer });
                }
                let same = twin.met.get(&contact).is_some_and(|met| (met.0, met.1) == (agent, at_ms));
                differences += usize::from(!same);
            }
            Happened::HangsUp { at_ms, contact } => {
                twin.until(at_ms);
                twin.inbound(at_ms, contact, InboundAct::Leave);
            }
            Happened::Ends { at_ms, contact, agent } => {
                twin.until(at_ms);
                if let Some(claim) = twin.claim(contact) {
                    twin.seat(at_ms, agent, SeatAct::End { claim });
                }
            }
            Happened::Releases { at_ms, contact, agent } => {
                twin.until(at_ms);
                if let Some(claim) = twin.claim(contact) {
                    twin.seat(at_ms, agent, SeatAct::WrapUp { claim, code: ReasonName::NONE });
                }
            }
            Happened::SwitchesPlan { at_ms, period } => {
                twin.until(at_ms);
                let period = &setup.scenario().peak_periods[period as usize];
                let switch = Admin::PeakPlan { name: ReasonName::of(&period.name), lasts: Millis(period.lasts.whole_ms()) };
                twin.put(at_ms, Input::Admin(switch));
            }
            Happened::AcceptsOffer { at_ms, contact } => {
                differences += usize::from(!twin.offered.contains(&contact));
                twin.inbound(at_ms, contact, InboundAct::CallBack { after: Millis(0) });
            }
            Happened::Opens { at_ms, agent } => {
                twin.until(at_ms);
                twin.seat(at_ms, agent, SeatAct::SignIn);
                twin.seat(at_ms, agent, SeatAct::Ready);
            }
            Happened::Shuts { at_ms, agent } => {
                twin.until(at_ms);
                twin.seat(at_ms, agent, SeatAct::Pause { reason: ReasonName::NONE });
            }
            Happened::Snoozes { at_ms, contact, agent } => {
                twin.until(at_ms);
                if let Some(claim) = twin.claim(contact) {
                    twin.seat(at_ms, agent, SeatAct::Send { claim, body: b"answer" });
                    twin.seat(at_ms, agent, SeatAct::Snooze { claim, until: None });
                }
                earlier_met += usize::from(twin.met.remove(&contact).is_some());
                if let Some(out) = &mut twin.out {
                    earlier_offers += out.range((contact, 0)..=(contact, u32::MAX)).count();
                    out.retain(|(other, _), _| *other != contact);
                }
            }
            Happened::Wakes { at_ms, contact } => {
                twin.until(at_ms);
                twin.inbound(at_ms, contact, InboundAct::Message { body: b"question" });
            }
            Happened::SignsOut { at_ms, agent } => {
                twin.until(at_ms);
                twin.seat(at_ms, agent, SeatAct::SignOut);
            }
            _ => {}
        }
    }
    differences += twin.undialled as usize + twin.repeated + (earlier_met + twin.met.len()).abs_diff(decisions);
    differences += twin.out.map_or(0, |out| (earlier_offers + out.len()).abs_diff(offers));
    (differences, decisions)
}

#[test]
fn every_decision_is_the_tenants() {
    let (setup, policy) = setup();
    let (differences, decisions) = compare(&setup, &policy);
    assert!(decisions > 2_000, "only {decisions} decisions were compared");
    assert_eq!(differences, 0, "of {decisions} decisions");
}

/// Without agents who step away, the simulator assigns contacts directly.
#[test]
fn direct_assignments_are_the_tenants() {
    let plain = SCENARIO.replace("steps_away =", "#").replace("\"3h\"", "\"1h\"");
    let heavy = plain.replace("class = \"gold\"", "class = \"gold\"\nweight = 2");
    for scenario in [plain, heavy] {
        let (setup, policy) = setup_of(POLICY, &scenario);
        let (differences, decisions) = compare(&setup, &policy);
        assert!(decisions > 500, "only {decisions} decisions were compared");
        assert_eq!(differences, 0, "of {decisions} decisions");
    }
}

#[test]
fn contacts_are_parked_alike() {
    let (setup, policy) = setup_of(MIXED, &format!("{SCENARIO}{LETTERS}"));
    let (differences, decisions) = compare(&setup, &policy);
    assert!(decisions > 2_000, "only {decisions} decisions were compared");
    assert_eq!(differences, 0, "of {decisions} decisions");
    // Letters stand still while others are served: the same ones last longer than where nothing is parked.
    let handled = |policy: &str| {
        let (setup, _) = setup_of(policy, &format!("{SCENARIO}{LETTERS}"));
        let letters = setup.replicate(5, 0, false, &mut setup.tallies()).demands[3];
        letters.handled_ms / letters.counts.served.max(1)
    };
    let (parked, plain) = (handled(MIXED), handled(&MIXED.replace("interrupted_by", "#")));
    assert!(parked > plain * 11 / 10, "letters take {parked} ms, and {plain} ms undisturbed");
}

#[test]
fn a_backlog_with_deadlines_in_opening_hours_is_worked_off_alike() {
    let hours = "hours = \"office\"\nclosed = \"wait\"\nweight = \"-1d\"\noverdue_after = \"15min\"\n\
                 [[hours]]\nname = \"office\"\nzone = \"UTC\"\nopen = { mon-sun = \"01:00-01:30, 02:00-24:00\" }\n";
    let text = format!("deadlines_in_opening_hours = true\n{MIXED}{hours}");
    let scenario = format!("{}{LETTERS}", SCENARIO.replace("\"12/min\"", "\"20/min\""));
    let (plain, _) = setup_of(&format!("{MIXED}{hours}"), &scenario);
    let (setup, policy) = setup_of(&text, &scenario);
    let (differences, decisions) = compare(&setup, &policy);
    assert!(decisions > 2_000 && differences == 0, "{differences} of {decisions} decisions differ");
    let decided = |setup: &Setup| {
        let mut met = Vec::new();
        setup.replicate_observed(5, 0, &mut setup.tallies(), &mut |h| {
            met.extend(matches!(h, Happened::Meets { .. }).then(|| format!("{h:?}")))
        });
        met
    };
    assert!(decided(&setup) != decided(&plain), "the option changed no decision");
}

#[test]
fn capacity_is_held_alike() {
    let busy = SCENARIO.replace("\"12/min\"", "\"16/min\"").replace("\"3h\"", "\"1h\"");
    let heavy = (POLICY.replace("\"2min\"", "\"20s\""), busy.replace("class = \"gold\"", "class = \"gold\"\nweight = 2"));
    let exclusive = MIXED
        .replace("interrupted_by = [\"support\"]", "")
        .replace("exclusive = true", "exclusive = true\noverdue_after = \"30s\"");
    for (policy, scenario) in [heavy, (exclusive, busy)] {
        let (setup, policy) = setup_of(&policy, &scenario);
        let (differences, decisions) = compare(&setup, &policy);
        assert!(decisions > 500, "only {decisions} decisions were compared");
        assert_eq!(differences, 0, "of {decisions} decisions under {}", policy.name);
    }
}

#[test]
fn peak_plans_divert_and_offer_alike() {
    let plans = r#"
[[queue]]
name = "spare"
offer_timeout = "10min"
wrap_up = "10h"
overdue_after = "1s"
weight = "1h"
step = [{ name = "reserve", requires = { reserve = 1 } }]
[[peak_plan]]
name = "rush"
rule = [
  { queue = "sales", wait_over = "30s", action = "overflow", to = "spare" },
  { queue = "sales", wait_over = "20s", action = "callback" },
  { queue = "support", wait_over = "40s", action = "message" },
]
"#;
    let policy = format!("{POLICY}{plans}").replace("\"english\"]", "\"english\", \"reserve\"]");
    let busy = SCENARIO.replace("\"12/min\"", "\"16/min\"").replace("\"3h\"", "\"90min\"").replace(", 10, 4, 9]", "]");
    let busy = busy
        .replace("{ from = \"1h\", lasts = \"2h\"", "{ from = \"1h\", lasts = \"30min\"")
        .replace("lasts = \"2h\"", "lasts = \"90min\"");
    let reserve = "[[group]]\nname = 'reserve'\nskills = { reserve = 1 }\nstaffing = { agents = 3 }\n";
    let text = format!("{busy}{reserve}[[peak_plan]]\nname = \"rush\"\nfrom = \"10min\"\nlasts = \"1h\"\n");
    let setup = super::kit::setup(&text, &policy);
    let (differences, decisions) = compare(&setup, setup.policy());
    assert!(decisions > 1_000 && differences == 0, "{differences} of {decisions} decisions differ");

    // The reserve is the last three agents, and gets sales contacts only from the plan.
    let (mut sales, mut diverted, mut accepted) = (std::collections::BTreeMap::new(), Vec::new(), Vec::new());
    setup.replicate_observed(5, 0, &mut setup.tallies(), &mut |h| match h {
        Happened::Asks { at_ms, contact, demand: 0 } => _ = sales.insert(contact, at_ms),
        Happened::Meets { contact, agent: 24.., .. } => diverted.extend(sales.get(&contact).copied()),
        Happened::AcceptsOffer { at_ms, .. } => accepted.push(at_ms),
        _ => {}
    });
    for times in [diverted, accepted] {
        assert!(times.len() > 10 && times.iter().all(|at| (600_000..4_200_000).contains(at)), "{times:?}");
    }
}

/// Customers come every 5 s and take multiples of it, so that steps end just as agents become free or begin their shifts.
#[test]
fn a_deadline_and_a_freed_agent_in_one_millisecond_are_ordered_alike() {
    let times = (0..400).filter(|i| i % 7 != 3).map(|i| format!("'{}s'", i * 5)).collect::<Vec<_>>().join(", ");
    let scenario = format!(
        "name = 'ties'\nlength = '40min'\nat_end = 'stop'\n\
         [[demand]]\nname = 'sales'\narrivals = {{ recorded = [{times}] }}\nhandle = {{ kind = 'constant', value = '30s' }}\n\
         [[group]]\nname = 'seniors'\nskills = {{ sales = 8 }}\nstaffing = {{ grid = '5min', by_interval = [2, 3, 2, 4, 2, 3, 2, 4] }}\n\
         [[group]]\nname = 'juniors'\nskills = {{ sales = 2 }}\nstaffing = {{ agents = 5 }}\n"
    );
    let (setup, policy) = setup_of(POLICY, &scenario);
    let (differences, decisions) = compare(&setup, &policy);
    assert!(decisions > 300 && differences == 0, "{differences} of {decisions} decisions differ");
}

#[test]
fn another_rule_would_be_seen() {
    let (setup, policy) = setup();
    let mut other = policy;
    other.classes[1].head_start = Millis(29_000);
    let (differences, decisions) = compare(&setup, &other);
    assert!(differences > 0, "a head start of 29 s instead of 30 s changed none of {decisions} decisions");
}

/// Each setting that [`ROUTING_SETTINGS`] names is on a line of its own.
const ROUTING: &str = r#"
name = "routing"
idle_close_after = "20d"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support", "english"]
class = [{ name = "regular" }, { name = "gold", head_start = "30s" }]
[[queue]]
name = "sales"
offer_timeout = "10min"
wrap_up = "10h"
overdue_after = "1min"
selection = "round-robin"
offer_to = 3
overflow = "support"
overflow_wait_over = "25s"
  [[queue.step]]
  name = "own"
  preferred_score = 50
  lasts = "15s"
  [[queue.step]]
  name = "juniors"
  who = "sales and not support"
  skip_if = "no-free-agent"
  lasts = "10s"
  [[queue.step]]
  name = "seniors"
  who = "sales >= 5"
[[queue]]
name = "support"
offer_timeout = "10min"
wrap_up = "10h"
  [[queue.step]]
  name = "helpers"
  who = "not sales"
  skip_if = "no-ready-agent"
  lasts = "40s"
  [[queue.step]]
  name = "others"
  who = "sales"
  relax = { english = 0 }
"#;

const ROUTING_SETTINGS: [&str; 7] =
    ["selection", "offer_to", "overflow_wait_over", "preferred_score", "skip_if = \"no-free", "skip_if = \"no-ready", "relax"];

fn routing_scenario() -> String {
    let preferred = "[{ group = 'seniors', score = 90 }, { group = 'seniors', score = 60 }, { group = 'juniors', score = 20 }]";
    format!("{SCENARIO}[[channel]]\nname = 'accounts'\npreferred_agents = {preferred}\n")
        .replace("class = \"gold\"", "class = 'gold'\nchannel = 'accounts'")
        .replace("12/min", "8/min")
        .replace("{ agents = 3 }", "{ grid = '30min', by_interval = [3, 0, 4, 0, 0, 2] }")
        .replace("[[group]]", "[[group]]\naccept = { kind = 'exponential', mean = '4s' }")
}

#[test]
fn routing_settings_decide_alike_and_each_one_matters() {
    let scenario = routing_scenario();
    let parking = ROUTING.replace("offer_to = 3", "offer_to = 3\ninterrupted_by = ['support']");
    let at_once = (ROUTING.replace("offer_to", "#"), scenario.replace("accept =", "#"));
    for (case, (policy, scenario)) in [at_once, (ROUTING.into(), scenario.clone()), (parking, scenario.clone())].iter().enumerate()
    {
        let (setup, policy) = setup_of(policy, scenario);
        let (differences, decisions) = compare(&setup, &policy);
        assert!(decisions > 1_500 && differences == 0, "case {case}: {differences} of {decisions} decisions differ");
    }
    let digest = |policy: &str| {
        let setup = setup_of(policy, &scenario).0;
        setup.replicate(5, 0, false, &mut setup.tallies()).digest
    };
    let all = digest(ROUTING);
    for setting in ROUTING_SETTINGS {
        assert_ne!(digest(&ROUTING.replace(setting, "#")), all, "{setting} changed nothing");
    }
}

/// A busy hour and a half in which every conversation has several turns, and every queue is asynchronous.
fn with_turns(policy: &str, scenario: &str) -> Setup {
    let policy = policy.replace("[[queue]]", "[[queue]]\nasync = true\nassignee_wait = '70s'");
    let turns = "[[demand]]\nturns = 2.5\nreply_after = { kind = 'exponential', mean = '3min' }";
    let scenario = scenario.replace("[[demand]]", turns).replace("12/min", "5/min").replace("8/min", "4/min");
    let scenario = scenario.replace("4/min", "2/min").replace("3/min", "2/min").replace("\"3h\"", "'90min'");
    // Agents sign out and in again within the wait for them.
    let staffing = [9, 5, 12, 7, 10, 4, 9, 12, 11].repeat(10);
    let scenario =
        scenario.replace("\"30min\", by_interval = [9, 12, 7, 10, 4, 9]", &format!("'1min', by_interval = {staffing:?}"));
    super::kit::setup(&scenario, &policy)
}

#[test]
fn later_turns_wait_for_their_assignee_alike() {
    let heavy = SCENARIO.replace("class = \"gold\"", "class = 'gold'\nweight = 2");
    let cases = [
        ("steps", with_turns(POLICY, SCENARIO)),
        ("parking", with_turns(MIXED, &format!("{SCENARIO}{LETTERS}"))),
        ("held capacity", with_turns(&POLICY.replace("\"2min\"", "'20s'"), &heavy)),
        ("routing", with_turns(&ROUTING.replace("offer_to", "#"), &routing_scenario().replace("accept =", "#"))),
        ("offers", with_turns(ROUTING, &routing_scenario())),
    ];
    let found = cases.map(|(case, setup)| {
        let (mut assignees, mut by_assignee, mut by_another) = (std::collections::BTreeMap::new(), 0, 0);
        setup.replicate_observed(5, 0, &mut setup.tallies(), &mut |h| match h {
            Happened::Snoozes { contact, agent, .. } => _ = assignees.insert(contact, agent),
            Happened::Meets { contact, agent, .. } if assignees.get(&contact) == Some(&agent) => by_assignee += 1,
            Happened::Meets { contact, .. } if assignees.contains_key(&contact) => by_another += 1,
            _ => {}
        });
        assert!(by_assignee > 100 && by_another > 50, "{case}: {by_assignee} turns for their assignee, {by_another} for another");
        (case, compare_under(&setup, &setup.policy().encode(SEM_VERSION)))
    });
    assert!(found.iter().all(|(_, (differences, _))| *differences == 0), "differences and decisions: {found:?}");
}

#[test]
fn another_wait_for_the_assignee_would_be_seen() {
    let setup = with_turns(POLICY, SCENARIO);
    let mut other = setup.policy().clone();
    let sales = other.queue_mut("sales").and_then(|queue| queue.asynchronous.as_mut()).expect("an asynchronous queue");
    sales.assignee_wait = Some(Millis(69_000));
    let (differences, decisions) = compare_under(&setup, &other.encode(SEM_VERSION));
    assert!(differences > 0, "a wait of 69 s instead of 70 s changed none of {decisions} decisions");
}

#[test]
fn a_scenario_keeps_and_checks_its_preferred_agents() {
    let scenario = setup_of(ROUTING, &routing_scenario()).0.scenario().clone();
    let written = scenario.to_toml().expect("a scenario");
    assert_eq!(parse("again.toml", &written).as_ref(), Ok(&scenario));
    assert!(scenario.channel[0].preferred_agents.len() == 3 && !scenario.has_trunks());
    for (good, bad) in [("score = 90", "score = 101"), ("group = \"juniors", "group = \"junors"), ("channel = \"", "#")] {
        let faults = parse("bad.toml", &written.replace(good, bad)).expect_err(bad);
        assert!(faults.to_string().contains("preferred_agents"), "{faults}");
    }
}

/// Two campaigns that share agents with each other and with inbound contacts.
const CAMPAIGNS: &str = r#"
[[group]]
name = "callers"
skills = { sales = 6, support = 3 }
units = 2
staffing = { agents = 30 }
[[campaign]]
name = "offers"
queue = "sales"
mode = "predictive"
abandon_cap = 0.1
answers = 0.3
busy = 0.1
answers_profile = { grid = "40min", factors = [1, 2] }
talk = { kind = "log-normal", mean = "60s", cv = 0.8 }
wrap_up = { kind = "exponential", mean = "8s" }
[[campaign]]
name = "surveys"
queue = "support"
answers = 0.4
talk = { kind = "exponential", mean = "40s" }
"#;

#[test]
fn every_dialling_decision_is_the_tenants() {
    for policy in [POLICY, MIXED] {
        let policy = policy.replace("name = \"sales\"", "name = \"sales\"\noutbound_reserve = 2");
        let setup = crate::floor::kit::setup(&(SCENARIO.replace("\"3h\"", "\"70min\"") + CAMPAIGNS), &policy);
        let outcomes = setup.replicate(5, 0, false, &mut setup.tallies()).campaigns;
        assert!(outcomes[0].abandoned > 0 && outcomes.iter().all(|outcome| outcome.attempts > 200), "{outcomes:?}");
        let mut policy = setup.policy().clone();
        assert_eq!(compare_under(&setup, &policy.encode(SEM_VERSION)).0, 0);
        policy.queue_mut("sales").expect("a queue").outbound_reserve = 1;
        assert!(compare_under(&setup, &policy.encode(SEM_VERSION)).0 > 0, "another reserve went unnoticed");
    }
}
