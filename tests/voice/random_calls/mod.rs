//! Seeded calls on a virtual clock, in which any party answers, holds, consults, transfers, hangs up or vanishes at any moment.
//!
//! Nothing waits for an action's effect before the next. The call is judged by what the phones did and heard:
//!
//! - The customer is hung up on only when an agent who was alone with them has hung up, and then they always are.
//! - Once everybody behaves, a customer who is still there talks to an agent.
//! - The contact counts as served if they were talking at the end, and never if they heard no agent.

mod node;
mod party;

use super::{LOOPBACK, phones, prompt, site, story};
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, SUPERVISOR, until};
use node::{FRAME_MS, VirtualNode};
use party::Party;
use serde_json::{Value, json};
use std::ops::Range;

const TONES: [f32; 3] = [AGENT, COLLEAGUE, SUPERVISOR];
const STEP_MS: u64 = 100;
/// For the node to act on a hang-up.
const REACTION_MS: u64 = 2_000;
/// Audio may be on its way for this long.
const BRIEF_MS: u64 = 200;
const UNPLUGGED_MS: u64 = 45_000;
/// Three dead phones in a row, each with its SIP timeout.
const RECOVERY_MS: u64 = 150_000;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Answer,
    HangUp,
    PhoneHold,
    /// The phone forgets its call.
    Restart,
    /// It also answers nothing for a while.
    Unplug,
    Desk(&'static str),
    Consult,
    TransferToQueue,
    TransferToAgent,
}

const RINGING: &[(Action, u64)] = &[(Action::Answer, 20), (Action::HangUp, 1), (Action::Unplug, 1)];
const CUSTOMER: &[(Action, u64)] = &[(Action::HangUp, 2), (Action::PhoneHold, 2), (Action::Restart, 1)];
const TALKING: &[(Action, u64)] = &[
    (Action::HangUp, 4),
    (Action::Desk("hang_up"), 1),
    (Action::PhoneHold, 4),
    (Action::Restart, 2),
    (Action::Unplug, 1),
    (Action::Desk("hold"), 2),
    (Action::Desk("resume"), 2),
    (Action::Desk("merge"), 3),
    (Action::Desk("transfer"), 2),
    (Action::Desk("cancel_outside"), 1),
    (Action::Consult, 8),
    (Action::TransferToQueue, 1),
    (Action::TransferToAgent, 1),
];
const HOLDING: &[(Action, u64)] = &[(Action::PhoneHold, 2), (Action::Restart, 2), (Action::Consult, 1), (Action::HangUp, 1)];

struct Centre {
    node: VirtualNode,
    customer: Party,
    agents: [Party; 3],
}

/// One call, and what its parties know of it.
struct Call<'a> {
    centre: &'a mut Centre,
    random: u64,
    conversation: String,
    is_outgoing: bool,
    /// For a failure's message.
    actions: Vec<String>,
    acted_ms: u64,
    /// Which agents the customer has heard since those picked up, and whether they ever heard one.
    has_heard: [bool; 3],
    has_heard_any: bool,
    /// When an agent who was alone with the customer hung up last.
    may_end_ms: Option<u64>,
    /// The same if the call must end for it, with that agent.
    must_end: Option<(u64, usize)>,
    /// When a desk last asked for another agent, whose phone may not ring yet.
    invited_ms: Option<u64>,
    /// Whether the customer heard an agent at the last hang-up.
    was_talking: bool,
    /// The node cannot know at once what a party hears who has vanished, and need not send to one who holds.
    has_vanished: bool,
    has_customer_held: bool,
}

impl Centre {
    fn open(is_recorded: bool) -> Self {
        let customer = Party::new(CALLER);
        let agents = TONES.map(Party::new);
        let keys = format!("record = {is_recorded}\ndial = ['+1555*']\nsip.media_timeout_s = 10\nsip.drain_s = 0");
        let tables = format!("{LOOPBACK}server = '{}'\n{}", customer.uri(), phones(&agents.each_ref().map(Party::uri)));
        let site = site(&keys, &tables);
        prompt(&site, "prompts/en/consent", 1_300.0, 2_000);
        for name in ["hold", "position", "position-end"] {
            prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
        }
        Self { node: VirtualNode::start(site), customer, agents }
    }

