//! Mounts the workforce operations in the API, and carries each admitted request to the node that decides.

use super::centre::person_id;
use super::receipts::Outcome;
use super::replicas::no_leader;
use super::{PREFIX, Workforce, text};
use axum::body::Body;
use axum::http::header::{ACCEPT_LANGUAGE, CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::Response;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::{Millis, TenantId};
use tidegate_router::auth::{Permission, Role};
use tidegate_router::cluster::{Cluster, Passed};
use tidegate_router::http::Api;
use tidegate_router::internal::{MountedCaller, MountedRequest, MountedRoute, mount};
use tidegate_workforce::internal::{self as library, Access, Caller, Context, Error, ErrorKind, Language, Operation, PersonId};
use tokio::time::{Instant, sleep};

/// The method of a request that is passed to the leader. No HTTP method has a space, so no callback can pose as one.
pub(crate) const PASSED: &str = "CALL WORKFORCE";
/// The largest body of a request or a response between two nodes, whose messages hold 8 MiB.
pub(crate) const PASSED_BYTES_MAX: usize = 7 << 20;
/// How long a leader is looked for.
const PATIENCE: Duration = Duration::from_secs(8);
/// How long it may take, within the API's own limit.
const ANSWER: Duration = Duration::from_secs(28);
const PAUSE: Duration = Duration::from_millis(50);

/// An admitted request without its body. Nodes of different releases exchange it as JSON, so a new field needs a default.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Call {
    operation: String,
    tenant: u32,
    caller_id: String,
    caller_name: String,
    /// None on a public route.
    role: Option<String>,
    person: Option<PersonId>,
    accept_language: String,
    params: Vec<(String, String)>,
    query: Vec<(String, String)>,
    /// Identifies a write that has an `Idempotency-Key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    write_id: Option<String>,
}

/// Every operation with its whole path.
pub(super) fn paths() -> impl Iterator<Item = (&'static Operation, &'static str)> {
    static PATHS: LazyLock<Vec<String>> =
        LazyLock::new(|| library::operations().iter().map(|operation| format!("{PREFIX}{}", operation.path)).collect());
    library::operations().iter().zip(PATHS.iter().map(String::as_str))
}

fn plans(role: Role) -> bool {
    matches!(role, Role::Planner | Role::Admin)
}

/// Those who plan, supervisors and operators.
fn approves(role: Role) -> bool {
    role.may(Permission::Simulate)
}

/// Whether a role has this access, with or without a seat of its own. None if everybody has.
pub(super) fn admits(access: Access) -> Option<fn(Role, bool) -> bool> {
    match access {
        Access::Plan => Some(|role, _| plans(role)),
        Access::Approve => Some(|role, _| approves(role)),
        Access::Own => Some(|_, has_seat| has_seat),
        Access::Staff => Some(|role, has_seat| has_seat || approves(role)),
        Access::Public => None,
    }
}

impl Call {
    fn new(operation: &Operation, request: MountedRequest) -> Self {
        let language = request.headers.get(ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let call = Self {
            operation: operation.name.to_owned(),
            tenant: request.tenant.0,
            accept_language: language.to_owned(),
            params: request.parameters,
            query: request.query,
            ..Self::default()
        };
        let Some(MountedCaller { grant, name, agent }) = request.caller else { return call };
        let person = agent.map(|(seat, removals)| person_id(seat, removals));
        // A desk token is named after its seat, which others may have later.
        let caller_id = match &person {
            Some(person) => format!("person:{person}"),
            None => format!("holder:{}", grant.name),
        };
        // Agents' writes are short or harmless to repeat, and must not push out the planners' receipts.
        let key = request.headers.get("idempotency-key").filter(|_| operation.audit.is_some() && approves(grant.role));
        let write = key.map(|key| serde_json::json!([caller_id, call.operation, call.params, call.query, key.as_bytes()]));
        let write_id = write.map(|write| blake3::hash(write.to_string().as_bytes()).to_string());
        Self { caller_id, caller_name: name, role: Some(grant.role.word().to_owned()), person, write_id, ..call }
    }

    fn language(&self) -> Language {
        library::language_of(&self.accept_language)
    }
}

impl Workforce {
    /// Call it before the API's router is made.
    pub(crate) fn mount(self: &Arc<Self>, api: &Api) {
        let bytes_max = if self.deciding.cluster.is_some() { PASSED_BYTES_MAX } else { usize::MAX };
        let route = |(operation, path): (&'static Operation, &'static str)| {
            let workforce = Arc::clone(self);
            MountedRoute {
                method: operation.method,
                path,
                admits: admits(operation.access),
                action: operation.audit,
                body_bytes_max: operation.body_bytes_max().min(bytes_max),
                handler: Box::new(move |request| Box::pin(Arc::clone(&workforce).serve(operation, request))),
            }
        };
        mount(api, paths().map(route).collect());
    }

