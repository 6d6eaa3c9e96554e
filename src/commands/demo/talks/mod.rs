//! `tidegate demo --ai`: an AI agent and people on one floor, customers who write in Chinese and English, and what came of each of them.
//!
//! Everything is real: a node with the example of `examples/ai`, web connections, desks. What is promised is judged from what customers and desks
//! saw, the log from its replay; a broken promise is exit code 1. What became of it is said by `tidegate outcomes`, from the log alone: solved is what
//! a customer called so when he was asked, and nothing else.

mod customer;
mod person;
mod stories;

use super::directory;
use super::summary::{FAILED, FAILED_ZH};
use crate::cli::Demo;
use crate::commands::outcomes;
use crate::commands::review::reviewed;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use customer::Visit;
use person::{Desks, Served};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use stories::{End, STORIES, Story};
use tidegate_answers::dialogue::LABELS;
use tidegate_core::Ledger;
use tidegate_router::cell::{CellConfig, Retain};
use tidegate_router::node::NodeConfig;
use tidegate_server::Server;
use tidegate_server::ai::trust;
use tidegate_server::config;
use tidegate_server::server::Parts;
use tidegate_server::system::random;
use tidegate_sim::twin::{Keep, Parity, journal, parity};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The rules that all conversations are held against.
const RULES: &str = include_str!("../../../../examples/review/rules.toml");

/// Plays all stories at once and judges them.
pub async fn run(args: &Demo, lang: Lang) -> Result<(), Failure> {
    let (dir, _kept) = directory(args.dir.as_deref(), lang).map_err(Failure::Input)?;
    let checked = config::demonstration(Some(None), drop)?;
    let tenant = checked.tenants.first().context("the built-in example has no tenant")?.id;
    let names = trust::by_symbol(&checked.ai);
    let people: Vec<_> = checked.tenants.iter().flat_map(|t| t.agents.iter().map(|(seat, _)| *seat)).collect();
    let people: Vec<_> = people.into_iter().filter(|seat| checked.ai.iter().all(|ai| ai.seat != *seat)).collect();
    eprintln!(
        "{}",
        lang.say(
            "Customers write in English and Chinese to an AI agent and two human agents, over real connections.",
            "客户用中英文咨询，由一个智能助手和两位人工坐席接待，全部通过真实连接。"
        )
    );
    let floor = Server::assemble(floor_config(checked)?, &dir).await?;
    let (over, is_over) = watch::channel(false);
    let desks = Desks::default();
    let mut agents = JoinSet::new();
    for seat in people {
        agents.spawn(person::serve(floor.base(), floor.agent_token(tenant, seat)?, desks.clone(), is_over.clone()));
    }
    let mut customers = JoinSet::new();
    for (at, story) in STORIES.into_iter().enumerate() {
        let base = floor.base();
        customers.spawn(async move { (at, customer::play(base, story).await) });
    }
    let mut visits: Vec<(usize, Visit)> = Vec::new();
    while let Some(visit) = customers.join_next().await {
        visits.push(visit.context("a simulated customer crashed")?);
    }
    visits.sort_by_key(|(at, _)| *at);
    let _ = over.send(true);
    let mut faults: Vec<String> = Vec::new();
    while let Some(agent) = agents.join_next().await {
        if let Err(error) = agent.context("a simulated agent crashed")? {
            faults.push(format!("an agent's desk failed: {error}"));
        }
    }
    let asked = floor.cells.first().query(tenant, |machine| (machine.ledger(), machine.check())).await;
    let (ledger, sound) = asked.map_err(|error| anyhow!("the node did not respond: {error:?}"))?;
    let decisions = floor.cells.first().cell().decisions(tenant);
    floor.drain().await?;
    let replayed = journal::replay_dir(&dir, Keep::DecisionDigests).context("cannot replay the log")?;
    let twin = replayed.tenants.get(&tenant).ok_or_else(|| anyhow!("the log has no entries for the demo tenant"))?;
    let proof = parity(&decisions, &twin.decision_digests);
    let review = reviewed(&dir, RULES)?;

    let (outcomes, told) = outcomes::of(&dir, tenant, &names, lang)?;

    let found = Found { visits, desks: desks.seen(), ledger, proof, review, outcomes };
    faults.extend(found.faults());
    faults.extend(sound.err().map(|what| format!("an internal consistency check failed: {what}")));
    if args.json {
        println!("{:#}", found.json(&faults));
    } else {
        print_conversations(&found, args.verbose, lang);
        if args.verbose {
            print_details(&found, &told, lang);
        }
        print_summary(&found, faults.is_empty(), args.dir.as_deref(), lang);
    }
    if faults.is_empty() { Ok(()) } else { Err(Failure::check(faults.join("; "))) }
}

