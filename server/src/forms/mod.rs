//! The examples of guided forms that the console offers, and their preview.

pub(crate) mod preview;

/// Each example's name and file.
pub(crate) const TEMPLATES: [(&str, &str); 2] =
    [("triage", include_str!("../../assets/forms/triage.toml")), ("return", include_str!("../../assets/forms/return.toml"))];
