//! Swaps: a shift goes to a colleague, alone or for one of theirs in the same week.
//!
//! An agent is never told why a colleague cannot take a shift, because the reason may be the colleague's leave.

use super::record::{self, AgentRequest, Party, Slot, Status, Subject, Swap};
use super::requests::{self, Entry};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::Request;
use crate::schedule::{self, ActivityKind, Breach, Schedule, Shift};
use crate::time::{Day, HOUR_MS};
use serde::{Deserialize, Serialize};
use tidegate_handler::Change;
use utoipa::ToSchema;

/// Longer than any week with the night shift at its end.
pub(super) const WEEK_MS_MAX: i64 = 9 * 24 * HOUR_MS;

/// A proposal to a colleague.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceNewSwap)]
pub(super) struct NewSwap {
    /// The first day of the shift's week.
    week: Day,
    /// Your shift.
    shift: u32,
    colleague: PersonId,
    /// Their shift that you take in return, if any.
    takes: Option<u32>,
    /// Seen by the colleague and by approvers; at most 500 characters.
    #[serde(default)]
    note: String,
}

/// A colleague with whom a swap is possible.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceSwapOption)]
struct SwapOption {
    colleague: Party,
    has_same_skills: bool,
    /// Whether they can take the shift without giving one.
    can_take: bool,
    /// Their shifts that can be exchanged for it.
    shifts: Vec<Slot>,
}

/// Colleagues with the same skills come first.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceSwapOptions)]
pub(super) struct SwapOptions {
    options: Vec<SwapOption>,
}

fn slot(shift: &Shift) -> Slot {
    Slot { id: shift.id, start_ms: shift.start_ms, end_ms: shift.end_ms }
}

pub(super) fn has_leave(shift: &Shift) -> bool {
    shift.activities.iter().any(|activity| activity.kind == ActivityKind::Leave)
}

/// Whether both shifts still have their owners and times.
pub(super) fn is_unchanged(person: &PersonId, swap: &Swap, shifts: &[Shift]) -> bool {
    let holds =
        |owner: &PersonId, wanted: Slot| shifts.iter().any(|one| one.person == *owner && slot(one) == wanted && !has_leave(one));
    holds(person, swap.gives) && swap.takes.is_none_or(|takes| holds(&swap.colleague.id, takes))
}

fn is_on_leave(week: &Schedule, person: &PersonId, shift: &Shift) -> bool {
    week.leave.iter().any(|leave| leave.person == *person && shift.overlaps(leave.from_ms, leave.until_ms))
}

fn can_change_owner(cx: &Context, week: &Schedule, shift: &Shift) -> bool {
    shift.start_ms > cx.now_ms && !is_on_leave(week, &shift.person, shift)
}

/// The published week and the caller's shift in it.
fn own_shift(cx: &Context, week: Day, id: u32) -> Result<(Schedule, Shift)> {
    let person = cx.person()?;
    let missing = || Error::not_found(text!("This is not one of your published shifts.", "这不是您已发布的班次。"));
    let week = schedule::published(cx, week)?.ok_or_else(missing)?;
    let shift = week.shifts.iter().find(|shift| shift.id == id && shift.person == *person).ok_or_else(missing)?.clone();
    if !can_change_owner(cx, &week, &shift) {
        return Err(Error::refused(text!(
            "A shift cannot be swapped once it has started, or if you have leave during it.",
            "已开始的班次或含休假的班次不能换班。"
        )));
    }
    Ok((week, shift))
}

fn options_for(cx: &Context, week: &Schedule, mine: &Shift) -> Vec<SwapOption> {
    let shifts_of = |person: &PersonId| week.shifts.iter().filter(|shift| shift.person == *person).collect::<Vec<_>>();
    let fits = |person: &PersonId, held: &[&Shift], new: &Shift, given: Option<u32>| {
        !is_on_leave(week, person, new) && held.iter().all(|old| Some(old.id) == given || !old.overlaps(new.start_ms, new.end_ms))
    };
    let (my_shifts, my_skills) = (shifts_of(&mine.person), week.member(&mine.person).map(|member| &member.skills));
    let mut options = Vec::new();
    for member in week.people.iter().filter(|member| member.id != mine.person && !member.is_gone) {
        let theirs = shifts_of(&member.id);
        let exchanges = theirs.iter().copied().filter(|other| {
            (other.start_ms, other.end_ms) != (mine.start_ms, mine.end_ms)
                && can_change_owner(cx, week, other)
                && fits(&member.id, &theirs, mine, Some(other.id))
                && fits(&mine.person, &my_shifts, other, Some(mine.id))
        });
        let mut shifts: Vec<Slot> = exchanges.map(slot).collect();
        shifts.sort_by_key(|shift| shift.start_ms);
        options.push(SwapOption {
            colleague: Party { id: member.id.clone(), name: member.name.clone() },
            has_same_skills: my_skills.is_some_and(|skills| skills.keys().eq(member.skills.keys())),
            can_take: fits(&member.id, &theirs, mine, None),
            shifts,
        });
    }
    options.retain(|option| option.can_take || !option.shifts.is_empty());
    options.sort_by_key(|option| (!option.has_same_skills, option.colleague.name.to_lowercase()));
    options
}

