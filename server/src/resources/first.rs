//! The web inbox of a new installation. `tidegate init` leaves its settings in the data directory, and the first start saves them as a
//! resource, so that people can change it in the browser.

use super::Resources;
use crate::channels::web::Web;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::path::Path;
use std::{fs, io};
use tidegate_channels::channel::Channel;
use tidegate_model::TenantId;
use tidegate_router::files;
use tidegate_router::http::workplace::resources::{Draft, ResourceService, Target};
use tidegate_router::node::IfActive;

/// In the data directory, until the first start.
const FILE: &str = "first-inbox.json";
const TENANT: TenantId = TenantId(1);

/// Asks the first start for an inbox that leads to the queue of the same name, and that no site may embed.
pub fn request_first_inbox(dir: &Path, name: &str) -> io::Result<()> {
    let settings = json!({ "name": name, "origins": [], "allow": { "queues": [name] } });
    files::replace(&dir.join(FILE), files::PRIVATE, settings.to_string().as_bytes())
}

impl Resources {
    /// Tries once, so that an inbox that was deleted stays deleted. The node serves without it if the policy no longer suits it.
    pub(crate) async fn create_first_inbox(&self, dir: &Path) -> anyhow::Result<()> {
        let path = dir.join(FILE);
        if !path.exists() {
            return Ok(());
        }
        if let Err(error) = self.save_inbox(&path).await {
            tracing::warn!("the first web inbox was not created: {error:#}; add one in the settings");
        }
        fs::remove_file(&path)
            .and_then(|()| fs::File::open(dir)?.sync_all())
            .with_context(|| format!("{} cannot be removed", path.display()))
    }

    async fn save_inbox(&self, path: &Path) -> anyhow::Result<()> {
        if !self.inbox_names(TENANT).is_empty() {
            return Ok(());
        }
        let settings: serde_json::Value = serde_json::from_slice(&fs::read(path)?)?;
        let name = settings["name"].as_str().context("it has no name")?.to_owned();
        let target = Target { tenant: TENANT, kind: Web::SECTION.to_owned(), name, is_operator: true };
        let draft = Draft { settings: settings.as_object().cloned(), ..Draft::default() };
        let written = ResourceService::write(self, &target, draft, IfActive::None).await;
        written.map(drop).map_err(|problem| anyhow!("{}", problem.body()["detail"]))
    }

    /// From the file and from the API.
    pub(crate) fn inbox_names(&self, tenant: TenantId) -> Vec<String> {
        self.catalogue.entries(tenant).iter().filter(|entry| entry.kind == Web::SECTION).map(|entry| entry.name.clone()).collect()
    }
}
