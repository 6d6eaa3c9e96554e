//! What holds for every route alike.

use crate::api::client::{Ask, Told};
use crate::api::stand::{Node, Stand};
use crate::support::sip::until;
use serde_json::{Value, json};

/// The channels serve all routes of these tags, or some.
const OTHER_TAGS: [&str; 3] = ["web", "mail", "desk"];
const STALE: &str = "\"0000000000000000000000000000000000000000000000000000000000000000\"";

struct Api {
    node: Node,
    stand: Stand,
}

/// An operation of the OpenAPI document.
struct Operation {
    method: String,
    path: String,
    described: Value,
}

impl Api {
    fn start() -> Self {
        let stand = Stand::new();
        Self { node: stand.start("127.0.0.1:0"), stand }
    }

    /// A request of the administrator. `~` stands for tenant 1.
    fn request(&self, method: &str, path: &str) -> Ask {
        Ask::new(method, &path.replace('~', "/v1/tenants/1")).by(&self.stand.token())
    }

    fn send(&self, request: Ask) -> Told {
        request.send(&self.node.address()).expect("a response")
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.send(self.request("GET", path)).good(200)
    }

    #[track_caller]
    fn etag(&self, path: &str) -> String {
        let read = self.send(self.request("GET", path));
        let etag = read.head.lines().find_map(|line| line.strip_prefix("etag: "));
        etag.unwrap_or_else(|| panic!("{path} has no ETag: {} {}", read.status, read.text)).trim().to_owned()
    }

    /// Creates a webhook that delivers nothing, and gives its path.
    fn webhook(&self) -> String {
        let body = json!({ "url": "https://receiver.example/hook", "paused": true });
        format!("~/webhooks/{}", text(&self.send(self.request("POST", "~/webhooks").json(&body)).good(201)["id"]))
    }

    /// Starts a task, and gives the response.
    fn task(&self, key: &str) -> Value {
        self.send(self.request("POST", "~/contacts").key(key).json(&json!({ "account": 1 }))).good(201)
    }

