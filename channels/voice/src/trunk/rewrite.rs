//! Converts numbers between a carrier's formats and the line's.

use crate::config::{fit, is_number};
use crate::settings::{Rule, Rules};
use phonenumber::Mode;
use phonenumber::metadata::DATABASE;

impl Rules {
    /// The first rule that matches, with the digits after its prefix.
    fn find<'a>(&self, number: &'a str) -> Option<(&Rule, &'a str)> {
        let digits = is_number(number).then(|| number.trim_start_matches('+').len())?;
        let mut rules = self.0.iter().filter(|rule| rule.length.is_none_or(|length| usize::from(length) == digits));
        rules.find_map(|rule| Some((rule, number.strip_prefix(&rule.prefix).filter(|rest| !rest.starts_with('+'))?)))
    }

    pub(crate) fn apply(&self, number: &str) -> String {
        let rewritten = self.find(number).map(|(rule, rest)| format!("{}{rest}", rule.replace));
        rewritten.filter(|rewritten| is_number(rewritten)).unwrap_or_else(|| number.to_owned())
    }

    /// A number as it is dialled. None if it would leave its country, and so evade the allow-list: with `+44` replaced by `0`,
    /// `+44 0 53…` would reach Cuba.
    pub(crate) fn to_dial(&self, number: &str) -> Option<String> {
        let rewritten = self.apply(number);
        let drops_country = |rule: &Rule| rule.prefix.len() > 1 && rule.prefix.starts_with('+') && !rule.replace.starts_with('+');
        let Some((rule, rest)) = self.find(number).filter(|(rule, _)| drops_country(rule)) else { return Some(rewritten) };
        let parsed = phonenumber::parse(None, number).ok()?;
        let code = parsed.code().value();
        let is_valid = parsed.is_valid() && parsed.format().mode(Mode::E164).to_string() == number;
        let has_access_code = rule.prefix == format!("+{code}") && rest.starts_with('0');
        let country = DATABASE.region(&code).and_then(|regions| regions.first()?.parse().ok());
        let is_abroad = phonenumber::parse(country, &rewritten).is_ok_and(|dialled| dialled.code().value() != code);
        (is_valid || !(has_access_code || is_abroad)).then_some(rewritten)
    }

    /// The patterns of the numbers that these rules turn into one that fits `pattern`.
    pub(crate) fn sources(&self, pattern: &str) -> impl Iterator<Item = String> {
        self.0.iter().filter_map(move |rule| {
            let rest = pattern.trim_start_matches('+').strip_prefix(rule.replace.trim_start_matches('+'));
            let source = format!("{}{}", rule.prefix, rest.or_else(|| fit(pattern, &rule.replace).map(|_| "*"))?);
            (pattern.ends_with('*') || fit(pattern, &self.apply(&source)).is_some()).then_some(source)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(prefix: &str, replace: &str) -> Rules {
        Rules(vec![Rule { prefix: prefix.into(), replace: replace.into(), length: None }])
    }

    #[test]
    fn a_national_format_does_not_lead_abroad() {
        for (prefix, replace, number, dialled) in [
            ("+44", "0", "+442079460000", Some("02079460000")),
            ("+44", "0", "+4405371234567", None),
            ("+44", "90", "+4405371234567", None),
            ("+1", "", "+10115371234567", None),
            ("+1", "", "+15550142", Some("5550142")),
            ("+7", "8", "+7105371234567", None),
            ("+39", "", "+390212345678", Some("0212345678")),
            ("+", "00", "+5371234567", Some("005371234567")),
        ] {
            assert_eq!(rules(prefix, replace).to_dial(number).as_deref(), dialled, "{number}");
        }
    }

    #[test]
    fn rules_leave_names_and_international_numbers_alone() {
        assert_eq!(
            ["5550142", "+4420", "alice", ""].map(|number| rules("", "+1").apply(number)),
            ["+15550142", "+4420", "alice", ""]
        );
        let sources = |pattern| rules("0", "+44").sources(pattern).collect::<String>();
        assert_eq!(["+4420", "4420*", "+4*", "+3320"].map(sources), ["020", "020*", "0*", ""]);
    }
}
