//! Every kind of stored data goes through an export, an erasure, expiry, a move to another shard and its tenant's deletion.
//!
//! `plant.rs` puts a unique [`Marker`] into each kind over the API. After each step, `search.rs` looks for the markers in the API's
//! responses, in every file of both nodes and in the history database. The registry says what must be found.

pub(super) mod plant;
mod search;

use crate::serve::campaigns::LINE;
use crate::serve::clock::{DAY_S, build_library, shift};
use crate::serve::shards::stand::{ADMIN, Plan, Stand};
use crate::serve::tenancy::lifecycle::await_deleted;
use crate::serve::workplace::{ask, get, ok};
use crate::support::node::Node;
use crate::support::postgres::Postgres;
use crate::support::sip::until;
use crate::support::tool_shop::KEY;
use serde_json::{Value, json};
use tidegate_feature::kinds;
use tidegate_feature::kinds::{Export, Kind, Layout, OnErase, Retention, Scope};

const SOURCE: &str = "s1a";
const TARGET: &str = "s2a";

/// The kinds that take no marker, each with the reason why it holds no free text.
const WITHOUT_TEXT: [(Kind, &str); 20] = [
    (kinds::DESK_EPOCH, "a random number"),
    (kinds::RESTORE, "times and entry numbers"),
    (kinds::CUSTOMER_BLOCK, "an empty record under a keyed hash"),
    (kinds::CUSTOMER_FORMER_HANDLE, "the ids of records under a keyed hash"),
    (kinds::TOKEN_CREATOR, "the name of a token or a session, which the audit log has too"),
    (kinds::DESK_TOKEN_DRAWERS, "the same, with times"),
    (kinds::RESOURCE_NUMBERS, "numbers, and the names of inboxes"),
    (kinds::SUSPENSION, "a timestamp"),
    (kinds::DELETION, "an id, timestamps and hashes"),
    (kinds::DELETION_RECEIPT, "an empty record"),
    (kinds::SPENT_CODES, "hashes of codes"),
    (kinds::TOKEN_VOCABULARY, "the number of a release"),
    (kinds::AGENT_NOTICES, "the numbers of contacts, and timestamps"),
    (kinds::DIRECTORY_ROW, "the numbers of shards, and the phase of a move"),
    (kinds::OWN_SHARD, "the number of a shard"),
    (kinds::CARD_SAMPLE, "the ids of contacts and cards, and verdicts"),
    (kinds::DO_NOT_CALL, "a source and a time under a keyed hash"),
    (kinds::RESPONSE, "encrypted under the caller's own key, which is stored nowhere"),
    (kinds::REMOVAL, "ids or a login, encrypted under the node's secret"),
    (kinds::PENDING_REMOVAL, "the same, until the first start after a restore"),
];

/// A text that was stored once.
struct Marker {
    text: String,
    /// What is promised of it.
    kind: Kind,
    /// The customer whom it is about.
    customer: Option<&'static str>,
    /// The path that reads it.
    path: String,
    is_gone: bool,
}

/// Two shards of one node each, and what was planted in tenant 1.
struct Scene {
    stand: Stand,
    database: Postgres,
    /// The node that has the tenant.
    home: &'static str,
    /// How far the nodes' clocks are ahead.
    shift_s: i64,
    markers: Vec<Marker>,
}

impl Scene {
    fn start() -> Self {
        let database = Postgres::new();
        let files = [("policy.toml", plant::POLICY), ("tools.key", KEY)];
        let stand = Stand::start(Plan {
            tenants: [(1, [LINE, plant::TABLES].concat())].into(),
            more: format!("[history]\nurl = '{}'\n[webhooks]\nallow_inside = true\n", database.url()),
            beside: files.map(|(name, text)| (name.to_owned(), text.to_owned())).into(),
            ..Plan::of(&[1, 1], 0)
        });
        Self { stand, database, home: SOURCE, shift_s: 0, markers: Vec::new() }
    }

    fn node(&self) -> &Node {
        self.stand.node(self.home)
    }

    /// The nodes' time, in seconds since the Unix epoch.
    fn now_s(&self) -> i64 {
        jiff::Timestamp::now().as_second() + self.shift_s
    }

    /// Starts the nodes again, days later.
    fn skip_days(&mut self, days: i64) {
        self.shift_s += days * DAY_S;
        let library = self.stand.path("clock.so");
        let shift_file = self.stand.path("shift");
        build_library(&library);
        shift(&shift_file, self.shift_s);
        let mut nodes = Vec::new();
        for name in [SOURCE, TARGET] {
            assert!(self.stand.take(name).terminate().0.success());
            // Retention would otherwise believe the jump only after a day of running.
            let trusted = json!({ "trusted_ms": self.now_s() * 1_000 }).to_string();
            std::fs::write(self.stand.path(name).join("retention-clock.json"), trusted).expect("written");
            nodes.push((name.to_owned(), self.stand.serve(name).env("LD_PRELOAD", &library).env("CLOCK_SHIFT_FILE", &shift_file)));
        }
        self.stand.launch(nodes);
        self.stand.start_missing();
    }

