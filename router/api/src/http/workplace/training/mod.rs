//! The routes of trainee mode: exercises, attempts and results.
//!
//! Each request carries a whole attempt, which the server's [`Coach`] plays from the start. So no node holds a practice
//! conversation, and nothing here writes to a tenant's log.

pub(crate) mod attempt;
pub(crate) mod exercise;
mod results;

pub use attempt::{Attempt, PracticeCheck, PracticeCheckKind, PracticeLine, PracticeScore, PracticeState, TURNS_MAX};
pub use exercise::{Exercise, ExerciseFact, ExerciseReaction, PASS_MARK};

use super::desk::{self, Desk};
use super::library::id_of;
use super::port;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, post, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, checks};
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::HeaderMap;
use exercise::StoredExercise;
use parking_lot::Mutex;
use results::{PracticeResult, PracticeSummary, RESULTS_MAX};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId};
use tidegate_people::Revision;
use tidegate_store::auth::Permission;
use tidegate_store::documents::Documents;
use utoipa::ToSchema;

const BODY_BYTES_MAX: usize = 512 << 10;
const TAG: &str = "training";

/// Plays the simulated customer and reviews the trainee. Its methods may block.
pub trait Coach: Send + Sync {
    /// The exercises that every tenant has, by id.
    fn built_in(&self) -> &BTreeMap<String, Exercise>;
    /// Refuses an exercise that cannot be played to a solution.
    fn check(&self, exercise: &Exercise) -> Result<(), Problem>;
    /// Plays an attempt from its start, under the rules of the exercise and of the tenant.
    fn play(&self, tenant: TenantId, exercise: &Exercise, attempt: &Attempt) -> Result<PracticeState, Problem>;
}

/// What the API keeps for these routes.
pub(crate) struct Training {
    coach: Arc<dyn Coach>,
    /// A tenant's practice takes at most one thread.
    lanes: Mutex<BTreeMap<TenantId, Arc<tokio::sync::Mutex<()>>>>,
    stored: Arc<AtomicU64>,
    displaced: Arc<AtomicU64>,
}

/// An exercise with its script.
#[derive(Serialize, ToSchema)]
struct ListedExercise {
    id: String,
    /// Changes with the exercise. Send it with an attempt.
    revision: String,
    /// For `If-Match`. Null for a built-in exercise that the tenant has not changed.
    etag: Option<String>,
    /// Whether a built-in exercise has this id.
    built_in: bool,
    exercise: Exercise,
}

/// A tenant's exercises, by id.
#[derive(Serialize, ToSchema)]
struct ExerciseList {
    exercises: Vec<ListedExercise>,
}

/// An exercise without its script.
#[derive(Serialize, ToSchema)]
struct DeskExercise {
    id: String,
    /// Changes with the exercise. Send it with an attempt.
    revision: String,
    title: String,
    language: String,
    brief: String,
    customer: String,
    /// The wrap-up must offer this code, unless it is empty.
    disposition: String,
    /// The agent's own.
    result: Option<PracticeSummary>,
}

/// The exercises that an agent can practise, by id.
#[derive(Serialize, ToSchema)]
struct DeskExerciseList {
    exercises: Vec<DeskExercise>,
}

/// A tenant's results, newest first.
#[derive(Serialize, ToSchema)]
struct PracticeResultList {
    results: Vec<PracticeSummary>,
}

/// Serves trainee mode with `coach`. Only the first call counts.
pub fn attach(api: &Api, coach: Arc<dyn Coach>) {
    let counter = |name, help| {
        let count = Arc::new(AtomicU64::new(0));
        let read = Arc::clone(&count);
        api.cells().first().gauges().export(name, help, move || read.load(Ordering::Relaxed));
        count
    };
    api.inner.training.get_or_init(|| Training {
        coach,
        lanes: Mutex::default(),
        stored: counter("tidegate_practice_results_stored_total", "Results of practice that this node has stored"),
        displaced: counter("tidegate_practice_results_displaced_total", "Results of practice that were removed to make room"),
    });
}

