//! The cover as an integer program: how many begin each shift, and when they take their breaks.
//!
//! Breaks are counted, not enumerated: of those who begin a shift so many take a break in each slot of its window (Aykin 1996), so a shift with
//! three breaks costs the sum of its windows and not their product. Agents stand in for a group with fewer skills as a flow between the rows of
//! one slot. What is not covered has a price, so there is always a solution.
//!
//! Parts of a day or week that no shift links are solved by themselves. Branch and bound ends after a number of nodes, never after a time:
//! the same rules give the same shifts on every machine. It knows numbers only; words are found in `why`.

use super::kinds::{Beginning, Slots, Window};
use microlp::{ComparisonOp, OptimizationDirection, Problem, Solution, SolutionStatus, SolveOptions, Variable};

/// Nodes of branch and bound for one part before the best found is taken.
const NODES_MAX: u64 = 2_000;
/// Programs up to so many whole numbers are solved to the optimum, larger ones by diving.
const EXACT_MAX: usize = 200;
/// Nearer to a whole number is whole.
const FRACTION_LEAST: f64 = 1e-6;

const NO_COVER: &str = "no schedule found within the node limit";

/// A group's rows.
#[derive(Clone, Debug)]
pub(super) struct Row {
    /// Agents needed at work, by slot.
    pub need: Vec<f64>,
    /// Share of rostered agents who are there: what shrinkage leaves.
    pub presence: f64,
    /// Cost of a paid slot.
    pub cost: f64,
    /// By kind: whether the group may work it.
    pub kinds: Vec<bool>,
    /// Groups for which its agents can stand in.
    pub stands_in: Vec<usize>,
    /// Its people, where they are named.
    pub people: Option<u32>,
}

/// A limit on those who begin a kind within a day.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits<'a> {
    /// By kind.
    pub agents_max: &'a [Option<u32>],
    /// Least rest, in slots.
    pub rest: usize,
    pub shifts_a_week: Option<u8>,
    /// Slots of seven days.
    pub week: usize,
}

/// See the module.
pub(super) struct Program<'a> {
    pub slots: &'a Slots,
    pub rows: &'a [Row],
    pub limits: Limits<'a>,
    /// Price of a slot of one agent too few, and too many.
    pub under: f64,
    pub over: f64,
    /// Fewest and most agents, by group and beginning, where they are limited.
    pub bounds: std::collections::BTreeMap<(usize, usize), (u32, u32)>,
}

/// Agents who begin one shift, and how many of them take each break where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Taken {
    pub group: usize,
    pub beginning: usize,
    pub agents: u32,
    /// By break: how many begin it in each slot of its window.
    pub breaks: Vec<Vec<u32>>,
}

/// What the solver found.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Found {
    pub taken: Vec<Taken>,
    /// Agents too few, by group and slot.
    pub missing: Vec<Vec<f64>>,
    /// Price of all, penalties included,
    pub price: f64,
    /// and what no cover can be cheaper than.
    pub bound: f64,
}

/// A column: one group beginning one shift.
struct Column {
    group: usize,
    beginning: usize,
}

/// Columns and cells that hang together.
type Part<'c> = (Vec<&'c Column>, Vec<(usize, usize)>);

/// A column with its agents, and those who take each break in each place.
type Choice<'c> = (&'c Column, Variable, Vec<Vec<Variable>>);

/// A part as a program.
struct Built<'c> {
    problem: Problem,
    taken: Vec<Choice<'c>>,
    /// Agents too few, by cell.
    missing: Vec<Variable>,
}

