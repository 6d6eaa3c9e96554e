//! The operations on schedules and their settings.

use super::edit::{self, Edit};
use super::evaluate::{Evaluation, evaluate};
use super::records::{self, Draft, Published};
use super::scenario::Scope;
use super::settings::{self, Settings, Terms};
use super::solve::{self, Task};
use super::types::Schedule;
use super::view::{ScheduleView, view};
use super::{files, publish};
use crate::centre::PersonId;
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::jobs::Job;
use crate::operation::{Access, File, NoContent, Operation, Request, delete, get, post, put};
use crate::time::Day;
use crate::{forecast, shrinkage};
use serde::{Deserialize, Serialize};
use tidegate_handler::Change;
use utoipa::ToSchema;

const VERSION: &str = "`published` for the version that agents see. Default: the draft, if there is one and the caller may plan.";
const REVISION: &str = "The revision that was read. Required.";

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("schedule-settings", read_settings).named("getWorkforceScheduleSettings", "Read shift types, rules and people's terms").with_revision(),
        put("schedule-settings", write_settings)
            .named("putWorkforceScheduleSettings", "Save shift types, rules and people's terms")
            .audited("workforce.schedule-settings.update"),
        get("schedules", list).named("listWorkforceSchedules", "List the scheduled weeks").lists("schedules").access(Access::Approve),
        post("schedules", create)
            .named("solveWorkforceSchedule", "Make a week's draft from a forecast")
            .says("Starts a job, whose result has the `week`. Locked shifts stay, and so does a published week up to the end of today.")
            .audited("workforce.schedule.solve"),
        get("schedules/{week}", |cx, request| view(cx, &chosen(cx, request)?))
            .named("getWorkforceSchedule", "Read a week's shifts, coverage and broken rules").with_revision()
            .query("version", VERSION)
            .access(Access::Approve),
        delete("schedules/{week}", remove)
            .named("deleteWorkforceSchedule", "Delete a week, and withdraw it from agents")
            .query("revision", REVISION)
            .audited("workforce.schedule.delete"),
        delete("schedules/{week}/draft", discard)
            .named("discardWorkforceDraft", "Discard a week's unpublished changes")
            .query("revision", REVISION)
            .audited("workforce.schedule.discard"),
        post("schedules/{week}/edits", apply_edits)
            .named("editWorkforceSchedule", "Edit a week's draft")
            .says("All edits apply, or none. An overlap is refused; other broken rules are listed in the schedule.")
            .audited("workforce.schedule.edit"),
        get("schedules/{week}/evaluation", simulate)
            .named("evaluateWorkforceSchedule", "Simulate a week's service level")
            .query("version", VERSION)
            .access(Access::Approve)
            .heavy(),
        post("schedules/{week}/publish", release)
            .named("publishWorkforceSchedule", "Publish a week's draft to agents")
            .audited("workforce.schedule.publish")
            .on_node(),
        get("schedules/{week}/files/{name}", file)
            .named("getWorkforceScheduleFile", "Download a file that the equal command reads")
            .query("version", VERSION),
    ]
}

/// The settings, with a node's agents.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleSettingsView)]
struct SettingsView {
    /// 0 before the first change.
    revision: u64,
    settings: Settings,
    /// Null in `tidegate planner`, where the settings list the people.
    roster: Option<Vec<RosterEntry>>,
    /// The adopted share of queue time lost to absence and pauses.
    measured_absence: Option<f64>,
}

/// An agent of a node.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceRosterEntry)]
struct RosterEntry {
    id: PersonId,
    name: String,
    skills: Vec<String>,
}

/// New settings.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceScheduleSettingsChange)]
struct SettingsChange {
    revision: u64,
    settings: Settings,
}

/// The scheduled weeks.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleList)]
struct ScheduleList {
    /// The latest first.
    schedules: Vec<ScheduleSummary>,
}

/// A scheduled week.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleSummary)]
struct ScheduleSummary {
    week: Day,
    has_draft: bool,
    is_published: bool,
}

/// A week to solve.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceScheduleRequest)]
struct SolveRequest {
    /// The forecast's id.
    forecast: String,
    /// The first day. Default: the forecast's first whole week from a Monday, or else its first day.
    week: Option<Day>,
    /// Required to solve an existing week again.
    revision: Option<u64>,
    /// Keeps all of an existing week's shifts, and only adds others.
    #[serde(default)]
    keep_shifts: bool,
}

/// Edits of a week.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceScheduleEdits)]
struct Edits {
    revision: u64,
    edits: Vec<Edit>,
}

/// An edited week.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleEdited)]
struct Edited {
    schedule: ScheduleView,
    /// The edits that take these back.
    undo: Vec<Edit>,
}

/// A week's simulated service.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleEvaluation)]
struct Evaluated {
    /// The revision that was simulated.
    revision: u64,
    evaluation: Evaluation,
    /// Null for somebody who may not plan.
    command: Option<Command>,
}

/// A draft to publish.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforcePublication)]
struct Publication {
    revision: u64,
    /// Publish although working-time rules are broken.
    #[serde(default)]
    accept_breaches: bool,
}

