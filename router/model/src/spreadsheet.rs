//! Keeps a name in a CSV file from running as a formula when a spreadsheet opens the file.
//!
//! Writers put an apostrophe before such a name, and readers take it off again.
//!
//! Keeps people's own text in a CSV file as it is: a postcode, an order number or a phone number is no number to a spreadsheet.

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

/// A spreadsheet drops a leading zero, shows twelve digits with an exponent, and reads `1E5` as 100,000.
fn is_changed_as_number(text: &str) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let text = text.trim_start_matches('\'');
    match text.split_once(['e', 'E']) {
        Some((digits, exponent)) => is_digits(&digits.replacen('.', "", 1)) && is_digits(exponent.trim_start_matches(['+', '-'])),
        None => is_digits(text) && (text.len() >= 12 || text.len() > 1 && text.starts_with('0')),
    }
}

/// As [`guarded`], and also where the text would become another number.
pub fn guarded_text(text: &str) -> Cow<'_, str> {
    if is_changed_as_number(text) { format!("'{text}").into() } else { guarded(text) }
}

/// The text that [`guarded_text`] was given.
pub fn unguarded_text(field: &str) -> &str {
    field.strip_prefix('\'').filter(|rest| is_changed_as_number(rest)).unwrap_or_else(|| unguarded(field))
}

#[cfg(test)]
mod tests {
    use super::{format, guarded, guarded_text, unguarded, unguarded_text};
    use alloc::borrow::ToOwned;

    #[test]
    fn only_what_could_be_a_formula_is_guarded_and_all_of_it_reads_back() {
        let risky = ["=1+1", "+86 hotline", "-x", "@SUM(A1)", "\tx", "'=1", "''=1"].map(|text| (text, format!("'{text}")));
        let safe = ["", "售后", "a=b", "'t Hoekje", "'"].map(|text| (text, text.to_owned()));
        for (text, field) in risky.into_iter().chain(safe) {
            assert_eq!((&*guarded(text), unguarded(&field)), (&*field, text));
        }
    }

    #[test]
    fn what_a_spreadsheet_would_change_stays_text_and_reads_back() {
        for text in ["02138", "0042", "1E5", "2.5e-3", "123456789012345678", "'007", "=1"] {
            assert_eq!(guarded_text(text), format!("'{text}"));
            assert_eq!(unguarded_text(&format!("'{text}")), text);
        }
        for text in ["0", "42", "0.5", "13800138000", "E5", "'t Hoekje", "'42", ""] {
            assert_eq!((&*guarded_text(text), unguarded_text(text)), (text, text));
        }
    }
}
