//! Every problem type, sorted by slug.

mod a_to_m;
mod n_to_z;

use super::{ProblemType, Said};

const fn row(
    slug: &'static str,
    status: u16,
    title: [&'static str; 2],
    means: [&'static str; 2],
    remedy: [&'static str; 2],
) -> ProblemType {
    const fn said(of: [&'static str; 2]) -> Said {
        Said { en: of[0], zh: of[1] }
    }
    ProblemType { slug, status, title: said(title), means: said(means), remedy: said(remedy) }
}

/// Every type, by slug in alphabetical order.
pub const PROBLEMS: &[ProblemType] = &{
    let mut all = [a_to_m::ROWS[0]; a_to_m::ROWS.len() + n_to_z::ROWS.len()];
    let (first, second) = all.split_at_mut(a_to_m::ROWS.len());
    let mut i = 0;
    while i < first.len() + second.len() {
        if i < first.len() {
            first[i] = a_to_m::ROWS[i];
        } else {
            second[i - first.len()] = n_to_z::ROWS[i - first.len()];
        }
        i += 1;
    }
    all
};
