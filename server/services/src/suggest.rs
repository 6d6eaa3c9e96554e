//! "Did you mean" hints for mistyped names in a configuration.

/// The nearest of the names that serde's message lists after the wrong one.
pub fn did_you_mean(message: &str) -> String {
    let mut quoted = message.split('`').skip(1).step_by(2);
    match quoted.next() {
        Some(wrong) if message.starts_with("unknown ") => nearest(wrong, quoted).map_or_else(String::new, |n| format!("; {n}")),
        _ => String::new(),
    }
}

fn nearest<'a>(wrong: &str, names: impl Iterator<Item = &'a str>) -> Option<String> {
    let within = (wrong.chars().count() / 3).max(2);
    let near = names.map(|name| (strsim::osa_distance(wrong, name), name)).filter(|(d, _)| *d <= within).min();
    near.map(|(_, name)| format!("did you mean \"{name}\"?"))
}

/// The message for an unknown name: the nearest valid one, or all of them.
pub fn unknown(wrong: &str, names: &[&str]) -> String {
    let remedy = nearest(wrong, names.iter().copied()).unwrap_or_else(|| format!("valid names: {}", names.join(", ")));
    format!("unknown name \"{wrong}\"; {remedy}")
}
