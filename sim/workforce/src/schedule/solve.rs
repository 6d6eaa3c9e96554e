//! Making a week's draft from a forecast. What can be refused is refused at once; the search runs as a job.

use super::clock::{DAY_MIN, TimeOfDay};
use super::records::{self, Draft, Published};
use super::scenario::{Model, number};
use super::settings::Settings;
use super::types::{Activity, ActivityKind, Losses, Member, Pool, Schedule, Shift, WEEK_DAYS};
use super::{files, people};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::forecast::{self, Forecast, Targets};
use crate::jobs::Progress;
use crate::shrinkage;
use crate::time::{Day, MINUTE_MS};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_handler::Change;
use tidegate_plan::{Assignment, Planner, ROSTERING_ROUNDS_MAX, Rostered, Rostering, Stage, solve_by_agent};

const PEOPLE_MAX: usize = 1_000;

/// The first Monday from which the forecast has a whole week, or else its first day.
pub(super) fn first_week(forecast: &Forecast) -> Day {
    let monday = forecast.first.plus(6).monday();
    if forecast.first.days_until(monday) + WEEK_DAYS <= i32::from(forecast.days) { monday } else { forecast.first }
}

/// A week without shifts or people.
pub(super) fn blank(cx: &Context, forecast: &Forecast, week: Day) -> Result<Schedule> {
    let demand = forecast.demand(week, WEEK_DAYS as u16).map_err(|error| error.at("/week"))?;
    let targets = forecast::targets(cx)?.beside_entries();
    let settings = Settings::load(cx)?.0;
    let mut schedule = Schedule {
        week,
        zone: forecast.zone.clone(),
        version: 0,
        published_ms: None,
        first_published_ms: None,
        people: Vec::new(),
        shifts: Vec::new(),
        next_id: 1,
        forecast: forecast.id.clone(),
        demand,
        routes: Vec::new(),
        left_out: Vec::new(),
        is_pooled: false,
        losses: losses(cx, &settings, &targets, forecast.paused_share(None))?,
        targets,
        required: Vec::new(),
        pools: Vec::new(),
        policy: String::new(),
        numbered: Vec::new(),
        solved_with: Vec::new(),
        inputs: String::new(),
        given_away: BTreeSet::new(),
        overruled: BTreeSet::new(),
        revision: 0,
        is_draft: false,
        now_ms: cx.now_ms,
        is_policy_outdated: false,
        leave: Vec::new(),
        settings,
        neighbours: Vec::new(),
    };
    people::route(cx, &mut schedule)?;
    if schedule.routes.is_empty() {
        let queues = schedule.left_out.join(", ");
        let text = text!(
            "The routing policy has none of this forecast's queues: {queues}. Give the queues the same names in the history file and the policy.",
            "路由策略中没有该预测的任何技能组：{queues}。请让历史数据文件与路由策略中的技能组同名。"
        );
        return Err(Error::invalid("/forecast", text));
    }
    Ok(schedule)
}

/// The planner's own absence, or else the measured one, or else what the Staffing step's shrinkage has beside the planned breaks.
/// For the share `paused` of the work an agent model has the pauses.
fn losses(cx: &Context, settings: &Settings, targets: &Targets, paused: f64) -> Result<Losses> {
    if let Some(absence) = settings.rules.absence {
        return Ok(Losses { absence, ..Losses::default() });
    }
    if let Some(measured) = shrinkage::adopted(&cx.store)? {
        let absence = measured.absence.clamp(0.0, 0.9);
        // Shorter pauses would cost much simulation and change little.
        let pause_mean_s = measured.pause_mean_s.unwrap_or(0.0).max(600.0);
        return Ok(Losses {
            absence,
            pauses: (measured.pauses * (1.0 - paused)).clamp(0.0, 0.95 - absence),
            pause_mean_s,
            is_measured: true,
        });
    }
    let breaks: u32 = settings.shift_types.iter().flat_map(|kind| &kind.breaks).map(|window| window.length_min).sum();
    let length: u32 = settings.shift_types.iter().map(|kind| kind.length_min).sum();
    let pauses = 1.0 - (1.0 - targets.shrinkage.unwrap_or(0.0)) / (1.0 - f64::from(breaks) / f64::from(length));
    Ok(Losses { pauses: pauses.clamp(0.0, 0.9), pause_mean_s: 3_600.0, ..Losses::default() })
}

/// A week that is ready to be solved. Its shifts are those that stay.
pub(super) struct Task {
    schedule: Schedule,
    /// The ids that shifts had, by person and day.
    ids: BTreeMap<(PersonId, Day), u32>,
    /// The last day that may not change, because agents are working the published week.
    fixed_until: Option<Day>,
}

