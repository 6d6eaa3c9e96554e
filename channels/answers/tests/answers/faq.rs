//! FAQs as people write them: what is used, what is found wrong and where, and what the example FAQs answer.
//!
//! Bad input costs itself alone and is named by line: duplicates, contradictions, blank rows, wrong bytes, other encodings, a hundred thousand
//! entries and one more. The examples are asked what they were not written with (`data/asked.txt`).

use crate::texts::own;
use tidegate_answers::answer::Answers;
use tidegate_answers::faq::{ANSWER_BYTES_MAX, ENTRIES_MAX, Entry, Faq, FaqError, Finding, Format, SYNONYMS_MAX};

fn read(text: &str, format: Format) -> (Vec<String>, Vec<String>) {
    let (faq, findings) = Faq::read(text.as_bytes(), format).expect(text);
    let entries = faq.entries().iter().map(|entry| format!("{}:{}", entry.id, entry.questions.join("|")));
    (entries.collect(), findings.iter().map(ToString::to_string).collect())
}

#[test]
fn duplicates_and_contradictions_are_named_with_both_lines() {
    let csv = "question,answer\nRefund?,soon\nrefund ?,soon\nＲefund?,never\nShip?,today\n";
    let (entries, findings) = read(csv, Format::Csv);
    assert_eq!(entries, ["line-5:Ship?"]);
    assert_eq!(findings.len(), 2, "{findings:?}");
    assert!(findings[0].contains("line 3") && findings[0].contains("line 2"), "{}", findings[0]);
    assert!(findings[1].contains("lines 2 and 4") && findings[1].contains("neither"), "{}", findings[1]);
    let toml =
        "[[entry]]\nquestions = [\"a\", \"b\", \"A\"]\nanswer = \"1\"\n\n[[entry]]\nquestions = [\"b\", \"c\"]\nanswer = \"2\"\n";
    let (entries, findings) = read(toml, Format::Toml);
    assert_eq!(entries, ["line-1:a", "line-5:c"]);
    assert!(findings.len() == 1 && findings[0].contains("lines 1 and 5"), "{findings:?}");
}

#[test]
fn rows_that_say_nothing_cost_themselves() {
    let csv =
        "编号;问题;答案;相似问题\nr;怎么退款;点退款;退钱|我要退款\nr;钱退我;;\n;;;\n;没有答案;;\n;？？;有答案;\nr;另一个;别的;\n";
    let (entries, findings) = read(csv, Format::Csv);
    assert_eq!(entries, ["r:怎么退款|退钱|我要退款|钱退我", "r-line-7:另一个"]);
    assert!(findings[0].contains("line 5: no answer") && findings[1].contains("line 6: no question"), "{findings:?}");
    assert!(findings[2].contains("\"r\" is already used on line 2"), "{findings:?}");
    for (bytes, found) in [(ANSWER_BYTES_MAX, 0), (ANSWER_BYTES_MAX + 1, 1), (ANSWER_BYTES_MAX * 10, 1)] {
        let long = format!("question,answer\na,b\nlong,{}\n", "x".repeat(bytes));
        assert_eq!(read(&long, Format::Csv).1.len(), found, "{bytes}");
    }
}

