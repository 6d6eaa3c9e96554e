//! Rows that add up the other queues, such as “All queues”. Taken for a queue, they would double the volume.

use crate::row::{IntervalRow, Measure};
use crate::table::names::{key, listed};
use crate::table::{Table, note};

const UNMISTAKABLE: &str = "allqueues allskills allsplits allgroups grandtotal summe gesamt gesamtsumme gesamtergebnis insgesamt \
    totalgeneral totalgénéral totalgeral 全部队列 所有队列 全部技能组 所有技能组";
/// These are as unmistakable after a group's name, as in “Sales Subtotal”.
const ENDINGS: &str = "subtotal subtotals subtotale subtotaal soustotal zwischensumme 小计 合计 总计 汇总 小計 合計 總計 総計";
/// A real queue may be called so, or end in “total”.
const POSSIBLE: &str = "all totals overall sum summary combined totale totaal summa suma alle 全部";

fn is_total(text: &str) -> bool {
    let name = key(text);
    listed(UNMISTAKABLE, &name) || ENDINGS.split(' ').any(|ending| name.ends_with(ending))
}

/// Leaves out the rows with an unmistakable name, if the first rows show other queues too.
pub(crate) fn leave_out(table: &mut Table<'_>, queue: usize) {
    if table.sample().any(|row| !is_total(row.found(queue))) {
        table.leave_out(queue, note!("the total of all queues", "所有队列的合计"), is_total);
    }
}

/// Finds the remaining totals by their arithmetic.
#[derive(Default)]
pub(crate) struct Totals {
    /// The last row's queue, and whether it is named like a total.
    last: (String, bool),
    /// The first queue that is, and the contacts of all such queues.
    named: Option<(String, f64)>,
    others: f64,
}

impl Totals {
    pub fn see(&mut self, row: &IntervalRow) {
        if self.last.0 != row.queue() {
            let name = key(row.queue());
            self.last = (row.queue().to_owned(), is_total(row.queue()) || listed(POSSIBLE, &name) || name.ends_with("total"));
        }
        let contacts = row.amount(Measure::Offered).or(row.amount(Measure::Handled)).map_or(0.0, |amount| amount.as_f64());
        if self.last.1 {
            self.named.get_or_insert_with(|| (row.queue().to_owned(), 0.0)).1 += contacts;
        } else {
            self.others += contacts;
        }
    }

    /// The queue that is named like a total and has as many contacts as all others, to within 1 %.
    pub fn found(&self) -> Option<&str> {
        let (name, contacts) = self.named.as_ref()?;
        ((contacts - self.others).abs() < 0.01 * self.others).then_some(name)
    }
}
