//! The result of a comparison, as text and as JSON.

use super::messages::{Message, Origin};
use crate::commands::columns::{aligned, printable};
use crate::say::Lang;
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_router::http::workplace::ai_replay::{ReplayAnswer, ReplayChange, ReplayOutcome, ReplayRow, ReplayTotals};

/// Rows of each kind in the text.
const LISTED_MAX: usize = 20;

#[derive(Default, Serialize)]
pub(super) struct Report {
    planned: usize,
    pub totals: ReplayTotals,
    /// Why it ended early.
    pub error: Option<String>,
    /// None without labels.
    accuracy: Option<Accuracy>,
    /// Those that differ, and those that the changed set-up gets wrong.
    rows: Vec<Row>,
    /// Whether either side ever matched each label.
    #[serde(skip)]
    labels: BTreeMap<String, bool>,
}

#[derive(Serialize)]
struct Row {
    #[serde(flatten)]
    origin: Origin,
    expected: Option<String>,
    #[serde(flatten)]
    answers: ReplayRow,
}

/// Over the labelled questions without a failed request.
#[derive(Default, Serialize)]
struct Accuracy {
    /// Those that expect an entry.
    answerable: usize,
    before: Score,
    after: Score,
}

#[derive(Default, Serialize)]
struct Score {
    right: usize,
    wrong: usize,
}

impl Score {
    /// Returns whether the answer is wrong.
    fn add(&mut self, answer: &ReplayAnswer, expected: &str) -> bool {
        let is_right = [&answer.source, &answer.intent].into_iter().flatten().any(|name| name == expected);
        let is_wrong = !is_right && answer.source.is_some();
        self.right += usize::from(is_right);
        self.wrong += usize::from(is_wrong);
        is_wrong
    }
}

impl Report {
    pub(crate) fn new(planned: usize) -> Self {
        Self { planned, ..Self::default() }
    }

    pub(crate) fn add(&mut self, Message { origin, expected, .. }: Message, answers: ReplayRow) {
        let mut is_listed = answers.change != ReplayChange::Same;
        if let Some(expected) = expected.as_ref().filter(|_| answers.change != ReplayChange::Failed) {
            let accuracy = self.accuracy.get_or_insert_default();
            accuracy.answerable += usize::from(!expected.is_empty());
            let names = [&answers.before.source, &answers.before.intent, &answers.after.source, &answers.after.intent];
            self.labels.extend(names.into_iter().flatten().map(|name| (name.clone(), true)));
            self.labels.entry(expected.clone()).or_insert(expected.is_empty());
            accuracy.before.add(&answers.before, expected);
            is_listed |= accuracy.after.add(&answers.after, expected);
        }
        self.rows.extend(is_listed.then_some(Row { origin, expected, answers }));
    }

    pub(crate) fn wrong_after(&self) -> usize {
        self.accuracy.as_ref().map_or(0, |accuracy| accuracy.after.wrong)
    }

    pub(crate) fn text(&self, lang: Lang) -> String {
        let totals = self.totals;
        let kinds = [
            (ReplayChange::Lost, lang.say("Lost", "不再回答"), totals.lost),
            (ReplayChange::Gained, lang.say("Gained", "新增回答"), totals.gained),
            (ReplayChange::Changed, lang.say("Changed", "回答有变"), totals.changed),
            (ReplayChange::Reworded, lang.say("Reworded", "措辞不同"), totals.reworded),
            (ReplayChange::Choices, lang.say("Other choices", "选项不同"), totals.choices),
            (ReplayChange::Failed, lang.say("Failed", "请求失败"), totals.failed),
            (ReplayChange::Same, lang.say("Same", "没有变化"), totals.same),
        ];
        let mut counts = vec![vec![lang.say("Messages", "消息").to_owned(), totals.messages.to_string()]];
        let mut parts = Vec::new();
        for (change, name, count) in kinds {
            counts.push(vec![name.to_owned(), count.to_string()]);
            let mut rows = self.rows.iter().filter(|row| row.answers.change == change);
            parts.extend(rows.by_ref().take(LISTED_MAX).map(|row| row.text(name, lang)));
            parts.extend(rows.next().map(|_| format!("{name}: {}", lang.say("--json lists the rest", "其余见 --json"))));
        }
        parts.extend([counts, self.sides(lang)].map(|table| aligned(&table, 1).trim_end().to_owned()));
        let unmatched: Vec<_> =
            self.labels.iter().filter(|(_, is_matched)| !**is_matched).map(|(label, _)| label.as_str()).collect();
        if !unmatched.is_empty() {
            let warning = lang.say("Nothing matched these labels; check their spelling:", "以下标注从未命中，请检查拼写:");
            parts.push(format!("{warning} {}", printable(&unmatched.join(", "))));
        }
        let caveat = lang.say("Forms and tools are not run, so their replies and sign-in checks are not shown. Forms that a queue starts are left out.", "表单和工具不会实际运行，因此不显示其回复和登录检查。由技能组启动的表单不参与试跑。");
        parts.push(caveat.to_owned());
        parts.join("\n\n")
    }

