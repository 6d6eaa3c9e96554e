//! A tuned policy back in the file that it came from: numbers change, names, order and comments stay.
//!
//! Only what differs is touched. The result is read again and compared with the policy that was simulated, so that what the
//! router loads is what was judged.

use super::Knob;
use super::knobs::LATE;
use super::levers::{PREFERRED, expression};
use serde::Serialize;
use thiserror::Error;
use tidegate_core::policy::{FileFaults, WholePolicy};
use tidegate_model::policy::{ONE_Q16, Queue, Selection, Step};
use toml_edit::{DocumentMut, Item, Table, TableLike, Value};

/// One number that was changed, as the file writes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Change {
    /// The field: `queue "refund".weight`.
    pub field: String,
    /// What stood there; empty for nothing.
    pub from: String,
    /// What stands there now; empty for nothing.
    pub to: String,
}

/// Why a file was not rewritten.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RewriteError {
    /// It is no policy.
    #[error("{0}")]
    Policy(#[from] FileFaults),
    /// Its TOML is written in a way that is not edited.
    #[error("{field}: not found in the policy's text; write this entry as a TOML table of its own")]
    NotFound {
        /// The field.
        field: String,
    },
    /// What was written does not say what was simulated.
    #[error("the policy that was written differs from the one that was simulated; please report this bug")]
    Differs,
}

/// Every knob of a policy, whether it matters in a scenario or not.
fn all(policy: &WholePolicy) -> Vec<Knob> {
    let mut knobs = vec![Knob::Selection, Knob::LevelWeight];
    knobs.extend((0..policy.classes.len()).flat_map(|class| [Knob::HeadStart(class), Knob::Slope(class)]));
    for (queue, of) in policy.queues.iter().enumerate() {
        knobs.extend([Knob::Weight(queue), Knob::Overdue(queue)]);
        knobs.extend((0..of.steps.len() - 1).map(|step| Knob::Step(queue, step)));
    }
    knobs
}

/// Queues to which `to` gives a step for contacts that are late.
fn lates<'a>(from: &'a WholePolicy, to: &'a WholePolicy) -> impl Iterator<Item = (&'a Queue, &'a Step, &'a Step)> {
    let pairs = from.queues.iter().zip(&to.queues).filter(|(from, to)| to.steps.len() > from.steps.len());
    pairs.filter_map(|(_, queue)| match &queue.steps[..] {
        [.., before, late] => Some((queue, before, late)),
        _ => None,
    })
}

/// `to` without the first steps that it adds for preferred agents, and those with their queues' places.
fn without_preferred(from: &WholePolicy, to: &WholePolicy) -> (WholePolicy, Vec<(usize, Step)>) {
    let mut rest = to.clone();
    let mut added = Vec::new();
    for (place, (from, to)) in from.queues.iter().zip(&mut rest.queues).enumerate() {
        if to.steps.len() > 1 && to.steps[0].name == PREFERRED && from.steps.iter().all(|step| step.name != PREFERRED) {
            added.push((place, to.steps.remove(0)));
        }
    }
    (rest, added)
}

