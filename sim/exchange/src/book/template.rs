//! A new workbook for a planner: sheets with an example that runs as it is.
//!
//! The example's numbers are made up, chosen so that the day can be read: two queues, a morning peak, a group that answers both.
//! Dates are real dates and times real times, so that a spreadsheet program can count on with them.

use super::words::{self, Name};
use crate::problem::Language;
use rust_xlsxwriter::{Format, Worksheet, XlsxError};

/// 2026-11-11 as a spreadsheet counts days.
const DAY: f64 = 46_337.0;
/// Half hours of the example, from 08:00, with contacts of the two queues.
const OFFERED: [(u32, u32); 16] = [
    (48, 12),
    (66, 16),
    (84, 20),
    (96, 22),
    (102, 24),
    (96, 24),
    (84, 22),
    (72, 20),
    (66, 18),
    (70, 18),
    (78, 20),
    (84, 20),
    (80, 18),
    (68, 16),
    (52, 14),
    (40, 10),
];

/// What the first sheet says.
const LINES: [Name; 15] = [
    Name("Tidegate staffing workbook", "潮闸人力规划工作簿"),
    Name("", ""),
    Name(
        "Intervals: contacts offered to each queue, and the AHT (talk plus wrap-up), in seconds or as a time.",
        "时段：每个队列每个时段的呼入量，以及平均处理时长（AHT，通话加话后处理）。AHT 可填秒数或时间。",
    ),
    Name(
        "Agents: the queues that each group serves, its daily hours and its number of agents. Separate queues with commas.",
        "坐席：各技能组负责的队列、每天的起止时间和人数。多个队列用逗号分隔。",
    ),
    Name(
        "Agents, optional: shrinkage (such as 30%), the cost of a paid hour, and the most agents that a plan may put on the row's shift.",
        "坐席（选填）：损耗（如 30%）、每个计薪工时的成本，以及方案在该班次上最多可安排的人数。",
    ),
    Name(
        "Targets: the service level (share answered within so many seconds), and the mean time that customers wait before they abandon.",
        "目标：服务水平（若干秒内接通的比例），以及客户放弃前的平均等待时长。",
    ),
    Name(
        "Settings, optional, in one row: an occupancy cap (85%), the weekly hours of one FTE (40), and each agent's rest and shifts a week.",
        "设置（选填，一行）：占用率上限（85%）、一个 FTE 的每周工时（40），以及每名坐席的班间休息和每周班次上限。",
    ),
    Name(
        "People, optional: each agent's weekly hours, weekdays (Mon-Fri), available times (08:00-18:00) and leave (2026-11-11..2026-11-13).",
        "人员（选填）：每名坐席的每周工时、可排星期（周一至周五）、可排时段（08:00-18:00）和休假（2026-11-11..2026-11-13）。",
    ),
    Name("", ""),
    Name(
        "Replace the example with your own rows. Keep the names of the sheets and columns. Other sheets and columns are ignored.",
        "请用自己的数据替换示例，并保留工作表名和列名。其他工作表和列不会被读取。",
    ),
    Name(
        "A missing interval has no contacts. Formulas are read as their last saved values.",
        "缺少的时段视为无人呼入。公式按已保存的结果读取。",
    ),
    Name("", ""),
    Name("Then run: tidegate simulate plan.xlsx", "然后运行：tidegate simulate plan.xlsx --lang zh"),
    Name(
        "To find how many agents each shift needs: tidegate plan plan.xlsx",
        "求各班次所需人数：tidegate plan plan.xlsx --lang zh",
    ),
    Name(
        "The results are added to this workbook as new sheets. Each run replaces them.",
        "结果会写入本工作簿；修改后再次运行即可更新。",
    ),
];

/// The bytes of a new workbook.
///
/// # Errors
/// What the writer says.
pub fn template(language: Language) -> std::io::Result<Vec<u8>> {
    written(language).map_err(std::io::Error::other)
}

fn written(language: Language) -> Result<Vec<u8>, XlsxError> {
    let mut book = crate::sheet::new_book()?;
    let say = |name: Name| name.say(language);
    let bold = Format::new().set_bold();
    let read_me = book.add_worksheet().set_name(say(words::READ_ME))?;
    read_me.set_column_width(0, 110)?;
    for (row, line) in (0..).zip(LINES) {
        read_me.write_string(row, 0, say(line))?;
    }
    read_me.write_string_with_format(0, 0, say(LINES[0]), &bold)?;
    let head = |sheet: &mut Worksheet, names: &[Name]| {
        sheet.set_freeze_panes(1, 0)?;
        for (column, name) in (0..).zip(names) {
            sheet.set_column_width(column, 18)?.write_string_with_format(0, column, say(*name), &bold)?;
        }
        Ok::<(), XlsxError>(())
    };
    let queues = [Name("orders", "订单"), Name("returns", "退货")].map(say);

    let moment = Format::new().set_num_format("yyyy-mm-dd hh:mm");
    let sheet = book.add_worksheet().set_name(say(words::INTERVALS))?;
    head(sheet, &words::INTERVAL_COLUMNS)?;
    let mut row = 0;
    for (queue, aht_s) in [(0, 240), (1, 360)] {
        for (half_hour, offered) in (0..).zip(OFFERED) {
            row += 1;
            let start = DAY + f64::from(16 + half_hour) / 48.0;
            sheet.write_string(row, 0, queues[queue])?.write_number_with_format(row, 1, start, &moment)?;
            sheet.write_number(row, 2, 30)?.write_number(row, 3, if queue == 0 { offered.0 } else { offered.1 })?;
            sheet.write_number(row, 4, aht_s)?;
        }
    }

    let time = Format::new().set_num_format("hh:mm");
    let sheet = book.add_worksheet().set_name(say(words::AGENTS))?;
    head(sheet, &words::AGENT_COLUMNS)?;
    let both = queues.join(", ");
    let teams = [
        (Name("early", "早班"), queues[0], 8, 14, 10),
        (Name("late", "晚班"), queues[0], 10, 16, 8),
        (Name("both", "全能"), both.as_str(), 8, 16, 8),
    ];
    for (row, (name, queues, from, until, agents)) in (1..).zip(teams) {
        sheet.write_string(row, 0, say(name))?.write_string(row, 1, queues)?;
        sheet.write_number_with_format(row, 2, f64::from(from) / 24.0, &time)?;
        sheet.write_number_with_format(row, 3, f64::from(until) / 24.0, &time)?.write_number(row, 4, agents)?;
    }

    let share = Format::new().set_num_format("0%");
    let sheet = book.add_worksheet().set_name(say(words::TARGETS))?;
    head(sheet, &[words::QUEUE, words::SERVED, words::WITHIN, words::PATIENCE, words::ABANDONED])?;
    for (row, (queue, served, within_s, patience_s, abandoned)) in
        (1..).zip([(queues[0], 0.8, 20, 120, 0.05), (queues[1], 0.8, 60, 180, 0.05)])
    {
        sheet.write_string(row, 0, queue)?.write_number_with_format(row, 1, served, &share)?;
        sheet.write_number(row, 2, within_s)?.write_number(row, 3, patience_s)?;
        sheet.write_number_with_format(row, 4, abandoned, &share)?;
    }
    head(book.add_worksheet().set_name(say(words::SETTINGS))?, &words::SETTING_COLUMNS)?;
    head(book.add_worksheet().set_name(say(words::PEOPLE))?, &words::PEOPLE_COLUMNS)?;
    book.save_to_buffer()
}
