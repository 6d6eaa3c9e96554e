//! The controls of the workforce pages, in a shop with a past, a forecast and a published week.

mod nightly {
    use crate::controls::shop::Shop;
    use crate::controls::{crawl, finish, open, reload_if_stale};
    use crate::workforce::shop::Shop as Past;
    use serde_json::{Value, json};
    use std::time::{Duration, Instant};
    use tidegate_browser::PATIENCE;

    const PAST_DAYS: u32 = 28;

    async fn get(shop: &Shop, path: &str) -> Value {
        shop.call("GET", &format!("~/workforce/{path}"), Value::Null).await
    }

    async fn post(shop: &Shop, path: &str, body: Value) -> Value {
        shop.call("POST", &format!("~/workforce/{path}"), body).await
    }

    /// Starts a job, and returns its result.
    async fn work(shop: &Shop, path: &str, body: Value) -> Value {
        let (mut job, begun) = (post(shop, path, body).await, Instant::now());
        while job["state"] != "done" {
            assert!(job["error"].is_null() && begun.elapsed() < PATIENCE, "{path}: {job}");
            // Paces: asks again, and leaves the node the processor.
            tokio::time::sleep(Duration::from_millis(100)).await;
            job = get(shop, &format!("jobs/{}", job["id"].as_str().expect("an id"))).await;
        }
        job["result"].take()
    }

    /// Restores what pressing uses up: a forecast, and a newest week that is published and has a draft.
    async fn plan(shop: &Shop, past: Past) {
        if get(shop, "forecasts").await["forecasts"] == json!([]) {
            let data = work(shop, "data/history", json!({ "zone": past.zone() })).await;
            work(shop, "forecasts", json!({ "data": data["id"], "days": 14 })).await;
        }
        if get(shop, "schedules").await["schedules"] == json!([]) {
            let forecast = get(shop, "forecasts").await["forecasts"][0].take();
            work(shop, "schedules", json!({ "forecast": forecast["id"], "week": forecast["first"] })).await;
        }
        let newest = get(shop, "schedules").await["schedules"][0].take();
        let week = format!("schedules/{}", newest["week"].as_str().expect("a day"));
        let mut view = get(shop, &week).await;
        if view["version"] == 0 {
            view = post(shop, &format!("{week}/publish"), json!({ "revision": view["revision"], "accept_breaches": true })).await;
        }
        if view["is_draft"] == false {
            let people = view["people"].as_array().expect("people");
            let shift = people.iter().find_map(|person| person["shifts"].get(0)).expect("a shift");
            let lock = json!({ "op": "lock", "shift": shift["id"], "is_locked": shift["is_locked"] == false });
            post(shop, &format!("{week}/edits"), json!({ "revision": view["revision"], "edits": [lock] })).await;
        }
    }

    async fn pages(is_mine: impl Fn(&str) -> bool) {
        let Some(shop) = Shop::open(false).await else { return };
        let (past, token) = (Past::now(), shop.team_lead().await);
        shop.call("GET", "~/reports/queues?from=2020-01-01&to=2020-01-01", Value::Null).await;
        past.add_contacts(&shop.node.data_dir(), PAST_DAYS);
        shop.load("console", &token).await;
        open(&shop, "#/workforce").await;
        let tabs = "[...document.querySelectorAll('.workforce > nav a')].map((one) => one.dataset.tab).join(' ')";
        let pages = shop.browser.until(tabs).await;
        let mut faults = Vec::new();
        for page in pages.as_str().expect("names").split(' ').filter(|page| is_mine(page)) {
            let route = format!("#/workforce/{page}");
            let start = async || {
                reload_if_stale(&shop, "console", &token).await;
                plan(&shop, past).await;
                open(&shop, &route).await;
            };
            // An agent's notices go for good once they are marked as seen.
            let scope = json!({ "within": ".settings-content", "except": "#notices a", "route": route, "depth": 2 });
            faults.push(crawl(&shop, scope, &[], start).await);
        }
        assert!(!faults.is_empty(), "{pages}");
        finish(shop, &faults).await;
    }

    const FORECASTING: [&str; 5] = ["data", "forecast", "staffing", "accuracy", "events"];
    const SCHEDULING: [&str; 3] = ["schedule", "shift-types", "people"];

    #[tokio::test(flavor = "multi_thread")]
    async fn forecasting() {
        pages(|page| FORECASTING.contains(&page)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn scheduling() {
        pages(|page| SCHEDULING.contains(&page)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn following_the_day() {
        pages(|page| !FORECASTING.contains(&page) && !SCHEDULING.contains(&page)).await;
    }
}
