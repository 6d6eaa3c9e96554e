//! What a replay takes from a configuration.

use super::Checked;
use crate::ai::replay::Setup;
use std::sync::Arc;

impl Setup {
    /// With the forms and tools that a configuration gives the AI agent's tenant.
    #[must_use]
    pub fn with_actions_of(self, checked: &Checked) -> Self {
        let Some(tenant) = self.tenant() else { return self };
        let tools: Vec<_> = checked.tools.iter().filter(|(owner, _)| *owner == tenant).map(|(_, tool)| Arc::clone(tool)).collect();
        self.with_actions(checked.forms.get(&tenant).cloned().unwrap_or_default(), &tools)
    }
}
