//! The quota on the text of uploaded documents. Every node holds that text in memory, and a small PDF can unpack to much of it.

use super::Resources;
use super::catalogue::in_force;
use super::commit::FILES_MIB;
use super::kinds::Config;
use tidegate_http::Problem;
use tidegate_model::TenantId;

impl Resources {
    /// A tenant that is over the quota can still change a document, unless that takes more.
    pub(super) fn check_document_text(&self, tenant: TenantId, next: &Config) -> Result<(), Problem> {
        let Config::Document(next) = next else { return Ok(()) };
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
