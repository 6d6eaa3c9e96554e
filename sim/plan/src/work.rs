//! [`Work`]: what a queue's contacts are like, beside their number and their handle time.
//!
//! One description goes from the history to the forecast's file, and from there to staffing and schedules.

use crate::agents::AgentModel;
use crate::staff::CONCURRENCY_MAX;
use serde::{Deserialize, Serialize};

/// Work with at least this threshold has a deadline, and nobody waits on the line for it.
pub const DEADLINE_MIN_S: f64 = 3_600.0;
/// The deadline of mail for which none is given.
const DEADLINE_S: f64 = 86_400.0;

/// See the module. What is unknown is `None`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Work {
    /// Whether it has a deadline, as mail has.
    pub can_wait: bool,
    /// The contacts that an agent handles at once; 1 for calls.
    pub chats_at_once: Option<u16>,
    /// The queue's own service level target.
    pub target_share: Option<f64>,
    /// Its threshold, or the deadline.
    pub target_within_s: Option<f64>,
    /// The mean wait until a customer abandons.
    pub patience_s: Option<f64>,
    /// Contacts that can wait, and are waiting at the start.
    pub backlog: Option<f64>,
    /// How its agents pause.
    pub agents: Option<AgentModel>,
}

impl Work {
    /// The columns of an interval file that hold it.
    pub const COLUMNS: [&'static str; 7] =
        ["can_wait", "chats_at_once", "target_share", "target_within_s", "patience_s", "backlog_contacts", "agent_model"];

    /// The cells of [`Self::COLUMNS`]; empty where unknown.
    pub fn cells(&self) -> [String; 7] {
        let number = |value: Option<f64>| value.map(|value| value.to_string()).unwrap_or_default();
        [
            number(self.can_wait.then_some(1.0)),
            number(self.chats_at_once.map(f64::from)),
            number(self.target_share),
            number(self.target_within_s),
            number(self.patience_s),
            number(self.backlog),
            self.agents.as_ref().and_then(|agents| serde_json::to_string(agents).ok()).unwrap_or_default(),
        ]
    }

    /// Reads cells by their columns' names.
    ///
    /// # Errors
    /// The first column whose value is not valid.
    pub fn from_cells(cells: &[(&str, String)]) -> Result<Self, &'static str> {
        let text = |column: &str| cells.iter().find(|(name, _)| *name == column).map(|(_, text)| text.as_str());
        let number = |at: usize, least: f64, most: f64| {
            let value = |text: &str| text.parse().ok().filter(|value| (least..=most).contains(value)).ok_or(Self::COLUMNS[at]);
            text(Self::COLUMNS[at]).map(value).transpose()
        };
        let agents = |text| serde_json::from_str(text).ok().filter(AgentModel::is_valid).ok_or(Self::COLUMNS[6]);
        Ok(Self {
            can_wait: number(0, 0.0, 1.0)?.is_some_and(|flag| flag > 0.0),
            chats_at_once: number(1, 1.0, CONCURRENCY_MAX.into())?.map(|chats| chats as u16),
            target_share: number(2, 0.01, 0.999)?,
            target_within_s: number(3, 0.0, 7.0 * DEADLINE_S)?,
            patience_s: number(4, 1.0, 7.0 * DEADLINE_S)?,
            backlog: number(5, 0.0, 1e9)?,
            agents: text(Self::COLUMNS[6]).map(agents).transpose()?,
        })
    }

    /// With what its channel implies: calls are handled one at a time, and mail can wait.
    #[must_use]
    pub fn on_channel(self, is_voice: bool, is_mail: bool) -> Self {
        Self {
            can_wait: (self.can_wait || is_mail) && !is_voice,
            chats_at_once: if is_voice { Some(1) } else { self.chats_at_once },
            ..self
        }
    }

    /// The target's share and threshold: the queue's own, or else the general ones. A threshold in seconds means nothing for mail.
    pub fn target(&self, share: f64, within_s: f64) -> (f64, f64) {
        let fits = |within_s: &f64| !self.can_wait || *within_s >= DEADLINE_MIN_S;
        (self.target_share.unwrap_or(share), self.target_within_s.into_iter().chain([within_s]).find(fits).unwrap_or(DEADLINE_S))
    }

    /// The agent model, if it applies: it is of agents who take one live contact at a time.
    pub fn paused_agents(&self, general: Option<u16>) -> Option<&AgentModel> {
        self.agents.as_ref().filter(|_| !self.can_wait && self.concurrency(general) == 1)
    }

    /// The contacts at once. A general number replaces the queue's own, but calls and mail are handled one at a time.
    pub fn concurrency(&self, general: Option<u16>) -> u16 {
        if self.can_wait || self.chats_at_once == Some(1) { 1 } else { general.or(self.chats_at_once).unwrap_or(1) }
    }
}