    fn seat(&self, agent: usize) -> Value {
        self.node.get(&format!("seats/{}", agent + 1))
    }

    fn make_ready(&self, agent: usize) {
        let seat = self.seat(agent);
        if seat["presence"] != "ready" {
            assert!(["sign_in", "ready"].iter().all(|act| self.node.act(agent as u64 + 1, &json!({ "act": act }))));
        }
    }
}

impl<'a> Call<'a> {
    fn new(centre: &'a mut Centre, seed: u64) -> Self {
        Self {
            centre,
            random: seed,
            conversation: String::new(),
            is_outgoing: seed % 2 == 1,
            actions: Vec::new(),
            acted_ms: 0,
            has_heard: [false; 3],
            has_heard_any: false,
            may_end_ms: None,
            must_end: None,
            invited_ms: None,
            was_talking: false,
            has_vanished: false,
            has_customer_held: false,
        }
    }

    /// By SplitMix64.
    fn below(&mut self, end: u64) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ self.random >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ mixed >> 31) % end
    }

    fn pick(&mut self, weighted: &[(Action, u64)]) -> Action {
        let all: Vec<_> = weighted.iter().flat_map(|(action, weight)| std::iter::repeat_n(*action, *weight as usize)).collect();
        all[self.below(all.len() as u64) as usize]
    }

    fn now_ms(&self) -> u64 {
        self.centre.node.now_ms()
    }

    /// Audio from before the last action may still be arriving.
    fn is_talking(&self) -> bool {
        self.now_ms() > self.acted_ms + BRIEF_MS && TONES.iter().any(|hertz| self.centre.customer.hears(*hertz))
    }

    fn step(&mut self) -> Result<(), String> {
        self.centre.node.settle();
        for _ in 0..STEP_MS / FRAME_MS {
            let Centre { node, customer, agents } = &mut *self.centre;
            node.advance();
            agents.iter_mut().chain([&mut *customer]).for_each(|party| party.poll(node.now_ms()));
            for (at, has_heard) in self.has_heard.iter_mut().enumerate() {
                *has_heard = agents[at].is_in_call() && (*has_heard || customer.hears(TONES[at]));
                self.has_heard_any |= *has_heard;
            }
        }
        let now_ms = self.now_ms();
        if std::mem::take(&mut self.centre.customer.was_hung_up_on)
            && self.may_end_ms.is_none_or(|at_ms| now_ms > at_ms + REACTION_MS)
        {
            return Err("the customer was cut off".to_owned());
        }
        match self.must_end {
            Some((_, agent)) if !self.centre.customer.is_in_call() && self.centre.seat(agent)["presence"] != "ready" => {
                return Err("an agent who hung up is no longer ready".to_owned());
            }
            Some(_) if !self.centre.customer.is_in_call() => self.must_end = None,
            Some((at_ms, _)) if now_ms > at_ms + REACTION_MS => return Err("an agent's hang-up did not end the call".to_owned()),
            _ => {}
        }
        Ok(())
    }

    fn note_hang_up(&mut self, agent: usize) {
        let now_ms = self.now_ms();
        self.was_talking = self.is_talking();
        let others = || self.centre.agents.iter().enumerate().filter(|(at, _)| *at != agent).map(|(_, other)| other);
        if others().all(|other| other.dialog.is_none()) {
            self.may_end_ms = Some(now_ms);
            let has_invited = self.invited_ms.is_some_and(|at_ms| now_ms < at_ms + REACTION_MS);
            let is_plain = !self.has_vanished && !has_invited && self.centre.customer.is_in_call();
            self.must_end = (is_plain && (self.has_heard[agent] || self.is_outgoing)).then_some((now_ms, agent));
        } else if !self.centre.customer.is_in_call() {
            // The customer may pick up just as the call is cancelled.
            self.may_end_ms = Some(now_ms);
        }
    }

    /// Party 3 is the customer.
    fn take(&mut self, at: usize, action: Action) {
        let now_ms = self.now_ms();
        self.actions.push(format!("{now_ms} ms: party {at}: {action:?}"));
        let seat = at as u64 + 1;
        let other = ((seat + self.below(2)) % 3 + 1).to_string();
        match (self.centre.agents.get(at), action) {
            (Some(agent), Action::HangUp | Action::Desk("hang_up")) if agent.is_in_call() => self.note_hang_up(at),
            (None, Action::HangUp) => self.was_talking = self.is_talking(),
            (None, Action::PhoneHold) => self.has_customer_held = true,
            _ => {}
        }
        self.acted_ms = now_ms;
        let Centre { node, customer, agents } = &mut *self.centre;
        let party = agents.get_mut(at).unwrap_or(customer);
        let with_claim = |mut command: Value| {
            command["claim"] = node.get(&format!("seats/{seat}"))["claims"][0]["claim"].clone();
            node.act(seat, &command).then_some(now_ms)
        };
        let invited_ms = match action {
            Action::Consult => with_claim(json!({ "act": "invite", "seat": other, "role": "consult" })),
            Action::TransferToQueue => with_claim(json!({ "act": "transfer", "to": { "queue": "phone" } })),
            Action::TransferToAgent => with_claim(json!({ "act": "transfer", "to": { "seat": other } })),
            _ => None,
        };
        self.invited_ms = invited_ms.or(self.invited_ms);
        match action {
            Action::Answer => party.answer(),
            Action::HangUp => party.hang_up(),
            Action::PhoneHold => party.set_hold(!party.is_holding()),
            Action::Restart | Action::Unplug => {
                party.dialog = None;
                party.unplugged_until_ms = if action == Action::Unplug { now_ms + UNPLUGGED_MS } else { 0 };
                self.has_vanished = true;
            }
            Action::Desk(action) => {
                if !node.desk(seat, &format!("calls/{}", self.conversation), &json!({ "action": action })) && action == "hang_up" {
                    self.must_end = None;
                }
            }
            Action::Consult | Action::TransferToQueue | Action::TransferToAgent => {}
        }
    }

    fn begin(&mut self) -> Result<(), String> {
        (0..3).for_each(|agent| self.centre.make_ready(agent));
        if self.is_outgoing {
            let body = json!({ "id": self.now_ms().to_string(), "number": "+15550142" });
            assert!(self.centre.node.desk(1, "lines/hotline/calls", &body), "{}", self.centre.seat(0));
        } else {
            self.centre.customer.dial(self.centre.node.sip());
        }
        for _ in 0..REACTION_MS / STEP_MS {
            self.step()?;
            if let Some(conversation) = self.centre.node.call() {
                self.conversation = conversation;
                return Ok(());
            }
        }
        Err("the call did not begin".to_owned())
    }

    fn misbehave(&mut self) -> Result<(), String> {
        for _ in 0..30 + self.below(70) {
            let at = self.below(4) as usize;
            let party = self.centre.agents.get(at).unwrap_or(&self.centre.customer);
            let (choices, one_in) = match party {
                _ if party.is_ringing() => (RINGING, 1),
                _ if !party.is_in_call() => (&[][..], 1),
                _ if at == 3 => (CUSTOMER, 12),
                _ => (if party.is_holding() { HOLDING } else { TALKING }, 2),
            };
            if !choices.is_empty() && self.below(one_in) == 0 {
                let action = self.pick(choices);
                self.take(at, action);
            }
            self.step()?;
            if self.centre.node.call().is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Phones are answered, holds are ended, and agents without a customer hang up. Whoever has vanished does nothing about it.
    fn behave(&mut self) -> Result<(), String> {
        let began_ms = self.now_ms();
        while self.centre.node.call().is_some() {
            let waited_ms = self.now_ms() - began_ms;
            if waited_ms > RECOVERY_MS {
                return Err(
                    if self.centre.customer.is_in_call() { "the customer is stranded" } else { "the call never ends" }.to_owned()
                );
            }
            for at in 0..4 {
                let Centre { customer, agents, .. } = &*self.centre;
                let party = agents.get(at).unwrap_or(customer);
                let is_heard = agents.iter().zip(TONES).any(|(agent, hertz)| agent.hears(CALLER) && customer.hears(hertz));
                match party {
                    _ if party.is_ringing() => self.take(at, Action::Answer),
                    _ if party.is_holding() => self.take(at, Action::PhoneHold),
                    _ if at == 3 && is_heard => self.take(at, Action::HangUp),
                    _ if at == 3 => {}
                    _ if !party.is_in_call() && self.must_end.is_none() => self.centre.make_ready(at),
                    _ if !party.is_in_call() => {}
                    _ if customer.dialog.is_none() && waited_ms > REACTION_MS => self.take(at, Action::HangUp),
                    _ => self.take(at, Action::Desk("resume")),
                }
                self.step()?;
            }
            (0..6).try_for_each(|_| self.step())?;
        }
        self.step()
    }

    fn check_outcome(&mut self) -> Result<(), String> {
        let items = self.items();
        let is_served = items.iter().any(|item| item["exit"] == "served");
        if self.was_talking && !is_served && !self.has_vanished {
            return Err("a conversation does not count as served".to_owned());
        }
        if is_served && !self.has_heard_any && !self.has_vanished && !self.has_customer_held && !self.was_brief() {
            return Err("a customer who heard nobody counts as served".to_owned());
        }
        Ok(())
    }

    /// Whether the two were connected for too short a time to hear anything. The history is written on the real clock.
    fn was_brief(&self) -> bool {
        let path = format!("calls?conversation={}", self.conversation);
        let talk_ms = until("the call's record", || {
            self.centre.node.advance();
            self.centre.node.get(&path)["calls"][0]["talk_ms"].as_u64()
        });
        (1..=BRIEF_MS).contains(&talk_ms)
    }

    fn items(&self) -> Vec<Value> {
        self.centre.node.get(&format!("conversations/{}/messages?limit=200", self.conversation))["items"]
            .as_array()
            .cloned()
            .unwrap_or_default()
    }

    /// A call that nobody answered may leave its contact with an agent, or in the queue after a transfer.
    fn tidy_up(&mut self) -> Result<(), String> {
        for party in self.centre.agents.iter_mut().chain([&mut self.centre.customer]) {
            party.unplugged_until_ms = 0;
        }
        for _ in 0..10 {
            for at in 0..3 {
                if let Some(claim) = self.centre.seat(at)["claims"].get(0) {
                    self.centre.node.act(at as u64 + 1, &json!({ "act": "end", "claim": claim["claim"] }));
                }
                self.centre.make_ready(at);
            }
            (0..5).try_for_each(|_| self.step())?;
            if self.centre.node.call().is_none() && self.centre.node.get("contacts")["contacts"] == json!([]) {
                break;
            }
            self.behave()?;
        }
        let is_left = self.centre.agents.iter().chain([&self.centre.customer]).any(|party| party.dialog.is_some());
        if is_left { Err("a phone is left in a call that has ended".to_owned()) } else { Ok(()) }
    }

    fn run(mut self) -> Result<(), String> {
        let phases = [Self::begin, Self::misbehave, Self::behave, Self::tidy_up, Self::check_outcome];
        let result = phases.iter().try_for_each(|phase| phase(&mut self));
        self.actions.truncate(40);
        result.map_err(|fault| format!("{fault}\n{}\n{:?}", self.actions.join("\n"), story(&self.items())))
    }
}

fn run(is_recorded: bool, seeds: Range<u64>) {
    let mut centre = Centre::open(is_recorded);
    let mut faults = Vec::new();
    for seed in seeds {
        println!("seed {seed} begins at {} ms", centre.node.now_ms());
        if let Err(fault) = Call::new(&mut centre, seed).run() {
            println!("seed {seed}: {fault}\n");
            faults.push(seed);
            std::mem::replace(&mut centre, Centre::open(is_recorded)).node.stop();
        }
    }
    centre.node.stop();
    assert!(faults.is_empty(), "these seeds failed: {faults:?}");
}

#[test]
fn nobody_is_stranded_or_cut_off_without_recording() {
    run(false, 0..24);
}

#[test]
fn nobody_is_stranded_or_cut_off_with_recording() {
    run(true, 24..72);
}

mod nightly {
    #[test]
    fn many_calls_without_recording() {
        super::run(false, 100..500);
    }

    #[test]
    fn many_calls_with_recording() {
        super::run(true, 500..900);
    }
}
