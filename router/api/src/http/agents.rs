//! Declares the routes that read and write agents and read seats, and has the [`Filter`] that both lists share.

use super::checks::Query;
use super::conditions::conditional;
use super::conversations::PAGE_MAX;
use super::errors::to_problem;
use super::names::skill_of;
use super::op::{Declare, Op, delete, get, put};
use super::seats::PresenceWord;
use super::{Api, access, roster, seats, shape};
use tidegate_core::tenant::SeatView;
use tidegate_core::{AgentView, Tenant};
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::name::SkillName;
use tidegate_model::policy::{Queue, Requirement};
use tidegate_people::{AgentKey, Error, LOGIN_PATTERN};
use tidegate_store::auth::Permission;
use utoipa::openapi::Ref;

/// The query parameters of both lists.
pub(super) const PARAMETERS: [&str; 6] = ["cursor", "limit", "presence", "queue", "skill", "login"];
const PRESENCES: [(&str, PresenceWord); 4] = [
    ("signed_out", PresenceWord::SignedOut),
    ("ready", PresenceWord::Ready),
    ("paused", PresenceWord::Paused),
    ("not_responding", PresenceWord::NotResponding),
];

/// Which agents a page has. All conditions must hold.
pub(super) struct Filter {
    after: u64,
    pub max: usize,
    presence: Option<PresenceWord>,
    queue: Option<String>,
    skill: Option<SkillName>,
    /// Those who have the login that was asked for.
    among: Option<Vec<AgentKey>>,
}

impl Filter {
    pub fn read(api: &Api, tenant: TenantId, query: &Query<'_>, default_max: u64) -> Result<Self, Problem> {
        let holders = |login: String| {
            let mut all = api.people().logins();
            all.retain(|agent, logins| agent.tenant == tenant && logins.iter().any(|own| own.eq_ignore_ascii_case(&login)));
            all.into_keys().collect()
        };
        Ok(Self {
            after: query.cursor()?,
            max: query.integer("limit", 1..=PAGE_MAX, default_max)? as usize,
            presence: query.choice("presence", &PRESENCES)?,
            queue: query.text("queue")?,
            skill: query.text("skill")?.as_deref().map(skill_of),
            among: query.text("login")?.map(holders),
        })
    }

    /// The size of the whole roster, and the page by id.
    pub fn page(&self, machine: &Tenant) -> Result<(usize, Vec<(SeatView, AgentView)>), Problem> {
        let find = |name: &String| machine.policy()?.queues.iter().find(|queue| queue.name == *name);
        let queue =
            self.queue.as_ref().map(|name| find(name).ok_or_else(|| to_problem(Error::UnknownQueue).at("queue"))).transpose()?;
        let mut seats = machine.seats();
        let total = seats.len();
        seats.retain(|view| {
            let is_seated = |agent: &AgentKey| agent.seat == view.seat && agent.removals == machine.seat_access(view.seat).removals;
            view.seat.0 > self.after
                && self.presence.is_none_or(|presence| presence == view.presence.into())
                && self.among.as_ref().is_none_or(|among| among.iter().any(is_seated))
        });
        seats.sort_by_key(|view| view.seat);
        let fits = |agent: &AgentView| {
            self.skill.is_none_or(|wanted| agent.skills.iter().any(|(skill, _)| *skill == wanted))
                && queue.is_none_or(|queue| can_serve(agent, queue))
        };
        let page = seats.into_iter().filter_map(|view| machine.agent(view.seat).filter(fits).map(|agent| (view, agent)));
        Ok((total, page.take(self.max).collect()))
    }
}

/// Whether any step of the queue accepts the agent's skills.
fn can_serve(agent: &AgentView, queue: &Queue) -> bool {
    let has = |needed: &Requirement| {
        let name = SkillName::of(&needed.skill);
        agent.skills.iter().any(|(skill, level)| *skill == name && *level >= needed.level)
    };
    queue.steps.iter().flat_map(|step| &step.any_of).any(|way| way.requires.iter().all(has) && !way.without.iter().any(has))
}

