//! Seeded calls in which anybody holds, consults, hangs up or vanishes. After each step the customer must hear the right people.
//!
//! The calls run on the real clock, so a seed repeats the order of the steps but not their timing.

use super::phone::Phone;
use super::{Centre, carrier, phones, prompt, site};
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, until};
use serde_json::json;

const TONES: [f32; 2] = [AGENT, COLLEAGUE];
const STEPS_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
enum Step {
    DeskHold,
    PhoneHold,
    Consult,
    Merge,
    Transfer,
    ColleagueHangsUp,
    AgentHangsUp,
    /// The phone forgets its call, and falls silent.
    AgentRestarts,
    CustomerHangsUp,
}

#[derive(Clone, Copy, PartialEq)]
enum Colleague {
    Free,
    Consulted,
    Merged,
}

/// A call, and what it should be like.
struct Walk {
    centre: Centre,
    customer: Phone,
    agents: [Phone; 2],
    /// Who has the contact.
    owner: usize,
    colleague: Colleague,
    is_held: bool,
    is_held_by_phone: bool,
    is_over: bool,
}

impl Walk {
    /// An outgoing call is left during its announcement.
    fn begin(is_recorded: bool, is_outgoing: bool) -> Self {
        let mut customer = Phone::new(CALLER);
        let mut agents = TONES.map(Phone::new);
        let keys = format!("record = {is_recorded}\ndial = ['+1555*']\nsip.media_timeout_s = 10");
        let site = site(&keys, &(carrier(&customer) + &phones(&[agents[0].uri(), agents[1].uri()])));
        prompt(&site, "prompts/en/consent", 1_900.0, 2_000);
        let centre = Centre::of(site);
        centre.ready(1);
        if is_outgoing {
            assert_eq!(centre.desk(1, "lines/hotline/calls", &json!({ "id": "1", "number": "+15550142" })).status, 200);
            agents[0].answers();
            customer.answers();
            centre.told("answered");
        } else {
            customer = centre.call();
            agents[0].answers();
            customer.hears(&[AGENT]);
        }
        centre.ready(2);
        Self {
            centre,
            customer,
            agents,
            owner: 0,
            colleague: Colleague::Free,
            is_held: false,
            is_held_by_phone: false,
            is_over: false,
        }
    }

    fn choices(&self) -> Vec<Step> {
        let mut steps = vec![Step::PhoneHold, Step::AgentHangsUp, Step::CustomerHangsUp];
        steps.push(if self.is_held_by_phone { Step::AgentRestarts } else { Step::DeskHold });
        steps.extend(match self.colleague {
            Colleague::Free if self.is_held_by_phone => [Step::Consult, Step::AgentRestarts],
            Colleague::Free => [Step::Consult, Step::Consult],
            Colleague::Consulted if !self.is_held_by_phone => [Step::ColleagueHangsUp, Step::Merge],
            Colleague::Consulted | Colleague::Merged => [Step::ColleagueHangsUp, Step::Transfer],
        });
        steps
    }

    fn take(&mut self, step: Step) {
        let other = 1 - self.owner;
        let seat = self.owner as u64 + 1;
        let other_seat = other as u64 + 1;
        match step {
            Step::DeskHold => {
                self.is_held = !self.is_held;
                self.centre.control(seat, if self.is_held { "hold" } else { "resume" });
            }
            Step::PhoneHold => {
                self.is_held_by_phone = !self.is_held_by_phone;
                self.is_held = self.is_held_by_phone;
                self.agents[self.owner].invite("", if self.is_held { "sendonly" } else { "sendrecv" });
            }
            Step::Consult => {
                let claim = self.centre.first(seat, "claims")["claim"].take();
                self.centre
                    .act(seat, &json!({ "act": "invite", "claim": claim, "seat": other_seat.to_string(), "role": "consult" }));
                self.agents[other].answers();
                self.agents[other].hears(&[TONES[self.owner]]);
                self.centre.first(other_seat, "claims");
                self.colleague = Colleague::Consulted;
                self.is_held = true;
            }
            Step::Merge => {
                self.centre.control(seat, "merge");
                self.colleague = Colleague::Merged;
                self.is_held = false;
            }
            Step::Transfer => {
                self.centre.control(seat, "transfer");
                self.agents[self.owner].is_hung_up_on();
                self.passes_on();
            }
            Step::ColleagueHangsUp => {
                self.agents[other].hangs_up();
                self.is_free(other);
                self.colleague = Colleague::Free;
            }
            Step::AgentHangsUp if self.colleague == Colleague::Free => {
                self.agents[self.owner].hangs_up();
                self.customer.is_hung_up_on();
                self.ends("agent", true);
            }
            Step::AgentHangsUp => {
                self.agents[self.owner].hangs_up();
                self.passes_on();
            }
            Step::AgentRestarts => {
                self.agents[self.owner].forgets_its_call();
                if self.colleague == Colleague::Free {
                    self.agents[other].answers();
                }
                self.passes_on();
                self.centre.ready(seat);
            }
            Step::CustomerHangsUp => {
                self.customer.hears(&self.heard());
                self.customer.hangs_up();
                self.agents[self.owner].is_hung_up_on();
                self.ends("customer", !self.is_held);
            }
        }
        if !self.is_over {
            self.customer.hears(&self.heard());
        }
    }

    /// Whose tones the customer should hear.
    fn heard(&self) -> Vec<f32> {
        match self.colleague {
            _ if self.is_held => Vec::new(),
            Colleague::Merged => TONES.to_vec(),
            Colleague::Free | Colleague::Consulted => vec![TONES[self.owner]],
        }
    }

    fn is_free(&self, agent: usize) {
        self.agents[agent].audio.wire().to = None;
        until("a free agent", || (self.centre.seat(agent as u64 + 1)["claims"] == json!([])).then_some(()));
    }

    fn passes_on(&mut self) {
        self.is_free(self.owner);
        self.owner = 1 - self.owner;
        self.colleague = Colleague::Free;
        self.is_held = false;
        self.is_held_by_phone = false;
    }

    fn ends(&mut self, by: &str, is_served: bool) {
        let story = self.centre.told(&format!("ended {by}"));
        assert_eq!(story.iter().any(|line| line == "ended served"), is_served, "{story:?}");
        for seat in [1, 2] {
            assert_eq!(self.centre.seat(seat)["presence"], "ready");
        }
        self.is_over = true;
    }
}

fn walk(seed: u64) {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut walk = Walk::begin(seed & 1 == 1, seed & 2 == 2);
    for _ in 0..STEPS_MAX {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let choices = walk.choices();
        let step = choices[(state >> 33) as usize % choices.len()];
        println!("seed {seed}: {step:?}");
        walk.take(step);
        if walk.is_over {
            break;
        }
    }
}

mod nightly {
    #[test]
    fn nobody_is_stranded_or_cut_off_by_a_slip() {
        // A thread for each seed, so that one failure hides no other.
        let fails = |seed: &u64| std::thread::scope(|scope| scope.spawn(|| super::walk(*seed)).join().is_err());
        let failed: Vec<_> = std::thread::scope(|scope| {
            let workers =
                [0, 1, 2, 3, 4, 5].map(|first| scope.spawn(move || (first..24).step_by(6).filter(fails).collect::<Vec<_>>()));
            workers.into_iter().flat_map(|worker| worker.join().expect("a worker")).collect()
        });
        assert!(failed.is_empty(), "these seeds failed: {failed:?}");
    }
}