    fn sides(&self, lang: Lang) -> Vec<Vec<String>> {
        let mut table = vec![
            vec![String::new(), lang.say("before", "修改前").to_owned(), lang.say("after", "修改后").to_owned()],
            vec![
                lang.say("Tokens", "Token 数").to_owned(),
                self.totals.tokens_before.to_string(),
                self.totals.tokens_after.to_string(),
            ],
        ];
        if let Some(Accuracy { answerable, before, after }) = &self.accuracy {
            let mut add =
                |name: &str, cell: &dyn Fn(&Score) -> String| table.push(vec![name.to_owned(), cell(before), cell(after)]);
            add(lang.say("Right", "答对"), &|score| share(score.right, *answerable));
            add(lang.say("Wrong", "答错"), &|score| score.wrong.to_string());
            add(lang.say("Precision", "精确率"), &|score| share(score.right, score.right + score.wrong));
        }
        table
    }
}

impl Row {
    fn text(&self, kind: &str, lang: Lang) -> String {
        let ReplayRow { question, before, after, .. } = &self.answers;
        let mut lines = vec![
            format!("{kind}: {question}"),
            format!("  {} {}", lang.say("before:", "修改前:"), described(before, lang)),
            format!("  {} {}", lang.say("after: ", "修改后:"), described(after, lang)),
        ];
        if let Some(expected) = self.expected.as_deref() {
            let expected = if expected.is_empty() { lang.say("(no answer)", "（没有答案）") } else { expected };
            lines.push(format!("  {} {expected}", lang.say("expected:", "预期:")));
        }
        lines.iter().map(|line| printable(&line.replace('\n', " "))).collect::<Vec<_>>().join("\n")
    }
}

fn share(part: usize, whole: usize) -> String {
    if whole == 0 { "-".to_owned() } else { format!("{part}/{whole} ({:.1} %)", 100.0 * part as f64 / whole as f64) }
}

fn described(answer: &ReplayAnswer, lang: Lang) -> String {
    let outcome = match answer.outcome {
        ReplayOutcome::Answer => "",
        ReplayOutcome::Draft => lang.say("(draft for an agent)", "（给坐席的草稿）"),
        ReplayOutcome::Person => lang.say("(handed over)", "（转人工）"),
        ReplayOutcome::Choices => lang.say("(choices)", "（请客户选择）"),
        ReplayOutcome::Rule => lang.say("(fixed rule)", "（固定规则）"),
        ReplayOutcome::Nothing => lang.say("(no answer)", "（没有答案）"),
        ReplayOutcome::Failed => lang.say("(failed)", "（请求失败）"),
    };
    let mut parts = vec![outcome.to_owned(), answer.choices.join(" | ")];
    for (label, name) in
        [("", &answer.source), (lang.say("tool ", "工具 "), &answer.tool), (lang.say("form ", "表单 "), &answer.form)]
    {
        parts.extend(name.as_ref().map(|name| format!("[{label}{name}]")));
    }
    parts.extend(answer.text.iter().chain(&answer.error).cloned());
    parts.retain(|part| !part.is_empty());
    parts.join(" ")
}