fn listing(op: Op, rows_default: u64) -> Op {
    op.needs(Permission::ReadFloor)
        .pages(PAGE_MAX, rows_default)
        .query("presence", shape::words(&PRESENCES.map(|(word, _)| word)), "Only agents with this presence.")
        .query("queue", shape::any_text(), "Only agents whose skills fit a step of this queue.")
        .query("skill", shape::any_text(), "Only agents who have this skill.")
        .query("login", shape::any_text(), "Only the agent with this login; case is ignored.")
        .problems(&["unknown-queue"])
}

pub(super) fn operations() -> Vec<Op> {
    const AGENT: &str = "/v1/tenants/{tenant}/agents/{agent}";
    let json = |name: &str| Some(("application/json", Ref::from_schema_name(name).into()));
    let agent = [
        ("name", true, shape::line(1, NAME_BYTES_MAX)),
        ("skills", false, shape::levels(roster::SKILLS_MAX)),
        ("units", false, shape::integer(1, roster::UNITS_MAX as u64)),
        ("cost_ms", false, shape::signed(-roster::COST_MAX_MS, roster::COST_MAX_MS)),
        ("disabled", false, shape::switch()),
        ("login", false, shape::or_null(shape::pattern(LOGIN_PATTERN))),
        ("attributes", false, shape::extensible(&[])),
    ];
    vec![
        listing(get("/v1/tenants/{tenant}/agents", roster::agents), 100)
            .named("agents", "listAgents", "List agents")
            .answers::<roster::AgentPage>(200, "One page of results."),
        get(AGENT, roster::read_one_agent)
            .named("agents", "readAgent", "Get an agent")
            .needs(Permission::ReadFloor)
            .answers::<roster::Agent>(200, "The agent.")
            .problems(&["unknown-agent", "unknown-parameter"]),
        conditional(put(AGENT, roster::agent))
            .audited("agent.write")
            .named("agents", "putAgent", "Create or update an agent")
            .says(
                "Waiting contacts are re-evaluated immediately. `disabled: true` signs the agent out, requeues their contacts and \
                 ends their tokens and connections. `login` creates a user with the role `agent`, and null removes it. \
                 `attributes` is your own JSON object of at most 4 KiB. Each of these three stays as it is when left out.",
            )
            .needs(Permission::WriteRoster)
            .keyed(false)
            .reads("PutAgent", shape::with_read_only(&agent, &roster::AGENT_READ_ONLY))
            .shape("AgentWritten", roster::agent_written())
            .answer(200, "The change is logged and in effect.", json("AgentWritten"))
            .problems(&["contradictory", "limit-reached", "no-policy", "resource-in-use"]),
        conditional(delete(AGENT, access::remove))
            .audited("agent.remove")
            .named("agents", "removeAgent", "Remove an agent")
            .says(
                "Signs the agent out, requeues their contacts and ends their tokens and connections. The id can be given to another \
                 agent; earlier tokens stay invalid. An AI agent that was made as a resource goes only with that resource.",
            )
            .needs(Permission::WriteRoster)
            .shape("AgentRemoved", shape::open_object(&[("seat", shape::any_text())]))
            .answer(200, "The agent is removed.", json("AgentRemoved"))
            .problems(&["unknown-agent", "unknown-parameter", "contradictory", "unfit", "resource-in-use"]),
        super::former_agents::operation(),
        listing(get("/v1/tenants/{tenant}/seats", seats::list), PAGE_MAX)
            .named("seats", "listSeats", "List seats with presence and capacity")
            .answers::<seats::SeatPage>(200, "One page of results."),
        get("/v1/tenants/{tenant}/seats/{seat}", seats::one)
            .named("seats", "readSeat", "Get a seat with its offers and assigned contacts")
            .says("An agent's own API or desk token may read its own seat.")
            .needs(Permission::ReadFloor)
            .answers::<seats::SeatDetail>(200, "The seat.")
            .problems(&["unknown-seat", "unknown-parameter"]),
    ]
}