/// What `to` says that `from` does not.
pub fn changes(from: &WholePolicy, to: &WholePolicy) -> Vec<Change> {
    let (to, preferred) = &without_preferred(from, to);
    let preferred = preferred.iter().flat_map(|(queue, step)| {
        let field = |key: &str| format!("queue \"{}\".step \"{PREFERRED}\".{key}", to.queues[*queue].name);
        [("who", expression(&step.any_of)), ("lasts", lasts(step))].map(|(key, to)| Change {
            field: field(key),
            from: String::new(),
            to,
        })
    });
    let differs = |knob: &Knob| knob.value(from) != knob.value(to);
    let change = |knob: Knob| {
        let written = |policy| written(knob, policy).unwrap_or_default();
        Change { field: place(knob, from).field(), from: written(from), to: written(to) }
    };
    let late = lates(from, to).map(|(queue, _, late)| Change {
        field: format!("queue \"{}\".step \"{LATE}\".weight", queue.name),
        from: String::new(),
        to: span(late.weight_ms),
    });
    let slope = |policy: &WholePolicy| (policy.idle_slope_q16 as f64 / ONE_Q16 as f64).to_string();
    let idle_slope = Change { field: "idle_slope".to_owned(), from: slope(from), to: slope(to) };
    let of_steps = steps(from, to).flat_map(|(queue, from, to)| {
        let field = |key: &str| format!("queue \"{}\".step \"{}\".{key}", queue.name, from.name);
        let prefers = |step: &Step| {
            Vec::from_iter(step.prefers.iter().map(|one| format!("{} {}", expression(&one.any_of), span(one.weight_ms)))).join(", ")
        };
        let spares = Change { field: field("spares"), from: from.spares.to_string(), to: to.spares.to_string() };
        [Change { field: field("prefers"), from: prefers(from), to: prefers(to) }, spares]
    });
    let further = of_steps.chain([idle_slope]).filter(|change| change.from != change.to);
    all(from).into_iter().filter(differs).map(change).chain(further).chain(preferred).chain(late).collect()
}

/// The steps that both have, each with its queue.
fn steps<'a>(from: &'a WholePolicy, to: &'a WholePolicy) -> impl Iterator<Item = (&'a Queue, &'a Step, &'a Step)> {
    let of_queue =
        |(queue, other): (&'a Queue, &'a Queue)| queue.steps.iter().zip(&other.steps).map(move |(from, to)| (queue, from, to));
    from.queues.iter().zip(&to.queues).flat_map(of_queue)
}

/// A queue's table, with its steps. A queue without steps has one that asks for nothing.
fn with_steps<'a>(document: &'a mut DocumentMut, queue: &Queue) -> Option<&'a mut dyn TableLike> {
    let table = row(document.as_table_mut(), "queue", &queue.name)?;
    if table.get("step").is_none() {
        let mut only = Table::new();
        only.insert("name", toml_edit::value(queue.steps[0].name.as_str()));
        table.insert("step", Item::ArrayOfTables([only].into_iter().collect()));
    }
    Some(table)
}

/// Writes a step's `prefers` and `spares`. An expression that it already has keeps its wording.
fn put_choice(step: &mut dyn TableLike, from: &Step, to: &Step) {
    if from.spares != to.spares {
        step.insert("spares", toml_edit::value(i64::from(to.spares)));
    }
    if from.prefers == to.prefers {
        return;
    }
    let old = step.remove("prefers").unwrap_or_default();
    let entries = to.prefers.iter().map(|one| {
        let place = from.prefers.iter().position(|known| known.any_of == one.any_of);
        let who =
            place.and_then(|place| old.get(place)?.get("who")?.as_str()).map_or_else(|| expression(&one.any_of), str::to_owned);
        toml_edit::InlineTable::from_iter([("who", who), ("weight", span(one.weight_ms))])
    });
    step.insert("prefers", toml_edit::value(toml_edit::Array::from_iter(entries)));
}

/// Puts a value where it stands, or behind the others and as far in as they are.
fn insert(table: &mut Table, key: &str, value: &str) {
    let prefix = table.key("name").and_then(|name| name.leaf_decor().prefix().cloned());
    if let Some(there) = table.get_mut(key) {
        *there = toml_edit::value(value);
        return;
    }
    table.insert(key, toml_edit::value(value));
    if let (Some(prefix), Some(mut key)) = (prefix, table.key_mut(key)) {
        key.leaf_decor_mut().set_prefix(prefix);
    }
}

fn lasts(step: &Step) -> String {
    step.lasts.map_or_else(String::new, |lasts| span(lasts.0 as i64))
}