fn read_settings(cx: &Context, _: &Request) -> Result<SettingsView> {
    let (mut settings, revision) = Settings::load(cx)?;
    let people = cx.centre.as_ref().map(|centre| centre.people()).transpose()?;
    if let Some(people) = &people {
        let terms = people.iter().map(|person| {
            // The name must pass the check when the form is saved.
            let name: String = person.name.trim().chars().filter(|c| !c.is_control()).take(256).collect();
            let name = if name.trim().is_empty() { person.id.0.clone() } else { name };
            let saved = settings.terms(&person.id).map(|terms| Terms { name: name.clone(), ..terms.clone() });
            saved.unwrap_or_else(|| Terms::new(person.id.clone(), name))
        });
        settings.people = terms.collect();
    }
    let roster = people.map(|people| {
        people.into_iter().map(|one| RosterEntry { id: one.id, name: one.name, skills: one.skills.into_keys().collect() }).collect()
    });
    let measured_absence = shrinkage::adopted(&cx.store)?.map(|measured| 1.0 - (1.0 - measured.absence) * (1.0 - measured.pauses));
    Ok(SettingsView { revision, settings, roster, measured_absence })
}

fn write_settings(cx: &Context, request: &Request, change: SettingsChange) -> Result<SettingsView> {
    change.settings.check("/settings")?;
    cx.store.put(settings::KEY, change.revision, &change.settings)?;
    read_settings(cx, request)
}

fn list(cx: &Context, _: &Request) -> Result<ScheduleList> {
    let drafts = if cx.caller.plans { records::weeks::<Draft>(cx)? } else { Default::default() };
    let published = records::weeks::<Published>(cx)?;
    let summary =
        |week: &Day| ScheduleSummary { week: *week, has_draft: drafts.contains(week), is_published: published.contains(week) };
    Ok(ScheduleList { schedules: (&drafts | &published).iter().rev().map(summary).collect() })
}

fn create(cx: &Context, _: &Request, asked: SolveRequest) -> Result<Job> {
    let forecast = forecast::load_described(cx, &asked.forecast).map_err(|error| error.at("/forecast"))?;
    let week = asked.week.unwrap_or_else(|| solve::first_week(&forecast));
    let task = Task::new(cx, &forecast, week, asked.revision, asked.keep_shifts)?;
    // The default shift type is named in the caller's language, and its shifts keep that name.
    if let (defaults, 0) = Settings::load(cx)? {
        cx.store.put(settings::KEY, 0, &defaults)?;
    }
    cx.spawn(format!("schedule:{week}"), move |cx, progress| task.run(cx, progress).map(|()| serde_json::json!({ "week": week })))
}

/// The version of a week that a request asks for and may see.
fn chosen(cx: &Context, request: &Request) -> Result<Schedule> {
    let week = request.required("week")?;
    match request.query("version") {
        None if cx.caller.plans => records::current(cx, week),
        None | Some("published") => records::published(cx, week)?.ok_or_else(|| records::missing(week)),
        Some(_) => Err(Error::parameter(
            "version",
            text!("Write version=published, or omit it.", "请写 version=published，或省略此参数。"),
        )),
    }
}

/// The week that planners work on, if it is still at the revision that the caller read.
fn at_revision(cx: &Context, request: &Request, revision: u64) -> Result<Schedule> {
    Some(records::current(cx, request.required("week")?)?).filter(|schedule| schedule.revision == revision).ok_or_else(Error::stale)
}

fn apply_edits(cx: &Context, request: &Request, Edits { revision, edits }: Edits) -> Result<Edited> {
    let (mut schedule, undo) = edit::apply(&at_revision(cx, request, revision)?, edits)?;
    (schedule.revision, schedule.is_draft) = (cx.store.commit(records::save_draft(&schedule)?)?, true);
    Ok(Edited { schedule: view(cx, &schedule)?, undo: vec![undo] })
}

fn simulate(cx: &Context, request: &Request) -> Result<Evaluated> {
    let schedule = chosen(cx, request)?;
    let evaluation = evaluate(&schedule, &Scope::week(&schedule), &cx.crew())?;
    let command = cx.caller.plans.then(|| files::simulating(&schedule)).transpose()?;
    Ok(Evaluated { revision: schedule.revision, evaluation, command })
}

fn release(cx: &Context, request: &Request, asked: Publication) -> Result<ScheduleView> {
    publish::publish(cx, at_revision(cx, request, asked.revision)?, asked.accept_breaches)?;
    view(cx, &records::current(cx, request.required("week")?)?)
}

fn discard(cx: &Context, request: &Request) -> Result<NoContent> {
    let schedule = at_revision(cx, request, request.required("revision")?)?;
    if !schedule.is_draft {
        return Err(Error::refused(text!("This week has no unpublished changes.", "本周没有未发布的修改。")));
    }
    cx.store.delete::<Draft>(&schedule.week.to_string(), schedule.revision).map(|()| NoContent)
}

fn remove(cx: &Context, request: &Request) -> Result<NoContent> {
    let schedule = at_revision(cx, request, request.required("revision")?)?;
    let key = schedule.week.to_string();
    let mut changes = if schedule.is_draft {
        let published = records::stored_published(cx, schedule.week)?.map(|published| published.revision);
        let published = published.map(|revision| Change::delete::<Published>(&key, revision));
        published.into_iter().chain([Change::delete::<Draft>(&key, schedule.revision)]).collect()
    } else {
        vec![Change::delete::<Published>(&key, schedule.revision), Change::unchanged::<Draft>(&key, 0)]
    };
    changes.extend(files::drop_inputs(cx, &schedule.inputs)?);
    cx.store.commit(changes).map(|_| NoContent)
}

fn file(cx: &Context, request: &Request) -> Result<File> {
    files::file(cx, &chosen(cx, request)?, request.param("name"))
}
