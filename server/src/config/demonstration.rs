//! The demonstration tenants: the examples' files, built in, so that the binary shows them from any directory.

use super::check::{Checked, read_with};
use super::{EXAMPLE, EXAMPLE_POLICY};
use crate::channels::web::Web;
use anyhow::Context;
use std::path::Path;
use tidegate_ai_agents::read_faq;

/// Files of the plain one, the configuration first.
const SERVE: &[(&str, &str)] = &[("tidegate.toml", EXAMPLE), ("policy.toml", EXAMPLE_POLICY)];

/// Files of the one whose customers meet an AI agent first.
const AI: &[(&str, &str)] = &[
    ("ai/tidegate.toml", include_str!("../../assets/ai/tidegate.toml")),
    ("ai/policy.toml", include_str!("../../assets/ai/policy.toml")),
    ("faq/shop.en.toml", include_str!("../../assets/faq/shop.en.toml")),
    ("faq/shop.zh.toml", include_str!("../../assets/faq/shop.zh.toml")),
];

/// A demonstration tenant: `ai` for the one with an AI agent, and a FAQ to answer from instead of the example's. `tell` gets
/// the warnings about that FAQ.
///
/// # Errors
/// A FAQ that cannot be read, or no temporary directory.
pub fn demonstration(ai: Option<Option<&Path>>, tell: impl Fn(String)) -> anyhow::Result<Checked> {
    // Written to a directory of their own and read like any others.
    let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
    let examples = if ai.is_some() { AI } else { SERVE };
    for (name, text) in examples {
        let file = dir.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap_or(dir.path())).context("the built-in example")?;
        std::fs::write(&file, text).context("the built-in example")?;
    }
    let mut checked = read_with(&dir.path().join(examples[0].0), &super::Environment::new())?;
    for policy in checked.tenants.iter_mut().filter_map(|tenant| tenant.policy.as_mut()) {
        policy.file = "policy.toml".into();
    }
    for (account, mut inbox) in checked.accounts.of::<Web>() {
        (inbox.origins, inbox.allow) = (vec!["*".into()], None);
        checked.accounts.put::<Web>(account, inbox);
    }
    if let Some(Some(own)) = ai {
        let (faq, findings) = read_faq(own)?;
        findings.iter().for_each(|finding| tell(format!("{}: {finding}", own.display())));
        checked.ai.iter_mut().for_each(|ai| ai.faqs = vec![faq.clone()]);
    }
    Ok(checked)
}
