//! A behaviour's [`Step`] in the log: how far it has read its conversation, its timers and its inputs, all in one entry.
//!
//! The behaviour's code runs outside the tenant. The tenant only keeps this progress, so that any leader can go on from it.

use crate::codec;
use crate::input::{Inbound, InboundAct, Input};
use crate::output::Item;
use crate::task::TaskAction;
use crate::{TenantId, Timestamp};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Most timers that a behaviour has in one conversation.
pub const TIMERS_MAX: usize = 16;
/// The longest name of a timer.
pub const TIMER_NAME_BYTES_MAX: usize = 64;
/// Most inputs of one step.
pub const INPUTS_MAX: usize = 256;

/// When each timer is due, by its name.
pub type Timers = BTreeMap<String, Timestamp>;

/// The hash of a behaviour's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct BehaviourId(pub u64);

/// What a behaviour has done in a conversation. Its content is private to Tidegate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BehaviourStep<'a>(pub(crate) Step<'a>);

/// The content of a [`BehaviourStep`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step<'a> {
    /// Whose.
    pub behaviour: BehaviourId,
    /// How many steps came before it. Otherwise it is a conflict.
    pub revision: u32,
    /// The newest item that the behaviour has seen.
    pub cursor: u32,
    /// Whether it is a conflict if the conversation has a newer item, which might have cancelled the timer behind this step.
    pub needs_newest: bool,
    /// All timers from now on; see [`pack_timers`].
    pub timers: &'a [u8],
    /// Encoded entries; see [`pack`].
    pub entries: &'a [u8],
}

impl<'a> Step<'a> {
    /// The step that an input is.
    pub const fn of(input: &Input<'a>) -> Option<Self> {
        match input {
            Input::Inbound(Inbound { act: InboundAct::Step(BehaviourStep(step)), .. }) => Some(*step),
            _ => None,
        }
    }

    /// The step as a conversation's act.
    pub const fn act(self) -> InboundAct<'a> {
        InboundAct::Step(BehaviourStep(self))
    }

    /// Its timers.
    pub fn read_timers(&self) -> Timers {
        parts(self.timers).flatten().filter_map(timer).map(|(name, at)| (name.into(), at)).collect()
    }

    /// Its inputs, encoded.
    pub fn encoded_inputs(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        parts(self.entries).flatten()
    }

    /// Its inputs, in order.
    pub fn inputs(&self) -> impl Iterator<Item = Inbound<'a>> + use<'a> {
        self.encoded_inputs().filter_map(input)
    }

    /// Whether every part can be read and is within its limit.
    pub(crate) fn is_valid(&self) -> bool {
        parts(self.timers).enumerate().all(|(place, part)| place < TIMERS_MAX && part.and_then(timer).is_some())
            && parts(self.entries).enumerate().all(|(place, part)| place < INPUTS_MAX && part.and_then(input).is_some())
    }
}

/// Whether a behaviour may give this input. None of these begins a contact or speaks for a person.
pub const fn is_allowed(act: &InboundAct<'_>) -> bool {
    match act {
        InboundAct::Explain { .. } | InboundAct::Flag { .. } | InboundAct::Annotate { .. } | InboundAct::CallBack { .. } => true,
        InboundAct::Task(task) => {
            task.body.is_empty() && matches!(task.action, TaskAction::Update { .. } | TaskAction::Cancel { .. })
        }
        _ => false,
    }
}

/// The item that an input with a text makes, and that text. Readers find a text by its item, so no two in a step may be equal.
pub const fn text_of<'a>(act: &InboundAct<'a>) -> Option<(Item, &'a [u8])> {
    match *act {
        InboundAct::Explain { of, about, body } => Some((Item::Explained { of, about }, body)),
        InboundAct::Annotate { kind, body } => Some((Item::Annotated { kind }, body)),
        _ => None,
    }
}

/// Appends a part behind its length.
pub fn pack(out: &mut Vec<u8>, part: &[u8]) {
    out.extend_from_slice(&(part.len() as u32).to_le_bytes());
    out.extend_from_slice(part);
}

/// The bytes of [`Step::timers`].
pub fn pack_timers(timers: &Timers) -> Vec<u8> {
    let mut out = Vec::new();
    timers.iter().for_each(|(name, at)| pack(&mut out, &[&at.0.to_le_bytes(), name.as_bytes()].concat()));
    out
}

/// An input as [`Step::entries`] has it, before [`pack`].
pub fn encode_input(tenant: TenantId, inbound: Inbound<'_>) -> Vec<u8> {
    let mut entry = Vec::new();
    codec::encode(&mut entry, tenant, &Input::Inbound(inbound));
    entry
}

/// Reads what [`encode_input`] wrote.
pub fn input(entry: &[u8]) -> Option<Inbound<'_>> {
    // Checked first, so that steps within steps cannot exhaust the stack.
    match (!codec::is_step(entry)).then(|| codec::decode(entry))?.ok()?.input {
        Input::Inbound(inbound) if is_allowed(&inbound.act) => Some(inbound),
        _ => None,
    }
}

fn timer(part: &[u8]) -> Option<(&str, Timestamp)> {
    let (at, name) = part.split_first_chunk()?;
    let name = core::str::from_utf8(name).ok().filter(|name| name.len() <= TIMER_NAME_BYTES_MAX)?;
    Some((name, Timestamp(u64::from_le_bytes(*at))))
}

/// The packed parts; a last `None` if they are cut short.
fn parts(mut packed: &[u8]) -> impl Iterator<Item = Option<&[u8]>> {
    core::iter::from_fn(move || {
        let all = Some(core::mem::take(&mut packed)).filter(|all| !all.is_empty())?;
        let split = all.split_first_chunk().and_then(|(length, rest)| rest.split_at_checked(u32::from_le_bytes(*length) as usize));
        Some(split.map(|(part, rest)| {
            packed = rest;
            part
        }))
    })
}
