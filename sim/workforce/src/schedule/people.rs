//! Who can be scheduled and how contacts reach them: a node's agents and policy, or the local planner's own list.

use super::types::{Member, Route, Schedule};
use crate::centre::{ActivePolicy, Centre, PersonId, Queue};
use crate::context::Context;
use crate::error::{Result, text};
use std::collections::{BTreeMap, BTreeSet};

const UNITS_MAX: u16 = 64;

/// Gives each queue of a new week its route, and leaves out those that the policy lacks.
pub(super) fn route(cx: &Context, schedule: &mut Schedule) -> Result<()> {
    let (within_s, service_level) = (schedule.targets.within_s, schedule.targets.service_level);
    let plain = |queue| Route { queue, weight: 1, within_s, service_level, can_wait: false };
    let Some(centre) = &cx.centre else {
        // A file's queue may have any name, and a policy's may not.
        schedule.routes = (1..=schedule.demand.queues.len()).map(|number| plain(format!("queue-{number}"))).collect();
        schedule.policy = plain_policy(schedule);
        schedule.is_pooled = schedule.targets.pool;
        if schedule.settings.people.is_empty() {
            let kind = |name, queues: &[String]| local_member(schedule, PersonId::default(), name, queues);
            schedule.numbered = if schedule.is_pooled || schedule.routes.len() == 1 {
                vec![kind(cx.say(text!("Agent", "坐席")), &[])]
            } else {
                schedule.demand.queues.iter().map(|queue| kind(queue.name.clone(), std::slice::from_ref(&queue.name))).collect()
            };
        }
        return Ok(());
    };
    let active = centre.policy()?;
    for demand in std::mem::take(&mut schedule.demand.queues) {
        let name = if demand.name.is_empty() { &active.policy.base().default_queue } else { &demand.name };
        let Some(queue) = queue_named(&active, name) else {
            schedule.left_out.push(demand.name);
            continue;
        };
        let mut route = Route { weight: queue.weight.clamp(1, UNITS_MAX), ..plain(queue.name.clone()) };
        // A target in seconds means nothing for e-mail, so such a queue keeps its own.
        if active.policy.async_queue(&queue.name).is_some() {
            route.within_s = queue.within_ms as f64 / 1e3;
            route.service_level = f64::from(queue.percent.clamp(1, 99)) / 100.0;
            route.can_wait = true;
        }
        schedule.routes.push(route);
        schedule.demand.queues.push(demand);
    }
    schedule.policy = active.text;
    Ok(())
}

/// Brings a week's people, and on a node its policy, up to date. A week that has been worked stays as it was.
pub(super) fn refresh(cx: &Context, schedule: &mut Schedule) -> Result<()> {
    let present = match &cx.centre {
        Some(_) if schedule.is_history() => return Ok(()),
        Some(centre) => agents(centre.as_ref(), schedule)?,
        None if !schedule.numbered.is_empty() => return Ok(()),
        None => {
            let people = schedule.settings.people.iter();
            people.map(|terms| local_member(schedule, terms.person.clone(), terms.name.clone(), &terms.queues)).collect()
        }
    };
    let mut absent: BTreeSet<&PersonId> = schedule.shifts.iter().map(|shift| &shift.person).collect();
    for member in &present {
        absent.remove(&member.id);
    }
    let gone = schedule.people.iter().filter(|member| absent.contains(&member.id));
    let gone: Vec<Member> = gone.map(|member| Member { is_gone: true, ..member.clone() }).collect();
    schedule.people = [present, gone].concat();
    number_namesakes(&mut schedule.people);
    Ok(())
}

/// Makes the second Ann "Ann (2)", so that the grid, broken rules and the workbook tell the two apart.
fn number_namesakes(people: &mut [Member]) {
    let mut taken: BTreeSet<String> = people.iter().map(|member| member.name.clone()).collect();
    let mut seen = BTreeSet::new();
    for member in people.iter_mut().filter(|member| !seen.insert(member.name.trim().to_owned())) {
        let mut names = (2_u32..).map(|number| format!("{} ({number})", member.name.trim()));
        member.name = names.find(|name| taken.insert(name.clone())).unwrap_or_default();
    }
}

fn agents(centre: &dyn Centre, schedule: &mut Schedule) -> Result<Vec<Member>> {
    let active = centre.policy()?;
    let queues: Option<Vec<&Queue>> = schedule.routes.iter().map(|route| queue_named(&active, &route.queue)).collect();
    schedule.is_policy_outdated = queues.is_none();
    for (route, queue) in schedule.routes.iter_mut().zip(queues.into_iter().flatten()) {
        route.queue.clone_from(&queue.name);
    }
    let people = centre.people()?.into_iter().filter(|person| !person.is_disabled);
    if schedule.is_policy_outdated {
        let known =
            people.filter_map(|person| Some(Member { name: person.name, is_gone: false, ..schedule.member(&person.id)?.clone() }));
        return Ok(known.collect());
    }
    schedule.policy = active.text;
    let members = people.map(|person| Member {
        id: person.id,
        name: person.name,
        skills: person.skills.into_iter().filter(|(_, level)| *level > 0).collect(),
        units: person.units.clamp(1, UNITS_MAX),
        cost_ms: person.cost_ms,
        is_gone: false,
    });
    Ok(members.collect())
}

/// The queue that has a name, or that replaces the one that had it.
fn queue_named<'a>(active: &'a ActivePolicy, name: &str) -> Option<&'a Queue> {
    let named = |name: &str| active.queues.iter().find(|queue| queue.name == name);
    let heir = active.policy.base().queues.iter().find(|queue| queue.replaces.iter().any(|old| old == name));
    named(name).or_else(|| named(&heir?.name))
}

fn local_member(schedule: &Schedule, id: PersonId, name: String, queues: &[String]) -> Member {
    let served =
        schedule.demand.queues.iter().zip(&schedule.routes).filter(|(of, _)| queues.is_empty() || queues.contains(&of.name));
    let skills: BTreeMap<String, u8> = served.map(|(_, route)| (route.queue.clone(), 1)).collect();
    Member { id, name, skills, units: schedule.targets.concurrency.unwrap_or(1).clamp(1, UNITS_MAX), cost_ms: 0, is_gone: false }
}

/// Each queue needs the skill of its name.
fn plain_policy(schedule: &Schedule) -> String {
    let names: Vec<&str> = schedule.routes.iter().map(|route| route.queue.as_str()).collect();
    let selection = if schedule.targets.concurrency.is_some_and(|chats| chats > 1) { "least-loaded" } else { "longest-idle" };
    let head = format!(
        "name = \"planner\"\nselection = \"{selection}\"\ndefault_queue = \"queue-1\"\ndefault_class = \"all\"\nskills = {names:?}\n\
         class = [{{ name = \"all\" }}]\n"
    );
    let queue =
        |name: &&str| format!("\n[[queue]]\nname = \"{name}\"\nstep = [{{ name = \"own\", requires = {{ {name} = 1 }} }}]\n");
    head + &names.iter().map(queue).collect::<String>()
}
