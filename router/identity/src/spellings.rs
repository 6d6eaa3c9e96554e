//! How people write a number or an address.
//!
//! Releases up to 0.3 derived a customer id from the text as it was written, and did not store that text. Trying the usual spellings
//! is the only way from an identity to those ids.

use phonenumber::Mode;

/// For a number in E.164.
pub(crate) fn of_number(e164: &str) -> Vec<String> {
    let mut all = vec![e164.to_owned()];
    let Ok(number) = phonenumber::parse(None, e164) else { return all };
    let international = number.format().mode(Mode::International).to_string();
    let groups: Vec<&str> = international.split([' ', '-']).collect();
    let [country, area, rest @ ..] = &groups[..] else { return all };
    for separator in [" ", "-", "."] {
        let local = rest.join(separator);
        all.extend([
            groups.join(separator),
            format!("{country}{separator}{area}{}", rest.concat()),
            format!("{country} {area}{separator}{local}"),
            format!("{country} {area} {}", rest.concat()),
            format!("{country} ({area}) {local}"),
            format!("{country} (0){area} {local}"),
        ]);
    }
    all.push(number.format().mode(Mode::Rfc3966).to_string());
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
