//! What a host gives a handler: the caller, the time, the tenant's records, the contact centre and the jobs.

use crate::centre::{Centre, PersonId};
use crate::error::{Error, ErrorKind, Language, Result, Text, text};
use crate::jobs::{Job, Jobs, Owner, Progress, Succession};
use serde::Serialize;
use std::sync::Arc;
use tidegate_handler::Records;

/// Who made the request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caller {
    /// The same for all of the caller's requests, and nobody else's.
    pub id: String,
    /// The name that others see.
    pub name: String,
    /// Whether they may forecast, schedule and publish.
    pub plans: bool,
    /// Whether they may decide requests and follow the day.
    pub approves: bool,
    /// Who they are in a schedule, if they have a seat.
    pub person: Option<PersonId>,
}

/// Everything that a handler may use.
#[derive(Clone)]
pub struct Context {
    /// The tenant's number.
    pub tenant: u32,
    /// Who made the request.
    pub caller: Caller,
    /// The language of texts in the response.
    pub language: Language,
    /// When the request arrived.
    pub now_ms: i64,
    /// The tenant's records.
    pub store: Records,
    /// The tenant's contact centre; `None` in `tidegate planner`.
    pub centre: Option<Arc<dyn Centre>>,
    /// The background jobs of the process.
    pub jobs: Jobs,
}

impl Context {
    pub(crate) fn centre(&self) -> Result<&dyn Centre> {
        let text = || text!("This needs a running node. Use its console.", "此功能需要运行中的节点，请使用节点的控制台。");
        self.centre.as_deref().ok_or_else(|| Error::new(ErrorKind::NeedsNode, text()))
    }

    pub(crate) fn person(&self) -> Result<&PersonId> {
        let text = || text!("Only agents have shifts, and your account has no seat.", "只有坐席才有班次，您的账号没有关联坐席。");
        self.caller.person.as_ref().ok_or_else(|| Error::new(ErrorKind::Forbidden, text()))
    }

    pub(crate) fn say(&self, text: Text) -> String {
        text.get(self.language).to_owned()
    }

    /// The threads on which a handler simulates within its request.
    pub(crate) fn crew(&self) -> Progress {
        self.jobs.progress()
    }

    /// Starts a background job, and cancels the caller's unfinished job on the same topic.
    pub(crate) fn spawn<T: Serialize>(
        &self,
        topic: impl Into<String>,
        work: impl FnOnce(&Context, &Progress) -> Result<T> + Send + 'static,
    ) -> Result<Job> {
        self.spawn_as(Succession::Replaces, topic, work)
    }

    /// The same, where it need not cancel that job.
    pub(crate) fn spawn_as<T: Serialize>(
        &self,
        succession: Succession,
        topic: impl Into<String>,
        work: impl FnOnce(&Context, &Progress) -> Result<T> + Send + 'static,
    ) -> Result<Job> {
        let cx = self.clone();
        let work = move |progress: &Progress| serde_json::to_value(work(&cx, progress)?).map_err(Error::internal);
        self.jobs.spawn(&self.owner(), topic.into(), succession, self.now_ms, Box::new(work))
    }

    pub(crate) fn owner(&self) -> Owner<'_> {
        let Caller { id, name, plans, .. } = &self.caller;
        Owner { tenant: self.tenant, id, name, sees_all: *plans, language: self.language }
    }
}

/// Bytes from the operating system, for a secret.
pub(crate) fn random_bytes() -> Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(Error::internal)?;
    Ok(bytes)
}