    async fn serve(self: Arc<Self>, operation: &'static Operation, request: MountedRequest) -> Result<Response, Problem> {
        let body = request.body.to_vec();
        let call = Call::new(operation, request);
        let reply = self.at_leader(operation, call, body).await?;
        response_of(reply)
    }

    async fn at_leader(self: &Arc<Self>, operation: &'static Operation, call: Call, body: Vec<u8>) -> Result<Passed, Problem> {
        let Some(cluster) = &self.deciding.cluster else { return Ok(self.run_here(operation, call, body).await) };
        let head = serde_json::to_vec(&call).map_err(|_| Problem::internal("the request cannot be passed to the leader"))?;
        let passed = Passed { line: (PASSED.to_owned(), String::new()), headers: vec![("call".to_owned(), head)], body };
        match pass_to_leader(cluster, &passed, operation.method == "GET", call.language()).await? {
            Some(reply) => Ok(reply),
            None => Ok(self.run_here(operation, call, passed.body).await),
        }
    }

    /// Answers a request that another node has admitted.
    pub(crate) async fn answer(self: Arc<Self>, passed: Passed) -> Option<Passed> {
        let call: Call = serde_json::from_slice(&passed.headers.first()?.1).ok()?;
        let operation = library::operations().iter().find(|operation| operation.name == call.operation)?;
        let language = call.language();
        let reply = self.run_here(operation, call, passed.body).await;
        if reply.body.len() <= PASSED_BYTES_MAX {
            return Some(reply);
        }
        let mib = PASSED_BYTES_MAX >> 20;
        let large = text(
            format!("The response has more than {mib} MiB. Ask for a shorter period, or ask the cluster's leader."),
            format!("响应超过 {mib} MiB。请缩短时间范围，或直接访问集群主节点。"),
        );
        Some(refusal(&problem(&Error::new(ErrorKind::TooLarge, large), language)))
    }

