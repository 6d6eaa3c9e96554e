//! The table of all operations, and the few that belong to no feature: jobs, and what the host offers.

use crate::context::Context;
use crate::error::Result;
use crate::jobs::Job;
use crate::operation::{Access, Operation, Request, delete, get};
use crate::{adherence, agents, day, forecast, schedule};
use serde::Serialize;
use std::sync::LazyLock;
use utoipa::ToSchema;

/// Every operation that a host serves.
pub fn operations() -> &'static [Operation] {
    static TABLE: LazyLock<Vec<Operation>> = LazyLock::new(|| {
        let parts = [
            general(),
            forecast::operations(),
            schedule::operations(),
            agents::operations(),
            adherence::operations(),
            day::operations(),
        ];
        parts.into_iter().flatten().collect()
    });
    &TABLE
}

/// The operation for a path below `workforce/`, with the path's parameters as they are written. A literal segment wins over a parameter.
pub fn find(method: &str, path: &str) -> Option<(&'static Operation, Vec<(String, String)>)> {
    let matching = operations().iter().filter(|op| op.method == method).filter_map(|op| Some((op, parameters(op.path, path)?)));
    matching.min_by_key(|(op, _)| op.path.split('/').map(|part| part.starts_with('{')).collect::<Vec<_>>())
}

fn parameters(pattern: &str, path: &str) -> Option<Vec<(String, String)>> {
    let (mut found, mut segments) = (Vec::new(), path.split('/'));
    for part in pattern.split('/') {
        let segment = segments.next().filter(|segment| !segment.is_empty())?;
        match part.strip_prefix('{').and_then(|name| name.strip_suffix('}')) {
            Some(name) => found.push((name.to_owned(), segment.to_owned())),
            None if part == segment => {}
            None => return None,
        }
    }
    segments.next().is_none().then_some(found)
}

fn general() -> Vec<Operation> {
    vec![
        get("about", about).named("getWorkforceAbout", "Read what the host offers to the caller").access(Access::Staff),
        get("jobs", list_jobs)
            .named("listWorkforceJobs", "List recent calculations")
            .lists("jobs")
            .says("Planners see all of the tenant's jobs, and others their own. A restart or a change of leader forgets them.")
            .query("topic", "Only jobs on this topic.")
            .access(Access::Staff),
        get("jobs/{id}", |cx, request| cx.jobs.get(&cx.owner(), request.param("id")))
            .named("getWorkforceJob", "Read a calculation's progress or result")
            .access(Access::Staff),
        delete("jobs/{id}", |cx, request| cx.jobs.cancel(&cx.owner(), request.param("id")))
            .named("cancelWorkforceJob", "Cancel a calculation")
            .unaudited("It stops a calculation and changes no stored data.")
            .access(Access::Staff),
    ]
}

/// The host and the caller.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAbout)]
struct About {
    /// False for `tidegate planner`, which has no history and no agents.
    node: bool,
    /// The IANA time zone of the policy's opening hours, if there are any.
    zone: Option<String>,
    now_ms: i64,
    /// Whether the caller may forecast, schedule and publish.
    plans: bool,
    /// Whether the caller may decide requests and follow the day.
    approves: bool,
    /// The caller's id in schedules, if they have a seat.
    person: Option<String>,
}

fn about(cx: &Context, _: &Request) -> Result<About> {
    Ok(About {
        node: cx.centre.is_some(),
        zone: cx.centre.as_ref().map(|centre| centre.zone()).transpose()?.flatten(),
        now_ms: cx.now_ms,
        plans: cx.caller.plans,
        approves: Access::Approve.allows(&cx.caller),
        person: cx.caller.person.as_ref().map(|person| person.0.clone()),
    })
}

/// Recent calculations.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceJobList)]
struct JobList {
    /// The newest first, without their results.
    jobs: Vec<Job>,
}

