//! Looks for markers in the API's responses, in every file of both nodes, and in the history database.

use super::plant::DRAFT;
use super::{Marker, SOURCE, Scene, TARGET};
use crate::serve::erased::written;
use crate::serve::shards::stand::ADMIN;
use crate::serve::tenancy::Stream;
use crate::serve::tenancy::lifecycle::files_below;
use crate::serve::workplace::ask;
use crate::support::node::PATIENCE;
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};
use tidegate_feature::kinds::{File, Kind, Owner, Scope};
use tidegate_feature::{inflate, kinds};
use tidegate_model::TenantId;
use tidegate_router::documents::Documents;
use tidegate_router::replicated::Name;

/// Further responses in which a marker that is gone might show.
const LISTS: [&str; 5] = ["~/conversations", "~/history", "~/tool-calls", "~/unanswered", "~/audit?limit=1000"];

/// A document on a node. That of a removed record has no text.
pub(super) struct Document {
    pub(super) tenant: u32,
    pub(super) number: u8,
    /// Inflated, if it is a piece.
    text: String,
}

/// A file, a document or the database.
struct Place {
    node: &'static str,
    path: String,
    owner: Owner,
    text: String,
}

fn lower_case(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).to_ascii_lowercase()
}

impl Scene {
    /// The paths of a node's files, each with its owner.
    fn files(&self, node: &str) -> Vec<(String, Owner)> {
        let dir = self.stand.path(node);
        let with_owner = |file: std::path::PathBuf| {
            let path = file.strip_prefix(&dir).expect("a file below it").to_string_lossy().into_owned();
            let owner = File::of(&path).unwrap_or_else(|| panic!("{node}/{path} is not in the table of files")).owner;
            (path, owner)
        };
        files_below(&dir).into_iter().map(with_owner).collect()
    }

