//! The document and the pages: what is committed is what is served, and everything that is served is described.

use crate::api::client::Ask;
use crate::api::stand::Stand;
use crate::support::run::tidegate;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use tidegate_model::problem::PROBLEMS;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn made() -> String {
    let made = Command::new(env!("CARGO_BIN_EXE_tidegate")).args(["api", "openapi"]).output().expect("the binary runs");
    assert!(made.status.success());
    String::from_utf8(made.stdout).expect("UTF-8")
}

#[test]
fn the_committed_document_is_the_one_that_the_code_makes() {
    let committed = std::fs::read_to_string(root().join("docs/api/openapi.json")).expect("docs/api/openapi.json");
    let made = made();
    let differs = committed.lines().zip(made.lines()).position(|(committed, made)| committed != made);
    assert!(
        committed == made,
        "docs/api/openapi.json is out of date from line {:?}; renew it: cargo run -- api openapi > docs/api/openapi.json",
        differs.map(|line| line + 1)
    );
}

#[test]
fn it_is_openapi_3_1_with_unique_ids_and_references_that_resolve() {
    let document: Value = serde_json::from_str(&made()).expect("JSON");
    assert!(document["openapi"].as_str().is_some_and(|version| version.starts_with("3.1")), "{}", document["openapi"]);
    let mut ids = BTreeSet::new();
    for (path, item) in document["paths"].as_object().expect("paths") {
        for (method, op) in item.as_object().expect("an item") {
            let id = op["operationId"].as_str().unwrap_or_default();
            assert!(!id.is_empty() && ids.insert(id.to_owned()), "{method} {path}: the id {id:?} is empty or taken");
            assert!(op["summary"].as_str().is_some_and(|text| !text.is_empty()), "{method} {path}");
            let tag = &op["tags"][0];
            assert!(document["tags"].as_array().is_some_and(|tags| tags.iter().any(|known| known["name"] == *tag)), "{tag}");
            let errors = op["responses"].as_object().expect("responses").iter().filter(|(status, _)| status.as_str() >= "400");
            for (status, response) in errors {
                assert!(!response["content"]["application/problem+json"].is_null(), "{method} {path} {status}");
            }
        }
    }
    references(&document, &mut |reference| {
        let pointer = reference.strip_prefix('#').unwrap_or_default();
        assert!(document.pointer(pointer).is_some(), "{reference} leads nowhere");
    });
}

fn references(value: &Value, f: &mut impl FnMut(&str)) {
    match value {
        Value::Object(members) => {
            members.get("$ref").and_then(Value::as_str).into_iter().for_each(&mut *f);
            members.values().for_each(|value| references(value, f));
        }
        Value::Array(values) => values.iter().for_each(|value| references(value, f)),
        _ => {}
    }
}

/// Asked by providers alone, in forms that are theirs: docs/guides/channels says where each has written them down.
const CALLBACKS: &str = "/v1/callbacks/{account}";

/// Every `.route("…"` of the sources is a path of the document.
#[test]
fn every_route_of_the_sources_is_described() {
    let document: Value = serde_json::from_str(&made()).expect("JSON");
    let mut found = 0;
    for file in sources() {
        let text = std::fs::read_to_string(&file).expect("a source");
        for rest in text.split(".route(\"").skip(1) {
            let path = rest.split('"').next().unwrap_or_default();
            if path == CALLBACKS {
                continue;
            }
            assert!(!document["paths"][path].is_null(), "{}: {path} is served and not described", file.display());
            found += 1;
        }
    }
    assert!(found >= 9, "the customers' and desks' routes are there: {found}");
}

/// The document holds one schema a name: of two types named alike, one would be described as the other.
#[test]
fn no_two_described_types_share_a_name() {
    let mut found = BTreeSet::new();
    for file in sources() {
        let text = std::fs::read_to_string(&file).expect("a source");
        let mut lines = text.lines();
        while lines.any(|line| line.starts_with("#[derive(") && line.contains("ToSchema")) {
            let declared = lines.clone().find(|line| line.contains("struct ") || line.contains("enum ")).expect("a type follows");
            let name = declared.split(['{', '<', ';']).next().and_then(|head| head.split_whitespace().last()).expect("a name");
            assert!(found.insert(name.to_owned()), "{}: another type is named {name} too", file.display());
        }
    }
    assert!(found.len() > 30, "the sources were read: {found:?}");
}

