//! Intents on questions that nobody at this house wrote: banking77 and CLINC150, a fifth of them unseen, out-of-scope ones among them.
//!
//! The sets are read from `TIDEGATE_DATA`: slices on every commit, and the whole sets in the long tier. A FAQ is made of the known texts,
//! one entry an intent, so that what is measured is what answers customers. Run with `--nocapture` for the figures.

use crate::texts::{OUT_OF_SCOPE, Texts, banking77_slice, clinc150_slice, unseen};
use std::collections::BTreeMap;
use tidegate_answers::answer::Answers;
use tidegate_answers::classify::Confusion;
use tidegate_answers::faq::{Entry, Faq};

struct Figures {
    answered: f64,
    right: f64,
    wrong: f64,
    strangers_answered: f64,
}

/// Learns the known texts, asks the unseen ones. `elsewhere` is given to the machine, `strangers` are asked.
fn measured(name: &str, texts: &Texts, elsewhere: Vec<String>, strangers: &[&str]) -> Figures {
    let mut known: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (intent, text) in texts.iter().filter(|(_, text)| !unseen(text)) {
        known.entry(intent).or_default().push(text.clone());
    }
    let entries = known.into_iter().enumerate().map(|(line, (intent, questions))| Entry {
        id: intent.to_owned(),
        questions,
        answer: format!("the answer to {intent}"),
        line: line + 1,
        ..Entry::default()
    });
    let (faq, _) = Faq::new(entries.collect()).expect("a FAQ");
    let answers = Answers::new(faq.with_elsewhere(elsewhere));
    let mut confusion = Confusion::default();
    for (intent, text) in texts.iter().filter(|(_, text)| unseen(text)) {
        confusion.note(intent, answers.ask(text).answer().map(|entry| entry.id.as_str()));
    }
    let totals = confusion.totals();
    let share = |part: u64, of: u64| part as f64 / of as f64;
    let answered_strangers = strangers.iter().filter(|text| answers.ask(text).answer().is_some()).count() as u64;
    let figures = Figures {
        answered: share(totals.answered, totals.texts),
        right: share(totals.right, totals.answered),
        wrong: share(totals.answered - totals.right, totals.texts),
        strangers_answered: share(answered_strangers, strangers.len() as u64),
    };
    println!(
        "{name}: {} unseen questions, {:.1} % answered, {:.1} % of them right, {:.1} % of all wrong; {} out of scope, {:.1} % answered",
        totals.texts,
        100.0 * figures.answered,
        100.0 * figures.right,
        100.0 * figures.wrong,
        strangers.len(),
        100.0 * figures.strangers_answered
    );
    for (intent, taken_for, count) in confusion.worst(5) {
        println!("  {count} of {intent} taken for {taken_for}");
    }
    figures
}

fn kept(figures: &Figures) {
    assert!(figures.answered >= 0.75, "only {:.3} answered", figures.answered);
    assert!(figures.right >= 0.93, "only {:.3} of the answers right", figures.right);
    assert!(figures.wrong <= 0.05, "{:.3} of all questions got a wrong answer", figures.wrong);
    assert!(figures.strangers_answered <= 0.10, "{:.3} of out-of-scope questions answered", figures.strangers_answered);
}

/// CLINC150's domain is everything, small talk too; so its machine is told what lies outside by known out-of-scope questions of the set.
fn both(banking: &Texts, clinc: &Texts) {
    let strange: Vec<&str> = clinc.iter().filter(|(intent, _)| intent == OUT_OF_SCOPE).map(|(_, text)| text.as_str()).collect();
    let clinc: Texts = clinc.iter().filter(|(intent, _)| intent != OUT_OF_SCOPE).cloned().collect();
    let (asked, told): (Vec<&str>, Vec<&str>) = strange.iter().partition(|text| !unseen(text));
    kept(&measured("banking77", banking, Vec::new(), &strange));
    kept(&measured("CLINC150", &clinc, told.into_iter().map(str::to_owned).collect(), &asked));
}

#[test]
fn slices_are_answered_or_left_alone() {
    let (Some(banking), Some(clinc)) = (banking77_slice(), clinc150_slice()) else { return };
    both(&banking, &clinc);
}

/// Invented questions, many for each intent, so that learning from a large FAQ is tested without the outside data.
#[test]
fn invented_questions_are_answered_or_left_alone() {
    let openings = ["how do I", "can I", "please help me", "I would like to", "is there a way to", "tell me how to"];
    let mut texts = Texts::new();
    for (action, synonym) in [("cancel", "stop"), ("change", "edit"), ("renew", "extend")] {
        for thing in ["subscription", "reservation", "insurance", "parking permit"] {
            for (opening, verb) in openings.iter().flat_map(|opening| [(opening, action), (opening, synonym)]) {
                let asked = ["", " today", " online"].map(|ending| format!("{opening} {verb} my {thing}{ending}"));
                texts.extend(asked.map(|text| (format!("{action}_{}", thing.replace(' ', "_")), text)));
            }
        }
    }
    let strangers = ["who painted this ceiling", "play some jazz", "the soup is too salty", "when does the ferry leave"];
    kept(&measured("invented", &texts, Vec::new(), &strangers));
}

mod nightly {
    use super::both;
    use crate::texts::{banking77, clinc150};

    #[test]
    #[ignore = "long tier"]
    fn whole_sets_are_answered_or_left_alone() {
        let (Some(banking), Some(clinc)) = (banking77(), clinc150()) else { return };
        both(&banking, &clinc);
    }
}