#[test]
fn encodings_are_told_or_refused_with_a_line() {
    let (chinese, _, _) = encoding_rs::GB18030.encode("问题,答案\n怎么退款,三天\n");
    let (faq, _) = Faq::read(&chinese, Format::Csv).expect("GB18030");
    assert_eq!(faq.entries()[0].answer, "三天");
    let (chinese, _, _) = encoding_rs::GB18030.encode("[[entry]]\nquestions = [\"怎么退款\"]\nanswer = \"三天\"\n");
    assert_eq!(Faq::read(&chinese, Format::Toml).expect("GB18030").0.entries()[0].answer, "三天");
    let marked = [b"\xef\xbb\xbf".as_slice(), b"question,answer\na,b\n"].concat();
    assert!(Faq::read(&marked, Format::Csv).is_ok());
    assert_eq!(Faq::read(b"\xff\xfea\0", Format::Csv), Err(FaqError::Utf16));
    assert_eq!(Faq::read(b"a = 1\nb = \"\xff\xff\"\n", Format::Toml), Err(FaqError::Encoding { line: 2 }));
    // Nor does one wrong line make Chinese out of other Chinese.
    let mixed = ["question,answer\n怎么退款,三天\n".as_bytes(), b"c,\xc8\xfd\xcc\xec\n", "多久发货,今天\n".as_bytes()].concat();
    let (faq, findings) = Faq::read(&mixed, Format::Csv).expect("the rest");
    assert_eq!(faq.entries().iter().map(|entry| entry.answer.as_str()).collect::<Vec<_>>(), ["三天", "今天"]);
    assert_eq!(findings, [Finding::Encoding { line: 3, encoding: "UTF-8" }]);
    let mixed = ["# 退款\n# 发货\n".as_bytes(), b"a = \"\xc8\xfd\"\n"].concat();
    assert_eq!(Faq::read(&mixed, Format::Toml), Err(FaqError::Encoding { line: 3 }));
    // A wrong byte far behind the beginning costs its row.
    let mut late = format!("question,answer\n{}", "a,b\n".repeat(20_000)).into_bytes();
    late.extend(b"c,\xff\xff\n");
    let (_, findings) = Faq::read(&late, Format::Csv).expect("the rest");
    assert!(findings.contains(&Finding::Encoding { line: 20_002, encoding: "UTF-8" }));
}

#[test]
fn every_entry_has_a_name_of_its_own() {
    let row = |n: u32| format!("{{ questions = [\"q{n}\"], answer = \"a\" }}");
    let (entries, findings) = read(&format!("entry = [{}, {}, {}]", row(1), row(2), row(3)), Format::Toml);
    assert_eq!(entries, ["line-1:q1", "line-1-line-1:q2", "line-1-line-1-2:q3"]);
    assert!(findings[1].ends_with("this entry is renamed \"line-1-line-1-2\""), "{findings:?}");
    let (entries, _) = read("id,question,answer\nr,a,1\nr-line-4,b,2\nr,c,3\n", Format::Csv);
    assert_eq!(entries, ["r:a", "r-line-4:b", "r-line-4-2:c"]);
    assert_eq!(read("question,answer\ra,1\rb,2\rc,3\r", Format::Csv).0, ["line-2:a", "line-3:b", "line-4:c"]);
}

#[test]
fn synonyms_that_cannot_be_used_are_named() {
    let entry = "[[entry]]\nquestions = [\"a\"]\nanswer = \"1\"\n";
    let (_, findings) = read(&format!("synonyms = [[\"\", \"refund\"], [\"parcel\"], [\"a\", \"b\"]]\n{entry}"), Format::Toml);
    assert!(findings.len() == 2 && findings[0].contains("empty") && findings[1].contains("1 word"), "{findings:?}");
    for (words, usable) in [(SYNONYMS_MAX, true), (SYNONYMS_MAX + 1, false), (SYNONYMS_MAX * 10, false)] {
        let text = format!("synonyms = [[{}]]\n{entry}", "\"b\",".repeat(words));
        assert_eq!(Faq::read(text.as_bytes(), Format::Toml).is_ok(), usable, "{words}");
    }
}

#[test]
fn a_question_that_is_named_as_another_trade_is_left_alone() {
    let (faq, _) = Faq::read(include_bytes!("../../../../examples/faq/shop.en.toml"), Format::Toml).expect("the example");
    let question = "How long does a refund of my taxes take?";
    assert!(Answers::new(faq.clone()).ask(question).answer().is_some());
    assert_eq!(Answers::new(faq.with_elsewhere(vec![question.to_owned()])).ask(question).answer(), None);
}

#[test]
fn what_is_no_faq_is_refused() {
    let refused = |text: &str, format| Faq::read(text.as_bytes(), format).expect_err(text).to_string();
    assert!(refused("", Format::Toml).contains("no usable entry"));
    assert!(refused("", Format::Csv).contains("no usable entry"));
    assert!(refused("a,b\n1,2\n", Format::Csv).contains("needs the columns"));
    assert!(refused("question,answer\n,\n", Format::Csv).contains("no usable entry"));
    assert!(refused("[[entry]]\nquestion = \"a\"\n", Format::Toml).contains("line 2"));
    assert!(refused("x = [", Format::Toml).contains("line 1"));
    assert_eq!((Format::of("a/FAQ.CSV"), Format::of("a.toml"), Format::of("a")), (Some(Format::Csv), Some(Format::Toml), None));
}

