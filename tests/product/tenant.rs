//! One [`Tenant`]'s users and ledger, and what all their actions share.

use super::failure::{Check, Checked};
use super::ledger::{Contact, Ledger, name_of};
use super::setup::Setup;
use super::site::{ADMIN, SEATS, Site, list, text};
use super::sockets::{Owner, Socket};
use super::workforce::Leave;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The statuses by which the server says that a command does not fit the moment.
pub(crate) const REFUSALS: [u16; 4] = [403, 404, 409, 422];

#[derive(Default)]
pub(crate) struct Agent {
    pub name: String,
    pub token: String,
    /// The words of the notes that name this person.
    pub mentions: BTreeSet<String>,
    /// The conversations that this person has had.
    pub conversations: BTreeSet<String>,
    pub leave: Vec<Leave>,
    /// The path of their calendar subscription.
    pub calendar: Option<String>,
}

/// A contact that an agent has.
pub(crate) struct Claim {
    pub seat: u32,
    pub id: String,
    pub contact: usize,
    pub is_guest: bool,
}

pub(crate) struct Tenant {
    pub id: u32,
    pub site: Rc<Site>,
    pub ledger: Ledger,
    pub setup: Setup,
    pub is_suspended: bool,
    pub agents: BTreeMap<u32, Agent>,
    /// The seats and tokens of removed agents.
    pub removed: Vec<(u32, String)>,
    /// The calendar addresses that were replaced, and those of removed agents.
    pub old_calendars: Vec<String>,
    pub do_not_call: BTreeSet<String>,
    pub sockets: BTreeMap<Owner, Socket>,
}

/// A decimal id in a string.
pub(crate) fn id_of(value: &Value) -> usize {
    text(value).parse().unwrap_or(0)
}

pub(crate) fn choose<T>(all: impl IntoIterator<Item = T>, choice: u32) -> Option<T> {
    let mut all = Vec::from_iter(all);
    (choice as usize).checked_rem(all.len()).map(|place| all.swap_remove(place))
}

/// It is scheduled until its start, only an open offer outlasts its timeout, and it has the attributes that were last merged.
fn task_is_as_it_was_made(task: &Contact, row: &Value, now_ms: u64) -> Checked {
    let is_in_time =
        (task.status == "scheduled") == task.starts_ms.is_some() && !(task.is_past_timeout(now_ms) && row["offer"].is_null());
    let has_attributes =
        task.attributes.as_ref().is_none_or(|all| *all == row["attributes"] && row["began_at_ms"] == task.began_ms);
    Check::Tasks.require(is_in_time && has_attributes, || format!("at {now_ms}, {task:?} is {row}"))
}

impl Tenant {
    pub(crate) fn new(id: u32, label: u32, site: Rc<Site>) -> Checked<Self> {
        let (ledger, agents, removed, old_calendars, do_not_call, sockets) = Default::default();
        let mut tenant = Self {
            id,
            site,
            ledger,
            setup: Setup::new(id, label),
            is_suspended: false,
            agents,
            removed,
            old_calendars,
            do_not_call,
            sockets,
        };
        (1..=SEATS).try_for_each(|seat| tenant.hire(seat))?;
        Ok(tenant)
    }

    pub(crate) fn path(&self, rest: &str) -> String {
        format!("/v1/tenants/{}/{rest}", self.id)
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.site.now_ms()
    }

    pub(crate) fn token(&self, seat: u32) -> &str {
        &self.agents[&seat].token
    }

    /// A request of the administrator, which must succeed.
    pub(crate) fn admin(&self, method: &str, path: &str, body: Value) -> Checked<Value> {
        self.site.demand(ADMIN, method, &self.path(path), body)
    }

    /// The same, if the server does not refuse it.
    pub(crate) fn try_admin(&self, method: &str, path: &str, body: Value) -> Checked<bool> {
        Ok(self.site.expect_or(&REFUSALS, ADMIN, method, &self.path(path), body)?.is_some())
    }

    /// An agent's command, which must succeed.
    pub(crate) fn command(&self, seat: u32, body: Value) -> Checked {
        self.site.demand(self.token(seat), "POST", &self.path(&format!("seats/{seat}/commands")), body).map(drop)
    }

    /// The same, if the server does not refuse it.
    pub(crate) fn try_command(&self, seat: u32, body: Value) -> Checked<bool> {
        let path = self.path(&format!("seats/{seat}/commands"));
        Ok(self.site.expect_or(&REFUSALS, self.token(seat), "POST", &path, body)?.is_some())
    }

    /// Puts a new person on a free seat.
    pub(crate) fn hire(&mut self, seat: u32) -> Checked {
        let name = format!("Agent {seat}.{}", self.removed.len());
        self.admin("PUT", &format!("agents/{seat}"), json!({ "name": name, "units": 3 }))?;
        let token = text(&self.admin("POST", &format!("seats/{seat}/token"), json!({ "life_s": 12 * 3_600 }))?["token"]);
        let former = self.agents.insert(seat, Agent { name, token, ..Agent::default() });
        self.old_calendars.extend(former.and_then(|agent| agent.calendar));
        Ok(())
    }

    pub(crate) fn entrust(&mut self, seat: u32, conversation: &str) {
        if let Some(agent) = self.agents.get_mut(&seat) {
            agent.conversations.insert(conversation.to_owned());
        }
    }

    pub(crate) fn desk(&self, seat: u32) -> Checked<Value> {
        self.site.get(self.token(seat), &self.path(&format!("seats/{seat}")))
    }