impl Task {
    /// `revision` is that of the week's present version, if it has one.
    pub(super) fn new(cx: &Context, forecast: &Forecast, week: Day, revision: Option<u64>, keeps_shifts: bool) -> Result<Self> {
        check_apart(cx, week)?;
        let mut task = Self { schedule: blank(cx, forecast, week)?, ids: BTreeMap::new(), fixed_until: None };
        match (records::stored(cx, week)?, revision) {
            (None, None) => {}
            (Some(old), Some(revision)) if old.revision == revision => task.follow(cx, old, keeps_shifts)?,
            (Some(_), None) => {
                let text = text!(
                    "The week of {week} already has a schedule. Open it to solve it again.",
                    "{week} 开始的一周已有班表。请打开后重新排班。"
                );
                return Err(Error::refused(text).at("/week"));
            }
            _ => return Err(Error::stale()),
        }
        records::complete(cx, &mut task.schedule, true)?;
        let schedule = &mut task.schedule;
        let gone: Vec<PersonId> = schedule.people.iter().filter(|member| member.is_gone).map(|member| member.id.clone()).collect();
        let begun_ms = schedule.now_ms;
        schedule.shifts.retain(|shift| shift.start_ms < begun_ms || !gone.contains(&shift.person));
        if schedule.people.iter().filter(|member| is_scheduled(schedule, member)).count() > PEOPLE_MAX {
            return Err(Error::limit(text!(
                "A week is solved for at most {PEOPLE_MAX} people. Leave the others out in their terms.",
                "一周最多为 {PEOPLE_MAX} 人排班。请在排班条件中排除其他人。"
            )));
        }
        leave_out_unserved(schedule)?;
        narrow_starts(schedule);
        Ok(task)
    }

    /// Takes over from the week's present version.
    fn follow(&mut self, cx: &Context, old: Schedule, keeps_shifts: bool) -> Result<()> {
        let (new, zone) = (&mut self.schedule, old.time_zone());
        if (old.start_ms(), old.end_ms()) != (new.start_ms(), new.end_ms()) {
            let text = text!(
                "This forecast has another time zone than the schedule. Delete the schedule first.",
                "该预测的时区与班表不同。请先删除班表。"
            );
            return Err(Error::invalid("/forecast", text));
        }
        let published = records::stored_published(cx, old.week)?;
        if published.is_some() && old.end_ms() <= cx.now_ms {
            return Err(Error::refused(text!("This week is over.", "这一周已经结束。")));
        }
        self.fixed_until = published.is_some().then(|| Day::of(cx.now_ms, &zone));
        for shift in old.shifts.iter().chain(published.iter().flat_map(|published| &published.shifts)) {
            self.ids.insert((shift.person.clone(), Day::of(shift.start_ms, &zone)), shift.id);
        }
        let is_kept = |shift: &Shift| keeps_shifts || shift.is_locked || Some(Day::of(shift.start_ms, &zone)) <= self.fixed_until;
        new.shifts = old.shifts.into_iter().filter(is_kept).collect();
        let kinds = |numbered: &[Member]| numbered.iter().map(|kind| (kind.skills.clone(), kind.units)).collect::<Vec<_>>();
        if !new.numbered.is_empty() && kinds(&new.numbered) != kinds(&old.numbered) {
            // Their people no longer exist.
            new.shifts.clear();
        }
        if !new.shifts.is_empty() {
            new.people = old.people;
        }
        (new.revision, new.is_draft, new.next_id) = (old.revision, old.is_draft, old.next_id);
        (new.version, new.published_ms, new.given_away) = (old.version, old.published_ms, old.given_away);
        Ok(())
    }

