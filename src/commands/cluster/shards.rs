//! The part of `tidegate cluster status` that shows every shard and edge, as the node that was asked has heard them.

use crate::failure::Failure;
use crate::say::Lang;
use serde_json::Value;

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn region(of: &Value, lang: Lang) -> String {
    of["region"].as_str().map_or(String::new(), |region| format!(" ({} {region})", lang.say("region", "区域")))
}

fn other_list(node: &Value, lang: Lang) -> &'static str {
    if node["list_differs"] != true {
        return "";
    }
    lang.say(
        "; its file lists other shards or nodes than the asked node's: make them equal and reload",
        "；其配置文件列出的分片或节点与被查询的节点不同：请改为一致后重载",
    )
}

/// None for a cluster without shards and edges.
pub(super) fn lines(status: &Value, lang: Lang) -> Vec<String> {
    let mut lines = Vec::new();
    for shard in list(&status["shards"]) {
        let state = match shard["state"].as_str() {
            Some("ready") if !list(&shard["missing_tenants"]).is_empty() => lang.say("incomplete", "数据不完整"),
            Some("ready") => lang.say("ready", "就绪"),
            Some("silent") => lang.say("does not answer", "无响应"),
            _ => lang.say("not ready", "未就绪"),
        };
        let own = if shard["id"] == status["shard"] { lang.say(", shown in detail above", "，详情见上") } else { "" };
        let (title, tenants) = (lang.say("shard", "分片"), lang.say("tenants", "租户数"));
        lines.push(format!("\n{title} {}{}: {state}, {tenants} {}{own}", shard["id"], region(shard, lang), shard["tenants"]));
        lines.extend(list(&shard["nodes"]).iter().map(|node| node_line(node, lang)));
        if !list(&shard["missing_tenants"]).is_empty() {
            lines.push(format!(
                "  {} {}",
                lang.say("it lacks the data of these tenants:", "缺少以下租户的数据："),
                shard["missing_tenants"]
            ));
        }
    }
    for edge in list(&status["edges"]) {
        let state =
            if edge["connected"] == true { lang.say("connected", "已连接") } else { lang.say("not connected", "未连接") };
        let gap = if lines.last().is_some_and(|last| last.starts_with(' ')) { "\n" } else { "" };
        let name = edge["name"].as_str().unwrap_or("-");
        lines.push(format!(
            "{gap}{} {name}{}: {state}{}",
            lang.say("edge", "边缘节点"),
            region(edge, lang),
            other_list(edge, lang)
        ));
    }
    for one in list(&status["moves"]) {
        let (tenant, from, to) =
            (lang.say("tenant", "租户"), lang.say("is moving from shard", "正从分片"), lang.say("to shard", "迁移到分片"));
        lines.push(format!("{tenant} {} {from} {} {to} {}", one["tenant"], one["from"], one["to"]));
    }
    lines
}

fn node_line(node: &Value, lang: Lang) -> String {
    let state = match node["silent_ms"].as_u64() {
        None => lang.say("never seen", "从未联系上").to_owned(),
        Some(ms) if ms >= 3_000 => format!("{} {} s", lang.say("silent for", "失联"), ms / 1_000),
        Some(_) if node["ready"] == true => lang.say("ready", "就绪").to_owned(),
        Some(_) => lang.say("not ready", "未就绪").to_owned(),
    };
    let cells: Vec<_> = list(&node["leads"]).iter().map(Value::to_string).collect();
    let leads = if cells.is_empty() {
        String::new()
    } else {
        format!(", {} {}", lang.say("leads cell", "主节点，单元"), cells.join(" "))
    };
    format!("  {}: {state}{leads}{}", node["name"].as_str().unwrap_or("-"), other_list(node, lang))
}

/// Fails if another shard cannot serve its tenants, or any shard lacks some.
pub(super) fn check(status: &Value) -> Result<(), Failure> {
    if let Some(shard) = list(&status["shards"]).iter().find(|shard| !list(&shard["missing_tenants"]).is_empty()) {
        return Err(Failure::check(format!(
            "shard {} lacks the tenants {}, which the directory lists there: repeat a creation that failed, restore the shard, \
             or bring a tenant back with `tidegate restore --tenant`",
            shard["id"], shard["missing_tenants"]
        )));
    }
    let is_down = |shard: &&Value| shard["state"] != "ready" && shard["id"] != status["shard"];
    let down: Vec<_> = list(&status["shards"]).iter().filter(is_down).map(|shard| format!("shard {}", shard["id"])).collect();
    if down.is_empty() {
        return Ok(());
    }
    Err(Failure::check(format!("{} cannot serve; ask its nodes for their status, or start them", down.join(" and "))))
}
