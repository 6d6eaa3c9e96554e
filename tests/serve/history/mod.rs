//! The history. Each test that [`on_both`] names runs on SQLite and on a real PostgreSQL.

/// Makes two tests of a function that takes a [`Centre`].
macro_rules! on_both {
    ($($test:ident),+ $(,)?) => {$(
        mod $test {
            #[tokio::test(flavor = "multi_thread")]
            async fn sqlite() {
                super::$test(super::Centre::new(None)).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn postgres() {
                super::$test(super::Centre::new(Some(crate::support::postgres::Postgres::new()))).await;
            }
        }
    )+};
}

mod calls;
mod cluster;
mod commands;
mod customers;
mod deletion;
mod golden;
mod golden_postgres;
mod look_ahead;
mod migrate;
mod nightly;
mod peak;
mod people;
mod reports;
mod retention;
mod search;
mod server;
mod stays;
mod sums;
mod survival;

use super::configured::Site;
use super::talk::{meet, soon};
use crate::support::node::{Answer, Node};
use crate::support::postgres::Postgres;
use crate::support::sip::until;
use serde_json::Value;
use std::sync::Arc;
use tidegate_channels::client::{DeskClient, NewVisitor, WebClient, open_session};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::log_time::ClockSource;
use tidegate_server::Server;

/// A range that holds every test's contacts.
pub const ALWAYS: &str = "from=2020-01-01&to=2099-12-31";

/// The example shop with surveys, and its database.
pub struct Centre {
    site: Site,
    postgres: Option<Postgres>,
}

/// A server on a runtime of its own, whose end closes all its files.
struct Embedded {
    server: Server,
    _runtime: OwnRuntime,
}

struct OwnRuntime(Option<tokio::runtime::Runtime>);

impl Drop for OwnRuntime {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(tokio::runtime::Runtime::shutdown_background);
    }
}

impl std::ops::Deref for Embedded {
    type Target = Server;

    fn deref(&self) -> &Server {
        &self.server
    }
}

impl Embedded {
    async fn drain(self) -> Result<(), tidegate_server::Error> {
        self.server.drain().await
    }
}

/// A clock that begins at a given time.
struct Shifted(u64, std::time::Instant);

impl ClockSource for Shifted {
    fn monotonic_ns(&self) -> u64 {
        self.1.elapsed().as_nanos() as u64
    }

    fn wall_ms(&self) -> u64 {
        self.0
    }
}

impl Centre {
    fn new(postgres: Option<Postgres>) -> Self {
        let site = Site::new();
        site.edit("policy.toml", "[desk]", "[[survey]]\nasks = ['solved', 'satisfied']\n[desk]");
        if let Some(server) = &postgres {
            site.edit("tidegate.toml", "segment_mib = 1", &format!("segment_mib = 1\nhistory.url = '{}'", server.url()));
        }
        Self { site, postgres }
    }

    /// A server in this process, whose log time begins at an RFC 3339 time.
    async fn start_at(&self, time: &str) -> Embedded {
        let at = time.parse::<jiff::Timestamp>().expect("a time").as_millisecond().cast_unsigned();
        // Tasks of the server before may take a moment to let go of its files.
        let keys = self.site.path("data/keys");
        until("the directory to be free", || (!keys.exists() || tidegate_journal::RealDisk::open(&keys).is_ok()).then_some(()));
        let builder = Server::builder().config_file(self.site.path("tidegate.toml")).listen("127.0.0.1:0");
        let runtime = OwnRuntime(Some(tokio::runtime::Runtime::new().expect("a runtime")));
        let starting =
            runtime.0.as_ref().expect("it runs").spawn(builder.clock(Arc::new(Shifted(at, std::time::Instant::now()))).start());
        Embedded { server: starting.await.expect("no panic").expect("it starts"), _runtime: runtime }
    }

    /// A line for each row, with `|` between its columns.
    fn query(&self, sql: &str) -> String {
        use rusqlite::types::ValueRef;
        if let Some(server) = &self.postgres {
            return server.query(sql);
        }
        let db = rusqlite::Connection::open(self.site.path("data/history/history.sqlite")).expect("the database");
        let mut statement = db.prepare(sql).expect(sql);
        let columns = statement.column_count();
        let cell = |value: ValueRef<'_>| match value {
            ValueRef::Integer(number) => number.to_string(),
            other => other.as_str().unwrap_or_default().to_owned(),
        };
        let rows =
            statement.query_map([], |row| Ok((0..columns).map(|at| cell(row.get_ref_unwrap(at))).collect::<Vec<_>>().join("|")));
        rows.expect("rows").collect::<Result<Vec<_>, _>>().expect("rows").join("\n")
    }

    /// Takes the history away, as if the data directory came from a release without one.
    fn forget(&self) {
        match &self.postgres {
            Some(server) => drop(server.query("DROP SCHEMA public CASCADE; CREATE SCHEMA public")),
            None => std::fs::remove_dir_all(self.site.path("data/history")).expect("removed"),
        }
    }
}

/// A GET below tenant 1.
fn ask(base: &str, token: &str, path: &str) -> Answer {
    Answer::of(base.trim_start_matches("http://"), "GET", &format!("/v1/tenants/1/{path}"), token, "", "")
}

/// The same once it succeeds and the history has caught up.
pub(super) fn get(base: &str, path: &str) -> Value {
    until(path, || {
        let answer = ask(base, Site::ADMIN, path);
        assert!([200, 503].contains(&answer.status), "{path}: {}", answer.text);
        Some(answer.json()).filter(|body| answer.status == 200 && body["current"] != false)
    })
}

/// These fields of an object.
fn fields<const N: usize>(row: &Value, names: [&str; N]) -> Value {
    names.iter().map(|name| row[*name].clone()).collect()
}

/// The ids of the contacts that a search finds.
fn found(base: &str, query: &str) -> Vec<u64> {
    let escape =
        |byte: u8| if byte.is_ascii_graphic() && byte != b'"' { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    let page = get(base, &format!("history?{}", query.bytes().map(escape).collect::<String>()));
    page["contacts"]
        .as_array()
        .expect("contacts")
        .iter()
        .map(|row| row["contact"].as_str().expect("an id").parse().expect("a number"))
        .collect()
}

/// The texts of a transcript's items.
fn texts(page: &Value) -> Vec<&str> {
    page["items"].as_array().expect("items").iter().filter_map(|item| item["text"].as_str()).collect()
}

async fn customer(base: &str) -> WebClient {
    let session = soon("a session", open_session(base, &NewVisitor { inbox: "shop".into(), ..NewVisitor::default() })).await;
    soon("a page", WebClient::connect(base, &session.token, 0)).await
}

async fn lin(server: &Server) -> DeskClient {
    let token = server.agent_token(TenantId(1), SeatId(1)).expect("a token");
    let mut desk = soon("sign in", DeskClient::sign_in(&server.base(), &token)).await;
    soon("ready", desk.ready()).await;
    desk
}

/// A whole contact in which the customer says `text`.
async fn serve(page: &mut WebClient, desk: &mut DeskClient, text: &str) {
    let claim = meet(page, desk).await;
    soon("a message", page.send_text(text)).await;
    soon("a reply", desk.send_text(&claim.claim, "Noted")).await;
    soon("end", desk.end(&claim.claim)).await;
    soon("wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
}

/// The same of a new customer, whose page is returned.
async fn serve_new(node: &Node, desk: &mut DeskClient, text: &str) -> WebClient {
    let mut page = node.customer().await;
    serve(&mut page, desk, text).await;
    page
}