/// Writes a step before the queue's others.
fn add_first(document: &mut DocumentMut, queue: &Queue, step: &Step) -> Option<()> {
    let mut first = Table::from_iter([("name", step.name.clone()), ("who", expression(&step.any_of)), ("lasts", lasts(step))]);
    if step.weight_ms != 0 {
        first["weight"] = toml_edit::value(span(step.weight_ms));
    }
    put_choice(&mut first, &Step { prefers: Vec::new(), spares: 0, ..step.clone() }, step);
    match with_steps(document, queue)?.get_mut("step")? {
        Item::ArrayOfTables(steps) => *steps = std::iter::once(first).chain(steps.iter().cloned()).collect(),
        Item::Value(Value::Array(steps)) => steps.insert(0, first.into_inline_table()),
        _ => return None,
    }
    Some(())
}

/// Writes a step for late contacts behind the queue's last one, which then ends. It inherits `relax` without naming it.
fn add_late(document: &mut DocumentMut, queue: &Queue, before: &Step, late: &Step) -> Option<()> {
    let table = with_steps(document, queue)?;
    let lasts = lasts(before);
    match table.get_mut("step")? {
        Item::ArrayOfTables(steps) => {
            let last = steps.get_mut(steps.len().checked_sub(1)?)?;
            let mut next = last.clone();
            next.remove("relax");
            insert(last, "lasts", &lasts);
            insert(&mut next, "name", LATE);
            insert(&mut next, "weight", &span(late.weight_ms));
            steps.push(next);
        }
        Item::Value(Value::Array(steps)) => {
            let last = steps.iter_mut().last()?.as_inline_table_mut()?;
            let mut next = last.clone();
            next.remove("relax");
            last.insert("lasts", lasts.into());
            next.insert("name", LATE.into());
            next.insert("weight", span(late.weight_ms).into());
            steps.push(next);
        }
        _ => return None,
    }
    Some(())
}

/// A policy's text with the numbers of `tuned`, under a comment of these lines.
///
/// # Errors
/// [`RewriteError`].
pub fn rewrite(file: &str, text: &str, tuned: &WholePolicy, comment: &[String]) -> Result<String, RewriteError> {
    let from = &WholePolicy::parse(file, text)?;
    let (to, preferred) = &without_preferred(from, tuned);
    let mut document: DocumentMut = text.parse().map_err(|_| RewriteError::Differs)?;
    for knob in all(from).into_iter().filter(|knob| knob.value(from) != knob.value(to)) {
        let place = place(knob, from);
        let not_found = || RewriteError::NotFound { field: place.field() };
        let mut table: &mut dyn TableLike = document.as_table_mut();
        for (rows, name) in &place.rows {
            table = row(table, rows, name).ok_or_else(not_found)?;
        }
        match written(knob, to) {
            Some(value) => put(table, place.key, &value, knob),
            None => drop(table.remove(place.key)),
        }
    }
    if from.idle_slope_q16 != to.idle_slope_q16 {
        document["idle_slope"] = toml_edit::value(to.idle_slope_q16 as f64 / ONE_Q16 as f64);
    }
    for (queue, from, to) in steps(from, to).filter(|(_, from, to)| (&from.prefers, from.spares) != (&to.prefers, to.spares)) {
        let step = with_steps(&mut document, queue).and_then(|table| row(table, "step", &from.name));
        put_choice(step.ok_or_else(|| RewriteError::NotFound { field: format!("queue \"{}\".step", queue.name) })?, from, to);
    }
    for (queue, before, late) in lates(from, to) {
        let not_found = || RewriteError::NotFound { field: format!("queue \"{}\".step", queue.name) };
        add_late(&mut document, queue, before, late).ok_or_else(not_found)?;
    }
    for (queue, step) in preferred {
        let queue = &to.queues[*queue];
        let not_found = || RewriteError::NotFound { field: format!("queue \"{}\".step", queue.name) };
        add_first(&mut document, queue, step).ok_or_else(not_found)?;
    }
    let head: String = comment.iter().map(|line| format!("# {line}\n")).collect();
    let written = head + &document.to_string();
    if WholePolicy::parse(file, &written)? == *tuned { Ok(written) } else { Err(RewriteError::Differs) }
}

