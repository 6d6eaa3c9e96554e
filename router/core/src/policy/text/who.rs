//! The expression of a step, `sales >= 5 and (english >= 3 or french) and not trainee`, to alternatives.
//!
//! ```text
//! any  = all { "or" all }        one = "not" one | "(" any ")" | skill [ ">=" level | "<" level ]
//! all  = one { "and" one }       skill = a name of the policy's skills, in 'quotes' where it has blanks or brackets
//! ```
//! Negation is driven to the skills and the rest multiplied out: a step holds a few alternatives, so that neither a lane nor a
//! person ever evaluates a tree. What nobody could meet is a fault of the text.

use super::faults::Declared;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use tidegate_model::Level;
use tidegate_model::policy::{Alternative, Requirement};

/// Most alternatives of a step.
pub(crate) const ALTERNATIVES_MAX: usize = 16;
/// Most alternatives on the way, before the impossible and the repeated are dropped.
const PRODUCT_MAX: usize = 1_024;
/// Most skills that are copied while one expression is multiplied out.
const WORK_MAX: usize = 64 * PRODUCT_MAX;
/// Deepest nesting.
const DEPTH_MAX: usize = 32;

/// Where in the expression something is wrong, what, and what to do.
#[derive(Debug)]
pub(super) struct Wrong {
    pub(super) at: usize,
    pub(super) problem: String,
    pub(super) remedy: String,
    /// An unknown skill, to be told with the nearest known one.
    pub(super) skill: Option<String>,
}

fn wrong(at: usize, problem: impl ToString, remedy: &str) -> Wrong {
    Wrong { at, problem: problem.to_string(), remedy: remedy.to_string(), skill: None }
}

