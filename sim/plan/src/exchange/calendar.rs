//! Duties as an iCalendar (RFC 5545): one event a duty, its breaks in the description.
//!
//! Written by hand: six properties, escapes (3.3.11) and folding (3.1) are all there is to it. Moments are universal time, so no calendar needs
//! to know a zone. The same roster gives the same bytes: an event's stamp is the scenario's beginning, and its identifier is made of the
//! person and the duty, so that a second import replaces the first.

use super::{NoMoment, begins};
use crate::roster::rules::Rules;
use crate::roster::{Away, Duty, Person, Roster};
use crate::solve::Options;
use tidegate_sim::scenario::{Moment, Scenario, ShrinkageCode};

/// Longest line in octets, without its end.
const LINE_BYTES_MAX: usize = 75;

/// The calendar of everybody, or of one person.
///
/// # Errors
/// [`NoMoment`].
pub fn calendar(scenario: &Scenario, roster: &Roster, only: Option<&str>) -> Result<String, NoMoment> {
    let begins = begins(scenario)?;
    let rules = Rules::new(scenario, &Options::default());
    let mut text = String::new();
    for line in ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Tidegate//Roster//EN", "CALSCALE:GREGORIAN"] {
        fold(&mut text, line);
    }
    for person in roster.people.iter().filter(|person| only.is_none_or(|name| name == person.name)) {
        let mut duties = person.duties.clone();
        // The last night of a roster that repeats is shown to its end, as well as at the start.
        if let [head, .., last] = &mut duties[..]
            && rules.stints(&person.duties).len() < person.duties.len()
        {
            let later = |seconds: u64| seconds + rules.length * 60;
            let cut = Away { from_s: last.until_s, until_s: later(head.from_s), code: ShrinkageCode::Break };
            last.away.extend(Some(cut).filter(|cut| cut.from_s < cut.until_s));
            last.away.extend(head.away.iter().map(|away| Away {
                from_s: later(away.from_s),
                until_s: later(away.until_s),
                ..*away
            }));
            last.until_s = later(head.until_s);
        }
        duties.iter().for_each(|duty| event(&mut text, scenario, begins, person, duty));
    }
    fold(&mut text, "END:VCALENDAR");
    Ok(text)
}

fn event(text: &mut String, scenario: &Scenario, begins: Moment, person: &Person, duty: &Duty) {
    let at = |seconds: u64| begins.later(seconds as i64).unwrap_or(begins);
    let group = &scenario.group[person.group].name;
    let identity = format!("{}\n{}\n{}", scenario.name, person.name, at(duty.from_s).unix_s());
    let breaks = duty.away.iter().map(|away| {
        let what = if away.code == ShrinkageCode::Break { "Break" } else { super::roster::activity(away.code) };
        format!("{what} {}-{}", at(away.from_s).clock(), at(away.until_s).clock())
    });
    let description = breaks.collect::<Vec<_>>().join("\n");
    let mut line = |name: &str, value: &str| fold(text, &format!("{name}:{value}"));
    line("BEGIN", "VEVENT");
    line("UID", &format!("{}@tidegate", &blake3::hash(identity.as_bytes()).to_hex()[..32]));
    line("DTSTAMP", &begins.universal());
    line("DTSTART", &at(duty.from_s).universal());
    line("DTEND", &at(duty.until_s).universal());
    line("SUMMARY", &escaped(&format!("{}: {group}", person.name)));
    if !description.is_empty() {
        line("DESCRIPTION", &escaped(&description));
    }
    line("END", "VEVENT");
}

/// Text as a value: backslash, semicolon, comma and line ends are escaped.
pub(crate) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | ';' | ',' => out.extend(['\\', c]),
            '\n' => out.push_str("\\n"),
            c if c.is_control() => {}
            c => out.push(c),
        }
    }
    out
}

/// Adds a line, folded into parts of at most 75 octets that cut no character.
pub(crate) fn fold(text: &mut String, line: &str) {
    let mut length = 0;
    for c in line.chars() {
        if length + c.len_utf8() > LINE_BYTES_MAX {
            text.push_str("\r\n ");
            length = 1;
        }
        text.push(c);
        length += c.len_utf8();
    }
    text.push_str("\r\n");
}

/// Adds a property to an iCalendar text, with its value escaped and its line folded.
pub fn calendar_line(text: &mut String, name: &str, value: &str) {
    fold(text, &format!("{name}:{}", escaped(value)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_escaped() {
        assert_eq!(escaped("a;b,c\\d\ne\r\u{7}"), "a\\;b\\,c\\\\d\\ne");
    }

    #[test]
    fn long_lines_are_folded_between_characters() {
        for line in ["x".repeat(75), "x".repeat(76), "值班".repeat(60), "x".repeat(750)] {
            let mut text = String::new();
            fold(&mut text, &line);
            assert!(text.split("\r\n").all(|part| part.len() <= 75), "{text}");
            assert_eq!(text.replace("\r\n ", "").trim_end_matches("\r\n"), line);
        }
        let mut exact = String::new();
        fold(&mut exact, &"x".repeat(75));
        assert_eq!(exact.matches("\r\n").count(), 1);
    }
}