/// Where a number stands: rows by table and name, then the key.
struct Place {
    rows: Vec<(&'static str, String)>,
    key: &'static str,
}

impl Place {
    fn field(&self) -> String {
        let rows: String = self.rows.iter().map(|(table, name)| format!("{table} \"{name}\".")).collect();
        rows + self.key
    }
}

fn place(knob: Knob, policy: &WholePolicy) -> Place {
    let class = |class: usize| ("class", policy.classes[class].name.clone());
    let queue = |queue: usize| ("queue", policy.queues[queue].name.clone());
    let (rows, key) = match knob {
        Knob::Selection => (Vec::new(), "selection"),
        Knob::LevelWeight => (Vec::new(), "level_weight"),
        Knob::HeadStart(of) => (vec![class(of)], "head_start"),
        Knob::Slope(of) => (vec![class(of)], "slope"),
        Knob::Weight(of) => (vec![queue(of)], "weight"),
        Knob::Overdue(of) => (vec![queue(of)], "overdue_after"),
        Knob::Step(of, step) => (vec![queue(of), ("step", policy.queues[of].steps[step].name.clone())], "lasts"),
        Knob::Late(of, _) => (vec![queue(of), ("step", LATE.into())], "weight"),
    };
    Place { rows, key }
}

/// The row of this name, written as `[[table]]` or as `table = [{ … }]`.
fn row<'a>(table: &'a mut dyn TableLike, rows: &str, name: &str) -> Option<&'a mut dyn TableLike> {
    let named = |row: &dyn TableLike| row.get("name").and_then(Item::as_str) == Some(name);
    match table.get_mut(rows)? {
        Item::ArrayOfTables(rows) => rows.iter_mut().find(|row| named(*row)).map(|row| row as &mut dyn TableLike),
        Item::Value(Value::Array(rows)) => {
            let tables = rows.iter_mut().filter_map(Value::as_inline_table_mut);
            tables.into_iter().find(|row| named(*row)).map(|row| row as &mut dyn TableLike)
        }
        _ => None,
    }
}

/// Sets a value; what stands around an old one (a comment behind it) stays.
fn put(table: &mut dyn TableLike, key: &str, value: &str, knob: Knob) {
    let mut new = match knob {
        Knob::Slope(_) => value.parse::<f64>().map_or_else(|_| Value::from(value), Value::from),
        _ => Value::from(value),
    };
    match table.get_mut(key) {
        Some(Item::Value(old)) => {
            *new.decor_mut() = old.decor().clone();
            *old = new;
        }
        _ => drop(table.insert(key, Item::Value(new))),
    }
}

/// The number as a policy file writes it; `None` for one that is left out.
fn written(knob: Knob, policy: &WholePolicy) -> Option<String> {
    let value = knob.value(policy);
    match knob {
        Knob::Selection => Some(
            match policy.selection {
                Selection::LongestIdle => "longest-idle",
                Selection::BestSkilled => "best-skilled",
                Selection::LeastSkilled => "least-skilled",
                Selection::LeastLoaded => "least-loaded",
                Selection::RoundRobin => "round-robin",
                Selection::Random => "random",
            }
            .to_owned(),
        ),
        Knob::Slope(_) => Some((value as f64 / ONE_Q16 as f64).to_string()),
        Knob::Overdue(_) | Knob::Step(..) if value == i64::MAX => None,
        _ => Some(span(value)),
    }
}

/// A span in the largest unit that says it in whole numbers.
pub(crate) fn span(ms: i64) -> String {
    let (sign, ms) = (if ms < 0 { "-" } else { "" }, ms.unsigned_abs());
    let units = [("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)];
    let unit = units.into_iter().find(|(_, length)| ms > 0 && ms % length == 0);
    let (unit, length) = unit.unwrap_or(if ms == 0 { ("s", 1) } else { ("ms", 1) });
    format!("{sign}{}{unit}", ms / length)
}
