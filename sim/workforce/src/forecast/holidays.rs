//! The built-in holidays' names for people.

use crate::error::Language;
use tidegate_sim::forecast::holidays::DAY_OFF;

const NAMES: [(&str, &str, &str); 23] = [
    ("new-year", "New Year", "元旦"),
    ("spring-festival", "Spring Festival", "春节"),
    ("qingming", "Qingming", "清明节"),
    ("labour-day", "Labour Day", "劳动节"),
    ("dragon-boat", "Dragon Boat Festival", "端午节"),
    ("mid-autumn", "Mid-Autumn Festival", "中秋节"),
    ("national-day", "National Day", "国庆节"),
    ("martin-luther-king-day", "Martin Luther King Day", "马丁·路德·金纪念日"),
    ("presidents-day", "Presidents' Day", "总统日"),
    ("memorial-day", "Memorial Day", "阵亡将士纪念日"),
    ("juneteenth", "Juneteenth", "六月节"),
    ("independence-day", "Independence Day", "独立日"),
    ("labor-day", "Labor Day", "劳工节"),
    ("columbus-day", "Columbus Day", "哥伦布日"),
    ("veterans-day", "Veterans Day", "退伍军人节"),
    ("thanksgiving", "Thanksgiving", "感恩节"),
    ("christmas", "Christmas", "圣诞节"),
    ("boxing-day", "Boxing Day", "节礼日"),
    ("good-friday", "Good Friday", "耶稣受难日"),
    ("easter-monday", "Easter Monday", "复活节星期一"),
    ("bank-holiday", "Bank holiday", "银行假日"),
    ("working-day", "Working day", "调休工作日"),
    (DAY_OFF, "Day off", "休息日"),
];

fn names(language: Language) -> impl Iterator<Item = (&'static str, &'static str)> {
    NAMES.into_iter().map(move |(id, english, chinese)| (id, if language == Language::Chinese { chinese } else { english }))
}

/// A holiday's name. A planner's own event keeps theirs.
pub(super) fn event_name(event: &str, language: Language) -> String {
    let plain = event.trim_end_matches(" (day-off)").trim_end_matches("-weekend");
    names(language).find(|(id, _)| *id == plain).map_or(event, |(_, name)| name).to_owned()
}

/// A note about holidays with their names. It must hold no text of a planner's.
pub(super) fn with_names(note: String, language: Language) -> String {
    names(language).fold(note, |note, (id, name)| note.replace(id, name))
}
