//! A contact's story in words, English and 简体中文: scores in seconds of virtual wait, reasons, and what would have changed a choice.
//!
//! It refuses to know where the story comes from. Terms of nought are left out.

use crate::say::Lang;
use std::fmt::Write as _;
use tidegate_core::explain::{Answer, Changed, Explanation, LevelsSeen, SeatSaid, Story, Why};
use tidegate_matcher::market::Change;
use tidegate_model::output::Rescind;
use tidegate_model::record::{Exit, Face, Terms};
use tidegate_model::{TenantId, Timestamp};
use tidegate_sim::scenario::Moment;

/// The whole story as text.
pub fn tell(tenant: TenantId, story: &Story, levels: &LevelsSeen, is_whole: bool, lang: Lang) -> String {
    let mut text = format!("{} {} ({} {})", lang.say("contact", "会话"), story.contact.0, lang.say("tenant", "租户"), tenant.0);
    if let Some(asked) = story.asked_at {
        text += &format!(", {} {}", lang.say("asked for an agent at", "请求人工时间"), clock(asked));
    }
    let exit = story.left.map_or(lang.say("still open", "进行中"), |record| exit_words(record.exit, lang));
    text += &format!(", {exit}\n");
    if !is_whole {
        let note = "the retained log starts after this contact's first event: earlier decisions may be missing";
        text += &format!("  {}\n", lang.say(note, "保留的日志晚于其首个事件：更早的分配记录可能缺失"));
    }
    if story.looks.is_empty() {
        text += &format!(
            "  {}\n",
            lang.say("no routing decisions: the contact never waited for an agent", "没有分配记录：该会话从未排队等待人工")
        );
    }
    for look in &story.looks {
        text += "\n";
        text += &one(look, levels, lang);
    }
    let more = (story.looks_total as usize).saturating_sub(story.looks.len());
    if more > 0 {
        text += &format!("\n{more} {}\n", lang.say("further routing attempts are not shown", "次后续分配尝试未显示"));
    }
    if story.overtaken_total > 0 {
        let words = lang.say(
            "times another contact went first to an agent who could have taken this one; most recent:",
            "次其他会话先被本可接待它的坐席接走；最近的：",
        );
        text += &format!("\n{} {words}\n", story.overtaken_total);
        for other in &story.overtaken {
            let (contact, ours) = (lang.say("contact", "会话"), lang.say("this one", "本会话"));
            _ = writeln!(
                text,
                "  {}  {} ({}): {contact} {} {}",
                clock(other.at),
                other.name,
                other.seat.0,
                other.by.0,
                terms(&other.theirs, lang)
            );
            _ = writeln!(text, "    {ours} {}", terms(&other.ours, lang));
        }
    }
    text
}