fn floor_config(checked: config::Checked) -> anyhow::Result<Parts> {
    let cell = CellConfig { keep_decisions: true, retain: Retain::All, segment_bytes: 4 << 20, ..CellConfig::default() };
    let node = NodeConfig::new("demo".into(), cell, checked.tenants);
    let config::Checked { accounts, ai, reviews, files, .. } = checked;
    Ok(Parts {
        listen: "127.0.0.1:0".into(),
        cells: vec![node],
        accounts,
        ai,
        reviews,
        files,
        secret: random()?.to_vec(),
        ..Parts::default()
    })
}

/// What everybody saw.
struct Found {
    visits: Vec<(usize, Visit)>,
    desks: BTreeMap<String, Served>,
    ledger: Ledger,
    proof: Parity,
    review: Value,
    outcomes: Value,
}

impl Found {
    fn stories(&self) -> impl Iterator<Item = (Story, &Visit, Served)> {
        let served = |visit: &Visit| self.desks.get(&visit.conversation).cloned().unwrap_or_default();
        self.visits.iter().map(move |(at, visit)| (STORIES[*at], visit, served(visit)))
    }

    /// Everything that must hold, and does not.
    fn faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        for (story, visit, served) in self.stories() {
            let about = story.says.last().copied().unwrap_or_default();
            let mut must = |holds: bool, what: &str| {
                if !holds {
                    faults.push(format!("\"{about}\": {what}"));
                }
            };
            must(visit.fault.is_none(), visit.fault.as_deref().unwrap_or_default());
            let said_by_ai = || visit.items.iter().filter(|item| item.ai && item.kind == "agent");
            let is_labelled = |text: &str| LABELS.iter().any(|label| text.starts_with(label));
            must(said_by_ai().all(|item| is_labelled(&item.text)), "a message from the AI agent is not labelled as such");
            must(visit.items.iter().all(|item| item.kind != "whisper"), "the customer saw an internal note");
            let exit = visit.exit();
            match story.end {
                End::Confirms => {
                    must(exit == "served" && said_by_ai().count() > 1, "the AI agent did not answer and close the conversation")
                }
                End::Leaves => must(exit == "customer_left" && said_by_ai().count() > 0, "the AI agent did not answer"),
                End::Person(reason) => {
                    must(
                        served.summary.lines().next().is_some_and(|line| line.ends_with(reason)),
                        "the handover summary gives the wrong reason",
                    );
                    must(
                        story.says.iter().all(|text| served.summary.contains(text)),
                        "the handover summary lacks the customer's messages",
                    );
                    must(reason != "mood" || served.alert == "angry", "no alert was raised for an angry customer");
                    must(reason != "approval" || !served.draft.is_empty(), "there was no draft to approve");
                    must(exit == "served", "no human agent completed the conversation");
                }
                End::Elder => {
                    must(visit.items.iter().all(|item| !item.ai), "an elderly customer was routed to the AI agent");
                    must(exit == "served", "no human agent completed the conversation");
                }
            }
        }
        let customers = self.visits.len() as u64;
        let mut must = |holds: bool, what: String| {
            if !holds {
                faults.push(what);
            }
        };
        must(self.ledger.balanced() && self.ledger.open() == 0, format!("contacts in and out do not balance: {:?}", self.ledger));
        must(
            self.ledger.offered == customers,
            format!("{} contacts were received from {customers} customers", self.ledger.offered),
        );
        must(
            self.proof.holds(),
            format!("{} of {} routing decisions differ on replay", self.proof.mismatches, self.proof.decisions),
        );
        must(
            self.review["conversations"] == customers,
            format!("{} of {customers} conversations were reviewed", self.review["conversations"]),
        );
        let solved = self.visits.iter().filter(|(at, _)| STORIES[*at].solved() == Some(true)).count();
        let confirmed = &self.outcomes["all"]["confirmed"];
        must(*confirmed == solved, format!("{solved} customers confirmed a resolution, but the log has {confirmed}"));
        faults
    }

    fn json(&self, faults: &[String]) -> Value {
        let (mut alerts, mut drafts) = (0, BTreeMap::<&str, u64>::new());
        let mut talks = Vec::new();
        for (story, visit, served) in self.stories() {
            alerts += u64::from(!served.alert.is_empty());
            if !served.draft.is_empty() {
                *drafts.entry(served.draft).or_default() += 1;
            }
            talks.push(json!({
                "conversation": visit.conversation, "wrote": story.says, "exit": visit.exit(), "summary": served.summary,
                "alert": served.alert, "draft": served.draft, "fault": visit.fault,
            }));
        }
        let exits: serde_json::Map<String, Value> =
            self.ledger.exits.reported().map(|(exit, count)| (exit.to_owned(), json!(count))).collect();
        let review = &self.review;
        json!({
            "customers": self.visits.len(), "exits": exits, "open": self.ledger.open(), "outcomes": self.outcomes,
            "alerts": alerts, "drafts": drafts, "talks": talks,
            "review": { "conversations": review["conversations"], "messages": review["messages"], "findings": review["findings"] },
            "parity": { "decisions": self.proof.decisions, "mismatches": self.proof.mismatches },
            "broken": faults,
        })
    }
}

