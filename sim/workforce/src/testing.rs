//! A host for unit tests: a store in memory, a fixed time, and calls through the table.

use crate::centre::PersonId;
use crate::context::{Caller, Context};
use crate::error::{Language, Result};
use crate::jobs::Jobs;
use crate::operation::{Request, Response};
use serde_json::Value;
use std::sync::Arc;
use tidegate_handler::{LocalStore, Records};

/// A planner without a contact centre, on Monday 2026-03-02 at 00:00 UTC.
pub(crate) fn context() -> Context {
    Context {
        tenant: 1,
        caller: Caller { id: "planner".to_owned(), name: "Planner".to_owned(), plans: true, approves: true, person: None },
        language: Language::English,
        now_ms: 1_772_409_600_000,
        store: Records::new(Arc::new(LocalStore::default())),
        centre: None,
        jobs: Jobs::new(1, || {}),
    }
}

/// The same tenant, called by an agent.
pub(crate) fn agent(cx: &Context, id: &str) -> Context {
    let caller = Caller { id: id.to_owned(), name: id.to_owned(), person: Some(PersonId(id.to_owned())), ..Caller::default() };
    Context { caller, ..cx.clone() }
}

/// Calls an operation. `target` is a path with a query, and is not percent-decoded.
pub(crate) fn send(cx: &Context, method: &str, target: &str, body: Vec<u8>) -> Result<Response> {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let (op, params) = crate::table::find(method, path).unwrap_or_else(|| panic!("no operation {method} {path}"));
    let query = query.split('&').filter_map(|pair| pair.split_once('=')).map(|(name, value)| (name.to_owned(), value.to_owned()));
    op.call(cx, &Request { params, query: query.collect() }, body)
}

/// As [`send`], with JSON. No body is null, and a file is its text.
pub(crate) fn call(cx: &Context, method: &str, target: &str, body: Value) -> Result<Value> {
    Ok(match send(cx, method, target, if body.is_null() { Vec::new() } else { body.to_string().into_bytes() })? {
        Response::Json(bytes) => serde_json::from_slice(&bytes).unwrap(),
        Response::File(file) => String::from_utf8_lossy(&file.bytes).into(),
        Response::Empty => Value::Null,
    })
}

/// Waits for the result of a job that an operation returned.
pub(crate) fn finish(cx: &Context, job: &Value) -> Result<Value> {
    cx.jobs.wait(&cx.owner(), job["id"].as_str().expect("a job"))
}
