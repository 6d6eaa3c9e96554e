//! The quota on the text of uploaded documents. Every node holds that text in memory, and a small PDF can unpack to much of it.
//!
//! Malformed FAQ files are refused here too, and not where they are read, because stored ones must still open.

use super::Resources;
use super::catalogue::in_force;
use super::commit::FILES_MIB;
use super::kinds::Config;
use super::write::invalid;
use tidegate_ai_agents::AiConfig;
use tidegate_http::Problem;
use tidegate_model::TenantId;

impl Resources {
    /// A FAQ that the AI agent already has does not block other changes.
    pub(super) fn check_new_faqs(&self, tenant: TenantId, next: &AiConfig) -> Result<(), Problem> {
        let entries = self.catalogue.entries(tenant);
        let saved = entries.iter().find_map(|entry| match &entry.config {
            Some(Config::Ai(ai)) if ai.profile.name == next.profile.name => Some(&ai.faqs),
            _ => None,
        });
        let mut faults = Vec::new();
        for (at, faq) in next.faqs.iter().enumerate() {
            if let Some(finding) = faq.malformed_row().filter(|_| saved.is_none_or(|saved| !saved.contains(faq))) {
                faults.push((format!("/settings/faq/{at}"), format!("FAQ file {}, {finding}", at + 1)));
            }
        }
        if faults.is_empty() { Ok(()) } else { Err(invalid(faults)) }
    }

    /// A tenant that is over the quota can still change a document, unless that takes more.
    pub(super) fn check_knowledge(&self, tenant: TenantId, next: &Config) -> Result<(), Problem> {
        let next = match next {
            Config::Document(next) => next,
            Config::Ai(next) => return self.check_new_faqs(tenant, next),
            _ => return Ok(()),
        };
        let (entries, mut before, mut others) = (self.catalogue.entries(tenant), 0, 0);
        for entry in entries.iter().filter(|entry| entry.stored.is_some()) {
            match &entry.config {
                Some(Config::Document(one)) if one.name == next.name => before = one.size(),
                Some(Config::Document(one)) => others += one.size(),
                _ => {}
            }
        }
        let most = in_force(&entries).quotas.and_then(|quotas| quotas.resource_files_mib).unwrap_or(FILES_MIB);
        if next.size() > before && others + next.size() > (most as usize) << 20 {
            let detail =
                format!("the text of the tenant's documents would take more than {most} MiB, its quota resource_files_mib");
            return Err(Problem::of("limit-reached", detail).at("/files"));
        }
        Ok(())
    }
}
