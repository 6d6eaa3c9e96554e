//! A [`Mapping`]: what the user says a file's columns and values mean. It comes before what their words suggest.

use crate::error::{Error, Result, text};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a column is used as.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Use {
    Address,
    Country,
    AreaCode,
    Key,
    Customer,
    Zone,
    Consent,
    ConsentSource,
    ConsentAt,
    OptOut,
    Status,
    Attribute,
    Ignore,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Mapping {
    pub(super) columns: BTreeMap<String, Use>,
    /// By column and value: `allow`, `consent`, `refuse`, `do_not_call` or `skip`, or else a country or a time zone.
    pub(super) values: BTreeMap<String, BTreeMap<String, String>>,
}

impl Mapping {
    /// Reads the parameter `mapping`. A query is short, so with `body` the mapping is the first line of the body, and is removed.
    pub(crate) fn read(parameter: &str, body: &mut Vec<u8>) -> Result<Self> {
        let json: Vec<u8> = match parameter {
            "body" => body.drain(..body.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1)).collect(),
            json => json.into(),
        };
        let invalid = |cause: &dyn std::fmt::Display| {
            Error::parameter("mapping", text(format!("Invalid mapping: {cause}"), format!("映射无效：{cause}")))
        };
        let mapping: Self = serde_json::from_slice(&json).map_err(|error| invalid(&error))?;
        if mapping.columns.len().max(mapping.values.len()) > super::COLUMNS_MAX {
            return Err(invalid(&format_args!("more than {} columns", super::COLUMNS_MAX)));
        }
        Ok(mapping)
    }
}

/// Case does not matter, unless it tells two names apart.
pub(super) fn entry<'a, T>(by_name: &'a BTreeMap<String, T>, name: &str) -> Option<&'a T> {
    by_name.get(name).or_else(|| by_name.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, found)| found))
}