/// Every slug that a problem is made with has its row, and so its status, its title and its page.
#[test]
fn every_slug_of_the_sources_has_its_row() {
    let known = |slug: &str| PROBLEMS.iter().any(|row| row.slug == slug);
    let mut found = BTreeSet::new();
    for file in sources() {
        let text = std::fs::read_to_string(&file).expect("a source");
        for start in ["Problem::new(", "Problem::of(", "Self::of(", "Problem::not_found("] {
            for rest in text.split(start).skip(1) {
                let Some(slug) = rest.trim_start().strip_prefix('"').and_then(|rest| rest.split('"').next()) else { continue };
                assert!(known(slug), "{}: the problem {slug:?} has no row in router/model/src/problem/table", file.display());
                found.insert(slug.to_owned());
            }
        }
    }
    assert!(found.len() > 25, "the sources were read: {found:?}");
}

fn sources() -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut dirs = ["router/api/src", "router/store/src", "http/src", "channels/src"].map(|dir| root().join(dir)).to_vec();
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(&dir).expect("a directory").map(|entry| entry.expect("an entry").path()) {
            if entry.is_dir() {
                // A stand-in serves the platform's routes, not ours.
                dirs.extend(Some(entry).filter(|dir| !dir.ends_with("standin")));
            } else if entry.extension().is_some_and(|kind| kind == "rs") {
                files.push(entry);
            }
        }
    }
    files
}

#[test]
fn the_committed_error_reference_is_current() {
    let committed = std::fs::read_to_string(root().join("docs/reference/problems.md")).expect("the page");
    let made = tidegate(["api", "problems"]).ends(0, &[]).out;
    assert!(committed == made, "out of date; run: cargo run -- api problems > docs/reference/problems.md");
    for row in PROBLEMS {
        for text in [row.title.en, row.title.zh] {
            assert!(made.contains(&format!("| `{}` | {} | {text} |", row.slug, row.status)), "{}", row.slug);
        }
    }
}

#[test]
fn one_page_for_each_error_type_can_be_written_to_a_directory() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let pages = dir.path().join("pages");
    tidegate(["api", "problems", pages.to_str().expect("UTF-8")]).ends(0, &[]);
    assert_eq!(pages.read_dir().expect("the directory").count(), PROBLEMS.len());
    for row in PROBLEMS {
        let text = std::fs::read_to_string(pages.join(format!("{}.md", row.slug))).expect(row.slug);
        assert_eq!(text, tidegate_router::http::problem_markdown(row));
    }
}

#[test]
fn a_node_serves_the_document_and_the_pages_offline() {
    let stand = Stand::new();
    let node = stand.start("127.0.0.1:0");
    let get = |path: &str| Ask::new("GET", path).send(&node.address()).expect("an answer");
    let served = get("/v1/openapi.json");
    assert_eq!((served.status, served.text.as_str()), (200, made().as_str()), "the same bytes");
    let page = get("/docs/api");
    assert_eq!(page.status, 200);
    let document = served.json();
    for (path, item) in document["paths"].as_object().expect("paths") {
        for op in item.as_object().expect("an item").values() {
            let anchor = format!("id=\"{}\"", op["operationId"].as_str().unwrap_or_default());
            assert!(page.text.contains(&anchor) && page.text.contains(path.as_str()), "{path} is not in the reference");
        }
    }
    let mut pages = vec![page, get("/problems")];
    for row in PROBLEMS {
        let page = get(&format!("/problems/{}", row.slug));
        assert_eq!(page.status, 200, "{}", row.slug);
        for text in [row.title.en, row.title.zh, row.remedy.zh] {
            assert!(page.text.contains(text), "{}: {text}", row.slug);
        }
        pages.push(page);
    }
    for page in pages {
        assert!(page.head.contains("content-security-policy: default-src 'none'; style-src 'self'"), "{}", page.head);
        assert!(page.head.contains("x-content-type-options: nosniff"), "{}", page.head);
        for foreign in ["<script", "<img", "src=", "href=\"http", "href=\"//", "url(", "javascript:"] {
            assert!(!page.text.contains(foreign), "{foreign} in a page");
        }
    }
    get("/problems/no-such-thing").problem(404, "no-such-route");
    assert_eq!(get("/docs/api.css").status, 200);
}