pub(super) fn operations() -> Vec<Op> {
    let plays = |op: Op| {
        op.reads("PracticeAttempt", attempt::schema())
            .answers::<PracticeState>(200, "The conversation and its review.")
            .problems(&["unknown-item", "changed"])
    };
    let for_supervisors = [
        get("/v1/tenants/{tenant}/exercises", list)
            .named(TAG, "listExercises", "List exercises with their scripts")
            .lists("exercises")
            .answers::<ExerciseList>(200, "The tenant's own exercises and the built-in ones."),
        conditional(put("/v1/tenants/{tenant}/exercises/{item}", write))
            .audited("exercise.write")
            .named(TAG, "putExercise", "Create or replace an exercise")
            .says("It takes the place of a built-in exercise with the same id.")
            .reads("PutExercise", exercise::schema())
            .answers::<StoredExercise>(200, "The exercise.")
            .problems(&["limit-reached"]),
        conditional(delete("/v1/tenants/{tenant}/exercises/{item}", remove))
            .audited("exercise.remove")
            .named(TAG, "removeExercise", "Remove an exercise of the tenant")
            .says("A built-in exercise with the same id comes back. Results stay.")
            .answers::<StoredExercise>(200, "The exercise that was removed.")
            .problems(&["unknown-item"]),
        plays(post("/v1/tenants/{tenant}/exercises/{item}/attempt", try_out))
            .unaudited("an exercise is tried and nothing changes")
            .named(TAG, "tryExercise", "Play an exercise without storing a result"),
        get("/v1/tenants/{tenant}/practice-results", list_results)
            .named(TAG, "listPracticeResults", "List each agent's result in each exercise")
            .lists("results")
            .answers::<PracticeResultList>(200, "The results."),
        get("/v1/tenants/{tenant}/practice-results/{item}", read_result)
            .named(TAG, "getPracticeResult", "Read a result with its latest attempt")
            .answers::<PracticeResult>(200, "The result.")
            .tagged(&[])
            .problems(&["unknown-item"]),
        delete("/v1/tenants/{tenant}/practice-results/{item}", remove_result)
            .audited("practice.remove")
            .changes("/v1/tenants/{tenant}/practice-results/{item}")
            .named(TAG, "removePracticeResult", "Remove a result")
            .answers::<PracticeSummary>(200, "The result that was removed.")
            .problems(&["unknown-item"]),
    ];
    let for_agents = [
        get("/v1/desk/exercises", list_for_agent)
            .named(TAG, "deskExercises", "List exercises with the agent's own results")
            .lists("exercises")
            .answers::<DeskExerciseList>(200, "The exercises that are not hidden."),
        plays(post("/v1/desk/exercises/{item}/attempt", practise))
            .unaudited("it changes only the agent's own result of practice")
            .named(TAG, "deskPractise", "Play an exercise")
            .says("Send all of the trainee's messages each time. With `finished`, the attempt is scored and stored.")
            .problems(&["limit-reached"]),
    ];
    for_supervisors.into_iter().map(|op| op.needs(Permission::ActAtAnySeat)).chain(for_agents.map(desk::declare)).collect()
}

fn training(api: &Api) -> Result<&Training, Problem> {
    api.inner.training.get().ok_or_else(|| Problem::of("no-such-route", "this node has no trainee mode"))
}

fn unknown(what: &str) -> Problem {
    Problem::not_found("unknown-item", format!("the tenant has no {what} with this id")).at("item")
}

/// Does blocking work when it is the tenant's turn.
async fn in_lane<T: Send + 'static>(
    api: &Api,
    tenant: TenantId,
    work: impl FnOnce(&dyn Coach, &Documents) -> T + Send + 'static,
) -> Result<T, Problem> {
    let (training, documents) = (training(api)?, Arc::clone(&api.workplace()?.documents));
    let lane = Arc::clone(training.lanes.lock().entry(tenant).or_default());
    let (turn, coach) = (lane.lock_owned().await, Arc::clone(&training.coach));
    let done = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        work(&*coach, &documents)
    });
    done.await.map_err(|_| Problem::internal("the exercise could not be played"))
}