    /// The agent's list `mine` or `unassigned`.
    pub(crate) fn listed(&self, seat: u32, name: &str) -> Checked<Vec<Value>> {
        let page = self.site.get(self.token(seat), &format!("/v1/desk/conversations?list={name}&limit=200"))?;
        Ok(list(&page["conversations"]).to_vec())
    }

    /// The last seat has no WebSocket, like an integration that uses the API alone.
    pub(crate) fn sign_in(&mut self, seat: u32) -> Checked {
        if seat == SEATS { self.command(seat, json!({ "act": "sign_in" })) } else { self.connect(Owner::Desk(seat)) }
    }

    /// Brings an agent to their desk, ready. Returns the desk.
    pub(crate) fn arrive(&mut self, seat: u32) -> Checked<Value> {
        let desk = self.desk(seat)?;
        let is_absent = desk["presence"] == "signed_out" || desk["linked"] == false;
        let needed = [
            (desk["away"] == true, json!({ "act": "away", "away": false })),
            (desk["presence"] != "ready", json!({ "act": "ready" })),
        ];
        if is_absent {
            self.sign_in(seat)?;
        } else if needed.iter().all(|(is_needed, _)| !is_needed) {
            return Ok(desk);
        }
        needed.into_iter().filter(|(is_needed, _)| *is_needed).try_for_each(|(_, body)| self.command(seat, body))?;
        self.observe(false)?;
        self.desk(seat)
    }

    /// The agent arrives and accepts every offer. Returns their claims that are not in wrap-up.
    pub(crate) fn work(&mut self, seat: u32) -> Checked<Vec<Claim>> {
        let mut desk = self.arrive(seat)?;
        while let Some(offer) = list(&desk["offers"]).first() {
            self.command(seat, json!({ "act": "accept", "offer": offer["offer"] }))?;
            self.entrust(seat, &text(&offer["conversation"]));
            self.observe(false)?;
            desk = self.desk(seat)?;
        }
        let claim = |row: &Value| Claim {
            seat,
            id: text(&row["claim"]),
            contact: id_of(&row["contact"]),
            is_guest: !row["role"].is_null(),
        };
        Ok(list(&desk["claims"]).iter().filter(|row| row["wrap_up_until_ms"].is_null()).map(claim).collect())
    }

    /// The supervisor's list of open contacts, by id.
    pub(crate) fn open_contacts(&self) -> Checked<BTreeMap<usize, Value>> {
        self.site.settle(self.id)?;
        let page = self.admin("GET", "contacts?limit=1000", Value::Null)?;
        Ok(list(&page["contacts"]).iter().map(|row| (id_of(&row["contact"]), row.clone())).collect())
    }

    /// All its items, as JSON.
    pub(crate) fn transcript(&self, conversation: &str) -> Checked<String> {
        self.items(conversation).map(|all| Value::from(all).to_string())
    }

    pub(crate) fn items(&self, conversation: &str) -> Checked<Vec<Value>> {
        let mut all = Vec::new();
        let mut start = Some("after=0".to_owned());
        while let Some(query) = start {
            let part = self.admin("GET", &format!("conversations/{conversation}/messages?limit=1000&{query}"), Value::Null)?;
            all.extend_from_slice(list(&part["items"]));
            start = part["next_cursor"].as_str().map(|cursor| format!("cursor={cursor}"));
        }
        Ok(all)
    }

    /// The conversation of the contact that a customer has just begun.
    pub(crate) fn new_conversation(&self, who: u32) -> Checked<String> {
        let new = self.open_contacts()?.remove(&(self.ledger.contacts.len() + 1));
        new.map(|row| text(&row["conversation"]))
            .ok_or_else(|| Check::Visibility.failed(format!("{} began no contact", name_of(who))))
    }

    /// Copies the routing of the open contacts, and checks that they are the ledger's. Only a timer may end one by itself.
    pub(crate) fn observe(&mut self, has_time_passed: bool) -> Checked {
        let (mut rows, now_ms, policy) = (self.open_contacts()?, self.now_ms(), self.ledger.policy);
        for contact in self.ledger.contacts.iter_mut().filter(|contact| contact.outcome.is_none()) {
            if let Some(start_ms) = contact.starts_ms.take_if(|at| *at <= now_ms) {
                contact.began_ms = start_ms;
            }
            let Some(row) = rows.remove(&contact.id).filter(|row| row["conversation"] == *contact.conversation) else {
                if contact.is_past_timeout(now_ms) {
                    contact.end("timed_out", now_ms);
                    continue;
                }
                // An agent in a live queue had it before their eyes until it timed out.
                let is_live = contact.status == "active" && !policy.is_async(&contact.queue);
                if !has_time_passed || (contact.is_owed && !is_live) {
                    return Err(Check::Visibility.failed(format!("a contact has vanished: {contact:?}")));
                }
                contact.end_with_agent(if is_live { "timed_out" } else { "served" }, now_ms);
                continue;
            };
            let was_snoozed = contact.status == "snoozed";
            (contact.queue, contact.status) = (text(&row["queue"]), text(&row["assignment"]["status"]));
            contact.needs_agent = !contact.is_pending() && (contact.needs_agent || (was_snoozed && has_time_passed));
            contact.was_kept |= contact.is_pending();
            contact.has_entered_queue |= !contact.is_pending() && contact.starts_ms.is_none();
            if contact.status == "active" {
                contact.seat = id_of(&row["seat"]) as u32;
                contact.accepted_ms.get_or_insert(now_ms);
            }
            task_is_as_it_was_made(contact, &row, now_ms)?;
        }
        Check::Reports.require(rows.is_empty(), || format!("contacts that should not be open: {rows:?}"))
    }
}