fn many(entries: usize) -> Vec<Entry> {
    let entry = |n: usize| Entry {
        id: n.to_string(),
        questions: vec![format!("part {n} colour {} size {}", n % 97, n % 31)],
        answer: "yes".into(),
        line: n + 1,
        ..Entry::default()
    };
    (0..entries).map(entry).collect()
}

#[test]
fn a_hundred_thousand_entries_are_answered_and_one_more_refused() {
    let (faq, findings) = Faq::new(many(ENTRIES_MAX)).expect("as many as there may be");
    assert_eq!((faq.entries().len(), findings.len()), (ENTRIES_MAX, 0));
    let answers = Answers::new(faq);
    let nearest = answers.suggest("which colour has part 77123", 1);
    assert_eq!(nearest[0].entry.id, "77123");
    for entries in [ENTRIES_MAX + 1, ENTRIES_MAX * 10] {
        let refused = Faq::new(many(entries));
        assert_eq!(refused, Err(FaqError::Large { what: "entries", found: entries, limit: ENTRIES_MAX }));
    }
}

#[test]
fn one_entry_answers_its_question_and_no_other() {
    let (faq, _) = Faq::read("question,answer\nHow long does a refund take?,Three days.\n".as_bytes(), Format::Csv).expect("a FAQ");
    let answers = Answers::new(faq);
    assert!(answers.ask("how long does a refund take").answer().is_some());
    for text in ["", "?", "退款多久", "how long is the river nile", "is it going to rain", "who are you"] {
        assert!(answers.ask(text).answer().is_none(), "{text}");
    }
}

#[test]
fn the_examples_answer_what_they_were_not_written_with() {
    let asked = std::fs::read_to_string(own("asked.txt")).expect("the questions");
    let (mut all, mut answered, mut right, mut strangers, mut tempted) = (0, 0, 0, 0, 0);
    let mut answers = None;
    for line in asked.lines().filter(|line| !line.starts_with('#')) {
        if let Some(name) = line.strip_prefix('@') {
            let path = format!("{}/../../examples/faq/{name}.toml", env!("CARGO_MANIFEST_DIR"));
            let (faq, findings) = Faq::read(&std::fs::read(path).expect("the example"), Format::Toml).expect("a FAQ");
            assert_eq!(findings, [], "{name}");
            answers = Some(Answers::new(faq));
            continue;
        }
        let (id, text) = line.split_once('|').expect("an id and a question");
        let found = answers.as_ref().expect("a FAQ comes first").ask(text).answer().map(|entry| entry.id.clone());
        if id == "-" {
            (strangers, tempted) = (strangers + 1, tempted + u32::from(found.is_some()));
        } else {
            (all, answered) = (all + 1, answered + u32::from(found.is_some()));
            right += u32::from(found.as_deref() == Some(id));
        }
        if let Some(found) = found.filter(|found| found != id) {
            println!("  {text}: {found} for {id}");
        }
    }
    println!(
        "six example FAQs: {all} questions, {answered} answered, {right} of them right; {strangers} without an answer, {tempted} answered"
    );
    assert!(answered * 100 >= all * 60 && right * 100 >= answered * 95, "{answered} of {all}, {right} right");
    assert!(tempted * 100 <= strangers * 10, "{tempted} of {strangers}");
}

#[test]
fn extra_cells_and_unclosed_quotes_are_named_and_the_file_still_opens() {
    for end in ["\n", "\r\n", "\r"] {
        let findings =
            |rows: &str| read(&format!("question,answer,also\na,\"One\ntwo\"\n\n{rows}\n").replace('\n', end), Format::Csv).1;
        let (extra, unclosed) = ("line 5: 4 cells", "line 5: a double quote");
        for (rows, cause) in [
            ("b,Yes, free,", extra),
            ("b,Yes, free, always", extra),
            ("b,\"Yes\nc,No", unclosed),
            ("b,\"Yes\nc,\"No, never\"", unclosed),
        ] {
            assert!(findings(rows).concat().starts_with(cause), "{rows}");
        }
        for rows in ["b,\"Yes, \"\"free\"\"\nalways\" ,c", "b,Yes,,,", "b,A 5\" screen", "b,\"Express\" is free"] {
            assert!(findings(rows).is_empty(), "{rows}");
        }
    }
}
