//! What the pages share with `tidegate forecast` and `tidegate staff`, so that both give the same figures.
//!
//! Nothing here touches a file, the terminal or the store.

mod book;
mod history;
mod input;
mod queue;
mod special_days;
mod staffing;
mod view;
mod volumes;
mod work;

pub use book::xlsx;
pub use history::{Counts, INVALID_SHARE_MAX, Queues, contact_series, interval_file, interval_series, keep_live, kind_of};
pub use input::Input;
pub use queue::{Forecasted, Judged, judged};
pub use special_days::{EVENT_COLUMNS, add_holidays, events_of, incident_note, irregular_days, level_notes};
pub use staffing::{calls_cannot_wait, channel_of, staff_intervals, staff_refusal};
pub use tidegate_plan::KEPT_DAYS;
pub use view::{Cell, Column, View};
pub use volumes::{Volumes, forecast_csv};
pub use work::{Description, Descriptions, agents_note, channel_name, describe_log, margin_notes, on_channel, pool_notes};

use tidegate_exchange::problem::Language;

/// Chooses between an English and a Chinese text.
trait Say {
    fn say(self, english: &'static str, chinese: &'static str) -> &'static str;
}

impl Say for Language {
    fn say(self, english: &'static str, chinese: &'static str) -> &'static str {
        if self == Self::Chinese { chinese } else { english }
    }
}