impl Program<'_> {
    /// # Errors
    /// What the solver says when it fails numerically.
    pub(super) fn solve(&self) -> Result<Found, String> {
        let columns = self.columns();
        let mut found = Found { missing: vec![vec![0.0; self.slots.count]; self.rows.len()], ..Found::default() };
        for part in self.parts(&columns) {
            self.solve_part(&part, &mut found)?;
        }
        found.taken.sort_by_key(|taken| (taken.group, taken.beginning));
        Ok(found)
    }

    fn columns(&self) -> Vec<Column> {
        let of_group = |(group, row): (usize, &Row)| {
            let kinds = row.kinds.clone();
            let allowed = self.slots.beginnings.iter().enumerate().filter(move |(_, beginning)| kinds[beginning.kind]);
            allowed.map(move |(beginning, _)| Column { group, beginning }).collect::<Vec<_>>()
        };
        let possible = |column: &Column| self.bounds.get(&(column.group, column.beginning)).is_none_or(|(_, most)| *most > 0);
        self.rows.iter().enumerate().flat_map(of_group).filter(possible).collect()
    }

    /// Columns and rows that have nothing to do with each other fall apart: (columns, cells), each cell a group and a slot.
    fn parts<'c>(&self, columns: &'c [Column]) -> Vec<Part<'c>> {
        let slots = self.slots.count;
        let mut sets = Sets::new(self.rows.len() * slots);
        for (group, row) in self.rows.iter().enumerate() {
            for helped in &row.stands_in {
                (0..slots).for_each(|slot| sets.join(group * slots + slot, helped * slots + slot));
            }
        }
        let mut first_of_limit = std::collections::BTreeMap::new();
        for column in columns {
            let beginning = &self.slots.beginnings[column.beginning];
            let cell = column.group * slots + beginning.from;
            self.slots.of(beginning).for_each(|slot| sets.join(cell, column.group * slots + slot));
            if self.limits.agents_max[beginning.kind].is_some() {
                sets.join(cell, *first_of_limit.entry((true, beginning.kind, beginning.day)).or_insert(cell));
            }
            if self.rows[column.group].people.is_some() {
                sets.join(cell, *first_of_limit.entry((false, column.group, 0)).or_insert(cell));
            }
        }
        let mut parts = std::collections::BTreeMap::<usize, Part<'_>>::new();
        for column in columns {
            let cell = column.group * slots + self.slots.beginnings[column.beginning].from;
            parts.entry(sets.root(cell)).or_default().0.push(column);
        }
        for cell in 0..self.rows.len() * slots {
            let (row, slot) = (&self.rows[cell / slots], cell % slots);
            let helps = row.stands_in.iter().any(|helped| self.rows[*helped].need[slot] > 0.0);
            if row.need[slot] > 0.0 || helps || self.over > 0.0 {
                parts.entry(sets.root(cell)).or_default().1.push((cell / slots, cell % slots));
            }
        }
        let demanded = |column: &&Column| self.bounds.get(&(column.group, column.beginning)).is_some_and(|(least, _)| *least > 0);
        parts.into_values().filter(|(columns, cells)| !cells.is_empty() || columns.iter().any(demanded)).collect()
    }

    fn solve_part(&self, part: &Part<'_>, found: &mut Found) -> Result<(), String> {
        let whole: usize = part.0.iter().map(|column| self.numbers(column)).sum();
        let (built, solution, bound) = if whole <= EXACT_MAX {
            let built = self.build(part, true);
            let solution = solved(&built.problem)?;
            let proven = solution.status() == SolutionStatus::Optimal;
            // An unfinished search may know less than the program with fractions does.
            let relaxed = || solved(&self.build(part, false).problem).map_or(0.0, |relaxed| relaxed.objective());
            let bound = if proven { solution.objective() } else { solution.stats().best_bound.unwrap_or(0.0).max(relaxed()) };
            (built, solution, bound)
        } else {
            let built = self.build(part, false);
            let (solution, bound) = built.best_dive()?;
            (built, solution, bound)
        };
        let count = |variable: Variable| solution.var_value(variable).round().max(0.0) as u32;
        for (column, agents, breaks) in built.taken.iter().filter(|(_, agents, _)| count(*agents) > 0) {
            let breaks = breaks.iter().map(|places| places.iter().map(|place| count(*place)).collect()).collect();
            let (group, beginning) = (column.group, column.beginning);
            found.taken.push(Taken { group, beginning, agents: count(*agents), breaks });
        }
        for ((group, slot), too_few) in part.1.iter().zip(built.missing) {
            found.missing[*group][*slot] = solution.var_value(too_few).max(0.0);
        }
        found.price += solution.objective();
        found.bound += bound.min(solution.objective());
        Ok(())
    }

    /// Whole numbers of a column: its agents, and those of each place of a break.
    fn numbers(&self, column: &Column) -> usize {
        let breaks = &self.slots.beginnings[column.beginning].breaks;
        1 + breaks.iter().filter(|w| w.latest > w.earliest).map(|w| w.latest - w.earliest + 1).sum::<usize>()
    }

    /// The program with whole numbers, or with fractions.
    fn build<'c>(&self, (columns, cells): &Part<'c>, whole: bool) -> Built<'c> {
        let slots = self.slots.count;
        let mut problem = Problem::new(OptimizationDirection::Minimize);
        let mut rows: Vec<Vec<(Variable, f64)>> = vec![Vec::new(); self.rows.len() * slots];
        let peak = cells.iter().map(|(_, slot)| self.rows.iter().map(|row| row.need[*slot]).sum::<f64>()).fold(0.0, f64::max);
        let mut taken = Vec::new();
        for column in columns {
            let (row, beginning) = (&self.rows[column.group], &self.slots.beginnings[column.beginning]);
            // With breaks spread over their window twice the peak is always enough.
            let most = (2.0 * (peak / row.presence).ceil()).clamp(1.0, 1e6) as i32;
            let bounds = self.bounds.get(&(column.group, column.beginning));
            let (least, most) = bounds.map_or((0, most), |(least, most)| (*least as i32, *most as i32));
            let agents = number(&mut problem, row.cost * beginning.paid() as f64, (least, most), whole);
            let cell = |at: usize| column.group * slots + self.slots.at(beginning, at);
            let fixed = |at: usize| {
                beginning.breaks.iter().any(|w| w.earliest == w.latest && (w.earliest..w.earliest + w.lasts).contains(&at))
            };
            (0..beginning.lasts).filter(|at| !fixed(*at)).for_each(|at| rows[cell(at)].push((agents, row.presence)));
            let (presence, mut breaks) = (row.presence, Vec::new());
            for Window { earliest, latest, lasts, .. } in &beginning.breaks {
                if earliest == latest {
                    breaks.push(vec![agents]);
                    continue;
                }
                let mut place = |at: usize| {
                    let place = number(&mut problem, 0.0, (0, most), whole);
                    (at..at + lasts).for_each(|at| rows[cell(at)].push((place, -presence)));
                    place
                };
                let places: Vec<Variable> = (*earliest..=*latest).map(&mut place).collect();
                let all = places.iter().map(|place| (*place, 1.0)).chain([(agents, -1.0)]);
                problem.add_constraint(all, ComparisonOp::Eq, 0.0);
                breaks.push(places);
            }
            taken.push((*column, agents, breaks));
        }
        self.limit(&mut problem, &taken);
        for (group, slot) in cells {
            for helped in self.rows[*group].stands_in.iter().filter(|helped| self.rows[**helped].need[*slot] > 0.0) {
                let flow = problem.add_var(0.0, (0.0, f64::INFINITY));
                rows[group * slots + slot].push((flow, -1.0));
                rows[helped * slots + slot].push((flow, 1.0));
            }
        }
        let mut missing = Vec::new();
        for (group, slot) in cells {
            let need = self.rows[*group].need[*slot];
            let mut row = std::mem::take(&mut rows[group * slots + slot]);
            let too_few = problem.add_var(self.under, (0.0, need));
            row.push((too_few, 1.0));
            missing.push(too_few);
            if self.over > 0.0 {
                row.push((problem.add_var(self.over, (0.0, f64::INFINITY)), -1.0));
                problem.add_constraint(row, ComparisonOp::Eq, need);
            } else {
                problem.add_constraint(row, ComparisonOp::Ge, need);
            }
        }
        Built { problem, taken, missing }
    }

    /// Adds the limits that the rules set on kinds and on people.
    fn limit(&self, problem: &mut Problem, taken: &[Choice<'_>]) {
        let beginning = |column: &Column| &self.slots.beginnings[column.beginning];
        let mut at_most = |of: &dyn Fn(&Column) -> bool, most: f64| {
            let row: Vec<(Variable, f64)> = taken.iter().filter(|(c, ..)| of(c)).map(|(_, agents, _)| (*agents, 1.0)).collect();
            if !row.is_empty() {
                problem.add_constraint(row, ComparisonOp::Le, most);
            }
        };
        for (kind, most) in self.limits.agents_max.iter().enumerate() {
            let Some(most) = most else { continue };
            let days: std::collections::BTreeSet<usize> =
                taken.iter().map(|(c, ..)| beginning(c)).filter(|b| b.kind == kind).map(|b| b.day).collect();
            for day in days {
                at_most(&|c| beginning(c).kind == kind && beginning(c).day == day, f64::from(*most));
            }
        }
        for (group, row) in self.rows.iter().enumerate() {
            let Some(people) = row.people.map(f64::from) else { continue };
            let froms: std::collections::BTreeSet<usize> =
                taken.iter().filter(|(c, ..)| c.group == group).map(|(c, ..)| beginning(c).from).collect();
            for from in froms {
                // Whoever works or rests in a slot cannot begin in it: shifts with their rest are intervals, and as many people are needed as
                // there are of them at once.
                let engaged = |b: &Beginning| self.slots.after(b.from, from).is_some_and(|at| at < b.lasts + self.limits.rest);
                at_most(&|c| c.group == group && engaged(beginning(c)), people);
                if let Some(shifts) = self.limits.shifts_a_week {
                    let within = |b: &Beginning| (from..from + self.limits.week).contains(&b.from);
                    at_most(&|c| c.group == group && within(beginning(c)), people * f64::from(shifts));
                }
            }
        }
    }
}

