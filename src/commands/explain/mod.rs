//! `tidegate explain`: why a contact went where it went, told from a stopped node's log by the deciding code itself.
//!
//! Each decision with everybody who could have been chosen, in seconds of virtual wait, with those who were refused, and with
//! what would have changed the choice. A running node answers the same question over its API. Read-only.

mod text;

use super::{heard, print_json};
use crate::cli::Explain;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::io::Write as _;
use tidegate_core::explain::Explanation;
use tidegate_journal::RealDisk;
use tidegate_model::TenantId;
use tidegate_router::cell::{Ask, ExplainError, explain_log, tenants_of_log};
use tidegate_router::explain::ContactExplanation;

pub fn run(args: &Explain, lang: Lang) -> Result<(), Failure> {
    let shown = args.dir.display();
    let log = super::open_log(&args.dir)?;
    let disk = RealDisk::open(&log)
        .with_context(|| {
            let (tenant, contact) = (args.tenant.unwrap_or(1), args.contact.0);
            format!(
                "{shown} cannot be opened; if the node is running, use its API: GET \
                 /v1/tenants/{tenant}/contacts/{contact}/explanation"
            )
        })
        .map_err(Failure::Input)?;
    let tenant = match args.tenant {
        Some(tenant) => TenantId(tenant),
        None => only_tenant(disk.clone())?,
    };
    let ask = Ask { tenant, contact: args.contact, rows: args.rows as usize };
    let explained = explain_log(disk, &ask).map_err(|error| match error {
        ExplainError::UnknownContact { .. } | ExplainError::UnknownTenant { .. } | ExplainError::Forgotten { .. } => {
            Failure::Input(anyhow!("{shown}: {error}"))
        }
        error => Failure::Check(anyhow::Error::new(error).context(format!("{shown} cannot be explained"))),
    })?;
    if args.json {
        let value = serde_json::to_value(ContactExplanation::new(tenant, &explained)).context("an explanation is JSON")?;
        print_json(&value)?;
    } else {
        let told = text::tell(tenant, &explained.story, &explained.levels, explained.is_whole, lang);
        heard(std::io::stdout().lock().write_all(told.as_bytes()))?;
    }
    let differs = |look: &&Explanation| look.record.is_some_and(|record| !look.agrees(&record));
    match explained.story.looks.iter().find(differs) {
        Some(look) => {
            let entry = look.record.map_or(0, |record| record.seq.0);
            Err(Failure::check(format!(
                "replay does not reproduce the decision of entry {entry} (internal error); keep the log and report this"
            )))
        }
        None => Ok(()),
    }
}

fn only_tenant(disk: RealDisk) -> Result<TenantId, Failure> {
    let known = tenants_of_log(disk).map_err(|error| Failure::Check(error.into()))?;
    let mut tenants = known.iter();
    match (tenants.next(), tenants.next()) {
        (Some(only), None) => Ok(*only),
        _ => {
            let names: Vec<String> = known.iter().map(|tenant| tenant.0.to_string()).collect();
            Err(Failure::Input(anyhow!("--tenant: the log has tenants {}; choose one", names.join(", "))))
        }
    }
}
