//! The policy's other lists as JSON: surveys, the desk's codes, ticket kinds, peak plans and routing rules.
//!
//! A [`PartKind`] says where a list is in the policy's text and which key names its elements. Writes edit that text, as those of queues do.

use crate::administration::Administration;
use crate::error::Error;
use crate::policy_text::{Change, EditedText, pointer_at};
use crate::queues::{Edit, declare_skills, differences, elements, keys};
use crate::revision::{Precondition, Revision};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use tidegate_core::Tenant;
use tidegate_core::policy::FileFault;
use tidegate_model::output::Presence;
use tidegate_model::policy::Desk;
use tidegate_model::port::Ingress;
use tidegate_model::{ReasonName, TenantId, Timestamp};

/// The name of the survey that has no `queue`.
const ALL_QUEUES: &str = "*";

/// A list of the policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartKind {
    /// `[[survey]]`.
    Survey,
    /// `desk.wrap_up`.
    Disposition,
    /// `desk.pause`.
    PauseReason,
    /// `desk.decline`.
    DeclineReason,
    /// `[[desk.queue]]`.
    DeskQueue,
    /// `[[order_kind]]`.
    TicketKind,
    /// `[[peak_plan]]`.
    PeakPlan,
    /// `[[route]]`.
    RoutingRule,
}

/// An element to write.
pub struct Part {
    kind: PartKind,
    name: String,
    table: Value,
    index: Option<usize>,
}

/// Why an element was not read or changed.
#[derive(Debug, thiserror::Error)]
pub enum PartError {
    /// The list has no such element.
    #[error("the active policy has none with this name")]
    Unknown,
    /// What uses the element, and how to end that.
    #[error("{0}")]
    InUse(String),
    /// Any other cause.
    #[error(transparent)]
    Other(#[from] Error),
}

/// A list as it is in force.
struct List {
    elements: Vec<Value>,
    /// They write into the text what it leaves implicit: the desk's default codes, and the names of rules without one.
    spelled_out: Vec<Change>,
}

impl PartKind {
    /// The key that names an element.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Survey => "queue",
            Self::Disposition | Self::PauseReason | Self::DeclineReason => "code",
            Self::DeskQueue | Self::TicketKind | Self::PeakPlan | Self::RoutingRule => "name",
        }
    }

    const fn pointer(self) -> &'static str {
        match self {
            Self::Survey => "/survey",
            Self::Disposition => "/desk/wrap_up",
            Self::PauseReason => "/desk/pause",
            Self::DeclineReason => "/desk/decline",
            Self::DeskQueue => "/desk/queue",
            Self::TicketKind => "/order_kind",
            Self::PeakPlan => "/peak_plan",
            Self::RoutingRule => "/route",
        }
    }

    /// What is in force while the policy leaves the list out.
    fn defaults(self) -> Option<Value> {
        match self {
            Self::Disposition => Some(json!(Desk::default().wrap_up)),
            Self::PauseReason => Some(json!(Desk::default().pause)),
            Self::DeclineReason => Some(json!(Desk::default().decline)),
            _ => None,
        }
    }

    fn name_of(self, element: &Value) -> &str {
        element[self.key()].as_str().unwrap_or(ALL_QUEUES)
    }

    /// Whether it always applies, so that no element behind it ever does.
    fn is_catch_all(self, element: &Value) -> bool {
        match self {
            Self::Survey => element["queue"].is_null(),
            Self::RoutingRule => keys(&element["when"]).next().is_none(),
            _ => false,
        }
    }

    fn list(self, policy: &Value) -> List {
        let (pointer, written) = (self.pointer(), policy.pointer(self.pointer()));
        if let Some(defaults) = self.defaults().filter(|_| written.is_none()) {
            return List { elements: elements(&defaults).to_vec(), spelled_out: vec![(pointer.to_owned(), defaults)] };
        }
        let mut list = List { elements: written.map(elements).unwrap_or_default().to_vec(), spelled_out: Vec::new() };
        if self == Self::DeskQueue {
            // The released schema of these elements is closed, so a later key stays in the text, unseen and unchanged.
            for queue in list.elements.iter_mut().filter_map(Value::as_object_mut) {
                queue.remove("mail_answer_within");
            }
        }
        if self == Self::RoutingRule {
            let mut taken: BTreeSet<String> = list.elements.iter().map(|rule| self.name_of(rule).to_owned()).collect();
            for (at, rule) in list.elements.iter_mut().enumerate().filter(|(_, rule)| rule["name"].is_null()) {
                let mut number = at + 1;
                while !taken.insert(format!("rule-{number}")) {
                    number += 1;
                }
                rule["name"] = format!("rule-{number}").into();
                list.spelled_out.push((format!("{pointer}/{at}/name"), rule["name"].clone()));
            }
        }
        list
    }

    fn find(self, elements: &[Value], name: &str) -> Option<usize> {
        elements.iter().position(|element| self.name_of(element) == name)
    }

    /// Why an element cannot be removed just now.
    fn use_of(self, machine: &Tenant, name: &str, now: Timestamp) -> Option<String> {
        let symbol = ReasonName::of(name);
        let counted = |count: usize, what: &str, remedy: &str| (count > 0).then(|| format!("{count} {what}; {remedy}"));
        match self {
            Self::PauseReason => {
                let paused = machine.seats().iter().filter(|seat| seat.presence == Presence::Paused { reason: symbol }).count();
                counted(paused, "agent(s) are paused for this reason", "remove it when they are back")
            }
            Self::TicketKind => {
                let open = machine.orders().iter().filter(|ticket| ticket.kind == symbol).count();
                counted(open, "open ticket(s) are of this kind", "remove it when they are closed")
            }
            Self::PeakPlan => {
                let is_on = machine.peak_plan_until(name).is_some_and(|until| now.max(machine.now()) < until);
                is_on.then(|| "the peak plan is switched on; switch it off first".to_owned())
            }
            _ => None,
        }
    }
}

