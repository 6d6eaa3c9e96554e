//! The check of a form's file finds planted mistakes, each at its line.

use super::{RETURN, TRIAGE, form};
use tidegate_answers::form::Form;

const SMALL: &str = "title = 'T'
[[question]]
id = 'kind'
type = 'choice'
ask = 'Which?'
choices = [{ id = 'a', label = 'One' }, { id = 'b', label = 'Other' }]
[[question]]
id = 'size'
type = 'number'
ask = 'How large?'
when = [{ field = 'kind', is = 'b' }]
[[rule]]
when = [{ field = 'kind', is = 'a' }]
[[rule]]
when = [{ field = 'size', at_most = 5 }]
[[rule]]
when = [{ field = 'size', above = 5 }]
";

fn findings(bytes: &[u8]) -> String {
    let found = Form::read("form", bytes).map_or_else(|found| found, |form| form.findings(None));
    found.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

#[test]
fn planted_mistakes_are_found() {
    assert_eq!([SMALL, TRIAGE, RETURN].map(|text| findings(text.as_bytes())), ["", "", ""]);
    assert_eq!((form(SMALL).coverage().paths, form(TRIAGE).coverage().is_complete), (3, true));
    for (from, to, expected) in [
        ("above = 5", "at_least = 6", "no rule applies to kind = b, size = 5.5"),
        ("'How large?'", "'How large?'\noptional = true", "no rule applies to kind = b, size = not given"),
        ("'How large?'", "'How large?'\nmax = 5", "rule[2]: never applies"),
        ("is = 'b'", "is = 'b', is_not = 'b'", "question[1]: is never asked"),
        ("is = 'b'", "is = 'c'", "line 11: question[1].when[0]: there is no answer \"c\""),
        ("is = 'b'", "above = 1", "\"kind\" is not a number"),
        ("field = 'kind', is = 'b'", "field = 'size', above = 1", "no earlier question \"size\""),
        ("'size', above", "'tool.size', above", "a form with a tool"),
        ("above = 5", "above = nan", "finite"),
        ("How large?", "How large is {knd}?", "line 10: question[1].ask.en"),
        ("id = 'size'", "id = 'kind'", "line 8: question[1].id: \"kind\" is used twice"),
        ("'Other'", "'ONE'", "also names an earlier choice"),
        ("ask = 'Which?'", "aks = 'Which?'", "line 5: unknown field `aks`"),
        ("'T'", "{ cn = 'T' }", "en and zh"),
        ("'T'", "'T'\ntime_zone = 'Mars'", "line 2: time_zone"),
        ("'T'", "'T'\ntriggers = ['*']", "line 2: triggers"),
    ] {
        let found = findings(SMALL.replacen(from, to, 1).as_bytes());
        assert!(found.contains(expected), "{to}: {found}");
    }
}

#[test]
fn sixteen_million_paths_are_not_all_walked_and_need_a_last_rule() {
    let part = |at: u32| {
        format!("[[question]]\nid = 'q{at}'\ntype = 'yes_no'\nask = 'Q'\n[[rule]]\nwhen = [{{ field = 'q{at}', is = true }}]")
    };
    let text = format!("title = 'T'\n{}", (0..24).map(part).collect::<Vec<_>>().join("\n"));
    assert!(findings(text.as_bytes()).contains("too many paths"));
    assert!(!form(&format!("{text}\n[[rule]]")).coverage().is_complete);
    assert!(findings(format!("{text}\n{}", part(24)).as_bytes()).contains("1 to 24 questions, found 25"));
}

#[test]
fn files_read_alike_however_they_were_saved() {
    let windows = format!("\u{feff}{}", RETURN.replace('\n', "\r\n"));
    let wide: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [windows.into_bytes(), wide.clone(), encoding_rs::GB18030.encode(RETURN).0.into_owned()] {
        assert_eq!(Form::read("form", &bytes).expect("readable").to_json(), form(RETURN).to_json());
    }
    assert!(findings(&wide[2..]).contains("save it as UTF-8"));
    assert!(findings("#".repeat(65_537).as_bytes()).contains("64 KiB"));
}
