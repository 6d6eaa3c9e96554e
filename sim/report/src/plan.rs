//! The page of a plan: how many agents, when, in which group; whether the targets hold; why so many; and a run that shows the day.
//!
//! Whoever plans hands over the [`Planned`], the steps by which the requirement came about, and the outcome of the staffed scenario. The page
//! computes nothing of it: it draws the agents, the steps as a waterfall, and the outcome as a simulation's page does.

use crate::blocks::{Table, cell, figure, paragraph, section};
use crate::campaigns::campaigns_section;
use crate::clock::Clock;
use crate::html::{Html, visible_name};
use crate::number::{Unit, span, value, whole};
use crate::page::{Page, VERSION};
use crate::picture::{Day, Extreme, Line, Look, Step, waterfall};
use crate::simulation::View;
use crate::words::{Language, Words};
use tidegate_plan::roster::Repaired;
use tidegate_plan::solve::Solution;
use tidegate_plan::{Held, Planned, Standing, worst};
use tidegate_sim::run::{Figure, Outcome};
use tidegate_sim::scenario::{Over, Scenario};

/// Groups of a plan that have a picture each; of more, the table alone is read.
const PICTURES_MAX: usize = 6;

/// A plan's page.
#[derive(Clone, Copy, Debug)]
pub struct PlanPage<'a> {
    /// The scenario with the plan's agents, or with the shifts that cover them.
    pub staffed: &'a Scenario,
    /// The plan.
    pub plan: &'a Planned,
    /// The solution that the plan belongs to, for its FTE, occupancy, shifts and people.
    pub solution: Option<&'a Solution>,
    /// What the requirement is made of, in agents; may be empty.
    pub reasons: &'a [Reason],
    /// The outcome of the staffed scenario.
    pub proof: &'a Outcome,
    /// The language.
    pub language: Language,
}

/// A part of a requirement.
#[derive(Clone, Debug, PartialEq)]
pub struct Reason {
    /// What asks for them, in the page's language.
    pub name: String,
    /// How many agents it adds; of a total, how many there are by then.
    pub agents: f64,
    /// Whether it is a total.
    pub total: bool,
}