impl Part {
    /// `table` has the element's keys, and no null. `index` is its new place in the list; one past the end means the last.
    pub fn new(kind: PartKind, name: &str, mut table: Map<String, Value>, index: Option<usize>) -> Self {
        table.remove(kind.key());
        if kind != PartKind::Survey || name != ALL_QUEUES {
            table.insert(kind.key().to_owned(), name.into());
        }
        Self { kind, name: name.to_owned(), table: table.into(), index }
    }

    /// Its keys, with its name.
    pub fn as_json(&self) -> &Value {
        &self.table
    }

    /// The edit, and whether the element is new.
    fn plan(&self, policy: &Value, expected: Precondition) -> Result<(Edit, bool), Error> {
        let Self { kind, name, table, index } = self;
        let (List { mut elements, mut spelled_out }, list) = (kind.list(policy), kind.pointer());
        let found = kind.find(&elements, name);
        expected.check(found.map(|at| Revision::of(&elements[at])))?;
        let from = found.unwrap_or(elements.len());
        let mut changes = declare_skills(policy, keys(&table["skills"]));
        match found {
            Some(at) => differences(&format!("{list}/{at}"), &elements.remove(at), table, &mut changes),
            None => {
                // The name goes first in the text.
                let named: Value = table.get(kind.key()).map(|name| (kind.key(), name.clone())).into_iter().collect();
                changes.push((format!("{list}/-"), named.clone()));
                differences(&format!("{list}/{from}"), &named, table, &mut changes);
            }
        }
        let may_be_shadowed = found.is_none() && !kind.is_catch_all(table);
        let catch_all = elements.iter().position(|other| may_be_shadowed && kind.is_catch_all(other));
        let to = index.or(catch_all).unwrap_or(from).min(elements.len());
        if changes.is_empty() && from == to {
            return Ok((Edit::default(), false));
        }
        spelled_out.append(&mut changes);
        Ok((Edit { changes: spelled_out, moved: (from != to).then_some((list, from, to)) }, found.is_none()))
    }