    /// Expects these markers to go now, and all others to be as before.
    fn expect_gone(&mut self, step: &str, goes: impl Fn(&Marker) -> bool) {
        self.markers.iter_mut().for_each(|marker| marker.is_gone |= goes(marker));
        self.check_markers(step);
    }

    fn check_that_each_kind_is_covered(&self) {
        for kind in kinds::ALL {
            let is_planted = self.markers.iter().any(|marker| marker.kind.number == kind.number);
            let has_reason = WITHOUT_TEXT.iter().any(|(other, _)| other.number == kind.number);
            assert_ne!(is_planted, has_reason, "{}: either plant a marker in it, or say why it holds no free text", kind.name);
            let is_stored = self.documents(SOURCE).iter().any(|document| document.number == kind.number);
            assert!(is_stored || !is_planted, "{} was planted, but has no document", kind.name);
        }
    }

    fn export(&self) {
        let data = until("an export", || self.data_export()).to_lowercase();
        let configuration = get(self.node(), ADMIN, "~/configuration");
        let files = configuration.to_string().to_lowercase();
        for Marker { text, kind, .. } in &self.markers {
            assert_eq!(data.contains(text), matches!(kind.export, Export::Data | Export::Both), "{text} in the data");
            assert_eq!(files.contains(text), matches!(kind.export, Export::Configuration | Export::Both), "{text} in the files");
            let Export::LeftOut(names) = kind.export else { continue };
            let left_out = configuration["left_out"].to_string();
            assert!(names.iter().all(|(name, _)| left_out.contains(name)), "{}: {left_out}", kind.name);
        }
    }

    fn erase(&mut self, customer: &str) {
        let before = self.counts(SOURCE);
        ok(self.node(), ADMIN, "POST", &format!("~/customers/{customer}/erase"), json!({}));
        self.expect_gone("the erasure", |marker| marker.customer == Some(customer) && marker.kind.on_erase == OnErase::Removed);
        for ((kind, before), (_, after)) in before.into_iter().zip(self.counts(SOURCE)) {
            let is_removed = kind.on_erase == OnErase::Removed && kind.layout == Layout::Document;
            // One of two customers is left, and the erasure itself is recorded.
            let expected = if is_removed { before / 2 } else { before + usize::from(kind.number == kinds::REMOVAL.number) };
            assert_eq!(after, expected, "documents of {} after the erasure", kind.name);
        }
    }

    fn expire(&mut self) {
        let before = self.counts(SOURCE);
        self.skip_days(3);
        self.expect_gone("expiry", |marker| marker.kind.retention == Retention::Expires);
        for ((kind, before), (_, after)) in before.into_iter().zip(self.counts(SOURCE)) {
            assert!(after == before || kind.retention == Retention::Expires, "documents of {} have expired", kind.name);
        }
    }

    fn move_to_target(&mut self) {
        let before = self.counts(SOURCE);
        let request = |method, body| ask(self.node(), ADMIN, method, "~/move", body);
        self.stand.until("the move to begin", || request("POST", json!({ "shard": 2 })).status == 202);
        let settled = json!({ "tenant": 1, "shard": 2, "to": null, "phase": "settled" });
        self.stand.until("the move to end", || request("GET", Value::Null).json() == settled);
        self.home = TARGET;
        // A draft stays behind, without its key.
        self.expect_gone("the move", |marker| marker.kind.name == plant::DRAFT.name);
        for (((kind, before), (_, left)), (_, arrived)) in before.into_iter().zip(self.counts(SOURCE)).zip(self.counts(TARGET)) {
            let expected = if kind.scope == Scope::Tenant { [0, before] } else { [before; 2] };
            assert_eq!([left, arrived], expected, "documents of {} in both shards after the move", kind.name);
        }
    }

    fn delete(&mut self) {
        ok(self.node(), ADMIN, "DELETE", "tenants/1", Value::Null);
        await_deleted(self.node(), ADMIN, 1);
        // This user belongs to no tenant.
        ok(self.node(), ADMIN, "DELETE", "users/sue", Value::Null);
        self.expect_gone("the deletion", |marker| marker.kind.retention != Retention::Forever);
        for name in [SOURCE, TARGET] {
            assert!(self.documents(name).iter().all(|document| document.tenant != 1), "{name} has documents of the tenant");
            assert_eq!(self.drafts(name).expect("the drafts"), "[]", "{name}");
        }
    }
}

#[test]
fn every_kind_of_data_is_exported_erased_expired_moved_and_deleted_as_declared() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
    let mut scene = Scene::start();
    scene.plant_settings();
    runtime.block_on(scene.plant_customer("wei"));
    runtime.block_on(scene.plant_customer("ada"));
    scene.check_markers("planting");
    scene.check_that_each_kind_is_covered();
    scene.export();
    scene.erase("wei");
    scene.expire();
    // The move and the deletion need a customer whose messages have not expired.
    runtime.block_on(scene.plant_customer("kim"));
    scene.check_markers("a new customer");
    scene.move_to_target();
    scene.delete();
    assert!(scene.markers.iter().all(|marker| marker.is_gone || marker.kind.name == plant::AUDIT_RECORD.name));
}
