//! What holds for every route alike.

use crate::api::client::{Ask, Told};
use crate::api::stand::{Node, Stand};
use serde_json::{Value, json};

/// Other crates serve all routes of these tags, or some.
const OTHER_TAGS: [&str; 7] = ["workforce", "campaigns", "tools", "cards", "web", "mail", "desk"];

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

    /// Starts a task, and gives the response.
    fn task(&self, key: &str) -> Value {
        self.send(self.request("POST", "~/contacts").key(key).json(&json!({ "account": 1 }))).good(201)
    }

    /// The operations that the API's own crate declares.
    fn operations(&self) -> Vec<Operation> {
        let document = self.get("/v1/openapi.json");
        let mut found = Vec::new();
        for (path, item) in document["paths"].as_object().expect("paths") {
            for (method, described) in item.as_object().expect("operations") {
                if !OTHER_TAGS.contains(&text(&described["tags"][0])) && !path.ends_with("/sip-trace") {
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
    api.send(api.request("PUT", "~/accounts/2")).problem(400, "malformed");

    let document = api.get("/v1/openapi.json");
    let mut optional = 0;
    for Operation { method, path, described } in api.operations() {
        let body = &described["requestBody"];
        let Some(reference) = body["content"]["application/json"]["schema"]["$ref"].as_str() else { continue };
        let schema = document.pointer(&reference[1..]).expect("a schema");
        if schema["type"] == "object" && schema["required"].is_null() {
            assert_ne!(body["required"], true, "{method} {path}");
            optional += 1;
        }
    }
    assert!(optional > 20, "{optional}");
}