/// One decision, or one search that found nobody.
fn one(look: &Explanation, levels: &LevelsSeen, lang: Lang) -> String {
    let waited = seconds(look.waited.0 as f64);
    let mut text = format!("{}  {} {waited}: ", clock(look.at), lang.say("after waiting", "已等待"));
    let level = |seat| {
        let level = levels.get(&(look.at, look.queue.clone(), seat));
        level.map_or_else(String::new, |level| format!(", {} {level:+}", lang.say("level", "等级")))
    };
    let chosen = look.seats.iter().find(|seat| Some(seat.seat) == look.chosen);
    match look.face {
        Face::Picked => text += lang.say("picked by the agent, ", "坐席自选，"),
        Face::Assigned => text += lang.say("assigned by a supervisor, ", "班长指派，"),
        _ => {}
    }
    match (chosen, look.chosen) {
        (Some(seat), _) => text += &format!("{} {}", lang.say("offered to", "分配给"), named(seat)),
        (None, Some(seat)) => text += &format!("{} {}", lang.say("offered to", "分配给"), seat.0),
        (None, None) => text += lang.say("no eligible agent", "无人可接"),
    }
    if let Some((at, answer)) = look.answer {
        text += &format!(", {} {}", answer_words(answer, lang), seconds(at.since(look.at).0 as f64));
    }
    let overdue = if look.overdue { lang.say(", overdue", ", 已超时") } else { "" };
    let [queue, class, step, policy] = match lang {
        Lang::En => ["queue", "class", "step", "policy"],
        Lang::Zh => ["技能组", "类别", "步骤", "策略"],
    };
    _ = writeln!(
        text,
        "\n  {queue} {}, {class} {}, {step} {} ({}){overdue}, {policy} {} {:016x}",
        look.queue, look.class, look.step_name, look.step, look.policy, look.policy_hash
    );
    if look.face == Face::SelectContact {
        let words = lang.say("the agent was free and could take", "坐席空闲，可接会话数");
        let level = look.chosen.map(level).unwrap_or_default();
        _ = writeln!(
            text,
            "  {words} {}{}{level}",
            look.waiting,
            lang.say(if look.waiting == 1 { " contact" } else { " contacts" }, "")
        );
        for other in &look.contacts {
            _ = writeln!(text, "    {} {}: {}", lang.say("contact", "会话"), other.contact.0, terms(&other.terms, lang));
            text += &changes(&other.changes, lang);
        }
    } else if look.able > 0 {
        _ = writeln!(text, "  {} {}", lang.say("eligible agents:", "可接坐席:"), look.able);
        for seat in &look.seats {
            let idle = seat.idle.map_or_else(String::new, |idle| seconds(idle.0 as f64));
            let score = seat.terms.as_ref().map_or_else(String::new, |t| terms(t, lang));
            _ = writeln!(text, "    {}{}: {} {idle}, {score}", named(seat), level(seat.seat), lang.say("idle for", "已空闲"));
            text += &changes(&seat.changes, lang);
        }
    }
    let refused: u32 = look.reasons.values().sum();
    if refused > 0 {
        _ = writeln!(text, "  {} {refused}", lang.say("ineligible agents:", "不可接坐席:"));
        for seat in &look.refused {
            let why: Vec<String> = seat.why.iter().map(|why| why_words(why, lang)).collect();
            _ = writeln!(text, "    {}: {}", named(seat), why.join(lang.say(", ", "，")));
            text += &changes(&seat.changes, lang);
        }
        let more = (refused as usize).saturating_sub(look.refused.len());
        if more > 0 {
            let by: Vec<String> = look.reasons.iter().map(|(slug, n)| format!("{n} {}", reason_words(slug, lang))).collect();
            let all = lang.say("totals by first reason", "按首要原因合计");
            _ = writeln!(text, "    {} {more}; {all}: {}", lang.say("and", "另有"), by.join(", "));
        }
    }
    text
}

fn named(seat: &SeatSaid) -> String {
    format!("{} ({})", seat.name, seat.seat.0)
}

/// A score with the terms that it is made of; those of nought are left out.
fn terms(t: &Terms, lang: Lang) -> String {
    let parts = [
        (t.base, lang.say("match", "匹配")),
        (t.queue, lang.say("queue", "技能组")),
        (t.wait, lang.say("wait", "等待")),
        (t.idle, lang.say("idle", "空闲")),
        (t.cost, lang.say("cost", "成本")),
        (t.affinity, lang.say("preferred", "优先坐席")),
    ];
    let parts: Vec<String> =
        parts.iter().filter(|(term, _)| *term != 0).map(|(term, name)| format!("{name} {}", seconds(term_ms(*term)))).collect();
    let score = seconds(term_ms(t.score() - t.overdue));
    let overdue = if t.overdue == 0 { "" } else { lang.say("overdue, so ahead of all others; ", "超时，先于其他；") };
    match parts.len() {
        0 | 1 => format!("{overdue}{} {score}", lang.say("score", "得分")),
        _ => format!("{overdue}{} {score} = {}", lang.say("score", "得分"), parts.join(" + ").replace("+ -", "- ")),
    }
}

