//! The closing summary: a few contact-centre metrics and the result of the checks, for a manager to read.

use crate::say::Lang;
use tidegate_sim::report::{ACKNOWLEDGEMENT, ACKNOWLEDGEMENT_ZH, Summary};

/// The verdict when a check fails.
pub const FAILED: &str = "Some checks FAILED. The error below lists them.";
/// The same in Chinese.
pub const FAILED_ZH: &str = "部分检查未通过，详见下方的错误信息。";

/// What the closing summary reports.
pub struct Closing<'a> {
    /// The day or days played.
    pub title: &'a str,
    /// Whether the built-in, generated week was played.
    pub generated: bool,
    /// Totals of the trace itself, of the live run and of the simulation.
    pub totals: &'a [Summary; 3],
    /// Routing decisions of the live run.
    pub decisions: u64,
    /// The 99th percentile from a request to its offer when an agent was free, if that ever happened.
    pub offer_ms_p99: Option<f64>,
    /// How many times faster than real time the live run was.
    pub speed: u32,
    /// Whether every check passed.
    pub passed: bool,
}

impl Closing<'_> {
    /// The summary as lines of text.
    pub fn lines(&self, lang: Lang) -> Vec<String> {
        let source = if self.generated { lang.say(" (generated traffic)", "（模拟生成的话务）") } else { "" };
        let mut lines = vec![format!("{}{}{source}", lang.say("Results for ", "演示结果："), self.title), String::new()];
        lines.extend(self.table(lang));
        lines.push(String::new());
        let decisions = self.decisions;
        if self.passed {
            let passed = lang.say(
                "All checks passed. No contact was lost or assigned twice, and no agent was over capacity.",
                "全部检查通过：没有会话丢失或被重复分配，也没有坐席超出接待上限。",
            );
            lines.push(passed.to_owned());
            lines.push(match lang {
                Lang::En => format!("Replaying the log in the simulator reproduced all {decisions} routing decisions."),
                Lang::Zh => format!("在仿真器中重放日志，{decisions} 次路由决策全部一致。"),
            });
        } else {
            lines.push(lang.say(FAILED, FAILED_ZH).to_owned());
        }
        lines.extend(self.offer_ms_p99.map(|ms| match lang {
            Lang::En => format!("When an agent was free, 99% of contacts were offered within {ms:.1} ms."),
            Lang::Zh => format!("有空闲坐席时，99% 的会话在 {ms:.1} 毫秒内送达坐席。"),
        }));
        // The speed multiplies every delay of the machine; past the service-level threshold, the live column measures the machine.
        if self.offer_ms_p99.is_some_and(|ms| ms * f64::from(self.speed) > self.totals[1].service_level.within_ms as f64) {
            let note = lang.say(
                "This machine fell behind, which makes the live run look worse. Try a lower --speed.",
                "本机未能跟上回放速度，实时运行的指标因此偏差。可调低 --speed 后重试。",
            );
            lines.push(note.to_owned());
        }
        lines.push(String::new());
        if self.generated {
            let note = lang.say(
                "These contacts are generated from a model fitted to the data below. They are not real calls.",
                "这些会话是根据下列数据的拟合参数模拟生成的，并非真实来电。",
            );
            lines.push(note.to_owned());
        }
        lines.push(lang.say(ACKNOWLEDGEMENT, ACKNOWLEDGEMENT_ZH).to_owned());
        lines
    }

    fn table(&self, lang: Lang) -> Vec<String> {
        let percent = |share: Option<f64>| share.map_or("-".to_owned(), |share| format!("{:.1}%", 100.0 * share));
        let speed_of_answer = |totals: &Summary| match totals.wait_of_served.n {
            0 => "-".to_owned(),
            _ => format!("{:.0} {}", totals.wait_of_served.mean_ms / 1e3, lang.say("s", "秒")),
        };
        let row = |english, chinese, cell: &dyn Fn(&Summary) -> String| {
            table_line(lang.say(english, chinese), self.totals.each_ref().map(cell))
        };
        let heads = [lang.say("Input trace", "输入话务"), lang.say("Live run", "实时运行"), lang.say("Simulation", "仿真")];
        vec![
            table_line("", heads.map(str::to_owned)),
            row("Contacts", "会话总数", &|totals| totals.contacts.to_string()),
            row("Asked for an agent", "请求人工", &|totals| totals.offered.to_string()),
            row("Answered", "已接起", &|totals| totals.wait_of_served.n.to_string()),
            row("Abandonment rate", "放弃率", &|totals| percent(totals.abandoned_of_offered())),
            row("Service level (answered in 20 s)", "服务水平（20 秒内接起）", &|totals| {
                percent(totals.service_level.served_within_of_offered())
            }),
            row("Average speed of answer (ASA)", "平均应答时长（ASA）", &speed_of_answer),
        ]
    }
}

fn table_line(label: &str, cells: [String; 3]) -> String {
    // Every character here that is not ASCII is Chinese, and takes two columns of a terminal.
    let padding = |text: &str, width: usize| {
        " ".repeat(width.saturating_sub(text.chars().map(|letter| if letter.is_ascii() { 1 } else { 2 }).sum()))
    };
    cells.iter().fold(format!("  {label}{}", padding(label, 32)), |line, cell| line + &padding(cell, 13) + cell)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::record::Exit;
    use tidegate_sim::report::Passage;

    #[test]
    fn metrics_are_over_those_who_asked_and_a_failure_is_said() {
        let waited = |seconds: u64, exit| Passage { arrived_ms: 0, asked_ms: Some(0), left_queue_ms: seconds * 1_000, exit };
        let self_service = Passage { asked_ms: None, ..waited(0, Exit::AbandonedWithBot) };
        let served = [10, 20, 60].map(|seconds| waited(seconds, Exit::Served));
        let some = Summary::of(&[&served[..], &[waited(5, Exit::AbandonedWaiting), self_service]].concat(), 20_000);
        let totals = [some.clone(), some, Summary::of(&[], 20_000)];
        let closing = Closing {
            title: "1999-05-23",
            generated: false,
            totals: &totals,
            decisions: 3,
            offer_ms_p99: None,
            speed: 480,
            passed: false,
        };
        let text = closing.lines(Lang::En).join("\n").split_whitespace().collect::<Vec<_>>().join(" ");
        let table = "Contacts 5 5 0 Asked for an agent 4 4 0 Answered 3 3 0 Abandonment rate 25.0% 25.0% - \
             Service level (answered in 20 s) 50.0% 50.0% - Average speed of answer (ASA) 30 s 30 s - Some checks FAILED.";
        assert!(text.contains(table), "{text}");
        assert!(!text.contains("passed") && !text.contains("generated"), "{text}");
        for (offer_ms, behind) in [(41.0, false), (42.0, true)] {
            let lines = Closing { offer_ms_p99: Some(offer_ms), ..closing }.lines(Lang::En);
            assert_eq!(lines.iter().any(|line| line.contains("fell behind")), behind, "{lines:?}");
        }
    }
}