enum Tree<'t> {
    /// A skill at a level or better.
    Has(&'t str, Level),
    Not(Box<Tree<'t>>),
    All(Vec<Tree<'t>>),
    Any(Vec<Tree<'t>>),
}

/// Reads an expression over these skills.
pub(super) fn parse(text: &str, skills: &Declared<'_>) -> Result<Vec<Alternative>, Wrong> {
    let mut reader = Reader { text, at: 0, skills };
    let tree = reader.any(0)?;
    reader.blanks();
    if reader.at < text.len() {
        return Err(wrong(
            reader.at,
            format!("\"{}\" is not expected here", reader.peek()),
            "combine skills with and, or, not and parentheses",
        ));
    }
    let mut found: Vec<Alternative> = alternatives(&tree, false, &mut 0)?.into_iter().filter(is_possible).collect();
    found.sort_by(|a, b| key(a).cmp(&key(b)));
    found.dedup();
    match found.len() {
        0 => Err(wrong(0, "no agent can meet this requirement", "a skill is both required and excluded: remove one of the two")),
        n if n > ALTERNATIVES_MAX => {
            let problem = format!("the expression expands to {n} alternatives; the limit is {ALTERNATIVES_MAX}");
            Err(wrong(0, problem, "replace it with a single skill, or spread the alternatives over several steps"))
        }
        _ => Ok(found),
    }
}

/// Skills and levels, for order.
type Key<'a> = Vec<(bool, &'a str, Level)>;

fn key(a: &Alternative) -> Key<'_> {
    let requires = a.requires.iter().map(|r| (false, r.skill.as_str(), r.level));
    requires.chain(a.without.iter().map(|r| (true, r.skill.as_str(), r.level))).collect()
}

fn is_possible(a: &Alternative) -> bool {
    !a.without.iter().any(|out| a.requires.iter().any(|r| r.skill == out.skill && r.level >= out.level))
}

/// Multiplies out; `not` says that the tree is negated, and `work` counts the skills copied so far.
fn alternatives(tree: &Tree<'_>, not: bool, work: &mut usize) -> Result<Vec<Alternative>, Wrong> {
    match tree {
        Tree::Has(skill, level) => {
            let one = alloc::vec![Requirement { skill: (*skill).into(), level: *level }];
            let (requires, without) = if not { (Vec::new(), one) } else { (one, Vec::new()) };
            Ok(alloc::vec![Alternative { requires, without }])
        }
        Tree::Not(inner) => alternatives(inner, !not, work),
        Tree::Any(list) if !not => sum(list, not, work),
        Tree::All(list) if not => sum(list, not, work),
        Tree::Any(list) | Tree::All(list) => {
            let mut product = alloc::vec![Alternative::default()];
            for tree in list {
                let next = alternatives(tree, not, work)?;
                if product.len() * next.len() > PRODUCT_MAX {
                    return Err(wrong(0, "the expression expands to too many alternatives", "replace it with a single skill"));
                }
                let skills = |list: &[Alternative]| list.iter().map(|a| a.requires.len() + a.without.len()).sum::<usize>();
                *work += skills(&product) * next.len() + skills(&next) * product.len();
                if *work > WORK_MAX {
                    return Err(wrong(0, "the expression is too long", "name fewer skills, or replace it with a single skill"));
                }
                product = product.iter().flat_map(|a| next.iter().map(move |b| both(a, b))).collect();
            }
            Ok(product)
        }
    }
}

fn sum(list: &[Tree<'_>], not: bool, work: &mut usize) -> Result<Vec<Alternative>, Wrong> {
    let mut all = Vec::new();
    for tree in list {
        all.extend(alternatives(tree, not, work)?);
        if all.len() > PRODUCT_MAX {
            return Err(wrong(0, "the expression expands to too many alternatives", "replace it with a single skill"));
        }
    }
    Ok(all)
}

/// Both at once: of a skill that is named twice the stricter level counts.
pub(super) fn both(a: &Alternative, b: &Alternative) -> Alternative {
    let merged = |mine: &[Requirement], theirs: &[Requirement], stricter: fn(Level, Level) -> Level| {
        let mut all: Vec<Requirement> = mine.to_vec();
        for r in theirs {
            match all.iter_mut().find(|known| known.skill == r.skill) {
                Some(known) => known.level = stricter(known.level, r.level),
                None => all.push(r.clone()),
            }
        }
        all.sort_by(|x, y| x.skill.cmp(&y.skill));
        all
    };
    Alternative { requires: merged(&a.requires, &b.requires, Ord::max), without: merged(&a.without, &b.without, Ord::min) }
}

struct Reader<'t, 's> {
    text: &'t str,
    at: usize,
    skills: &'s Declared<'s>,
}

impl<'t> Reader<'t, '_> {
    fn blanks(&mut self) {
        let rest = &self.text[self.at..];
        self.at += rest.len() - rest.trim_start().len();
    }

    /// The next word or sign, for errors.
    fn peek(&self) -> &'t str {
        let rest = &self.text[self.at..];
        let end = rest.char_indices().find(|(i, c)| *i > 0 && !is_name(*c)).map_or(rest.len(), |(i, _)| i);
        &rest[..end]
    }

    /// Takes a keyword or a sign when it comes next.
    fn takes(&mut self, word: &str) -> bool {
        self.blanks();
        let rest = &self.text[self.at..];
        let taken = rest.strip_prefix(word).is_some_and(|after| !word.ends_with(is_name) || !after.starts_with(is_name));
        self.at += if taken { word.len() } else { 0 };
        taken
    }

    fn any(&mut self, depth: usize) -> Result<Tree<'t>, Wrong> {
        if depth > DEPTH_MAX {
            return Err(wrong(self.at, format!("parentheses are nested more than {DEPTH_MAX} deep"), "simplify the expression"));
        }
        let mut list = alloc::vec![self.all(depth)?];
        while self.takes("or") {
            list.push(self.all(depth)?);
        }
        Ok(Tree::Any(list))
    }

    fn all(&mut self, depth: usize) -> Result<Tree<'t>, Wrong> {
        let mut list = alloc::vec![self.one(depth)?];
        while self.takes("and") {
            list.push(self.one(depth)?);
        }
        Ok(Tree::All(list))
    }

    fn one(&mut self, depth: usize) -> Result<Tree<'t>, Wrong> {
        if depth > DEPTH_MAX {
            return Err(wrong(self.at, format!("negations are nested more than {DEPTH_MAX} deep"), "simplify the expression"));
        }
        if self.takes("not") {
            return Ok(Tree::Not(Box::new(self.one(depth + 1)?)));
        }
        if self.takes("(") {
            let opened = self.at - 1;
            let inner = self.any(depth + 1)?;
            return if self.takes(")") { Ok(inner) } else { Err(wrong(opened, "unclosed parenthesis", "add \")\"")) };
        }
        self.blanks();
        let (at, skill) = (self.at, self.skill()?);
        let known = self.skills.contains(skill);
        if !known {
            return Err(Wrong { skill: Some(skill.into()), ..wrong(at, "", "") });
        }
        if self.takes(">=") {
            return Ok(Tree::Has(skill, self.level()?));
        }
        if self.takes("<") {
            return Ok(Tree::Not(Box::new(Tree::Has(skill, self.level()?))));
        }
        Ok(Tree::Has(skill, Level(1)))
    }

    fn skill(&mut self) -> Result<&'t str, Wrong> {
        let rest = &self.text[self.at..];
        if let Some(quoted) = rest.strip_prefix('\'') {
            let Some(end) = quoted.find('\'') else {
                return Err(wrong(self.at, "unclosed quote", "add ' after the name"));
            };
            self.at += end + 2;
            return Ok(&quoted[..end]);
        }
        let end = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
        if end == 0 {
            let what = if rest.is_empty() { "end of text".to_string() } else { format!("\"{}\"", self.peek()) };
            return Err(wrong(self.at, format!("expected a skill, found {what}"), "write a skill, \"not\" or a parenthesis"));
        }
        self.at += end;
        Ok(&rest[..end])
    }

    fn level(&mut self) -> Result<Level, Wrong> {
        self.blanks();
        let rest = &self.text[self.at..];
        let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        match rest[..end].parse() {
            Ok(level @ 1..=10) => {
                self.at += end;
                Ok(Level(level))
            }
            _ => Err(wrong(self.at, format!("\"{}\" is not a skill level", self.peek()), "write a whole number from 1 to 10")),
        }
    }
}