    pub(super) fn documents(&self, node: &str) -> Vec<Document> {
        let dir = self.stand.path(node).join("documents");
        let shelf = Documents::open(&dir, || 0).expect("the documents").shelf();
        let mut documents = Vec::new();
        for file in files_below(&dir).iter().filter(|file| file.extension().is_some_and(|end| end == "note")) {
            let (tenant, of) = file.file_stem().and_then(|stem| stem.to_str()?.split_once('-')).expect("TENANT-NUMBER.note");
            let name = Name { tenant: TenantId(tenant.parse().expect("a tenant")), of: of.parse().expect("a number") };
            let number = (name.of >> 120) as u8;
            let kind = Kind::of(number).unwrap_or_else(|| panic!("{} is not in the table of kinds", file.display()));
            let mut body = shelf.read(&[name]).pop().map(|object| object.body).unwrap_or_default();
            if number != kind.number && !body.is_empty() {
                body = inflate(&body).expect("a record that fits into one piece");
            }
            documents.push(Document { tenant: name.tenant.0, number, text: lower_case(&body) });
        }
        let records = rusqlite::Connection::open(dir.join("records.sqlite")).expect("the record store");
        let mut rows = records.prepare("SELECT tenant, kind, body FROM record WHERE kind > 0").expect("a query");
        for row in rows.query_map([], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?))).expect("the records") {
            let (tenant, number, body): (u32, u8, Option<Vec<u8>>) = row.expect("a record");
            let kind = Kind::of(number).unwrap_or_else(|| panic!("{number} is not in the table of kinds"));
            let body =
                body.map(|body| if kind.layout == kinds::Layout::Root { inflate(&body).expect("a whole record") } else { body });
            documents.push(Document { tenant, number, text: lower_case(&body.unwrap_or_default()) });
        }
        documents
    }

    /// How many documents of each kind the tenant has on a node, without pieces.
    pub(super) fn counts(&self, node: &str) -> Vec<(&'static Kind, usize)> {
        let mut documents = self.documents(node);
        documents.retain(|document| document.tenant == 1 && !document.text.is_empty());
        kinds::ALL.iter().map(|kind| (kind, documents.iter().filter(|document| document.number == kind.number).count())).collect()
    }

    /// A node's verdicts with their decrypted drafts. They are read from a copy, because a running node locks its keys.
    pub(super) fn drafts(&self, node: &str) -> anyhow::Result<String> {
        let copy = tempfile::tempdir()?;
        for dir in ["cluster", "keys", "drafts"] {
            fs::create_dir(copy.path().join(dir))?;
        }
        for (path, owner) in self.files(node) {
            if matches!(owner, Owner::Keys | Owner::Drafts) && !path.contains("key-index") {
                fs::copy(self.stand.path(node).join(&path), copy.path().join(&path))?;
            }
        }
        Ok(json!(tidegate_server::data_dir::read_verdicts(copy.path())?).to_string())
    }

    /// None while the history is behind. It is empty once the tenant is deleted.
    pub(super) fn data_export(&self) -> Option<String> {
        let stream = Stream::open(self.node(), ADMIN, "tenants/1/export");
        match stream.status {
            503 => None,
            410 => Some(String::new()),
            _ => Some(stream.download()).filter(|export| export.contains(r#""type":"end""#)),
        }
    }

    fn response(&self, node: &str, path: &str) -> anyhow::Result<String> {
        let token = if path.starts_with("desk/") { self.agent_token(2) } else { ADMIN.to_owned() };
        let response = ask(self.stand.node(node), &token, "GET", path, Value::Null);
        ensure!(response.status < 500, "{path}: {}", response.text);
        assert_ne!(response.status, 400, "{path}: {}", response.text);
        Ok(response.text.to_lowercase())
    }

    fn check_responses(&self) -> anyhow::Result<()> {
        let mut responses = BTreeMap::from([("~/export", self.data_export().context("no export")?.to_lowercase())]);
        responses.insert(DRAFT.name, self.drafts(SOURCE)? + &self.drafts(TARGET)?);
        for path in LISTS {
            responses.insert(path, self.response(self.home, path)?);
        }
        for Marker { text, kind, path, is_gone, .. } in &self.markers {
            if !responses.contains_key(path.as_str()) {
                let node = if kind.scope == Scope::Shard { SOURCE } else { self.home };
                responses.insert(path, self.response(node, path)?);
            }
            let own = &responses[path.as_str()];
            ensure!(*is_gone || own.contains(text), "{path} lacks {text}: {own}");
        }
        for marker in self.markers.iter().filter(|marker| marker.is_gone) {
            for (path, response) in &responses {
                ensure!(!response.contains(&marker.text), "{path} still gives {}: {response}", marker.text);
            }
        }
        Ok(())
    }

    fn places(&self) -> anyhow::Result<Vec<Place>> {
        let dump = self.database.program("pg_dump").arg(self.database.url()).output()?;
        assert!(dump.status.success(), "{}", String::from_utf8_lossy(&dump.stderr));
        let mut places = vec![Place { node: "", path: "PostgreSQL".into(), owner: Owner::History, text: lower_case(&dump.stdout) }];
        for node in [SOURCE, TARGET] {
            for (path, owner) in self.files(node) {
                let bytes = fs::read(self.stand.path(node).join(&path)).with_context(|| path.clone())?;
                places.push(Place { node, path, owner, text: lower_case(&written(&bytes).concat()) });
            }
            for Document { number, text, .. } in self.documents(node) {
                let path = Kind::of(number).expect("a kind").name.to_owned();
                places.push(Place { node, path, owner: Owner::Documents, text });
            }
        }
        Ok(places)
    }

    fn check_files(&self) -> anyhow::Result<()> {
        let places = self.places()?;
        for Marker { text, kind, customer, is_gone, .. } in &self.markers {
            // The database's dump has binary columns in hexadecimal.
            let hex = data_encoding::HEXLOWER.encode(text.as_bytes());
            let found: Vec<_> = places.iter().filter(|place| place.text.contains(text) || place.text.contains(&hex)).collect();
            let is_encrypted = customer.is_some() || kind.number == kinds::RESOURCE_PIECE.number;
            for Place { node, path, owner, .. } in &found {
                // Policy texts are stored by hash for all tenants, so only a deletion removes them.
                let is_at_home = *node == self.home || kind.scope != Scope::Tenant || *owner == Owner::Policies;
                // The log keeps policies until its segments expire.
                let is_logged = *owner == Owner::Log && kind.number == kinds::POLICY_VERSIONS.number;
                ensure!(is_logged || (is_at_home && !is_gone && !is_encrypted), "{node}/{path} has {text}");
            }
            // This also shows that the search finds what is there.
            let is_stored = found.iter().any(|place| kind.number == 0 || place.path == kind.name);
            ensure!(is_stored || *is_gone || is_encrypted, "no file of {} has {text}", kind.name);
        }
        Ok(())
    }

    /// Waits until every marker is where it must be, and nowhere else.
    pub(super) fn check_markers(&self, step: &str) {
        let began = Instant::now();
        while let Err(fault) = self.check_responses().and_then(|()| self.check_files()) {
            assert!(began.elapsed() < PATIENCE, "after {step}: {fault:#}");
            std::thread::park_timeout(Duration::from_millis(100));
        }
    }
}
