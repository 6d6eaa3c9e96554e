//! The [`World`] of a run, and the actions on all of it: time, restarts and audits.

use super::failure::{Check, Checked};
use super::faults::Fault;
use super::growth::{self, Sample};
use super::ledger::Contact;
use super::removal::Deleted;
use super::setup::{FIRST_TENANTS, node_files};
use super::site::{ADMIN, AI_QUEUE, DAY_MS, HOUR_MS, MINUTE_MS, Policy, SEATS, Site};
use super::tenant::Tenant;
use super::{agents, assistant, campaigns, checks, reports, resources, search, secrets, tasks, workforce};
use serde_json::{Value, json};
use std::rc::Rc;

/// What a tenant holds only for open and recent conversations.
const TRANSIENT: [&str; 5] = ["conversations", "tickets", "engagements", "effects", "pending_contacts"];

pub(crate) struct World {
    pub site: Rc<Site>,
    pub tenants: Vec<Tenant>,
    pub deleted: Vec<Deleted>,
    samples: Vec<Sample>,
}

impl World {
    pub(crate) fn new(fault: Option<Fault>) -> Checked<Self> {
        let site = Rc::new(Site::open(fault, node_files)?);
        let tenants = FIRST_TENANTS.into_iter().map(|id| Tenant::new(id, id, Rc::clone(&site))).collect::<Checked<_>>()?;
        let world = Self { site, tenants, deleted: Vec::new(), samples: Vec::new() };
        world.tenants.iter().try_for_each(resources::create_all).map(|()| world)
    }

    /// Makes a tenant over the API alone.
    pub(crate) fn create_tenant(&mut self, place: usize, id: u32, label: u32) -> Checked {
        let path = format!("/v1/tenants/{id}");
        self.site.demand(ADMIN, "PUT", &path, json!({}))?;
        self.site.demand(ADMIN, "PUT", &format!("{path}/policy"), json!({ "text": Policy::default().text() }))?;
        // A new tenant has this account for tasks, and the chat inbox needs its number.
        self.site.demand(ADMIN, "DELETE", &format!("{path}/accounts/1"), Value::Null)?;
        self.tenants.insert(place, Tenant::new(id, label, Rc::clone(&self.site))?);
        resources::create_all(&self.tenants[place])
    }

    /// Stops at every deadline, so that the ledger sees each timer's effect at its exact time.
    pub(crate) fn pass(&mut self, duration_ms: u64) -> Checked {
        let end_ms = self.site.now_ms() + duration_ms;
        while self.site.now_ms() < end_ms {
            let deadlines = self.tenants.iter().map(|tenant| self.site.next_deadline_ms(tenant.id)).collect::<Checked<Vec<_>>>()?;
            self.site.set_time(deadlines.iter().copied().fold(end_ms, u64::min));
            for (tenant, deadline_ms) in self.tenants.iter_mut().zip(deadlines) {
                if deadline_ms <= self.site.now_ms() {
                    tenant.observe(true)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn wait(&mut self, minutes: u32) -> Checked {
        self.pass(u64::from(minutes) * MINUTE_MS)
    }

    pub(crate) fn restart(&mut self, minutes_down: u32) -> Checked {
        self.restart_after(minutes_down, || Ok(()))
    }

    /// The server stops as soon as `last_request` has returned.
    pub(crate) fn restart_after(&mut self, minutes_down: u32, last_request: impl FnOnce() -> Checked) -> Checked {
        self.tenants.iter_mut().try_for_each(Tenant::disconnect_all)?;
        let held = self.tenants.iter().map(tasks::held_over_http).collect::<Checked<Vec<_>>>()?;
        last_request()?;
        let while_stopped = || self.deleted.iter().try_for_each(|tenant| tenant.is_in_no_store(&self.site));
        self.site.restart(u64::from(minutes_down) * MINUTE_MS, while_stopped)?;
        self.tenants.iter().filter(|tenant| !tenant.is_suspended).try_for_each(assistant::await_ready)?;
        self.tenants.iter_mut().zip(held).try_for_each(|(tenant, before)| {
            tenant.site.flush(tenant.id)?;
            tenant.observe(true)?;
            let now = tasks::held_over_http(tenant)?;
            Check::Tasks
                .require(before.is_subset(&now), || format!("agent {SEATS} had {before:?}, and has {now:?} after the restart"))
        })
    }

    /// The checks that are too slow to follow every action.
    pub(crate) fn audit(&mut self, _: u32) -> Checked {
        // For its first 30 seconds, a contact may wait for a preferred agent and be in no list.
        self.pass(MINUTE_MS)?;
        checks::texts_reach_their_parties(&self.tenants, &self.deleted)?;
        self.deleted.iter().try_for_each(|tenant| tenant.is_nowhere(&self.site))?;
        campaigns::nobody_else_is_called(&self.site)?;
        secrets::are_in_no_file(&self.site.path("data"))?;
        self.tenants.iter_mut().try_for_each(|tenant| {
            tenant.audit_sockets()?;
            resources::equal_the_setup(tenant)?;
            // Like every response, these are searched for secrets.
            ["configuration", "channels", "audit"].iter().try_for_each(|path| tenant.admin("GET", path, Value::Null).map(drop))?;
            checks::unanswered_are_listed(tenant)?;
            checks::agents_see_only_their_own(tenant)?;
            checks::mentions_reach_only_the_named(tenant)?;
            workforce::equals_the_ledger(tenant)?;
            reports::equal_the_ledger(tenant)?;
            search::equals_the_ledger(tenant)
        })
    }

    /// All agents work until every open contact waits for its customer. Offers alone must bring them everything.
    pub(crate) fn catch_up(&mut self, _: u32) -> Checked {
        let is_work = |contact: &Contact| contact.is_owed || (contact.status != "pending" && contact.queue != AI_QUEUE);
        let has_work = |tenant: &Tenant| tenant.ledger.open().any(is_work);
        let limit_ms = self.site.now_ms() + agents::SNOOZE_MAX_MS + 2 * DAY_MS;
        while let Some(tenant) = self.tenants.iter_mut().find(|tenant| has_work(tenant)) {
            let mut has_progressed = false;
            for seat in 1..=SEATS {
                has_progressed |= agents::finish(tenant, seat, 0)?;
                tenant.observe(false)?;
            }
            let is_in_time = self.site.now_ms() < limit_ms;
            Check::Visibility.require(is_in_time, || format!("nobody gets {:?}", Vec::from_iter(tenant.ledger.open())))?;
            self.pass(if has_progressed { MINUTE_MS } else { 12 * HOUR_MS })?;
        }
        Ok(())
    }

    /// After the work is done and a quiet week, no conversation is left in memory.
    pub(crate) fn rest(&mut self, _: u32) -> Checked {
        self.catch_up(0)?;
        self.pass(7 * DAY_MS)?;
        self.tenants.iter().map(|tenant| tenant.id).try_for_each(|id| {
            let mut held = self.site.inspect(id, |machine| machine.pressure())?;
            held.retain(|(name, used, _)| *used > 0 && TRANSIENT.contains(name));
            Check::Lifetime.require(held.is_empty(), || format!("tenant {id} is idle and holds {held:?}"))
        })
    }

    pub(crate) fn measure(&mut self, _: u32) -> Checked {
        growth::measure(&self.site, self.tenants.iter().map(|tenant| tenant.id)).map(|sample| self.samples.push(sample))
    }

    pub(crate) fn compare_sizes(&mut self, _: u32) -> Checked {
        growth::nothing_grows(&self.samples)
    }
}
