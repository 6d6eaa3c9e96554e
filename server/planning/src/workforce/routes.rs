//! Declares the workforce operations as routes, and runs them.

use super::receipts::{Outcome, forget_responses};
use super::{PREFIX, Workforce};
use std::sync::{Arc, LazyLock};
use tidegate_feature::{Access, Paging, Reply, Request, Route, RouteGroup, Topic};
use tidegate_handler::Error;
use tidegate_http::Problem;
use tidegate_http::schema::{any_text, integer};
use tidegate_model::Millis;
use tidegate_router::auth::{Permission, Role};
use tidegate_services::{describe_handler, problem, reply};
use tidegate_workforce::centre::PersonId;
use tidegate_workforce::{Caller, Context, Operation};

const TOPIC: Topic = Topic { name: "CALL WORKFORCE", is_compressed: false };
pub(super) const ERASE: &str = "eraseWorkforcePerson";
/// Of the one list whose handler pages.
const PAGE_ROWS_MAX: u64 = 50;
const PLANNERS: Access = Access::Roles(&[Role::Planner, Role::Admin]);
const APPROVERS: Access = Access::Roles(&[Role::Supervisor, Role::Operator, Role::Planner, Role::Admin]);

pub(super) fn all() -> RouteGroup<Workforce> {
    static PATHS: LazyLock<Vec<String>> =
        LazyLock::new(|| tidegate_workforce::operations().iter().map(|operation| format!("{PREFIX}{}", operation.path)).collect());
    let routes = tidegate_workforce::operations().iter().zip(PATHS.iter()).map(|(operation, path)| route(operation, path));
    RouteGroup::new(routes.chain([Route::internal(ERASE, TOPIC, Workforce::erase_person)])).with_tag(
        "workforce",
        "Forecasts, schedules, agents' requests, adherence and the day's plan. Texts follow `Accept-Language`.",
    )
}

fn route(operation: &'static Operation, path: &'static str) -> Route<Workforce> {
    let handler = move |workforce: Arc<Workforce>, request| workforce.serve(operation, request);
    let mut route = Route::new(operation.method, path, access(operation.access), handler)
        .named("workforce", operation.name, operation.summary)
        .on_leader(TOPIC)
        .body_bytes_max(operation.body_bytes_max())
        .described(move |described| {
            describe_handler(described.says(operation.description), operation.request(), 200, operation.response())
        });
    if let Some(action) = operation.audit {
        route = route.audited(action);
    }
    if operation.has_optional_body {
        route = route.optional_body();
    }
    if let Some(field) = operation.rows {
        route = route.lists(field);
    }
    if operation.is_paged {
        let description = "Maximum number of rows. The response then has `next_cursor`.";
        route = route.paged_by(Paging::Next("before", "max")).query("limit", integer(1, PAGE_ROWS_MAX), description);
    }
    if operation.has_revision {
        route = route.tagged(&["revision"]);
    } else if tidegate_workforce::operations().iter().any(|read| read.has_revision && read.path == operation.path) {
        route = route.changes(path);
    }
    // Callers page with `cursor` and `limit`.
    let public = operation.queries.iter().filter(|(name, _)| !operation.is_paged || !["before", "max"].contains(name));
    public.fold(route, |route, (name, description)| route.query(name, any_text(), description))
}

fn access(access: tidegate_workforce::Access) -> Access {
    match access {
        tidegate_workforce::Access::Plan => PLANNERS,
        tidegate_workforce::Access::Approve => APPROVERS,
        tidegate_workforce::Access::Own => Access::Seat,
        tidegate_workforce::Access::Staff => Access::SeatOr(Permission::Simulate),
        tidegate_workforce::Access::Public => Access::Anybody,
    }
}

impl Workforce {
    /// The body is the person's id.
    async fn erase_person(self: Arc<Self>, request: Request) -> Result<Reply, Problem> {
        let erase = move || {
            let store = &self.tenant(request.tenant).store;
            let cx = self.context(request.tenant, store, Caller::default(), false);
            let count = tidegate_workforce::erase_person(&cx, &PersonId(String::from_utf8_lossy(&request.body).into_owned()))?;
            if count > 0 {
                // The results of jobs and the kept responses have whole schedules.
                self.jobs.forget(request.tenant.0);
                forget_responses(&**store)?;
            }
            Ok(count)
        };
        let count = tokio::task::spawn_blocking(erase).await.unwrap_or_else(|_| Err(Error::internal("see the node's log")));
        Reply::json(&count.map_err(|error| problem(&error, tidegate_handler::Language::English))?)
    }

    async fn serve(self: Arc<Self>, operation: &'static Operation, request: Request) -> Result<Reply, Problem> {
        let id = request.tenant;
        let tenant = self.tenant(id);
        let language = tidegate_handler::language_of(&request.accept_language);
        let role = request.role();
        let approves = role.is_some_and(|role| APPROVERS.admits(role, false));
        let lane = match role {
            Some(_) if approves => &tenant.staff,
            Some(_) => &tenant.agents,
            None => &tenant.public,
        };
        // The library limits those that simulate.
        let mut permits = Vec::new();
        for limit in [lane, &self.handlers].into_iter().filter(|_| !operation.is_heavy).cloned().collect::<Vec<_>>() {
            permits.push(limit.acquire_owned().await);
        }
        let caller = Caller {
            id: request.caller_id,
            name: request.caller_name,
            plans: role.is_some_and(|role| PLANNERS.admits(role, false)),
            approves,
            person: request.person.map(PersonId),
        };
        // Agents' writes are short or harmless to repeat, and must not push out the planners' receipts.
        let write_id = request.write_id.filter(|_| approves && operation.audit.is_some());
        let parameters = tidegate_workforce::Request { params: request.params, query: request.query };
        let body = request.body;
        let done = tokio::task::spawn_blocking(move || {
            let _permits = permits;
            let may_act = role.is_some_and(|role| role.may(Permission::WriteRoster));
            let cx = Context { language, ..self.context(id, &tenant.store, caller, may_act) };
            let run = |body: Vec<u8>| operation.call(&cx, &parameters, body);
            match write_id {
                Some(write_id) => tenant.receipts.once(&*tenant.store, (&write_id, cx.now_ms), body, run),
                None => run(body).map(Outcome::Done),
            }
        });
        match done.await.unwrap_or_else(|_| Err(Error::internal("see the node's log"))) {
            Ok(Outcome::Done(response)) => Ok(reply(response)),
            Ok(Outcome::Repeated(response)) => Ok(reply(response).with_header("idempotent-replay", "true")),
            Ok(Outcome::UnderWay) => {
                Err(Problem::of("idempotency-under-way", "retry to get its response").at("Idempotency-Key").after(Millis(1_000)))
            }
            Ok(Outcome::OtherBody) => {
                Err(Problem::of("idempotency-conflict", "repeat the first request unchanged, or use a new key")
                    .at("Idempotency-Key"))
            }
            Err(error) => Err(problem(&error, language)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_workforce::Access::{Approve, Own, Plan, Staff};

    #[test]
    fn roles_have_the_documented_access() {
        let roles = |wanted, has_seat| -> Vec<&str> {
            Role::ALL.into_iter().filter(|role| access(wanted).admits(*role, has_seat)).map(Role::word).collect()
        };
        assert_eq!(roles(Plan, true), ["planner", "admin"]);
        assert_eq!(roles(Approve, true), ["supervisor", "operator", "planner", "admin"]);
        assert_eq!(roles(Staff, false), roles(Approve, false));
        assert!(roles(Own, false).is_empty() && roles(Own, true).contains(&"agent"));
    }
}