    /// The operations of the API's own crate and of the features.
    fn operations(&self) -> Vec<Operation> {
        let document = self.get("/v1/openapi.json");
        let mut found = Vec::new();
        for (path, item) in document["paths"].as_object().expect("paths") {
            for (method, described) in item.as_object().expect("operations") {
                if !OTHER_TAGS.contains(&text(&described["tags"][0])) {
                    found.push(Operation { method: method.to_uppercase(), path: path.clone(), described: described.clone() });
                }
            }
        }
        found
    }
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

#[test]
fn a_missing_body_is_an_empty_object_where_no_field_is_required() {
    let api = Api::start();
    let leave = format!("~/conversations/{}/leave", text(&api.task("task")["conversation"]));
    let first = api.send(api.request("POST", &leave).key("leave")).good(200);
    assert_eq!(api.send(api.request("POST", &leave).key("leave").json(&json!({}))).good(200), first, "it is the same request");
    api.send(api.request("POST", "~/seats/1/token")).good(201);
    api.send(api.request("POST", "/v1/auth/renew")).good(200);
    api.send(api.request("PUT", "~/queues/sales")).problem(400, "malformed");

    let document = api.get("/v1/openapi.json");
    let mut optional = 0;
    for Operation { method, path, described } in api.operations() {
        let body = &described["requestBody"];
        let Some(reference) = body["content"]["application/json"]["schema"]["$ref"].as_str() else { continue };
        let schema = document.pointer(&reference[1..]).expect("a schema");
        if method != "PUT" && schema["type"] == "object" && schema["required"].is_null() {
            assert_ne!(body["required"], true, "{method} {path}");
            optional += 1;
        }
    }
    assert!(optional > 10, "{optional}");
}

#[test]
fn no_write_succeeds_with_a_stale_etag() {
    let api = Api::start();
    let task = api.task("task");
    let webhook = api.webhook();
    api.send(api.request("POST", "~/customers").json(&json!({ "external_ids": ["wei"] }))).good(201);
    let value = |part: &str| match part {
        "{contact}" => text(&task["contact"]).to_owned(),
        "{conversation}" => text(&task["conversation"]).to_owned(),
        "{id}" => webhook.trim_start_matches("~/webhooks/").to_owned(),
        "{customer}" => "wei".to_owned(),
        _ if part.starts_with('{') => "1".to_owned(),
        _ => part.to_owned(),
    };
    let agent = api.send(api.request("POST", "~/seats/1/token")).good(201);
    let mut refused = 0;
    for Operation { method, path, described } in api.operations().into_iter().filter(|operation| operation.method != "GET") {
        let path = path.split('/').map(value).collect::<Vec<_>>().join("/");
        let needs_seat = described["security"][0]["agent_token"].is_array();
        let request = if needs_seat { Ask::new(&method, &path).by(text(&agent["token"])) } else { api.request(&method, &path) };
        let response = api.send(request.key("stale").with("if-match", STALE));
        assert!(described["responses"]["412"].is_object(), "{method} {path} does not declare 412");
        // A handler that checks the condition itself may first find fault with the rest of the request.
        let is_declared = described["parameters"].as_array().into_iter().flatten().any(|one| one["name"] == "If-Match");
        let expected = if is_declared { &[400, 404, 412, 422][..] } else { &[412][..] };
        assert!(expected.contains(&response.status), "{method} {path}: {} {}", response.status, response.text);
        refused += usize::from(response.status == 412);
    }
    assert!(refused > 50, "{refused}");
}

#[test]
fn a_write_needs_the_current_etag_and_its_retry_gets_the_first_response() {
    let api = Api::start();
    api.send(api.request("PUT", "/v1/tenants/8").json(&json!({ "name": "Acme", "size": "small" }))).good(201);
    api.send(api.request("POST", "~/customers").json(&json!({ "external_ids": ["wei"] }))).good(201);
    let contact = format!("~/contacts/{}", text(&api.task("task")["contact"]));
    let webhook = api.webhook();
    let account = "/v1/tenants/8/accounts/1";
    for (method, resource, action, body, is_keyed) in [
        ("PATCH", webhook.as_str(), "", json!({ "include_bodies": true }), true),
        ("DELETE", webhook.as_str(), "", json!({}), true),
        ("PUT", account, "", json!({ "name": "app", "delivery": "view", "weight": 2 }), true),
        ("DELETE", account, "", json!({}), false),
        ("DELETE", "~/customers/wei", "", json!({}), false),
        ("POST", contact.as_str(), "/cancel", json!({ "reason": "duplicate" }), true),
        ("PUT", "/v1/tenants/8", "", json!({ "name": "Apex" }), true),
        ("POST", "/v1/tenants/8", "/suspend", json!({}), true),
        ("DELETE", "/v1/tenants/8", "", json!({}), false),
    ] {
        let path = format!("{resource}{action}");
        let write =
            |key: &str, name: &str, value: &str| api.send(api.request(method, &path).key(key).with(name, value).json(&body));
        let etag = api.etag(resource);
        write(method, "if-match", STALE).problem(412, "changed");
        write(method, "if-none-match", "*").problem(412, "changed");
        assert_eq!(api.etag(resource), etag, "{method} {path}");

        let first = write(method, "if-match", &etag);
        assert!(first.status < 300, "{method} {path}: {}", first.text);
        if is_keyed {
            assert_eq!(write(method, "if-match", &etag).good(first.status), first.json(), "{method} {path}");
        }
        let late = write("another", "if-match", &etag);
        assert!(late.status >= 400, "{method} {path}: {}", late.text);
    }
}

#[test]
fn if_none_match_only_creates() {
    let api = Api::start();
    let create = |name: &str| {
        api.send(api.request("PUT", "/v1/tenants/8").with("if-none-match", "*").json(&json!({ "name": name, "size": "small" })))
    };
    api.send(api.request("PUT", "/v1/tenants/8").with("if-match", "*")).problem(412, "changed");
    create("Acme").good(201);
    create("Apex").problem(412, "changed");
    assert_eq!(api.get("/v1/tenants/8")["name"], "Acme");
}

#[test]
fn a_condition_is_checked_after_the_token() {
    let api = Api::start();
    let viewer = api.send(api.request("POST", "/v1/tokens").json(&json!({ "name": "wall", "role": "viewer" }))).good(201);
    for (method, path) in [("PUT", "/v1/tenants/1/accounts/1"), ("POST", "/v1/tenants/1/webhooks")] {
        let request = || Ask::new(method, path).with("if-match", STALE);
        api.send(request()).problem(401, "unauthorised");
        api.send(request().by(text(&viewer["token"]))).problem(403, "forbidden");
    }
    api.send(api.request("PUT", "/v1/tenants/9/accounts/1").with("if-match", STALE)).problem(404, "unknown-tenant");
}

#[test]
fn of_simultaneous_writes_with_one_etag_only_one_succeeds() {
    let api = Api::start();
    let etag = api.etag("~/accounts/1");
    let write = |weight: u16| {
        let body = json!({ "name": "shop", "delivery": "view", "weight": weight });
        api.send(api.request("PUT", "~/accounts/1").with("if-match", &etag).json(&body)).status
    };
    let mut statuses = std::thread::scope(|scope| {
        let write = &write;
        [2, 3, 4, 5].map(|weight| scope.spawn(move || write(weight))).map(|thread| thread.join().expect("no panic"))
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 412, 412, 412]);
}

#[test]
fn the_name_of_an_account_reads_back() {
    let api = Api::start();
    let etags = ["app", "kiosk"].map(|name| {
        api.send(api.request("PUT", "~/accounts/2").json(&json!({ "name": name, "delivery": "view" }))).good(200);
        assert_eq!(api.get("~/accounts/2")["name"], name);
        let channels = api.get("~/channels");
        let channel = channels["channels"].as_array().expect("channels").iter().find(|channel| channel["account"] == 2);
        assert_eq!(channel.expect("the account")["name"], name);
        api.etag("~/accounts/2")
    });
    assert_ne!(etags[0], etags[1]);
    assert_eq!(api.get("~/accounts/1")["name"], "shop");
}

#[test]
fn a_body_that_was_read_can_be_put_back() {
    let api = Api::start();
    let inbox = json!({
        "settings": { "identity_key_files": { "k1": "key" } },
        "secrets": { "key": "0123456789abcdef0123456789abcdef" },
        "files": { "note.txt": { "text": "hello" } },
    });
    for (path, body) in [
        ("/v1/tenants/8", json!({ "size": "small" })),
        ("/v1/tenants/8", json!({ "name": "Acme" })),
        ("~/agents/9", json!({ "name": "Ann", "skills": { "sales": 4 }, "login": "ann", "attributes": { "team": "a" } })),
        ("~/agents/10", json!({ "name": "Bo" })),
        ("~/accounts/2", json!({ "name": "app", "delivery": "view" })),
        ("~/accounts/3", json!({ "name": "sms", "delivery": "push", "queue": "sales", "answerable_s": 600, "answers": 5 })),
        ("~/resources/inbox/help", inbox),
    ] {
        let put = |body: &Value| api.send(api.request("PUT", path).json(body));
        let written = put(&body);
        assert!(written.status < 300, "{path}: {}", written.text);
        let mut read = api.get(path);
        put(&read).good(200);
        let again = api.get(path);
        // A resource gets a new revision with each write.
        if path.contains("/resources/") {
            read["etag"] = again["etag"].clone();
        }
        assert_eq!(again, read, "{path}");
        read["colour"] = json!("red");
        put(&read).problem(422, "unknown-field");
    }
}

#[test]
fn every_list_takes_a_limit() {
    let api = Api::start();
    let webhook = api.webhook();
    api.send(api.request("POST", "~/customers").json(&json!({ "external_ids": ["wei"] }))).good(201);
    let mut lists = 0;
    for Operation { method, path, described } in api.operations() {
        let id = text(&described["operationId"]);
        let is_list = id.starts_with("list") || id.starts_with("search") || path.contains("/reports/");
        // The presets are fields of one object, and the last hour always has 61 samples.
        if method != "GET" || !is_list || ["listCampaignPresets", "reportRecent"].contains(&id) {
            continue;
        }
        assert!(described["parameters"].as_array().expect("parameters").iter().any(|one| one["name"] == "cursor"), "{id}");
        // These need an agent with a schedule, or a campaign.
        if path.contains("/workforce/me/") || path.contains("{campaign}") {
            continue;
        }
        let value = |part: &str| match part {
            "{id}" => webhook.trim_start_matches("~/webhooks/").to_owned(),
            "{customer}" => "wei".to_owned(),
            "{kind}" => "inbox".to_owned(),
            "{name}" => "shop".to_owned(),
            _ if part.starts_with('{') => "1".to_owned(),
            _ => part.to_owned(),
        };
        let path = path.split('/').map(value).collect::<Vec<_>>().join("/");
        assert!(api.get(&format!("{path}?limit=1")).get("next_cursor").is_some(), "{id}");
        let refused = api.send(api.request("GET", &format!("{path}?limit=0"))).problem(400, "bad-parameter");
        assert_eq!(refused["field"], "limit", "{id}");
        for name in ["max", "offset"] {
            let refused = api.send(api.request("GET", &format!("{path}?{name}=1"))).problem(400, "unknown-parameter");
            assert_eq!(refused["field"], name, "{id}");
        }
        lists += 1;
    }
    assert!(lists > 40, "{lists}");
    api.send(api.request("GET", "~/reports/queues?format=csv&limit=1")).problem(400, "bad-parameter");
}

#[test]
fn cursors_lead_through_each_kind_of_list() {
    let api = Api::start();
    for tenant in [7, 8] {
        api.send(api.request("PUT", &format!("/v1/tenants/{tenant}")).json(&json!({ "size": "small" }))).good(201);
    }
    let transcript = format!("~/conversations/{}/messages", text(&api.task("task")["conversation"]));
    for (path, field, key) in [
        ("/v1/tenants", "tenants", "tenant"),
        ("~/agents", "agents", "seat"),
        ("~/live", "agents", "seat"),
        (transcript.as_str(), "items", "n"),
    ] {
        let keys = |page: &Value| page[field].as_array().expect("rows").iter().map(|row| row[key].clone()).collect::<Vec<_>>();
        let all = keys(&api.get(path));
        let mut page = api.get(&format!("{path}?limit=1"));
        let mut found = keys(&page);
        assert!(found.len() == 1 && all.len() > 1, "{path}: {page}");
        while let Some(cursor) = page["next_cursor"].as_str() {
            page = api.get(&format!("{path}?limit=1&cursor={cursor}"));
            found.extend(keys(&page));
            assert!(found.len() <= all.len(), "{path}: {found:?}");
        }
        assert_eq!(found, all, "{path}");
        let refused = api.send(api.request("GET", &format!("{path}?cursor=x"))).problem(400, "bad-parameter");
        assert_eq!(refused["field"], "cursor", "{path}");
    }
    api.send(Ask::new("GET", "/v1/tenants?limit=0")).problem(401, "unauthorised");
}

/// Each property of a response or a request, with the name of its schema and its neighbours.
fn properties<'a>(name: &'a str, schema: &'a Value, found: &mut Vec<(&'a str, &'a str, &'a Value)>) {
    let own = &schema["properties"];
    found.extend(own.as_object().into_iter().flatten().map(|(field, _)| (name, field.as_str(), own)));
    let parts = schema.as_object().into_iter().flat_map(|parts| parts.values()).chain(schema.as_array().into_iter().flatten());
    parts.for_each(|part| properties(name, part, found));
}

