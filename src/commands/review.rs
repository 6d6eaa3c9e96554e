//! `tidegate review`: every conversation of a node's log or history against a quality team's rules, with the messages that show a finding.
//!
//! One conversation is in memory for each that is open. Texts never leave: a finding names the conversation and numbers of messages.

use super::history::{Client, Period};
use super::said::{Listener, Missed, Place, Said, listen, listen_to_history};
use super::{heard, print_json};
use crate::cli::Review;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;
use tidegate_answers::review::{Figures, Finding, Message, Reviewer, Severity, Watch};
use tidegate_model::{ConversationId, TenantId};

pub fn run(args: &Review, lang: Lang) -> Result<(), Failure> {
    let shown = args.rules.display();
    let text = tidegate_server::config::read_utf8(&args.rules)
        .with_context(|| format!("{shown} cannot be read"))
        .map_err(Failure::Input)?;
    let reviewer = Reviewer::read(&text).map_err(|error| Failure::Input(anyhow!("{shown}: {error}")))?;
    let mut review = Conversations::new(&reviewer);
    let period = Period::new(args.from, args.node.to, args.zone.as_ref())?;
    let missed = match Client::of(&args.node, args.tenant, lang)? {
        Some(client) => {
            let missed = listen_to_history(&client, &period, &mut review)?;
            // A log has them in the order of time, the history contact by contact.
            review.placed.sort_by_key(|(place, _)| place.at);
            missed
        }
        None => listen(&args.dir.clone().unwrap_or_default(), args.tenant.map(TenantId), &mut review)?,
    };
    if args.json {
        print_json(&review.json(&missed, args.rows))?;
    } else {
        heard(std::io::stdout().lock().write_all(review.told(&missed, args.rows, lang).as_bytes()))?;
        missed.unreadable.iter().for_each(|place| eprintln!("unreadable: {place}"));
    }
    missed.whole()?;
    let severe = args.check.map(|severity| review.figures.at_least(severity)).filter(|count| *count > 0);
    severe.map_or(Ok(()), |count| Err(Failure::check(format!("{count} finding(s) at or above the --check severity"))))
}

/// All figures and findings of a log, as `--json` prints them.
pub fn reviewed(dir: &Path, rules: &str) -> Result<serde_json::Value, Failure> {
    let reviewer = Reviewer::read(rules).map_err(|error| Failure::Input(anyhow!("{error}")))?;
    let mut review = Conversations::new(&reviewer);
    let missed = listen(dir, None, &mut review)?;
    missed.whole()?;
    Ok(review.json(&missed, None))
}

/// Follows the conversations of a log.
struct Conversations<'a> {
    reviewer: &'a Reviewer,
    figures: Figures,
    open: BTreeMap<(TenantId, ConversationId), Watch>,
    placed: Vec<(Place, Finding)>,
}

impl Listener for Conversations<'_> {
    fn hear(&mut self, place: Place, said: Said<'_>) {
        let (key, reviewer) = ((place.tenant, place.conversation), self.reviewer);
        let found = match said {
            Said::Ended => {
                self.open.remove(&key).unwrap_or_else(|| Watch::new(reviewer)).end(reviewer, place.at.0, &mut self.figures)
            }
            said => {
                let watch = self.open.entry(key).or_insert_with(|| Watch::new(reviewer));
                let Said::Message { number, side, text } = said else { return watch.agent_came(place.at.0) };
                watch.message(reviewer, &Message { number, at_ms: place.at.0, side, text }, &mut self.figures)
            }
        };
        self.placed.extend(found.into_iter().map(|finding| (place, finding)));
    }
}

impl<'a> Conversations<'a> {
    fn new(reviewer: &'a Reviewer) -> Self {
        Self { reviewer, figures: Figures::new(reviewer), open: BTreeMap::new(), placed: Vec::new() }
    }

