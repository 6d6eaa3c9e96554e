//! The rows of an interval file as the input of a staffing calculation, and its errors in both languages.

use super::history::note_twelve_hour_clock;
use super::{Description, Input, Say};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_exchange::Channel;
use tidegate_exchange::problem::Language;
use tidegate_exchange::row::{IntervalRow, Label, series_names};
use tidegate_plan::Work;
use tidegate_plan::staff::{self, Interval, Options, StaffError};

/// The intervals to staff and each queue's work, or why the rows cannot be staffed with these options.
pub fn staff_intervals(
    rows: &[IntervalRow],
    options: &Options,
    has_zone: bool,
    input: &mut Input,
    lang: Language,
) -> Result<(Vec<Interval>, BTreeMap<String, Work>), String> {
    let name = series_names(rows);
    let mut described: BTreeMap<String, &IntervalRow> = BTreeMap::new();
    for row in rows {
        let fullest = described.entry(name(row)).or_insert(row);
        if fullest.work.len() < row.work.len() {
            *fullest = row;
        }
    }
    let mut work = BTreeMap::new();
    let mut channels = BTreeSet::new();
    let mut has_single_chats = false;
    for (queue, row) in described {
        let own = Description::of_cells(&queue, row.label(Label::Channel), &row.work, lang)?.work;
        let channel = channel_of(&queue, row.label(Label::Channel));
        has_single_chats |= channel == Some(Channel::Chat) && own.chats_at_once.is_none();
        if channel.is_none() && !own.can_wait && options.deferred.is_none() && Channel::of(&queue) == Some(Channel::Mail) {
            input.assume(
                format!("“{queue}” has no channel, so it is staffed like calls; for work that can wait, set its channel to email"),
                format!("“{queue}”没有渠道，因此按电话配置人力；若可延后处理，请将其渠道设为 email"),
            );
        }
        channels.extend(channel);
        work.insert(queue, own);
    }
    let is_concurrent = options.concurrency.is_some_and(|chats| chats > 1) || options.slow_down.len() > 1;
    if channels.contains(&Channel::Voice) && (is_concurrent && !channels.contains(&Channel::Chat) || options.deferred.is_some()) {
        return Err(calls_cannot_wait(lang).to_owned());
    }
    if has_single_chats && !is_concurrent && options.deferred.is_none() {
        input.assume(
            "chats are handled one at a time, like calls; see --concurrency".into(),
            "在线会话按电话的方式逐个处理；见 --concurrency".into(),
        );
    }
    note_twelve_hour_clock(rows.iter().map(|row| row.start.local_s()), input);
    // Without a zone or an offset, times are those of a wall clock.
    let has_offsets = has_zone || rows.iter().any(|row| row.start.offset_s != 0);
    let interval = |row: &IntervalRow| {
        let Some(offered) = row.demand() else {
            let missing = lang.say("the volume is missing; write 0 if there are no contacts", "缺少来量；没有会话时请填 0");
            return Err(format!("{} {}: {missing}", row.queue(), row.start));
        };
        let worked = row.handle().zip(row.worked_on()).filter(|(_, contacts)| contacts.as_f64() > 0.0);
        let aht_s = worked.map(|(seconds, contacts)| seconds.as_f64() / contacts.as_f64());
        let mut interval = Interval::new(row.start.utc_s, row.interval_s, offered.as_f64(), aht_s);
        interval.queue = name(row);
        interval.utc_offset_s = has_offsets.then_some(row.start.offset_s);
        interval.shrinkage = row.shrinkage();
        [interval.day_cv, interval.interval_cv] = row.variation().map(Option::unwrap_or_default);
        Ok(interval)
    };
    Ok((rows.iter().map(interval).collect::<Result<_, _>>()?, work))
}

/// The kind of channel by its column, or else by a name such as `sales/voice`.
pub fn channel_of(queue: &str, channel: &str) -> Option<Channel> {
    Channel::of(channel).or_else(|| Channel::of(queue.rsplit_once('/').filter(|_| channel.is_empty())?.1))
}

/// Why calls are not staffed like chats or e-mail.
pub fn calls_cannot_wait(lang: Language) -> &'static str {
    lang.say(
        "the file has calls, which can neither overlap nor wait; choose the other channel's rows with --where",
        "文件中含有电话，而电话既不能并发也不能延后；请用 --where 筛选其他渠道的行",
    )
}

/// The usual errors in words, each with the flag that solves it.
pub fn staff_refusal(error: &StaffError, lang: Language) -> Option<(String, &'static str)> {
    let (flag, chinese) = match error {
        StaffError::NoHandleTime { queue } => (
            " (--aht, or --map aht=COLUMN if the file has a row for each interval)",
            format!("技能组“{queue}”有来量但没有处理时长；请添加 AHT 列，或统一指定"),
        ),
        StaffError::NoPatience => (" (--patience)", "Erlang A 需要客户放弃前的平均等待时长".into()),
        StaffError::NobodyAbandons => (" (--patience)", "放弃率目标需要客户放弃前的平均等待时长".into()),
        StaffError::NotDeferred => {
            (" (--deferred)", "可延后处理的工作按服务水平仿真，不适用耐心、并发或其他目标；请去掉这些选项".into())
        }
        StaffError::NoOpeningHours => (" (--open)", "来量是每日总量；请给出营业时间".into()),
        StaffError::NeverOpen { queue } => (" (--open)", format!("技能组“{queue}”的所有日期都不营业；请更正营业时间")),
        StaffError::NotSimulated => (" (--no-simulation)", "simulated 方法需要仿真；请开启仿真，或选择 Erlang 方法".into()),
        StaffError::TooManyContacts { contacts, replications } => (
            " (--reps, --no-simulation)",
            format!("{contacts:.0} 个会话重复 {replications} 次，仿真量过大；请减少次数、缩短时间范围或关闭仿真"),
        ),
        StaffError::Overlap { interval } => ("", format!("{interval} 与前一个时段重叠；每个技能组的每个时段只能有一行")),
        StaffError::NoContacts => ("", "所有时段都没有来量；请检查来量列".into()),
        StaffError::TooManyIntervals => ("", format!("时段超过 {} 个；请缩短时间范围或减少技能组", staff::INTERVALS_MAX)),
        _ => return None,
    };
    Some((if lang == Language::Chinese { chinese } else { error.to_string() }, flag))
}
