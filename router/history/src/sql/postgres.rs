//! A PostgreSQL server. Each connection has a small runtime of its own, so that the executions of a statement are pipelined.
//!
//! Nothing outlasts a transaction, neither a setting nor a prepared statement. So a pooler may give the session to others in between.

use super::{Access, Connection, Dialect, Row, Value};
use crate::Error;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::time::Duration;
use tokio::net::lookup_host;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;
use tokio_postgres::config::{Host, LoadBalanceHosts, SslMode};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Config, NoTls, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

/// For each address, unless the URL has `connect_timeout`.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);
/// A server that says nothing for so long counts as down.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// Executions that are on their way at once.
const PIPELINE: usize = 256;
/// Sets of parameters in one bulk statement.
const BULK_SETS: usize = 2_048;
/// Every statement here has an index, but the statistics of a young table would have it scanned.
/// The time limits free the locks of a node that has vanished.
const SETTINGS: &str = "SET LOCAL enable_seqscan = off; SET LOCAL jit = off; SET LOCAL synchronous_commit = on;
                        SET LOCAL client_min_messages = warning; SET LOCAL idle_in_transaction_session_timeout = '20s';
                        SET LOCAL statement_timeout = '30s'";

pub(super) struct Postgres {
    client: Client,
    /// Made at the start of each transaction.
    settings: String,
    statements: HashMap<String, Statement>,
    runtime: Background,
}

struct Background(Option<Runtime>);

