//! What the shop has beside its conversations, so that no page is empty: a document, a campaign and data for a forecast.

use super::TENANT;
use super::live::request;
use super::traffic::Person;
use crate::say::Lang;
use serde_json::{Value, json};
use std::time::Duration;

const CAMPAIGN_ROWS: u64 = 12;

pub(super) async fn add(base: &str, admin: &str, zone: &str, lang: Lang) -> anyhow::Result<()> {
    let ask = async |method: &str, path: &str, body: Value| {
        request(base, &format!("{method} /v1/tenants/{}/{path}", TENANT.0), admin, &body).await
    };
    let text = lang.say(
        "# Caring for candles\n\nTrim the wick to five millimetres before you light a candle. Burn it for at most four hours at a time.",
        "# 蜡烛保养\n\n点燃蜡烛前，请把烛芯修剪到五毫米。每次燃烧不要超过四小时。",
    );
    let document = json!({"settings": {"file": "candles.md"}, "files": {"candles.md": {"text": text}}});
    ask("PUT", "resources/document/candles", document).await?;

    let message = json!({
        "subject": lang.say("Your basket is waiting", "您的购物车还有商品"),
        "text": lang.say("Hello {name}, the sale ends tonight.", "{name}您好，大促今晚结束。"),
    });
    let name = lang.say("Basket reminder", "购物车提醒");
    let campaign =
        ask("POST", "campaigns", json!({"name": name, "channel": "email", "account": "email", "message": message})).await?;
    let row = |Person { name, email, .. }| json!({"addresses": [email], "attributes": {"name": name}});
    let rows: Vec<_> = (0..CAMPAIGN_ROWS).map(|number| row(Person::numbered(number, lang))).collect();
    let id = campaign["id"].to_string().replace('"', "");
    ask("POST", &format!("campaigns/{id}/rows"), json!({"rows": rows})).await?;

    while ask("GET", "reports/queues", Value::Null).await?["current"] != true {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    ask("POST", "workforce/data/history", json!({"zone": zone, "weeks": 2})).await.map(drop)
}