    /// Solves the week and stores it as the draft.
    pub(super) fn run(self, cx: &Context, progress: &Progress) -> Result<()> {
        let (schedule, mut model) = (&self.schedule, Model::week(&self.schedule)?);
        let policy = model.policy()?;
        let (options, mut rostering) = model.rules();
        let keep_off = |rostering: &mut Rostering, are_scheduled: bool, last: Day| {
            let members = schedule.people.iter().filter(|member| is_scheduled(schedule, member) == are_scheduled);
            for name in members.filter_map(|member| model.name(&member.id)) {
                let pattern = rostering.patterns.entry(name.to_owned()).or_insert_with(|| rostering.everybody.clone());
                pattern.off.push(number(schedule.week)..=number(last));
            }
        };
        keep_off(&mut rostering, false, schedule.week.plus(WEEK_DAYS - 1));
        let unbound =
            Rostering { kept: model.assignments(&kept(&Schedule { shifts: Vec::new(), ..schedule.clone() })), ..rostering.clone() };
        if let Some(last) = self.fixed_until.filter(|last| *last >= schedule.week) {
            keep_off(&mut rostering, true, last);
        }
        rostering.kept = model.assignments(&kept(schedule));
        let watch = |stage, _| report(progress, stage);
        let planner = Planner::new(&model.scenario, &policy, progress).with_progress(&watch);
        // The search moves its requirement with the roster, so only one without this week's kept shifts tells what the forecast needs.
        let needed = (!schedule.shifts.is_empty()).then(|| solve_by_agent(&planner, &options, &unbound).ok()).flatten();
        let solved = solve_by_agent(&planner, &options, &rostering);
        progress.check()?;
        let solved =
            solved.map_err(|error| Error::refused(text!("No schedule could be made: {error}", "无法生成班表：{error}")))?;

        let Rostered { required, pools, .. } = needed.as_ref().unwrap_or(&solved);
        let pool =
            |(groups, required): &(Vec<usize>, Vec<f64>)| Pool { skills: model.skills_in(groups), required: required.clone() };
        let pools = if pools.len() > 1 { pools.iter().map(pool).collect() } else { Vec::new() };
        let mut draft = Schedule { required: required.clone(), pools, ..schedule.clone() };
        let mut changes = files::keep_inputs(cx, &model, (&options, &rostering), &mut draft)?;
        self.take(&model, &solved.shifts, &mut draft);
        changes.extend(records::save_draft(&draft)?);
        for other in overlapping(draft.week).map(|other| other.to_string()) {
            changes.extend([Change::unchanged::<Draft>(&other, 0), Change::unchanged::<Published>(&other, 0)]);
        }
        cx.store.commit(changes).map(drop)
    }

    /// Adds the solver's new shifts, and the numbered agents that it made.
    fn take(&self, model: &Model<'_>, assignments: &[Assignment], draft: &mut Schedule) {
        let (known, zone) = (model.ids_by_name(), draft.time_zone());
        let mut used: BTreeSet<u32> = draft.shifts.iter().map(|shift| shift.id).collect();
        for assignment in assignments {
            let person = known.get(assignment.person.as_str()).map_or_else(|| numbered(draft, assignment), |id| (*id).clone());
            let shift = shift_of(draft, person, model.origin_ms, assignment);
            if self.schedule.shifts.iter().any(|kept| kept.person == shift.person && kept.overlaps(shift.start_ms, shift.end_ms)) {
                continue;
            }
            match self.ids.get(&(shift.person.clone(), Day::of(shift.start_ms, &zone))).filter(|id| used.insert(**id)) {
                Some(id) => draft.shifts.push(Shift { id: *id, ..shift }),
                None => _ = draft.add(shift),
            }
        }
        if !draft.numbered.is_empty() {
            draft.people.sort_by_key(|member| (member.skills.clone(), member.name.len(), member.name.clone()));
        }
    }
}

fn is_scheduled(schedule: &Schedule, member: &Member) -> bool {
    !member.is_gone && schedule.settings.terms(&member.id).is_none_or(|terms| terms.is_scheduled)
}

/// The weeks that would share a day with this one.
fn overlapping(week: Day) -> impl Iterator<Item = Day> {
    (1 - WEEK_DAYS..WEEK_DAYS).filter(|days| *days != 0).map(move |days| week.plus(days))
}

fn check_apart(cx: &Context, week: Day) -> Result<()> {
    let (drafts, published) = (records::weeks::<Draft>(cx)?, records::weeks::<Published>(cx)?);
    let Some(other) = overlapping(week).find(|other| drafts.contains(other) || published.contains(other)) else { return Ok(()) };
    let text = text!(
        "This week overlaps the schedule that starts on {other}. Choose another first day, or delete that schedule.",
        "这一周与 {other} 开始的班表重叠。请另选起始日，或删除那份班表。"
    );
    Err(Error::refused(text).at("/week"))
}