impl Background {
    fn run<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        self.0.as_ref().ok_or_else(|| Error::Unavailable("the connection is closed".into()))?.block_on(work)
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // A plain drop is not allowed in async code.
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Self {
        let text = tidegate_cell::cell::chain(&error);
        let remedy = match error.code().map(SqlState::code) {
            Some("42501") => "let the user own the tables' schema, or set history.schema to one that it owns",
            Some("42P07" | "42703" | "42804" | "42809") => "the schema has other tables of these names; set history.schema",
            Some("3F000") => "set history.schema",
            Some("25006") => "the server is read-only; use the primary",
            Some("28000" | "28P01" | "3D000") => "check the user, the password and the database's name",
            // PgBouncer has one code for all its refusals.
            Some("08P01")
                if ["authentication failed", "no such user", "no such database", "bouncer config"]
                    .iter()
                    .any(|why| text.contains(why)) =>
            {
                "check the user, the password and the database's name"
            }
            Some("08P01") if text.contains("statement pooling") => "set the pooler to transaction or session mode",
            Some("08P01") if text.contains("startup parameter") => "take it out of the URL",
            None if text.contains("certificate") => {
                "set history.ca_file, and use the host name that is in the server's certificate"
            }
            None if text.contains("password missing") => "set history.password_file",
            None if text.contains("does not support TLS") => "enable TLS on the server",
            _ => return Self::Unavailable(text),
        };
        Self::Misconfigured(format!("{text}; {remedy}"))
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T, tokio_postgres::Error>>) -> Result<T, Error> {
    Ok(timeout(limit, work).await.map_err(|_| Error::Unavailable(format!("no answer within {limit:?}")))??)
}

/// The error never repeats the URL, which may hold a password.
pub(crate) fn parse_url(url: &str) -> Result<Config, Error> {
    let expected = || Error::Unavailable("expected postgres://USER@HOST:PORT/DATABASE".into());
    if !url.starts_with("postgres://") && !url.starts_with("postgresql://") {
        return Err(expected());
    }
    // This client checks the certificate whenever it encrypts, so the stricter modes mean the same.
    let config: Config =
        url.replace("sslmode=verify-full", "sslmode=require").replace("sslmode=verify-ca", "sslmode=require").parse()?;
    if config.get_hosts().is_empty() && config.get_hostaddrs().is_empty() { Err(expected()) } else { Ok(config) }
}

/// A name as SQL takes it, whatever it holds.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Tries each address of each host for the same time. The client's own limit does not cover a server that accepts and is then silent.
async fn connect_to_any(config: &Config, tls: Option<&MakeRustlsConnect>) -> Result<Client, Error> {
    let limit = config.get_connect_timeout().copied().unwrap_or(CONNECT_TIME_MAX);
    let mut places: Vec<usize> = (0..config.get_hosts().len().max(config.get_hostaddrs().len())).collect();
    if config.get_load_balance_hosts() == LoadBalanceHosts::Random {
        let random = RandomState::new();
        places.sort_by_key(|place| random.hash_one(place));
    }
    let mut failure = Error::Unavailable("the host has no address".into());
    for place in places {
        let addresses = timeout(limit, addresses_of(config, place)).await;
        let addresses = addresses.unwrap_or_else(|_| Err(Error::Unavailable(format!("no address within {limit:?}"))));
        for address in addresses.map_err(|error| failure = error).into_iter().flatten() {
            let connected = match tls {
                Some(tls) => within(limit, address.connect(tls.clone())).await.map(spawned),
                None => within(limit, address.connect(NoTls)).await.map(spawned),
            };
            match connected {
                Ok(client) => return Ok(client),
                Err(error) => failure = error,
            }
        }
    }
    Err(failure)
}

fn spawned(connected: (Client, impl Future<Output = Result<(), tokio_postgres::Error>> + Send + 'static)) -> Client {
    let (client, connection) = connected;
    tokio::spawn(connection);
    client
}

/// A configuration for each address of the host at `place`.
async fn addresses_of(all: &Config, place: usize) -> Result<Vec<Config>, Error> {
    let port = all.get_ports().get(place).or(all.get_ports().first()).copied().unwrap_or(5432);
    let mut one = without_hosts(all);
    one.port(port);
    let host = all.get_hosts().get(place);
    match host {
        Some(Host::Tcp(name)) => _ = one.host(name),
        #[cfg(unix)]
        Some(Host::Unix(path)) => _ = one.host_path(path),
        None => {}
    }
    let addresses = match (all.get_hostaddrs().get(place), host) {
        (Some(address), _) => vec![*address],
        (None, Some(Host::Tcp(name))) => lookup_host((name.as_str(), port)).await?.map(|found| found.ip()).collect(),
        (None, _) => return Ok(vec![one]),
    };
    Ok(addresses.into_iter().map(|address| one.clone().hostaddr(address).clone()).collect())
}

/// The client cannot take a host out of a configuration.
fn without_hosts(all: &Config) -> Config {
    let mut one = Config::new();
    all.get_user().map(|user| one.user(user));
    all.get_password().map(|password| one.password(password));
    all.get_dbname().map(|name| one.dbname(name));
    all.get_options().map(|options| one.options(options));
    all.get_application_name().map(|name| one.application_name(name));
    all.get_tcp_user_timeout().map(|limit| one.tcp_user_timeout(*limit));
    all.get_keepalives_interval().map(|interval| one.keepalives_interval(interval));
    all.get_keepalives_retries().map(|retries| one.keepalives_retries(retries));
    one.keepalives(all.get_keepalives()).keepalives_idle(all.get_keepalives_idle());
    one.ssl_mode(all.get_ssl_mode()).ssl_negotiation(all.get_ssl_negotiation()).channel_binding(all.get_channel_binding());
    one.target_session_attrs(all.get_target_session_attrs());
    one
}

impl Postgres {
    pub fn connect(url: &str, password: Option<&str>, ca_file: Option<&Path>, schema: Option<&str>) -> Result<Self, Error> {
        let mut config = parse_url(url)?;
        config.application_name("tidegate");
        password.into_iter().for_each(|password| _ = config.password(password));
        let runtime = Background(Some(Builder::new_current_thread().enable_all().build()?));
        let tls = if config.get_ssl_mode() == SslMode::Require || ca_file.is_some() {
            config.ssl_mode(SslMode::Require);
            Some(MakeRustlsConnect::new((*tidegate_http::tls::client(ca_file).map_err(Error::Misconfigured)?).clone()))
        } else {
            None
        };
        let client = runtime.run(connect_to_any(&config, tls.as_ref()))?;
        let settings =
            schema.map_or_else(|| SETTINGS.to_owned(), |schema| format!("{SETTINGS}; SET LOCAL search_path = {}", quoted(schema)));
        Ok(Self { client, settings, statements: HashMap::new(), runtime })
    }
}

fn typed(value: &Value) -> (Type, &(dyn ToSql + Sync)) {
    match value {
        Value::Int(value) => (Type::INT8, value),
        Value::Text(text) => (Type::TEXT, text),
        Value::Blob(bytes) => (Type::BYTEA, bytes),
    }
}

/// One parameter of all these sets. The first set says its type.
fn array(sets: &[Vec<Value>], parameter: usize) -> (Type, Box<dyn ToSql + Sync + '_>) {
    let values = sets.iter().map(|set| &set[parameter]);
    match sets[0][parameter] {
        Value::Int(_) => {
            let numbers = values.map(|value| if let Value::Int(number) = value { *number } else { None });
            (Type::INT8_ARRAY, Box::new(numbers.collect::<Vec<_>>()))
        }
        Value::Text(_) => {
            let texts = values.map(|value| if let Value::Text(text) = value { Some(text.as_str()) } else { None });
            (Type::TEXT_ARRAY, Box::new(texts.collect::<Vec<_>>()))
        }
        Value::Blob(_) => {
            let blobs = values.map(|value| if let Value::Blob(bytes) = value { Some(bytes.as_slice()) } else { None });
            (Type::BYTEA_ARRAY, Box::new(blobs.collect::<Vec<_>>()))
        }
    }
}

impl Connection for Postgres {
    fn dialect(&self) -> Dialect {
        Dialect::Postgres
    }

    fn begin(&mut self, access: Access) -> Result<(), Error> {
        let isolation = if access == Access::Read { "REPEATABLE READ" } else { "READ COMMITTED" };
        self.script(&format!("BEGIN ISOLATION LEVEL {isolation}; {}", self.settings))
    }

    fn commit(&mut self) -> Result<(), Error> {
        // Dropping a statement closes it on the server.
        self.statements.clear();
        self.script("COMMIT")
    }

    fn script(&mut self, sql: &str) -> Result<(), Error> {
        self.runtime.run(within(SILENCE_MAX, self.client.batch_execute(sql)))
    }

    fn each(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        let Some(first) = sets.first() else { return Ok(()) };
        let Self { client, statements, runtime, .. } = self;
        runtime.run(async {
            if !statements.contains_key(sql) {
                let types: Vec<Type> = first.iter().map(|value| typed(value).0).collect();
                statements.insert(sql.to_owned(), within(SILENCE_MAX, client.prepare_typed(&sql.replace('?', "$"), &types)).await?);
            }
            let send = sets.iter().map(|set| client.query_raw(&statements[sql], set.iter().map(|value| typed(value).1)));
            let (mut results, mut place) = (stream::iter(send).buffered(PIPELINE), 0);
            while let Some(rows) = within(SILENCE_MAX, results.try_next()).await? {
                let mut rows = std::pin::pin!(rows);
                while let Some(found) = within(SILENCE_MAX, rows.try_next()).await? {
                    row(place, &found);
                }
                place += 1;
            }
            Ok(())
        })
    }

    fn bulk(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        let width = sets.first().map_or(0, Vec::len);
        let Some(sql) = (sets.len() > 1).then(|| super::bulk::for_arrays(sql, width)).flatten() else {
            return self.each(sql, sets, row);
        };
        self.runtime.run(async {
            for (before, sets) in (0..).step_by(BULK_SETS).zip(sets.chunks(BULK_SETS)) {
                let arrays: Vec<_> = (0..width).map(|parameter| array(sets, parameter)).collect();
                let typed = arrays.iter().map(|(kind, values)| (&**values, kind.clone()));
                let mut rows = std::pin::pin!(within(SILENCE_MAX, self.client.query_typed_raw(&sql, typed)).await?);
                while let Some(found) = within(SILENCE_MAX, rows.try_next()).await? {
                    row(before + found.try_get::<_, i64>(found.len() - 1)? as usize - 1, &found);
                }
            }
            Ok(())
        })
    }
}

impl Row for tokio_postgres::Row {
    fn optional(&self, column: usize) -> Option<u64> {
        self.try_get::<_, Option<i64>>(column).ok()?.map(i64::cast_unsigned)
    }

    fn text(&self, column: usize) -> &str {
        self.try_get(column).unwrap_or_default()
    }

    fn blob(&self, column: usize) -> &[u8] {
        self.try_get(column).unwrap_or_default()
    }
}