#[test]
fn timestamps_accounts_and_exits_have_one_form_in_every_schema() {
    let api = Api::start();
    let document = api.get("/v1/openapi.json");
    let mut all = Vec::new();
    document["components"]["schemas"].as_object().expect("schemas").iter().for_each(|(name, one)| properties(name, one, &mut all));
    let mut twins = 0;
    // The first is of the chat's protocol, and a campaign names its account. The twins are columns of reports.
    let exempt = ["WebHoursResponse", "CampaignSettings"];
    for (schema, field, neighbours) in all.into_iter().filter(|(schema, ..)| !exempt.contains(schema)) {
        let is = |kind: &str| neighbours[field]["type"].to_string().contains(kind);
        let is_timestamp = field.ends_with("_at") || field.ends_with("_since") || ["began", "ended", "not_before"].contains(&field);
        let names = match field {
            "account" if is("string") => vec!["account_id".to_owned()],
            "outcome" if neighbours["contact"].is_object() && neighbours["direction"].is_object() => vec!["exit".to_owned()],
            _ if is_timestamp && !is("boolean") => vec![format!("{field}_ms"), format!("{}_ms", field.trim_end_matches("_at"))],
            _ => continue,
        };
        assert!(names.iter().any(|name| neighbours[name].is_object()), "{schema}.{field} has no twin: {names:?}");
        twins += 1;
    }
    assert!(twins > 5, "{twins}");
    for Operation { path, described, .. } in api.operations() {
        let has = |name: &str| described["parameters"].as_array().into_iter().flatten().any(|one| one["name"] == name);
        // Workforce management counts in days.
        assert!(!has("from") || path.contains("/workforce/") || has("from_ms") && has("to_ms"), "{path}");
    }
}

