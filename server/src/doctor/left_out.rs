//! What is configured and has no check. Asking WeChat for a token, for one, could end that of a running node.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use crate::channels::web::Web;
use crate::data_dir;
use serde_json::Value;
use tidegate_channels::channel::Channel;
use tidegate_email::Email;
use tidegate_voice::Voice;

/// The settings of lines and mailboxes that depend on another machine or on DNS.
const PARTS: [&str; 7] = ["phone", "speech", "bot", "lookup", "ice", "dkim", "smtp"];

pub(super) fn list(node: &Installation) -> Vec<Finding> {
    let is_set = |value: &Value| !value.is_null() && value.as_array().is_none_or(|list| !list.is_empty());
    let (mut findings, mut subjects, checked) = (Vec::new(), Vec::new(), &node.checked);
    for one in &node.accounts.0 {
        let name = format!("{}/{}/{}", one.account.tenant.0, one.section, one.account.name);
        if one.section == Voice::SECTION {
            let detail = "audio ports and the passwords of trunks that do not register were not tried";
            findings.push(Topic::new("service", &name).not_checked(detail, "make a call in each direction"));
        }
        if [Web::SECTION, Email::SECTION, Voice::SECTION].contains(&one.section) {
            subjects.extend(PARTS.iter().filter(|part| is_set(&one.settings[**part])).map(|part| format!("{name}/{part}")));
        } else {
            subjects.push(name);
        }
    }
    subjects.extend(node.tools.iter().map(|(tenant, name)| format!("{}/tool/{name}", tenant.0)));
    let has_webhooks = |cell| {
        let files = data_dir::of(&checked.data_dir, cell).join("webhooks").read_dir();
        files.into_iter().flatten().flatten().any(|file| file.file_name() != "lock")
    };
    let sections = [
        ("oidc", checked.oidc.is_some()),
        ("traces", checked.traces.is_some()),
        ("http.public_url", checked.http.public_url.is_some()),
        ("webhooks", data_dir::all(&checked.data_dir).into_iter().any(has_webhooks)),
    ];
    subjects.extend(sections.iter().filter(|(_, is_used)| *is_used).map(|(name, _)| (*name).to_owned()));
    let uncontacted =
        |subject| Topic::new("service", subject).not_checked("this service is not contacted", "try it on the running node");
    findings.extend(subjects.into_iter().map(uncontacted));
    findings
}
