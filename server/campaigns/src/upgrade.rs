//! Converts what releases before 0.4 stored.

use crate::do_not_call::{Entry, row_of};
use std::collections::BTreeMap;
use tidegate_feature::inflate;
use tidegate_store::records::Row;

/// A record `list/BUCKET`: a part of the do-not-call list, as the entry of each hash.
type Bucket = BTreeMap<u64, Entry>;

/// Turns the buckets among a tenant's imported records of campaigns into a row for each entry. One that is damaged stays.
pub fn split_do_not_call(rows: Vec<Row>) -> Vec<Row> {
    let entries = |row: &Row| {
        let bucket: Bucket =
            serde_json::from_slice(&inflate(row.body.as_ref().filter(|_| row.key.starts_with(b"list/"))?).ok()?).ok()?;
        bucket.into_iter().map(|(hash, entry)| row_of(hash, Some(entry)).ok()).collect::<Option<Vec<Row>>>()
    };
    rows.into_iter().flat_map(|row| entries(&row).unwrap_or_else(|| vec![row])).collect()
}
