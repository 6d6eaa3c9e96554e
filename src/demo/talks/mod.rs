//! `tidegate demo --ai`: an AI agent and people on one floor, customers who write in Chinese and English, and what came of each of them.
//!
//! Everything is real: a node with the example of `examples/ai`, web connections, desks. What is promised is judged from what customers and desks
//! saw, the log from its replay; a broken promise is exit code 1. What became of it is said by `tidegate outcomes`, from the log alone: solved is what
//! a customer called so when he was asked, and nothing else.

mod customer;
mod person;
mod stories;

use super::directory;
use crate::ai::trust;
use crate::cli::Demo;
use crate::commands::outcomes;
use crate::commands::review::reviewed;
use crate::config;
use crate::failure::Failure;
use crate::floor::{Floor, FloorConfig, random};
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
use tidegate_core::ledger::exit_slugs;
use tidegate_router::cell::{CellConfig, Retain};
use tidegate_router::live::LiveConfig;
use tidegate_router::node::NodeConfig;
use tidegate_sim::twin::{Keep, Parity, journal, parity};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The rules that all conversations are held against.
const RULES: &str = include_str!("../../../examples/review/rules.toml");

/// Plays all stories at once and judges them.
pub async fn run(args: &Demo, lang: Lang) -> Result<(), Failure> {
    let (dir, _kept) = directory(args.dir.as_deref()).map_err(Failure::Input)?;
    let checked = config::demonstration(Some(None))?;
    let tenant = checked.tenants.first().context("the example has a tenant")?.id;
    let names = trust::by_symbol(&checked.ai);
    let people: Vec<_> = checked.tenants.iter().flat_map(|t| t.agents.iter().map(|(seat, _)| *seat)).collect();
    let people: Vec<_> = people.into_iter().filter(|seat| checked.ai.iter().all(|ai| ai.seat != *seat)).collect();
    eprintln!(
        "{}",
        lang.say(
            "customers in two languages, an AI agent with two FAQs, two people; all over real connections",
            "两种语言的客户、带两份常见问题的智能助手、两位人工坐席，全部走真实连接"
        )
    );
    let floor = Floor::start(floor_config(checked)?, &dir).await?;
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
        visits.push(visit.context("a customer's player ended by a panic")?);
    }
    visits.sort_by_key(|(at, _)| *at);
    let _ = over.send(true);
    let mut faults: Vec<String> = Vec::new();
    while let Some(agent) = agents.join_next().await {
        if let Err(error) = agent.context("an agent's player ended by a panic")? {
            faults.push(format!("an agent's desk failed: {error}"));
        }
    }
    let asked = floor.cells.first().query(tenant, |machine| (machine.ledger(), machine.check())).await;
    let (ledger, sound) = asked.map_err(|error| anyhow!("the node does not answer: {error:?}"))?;
    let decisions = floor.cells.first().cell().decisions(tenant);
    floor.drain().await?;
    let replayed = journal::replay_dir(&dir, Keep::DecisionDigests).context("the log cannot be replayed")?;
    let twin = replayed.tenants.get(&tenant).ok_or_else(|| anyhow!("the log does not know the tenant"))?;
    let proof = parity(&decisions, &twin.decision_digests);
    let review = reviewed(&dir, RULES)?;

    let (outcomes, told) = outcomes::of(&dir, tenant, &names, lang)?;

    let found = Found { visits, desks: desks.seen(), ledger, proof, review, outcomes };
    faults.extend(found.faults());
    faults.extend(sound.err().map(|what| format!("an invariant is broken: {what}")));
    let value = found.json(&faults);
    if args.json {
        println!("{value:#}");
    } else {
        print(&value, &told, lang, args.dir.as_deref());
    }
    if faults.is_empty() { Ok(()) } else { Err(Failure::check(faults.join("; "))) }
}

