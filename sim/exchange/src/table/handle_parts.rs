//! Hold time and after-call work: parts of the handle time that call logs and interval files head alike.

use super::{Table, note};

pub(crate) const HOLD: &str = "hold holdtime holdduration totalhold 保持时长";
pub(crate) const WRAP: &str = "wrap wraptime wrapduration wrapup wrapuptime wrapupduration acw acwtime acwduration totalacw aftercallwork \
    aftercallworktime aftercallworkduration aftercontactworkduration 话后处理时长 后处理时长 整理时长";

/// What any header of after-call work contains.
const WRAP_STEMS: [&str; 7] = ["wrap", "acw", "aftercall", "aftercontact", "话后", "后处理", "整理"];

impl Table<'_> {
    pub(crate) fn has_durations(&self, column: usize) -> bool {
        self.mostly(column, |row| row.duration(column, 1.0, false).is_ok())
    }

    /// Says that the handle time lacks after-call work, if a column that is not used seems to have it.
    pub(crate) fn name_unused_wrap_up(&mut self) {
        let is_unused = |at: &usize| {
            let key = &self.names()[*at].key;
            let has_times = self.has_durations(*at) || self.mostly(*at, |row| row.stamp(*at).is_ok());
            self.is_free(*at) && WRAP_STEMS.iter().any(|stem| key.contains(stem)) && !key.contains("code") && has_times
        };
        if let Some(name) = (0..self.names().len()).find(is_unused).map(|at| self.names()[at].text.clone()) {
            self.assume(note!(
                "the handle time does not include “{name}”, so staffing is too low if that is after-call work",
                "处理时长不含“{name}”；若该列是话后处理时间，算出的人数会偏少"
            ));
        }
    }
}