fn changes(changes: &[Changed], lang: Lang) -> String {
    let of = |changed: &Changed| match (changed.change, lang) {
        (Change::IdleLonger(by), Lang::En) => format!("if idle {} longer", seconds(by.0 as f64)),
        (Change::IdleLonger(by), Lang::Zh) => format!("空闲再长 {}", seconds(by.0 as f64)),
        (Change::CostLower(by), Lang::En) => format!("at a cost {} lower", seconds(by.0 as f64)),
        (Change::CostLower(by), Lang::Zh) => format!("成本再低 {}", seconds(by.0 as f64)),
        (Change::Level(_, level), Lang::En) => format!("with {} {}", changed.skill, level.0),
        (Change::Level(_, level), Lang::Zh) => format!("{} 达到 {}", changed.skill, level.0),
        (Change::MoreFree(units), Lang::En) => format!("with {units} more units free"),
        (Change::MoreFree(units), Lang::Zh) => format!("再空出 {units} 个单位"),
        (Change::Open, _) => lang.say("if ready at that time", "当时已就绪").to_owned(),
        (Change::Allowed, _) => lang.say("if not excluded", "未被排除").to_owned(),
        (Change::WaitedLonger(by), Lang::En) => format!("if it had waited {} longer", seconds(by.0 as f64)),
        (Change::WaitedLonger(by), Lang::Zh) => format!("再多等 {}", seconds(by.0 as f64)),
        _ => "?".to_owned(),
    };
    if changes.is_empty() {
        return String::new();
    }
    let list = changes.iter().map(of).collect::<Vec<_>>().join(lang.say(", or ", "，或"));
    format!("      {} {list}\n", lang.say("would have been chosen", "会被选中，若"))
}

fn why_words(why: &Why, lang: Lang) -> String {
    match (why, lang) {
        (Why::SignedOut, _) => lang.say("not signed in", "未签入").into(),
        (Why::Paused { .. }, _) => lang.say("paused", "小休").into(),
        (Why::NotResponding, _) => lang.say("missed an offer and is not ready again", "漏接后未恢复").into(),
        (Why::NotConnected, _) => lang.say("not connected", "未连接").into(),
        (Why::Level { skill, has, needs }, Lang::En) if has.0 == 0 => format!("lacks {skill}, needs level {}", needs.0),
        (Why::Level { skill, has, needs }, Lang::Zh) if has.0 == 0 => format!("无技能 {skill}，要求 {}", needs.0),
        (Why::Level { skill, has, needs }, Lang::En) => format!("{skill} {}, needs {}", has.0, needs.0),
        (Why::Level { skill, has, needs }, Lang::Zh) => format!("{skill} {}，要求 {}", has.0, needs.0),
        (Why::Unfit, _) => lang.say("lacks the required skills", "技能不符合要求").into(),
        (Why::RuledOut { skill }, Lang::En) => format!("has the excluded skill {skill}"),
        (Why::RuledOut { skill }, Lang::Zh) => format!("有 {skill}，因此不可"),
        (Why::Leaving, _) => lang.say("shift ends before the contact would", "在其结束前就要离开").into(),
        (Why::KeptBack, _) => lang.say("reserved for other contacts", "留给其他会话").into(),
        (Why::NotPreferred, _) => lang.say("not a preferred agent at this step", "不是此步骤的优先坐席").into(),
        (Why::AlreadyOffered, _) => lang.say("already offered this contact", "已收到该会话的分配").into(),
        (Why::Full { free, needs }, Lang::En) => format!("at capacity ({free} free, needs {needs})"),
        (Why::Full { free, needs }, Lang::Zh) => format!("已满（空闲 {free}，需要 {needs}）"),
        (Why::Declined, _) => lang.say("declined it before", "此前已拒接").into(),
        (Why::Missed, _) => lang.say("missed it before", "此前已漏接").into(),
        (Why::HandedOn, _) => lang.say("transferred it earlier", "已将其转出").into(),
        (Why::Excluded, _) => lang.say("excluded earlier", "此前已排除").into(),
        (Why::Reserved { seat }, Lang::En) => format!("the contact was reserved for agent {}", seat.0),
        (Why::Reserved { seat }, Lang::Zh) => format!("仅等待坐席 {}", seat.0),
        _ => why.slug().into(),
    }
}