    /// Findings in the order in which people want them: the worst first, then as they came.
    fn worst(&self, rows: Option<usize>) -> Vec<&(Place, Finding)> {
        let mut placed: Vec<&(Place, Finding)> = self.placed.iter().collect();
        placed.sort_by_key(|(_, finding)| std::cmp::Reverse(finding.severity));
        placed.truncate(rows.unwrap_or(usize::MAX));
        placed
    }

    fn json(&self, missed: &Missed, rows: Option<usize>) -> serde_json::Value {
        let rules = self.reviewer.rules().iter().zip(&self.figures.rules).map(|(rule, figures)| {
            json!({
                "rule": rule.name, "about": rule.about, "severity": rule.severity.name(),
                "conversations": figures.conversations, "broken": figures.broken, "findings": figures.findings,
            })
        });
        let findings = self.worst(rows).into_iter().map(|(place, finding)| {
            json!({
                "tenant": place.tenant.0, "conversation": format!("{:032x}", place.conversation.0), "at_ms": place.at.0,
                "rule": self.reviewer.rules()[finding.rule].name, "severity": finding.severity.name(),
                "messages": finding.evidence,
            })
        });
        let by_severity =
            Severity::ALL.map(|severity| (severity.name().to_owned(), json!(self.figures.findings[severity as usize])));
        let [customers, agents, machines] = self.figures.messages;
        json!({
            "conversations": self.figures.conversations, "open": self.open.len(),
            "messages": { "customers": customers, "agents": agents, "machines": machines, "without_text": missed.without_text },
            "bytes": self.figures.bytes,
            "by_severity": serde_json::Map::from_iter(by_severity),
            "rules": rules.collect::<Vec<_>>(),
            "findings": findings.collect::<Vec<_>>(),
            "unreadable": missed.unreadable,
        })
    }

    fn told(&self, missed: &Missed, rows: Option<usize>, lang: Lang) -> String {
        let figures = &self.figures;
        let (conversations, messages, found) = (figures.conversations, figures.messages_all(), self.placed.len());
        let (open, without) = (self.open.len(), missed.without_text);
        let mut out = match lang {
            Lang::En => format!(
                "reviewed all {conversations} conversations with {messages} messages; {open} still open, {without} messages \
                 without text\n{found} findings\n"
            ),
            Lang::Zh => format!(
                "共质检 {conversations} 个会话、{messages} 条消息，无抽样；{open} 个会话未结束，{without} 条消息没有文字\n发现 {found} 处问题\n"
            ),
        };
        let mut line = |text: std::fmt::Arguments<'_>| out.push_str(&text.to_string());
        line(format_args!(
            "\n{:<10} {:>9} {:>9} {:>9}  {}\n",
            lang.say("severity", "严重度"),
            lang.say("checked", "适用"),
            lang.say("failed", "违反"),
            lang.say("findings", "次数"),
            lang.say("rule", "规则")
        ));
        for (rule, figures) in self.reviewer.rules().iter().zip(&figures.rules) {
            let (name, about) = (&rule.name, &rule.about);
            let (severity, judged, broken, found) = (rule.severity.name(), figures.conversations, figures.broken, figures.findings);
            line(format_args!("{severity:<10} {judged:>9} {broken:>9} {found:>9}  {name}: {about}\n"));
        }
        for (at, (place, finding)) in self.worst(Some(rows.unwrap_or(ROWS))).into_iter().enumerate() {
            if at == 0 {
                line(format_args!("\n"));
            }
            let (severity, rule) = (finding.severity.name(), &self.reviewer.rules()[finding.rule].name);
            let numbers: Vec<String> = finding.evidence.iter().map(u32::to_string).collect();
            let (messages, conversation) = (lang.say("message", "消息"), place.conversation.0);
            line(format_args!("{severity:<10} {conversation:032x} {messages} {:<9} {rule}\n", numbers.join(",")));
        }
        out
    }
}

/// Findings told in words, without `--rows`.
const ROWS: usize = 20;