impl PlanPage<'_> {
    /// The file.
    ///
    /// # Panics
    /// When plan or outcome are of another scenario: their groups or demands differ in number.
    pub fn to_html(&self) -> String {
        let solution = self.solution;
        let (words, staffed) = (Words::new(self.language), self.staffed);
        assert_eq!(self.proof.report.demands.len(), staffed.demand.len(), "an outcome of another scenario");
        assert_eq!(self.proof.report.groups.len(), staffed.group.len(), "an outcome of another scenario");
        assert_eq!(self.plan.groups.len(), staffed.group.len(), "a plan of another scenario");
        let clock = Clock::of(staffed);
        // No command needs the file's name: the scenario that was played is the plan's, and stands in no file yet.
        let view = View { outcome: self.proof, scenario: staffed, file: "", words: &words, clock };
        let sections = [
            self.targets(&words, clock),
            self.agents(&words, clock),
            solution.map(|solution| workforce(solution, &words)).unwrap_or_default(),
            self.worked(&words, clock),
            solution.map(|solution| people(solution, &words)).unwrap_or_default(),
            self.why(&words),
            self.cost(&words),
            view.summary(),
            view.day(),
            view.waits(),
            campaigns_section(&self.proof.campaigns, &words),
            view.validity(None),
        ];
        Page {
            title: &words.text("plan-title", &[("scenario", &visible_name(&staffed.name))]),
            header: view.header(),
            main: sections.into_iter().collect(),
            footer: words.say("footer", &[("version", &Html::text(VERSION))]),
            data: None,
        }
        .to_html(&words)
    }

    fn shifts(&self) -> Option<&Repaired> {
        self.solution?.shifts.as_ref()
    }

    /// Whether the targets hold, and how surely.
    fn targets(&self, words: &Words, clock: Clock) -> Html {
        let sure = Html::text(&value(self.plan.confidence, Unit::Share, words));
        let breaches = self.solution.map_or(&[][..], |solution| &solution.breaches);
        let standing = match (self.plan.standing, self.shifts().map(|made| made.scored.holds)) {
            (Standing::Stopped, _) => "plan-stopped",
            (_, Some(false)) => "plan-shifts-not-shown",
            (_, Some(true)) if !breaches.is_empty() => "plan-breaches",
            (_, Some(true)) => "plan-shifts-shown",
            (Standing::Shown, None) => "plan-shown",
            (Standing::NotShown, None) => "plan-not-shown",
        };
        let mut html = paragraph(Html::tag("strong", &[], words.say(standing, &[("sure", &sure)])));
        if let Some(made) = self.shifts() {
            let gaps = made.cover.gaps.iter().map(|gap| &gap.text);
            gaps.chain(breaches).for_each(|cause| html.push(paragraph(Html::text(cause))));
            html.push(self.held(&worst(&made.scored.targets), words.say("shifts-held", &[]), words, clock));
        }
        html.push(self.held(&self.plan.worst(), words.say("plan-held", &[]), words, clock));
        if let Some(occupancy) = self.solution.and_then(|solution| solution.checks.occupancy.as_ref()) {
            let share = |share: f64| Html::text(&value(share, Unit::Share, words));
            let (cap, highest) = (share(occupancy.cap), share(occupancy.highest.mean.unwrap_or(0.0)));
            let at = Html::text(&clock.moment(occupancy.from_s, words));
            let holds = words.say(if occupancy.holds { "holds" } else { "not-shown" }, &[]);
            html.push(paragraph(
                words.say("plan-occupancy", &[("cap", &cap), ("highest", &highest), ("at", &at), ("holds", &holds)]),
            ));
        }
        section("targets", &words.text("plan-targets", &[]), html)
    }

    fn held(&self, held: &[Held], caption: Html, words: &Words, clock: Clock) -> Html {
        let rows = held.iter().map(|held| {
            let target = self.staffed.plan.as_ref().and_then(|plan| plan.target.get(held.target));
            let (key, unit) = match target {
                Some(target) if target.served_within.is_some() => ("served-in-time", Unit::Share),
                Some(target) if target.abandoned.is_some() => ("hung-up", Unit::Share),
                _ => ("mean-wait", Unit::Seconds),
            };
            let of = target.and_then(|target| target.demand.as_deref());
            let mut name = of.map_or_else(|| words.say("all-demands", &[]), Html::name);
            name.push_text(" · ");
            name.push(words.say(key, &[]));
            if let Some(from) = held.from_s {
                name.push_text(" · ");
                let by_day = target.is_some_and(|target| target.over == Over::Day) && self.staffed.length.seconds() > 86_400.0;
                let day = || clock.date(from).unwrap_or_else(|| words.text("day", &[("n", &clock.day(from).to_string())]));
                let (key, at) = if by_day { ("worst-on", day()) } else { ("worst-at", clock.moment(from, words)) };
                name.push(words.say(key, &[("at", &Html::text(&at))]));
            }
            let bound = |value: f64| Html::text(&self::value(value, unit, words));
            let at_worst = held.at_worst.map_or_else(|| Html::text("–"), bound);
            let holds = words.say(if held.holds { "holds" } else { "not-shown" }, &[]);
            (name, vec![bound(held.asked), cell(&held.seen, unit, words), at_worst, holds])
        });
        let heads = ["target", "asked-for", "seen", "at-worst", "standing"].map(|key| words.say(key, &[])).into();
        Table { caption, heads, rows: rows.collect(), ..Table::default() }.html(&words.text("plan-targets", &[]))
    }

    fn agents(&self, words: &Words, clock: Clock) -> Html {
        let (interval_s, groups) = (self.plan.interval_s, &self.plan.groups);
        let mut html = Html::new();
        let exactly = |agents: &u32| Figure { mean: Some(f64::from(*agents)), ci95: None, n: 1 };
        let drawn = if groups.len() > PICTURES_MAX { 0 } else { groups.len() };
        for group in groups.iter().take(drawn) {
            let reading = words.text("plan-group", &[("grid", &span(interval_s, words))]);
            let values = group.agents.iter().map(exactly).collect();
            let line = Line { name: String::new(), look: Look::Area, values, named: Some(Extreme::Highest) };
            let name = visible_name(&group.name);
            let panel =
                Day { title: &name, description: &reading, clock, interval_s, unit: Unit::Number, lines: vec![line], marks: &[] };
            html.push(figure(&name, Html::text(&reading), panel.draw(words)));
        }
        let intervals = groups.iter().map(|group| group.agents.len()).max().unwrap_or(0);
        let row = |i: usize| {
            let cells = groups.iter().map(|group| Html::text(&group.agents.get(i).map_or("–".into(), |n| whole(u64::from(*n)))));
            (Html::text(&clock.moment(i as f64 * interval_s, words)), cells.collect())
        };
        let mut heads = vec![words.say("time", &[])];
        heads.extend(groups.iter().map(|group| Html::name(&group.name)));
        let table = Table { heads, rows: (0..intervals).map(row).collect(), ..Table::default() };
        html.push(table.html(&words.text("plan-agents", &[])));
        if !self.plan.pools.is_empty() {
            let rows = self.plan.pools.iter().map(|pool| (Html::name(&pool.name), vec![Html::text(&whole(u64::from(pool.slots)))]));
            let heads = ["ai-heading", "plan-slots"].map(|key| words.say(key, &[])).into();
            html.push(Table { heads, rows: rows.collect(), ..Table::default() }.html(&words.text("plan-slots", &[])));
        }
        section("staffing", &words.text("plan-agents", &[]), html)
    }

    /// Shifts, as they are worked.
    fn worked(&self, words: &Words, clock: Clock) -> Html {
        let Some(made) = self.shifts() else { return Html::new() };
        let at = |minutes: u64| clock.moment(60.0 * minutes as f64, words);
        let spell = |from: u64, lasts: u64| format!("{} – {}", at(from), clock.time(60.0 * (from + lasts) as f64));
        let rows = made.cover.shifts.iter().map(|shift| {
            let breaks: Vec<String> = shift.breaks.iter().map(|taking| spell(taking.from_min, taking.lasts_min)).collect();
            let breaks = if breaks.is_empty() { "–".into() } else { breaks.join(words.language().comma()) };
            let cells = [
                Html::name(&self.plan.groups[shift.group].name),
                Html::text(&spell(shift.from_min, shift.lasts_min)),
                Html::text(&breaks),
                Html::text(&whole(u64::from(shift.agents))),
            ];
            (Html::name(&shift.kind), cells.into())
        });
        let heads = ["shift", "group", "time", "breaks", "plan-people"].map(|key| words.say(key, &[])).into();
        let title = words.text("shifts", &[]);
        section("shifts", &title, Table { heads, rows: rows.collect(), words: true, ..Table::default() }.html(&title))
    }

    /// What it costs, and what rules of thumb would.
    fn cost(&self, words: &Words) -> Html {
        let amount = |cost: f64| Html::text(&value(cost, Unit::Number, words));
        let holds = |holds: bool| words.say(if holds { "holds" } else { "falls-short" }, &[]);
        let shown = self.plan.targets.iter().all(|held| held.holds) && self.plan.standing != Standing::Stopped;
        let mut rows = vec![(words.say("this-plan", &[]), vec![amount(self.plan.cost), holds(shown), amount(self.plan.cost)])];
        rows.extend(self.plan.compared.iter().map(|rule| {
            let made = rule.cost_when_it_holds.map_or_else(|| Html::text("–"), amount);
            (Html::name(&rule.name), vec![amount(rule.cost), holds(rule.holds), made])
        }));
        let heads = ["rule", "cost", "as-it-stands", "made-to-hold"].map(|key| words.say(key, &[])).into();
        let title = words.text("plan-cost", &[]);
        section("cost", &title, Table { heads, rows, ..Table::default() }.html(&title))
    }

    fn why(&self, words: &Words) -> Html {
        if self.reasons.is_empty() {
            return Html::new();
        }
        let step = |reason: &Reason| {
            let sign = if reason.total || reason.agents < 0.0 { "" } else { "+" };
            let label = format!("{sign}{}", value(reason.agents, Unit::Number, words));
            Step { name: reason.name.clone(), adds: reason.agents, total: reason.total, label }
        };
        let (title, reading) = (words.text("plan-why", &[]), words.text("plan-why-reading", &[]));
        let picture = waterfall(&title, &reading, &self.reasons.iter().map(step).collect::<Vec<_>>());
        section("why", &title, [paragraph(Html::text(&reading)), picture].into_iter().collect())
    }
}

