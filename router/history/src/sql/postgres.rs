//! A PostgreSQL server. Each connection has a small runtime of its own, so that the executions of a statement are pipelined.

use super::{Connection, Dialect, Row, Value};
use crate::Error;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Config, NoTls, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);
/// A server that says nothing for so long counts as down.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// Executions that are on their way at once.
const PIPELINE: usize = 256;
/// Every statement here has an index, but a plan made while a table was tiny would scan it for as long as the plan is cached.
/// The time limits free the locks of a node that has vanished.
const SETTINGS: &str = "SET enable_seqscan = off; SET jit = off; SET synchronous_commit = on; SET client_min_messages = warning;
                        SET idle_in_transaction_session_timeout = '20s'; SET statement_timeout = '30s'";

pub(super) struct Postgres {
    client: Client,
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
        Self::Unavailable(tidegate_cell::cell::chain(&error))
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

impl Postgres {
    pub fn connect(url: &str, password: Option<&str>, ca_file: Option<&Path>) -> Result<Self, Error> {
        let mut config = parse_url(url)?;
        config.application_name("tidegate");
        password.into_iter().for_each(|password| _ = config.password(password));
        let runtime = Background(Some(Builder::new_current_thread().enable_all().build()?));
        let client = runtime.run(async {
            let client = if config.get_ssl_mode() == SslMode::Require || ca_file.is_some() {
                let tls = MakeRustlsConnect::new((*tidegate_http::tls::client(ca_file).map_err(Error::Unavailable)?).clone());
                let (client, connection) = within(CONNECT_TIME_MAX, config.ssl_mode(SslMode::Require).connect(tls)).await?;
                tokio::spawn(connection);
                client
            } else {
                let (client, connection) = within(CONNECT_TIME_MAX, config.connect(NoTls)).await?;
                tokio::spawn(connection);
                client
            };
            within(SILENCE_MAX, client.batch_execute(SETTINGS)).await.map(|()| client)
        })?;
        Ok(Self { client, statements: HashMap::new(), runtime })
    }
}

fn typed(value: &Value) -> (Type, &(dyn ToSql + Sync)) {
    match value {
        Value::Int(value) => (Type::INT8, value),
        Value::Text(text) => (Type::TEXT, text),
        Value::Blob(bytes) => (Type::BYTEA, bytes),
    }
}

impl Connection for Postgres {
    fn dialect(&self) -> Dialect {
        Dialect::Postgres
    }

    fn script(&mut self, sql: &str) -> Result<(), Error> {
        self.runtime.run(within(SILENCE_MAX, self.client.batch_execute(sql)))
    }

    fn each(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        let Some(first) = sets.first() else { return Ok(()) };
        let Self { client, statements, runtime } = self;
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
