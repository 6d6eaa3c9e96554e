//! Keeps a name in a CSV file from running as a formula when a spreadsheet opens the file.
//!
//! Writers put an apostrophe before such a name, and readers take it off again.

use alloc::borrow::Cow;
use alloc::format;

fn is_risky(text: &str) -> bool {
    text.trim_start_matches('\'').starts_with(['=', '+', '-', '@', '\t', '\r'])
}

/// The text as a field of a CSV file.
pub fn guarded(text: &str) -> Cow<'_, str> {
    if is_risky(text) { format!("'{text}").into() } else { text.into() }
}

/// The text that [`guarded`] was given.
pub fn unguarded(field: &str) -> &str {
    field.strip_prefix('\'').filter(|rest| is_risky(rest)).unwrap_or(field)
}

#[cfg(test)]
mod tests {
    use super::{format, guarded, unguarded};
    use alloc::borrow::ToOwned;

    #[test]
    fn only_what_could_be_a_formula_is_guarded_and_all_of_it_reads_back() {
        let risky = ["=1+1", "+86 hotline", "-x", "@SUM(A1)", "\tx", "'=1", "''=1"].map(|text| (text, format!("'{text}")));
        let safe = ["", "售后", "a=b", "'t Hoekje", "'"].map(|text| (text, text.to_owned()));
        for (text, field) in risky.into_iter().chain(safe) {
            assert_eq!((&*guarded(text), unguarded(&field)), (&*field, text));
        }
    }
}