/// The requirement in paid hours and FTE.
fn workforce(solution: &Solution, words: &Words) -> Html {
    let amount = |amount: f64| Html::text(&value(amount, Unit::Number, words));
    let rows = solution.workforce.groups.iter().map(|group| {
        let shrinkage = Html::text(&value(group.shrinkage, Unit::Share, words));
        (Html::name(&group.name), vec![shrinkage, amount(group.paid_hours), amount(group.fte)])
    });
    let heads = ["group", "plan-shrinkage", "plan-paid-hours", "plan-fte"].map(|key| words.say(key, &[])).into();
    let (fte, hours) = (amount(solution.workforce.fte), amount(solution.workforce.hours_per_fte));
    let caption = words.say("plan-fte-in-all", &[("fte", &fte), ("hours", &hours)]);
    let title = words.text("plan-workforce", &[]);
    section("workforce", &title, Table { caption, heads, rows: rows.collect(), ..Table::default() }.html(&title))
}

/// Each named person's share of the work.
fn people(solution: &Solution, words: &Words) -> Html {
    let is_named = |group: &String| solution.staffed.plan.as_ref().is_some_and(|plan| plan.people.names.contains_key(group));
    let rows = solution.people.iter().filter(|person| is_named(&person.group)).map(|person| {
        let [shifts, nights, weekends] = [person.shifts, person.nights, person.weekends].map(|n| Html::text(&whole(n as u64)));
        let hours = Html::text(&value(person.hours, Unit::Number, words));
        (Html::name(&person.name), vec![Html::name(&person.group), shifts, hours, nights, weekends])
    });
    let heads =
        ["plan-agent", "group", "shifts", "plan-hours", "plan-nights", "plan-weekends"].map(|key| words.say(key, &[])).into();
    let (title, table) = (words.text("plan-roster", &[]), Table { heads, rows: rows.collect(), ..Table::default() });
    if table.rows.is_empty() { Html::new() } else { section("roster", &title, table.html(&title)) }
}
