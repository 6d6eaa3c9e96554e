//! Keeps secrets out of messages about a configuration. They belong in files, but people write them into settings and URLs.

const MASK: &str = "***";
const SECRET_WORDS: [&str; 9] = ["pass", "pwd", "secret", "token", "key", "auth", "header", "credential", "sig"];

fn names_a_secret(text: &str) -> bool {
    SECRET_WORDS.iter().any(|word| text.to_ascii_lowercase().contains(word))
}

/// A parser's message and its line. A value stays only if it is the plain value of a known, harmless setting.
pub(super) fn fault(message: &str, line: &str, is_known: impl Fn(&str) -> bool) -> (String, String) {
    let is_name = |text: &str| text.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-.[] ".contains(letter));
    let line = line.split('#').next().unwrap_or(line).trim_end();
    let is_harmless = !(names_a_secret(line) || message.starts_with("unknown field") || expects_table(message));
    match line.split_once('=') {
        Some((key, value)) if is_harmless && key.trim().split('.').all(is_known) => {
            let is_plain = !value.contains(['@', '?', '=', '{']) && !value.contains("://");
            (urls(message), if is_plain { line.to_owned() } else { format!("{key}= {MASK}") })
        }
        None if line.starts_with('[') && is_name(line) => (message.to_owned(), line.to_owned()),
        // A pasted key in Base64 may end in equals signs.
        Some((key, value)) if is_name(key) && !value.trim_matches('=').is_empty() => {
            (without_value(message), format!("{key}= {MASK}"))
        }
        _ => (without_value(message), MASK.to_owned()),
    }
}

/// A parser's message about the variable for the setting `key`.
pub(super) fn variable(key: &str, message: &str) -> String {
    if names_a_secret(key) || expects_table(message) { without_value(message) } else { urls(message) }
}

fn expects_table(message: &str) -> bool {
    ["expected struct", "expected a map", "expected a sequence", "expected an array"].iter().any(|words| message.contains(words))
}

/// Serde quotes what it found before ", expected".
fn without_value(message: &str) -> String {
    let quoted =
        message.rfind(", expected").filter(|_| ["invalid type", "invalid value"].iter().any(|start| message.starts_with(start)));
    match quoted.and_then(|end| message[..end].find(['"', '`']).zip(message[..end].rfind(['"', '`']))) {
        Some((open, close)) if open < close => format!("{}{MASK}{}", &message[..=open], &message[close..]),
        _ => urls(message),
    }
}

/// Masks the password and the secret parameters of each URL in a text.
pub(super) fn urls(text: &str) -> String {
    let mask = |word: &str| {
        let Some((scheme, rest)) = word.split_once("://") else { return word.to_owned() };
        let login = rest.rsplit_once('@').and_then(|(login, host)| Some((login.split_once(':')?.0, host)));
        let rest = login.map_or_else(|| rest.to_owned(), |(user, host)| format!("{user}:{MASK}@{host}"));
        let parameter = |part: &str| match part.split_once('=').filter(|(name, _)| names_a_secret(name)) {
            Some((name, value)) => {
                format!("{name}={MASK}{}", &value[value.trim_end_matches(['&', '"', '`', ':', ';', ',', ' ', '\n']).len()..])
            }
            None => part.to_owned(),
        };
        format!("{scheme}://{}", rest.split_inclusive(['?', '&']).map(parameter).collect::<String>())
    };
    text.split_inclusive([' ', '\n']).map(mask).collect()
}
