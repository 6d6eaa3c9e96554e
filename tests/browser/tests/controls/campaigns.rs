//! The controls of the campaigns' pages.

mod nightly {
    use crate::campaigns::{create, shop};
    use crate::controls::shop::marked;
    use crate::controls::{crawl, finish, open};
    use serde_json::{Value, json};

    #[tokio::test(flavor = "multi_thread")]
    async fn form_rows_and_do_not_call_list() {
        let Some((shop, _provider)) = shop(false).await else { return };
        shop.load("console", shop.node.admin()).await;
        let values = json!({ "^country": "US", "^address(es)? ": "+12125550142", "^rules-zone ": "UTC" });
        let mut faults = Vec::new();
        for (page, expected) in [("new", "add-trigger"), ("do-not-call", "list-check")] {
            let route = format!("#/campaigns/{page}");
            let scope = json!({ "route": route, "values": values });
            faults.push(crawl(&shop, scope, &[expected], async || open(&shop, &route).await).await);
        }
        let start = async || {
            for old in shop.call("GET", "~/campaigns", Value::Null).await["campaigns"].as_array().expect("campaigns") {
                if old["state"] == "running" {
                    shop.call("POST", &format!("~/campaigns/{}/pause", old["id"]), Value::Null).await;
                }
            }
            let name = marked(&std::time::UNIX_EPOCH.elapsed().expect("a time").as_millis().to_string());
            let path = create(&shop, json!({ "name": name, "account": "hotline", "queue": "sales" }), &["+15552220101"]).await;
            open(&shop, &format!("#/{path}")).await;
        };
        let scope = json!({ "route": "#/campaigns/", "within": "#campaign", "values": values });
        faults.push(crawl(&shop, scope, &["start-now", "campaign-pause", "button stop", "button import", "export"], start).await);
        finish(shop, &faults).await;
    }
}
