//! Near misses get no answer: questions worded like one entry that ask about something else (`data/near.txt`).

use crate::texts::own;
use tidegate_answers::answer::{Answers, QUESTIONS_LEARNT_MIN};
use tidegate_answers::faq::{Entry, Faq, Format};

fn example(name: &str) -> Answers {
    let path = format!("{}/../../examples/faq/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    Answers::new(Faq::read(&std::fs::read(path).expect("the example"), Format::Toml).expect("a FAQ").0)
}

/// How many questions of a file were asked, and how many got another entry's answer.
fn wrongly_answered(file: &str) -> (usize, usize) {
    let lines = std::fs::read_to_string(own(file)).expect("the questions");
    let (mut answers, mut asked, mut wrong) = (None, 0, 0);
    for line in lines.lines().filter(|line| !line.starts_with('#')) {
        let Some((id, text)) = line.split_once('|') else {
            answers = Some(example(&line[1..]));
            continue;
        };
        asked += 1;
        if let Some(entry) = answers.as_ref().expect("a FAQ comes first").ask(text).answer().filter(|entry| entry.id != id) {
            println!("  {text}: {}", entry.id);
            wrong += 1;
        }
    }
    println!("{file}: {wrong} of {asked} answered wrongly");
    (asked, wrong)
}

#[test]
fn few_near_misses_are_answered() {
    for (file, percent_max) in [("near.txt", 10), ("near-unseen.txt", 20)] {
        let (asked, wrong) = wrongly_answered(file);
        assert!(asked > 60 && wrong * 100 <= asked * percent_max, "{file}: {wrong} of {asked}");
    }
}

#[test]
fn the_same_wording_about_another_subject_gets_no_answer() {
    for (faq, same, other) in [
        ("shop.en", "how long does my refund take?", "how long does shipping take?"),
        ("shop.en", "how can I cancel my order?", "how can I cancel my membership?"),
        ("city.en", "hi, how do I get a passport please", "hi, how do I get a visa please"),
        ("shop.en", "hello, how do I become a member?", "hello, how do I become a supplier?"),
        ("shop.zh", "退款多久能到账", "积分多久能到账"),
        ("city.zh", "结婚登记需要带什么", "离婚登记需要带什么"),
    ] {
        let answers = example(faq);
        assert!(answers.ask(same).answer().is_some(), "{same}");
        let reply = answers.ask(other);
        assert!(reply.answer().is_none() && reply.confidence() < answers.threshold(), "{other}: {reply:?}");
    }
}

#[test]
fn a_trained_model_abstains_too() {
    let entry = |line: usize, frames: [&str; 3], subject: &str| {
        let asked = frames.iter().flat_map(|frame| ["", "hello, ", "hi, ", "sorry, "].map(|opening| format!("{opening}{frame}")));
        let questions: Vec<String> = asked.map(|text| text.replace('_', subject)).collect();
        assert!(questions.len() >= QUESTIONS_LEARNT_MIN);
        Entry { id: subject.into(), questions, answer: subject.into(), line, ..Entry::default() }
    };
    let entries = vec![
        entry(1, ["how long does a _ take", "how long will my _ take", "how long until I get my _"], "refund"),
        entry(2, ["I forgot my _", "please reset my _", "I need a new _"], "password"),
        entry(3, ["where is the _", "send me an _", "can you correct this _"], "invoice"),
    ];
    let answers = Answers::new(Faq::new(entries).expect("a FAQ").0);
    assert!(answers.held_out().is_some(), "a model was trained");
    assert_eq!(answers.ask("how long will a refund take").answer().map(|entry| entry.id.as_str()), Some("refund"));
    assert_eq!(answers.ask("hello, how long does a repair take").answer(), None);
}