fn find(coach: &dyn Coach, documents: &Documents, tenant: TenantId, id: String) -> Option<ListedExercise> {
    let (own, built_in) = (documents.get::<StoredExercise>(tenant, &id), coach.built_in().get(&id));
    let etag = own.as_ref().map(|own| Etag::of(own).text());
    let exercise = own.map(|own| own.exercise).or_else(|| built_in.cloned())?;
    Some(ListedExercise { id, revision: Revision::of(&exercise).to_string(), etag, built_in: built_in.is_some(), exercise })
}

fn all(coach: &dyn Coach, documents: &Documents, tenant: TenantId) -> Vec<ListedExercise> {
    let own = documents.list::<StoredExercise>(tenant).into_iter().map(|own| own.id);
    let ids: BTreeSet<_> = own.chain(coach.built_in().keys().cloned()).collect();
    ids.into_iter().filter_map(|id| find(coach, documents, tenant, id)).collect()
}

/// Returns the exercise's title too.
async fn play(
    api: &Api,
    tenant: TenantId,
    id: String,
    attempt: Attempt,
    sees_hidden: bool,
) -> Result<(String, PracticeState), Problem> {
    let played = in_lane(api, tenant, move |coach, documents| {
        let found = find(coach, documents, tenant, id).filter(|found| sees_hidden || !found.exercise.hidden);
        let ListedExercise { revision, exercise, .. } = found.ok_or_else(|| unknown("exercise"))?;
        if attempt.revision.as_ref().is_some_and(|begun| *begun != revision) {
            return Err(Problem::of("changed", "the exercise was edited during this attempt; start it again"));
        }
        coach.play(tenant, &exercise, &attempt).map(|state| (exercise.title, state))
    });
    played.await?
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<ExerciseList>, Problem> {
    let tenant = asked.read_at(&tenant, &[])?.0;
    in_lane(&asked.api, tenant, move |coach, documents| Json(ExerciseList { exercises: all(coach, documents, tenant) })).await
}

async fn replace(api: &Api, tenant: TenantId, id: &str, condition: Condition, next: Option<StoredExercise>) -> Result<(), Problem> {
    let change = move |now: Option<StoredExercise>| Ok(condition.0.check(now.as_ref().map(Revision::of)).map(|()| next)?);
    api.people().write_document(tenant, id, change).await.map_err(to_problem)
}

async fn write(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Json<StoredExercise>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let condition = Condition::read(&ready.headers)?;
    let own = StoredExercise::read(id_of(id)?, &Fields::read(&ready.body)?)?;
    let own = in_lane(&ready.api, tenant, move |coach, _| coach.check(&own.exercise).map(|()| own)).await??;
    replace(&ready.api, tenant, &own.id, condition, Some(own.clone())).await?;
    Ok(Json(own))
}

async fn remove(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Json<StoredExercise>, Problem> {
    let (tenant, id) = (asked.read_at(&tenant, &[])?.0, id_of(id)?);
    let condition = Condition::read(&asked.headers)?;
    let found =
        asked.api.workplace()?.documents.get::<StoredExercise>(tenant, &id).ok_or_else(|| unknown("exercise of its own"))?;
    replace(&asked.api, tenant, &id, condition, None).await.map(|()| Json(found))
}

async fn try_out(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Json<PracticeState>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (id, attempt) = (id_of(id)?, attempt::read(&ready.body)?);
    play(&ready.api, tenant, id, attempt, true).await.map(|(_, state)| Json(state))
}

async fn list_results(Path(tenant): Path<String>, asked: Asked) -> Result<Json<PracticeResultList>, Problem> {
    let tenant = asked.read_at(&tenant, &[])?.0;
    in_lane(&asked.api, tenant, move |_, documents| Json(PracticeResultList { results: results::summaries(documents, tenant) }))
        .await
}

async fn read_result(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Json<PracticeResult>, Problem> {
    let (tenant, id) = (asked.read_at(&tenant, &[])?.0, id_of(id)?);
    asked.api.workplace()?.documents.get(tenant, &id).map(Json).ok_or_else(|| unknown("result"))
}

async fn forget(api: &Api, tenant: TenantId, id: &str) -> Result<(), Problem> {
    api.people().write_document(tenant, id, |_: Option<PracticeResult>| Ok(None)).await.map_err(to_problem)
}

/// Removes the practice results of one agent, and returns how many.
pub(in crate::http) async fn erase_results(api: &Api, tenant: TenantId, seat: SeatId, removals: u32) -> Result<usize, Problem> {
    let mut all = in_lane(api, tenant, move |_, documents| results::summaries(documents, tenant)).await?;
    all.retain(|result| result.id == results::id(seat, removals, &result.exercise));
    for result in &all {
        forget(api, tenant, &result.id).await?;
    }
    Ok(all.len())
}

async fn remove_result(Path((tenant, id)): Path<(String, String)>, asked: Asked) -> Result<Json<PracticeSummary>, Problem> {
    let (tenant, id) = (asked.read_at(&tenant, &[])?.0, id_of(id)?);
    let found = results::summary(&asked.api.workplace()?.documents, tenant, &id).ok_or_else(|| unknown("result"))?;
    forget(&asked.api, tenant, &id).await.map(|()| Json(found))
}

/// The agent's name, and how many agents were removed from the seat before them.
async fn trainee(desk: &Desk) -> Result<(String, u32), Problem> {
    let seat = desk.seat;
    let found = desk.api.node(desk.tenant).query(desk.tenant, move |machine| {
        machine.agent_name(seat).map(|name| (name.to_owned(), machine.seat_access(seat).removals))
    });
    found.await.map_err(port)?.ok_or_else(|| Problem::of("unauthorised", "this agent no longer exists"))
}

async fn list_for_agent(desk: Desk) -> Result<Json<DeskExerciseList>, Problem> {
    desk.query(&[])?;
    let (tenant, seat, (_, removals)) = (desk.tenant, desk.seat, trainee(&desk).await?);
    let listed = in_lane(&desk.api, tenant, move |coach, documents| {
        let shown = all(coach, documents, tenant).into_iter().filter(|one| !one.exercise.hidden);
        let exercises = shown.map(|ListedExercise { id, revision, exercise, .. }| {
            let Exercise { title, language, brief, customer, disposition, .. } = exercise;
            let result = results::summary(documents, tenant, &results::id(seat, removals, &id));
            DeskExercise { id, revision, title, language, brief, customer, disposition, result }
        });
        Json(DeskExerciseList { exercises: exercises.collect() })
    });
    listed.await
}

async fn practise(
    Path(exercise): Path<String>,
    desk: Desk,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<PracticeState>, Problem> {
    desk.query(&[])?;
    checks::content_type(&headers, &["application/json"])?;
    let body = checks::body(&headers, body, BODY_BYTES_MAX).await?;
    let (exercise, sent) = (id_of(exercise)?, attempt::read(&body)?);
    let attempt = sent.id.clone();
    let (title, state) = play(&desk.api, desk.tenant, exercise.clone(), sent, false).await?;
    if let Some(latest) = state.score {
        let (agent, removals) = trainee(&desk).await?;
        let (id, seat) = (results::id(desk.seat, removals, &exercise), desk.seat.0.to_string());
        let (best_points, finished_ms) = (latest.points, desk.api.workplace()?.documents.now_ms());
        let summary = PracticeSummary { id, seat, agent, exercise, title, attempts: 1, best_points, latest, finished_ms };
        store(&desk.api, desk.tenant, PracticeResult { summary, attempt, state: state.clone(), truncated: false }).await?;
    }
    Ok(Json(state))
}

async fn store(api: &Api, tenant: TenantId, result: PracticeResult) -> Result<(), Problem> {
    let (training, id, newest) = (training(api)?, result.summary.id.clone(), result.summary.id.clone());
    for old in in_lane(api, tenant, move |_, documents| results::displaced_by(documents, tenant, &newest, RESULTS_MAX)).await? {
        forget(api, tenant, &old).await?;
        training.displaced.fetch_add(1, Ordering::Relaxed);
    }
    api.people().write_document(tenant, &id, move |before| Ok(Some(result.after(before)))).await.map_err(to_problem)?;
    training.stored.fetch_add(1, Ordering::Relaxed);
    Ok(())
}
