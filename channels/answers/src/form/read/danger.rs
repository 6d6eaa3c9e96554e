//! Finds a form's danger phrases. Only a plain denial suppresses one, and doubt counts as danger.

use super::{CLAUSE_ENDS, CONTRASTS, FILLERS, HEDGES, NEGATIONS, UNSURE, after_any, before_any, has_any, longest_unless};
use crate::text::phrases::Phrases;

/// Anywhere in the message, these weaken a denial or take it back.
const RESERVATIONS: &str = "think|guess|hope|until|unless|except|only when|but now|now i do|now i have|like this|this bad|这么|那么|\
    这样|如此|直到|除非|除了|现在有|但现在|但是现在";
/// Earlier in the clause, these make a denial conditional, double, or true only of the past.
const QUALIFIERS: &str = "if|wish|never|not|can't|cant|cannot|couldn't|wouldn't|hardly|barely|almost|usually|had|was|did|yesterday|\
    从|以前|之前|原来|本来|平时|昨天|如果|几乎|基本|不是|不能|不敢|非|一天|一刻";
/// What may follow a denied phrase in its clause.
const CLOSERS: &str = "at all|now|right now|today|either|though|symptoms|thanks|thank you|的|等|症状|情况|感觉|啊|呀|谢谢";
/// These begin another statement, or another item of a list.
const LINKS: &str = "or|nor|and|no|just|或|和|也|没|无|不|只是|就是";

pub(in crate::form) fn has_danger(phrases: &Phrases, parts: &[String]) -> bool {
    longest_unless(phrases, parts, is_plain_denial).is_some()
}

fn is_plain_denial(before: &str, after: &str) -> bool {
    let is_doubted = [UNSURE, HEDGES, RESERVATIONS].iter().any(|list| has_any(before, list) || has_any(after, list));
    let clause = before.rsplit(CLAUSE_ENDS).next().unwrap_or_default().replace("do not", "don't").replace("does not", "doesn't");
    let (mut lead, mut tail) = (clause.as_str(), after.split(CLAUSE_ENDS).next().unwrap_or_default());
    while let Some(rest) = before_any(lead, FILLERS) {
        lead = rest;
    }
    while let Some(rest) = after_any(tail, CLOSERS) {
        tail = rest;
    }
    let is_qualified = has_any(before_any(lead, NEGATIONS).unwrap_or(lead), QUALIFIERS) || has_any(lead, "didn't|wasn't");
    !is_doubted && !is_qualified && (tail.is_empty() || [LINKS, CONTRASTS].iter().any(|list| after_any(tail, list).is_some()))
}