fn leave_out_unserved(schedule: &mut Schedule) -> Result<()> {
    let mut model = Model::week(schedule)?;
    let policy = model.policy()?;
    let served = model.served(&policy);
    for (place, _) in served.iter().enumerate().rev().filter(|(_, is_served)| !**is_served) {
        schedule.routes.remove(place);
        schedule.left_out.push(schedule.demand.queues.remove(place).name);
    }
    if schedule.routes.is_empty() {
        return Err(Error::refused(text!(
            "Nobody can serve this forecast's queues. Add people, or give them the skills.",
            "没有人能接待该预测中的技能组。请添加人员，或为其配置技能。"
        )));
    }
    if !schedule.demand.queues.iter().flat_map(|queue| &queue.offered).any(|offered| *offered > 0.0) {
        return Err(Error::invalid("/week", text!("The forecast has no contacts in this week.", "预测中这一周没有来量。")));
    }
    Ok(())
}

/// Keeps the shift types that may start at any time to the hours in which contacts come. Other starts would cost the same.
fn narrow_starts(schedule: &mut Schedule) {
    let (zone, start_ms, step_ms) = (schedule.time_zone(), schedule.start_ms(), schedule.interval_ms());
    let busy = (0..schedule.intervals()).filter(|i| schedule.demand.queues.iter().any(|queue| queue.offered[*i] > 0.0));
    let times: BTreeSet<TimeOfDay> = busy.map(|i| TimeOfDay::of(start_ms + i as i64 * step_ms, &zone)).collect();
    let (Some(opens), Some(last)) = (times.first(), times.last()) else { return };
    let closes_min = last.0 + (step_ms / MINUTE_MS) as u32;
    if opens.0 == 0 && closes_min >= DAY_MIN {
        return;
    }
    for kind in schedule.settings.shift_types.iter_mut().filter(|kind| kind.earliest.until(kind.latest) + kind.every_min >= DAY_MIN)
    {
        let first = kind.starts().filter(|start| start <= opens).max();
        let last = kind.starts().filter(|start| start.0 + kind.length_min >= closes_min).min();
        if let Some((first, last)) = first.zip(last) {
            (kind.earliest, kind.latest) = (first, last.max(first));
        }
    }
}

/// The shifts that the solver plans around. Those outside the week matter only for rest, so they lose their activities.
fn kept(schedule: &Schedule) -> Vec<Shift> {
    let (from_ms, until_ms) = (schedule.start_ms(), schedule.end_ms());
    let mut shifts = schedule.worked_around();
    shifts.iter_mut().filter(|shift| !shift.overlaps(from_ms, until_ms)).for_each(|shift| shift.activities.clear());
    shifts
}

fn report(progress: &Progress, stage: Stage) {
    let (done, words) = match stage {
        Stage::Search(round) => (round + 1, text!("Assigning shifts, round {}", "正在排班，第 {} 轮", round + 1)),
        Stage::Judgement(_) | Stage::Comparison => return progress.stage(text!("Simulating the shifts", "正在仿真班次")),
        Stage::Load | Stage::Rules => (0, text!("Measuring the workload", "正在测算工作量")),
    };
    progress.stage(words);
    progress.set(done as u64, ROSTERING_ROUNDS_MAX as u64 + 1);
}

/// The id of an agent that the solver made, who is added on first sight.
fn numbered(draft: &mut Schedule, assignment: &Assignment) -> PersonId {
    let id = PersonId(blake3::hash(assignment.person.as_bytes()).to_hex()[..16].to_owned());
    if let Some(kind) = draft.numbered.get(assignment.group).filter(|_| draft.member(&id).is_none()).cloned() {
        draft.people.push(Member { id: id.clone(), name: assignment.person.clone(), ..kind });
    }
    id
}

fn shift_of(schedule: &Schedule, person: PersonId, origin_ms: i64, assignment: &Assignment) -> Shift {
    let shift_type = assignment.kind.clone().unwrap_or_default();
    let start_ms = origin_ms + assignment.from_min * MINUTE_MS;
    let at = |minutes: u64| start_ms + minutes as i64 * MINUTE_MS;
    // The rest of a night that began before the week has only its type's last breaks.
    let windows = schedule.settings.shift_type(&shift_type).map(|kind| kind.breaks.as_slice()).unwrap_or_default();
    let windows = &windows[windows.len().saturating_sub(assignment.away.len())..];
    let activities = assignment.away.iter().enumerate().map(|(i, away)| Activity {
        kind: windows.get(i).map_or(ActivityKind::Break, |window| window.kind),
        start_ms: at(away.after_min),
        end_ms: at(away.after_min + away.lasts_min),
        is_paid: windows.get(i).is_some_and(|window| window.is_paid),
    });
    let (end_ms, activities) = (at(assignment.lasts_min), activities.collect());
    Shift { id: 0, person, shift_type, start_ms, end_ms, activities, is_locked: false }
}
