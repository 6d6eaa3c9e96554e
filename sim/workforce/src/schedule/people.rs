//! Who can be scheduled and how contacts reach them: a node's agents and policy, or the local planner's own list.

use super::types::{Member, Route, Schedule};
use crate::centre::{Centre, PersonId, Queue};
use crate::context::Context;
use crate::error::{Error, Result, text};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_exchange::Channel;
use tidegate_plan::Work;

const UNITS_MAX: u16 = 64;

/// Gives each queue of a new week its route, and leaves out those that the policy lacks.
pub(super) fn route(cx: &Context, schedule: &mut Schedule) -> Result<()> {
    let targets = schedule.targets.clone();
    let plain = |queue, work: &Work| {
        let (service_level, within_s) = work.target(targets.service_level, targets.within_s);
        Route { queue, weight: 1, within_s, service_level, can_wait: work.can_wait }
    };
    let Some(centre) = &cx.centre else {
        let units = local_units(schedule);
        // A file's queue may have any name, and a policy's may not.
        let routes = schedule.demand.queues.iter().zip(1..).map(|(queue, number)| Route {
            weight: (units / queue.work.concurrency(targets.concurrency)).max(1),
            ..plain(format!("queue-{number}"), &queue.work)
        });
        schedule.routes = routes.collect();
        schedule.policy = plain_policy(schedule);
        let terms = |route: &Route| (route.within_s, route.service_level, route.weight);
        schedule.is_pooled = targets.pool && schedule.routes.windows(2).all(|pair| terms(&pair[0]) == terms(&pair[1]));
        if schedule.settings.people.is_empty() {
            let kind = |name, queues: &[String]| local_member(schedule, PersonId::default(), name, queues);
            schedule.numbered = if schedule.is_pooled || schedule.routes.len() == 1 {
                vec![kind(cx.say(text!("Agent", "坐席")), &[])]
            } else {
                // As in Staffing, only queues whose work is alike share their agents.
                let mut pools: Vec<(&Route, Vec<String>)> = Vec::new();
                for (queue, route) in schedule.demand.queues.iter().zip(&schedule.routes) {
                    match pools.iter_mut().find(|(other, _)| targets.pool && terms(other) == terms(route)) {
                        Some((_, names)) => names.push(queue.name.clone()),
                        None => pools.push((route, vec![queue.name.clone()])),
                    }
                }
                pools.iter().map(|(_, names)| kind(names.join(" + "), names)).collect()
            };
        }
        return Ok(());
    };
    let active = centre.policy()?;
    let people = centre.people()?;
    for demand in std::mem::take(&mut schedule.demand.queues) {
        let Some(queue) = active.queue_of(&demand.name, &demand.channel) else {
            schedule.left_out.push(demand.name);
            continue;
        };
        let is_voice = Channel::of(&demand.channel) == Some(Channel::Voice);
        if is_voice
            && people.iter().any(|person| active.at_once(queue, &person.skills, person.units).is_some_and(|calls| calls > 1))
        {
            let name = &queue.name;
            return Err(Error::refused(text!(
                "The routing policy gives an agent several calls of “{name}” at once. Set exclusive = true on that queue, and build the week again.",
                "路由策略会同时把“{name}”的多通电话分给同一名坐席。请为该技能组设置 exclusive = true，然后重新排班。"
            )));
        }
        schedule.routes.push(Route { weight: queue.weight.clamp(1, UNITS_MAX), ..plain(queue.name.clone(), &demand.work) });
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
    let queues: Option<Vec<&Queue>> = schedule.routes.iter().map(|route| active.queue_named(&route.queue)).collect();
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

/// The capacity of an agent in the local planner: so much that each queue's contacts at once divide it.
fn local_units(schedule: &Schedule) -> u16 {
    let at_once: Vec<u16> =
        schedule.demand.queues.iter().map(|queue| queue.work.concurrency(schedule.targets.concurrency)).collect();
    let most = at_once.iter().copied().max().unwrap_or(1);
    (1..=UNITS_MAX).find(|units| at_once.iter().all(|chats| units % chats == 0)).unwrap_or(most.min(UNITS_MAX))
}

fn local_member(schedule: &Schedule, id: PersonId, name: String, queues: &[String]) -> Member {
    let served =
        schedule.demand.queues.iter().zip(&schedule.routes).filter(|(of, _)| queues.is_empty() || queues.contains(&of.name));
    let skills: BTreeMap<String, u8> = served.map(|(_, route)| (route.queue.clone(), 1)).collect();
    Member { id, name, skills, units: local_units(schedule), cost_ms: 0, is_gone: false }
}

/// Each queue needs the skill of its name.
fn plain_policy(schedule: &Schedule) -> String {
    let names: Vec<&str> = schedule.routes.iter().map(|route| route.queue.as_str()).collect();
    let selection = if local_units(schedule) > 1 { "least-loaded" } else { "longest-idle" };
    let head = format!(
        "name = \"planner\"\nselection = \"{selection}\"\ndefault_queue = \"queue-1\"\ndefault_class = \"all\"\nskills = {names:?}\n\
         class = [{{ name = \"all\" }}]\n"
    );
    let queue =
        |name: &&str| format!("\n[[queue]]\nname = \"{name}\"\nstep = [{{ name = \"own\", requires = {{ {name} = 1 }} }}]\n");
    head + &names.iter().map(queue).collect::<String>()
}
