//! Who calls and which number they dialled, from an INVITE's headers (RFC 3323, 3325, 3966 and 7315).

use super::message::{self, Address, Message};
use tidegate_model::limits::NAME_BYTES_MAX;

/// What carriers write in place of a number that is withheld or unknown.
const PLACEHOLDERS: [&str; 12] = [
    "anonymous",
    "restricted",
    "unavailable",
    "unknown",
    "private",
    "blocked",
    "withheld",
    "outofarea",
    "nocallerid",
    "privatenumber",
    "unknowncaller",
    "asterisk",
];

/// Whether many callers may come with this number: a placeholder, its spelling on a keypad, or zeros.
fn is_placeholder(number: &str) -> bool {
    let bare: String = number.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect();
    // The first four words and "blocked" in keypad digits. Without a plus, seven digits may be a local number.
    let spelt = ["266696687", "7378742833", "86282452253", "8656696", "2562533"];
    bare.bytes().all(|digit| digit == b'0')
        || bare.ends_with("000000000")
        || PLACEHOLDERS.contains(&&*bare)
        || (number.starts_with('+') || bare.len() > 7) && spelt.contains(&&*bare)
}

/// A number loses its separators. Any other user stays as it is.
fn number(address: &Address<'_>) -> String {
    let user = message::user(address.uri);
    let bare = user.replace([' ', '-', '.', '(', ')'], "");
    if bare.trim_start_matches('+').bytes().all(|byte| byte.is_ascii_digit()) { bare } else { user }
}

/// The caller's number and name. Both are empty for a caller who withholds them.
pub(crate) fn caller(invite: &Message) -> (String, String) {
    let has = |header, wishes: &[&str]| {
        let mut values = invite.lines(header).flat_map(|line| line.split([';', ',']));
        values.any(|value| wishes.contains(&value.replace([' ', '"'], "").to_lowercase().as_str()))
    };
    let from = invite.address("From");
    let is_anonymous = from.as_ref().is_some_and(|from| number(from).eq_ignore_ascii_case("anonymous"));
    if is_anonymous || has("Privacy", &["id", "user"]) || has("Remote-Party-ID", &["privacy=full", "privacy=uri"]) {
        return Default::default();
    }
    // An IMS network asserts two identities, of which one may be an account's name.
    let asserted = invite.list("P-Asserted-Identity").filter_map(Address::parse);
    let asserted = asserted.min_by_key(|address| number(address).parse::<u64>().is_err());
    let is_plain = |number: &String| number.len() <= 32 && number.chars().all(|c| c.is_ascii_alphanumeric() || "+-_.".contains(c));
    let number = asserted.as_ref().or(from.as_ref()).map(number).filter(|number| is_plain(number) && !is_placeholder(number));
    let name = from.into_iter().chain(asserted).map(|address| address.name).find(|name| !name.is_empty());
    let name = name.unwrap_or_default().replace(char::is_control, "");
    (number.unwrap_or_default(), name[..name.floor_char_boundary(NAME_BYTES_MAX)].trim().to_owned())
}

/// The user of the request URI, and that of a header. A carrier at which we are registered sends to our contact, and names the
/// number in P-Called-Party-ID or in To.
pub(crate) fn dialled(invite: &Message) -> [String; 2] {
    let (first, user) = (message::user(invite.uri()), |name| invite.address(name).map(|address| message::user(address.uri)));
    let second = user("P-Called-Party-ID").filter(|called| *called != first).or_else(|| user("To"));
    [first, second.unwrap_or_default()]
}
