//! Settings that are valid but probably not what the operator wants.

use super::Checked;
use crate::channels::web::Web;
use crate::data_dir::ACCOUNTS_FILE;

impl Checked {
    /// One line for each.
    pub fn warnings(&self) -> Vec<String> {
        let open = self.accounts.of::<Web>().into_iter().filter(|(_, inbox)| inbox.allow.is_none()).map(|(id, _)| id.name);
        let open = open.map(|name| {
            format!("inbox \"{name}\" has no allow-list, so any visitor can ask for any class, skills, queue or agent; add [tenant.inbox.allow]")
        });
        let idle = self.ai.iter().filter(|ai| ai.learns && ai.trust.is_none()).map(|ai| ai.seat.0);
        let idle = idle.map(|seat| format!("AI agent at seat {seat}: `learns` has no effect without a `trust` file"));
        let everybody = crate::listener::trusted_networks(&self.http).into_iter().filter(|network| network.prefix_len() == 0);
        let everybody =
            everybody.map(|all| format!("http.trusted_proxies: {all}: any client can forge its address; list only your proxies"));
        open.chain(idle).chain(everybody).chain(self.newly_shown_names()).chain(self.unknown_names.iter().cloned()).collect()
    }

    /// Releases before 0.3 showed customers no names. Their data directories have no record of the file's accounts.
    fn newly_shown_names(&self) -> Vec<String> {
        if !self.data_dir.join("keys").exists() || self.data_dir.join(ACCOUNTS_FILE).exists() {
            return Vec::new();
        }
        let inboxes = self.accounts.of::<Web>().into_iter().filter(|(_, inbox)| inbox.names_agents_by_default);
        let names = inboxes.map(|(id, _)| id.name);
        names
            .map(|name| format!("inbox \"{name}\" will show agents' names to customers; set face.agent_names to true or false"))
            .collect()
    }
}