impl Built<'_> {
    /// Everything that is a whole number in the end.
    fn whole(&self) -> impl Iterator<Item = Variable> {
        let places =
            self.taken.iter().flat_map(|(_, _, breaks)| breaks.iter().filter(|places| places.len() > 1).flatten().copied());
        self.taken.iter().map(|(_, agents, _)| *agents).chain(places)
    }

    /// The best of three dives: everything alike, agents before breaks, breaks before agents. None of them is always best.
    fn best_dive(&self) -> Result<(Solution, f64), String> {
        let all: Vec<Variable> = self.whole().collect();
        let (agents, places) = all.split_at(self.taken.len());
        let (mut best, bound) = self.dive(&[&all])?;
        for pools in [[agents, places], [places, agents]] {
            let (other, _) = self.dive(&pools)?;
            if other.objective() < best.objective() {
                best = other;
            }
        }
        Ok((best, bound))
    }

    /// Whole numbers by diving: the program with fractions is solved, the number nearest below its next whole one is raised to it, and the rest solved
    /// again, until none is a fraction; the first pool's numbers first. Gives the bound of the first program too.
    fn dive(&self, pools: &[&[Variable]]) -> Result<(Solution, f64), String> {
        let mut solution = solved(&self.problem)?;
        let bound = solution.objective();
        loop {
            let above = |variable: &Variable| {
                let value = solution.var_value(*variable);
                Some(value.ceil() - value).filter(|above| *above > FRACTION_LEAST && *above < 1.0 - FRACTION_LEAST)
            };
            let nearest = |pool: &&[Variable]| {
                let fractions = pool.iter().filter_map(|variable| Some((above(variable)?, *variable)));
                fractions.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, variable)| variable)
            };
            let Some(next) = pools.iter().find_map(nearest) else { return Ok((solution, bound)) };
            let whole = solution.var_value(next).ceil();
            let (outcome, _) =
                solution.add_constraint([(next, 1.0)], ComparisonOp::Ge, whole).map_err(|error| error.to_string())?;
            solution = outcome.into_solution().map_err(|_| NO_COVER.to_string())?;
        }
    }
}

fn number(problem: &mut Problem, cost: f64, (least, most): (i32, i32), whole: bool) -> Variable {
    let bounds = (f64::from(least), f64::from(most));
    if whole { problem.add_integer_var(cost, bounds) } else { problem.add_var(cost, bounds) }
}

/// Solves to the end, or to the limit of nodes.
fn solved(problem: &Problem) -> Result<Solution, String> {
    let mut options = SolveOptions::default();
    options.node_limit = Some(NODES_MAX);
    let outcome = problem.solve_with(options).map_err(|error| error.to_string())?;
    outcome.into_solution().map_err(|_| NO_COVER.to_string())
}

/// Disjoint sets (Galler, Fischer 1964), paths halved.
struct Sets(Vec<usize>);

impl Sets {
    fn new(count: usize) -> Self {
        Self((0..count).collect())
    }

    fn root(&mut self, mut of: usize) -> usize {
        while self.0[of] != of {
            self.0[of] = self.0[self.0[of]];
            of = self.0[of];
        }
        of
    }

    fn join(&mut self, a: usize, b: usize) {
        let (a, b) = (self.root(a), self.root(b));
        self.0[a.max(b)] = a.min(b);
    }
}
