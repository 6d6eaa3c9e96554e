//! Exporting a tenant, and deleting it.

use super::{Centre, found, serve_new};
use crate::serve::access::is_closed;
use crate::serve::configured::Site;
use crate::serve::files::picture;
use crate::serve::talk::soon;
use crate::serve::tenancy::Stream;
use crate::serve::tenancy::lifecycle::{await_deleted, export, fill, last_problem, stores_with};
use crate::serve::workplace::{PASSWORD, ask, get, join, ok, sign_in};
use serde_json::{Value, json};
use tidegate_channels::client::Begin;

const ADMIN: &str = Site::ADMIN;

on_both!(an_export_has_everything_but_what_was_erased, a_deleted_tenant_leaves_no_row_file_key_or_login);

async fn an_export_has_everything_but_what_was_erased(centre: Centre) {
    let node = centre.site.start();
    let mut desk = node.desk("Lin").await;
    let (kept, erased) =
        (serve_new(&node, &mut desk, "退款 \"kept\"\nplease").await, serve_new(&node, &mut desk, "forget me").await);
    drop(desk);
    ok(&node, ADMIN, "POST", &format!("~/conversations/{}/erase", erased.conversation()), json!({}));
    fill(&node, ADMIN, 1);
    fill(&node, ADMIN, 7);
    // More than one page of conversations.
    for _ in 0..210 {
        assert_eq!(crate::serve::resources::post(&node, ADMIN, "~/contacts", json!({ "account": 1 })).status, 201);
    }
    let supervisor = join(&node, "sue", json!({ "role": "supervisor", "tenant": 1 }));
    ask(&node, &supervisor, "GET", "~/export", Value::Null).problem(403, "forbidden");

    let export = export(&node, 1);
    let lines: Vec<Value> = export.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
    let of = |kind: &str| lines.iter().filter(|line| line["type"] == kind).collect::<Vec<_>>();
    assert_eq!(lines[0], json!({ "type": "tenant", "format": 1, "tenant": 1, "name": "Acme" }));
    assert_eq!(
        lines[lines.len() - 1],
        json!({ "type": "end", "customers": 1, "conversations": 213, "items": of("item").len(), "calls": 0 })
    );
    let customer = of("customer")[0];
    assert_eq!(customer["customer"]["name"], "Wei");
    let is_weis = |line: &&&Value| line["contacts"][0]["customer"] == customer["customer_ids"][0];
    assert_eq!(of("conversation").iter().filter(is_weis).count(), 1);
    let said = |conversation: &str| {
        let own =
            of("item").into_iter().find(|line| line["conversation"] == conversation && line["item"]["item"] == "from_customer");
        own.expect("a message")["item"].clone()
    };
    assert_eq!(said(kept.conversation())["text"], "退款 \"kept\"\nplease");
    assert!(said(erased.conversation())["erased"] == true && !export.contains("forget me"));
    assert!(get(&node, ADMIN, "audit").to_string().contains("tenant.export"));
}

/// The tables that have a row of a tenant.
fn tables_with(centre: &Centre, tenant: u64) -> Vec<String> {
    let tables = centre.query(match centre.postgres {
        Some(_) => {
            "SELECT table_name FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
             WHERE table_schema = 'public' AND table_type = 'BASE TABLE' AND column_name = 'tenant'"
        }
        None => "SELECT t.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.name = 'tenant'",
    });
    let all =
        tables.lines().map(|table| (table, format!("tenant = {tenant}"))).chain([("search", format!("rowid >> 32 = {tenant}"))]);
    let has_rows = |(table, own): &(&str, String)| centre.query(&format!("SELECT count(*) FROM {table} WHERE {own}")) != "0";
    all.filter(has_rows).map(|(table, _)| table.to_owned()).collect()
}

async fn a_deleted_tenant_leaves_no_row_file_key_or_login(centre: Centre) {
    centre.site.edit("tidegate.toml", "segment_mib = 1", "segment_mib = 1\nwebhooks.allow_inside = true");
    let node = centre.site.start();
    let (mut desk, mut page) = (node.desk("Lin").await, node.customer().await);
    serve_new(&node, &mut desk, "hello").await;
    assert_eq!(found(&node.base(), "q=hello"), [1]);
    soon("begin", page.begin(&Begin::default())).await;
    let file = soon("an upload", page.upload("a.png", "image/png", picture(2_000))).await;
    soon("a file", page.send_file(&file)).await;
    [1, 7].into_iter().for_each(|id| fill(&node, ADMIN, id));
    // Nothing of this type happens, so nothing is sent.
    ok(&node, ADMIN, "POST", "~/webhooks", json!({ "url": format!("{}/hook", node.base()), "types": ["policy.activated"] }));
    let owner = join(&node, "ann", json!({ "role": "admin", "tenant": 1 }));
    let events = Stream::open(&node, ADMIN, "tenants/1/events");
    let before = tables_with(&centre, 1);
    assert!(
        ["contact", "item", "segment", "agent", "search"].iter().all(|table| before.iter().any(|own| own == table)),
        "{before:?}"
    );

    ask(&node, &owner, "DELETE", "tenants/1", Value::Null).problem(403, "forbidden");
    ask(&node, ADMIN, "GET", "~/deletion", Value::Null).problem(404, "unknown-item");
    ask(&node, ADMIN, "DELETE", "tenants/2", Value::Null).problem(404, "unknown-tenant");
    assert_eq!(ask(&node, ADMIN, "DELETE", "tenants/1", Value::Null).status, 202);
    ask(&node, ADMIN, "GET", "~/queues", Value::Null).problem(410, "tenant-deleted");
    assert!(last_problem(&mut page).await.contains("tenant-deleted"));
    is_closed(&mut desk).await;
    assert!(events.rest().contains("/problems/tenant-deleted"));
    await_deleted(&node, ADMIN, 1);
    assert_eq!(tables_with(&centre, 1), [""; 0]);
    assert!(tables_with(&centre, 7).contains(&"contact".to_owned()));
    assert!(node.terminate().0.success());
    let data = centre.site.path("data");
    assert_eq!(stores_with(&data, 1), [""; 0]);
    assert_eq!(stores_with(&data, 7), ["documents", "keys", "tokens"]);
    let count =
        |dir: &str| std::fs::read_dir(data.join(dir)).expect(dir).flatten().filter(|file| file.file_name() != "lock").count();
    assert_eq!([count("webhooks"), count("policies")], [0, 1], "the policy that is left is tenant 7's");

    // The configuration still names it.
    let node = centre.site.start();
    node.says("tenant 1 was deleted and is not created again");
    ask(&node, ADMIN, "PUT", "tenants/1", json!({})).problem(410, "tenant-deleted");
    assert_eq!(ask(&node, ADMIN, "DELETE", "tenants/1", Value::Null).json()["state"], "deleted");
    assert_eq!(get(&node, ADMIN, "tenants")["tenants"].as_array().map(Vec::len), Some(1));
    assert_eq!([sign_in(&node, "ann", PASSWORD).status, ask(&node, &owner, "GET", "auth/me", Value::Null).status], [401; 2]);
    assert_eq!(get(&node, ADMIN, "users")["users"], json!([]));
    assert!(get(&node, ADMIN, "audit").to_string().contains("tenant.deleted"));
    assert_eq!(tables_with(&centre, 1), [""; 0]);
}