fn floor_config(checked: config::Checked) -> anyhow::Result<FloorConfig> {
    let cell = CellConfig { keep_decisions: true, retain: Retain::All, segment_bytes: 4 << 20, ..CellConfig::default() };
    let node = NodeConfig {
        name: "demo".into(),
        cell,
        live: LiveConfig::default(),
        tenants: checked.tenants,
        push: Vec::new(),
        policy_texts: None,
        events: None,
        webhooks: None,
        traces: None,
        keys: None,
    };
    Ok(FloorConfig {
        sealed: false,
        listen: "127.0.0.1:0".into(),
        cells: vec![node],
        cluster: None,
        inboxes: checked.inboxes,
        providers: Vec::new(),
        ai: checked.ai,
        reviews: checked.reviews,
        files: checked.files,
        secret: random()?.to_vec(),
        oidc: None,
        admins: Vec::new(),
        rates: Default::default(),
        tune: |_| {},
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
            must(said_by_ai().all(|item| is_labelled(&item.text)), "an AI agent's words are not marked");
            must(visit.items.iter().all(|item| item.kind != "whisper"), "a customer reads what is said among agents");
            let exit = visit.exit();
            match story.end {
                End::Confirms => must(exit == "served" && said_by_ai().count() > 1, "the answer did not come, or not the end"),
                End::Leaves => must(exit == "customer_left" && said_by_ai().count() > 0, "the answer did not come"),
                End::Person(reason) => {
                    must(
                        served.summary.lines().next().is_some_and(|line| line.ends_with(reason)),
                        "the summary names another reason",
                    );
                    must(story.says.iter().all(|text| served.summary.contains(text)), "the summary lacks what the customer wrote");
                    must(reason != "mood" || served.alert == "angry", "nobody was told that the customer is angry");
                    must(reason != "approval" || !served.draft.is_empty(), "there was no draft to approve");
                    must(exit == "served", "no person served to the end");
                }
                End::Elder => {
                    must(visit.items.iter().all(|item| !item.ai), "an elder met the machine");
                    must(exit == "served", "no person served to the end");
                }
            }
        }
        let customers = self.visits.len() as u64;
        let mut must = |holds: bool, what: String| {
            if !holds {
                faults.push(what);
            }
        };
        must(self.ledger.balanced() && self.ledger.open() == 0, format!("the ledger does not close: {:?}", self.ledger));
        must(self.ledger.offered == customers, format!("{} contacts came in of {customers} customers", self.ledger.offered));
        must(self.proof.holds(), format!("parity fails: {} of {} decisions differ", self.proof.mismatches, self.proof.decisions));
        must(self.review["conversations"] == customers, format!("{} conversations were reviewed", self.review["conversations"]));
        let solved = self.visits.iter().filter(|(at, _)| STORIES[*at].solved() == Some(true)).count();
        let confirmed = &self.outcomes["all"]["confirmed"];
        must(*confirmed == solved, format!("{solved} customers said that it is solved, and the log has {confirmed}"));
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
            exit_slugs().iter().zip(self.ledger.exits).map(|(exit, count)| ((*exit).to_owned(), json!(count))).collect();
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

fn print(value: &Value, outcomes: &str, lang: Lang, dir: Option<&Path>) {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for talk in value["talks"].as_array().into_iter().flatten() {
        let wrote: Vec<String> = talk["wrote"].as_array().into_iter().flatten().map(text).collect();
        println!("{:<22} {}", text(&talk["exit"]), wrote.join(" / "));
        let summary = text(&talk["summary"]);
        summary.lines().for_each(|line| println!("{:<24} {line}", ""));
        for (name, what) in [("alert", lang.say("alert:", "警报：")), ("draft", lang.say("the agent's draft was", "坐席对草稿："))]
        {
            if !text(&talk[name]).is_empty() {
                println!("{:<24} {what} {}", "", text(&talk[name]));
            }
        }
    }
    let count = |counts: &Value| -> String {
        let counts = counts.as_object().into_iter().flatten().filter(|(_, count)| **count != json!(0));
        counts.map(|(name, count)| format!("{name} {count}")).collect::<Vec<_>>().join(", ")
    };
    println!(
        "\n{} {}; {}; {} {}",
        lang.say("customers", "客户"),
        value["customers"],
        count(&value["exits"]),
        lang.say("open", "未结束"),
        value["open"]
    );
    print!("{outcomes}");
    println!("{} {}", lang.say("drafts:", "草稿："), count(&value["drafts"]));
    let findings = value["review"]["findings"].as_array().cloned().unwrap_or_default();
    println!("{} {}", lang.say("findings of the review:", "质检发现："), findings.len());
    for finding in &findings {
        println!("  {:<10} {:<16} {}", text(&finding["severity"]), text(&finding["rule"]), text(&finding["conversation"]));
    }
    println!(
        "{} {} ({} {})",
        lang.say("decisions repeated by the twin:", "孪生复现的决策："),
        value["parity"]["decisions"],
        value["parity"]["mismatches"],
        lang.say("differ", "处不同")
    );
    if let Some(dir) = dir {
        println!("tidegate outcomes {}", dir.display());
        println!("tidegate review {} --rules examples/review/rules.toml", dir.display());
    }
}
