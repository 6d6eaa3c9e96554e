//! Looks for what is left of a [`Deleted`] tenant: in the API, in the history's tables and in the data directory.

use super::failure::{Check, Checked};
use super::secrets::files_with;
use super::site::{ADMIN, Site, list};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The files that the manual says keep something until they expire or are trimmed.
const REMAINING: [&str; 4] = ["audit/", "wal-", "spare-", "snap-"];
/// The bits of a search entry's id that are below its tenant.
const SEARCH_ID_BITS: u32 = 32;

pub(crate) struct Deleted {
    pub id: u32,
    /// It was the tenant's name, a login, a token's name, and a label in its policy.
    pub name: String,
    /// Each with a path that it could read.
    pub tokens: Vec<(&'static str, String)>,
    /// All that was written in it.
    pub words: BTreeSet<String>,
}

impl Deleted {
    pub(crate) fn is_nowhere(&self, site: &Site) -> Checked {
        self.is_not_in_the_api(site)?;
        self.is_not_in_the_history(site).map_err(|error| Check::Server.failed(error))??;
        let mut files = files_with(std::slice::from_ref(&self.name), &site.path("data"));
        files.retain(|file| !REMAINING.iter().any(|start| file.starts_with(start)));
        Check::Removal.require(files.is_empty(), || format!("{} is still in {files:?}", self.name))
    }

    /// The node's keys can be opened only while it is stopped.
    pub(crate) fn is_in_no_store(&self, site: &Site) -> Checked {
        let stores = crate::serve::tenancy::lifecycle::stores_with(&site.path("data"), self.id);
        Check::Removal.require(stores.is_empty(), || format!("the deleted tenant {} still has {stores:?}", self.id))
    }

    fn is_not_in_the_api(&self, site: &Site) -> Checked {
        let id = self.id;
        for (path, token) in &self.tokens {
            let (status, answer) = site.request(token, "GET", path, Value::Null)?;
            Check::Removal
                .require([401, 404, 410].contains(&status), || format!("a token of tenant {id} reads {status} {answer}"))?;
        }
        let reads = ["/history", "/resources", "/export", "/events"].map(|rest| ("GET", rest, Value::Null));
        for (method, rest, body) in reads.into_iter().chain([("PUT", "", json!({}))]) {
            let (status, answer) = site.request(ADMIN, method, &format!("/v1/tenants/{id}{rest}"), body)?;
            Check::Removal.require(status == 410, || format!("{method} {rest} of tenant {id}: {status} {answer}"))?;
        }
        [("tenants", "tenants"), ("status", "tenants"), ("users", "users"), ("tokens", "tokens")].iter().try_for_each(
            |(path, key)| {
                let page = site.get(ADMIN, &format!("/v1/{path}"))?;
                Check::Removal
                    .require(list(&page[key]).iter().all(|row| row["tenant"] != id), || format!("{path} has {id}: {page}"))
            },
        )
    }

    fn is_not_in_the_history(&self, site: &Site) -> rusqlite::Result<Checked> {
        let history = rusqlite::Connection::open(site.path("data/history/history.sqlite"))?;
        let sql = "SELECT t.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.name = 'tenant'";
        let tables: Vec<String> = history.prepare(sql)?.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
        let own_rows = tables.iter().map(|table| format!("{table} WHERE tenant = {}", self.id));
        for rows in own_rows.chain([format!("search WHERE rowid >> {SEARCH_ID_BITS} = {}", self.id)]) {
            if history.prepare(&format!("SELECT 1 FROM {rows}"))?.exists([])? {
                return Ok(Err(Check::Removal.failed(format!("the history has rows of {rows}"))));
            }
        }
        Ok(Ok(()))
    }
}