fn list_jobs(cx: &Context, request: &Request) -> Result<JobList> {
    Ok(JobList { jobs: cx.jobs.list(&cx.owner(), request.query("topic")) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::{ErrorKind, Language};
    use crate::operation::{File, NoContent, Shape, post};
    use crate::testing;
    use serde_json::Value;
    use std::collections::{BTreeMap, BTreeSet};

    #[test]
    fn every_operation_is_described_audited_and_reachable() {
        let (mut names, mut schemas) = (BTreeSet::new(), BTreeMap::new());
        for op in operations() {
            assert!(op.name.contains("Workforce") && !op.summary.is_empty() && names.insert(op.name), "{} {}", op.method, op.path);
            assert!(op.method == "GET" || op.audit.is_some() != op.exemption.is_some(), "{}", op.name);
            assert_eq!(find(op.method, op.path).map(|(found, _)| found.name), Some(op.name));
            for shape in [op.request(), op.response()] {
                let Shape::Json { schemas: own, .. } = shape else { continue };
                for (name, schema) in own {
                    let schema = serde_json::to_value(schema).unwrap();
                    assert!(name.starts_with("Workforce"), "the schema {name} of {}", op.name);
                    assert_eq!(
                        *schemas.entry(name.clone()).or_insert_with(|| schema.clone()),
                        schema,
                        "two schemas are named {name}"
                    );
                }
            }
        }
        assert!(["jobs/", "jobs/1/2", "", "about/"].iter().all(|path| find("GET", path).is_none()));
    }

    #[test]
    fn an_agent_reaches_no_operation_of_planners_or_approvers() {
        let mut agent = testing::agent(&testing::context(), "1-0");
        agent.centre = Some(crate::fake_centre::FakeCentre::new(1));
        for op in operations().iter().filter(|op| matches!(op.access, Access::Plan | Access::Approve)) {
            assert_eq!(
                testing::call(&agent, op.method, op.path, Value::Null).unwrap_err().kind,
                ErrorKind::Forbidden,
                "{}",
                op.name
            );
        }
    }

    #[test]
    fn a_bad_request_names_its_field() {
        #[derive(serde::Deserialize, ToSchema)]
        #[serde(deny_unknown_fields)]
        struct Sample {
            days: Vec<u8>,
        }
        let op = post("sample", |_, _, sample: Sample| {
            assert_eq!(sample.days, [1]);
            Ok(NoContent)
        });
        let (op, cx) = (op.query("from", "A day."), testing::context());
        let fault = |query: &[&str], body: &str| {
            let query = query.iter().map(|name| ((*name).to_owned(), String::new())).collect();
            op.call(&cx, &Request { params: Vec::new(), query }, body.into()).err().map(|error| (error.kind, error.field))
        };
        let invalid = |field: &str| Some((ErrorKind::Invalid, Some(field.to_owned())));
        assert_eq!(fault(&["from"], r#"{"days":[1]}"#), None);
        assert_eq!(fault(&[], r#"{"days":[1,-1]}"#), invalid("/days/1"));
        assert_eq!(fault(&[], "{}"), invalid("/days"));
        assert_eq!(fault(&[], r#"{"day":1}"#), Some((ErrorKind::UnknownField, Some("/day".to_owned()))));
        assert_eq!(fault(&[], r#"{"days":[1]} x"#), Some((ErrorKind::Malformed, None)));
        assert_eq!(fault(&["to"], "{}"), Some((ErrorKind::UnknownParameter, Some("to".to_owned()))));
        assert_eq!(fault(&["from", "from"], "{}"), Some((ErrorKind::Parameter, Some("from".to_owned()))));
        assert_eq!(fault(&[], &" ".repeat(op.body_bytes_max() + 1)), Some((ErrorKind::TooLarge, None)));
    }

    #[test]
    fn headers_are_read_and_written() {
        assert_eq!(tidegate_handler::language_of("de, zh-CN;q=0.8, en;q=0.5"), Language::Chinese);
        assert_eq!(tidegate_handler::language_of("*"), Language::English);
        assert_eq!(File::csv("周\r\n\".csv", "").disposition(), "attachment; filename*=UTF-8''%E5%91%A8%0D%0A%22.csv");
    }
}