fn is_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':' | '/')
}

#[cfg(test)]
mod tests {
    use super::{ALTERNATIVES_MAX, parse};
    use alloc::format;
    use alloc::string::String;
    use alloc::vec::Vec;
    use tidegate_model::Level;

    const SKILLS: [&str; 6] = ["sales", "english", "french", "trainee", "售后", "card fraud"];

    /// Alternatives as short text.
    fn read(text: &str) -> String {
        match parse(text, &SKILLS.into_iter().collect()) {
            Ok(found) => {
                let one = |a: &tidegate_model::policy::Alternative| {
                    let with = a.requires.iter().map(|r| format!("{}{}", r.skill, r.level.0));
                    let out = a.without.iter().map(|r| format!("-{}{}", r.skill, r.level.0));
                    with.chain(out).collect::<Vec<_>>().join(" ")
                };
                found.iter().map(one).collect::<Vec<_>>().join(" | ")
            }
            Err(wrong) => format!("{}: {}{}", wrong.at, wrong.skill.unwrap_or_default(), wrong.problem),
        }
    }

    #[test]
    fn expressions_and_their_faults() {
        let check = |text: &str, expected: &str| assert_eq!(read(text), expected, "{text}");
        check("sales", "sales1");
        check("sales >= 5 and (english>=3 or french) and not trainee", "english3 sales5 -trainee1 | french1 sales5 -trainee1");
        check("not (sales or english >= 4)", "-english4 -sales1");
        check("not (sales and english)", "-english1 | -sales1");
        check("english >= 3 and english >= 5 and english < 8", "english5 -english8");
        check("'card fraud' or 售后 >= 2", "card fraud1 | 售后2");
        check("sales or sales", "sales1");
        check("sales and not sales", "0: no agent can meet this requirement");
        check("sales and sales < 1 or french", "french1");
        check("", "0: expected a skill, found end of text");
        check("sales and", "9: expected a skill, found end of text");
        check("sales english", "6: \"english\" is not expected here");
        check("(sales", "0: unclosed parenthesis");
        check("sales)", "5: \")\" is not expected here");
        check("sales >= 11", "9: \"11\" is not a skill level");
        check("sales >= x", "9: \"x\" is not a skill level");
        check("salse", "0: salse");
        check("'card", "0: unclosed quote");
        check("andsales", "0: andsales");
    }

    /// Every truth table over three skills, against plain evaluation.
    #[test]
    fn alternatives_mean_what_the_expression_says() {
        type Means = fn(bool, bool, bool) -> bool;
        let cases: [(&str, Means); 5] = [
            ("sales and english or french", |s, e, f| s && e || f),
            ("sales and (english or french)", |s, e, f| s && (e || f)),
            ("not sales or english and not french", |s, e, f| !s || e && !f),
            ("not (sales and not (english or french))", |s, e, f| !s || e || f),
            ("(sales or english) and (english or french) and not (sales and french)", |s, e, f| e && !(s && f)),
        ];
        for (text, means) in cases {
            let found = parse(text, &SKILLS.into_iter().collect()).unwrap_or_default();
            for who in 0..8_u8 {
                let has = |skill: &str, level: Level| {
                    level <= Level(1) && who >> SKILLS.iter().position(|s| *s == skill).unwrap_or(7) & 1 == 1
                };
                let fits = found.iter().any(|a| {
                    a.requires.iter().all(|r| has(&r.skill, r.level)) && !a.without.iter().any(|r| has(&r.skill, r.level))
                });
                assert_eq!(fits, means(who & 1 == 1, who & 2 == 2, who & 4 == 4), "{text}: {who:03b}");
            }
        }
    }

    #[test]
    fn limits_at_above_and_ten_times_above() {
        // n pairs of two multiply out to 2^n.
        let levels = |n: usize| {
            let pair = |i: usize| format!("(sales >= {} and english < {} or english >= {})", i + 1, i + 1, i + 1);
            (0..n).map(pair).collect::<Vec<_>>().join(" and ")
        };
        assert!(parse(&levels(3), &SKILLS.into_iter().collect()).is_ok());
        assert!(
            parse(&levels(10), &SKILLS.into_iter().collect()).is_err()
                || parse(&levels(10), &SKILLS.into_iter().collect()).unwrap_or_default().len() <= ALTERNATIVES_MAX
        );
        for depth in [33, 34, 330, 100_000] {
            let text = format!("{}sales{}", "(".repeat(depth), ")".repeat(depth));
            assert!(read(&text).contains("parentheses are nested more than"), "{depth}");
            assert!(read(&format!("{}sales", "not ".repeat(depth))).contains("negations are nested more than"), "{depth}");
        }
        assert_eq!(read(&format!("{}sales{}", "(".repeat(32), ")".repeat(32))), "sales1");
    }
}
