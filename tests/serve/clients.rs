//! Clients generated from the OpenAPI document, against a real node. Their programs are in `clients/`.

use super::configured::Site;
use super::proxy::{TLS, site_with};
use crate::support::nginx::{EXAMPLE, Nginx};
use crate::support::run::tidegate;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tidegate_router::events::EVENT_TYPES;

fn document() -> String {
    tidegate(["api", "openapi"]).ends(0, &[]).out
}

fn tool(variable: &str) -> Option<PathBuf> {
    let found = std::env::var_os(variable).map(PathBuf::from);
    if found.is_none() {
        println!("SKIPPED: {variable} is not set (./verify installs the generator)");
    }
    found
}

/// Runs a program in the site's directory, and returns all that it printed.
#[track_caller]
fn run(site: &Site, program: &Path, arguments: &str) -> String {
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).current_dir(site.path("")).env("NODE_EXTRA_CA_CERTS", "certificate.pem");
    let output = command.output().expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{arguments}:\n{text}");
    text
}

/// Generates the package `tidegate_client` in the site's directory, and returns the Python that can import it.
pub(super) fn generate_python(site: &Site) -> Option<PathBuf> {
    let programs = tool("TIDEGATE_PYTHON_GENERATOR")?;
    // The hooks only format the code.
    for (name, text) in [("openapi.json", &*document()), ("c.yml", "post_hooks: []")] {
        fs::write(site.path(name), text).expect("written");
    }
    let generate = "generate --path openapi.json --meta none --config c.yml --output-path tidegate_client";
    let warnings = run(site, &programs.join("openapi-python-client"), generate);
    for loss in ["will not be generated", "omitted", "Unable to"] {
        assert!(!warnings.contains(loss), "{warnings}");
    }
    Some(programs.join("python"))
}

#[test]
fn a_generated_python_client_routes_a_task_through_nginx_with_tls() {
    let mut nginx = Nginx::under("/support");
    let site = site_with(&format!("{}[events]\ndecisions = true\n[webhooks]\nallow_inside = true", nginx.section()));
    let Some(python) = generate_python(&site) else { return };
    fs::write(site.path("journey.py"), include_str!("clients/journey.py")).expect("written");
    let node = site.start();
    nginx.start(EXAMPLE, &node.address());
    fs::copy(nginx.dir.path().join("certificate.pem"), site.path("certificate.pem")).expect("copied");
    run(&site, &python, &format!("journey.py {} {}", nginx.base, Site::ADMIN));
}

#[test]
fn a_generated_typescript_client_compiles_strictly_and_routes_a_task_over_tls() {
    let Some(modules) = tool("TIDEGATE_TS_GENERATOR") else { return };
    let site = site_with(TLS);
    std::os::unix::fs::symlink(&modules, site.path("node_modules")).expect("linked");
    for (name, text) in [("openapi.json", &*document()), ("journey.mts", include_str!("clients/journey.mts"))] {
        fs::write(site.path(name), text).expect("written");
    }
    run(&site, &modules.join(".bin/openapi-typescript"), "openapi.json -o tidegate.mts");
    run(&site, &modules.join(".bin/tsc"), "--strict --skipLibCheck --target es2023 --module nodenext journey.mts");
    let node = site.start();
    run(&site, "node".as_ref(), &format!("journey.mjs {} {}", node.base(), Site::ADMIN));
}

#[test]
fn every_event_variant_and_json_response_has_a_named_schema() {
    let document: Value = serde_json::from_str(&document()).expect("JSON");
    let events = &document["components"]["schemas"]["Event"]["discriminator"]["mapping"];
    for kind in EVENT_TYPES {
        assert!(events[format!("tidegate.{kind}.v1")].is_string(), "add {kind} to router/api/src/http/document/events.rs");
    }
    let mut open = vec![(String::new(), &document)];
    while let Some((path, value)) = open.pop() {
        let is_variant = path.ends_with("oneOf[]") && value["properties"].is_object();
        let is_body = path.ends_with("application/json schema") && !path.contains("openapi.json");
        assert!(!(is_variant || is_body) || value["$ref"].is_string(), "{path} has no schema, or its name is taken");
        open.extend(value.as_object().into_iter().flatten().map(|(key, part)| (format!("{path} {key}"), part)));
        open.extend(value.as_array().into_iter().flatten().map(|part| (format!("{path}[]"), part)));
    }
}
