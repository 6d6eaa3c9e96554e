//! Released HTTP operations, problem types and pages stay as they were.

use super::facts::Facts;
use super::schema::{Direction, describe, elements, entries, resolve};
use serde_json::{Value, json};
use tidegate_model::problem::PROBLEMS;

/// Served, but not part of the OpenAPI document.
const PAGES: [&str; 14] = [
    "/",
    "/chat",
    "/chat/",
    "/console",
    "/console/",
    "/desk",
    "/desk/",
    "/practice",
    "/practice/",
    "/sign-in",
    "/sign-in/",
    "/wall",
    "/wall/",
    "/widget.js",
];

fn operations(document: &Value) -> Facts {
    let mut facts = Facts::default();
    for (path, item) in entries(&document["paths"]) {
        for (method, operation) in entries(item).filter(|(_, operation)| operation["responses"].is_object()) {
            let subject = format!("{} {path}", method.to_uppercase());
            request(&mut facts, &subject, document, operation);
            responses(&mut facts, &subject, document, operation);
        }
    }
    facts
}

fn request(facts: &mut Facts, subject: &str, document: &Value, operation: &Value) {
    facts.add(subject, format!("id {}", text(&operation["operationId"])));
    let security = operation.get("security").unwrap_or(&document["security"]);
    for (scheme, _) in elements(security).flat_map(entries) {
        facts.add(subject, format!("accepts {scheme}"));
    }
    if elements(security).next().is_some() && !elements(security).any(|option| *option == json!({})) {
        facts.add(subject, "!requires credentials");
    }
    for parameter in elements(&operation["parameters"]).map(|parameter| resolve(document, parameter)) {
        let name = format!("{} {}", text(&parameter["in"]), text(&parameter["name"]));
        // A path parameter is already part of the subject.
        if parameter["required"] == true && parameter["in"] != "path" {
            facts.add(subject, format!("!requires {name}"));
        }
        describe(facts, &format!("{subject} {name}"), document, &parameter["schema"], Direction::Input);
    }
    let body = resolve(document, &operation["requestBody"]);
    if body["required"] == true {
        facts.add(subject, "!requires a body");
    }
    content(facts, &format!("{subject} body"), document, body, Direction::Input);
}

fn responses(facts: &mut Facts, subject: &str, document: &Value, operation: &Value) {
    for (status, response) in entries(&operation["responses"]) {
        let response = resolve(document, response);
        facts.add(subject, status);
        for (header, _) in entries(&response["headers"]) {
            facts.add(subject, format!("{status} {}", header.to_lowercase()));
        }
        // Every error has the same body, so it is described once.
        if let Some(problem) = response["content"].get("application/problem+json") {
            describe(facts, "problem", document, &problem["schema"], Direction::Output);
        } else {
            content(facts, &format!("{subject} {status}"), document, response, Direction::Output);
        }
    }
}

fn content(facts: &mut Facts, subject: &str, document: &Value, message: &Value, direction: Direction) {
    for (media_type, body) in entries(&message["content"]) {
        let subject = format!("{subject} {}", media_type.trim_start_matches("application/"));
        describe(facts, &subject, document, &body["schema"], direction);
    }
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

#[test]
fn released_operations_still_work() {
    operations(&super::json(".".as_ref(), "api openapi")).assert_compatible("http");
}

/// The OpenAPI document names problem types only in prose, so they are read from the table that the server answers from.
#[test]
fn released_problem_types_keep_their_status() {
    let mut facts = Facts::default();
    for problem in PROBLEMS {
        facts.add(problem.slug, problem.status.to_string());
    }
    facts.assert_compatible("problems");
}

#[test]
fn released_pages_are_still_served() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = super::serve(dir.path(), "--dir data");
    let mut facts = Facts::default();
    for path in PAGES {
        facts.add(path, node.admin_request("HEAD", path, "", "", "").status.to_string());
    }
    facts.assert_compatible("pages");
}

#[test]
fn planted_operation_breaks_fail_and_additions_pass() {
    let body = |field: &str| json!({"content": {"application/json": {"schema": {"properties": {field: {"type": "string"}}}}}});
    let query = |name: &str, required: bool| json!({"in": "query", "name": name, "required": required, "schema": {}});
    let released = json!({"paths": {"/a": {"get": {
        "operationId": "a", "security": [], "parameters": [query("q", false)], "responses": {"200": body("x"), "404": {}},
    }}}});
    for (part, value, expected) in [
        ("", json!(null), "GET /a: gone; GET /a 200 json: gone; GET /a 200 json.x: gone; GET /a query q: gone"),
        ("/parameters", json!([]), "GET /a query q: gone"),
        ("/parameters", json!([query("q", false), query("r", true)]), "GET /a: now requires query r"),
        ("/security", json!([{"token": []}]), "GET /a: now requires credentials"),
        ("/responses", json!({"200": body("x")}), "GET /a: lost `404`"),
        ("/responses/200", body("y"), "GET /a 200 json.x: gone"),
        ("/parameters", json!([query("r", false), query("q", false)]), ""),
        ("/responses", json!({"200": body("x"), "404": {"description": "New words."}, "409": {}}), ""),
    ] {
        let mut changed = released.clone();
        *changed.pointer_mut(&format!("/paths/~1a/get{part}")).expect("a part of the document") = value;
        assert_eq!(operations(&changed).breaks(&operations(&released)).join("; "), expected);
    }
}
