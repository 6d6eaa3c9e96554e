//! `tidegate replay`: a stopped node's log through the twin, from its first entry or its oldest snapshot.
//!
//! The log itself carries digests at its hash entries; the twin computes its own, and the two must agree. With `--policy` it is
//! no replay any more but a forecast ([`super::recorded`]).

use super::{print_json, recorded};
use crate::cli::Replay;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use tidegate_sim::twin::Keep;

pub fn run(args: &Replay, lang: Lang) -> Result<(), Failure> {
    if !args.policies.is_empty() {
        return recorded::run(args, lang);
    }
    let (report, _) = super::replay_log(&super::open_log(&args.journal)?, Keep::Contacts, &mut (), lang)
        .with_context(|| format!("{} cannot be replayed", args.journal.display()))
        .map_err(Failure::Input)?;
    let tenants: Vec<_> = report
        .tenants
        .iter()
        .map(|(id, t)| {
            let exits: serde_json::Map<_, _> =
                t.ledger.exits.reported().map(|(name, count)| (name.to_owned(), json!(count))).collect();
            json!({
                "tenant": id.0,
                "inputs": t.inputs,
                "decisions": t.digests.decision_count,
                "decisions_digest": format!("{:016x}", t.digests.decisions),
                "outputs_digest": format!("{:016x}", t.digests.outputs),
                "offered": t.ledger.offered,
                "open": t.ledger.open(),
                "exits": exits,
            })
        })
        .collect();
    let decisions: u64 = report.tenants.values().map(|t| t.digests.decision_count).sum();
    let unreadable: Vec<String> = report.unreadable.iter().map(ToString::to_string).collect();
    if args.json {
        print_json(&json!({
            "entries": report.entries, "decisions": decisions, "unreadable": unreadable, "tenants": tenants,
        }))?;
    } else {
        let units = (lang.say("entries", "个条目"), lang.say("decisions", "次分配决策"));
        println!("{}: {} {}, {decisions} {}", args.journal.display(), report.entries, units.0, units.1);
        for tenant in &tenants {
            println!("  {tenant}");
        }
        for line in &unreadable {
            println!("  {}{line}", lang.say("unreadable: ", "无法读取："));
        }
    }
    if report.unreadable_total > 0 {
        return Err(Failure::Check(anyhow!("{} part(s) of the log cannot be read", report.unreadable_total)));
    }
    Ok(())
}