/// One line for each conversation; with `verbose`, also what the human agent was shown.
fn print_conversations(found: &Found, verbose: bool, lang: Lang) {
    for (story, visit, served) in found.stories() {
        let result = match (visit.exit(), visit.met_a_human()) {
            ("served", true) => lang.say("Human agent  ", "人工接待"),
            ("served", false) => lang.say("AI agent     ", "智能助手"),
            ("customer_left", _) => lang.say("Customer left", "客户离开"),
            _ => lang.say("Not completed", "未能完成"),
        };
        println!("  {result}  {}", story.says.join(" / "));
        if verbose {
            served.summary.lines().for_each(|line| println!("      {line}"));
            for (name, text) in
                [(lang.say("alert", "警报"), served.alert.as_str()), (lang.say("suggested reply", "建议回复"), served.draft)]
            {
                if !text.is_empty() {
                    println!("      {name}: {text}");
                }
            }
        }
    }
}

fn print_details(found: &Found, outcomes: &str, lang: Lang) {
    print!("\n{outcomes}");
    println!("{}", lang.say("Quality review findings", "质检发现"));
    for finding in found.review["findings"].as_array().into_iter().flatten() {
        let text = |name: &str| finding[name].as_str().unwrap_or_default();
        println!("  {:<10} {:<16} {}", text("severity"), text("rule"), text("conversation"));
    }
}

fn print_summary(found: &Found, passed: bool, dir: Option<&Path>, lang: Lang) {
    let ended = |exit: &str, human: bool| {
        found.visits.iter().filter(|(_, visit)| visit.exit() == exit && visit.met_a_human() == human).count()
    };
    println!("\n{}", lang.say("Results", "演示结果"));
    for (english, chinese, count) in [
        ("conversations", "会话总数", found.visits.len()),
        ("completed by the AI agent", "由智能助手完成", ended("served", false)),
        ("completed by a human agent", "由人工坐席完成", ended("served", true)),
        (
            "left after the AI agent's answer, not counted as resolved",
            "智能助手答复后客户离开，不计为已解决",
            ended("customer_left", false),
        ),
        ("quality review findings", "质检发现", found.review["findings"].as_array().map_or(0, Vec::len)),
    ] {
        println!("  {count:>3}  {}", lang.say(english, chinese));
    }
    let decisions = found.proof.decisions;
    match (passed, lang) {
        (true, Lang::En) => println!("All checks passed. Replaying the log reproduced all {decisions} routing decisions."),
        (true, Lang::Zh) => println!("全部检查通过。重放日志后，{decisions} 次路由决策全部一致。"),
        (false, _) => println!("{}", lang.say(FAILED, FAILED_ZH)),
    }
    if let Some(dir) = dir {
        println!("{}", lang.say("For the full reports, run:", "如需完整报告，请运行："));
        println!("  tidegate outcomes {}", dir.display());
        println!("  tidegate review {} --rules examples/review/rules.toml", dir.display());
    }
}
