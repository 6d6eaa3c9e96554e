//! Every contact has one owner and one exit, no seat more than its units, seniority stays (I1, I2, I3, I6, I10, I13).
//!
//! Source: DESIGN §13. The auditor that believes outputs only is the one under which `fuzz/tests/millions.rs` runs for ten million inputs.

use super::book::Book;
use super::{Invariant, Moment};
use tidegate_harness::audit::auditor::Auditor;
use tidegate_harness::audit::order::Order;
use tidegate_model::output::Output;

impl Invariant for Auditor {
    fn hear(&mut self, output: &Output, book: &Book) -> Result<(), String> {
        self.raised(book.version);
        self.hear(output)
    }

    fn rested(&mut self, _: &Book, waiting: u64) -> Result<(), String> {
        match self.open() as u64 {
            open if open == waiting => Ok(()),
            open => Err(format!("I5: {open} contacts never left, and {waiting} wait")),
        }
    }
}

/// I4: no later contact of a lane is offered while an earlier eligible one waits. Source: DESIGN §13; for a policy whose lanes a naive
/// list can know.
impl Invariant for Order {
    fn entry(&mut self, moment: &Moment<'_>) {
        self.input(&moment.entry.input);
    }

    fn hear(&mut self, output: &Output, _: &Book) -> Result<(), String> {
        self.hear(output)
    }
}
