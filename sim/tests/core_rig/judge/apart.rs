//! The log as it stands in the end, read once more, one tenant at a time (I14, I17).
//!
//! Source: DESIGN §13. Filtered to one tenant, it gives that tenant the same state; and whatever somebody was told is done stands in it, with
//! the answer that he was given. What people were told is kept here as they heard it, and nothing else of the run is believed.

use crate::core_rig::log::Record;
use crate::core_rig::machines::Machines;
use std::collections::BTreeMap;
use tidegate_core::Tenant;
use tidegate_model::codec;
use tidegate_model::input::Input;
use tidegate_model::output::{Outcome, Output};
use tidegate_model::{Seq, TenantId};

/// What was told to whom: the id of the event or command, with its answer.
#[derive(Debug, Default)]
pub struct Told(BTreeMap<(TenantId, u128), Outcome>);

/// The id by which a request is known again.
pub fn key(input: &Input<'_>) -> Option<u128> {
    match input {
        Input::Inbound(inbound) => Some(inbound.event.0),
        Input::Seat(seat) => Some(seat.command.0),
        _ => None,
    }
}

impl Told {
    /// Somebody was told that this is done.
    pub fn hear(&mut self, tenant: TenantId, input: &Input<'_>, outcome: Outcome) {
        if let (Some(key), Outcome::Done { .. }) = (key(input), outcome) {
            self.0.insert((tenant, key), outcome);
        }
    }

    /// Reads the log again for one tenant, by machines that are new.
    pub fn stands_in(&self, log: &[Record], floor: usize, lived: &Tenant, mut machines: Machines) -> Result<(), String> {
        let (mut said, mut asked, mut done) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for record in log.iter().filter(|record| record.floor == floor) {
            let entry = codec::decode(&record.bytes).map_err(|error| error.to_string())?;
            asked.extend(key(&entry.input).map(|key| (entry.seq, key)));
            machines.handle(&entry, &mut said);
            for output in said.drain(..) {
                let Output::Reply { seq, outcome } = output else { continue };
                if let (Some(key), Outcome::Done { .. }) = (asked.get::<Seq>(&seq), outcome) {
                    // A seat keeps sixteen answers: an older command that comes again is a new one.
                    done.entry(*key).or_insert_with(Vec::new).push(outcome);
                }
            }
        }
        let id = lived.id();
        for ((_, key), outcome) in self.0.range((id, 0)..=(id, u128::MAX)) {
            if !done.get(key).is_some_and(|said| said.contains(outcome)) {
                return Err(format!("I14: {key:x} was answered {outcome:?}, and the log says {:?}", done.get(key)));
            }
        }
        match machines.tenants.get(&id) {
            Some(alone) if (alone.digests(), alone.full_digest()) == (lived.digests(), lived.full_digest()) => Ok(()),
            _ => Err(format!("I17: {id:?} alone is another one than beside its neighbours")),
        }
    }
}
