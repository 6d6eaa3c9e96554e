//! What the reports of well-known platforms do not say themselves, and the rows of any export that are no demand on the queues.

use crate::problem::Problem;
use crate::table::names::{key, listed};
use crate::table::{Name, Table, Unit, cell, note};

/// A platform's conventions. Its headers are among the common ones.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vendor {
    name: &'static str,
    /// Sets of headers; all of one set identify the platform.
    signs: &'static [&'static str],
    pub unit: Unit,
}

/// Both leave a count blank where it is 0.
const VENDORS: [Vendor; 2] = [
    Vendor {
        name: "Genesys Cloud",
        signs: &["intervalcomplete", "conversationid totalqueue", "conversationid totalhandle"],
        unit: Unit::MILLISECONDS,
    },
    Vendor { name: "Amazon Connect", signs: &["startinterval endinterval", "initiationtimestamp"], unit: Unit::SECONDS },
];

const DIRECTION: &str = "direction calldirection initiationmethod 方向 呼叫方向 通话方向";
/// These may hold topics instead.
const TYPE: &str = "calltype type 呼叫类型 通话类型";
const INBOUND: &str = "inbound incoming in inboundoutbound transfer queuetransfer callback queuecallback api disconnect \
                       webrtcapi 呼入 来电";
const NOT_INBOUND: &str = "outbound outgoing out internal externaloutbound monitor agentreply manual preview autodial \
                           3rdpartytransfer 3rdpartyconference 呼出 外呼 去电 内部 内线 内部通话";

impl Vendor {
    /// The platform that wrote the table, which is added to its format.
    pub fn recognise(table: &mut Table<'_>) -> Option<Self> {
        let has_all = |keys: &&str| keys.split(' ').all(|key| column(table, key).is_some());
        let vendor = VENDORS.into_iter().find(|vendor| vendor.signs.iter().any(has_all))?;
        table.recognised(&note!("{} export", "{} 导出文件", vendor.name));
        Some(vendor)
    }
}

/// Whether a column can be mapped under this name.
pub(crate) fn is_known(name: &Name) -> bool {
    name.key == "direction"
}

fn column(table: &Table<'_>, key: &str) -> Option<usize> {
    table.names().iter().position(|name| name.key == key)
}

/// Leaves out outbound and internal contacts, those that bypassed the queues, and intervals that were not over at the export.
pub(crate) fn leave_out_other_rows(table: &mut Table<'_>) {
    let is_word = |text: &str| [INBOUND, NOT_INBOUND].iter().any(|words| listed(words, &key(text)));
    let is_direction = |at: &usize| {
        let name = &table.names()[*at];
        let names_bound = || table.sample().any(|row| is_word(row.found(*at)) && key(row.found(*at)).ends_with("bound"));
        name.is_in(DIRECTION) || name.is_in(TYPE) && (table.mostly(*at, |row| is_word(row.found(*at))) || names_bound())
    };
    if let Some(at) = (0..table.names().len()).find(is_direction) {
        table.assign(at, "direction");
        table.close(at, Problem::Direction, is_word);
        table.leave_out(at, note!("outbound or internal", "呼出或内部通话"), |text| listed(NOT_INBOUND, &key(text)));
    }
    let not_queued = || note!("never in a queue", "未进入队列");
    if let Some(at) = column(table, "nonacd") {
        table.leave_out(at, not_queued(), |text| cell::flag(text) == Some(true));
    }
    if let Some(at) = column(table, "enqueuetimestamp") {
        table.leave_out(at, not_queued(), |text| text.is_empty() || cell::is_placeholder(text));
    }
    if let Some(at) = column(table, "intervalcomplete") {
        table.leave_out(at, note!("interval not complete", "时段尚未结束"), |text| cell::flag(text) == Some(false));
    }
}
