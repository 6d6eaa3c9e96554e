//! `tidegate cluster move --shard` and `tidegate cluster rebalance`: moves between shards, followed to their end.

use super::{ask, say};
use crate::cli::Asked;
use crate::commands::print_json;
use crate::failure::Failure;
use crate::say::Lang;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const LOOK: Duration = Duration::from_millis(100);
/// For so long a node may fail to say how a move stands.
const SILENCE_MAX: Duration = Duration::from_secs(30);

fn path(tenant: u64) -> String {
    format!("/v1/tenants/{tenant}/move")
}

/// Begins a move and returns when it has ended. Stopping the command does not stop the move.
fn carry_out(at: &Asked, tenant: u64, body: &Value, is_quiet: bool, lang: Lang) -> Result<Value, Failure> {
    let mut state = ask(at, "POST", &path(tenant), body.to_string().into_bytes(), 202)?;
    let (mut shown, mut heard) = (Value::Null, Instant::now());
    loop {
        if state["phase"] == "settled" && state["shard"] != body["shard"] {
            return Err(Failure::check(lang.say("the move was cancelled", "迁移已取消")));
        }
        if !is_quiet && state != shown {
            let phase = match state["phase"].as_str() {
                Some("copying") => lang.say("is being copied to shard", "正在复制到分片"),
                Some("switching") => lang.say("is switching to shard", "正在切换到分片"),
                Some("cleaning") => lang.say("has copies left to remove, and is served by shard", "尚有副本待清除，现位于分片"),
                _ => lang.say("is in shard", "现位于分片"),
            };
            let shard = if state["to"].is_null() { &state["shard"] } else { &state["to"] };
            let delay = match state["waits_for"].as_str() {
                Some("calls") => lang.say("; waiting for its calls to end", "；正在等待通话结束"),
                Some("history") => lang.say("; waiting for the history to catch up", "；正在等待历史会话写入追平"),
                Some(_) => lang.say("; waiting for a shard that has no leader", "；正在等待没有主节点的分片"),
                None => "",
            };
            say(&format!("{} {tenant} {phase} {shard}{delay}", lang.say("tenant", "租户")))?;
        }
        if state["phase"] == "settled" {
            return Ok(state);
        }
        shown = state.clone();
        std::thread::park_timeout(LOOK);
        match ask(at, "GET", &path(tenant), Vec::new(), 200) {
            Ok(now) => (state, heard) = (now, Instant::now()),
            Err(Failure::Check(_)) if heard.elapsed() < SILENCE_MAX => {}
            Err(failure) => return Err(failure),
        }
    }
}

pub(super) fn to_shard(
    at: &Asked,
    tenant: u32,
    (shard, cell): (u32, Option<u32>),
    as_json: bool,
    lang: Lang,
) -> Result<(), Failure> {
    let body = cell.map_or_else(|| json!({ "shard": shard }), |cell| json!({ "shard": shard, "cell": cell }));
    let state = carry_out(at, tenant.into(), &body, as_json, lang)?;
    if as_json { print_json(&state) } else { Ok(()) }
}

pub(super) fn cancel(at: &Asked, tenant: u32, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let state = ask(at, "DELETE", &path(tenant.into()), Vec::new(), 200)?;
    if as_json {
        return print_json(&state);
    }
    say(&format!("{} {tenant} {} {}", lang.say("tenant", "租户"), lang.say("stays in shard", "留在分片"), state["shard"]))
}

pub(super) fn rebalance(at: &Asked, apply: bool, as_json: bool, lang: Lang) -> Result<(), Failure> {
    let plan = ask(at, "GET", "/v1/rebalance", Vec::new(), 200)?;
    let list = |name: &str| plan[name].as_array().cloned().unwrap_or_default();
    let (moves, shard, unit) = (list("moves"), lang.say("shard", "分片"), lang.say("contacts an hour", "个会话/小时"));
    if as_json {
        print_json(&plan)?;
    } else {
        for one in list("shards") {
            say(&format!("{shard} {}: {} -> {} {unit}", one["shard"], one["contacts_per_hour"], one["contacts_per_hour_after"]))?;
        }
        for one in &moves {
            let (tenant, load) = (lang.say("tenant", "租户"), &one["contacts_per_hour"]);
            say(&format!("{tenant} {} ({load} {unit}): {shard} {} -> {}", one["tenant"], one["from"], one["to"]))?;
        }
        if moves.is_empty() {
            say(lang.say("no move would even out the load", "没有能使负载更均衡的迁移"))?;
        } else if !apply {
            say(lang.say("nothing was moved; add --apply to make these moves", "尚未迁移；加上 --apply 即可执行这些迁移"))?;
        }
    }
    for one in moves.iter().filter(|_| apply) {
        carry_out(at, one["tenant"].as_u64().unwrap_or(0), &json!({ "shard": one["to"] }), as_json, lang)?;
    }
    Ok(())
}