#[test]
fn a_contact_is_found_and_reported_in_the_standard_forms() {
    let api = Api::start();
    let contact = api.task("task")["contact"].clone();
    api.send(api.request("POST", &format!("~/contacts/{}/cancel", text(&contact))).key("end").json(&json!({ "reason": "spam" })))
        .good(200);
    let found = until("the history", || Some(api.get("~/history?exit=cancelled")["contacts"][0].clone()).filter(Value::is_object));
    assert_eq!([&found["contact"], &found["exit"], &found["account_id"]], [&contact, &json!("cancelled"), &json!(1)]);
    assert_eq!(api.get("~/history?exit=served")["contacts"], json!([]));
    api.send(api.request("GET", "~/history?outcome=served")).problem(400, "unknown-parameter");

    let began_ms = found["began_ms"].as_u64().expect("a timestamp");
    let range = format!("from_ms={began_ms}&to_ms={}", began_ms + 1);
    assert_eq!(api.get(&format!("~/history?{range}"))["contacts"][0]["contact"], contact);
    assert_eq!(api.get(&format!("~/history?to_ms={began_ms}"))["contacts"], json!([]));
    api.send(api.request("GET", "~/history?from=2027-01-01&from_ms=0")).problem(400, "bad-parameter");
    let export = api.get(&format!("~/reports/contacts?{range}&zone=Asia/Shanghai"));
    assert_eq!([&export["from_ms"], &export["to_ms"]], [began_ms, began_ms + 1]);
    for field in ["began_ms", "ended_ms", "exit"] {
        assert_eq!(export["rows"][0][field], found[field], "{field}");
    }
    let row = &api.get(&format!("~/reports/channels?{range}"))["rows"][0];
    assert_eq!([&row["start_ms"], &row["account_id"]], [began_ms, 1]);
}

#[test]
fn a_task_starts_at_a_timestamp() {
    let api = Api::start();
    let start = jiff::Timestamp::from_second(jiff::Timestamp::now().as_second() + 3_600).expect("a timestamp");
    let create = |key: &str, body: Value| api.send(api.request("POST", "~/contacts").key(key).json(&body));
    let read = |created: Told| api.get(&format!("~/contacts/{}", text(&created.good(201)["contact"])));
    let by_number = read(create("number", json!({ "account": 1, "start_at_ms": start.as_millisecond() })));
    assert!(by_number["state"] == "scheduled" && by_number["starts_at_ms"].is_u64(), "{by_number}");
    create("text", json!({ "account": 1, "start_at": start.to_string() })).problem(422, "unknown-field");
    create("both", json!({ "account": 1, "start_at_ms": start.as_millisecond(), "start_in_ms": 1 })).problem(422, "bad-field");
}
