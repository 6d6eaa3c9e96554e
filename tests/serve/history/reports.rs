//! What reports count, in each format, and on which day.

use super::{ALWAYS, Centre, ask, customer, fields, get, lin, serve, serve_new};
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon, take};
use serde_json::{Value, json};
use tidegate_channels::client::Begin;
use tidegate_channels::client::http::exchange;

on_both!(a_shift_is_reported_by_queue_channel_and_agent, contacts_and_agents_time_fall_on_the_right_day_when_the_clocks_change);

fn number(value: &Value) -> f64 {
    value.as_f64().expect("a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_reason_that_the_policy_lacks_is_reported_by_its_text() {
    let centre = Centre::new(None);
    let node = centre.site.start();
    for body in [json!({ "act": "sign_in" }), json!({ "act": "pause", "reason": "school run" })] {
        crate::serve::access::done(&node, Site::ADMIN, "POST", "seats/1/commands", body).await;
    }
    get(&node.base(), "history");
    assert_eq!(centre.query("SELECT reason FROM agent_states WHERE agent = 1 AND until_ms IS NULL"), "school run");
}

on_both!(an_agent_filter_gives_each_their_own_wait_and_transfer);

async fn an_agent_filter_gives_each_their_own_wait_and_transfer(centre: Centre) {
    let node = centre.site.start();
    let base = &node.base();
    let mut lin = node.desk("Lin").await;
    let mut page = node.customer().await;
    let claim = meet(&mut page, &mut lin).await;
    let file = soon("an upload", page.upload("receipt.txt", "text/plain", b"paid".to_vec())).await;
    soon("a file", page.send_file(&file)).await;
    let mut wang = node.desk("Wang").await;
    soon("transfer", lin.transfer_to_queue(&claim.claim, "support")).await;
    let second = take(&mut wang).await;
    soon("wrap-up", lin.wrap_up(&claim.claim, "no-sale")).await;
    soon("a reply", wang.send_text(&second.claim, "Refunded")).await;
    soon("end", wang.end(&second.claim)).await;
    soon("wrap-up", wang.wrap_up(&second.claim, "solved")).await;

    let total = |filter: &str| get(base, &format!("reports/queues?{ALWAYS}{filter}"))["total"].take();
    let counts = |total: &Value| fields(total, ["contacts", "answered", "handled", "transfers"]);
    let [all, first, last] = ["", "&agent=1", "&agent=3"].map(total);
    assert_eq!([counts(&first), counts(&last)], [json!([0, 1, 1, 1]), json!([1, 0, 1, 0])]);
    assert!((number(&first["aht_s"]) + number(&last["aht_s"]) - number(&all["aht_s"])).abs() < 0.01, "{first} {last} {all}");
    assert_eq!([1, 3].map(|seat| super::found(base, &format!("counted=answered&agent={seat}")).len()), [1, 0]);

    // Whoever may look a conversation up may also open its files.
    let path = format!("/v1/desk/files/{}?conversation={}", file.file, claim.conversation);
    let token = |name| crate::serve::access::link(&node, name).expect("a token");
    assert_eq!(["Lin", "Chen"].map(|name| node.admin_request("GET", &path, &token(name), "", "").status), [200, 404]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wait_can_count_only_opening_hours() {
    let centre = Centre::new(None);
    centre.site.edit("policy.toml", "wrap_up = \"15s\"", "hours = 'office'\nclosed = 'wait'\nasync = true");
    centre.site.edit(
        "policy.toml",
        "[desk]",
        "[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-fri = '09:00-17:00' }\n[desk]",
    );
    let server = centre.start_at("2031-03-01T12:00:00Z").await;
    let mut page = customer(&server.base()).await;
    soon("a message on Saturday", page.send_text("Hello")).await;
    server.drain().await.expect("drained");
    let server = centre.start_at("2031-03-03T09:10:00Z").await;
    let mut desk = lin(&server).await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "Good morning")).await;
    soon("end", desk.end(&claim.claim)).await;
    for report in ["queues", "channels", "stays"] {
        let minutes = |more| number(&get(&server.base(), &format!("reports/{report}?{ALWAYS}{more}"))["total"]["asa_s"]) / 60.0;
        assert_eq!(["", "&opening_hours=true"].map(|more| minutes(more).round() as u64), [45 * 60 + 10, 10], "{report}");
    }
    server.drain().await.expect("drained");
}

async fn a_shift_is_reported_by_queue_channel_and_agent(centre: Centre) {
    centre.site.edit("tidegate.toml", "name = \"Wang\"", "name = '=HYPERLINK(\"王\")'");
    let node = centre.site.start();
    let base = &node.base();
    let mut impatient = node.customer().await;
    soon("begin", impatient.begin(&Begin::default())).await;
    soon("leave", impatient.leave()).await;
    let mut lin = node.desk("Lin").await;
    let mut happy = serve_new(&node, &mut lin, "hello").await;
    soon("an answer", happy.answer(2, "satisfied", 5)).await;

    let mut moved = node.customer().await;
    let claim = meet(&mut moved, &mut lin).await;
    let mut wang = node.desk("=HYPERLINK(\"王\")").await;
    soon("transfer", lin.transfer_to_queue(&claim.claim, "support")).await;
    let second = take(&mut wang).await;
    soon("wrap-up", lin.wrap_up(&claim.claim, "no-sale")).await;
    soon("end", wang.end(&second.claim)).await;
    soon("wrap-up", wang.wrap_up(&second.claim, "solved")).await;
    soon("an answer", moved.answer(3, "satisfied", 2)).await;
    soon("pause", wang.pause("lunch")).await;
    // The first customer comes again, and stays.
    meet(&mut happy, &mut lin).await;

    let queues = get(base, &format!("reports/queues?{ALWAYS}"));
    let counts = [
        "queue",
        "contacts",
        "open",
        "offered",
        "answered",
        "abandoned",
        "service_level",
        "handled",
        "transfers",
        "csat",
        "dispositions",
    ];
    assert_eq!(fields(&queues["rows"][0], counts), json!(["sales", 2, 1, 2, 1, 1, 0.5, 1, 0, 1.0, {"sold": 1}]));
    assert_eq!(fields(&queues["rows"][1], counts), json!(["support", 1, 0, 1, 1, 0, 1.0, 1, 1, 0.0, {"solved": 1}]));
    let channels = get(base, &format!("reports/channels?{ALWAYS}&channel=web"));
    assert_eq!(fields(&channels["rows"][0], ["account", "channel", "kind", "offered"]), json!(["1", "shop", "web", 3]));
    assert_eq!(channels["total"], queues["total"]);
    assert_eq!(get(base, &format!("reports/queues?{ALWAYS}&queue=support"))["total"]["offered"], 1);

    // The times are those of the transcript and the segments.
    let contact = get(base, "history/3");
    let at = |item: &str| {
        contact["items"].as_array().expect("items").iter().find(|row| row["item"] == item).map(|row| number(&row["at_ms"]))
    };
    let wait_ms = at("assigned").expect("assigned") - at("queued").expect("queued");
    let parts = contact["segments"].as_array().expect("segments");
    assert_eq!(
        parts.iter().map(|part| fields(part, ["agent", "outcome"])).collect::<Value>(),
        json!([["1", "transferred"], ["3", "completed"]])
    );
    assert_eq!(parts[0]["talk_ms"].as_f64(), at("transferred").zip(at("assigned")).map(|(end, start)| end - start));
    let handle_ms: f64 = parts.iter().map(|part| number(&part["talk_ms"]) + number(&part["wrap_up_ms"])).sum();
    assert_eq!(fields(&queues["rows"][1], ["asa_s", "aht_s"]), json!([wait_ms / 1e3, handle_ms / 1e3]));
    assert_eq!(get(base, "history/2")["returned_ms"], get(base, "history/4")["began_ms"]);

    let agents = get(base, &format!("reports/agents?{ALWAYS}"));
    let counts = ["agent", "offered", "answered", "handled", "transfers", "csat", "dispositions"];
    assert_eq!(fields(&agents["rows"][0], counts), json!(["3", 1, 1, 1, 0, 0.0, {"solved": 1}]));
    assert_eq!(fields(&agents["rows"][1], counts), json!(["1", 3, 3, 2, 1, 1.0, {"sold": 1, "no-sale": 1}]));
    let wang = &agents["rows"][0];
    assert_eq!(fields(wang, ["time_handling_s", "time_wrap_up_s"]), fields(wang, ["talk_s", "wrap_up_s"]));
    assert!(
        number(&wang["pauses"]["lunch"]) <= number(&wang["time_paused_s"]) && (0.0..=1.0).contains(&number(&wang["occupancy"])),
        "{wang}"
    );

    let csv = ask(base, Site::ADMIN, &format!("reports/agents?{ALWAYS}&format=csv")).text;
    assert!(csv.starts_with("\u{feff}start,agent,name,kind,offered,") && csv.contains(",dispositions.no-sale,"), "{csv}");
    assert!(csv.contains("\n2020-01-01T00:00:00+00:00,3,\"'=HYPERLINK(\"\"王\"\")\",human,1,"), "{csv}");
    let (bearer, path) = (format!("Bearer {}", Site::ADMIN), format!("/v1/tenants/1/reports/agents?{ALWAYS}&format=xlsx"));
    let (_, book) = soon("a workbook", exchange(base, "GET", &path, &[("authorization", &bearer)], Vec::new())).await;
    std::fs::write(centre.site.path("agents.xlsx"), book).expect("written");
    if let Some(python) = std::env::var_os("TIDEGATE_PYTHON") {
        let read = "import openpyxl, sys; s = openpyxl.load_workbook(sys.argv[1]).active; print(s['C2'].data_type, s['C2'].value[:4], s['E3'].value)";
        let output =
            std::process::Command::new(python).args(["-c", read]).arg(centre.site.path("agents.xlsx")).output().expect("it runs");
        assert_eq!(String::from_utf8_lossy(&output.stdout), "s =HYP 3\n", "{output:?}");
    } else {
        println!("SKIPPED: TIDEGATE_PYTHON names no Python with openpyxl (./verify installs one)");
    }

    assert_eq!(centre.query("SELECT queue, outcome, agent_name, channel FROM contacts WHERE contact = 2"), "sales|served|Lin|shop");
    assert_eq!(
        centre.query("SELECT contact, disposition FROM dispositions ORDER BY contact, segment"),
        "2|sold\n3|no-sale\n3|solved"
    );
    assert_eq!(centre.query("SELECT contact, satisfied FROM surveys ORDER BY contact"), "2|5\n3|2");
    assert_eq!(centre.query("SELECT sender FROM messages WHERE contact = 2 ORDER BY n"), "customer\nagent");
    assert_eq!(centre.query("SELECT state, reason FROM agent_states WHERE agent = 3 AND until_ms IS NULL"), "paused|lunch");
    assert_eq!(centre.query("SELECT count(*) FROM tickets UNION ALL SELECT count(*) FROM findings"), "0\n0");

    for (query, field) in [
        ("from=yesterday", "from"),
        ("from=2026-11-12&to=2026-11-10", "to"),
        ("zone=Mars/Base", "zone"),
        ("interval=7m", "interval"),
        ("from=2020-01-01&interval=5m", "interval"),
        ("queue=sails", "queue"),
        ("channel=fax", "channel"),
    ] {
        assert_eq!(
            ask(base, Site::ADMIN, &format!("reports/queues?{query}")).problem(400, "bad-parameter")["field"],
            field,
            "{query}"
        );
    }
}

async fn contacts_and_agents_time_fall_on_the_right_day_when_the_clocks_change(centre: Centre) {
    // Berlin's 25 October 2026 has 25 hours: from 22:00 UTC the day before to 23:00.
    let mut page = None;
    for time in
        ["2026-10-24T21:50:00Z", "2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z", "2026-10-25T22:50:00Z", "2026-10-25T23:10:00Z"]
    {
        let server = centre.start_at(time).await;
        let (base, mut desk) = (server.base(), lin(&server).await);
        // One customer comes every time.
        let token = page.get_or_insert(customer(&base).await.token().to_owned());
        serve(&mut soon("a page", tidegate_channels::client::WebClient::connect(&base, token, 0)).await, &mut desk, "hello").await;
        server.drain().await.expect("drained");
    }
    let server = centre.start_at("2026-11-05T00:00:00Z").await;
    let rows = |report: &str, query: &str, column: &str| -> Value {
        let report = get(&server.base(), &format!("reports/{report}?zone=Europe/Berlin&{query}"));
        report["rows"].as_array().expect("rows").iter().map(|row| fields(row, ["start", column])).collect()
    };
    let days = json!([["2026-10-24T00:00:00+02:00", 1], ["2026-10-25T00:00:00+02:00", 3], ["2026-10-26T00:00:00+01:00", 1]]);
    assert_eq!(rows("queues", "from=2026-10-24&interval=day", "offered"), days);
    let hours = json!([["2026-10-25T02:00:00+02:00", 1], ["2026-10-25T02:00:00+01:00", 1], ["2026-10-25T23:00:00+01:00", 1]]);
    assert_eq!(rows("queues", "to=2026-10-25&interval=1h", "offered"), hours);
    assert_eq!(rows("queues", "from=2026-10-25T02:00:00+01:00&to=2026-10-25T23:00:00Z", "offered")[0][1], 2);
    assert_eq!(rows("queues", "from=2026-10-01", "repeat_7d")[0][1], 0.8);
    // The agent never signed out, so every second of that day is in some state.
    let total = &get(&server.base(), "reports/agents?zone=Europe/Berlin&to=2026-10-25")["total"];
    let seconds: f64 =
        total.as_object().expect("a row").iter().filter(|(name, _)| name.starts_with("time_")).map(|(_, time)| number(time)).sum();
    assert!((seconds - 25.0 * 3_600.0).abs() < 0.01, "{total}");
    server.drain().await.expect("drained");
}
