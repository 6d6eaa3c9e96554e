//! The `[resources]` section: what the resources that are made over the API may reach and share.

use super::check::Faults;
use super::layers::Path as Field;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_channels::channel::Egress;

/// What the resources that are made over the API may reach and share.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ResourceSettings {
    /// Whether they may connect to the public internet.
    pub public_addresses: bool,
    /// Further hosts or networks that they may connect to, such as `10.1.0.0/16`. This holds for every tenant.
    pub networks: Vec<String>,
    /// The SIP listener that their telephone lines share. Without it, lines can be declared only in this file.
    pub sip: Option<tidegate_voice::settings::Listener>,
    /// The SMTP listener on which their mailboxes receive mail.
    pub smtp: Option<tidegate_email::settings::Listener>,
}

impl Default for ResourceSettings {
    fn default() -> Self {
        Self { public_addresses: true, networks: Vec::new(), sip: None, smtp: None }
    }
}

/// The checked `[resources]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) egress: Egress,
    /// By protocol, with absolute paths.
    pub(crate) listeners: BTreeMap<&'static str, Value>,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { egress: Egress::public_only(), listeners: BTreeMap::new() }
    }
}

pub(super) fn read_bounds(base: &Path, settings: &ResourceSettings, faults: &mut Faults<'_>) -> Bounds {
    let at = Field::key("resources");
    let egress = Egress::only(settings.public_addresses, &settings.networks).unwrap_or_else(|index| {
        let problem = format!("\"{}\" is not an IP address or a network such as 10.1.0.0/16", settings.networks[index]);
        faults.add(&at.then("networks").at(index), "resources.networks", problem);
        Egress::public_only()
    });
    let mut report = |protocol: &str, key: &str, problem: String| {
        faults.add(&at.then(protocol).then(key), &format!("resources.{protocol}.{key}"), problem);
    };
    let mut listeners = BTreeMap::new();
    if let Some(mut sip) = settings.sip.clone() {
        tidegate_voice::check_listener(&mut sip, base).into_iter().for_each(|(key, problem)| report("sip", key, problem));
        listeners.insert("sip", json!(sip));
    }
    if let Some(mut smtp) = settings.smtp.clone() {
        if smtp.certificate_file.is_some() != smtp.key_file.is_some() {
            report("smtp", "key_file", "give both certificate_file and key_file, or neither".into());
        }
        for (key, file) in [("certificate_file", &mut smtp.certificate_file), ("key_file", &mut smtp.key_file)] {
            let Some(file) = file else { continue };
            *file = std::path::absolute(base.join(&*file)).unwrap_or_else(|_| base.join(&*file));
            if let Err(error) = std::fs::File::open(&*file) {
                report("smtp", key, format!("{}: {error}", file.display()));
            }
        }
        listeners.insert("smtp", json!(smtp));
    }
    Bounds { egress, listeners }
}
