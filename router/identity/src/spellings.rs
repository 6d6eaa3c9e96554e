//! How people write a number or an address.
//!
//! Releases up to 0.3 derived a customer id from the text as it was written, and did not store that text. Trying the usual spellings
//! is the only way from an identity to those ids.

use phonenumber::Mode;

/// The fewest digits that are written as a group.
const GROUP_MIN: usize = 2;

/// For a number in E.164.
pub(crate) fn of_number(e164: &str) -> Vec<String> {
    let mut all = vec![e164.to_owned()];
    let Ok(number) = phonenumber::parse(None, e164) else { return all };
    let official = number.format().mode(Mode::International).to_string();
    let official: Vec<&str> = official.split([' ', '-']).collect();
    let [country, area, rest @ ..] = &official[..] else { return all };
    let Some(national) = e164.strip_prefix(country) else { return all };
    let has_trunk_zero = number.format().mode(Mode::National).to_string().starts_with('0');
    let mut groupings = groupings(national, 3);
    groupings.push(official[1..].to_vec());
    for separator in [" ", "-", "."] {
        for groups in groupings.iter().map(|groups| groups.join(separator)) {
            all.extend([format!("{country}{separator}{groups}"), format!("{country} {groups}")]);
        }
        let local = rest.join(separator);
        all.push(format!("{country} ({area}) {local}"));
        all.extend(has_trunk_zero.then(|| format!("{country} (0){area} {local}")));
    }
    let dialled: Vec<_> = all.iter().map(|text| text.replacen('+', "00", 1)).collect();
    all.extend(dialled);
    all.push(number.format().mode(Mode::Rfc3966).to_string());
    all
}

/// Each way to write digits in at most so many groups.
fn groupings(digits: &str, most: usize) -> Vec<Vec<&str>> {
    let mut all = vec![vec![digits]];
    for at in (GROUP_MIN..=digits.len().saturating_sub(GROUP_MIN)).filter(|_| most > 1) {
        let (first, rest) = digits.split_at(at);
        all.extend(groupings(rest, most - 1).into_iter().map(|groups| [vec![first], groups].concat()));
    }
    all
}

/// For an address in lower case.
pub(crate) fn of_address(address: &str) -> Vec<String> {
    let Some((user, domain)) = address.split_once('@') else { return Vec::new() };
    cases(user).iter().flat_map(|user| cases(domain).map(|domain| format!("{user}@{domain}"))).collect()
}

fn cases(lower: &str) -> [String; 4] {
    let words = lower.split_inclusive(['.', '_', '-']).map(capitalised).collect();
    [lower.to_owned(), capitalised(lower), words, lower.to_uppercase()]
}

fn capitalised(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}