    /// Gives each fault of the edited `text` the JSON pointer of its field in this element. A fault of the whole element or of its
    /// list, such as one element too many, points at the element's name.
    fn locate(&self, faults: &mut [FileFault], text: &str) {
        let Ok(policy) = EditedText::new(text, &[]).map(|edited| edited.to_json()) else { return };
        let Some(at) = self.kind.find(&self.kind.list(&policy).elements, &self.name) else { return };
        let own = format!("{}/{at}", self.kind.pointer());
        for fault in faults {
            let pointer = pointer_at(text, fault.line, fault.column);
            match pointer.as_deref().and_then(|pointer| pointer.strip_prefix(&own)) {
                Some(field) if field.starts_with('/') => fault.field = field.to_owned(),
                // A key that is left to its default is reported at its table.
                Some("") if fault.field.contains("\".") => {
                    fault.field = format!("/{}", fault.field.rsplit("\".").next().unwrap_or_default());
                }
                _ => {
                    fault.problem = format!("{}: {}", fault.field, fault.problem);
                    fault.field = format!("/{}", self.kind.key());
                }
            }
        }
    }
}

impl Administration {
    /// The elements of a list, in order.
    pub async fn parts(&self, tenant: TenantId, kind: PartKind) -> Result<Vec<Value>, PartError> {
        Ok(kind.list(&self.active_policy(tenant).await?.document).elements)
    }

    /// The element with this name.
    pub async fn part(&self, tenant: TenantId, kind: PartKind, name: &str) -> Result<Value, PartError> {
        self.parts(tenant, kind).await?.into_iter().find(|element| kind.name_of(element) == name).ok_or(PartError::Unknown)
    }

    /// Creates or replaces an element, and returns whether it is new. `by` is who does it.
    pub async fn put_part(&self, tenant: TenantId, part: &Part, expected: Precondition, by: &str) -> Result<bool, PartError> {
        let mut done = self.edit_policy(tenant, by, "", |policy: &Value| part.plan(policy, expected)).await;
        if let Err(Error::InvalidEdit { faults, text, .. }) = &mut done {
            part.locate(&mut faults.0, text);
        }
        Ok(done?)
    }

    /// Removes an element that is not in use, and returns its keys. `by` is who does it.
    pub async fn remove_part(
        &self,
        tenant: TenantId,
        kind: PartKind,
        name: &str,
        expected: Precondition,
        by: &str,
    ) -> Result<Value, PartError> {
        self.cells.catch_up(tenant).await.map_err(Error::from)?;
        let (own_name, now) = (name.to_owned(), self.node(tenant).cell().log_time());
        let used =
            self.node(tenant).query(tenant, move |machine| kind.use_of(machine, &own_name, now)).await.map_err(Error::from)?;
        let plan = |policy: &Value| -> Result<(Edit, Value), PartError> {
            let (List { elements, spelled_out: mut changes }, list) = (kind.list(policy), kind.pointer());
            let found = &elements[kind.find(&elements, name).ok_or(PartError::Unknown)?];
            expected.check(Some(Revision::of(found))).map_err(Error::from)?;
            if let Some(cause) = &used {
                return Err(PartError::InUse(cause.clone()));
            }
            if elements.len() == 1 && kind.defaults().is_some() {
                // A list that is left out would have its defaults again.
                changes.push((list.to_owned(), json!([])));
            } else {
                // A file may have several surveys for one queue.
                let places = (0..elements.len()).rev().filter(|at| kind.name_of(&elements[*at]) == name);
                changes.extend(places.map(|at| (format!("{list}/{at}"), Value::Null)));
            }
            Ok((Edit { changes, moved: None }, found.clone()))
        };
        self.edit_policy(tenant, by, "", plan).await
    }
}
