//! What follows from a route's declaration, on a node without a cluster.

use super::*;
use serde_json::json;
use tidegate_model::TenantId;
use tidegate_store::auth::{AdminGrant, Permission, Role};

const TOPIC: Topic = Topic { name: "CALL NOTES", is_compressed: false };
const NOTES: &str = "/v1/tenants/{tenant}/notes";

async fn echo(name: Arc<String>, request: Request) -> Result<Reply, Problem> {
    Reply::json(&json!([*name, request.parameter("colour"), request.write_id]))
}

fn notes() -> RouteGroup<String> {
    let read = Route::new("GET", NOTES, Access::Anybody, echo).named("notes", "listNotes", "List notes").query(
        "colour",
        any_text(),
        "Only these.",
    );
    let write = Route::new("POST", NOTES, Access::Permission(Permission::Simulate), echo).named("notes", "addNote", "Add a note");
    RouteGroup::new([read, write.audited("note.add").creates().on_leader(TOPIC), Route::internal("count", TOPIC, echo)])
}

fn request(endpoint: &Endpoint, query: &[(&str, &str)]) -> Request {
    let mut request = Request::new(endpoint.declared.name, TenantId(1), Vec::new());
    request.query = query.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    request
}

#[test]
fn the_document_follows_from_the_declaration() {
    let mut document = OpenApi::default();
    notes().describe(&mut document);
    let paths = json!(document.paths);
    assert_eq!(paths.as_object().unwrap().len(), 1, "an internal route has no path");
    let names = |method: &str| -> Vec<_> {
        paths[NOTES][method]["parameters"].as_array().unwrap().iter().map(|parameter| parameter["name"].clone()).collect()
    };
    assert_eq!(names("get"), ["tenant", "colour"]);
    assert_eq!(names("post"), ["tenant", "Idempotency-Key"]);
    assert!(paths[NOTES]["get"]["responses"]["401"].is_null());
    assert!(paths[NOTES]["post"]["description"].as_str().unwrap().starts_with("Needs the permission `simulate`"));
}

#[tokio::test]
async fn only_declared_parameters_reach_a_handler_and_only_while_its_state_lives() {
    let state = Arc::new("mine".to_owned());
    let endpoints = notes().bind(&state, &Leader::new(None));
    let read = &endpoints[0];
    assert_eq!(read.call(request(read, &[("colour", "red")])).await.unwrap().body, br#"["mine","red",null]"#);
    assert_eq!(read.call(request(read, &[("color", "red")])).await.unwrap_err().slug, "unknown-parameter");
    drop(state);
    assert_eq!(read.call(request(read, &[])).await.unwrap_err().slug, "busy");
}

#[tokio::test]
async fn a_write_is_identified_by_its_caller_and_its_key() {
    let state = Arc::new("mine".to_owned());
    let endpoints = notes().bind(&state, &Leader::new(None));
    let write = async |holder: &str, key: &str| {
        let mut request = request(&endpoints[1], &[]);
        request.set_caller(&AdminGrant::of_node(holder.to_owned(), Role::Admin), holder.to_owned(), None);
        request.idempotency_key = Some(key.to_owned());
        endpoints[1].call(request).await.unwrap()
    };
    let first = write("ada", "one").await;
    assert_eq!(first.status, 201);
    assert_eq!(write("ada", "one").await, first);
    assert_ne!(write("ada", "two").await, first);
    assert_ne!(write("bo", "one").await, first);
}