    async fn run_here(self: &Arc<Self>, operation: &'static Operation, call: Call, body: Vec<u8>) -> Passed {
        let (id, language, workforce) = (TenantId(call.tenant), call.language(), Arc::clone(self));
        let (tenant, role) = (self.tenant(id), call.role.and_then(|role| role.parse::<Role>().ok()));
        let lane = match role {
            Some(role) if approves(role) => &tenant.staff,
            Some(_) => &tenant.agents,
            None => &tenant.public,
        };
        // The library limits those that simulate.
        let mut permits = Vec::new();
        for limit in [lane, &self.handlers].into_iter().filter(|_| !operation.is_heavy).cloned().collect::<Vec<_>>() {
            permits.push(limit.acquire_owned().await);
        }
        let caller = Caller {
            id: call.caller_id,
            name: call.caller_name,
            plans: role.is_some_and(plans),
            approves: role.is_some_and(approves),
            person: call.person,
        };
        let (request, write_id) = (library::Request { params: call.params, query: call.query }, call.write_id);
        let done = tokio::task::spawn_blocking(move || {
            let (_permits, may_act) = (permits, role.is_some_and(|role| role.may(Permission::WriteRoster)));
            let cx = Context { language, ..workforce.context(id, &tenant.store, caller, may_act) };
            let run = |body: Vec<u8>| operation.call(&cx, &request, body);
            match write_id {
                Some(write_id) => tenant.receipts.once(&*tenant.store, (&write_id, cx.now_ms), body, run),
                None => run(body).map(Outcome::Done),
            }
        });
        match done.await.unwrap_or_else(|_| Err(Error::internal("see the node's log"))) {
            Ok(Outcome::Done(response)) => reply_of(response),
            Ok(Outcome::Repeated(response)) => {
                let mut reply = reply_of(response);
                reply.headers.push(("idempotent-replay".to_owned(), b"true".to_vec()));
                reply
            }
            Ok(Outcome::UnderWay) => refusal(
                &Problem::of("idempotency-under-way", "retry to get its response").at("Idempotency-Key").after(Millis(1_000)),
            ),
            Ok(Outcome::OtherBody) => refusal(
                &Problem::of("idempotency-conflict", "repeat the first request unchanged, or use a new key").at("Idempotency-Key"),
            ),
            Err(error) => refusal(&problem(&error, language)),
        }
    }
}

/// The leader's reply, or none if this node leads.
pub(crate) async fn pass_to_leader(
    cluster: &Cluster,
    passed: &Passed,
    may_repeat: bool,
    language: Language,
) -> Result<Option<Passed>, Problem> {
    let began = Instant::now();
    while began.elapsed() < PATIENCE {
        match cluster.leader_elsewhere() {
            Some(leader) => match cluster.pass_on(leader, passed, began + ANSWER).await {
                Some(reply) => return Ok(Some(reply)),
                // It may have been done, so nobody repeats it.
                None if !may_repeat => {
                    let lost = text(
                        "The cluster's leader did not answer. Reload to see whether the change was saved.",
                        "集群主节点没有响应，请刷新查看修改是否已保存。",
                    );
                    return Err(Problem::of("timeout", lost.get(language).to_owned()));
                }
                None => {}
            },
            None if cluster.reign().is_some() => return Ok(None),
            None => {}
        }
        sleep(PAUSE).await;
    }
    Err(problem(&no_leader(), language))
}

pub(crate) fn response_of(reply: Passed) -> Result<Response, Problem> {
    let status: u16 = reply.line.0.parse().unwrap_or(500);
    if status >= 400 {
        return Err(Problem::told(serde_json::from_slice(&reply.body).unwrap_or_default()));
    }
    let head = reply.headers.into_iter().fold(Response::builder().status(status), |head, (name, value)| head.header(name, value));
    head.body(Body::from(reply.body)).map_err(|_| Problem::internal("the response has an invalid header"))
}

pub(crate) fn problem(error: &Error, language: Language) -> Problem {
    if error.kind == ErrorKind::Internal {
        tracing::error!("a request failed: {error}");
    }
    let mut problem = Problem::of(error.kind.slug(), error.text.get(language).to_owned());
    problem.field = error.field.as_deref().map(Into::into);
    problem.retry_after = matches!(error.kind, ErrorKind::Busy | ErrorKind::Unavailable).then_some(Millis(1_000));
    problem
}

pub(crate) fn refusal(problem: &Problem) -> Passed {
    Passed {
        line: (problem.status.as_u16().to_string(), String::new()),
        headers: Vec::new(),
        body: problem.body().to_string().into_bytes(),
    }
}

pub(crate) fn reply_of(response: library::Response) -> Passed {
    let content_type = |kind: &str| (CONTENT_TYPE.to_string(), kind.as_bytes().to_vec());
    let (status, headers, body) = match response {
        library::Response::Json(body) => ("200", vec![content_type("application/json")], body),
        library::Response::File(file) => {
            let name = (CONTENT_DISPOSITION.to_string(), file.disposition().into_bytes());
            ("200", vec![content_type(file.media_type), name], file.bytes)
        }
        library::Response::Empty => ("204", Vec::new(), Vec::new()),
    };
    Passed { line: (status.to_owned(), String::new()), headers, body }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_have_the_documented_access() {
        let roles = |access, has_seat| -> Vec<&str> {
            let admits = admits(access).expect("it needs a token");
            Role::ALL.into_iter().filter(|role| admits(*role, has_seat)).map(Role::word).collect()
        };
        assert_eq!(roles(Access::Plan, true), ["planner", "admin"]);
        assert_eq!(roles(Access::Approve, true), ["supervisor", "operator", "planner", "admin"]);
        assert_eq!(roles(Access::Staff, false), roles(Access::Approve, false));
        assert!(roles(Access::Own, false).is_empty() && roles(Access::Own, true).contains(&"agent"));
    }

    #[test]
    fn a_call_of_the_first_release_is_read() {
        let sent = r#"{"operation":"getWorkforceJob","tenant":7,"caller_id":"person:3-1","caller_name":"Agent 3","role":"agent",
            "person":"3-1","accept_language":"zh-CN","params":[["id","5"]],"query":[["topic","week"]]}"#;
        let call: Call = serde_json::from_str(sent).expect("a call");
        assert_eq!(serde_json::json!(call), serde_json::from_str::<serde_json::Value>(sent).expect("JSON"));
    }
}