pub(super) fn options(cx: &Context, request: &Request) -> Result<SwapOptions> {
    let (week, shift) = own_shift(cx, request.required("week")?, request.required("shift")?)?;
    Ok(SwapOptions { options: options_for(cx, &week, &shift) })
}

pub(super) fn ask(cx: &Context, _: &Request, new: NewSwap) -> Result<Entry> {
    let (week, shift) = own_shift(cx, new.week, new.shift)?;
    let impossible = || {
        let text = text!("This swap is not possible. Choose another colleague or shift.", "无法这样换班，请选择其他同事或班次。");
        Error::invalid("/colleague", text)
    };
    let option = options_for(cx, &week, &shift).into_iter().find(|option| option.colleague.id == new.colleague);
    let option = option.filter(|option| option.can_take || new.takes.is_some()).ok_or_else(impossible)?;
    let takes =
        new.takes.map(|id| option.shifts.iter().copied().find(|shift| shift.id == id).ok_or_else(impossible)).transpose()?;
    let swap = Swap { week: new.week, colleague: option.colleague, gives: slot(&shift), takes };
    if schedule::new_breaches(&week, &swapped(&week, &shift.person, &swap)?)?.iter().any(is_impossible) {
        return Err(impossible());
    }
    let mut open = requests::of_caller(cx)?;
    check_not_promised(&shift.person, &swap, &open)?;
    open.retain(|other| other.person.id == shift.person && other.status.is_open());
    Ok(requests::agent_entry(cx, record::create(cx, Subject::Swap(swap), week.zone, &new.note, open.len())?))
}

/// Refuses a swap with a shift of another open swap that the person has proposed or accepted. An unanswered proposal to them binds nobody
/// but its sender.
pub(super) fn check_not_promised(person: &PersonId, swap: &Swap, requests: &[AgentRequest]) -> Result<()> {
    let ids = |swap: &Swap| [Some(swap.gives.id), swap.takes.map(|takes| takes.id)].into_iter().flatten();
    let is_promise = |one: &&AgentRequest| one.status == Status::Pending || (one.status.is_open() && one.person.id == *person);
    let mut promised = requests.iter().filter(is_promise).filter_map(AgentRequest::swap).filter(|other| other.week == swap.week);
    if promised.any(|other| ids(other).any(|id| ids(swap).any(|own| own == id))) {
        return Err(Error::refused(text!(
            "This shift is already in another of your open swaps. Withdraw or decline that one first.",
            "该班次已在您的另一个待处理换班申请中，请先撤回或拒绝那个申请。"
        )));
    }
    Ok(())
}

/// A breach that no approver can accept.
fn is_impossible(breach: &Breach) -> bool {
    matches!(breach.rule, "overlap" | "leave")
}

/// The week after the swap.
pub(super) fn swapped(week: &Schedule, person: &PersonId, swap: &Swap) -> Result<Schedule> {
    if !is_unchanged(person, swap, &week.shifts) {
        return Err(requests::not_now(Status::Outdated));
    }
    let mut after = week.clone();
    for shift in &mut after.shifts {
        if shift.id == swap.gives.id {
            shift.person = swap.colleague.id.clone();
        } else if swap.takes.is_some_and(|takes| takes.id == shift.id) {
            shift.person = person.clone();
        }
    }
    Ok(after)
}

pub(super) fn published_week(cx: &Context, swap: &Swap) -> Result<Schedule> {
    schedule::published(cx, swap.week)?.ok_or_else(|| requests::not_now(Status::Outdated))
}

/// The changes that put an approved swap into the published week and its draft.
pub(super) fn carry_out(cx: &Context, person: &PersonId, swap: &Swap, accepts_breaches: bool) -> Result<Vec<Change>> {
    let before = published_week(cx, swap)?;
    let after = swapped(&before, person, swap)?;
    match schedule::new_breaches(&before, &after)?.into_iter().find(|breach| is_impossible(breach) || !accepts_breaches) {
        Some(breach) => Err(Error::refused(breach.text)),
        None => schedule::amend(cx, &before, &after),
    }
}
