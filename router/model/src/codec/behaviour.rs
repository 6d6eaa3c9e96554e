//! The encoding of a behaviour's [`Step`]: its numbers, its timers behind their length, then its entries.

use super::{CodecError, Reader, Writer};
use crate::behaviour::{BehaviourId, Step, pack};

impl Writer<'_> {
    pub(super) fn step(&mut self, step: &Step<'_>) {
        self.u64(step.behaviour.0);
        self.u32(step.revision);
        self.u32(step.cursor);
        self.out.push(step.needs_newest.into());
        pack(self.out, step.timers);
        self.out.extend_from_slice(step.entries);
    }
}

impl<'a> Reader<'a> {
    pub(super) fn step(&mut self) -> Result<Step<'a>, CodecError> {
        let behaviour = BehaviourId(self.u64()?);
        let revision = self.u32()?;
        let cursor = self.u32()?;
        let needs_newest = self.one_of(&[false, true])?;
        let invalid = CodecError::Field { offset: self.at };
        let timer_bytes = self.u32()? as usize;
        let (timers, entries) = self.rest().split_at_checked(timer_bytes).ok_or(invalid)?;
        Some(Step { behaviour, revision, cursor, needs_newest, timers, entries }).filter(Step::is_valid).ok_or(invalid)
    }
}