/// A reason without its figures.
fn reason_words(slug: &'static str, lang: Lang) -> &'static str {
    match slug {
        "signed_out" => lang.say("not signed in", "未签入"),
        "paused" => lang.say("paused", "小休"),
        "not_responding" => lang.say("not responding", "未响应"),
        "not_connected" => lang.say("not connected", "未连接"),
        "no_skill" => lang.say("lacking a skill", "无所需技能"),
        "level_too_low" => lang.say("with too low a skill level", "等级不足"),
        "full" => lang.say("full", "已满"),
        "excluded" => lang.say("excluded", "已排除"),
        "reserved" => lang.say("while it was reserved for another agent", "等待其专属坐席"),
        other => other,
    }
}

fn answer_words(answer: Answer, lang: Lang) -> &'static str {
    match answer {
        Answer::Accepted => lang.say("accepted after", "接受，用时"),
        Answer::Withdrawn(Rescind::Declined) => lang.say("declined after", "拒接，用时"),
        Answer::Withdrawn(Rescind::Expired) => lang.say("missed after", "漏接，历时"),
        Answer::Withdrawn(Rescind::CustomerLeft) => lang.say("the customer left after", "客户离开，历时"),
        Answer::Withdrawn(Rescind::TimedOut) => lang.say("withdrawn after", "已撤回，历时"),
        Answer::Withdrawn(Rescind::SeatGone) => lang.say("the agent signed out after", "坐席签出，历时"),
    }
}

fn exit_words(exit: Exit, lang: Lang) -> &'static str {
    match exit {
        Exit::Served => lang.say("served", "已服务"),
        Exit::AbandonedWaiting => lang.say("abandoned in the queue", "排队中放弃"),
        Exit::AbandonedWithBot => lang.say("abandoned with the bot", "机器人接待时放弃"),
        Exit::CustomerLeft => lang.say("left during service", "服务中离开"),
        Exit::TimedOut => lang.say("timed out", "超时"),
        Exit::Cancelled(_) => lang.say("cancelled", "已取消"),
        Exit::Refused(_) => lang.say("refused by a rule or a limit", "被规则或上限拒绝"),
        Exit::Missed => lang.say("ended without a reply", "未回复即结束"),
        Exit::NotConnected(_) => lang.say("not connected", "未接通"),
        Exit::AbandonedInMenu => lang.say("abandoned in the menu", "语音菜单中放弃"),
        exit => exit.slug(),
    }
}

/// A term in milliseconds: it is kept as a fraction of 65,536.
fn term_ms(term: i64) -> f64 {
    term as f64 / 65_536.0
}

/// Milliseconds as seconds, to the millisecond and without needless digits.
fn seconds(ms: f64) -> String {
    let text = format!("{:.3}", ms / 1_000.0);
    format!("{} s", text.trim_end_matches('0').trim_end_matches('.'))
}

/// Log time as a clock in universal time shows it.
fn clock(at: Timestamp) -> String {
    let epoch: Option<Moment> = "1970-01-01T00:00+00:00".parse().ok();
    let moment = epoch.and_then(|epoch| epoch.later((at.0 / 1_000) as i64));
    let Some(text) = moment.map(Moment::universal).filter(|text| text.len() == 16) else { return format!("{} ms", at.0) };
    let [year, month, day] = [&text[..4], &text[4..6], &text[6..8]];
    format!("{year}-{month}-{day} {}:{}:{}.{:03}", &text[9..11], &text[11..13], &text[13..15], at.0 % 1_000)
}
