//! How long an answer, a message's signals and a reviewed message take, on one core.
//!
//! The questions are the unseen fifth of two slices from `TIDEGATE_DATA`, asked of a machine that learnt the rest, and the example FAQs with the
//! questions that they were not written with. Before a speed is printed, the answers are checked to be what a second machine gives.
//! Run with `cargo bench -p tidegate-answers`; quiet machines give smaller figures, and the load average stands beside them.
#![expect(clippy::disallowed_methods, reason = "a bench measures time")]

#[path = "../tests/answers/texts.rs"]
mod texts;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use texts::{OUT_OF_SCOPE, Texts, banking77_slice, clinc150_slice, own, unseen};
use tidegate_answers::answer::Answers;
use tidegate_answers::faq::{ENTRIES_MAX, Entry, Faq, Format};
use tidegate_answers::review::{Figures, Message, Reviewer, Side, Watch};
use tidegate_answers::signals::Signals;
use tidegate_answers::{Document, Meanings, Passage, PassageIndex, Thresholds, Vector};

fn learnt(texts: Texts) -> (Faq, Vec<String>) {
    let (mut known, mut asked) = (BTreeMap::<String, Vec<String>>::new(), Vec::new());
    for (intent, text) in texts.into_iter().filter(|(intent, _)| intent != OUT_OF_SCOPE) {
        if unseen(&text) { asked.push(text) } else { known.entry(intent).or_default().push(text) }
    }
    let entry = |(id, questions): (String, Vec<String>)| Entry { answer: id.clone(), id, questions, line: 1, ..Entry::default() };
    (Faq::new(known.into_iter().map(entry).collect()).expect("a FAQ").0, asked)
}

fn example(name: &str) -> (Faq, Vec<String>) {
    let path = format!("{}/../../examples/faq/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let (faq, _) = Faq::read(&std::fs::read(path).expect("the example"), Format::Toml).expect("a FAQ");
    let asked = std::fs::read_to_string(own("asked.txt")).expect("the questions");
    let lines = asked.lines().skip_while(|line| *line != format!("@{name}")).skip(1).take_while(|line| !line.starts_with('@'));
    let asked = lines.filter_map(|line| Some(line.split_once('|')?.1.to_owned())).collect();
    (faq, asked)
}

/// As many entries as there may be, alike but for their numbers, and questions for some of them.
fn largest() -> (Faq, Vec<String>) {
    let question = |n: usize| format!("part {n} colour {} size {}", n % 97, n % 31);
    let entry =
        |n: usize| Entry { id: n.to_string(), questions: vec![question(n)], answer: "yes".into(), line: n + 1, ..Entry::default() };
    let (faq, _) = Faq::new((0..ENTRIES_MAX).map(entry).collect()).expect("a FAQ");
    (faq, (0..ENTRIES_MAX).step_by(1_000).map(question).collect())
}

/// Nanoseconds of each call, sorted, over several rounds.
fn timed<T>(texts: &[String], mut call: impl FnMut(&str) -> T) -> Vec<u64> {
    let mut took = Vec::with_capacity(texts.len() * ROUNDS);
    for text in (0..ROUNDS).flat_map(|_| texts) {
        let from = Instant::now();
        std::hint::black_box(call(text));
        took.push(from.elapsed().as_nanos() as u64);
    }
    took.sort_unstable();
    took
}

const ROUNDS: usize = 20;

fn show(name: &str, took: &[u64]) {
    let at = |share: f64| took[((took.len() - 1) as f64 * share) as usize] as f64 / 1_000.0;
    println!("{name:<44} p50 {:>7.1} us  p95 {:>7.1}  p99 {:>7.1}  n {}", at(0.5), at(0.95), at(0.99), took.len());
}

fn main() {
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    println!("load average {}", load.split(' ').take(3).collect::<Vec<_>>().join(" "));
    for (name, case) in [
        ("an answer, banking77's slice", banking77_slice().map(learnt)),
        ("an answer, CLINC150's slice", clinc150_slice().map(learnt)),
        ("an answer, the Chinese shop", Some(example("shop.zh"))),
        ("an answer, the English bank", Some(example("bank.en"))),
        ("an answer, 100,000 entries", Some(largest())),
    ] {
        let Some((faq, asked)) = case else { continue };
        let from = Instant::now();
        let answers = Answers::new(faq.clone());
        let took = from.elapsed();
        let again = Answers::new(faq);
        assert!(asked.iter().all(|text| answers.ask(text) == again.ask(text)), "two machines disagree");
        show(name, &timed(&asked, |text| answers.ask(text).answer().is_some()));
        println!("{:<44} learnt in {:.2} s", "", took.as_secs_f64());
    }
    let said = std::fs::read_to_string(own("said.txt")).expect("the messages");
    let said: Vec<String> = said.lines().filter_map(|line| Some(line.split_once('|')?.1.to_owned())).collect();
    show("the signals of a message", &timed(&said, Signals::of));
    reviewed(&said);
    retrieved(&said);
}

/// 10,000 full passages, each a random mix of the messages. So few words make long posting lists, which is the slow case.
fn retrieved(said: &[String]) {
    const PASSAGES: usize = 10_000;
    let mut state = texts::SEED;
    let mut random = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize
    };
    let mut passages = vec![Passage::default(); PASSAGES];
    for (number, passage) in passages.iter_mut().enumerate() {
        passage.heading = format!("item{number:05}x {number}");
        while passage.text.len() < 900 {
            passage.text.extend([said[random() % said.len()].as_str(), " "]);
        }
    }
    let from = Instant::now();
    let index = PassageIndex::new(vec![Arc::new(Document { passages, ..Document::default() })]);
    println!("{:<44} indexed in {:.2} s", "10,000 passages", from.elapsed().as_secs_f64());
    assert_eq!(index.search("item07321x 7321", None, 8)[0].passage().heading, "item07321x 7321");
    let asked: Vec<String> = said.iter().step_by(20).cloned().collect();
    show("retrieval by words", &timed(&asked, |text| index.search(text, None, 8)));
    for dimensions in [384, 1_536] {
        let mut vector = || Vector::new(&(0..dimensions).map(|_| (random() % 201) as f32 - 100.0).collect::<Vec<_>>());
        let known: Arc<[Vector]> = (0..PASSAGES).map(|_| vector()).collect();
        let meanings = Meanings { question: known[42].clone(), known, thresholds: Thresholds::default() };
        assert_eq!(index.search("", Some(&meanings), 8)[0].passage().heading, "item00042x 42");
        show(&format!("retrieval with {dimensions} dimensions"), &timed(&asked, |text| index.search(text, Some(&meanings), 8)));
    }
}

/// Conversations of ten messages under the example rules.
fn reviewed(said: &[String]) {
    let reviewer = Reviewer::read(include_str!("../../../examples/review/rules.toml")).expect("the example");
    let mut figures = Figures::new(&reviewer);
    let from = Instant::now();
    let mut findings = 0;
    for _ in 0..200 {
        for conversation in said.chunks(10) {
            let mut watch = Watch::new(&reviewer);
            for (at, text) in conversation.iter().enumerate() {
                let side = if at % 2 == 0 { Side::Customer } else { Side::Agent };
                let message = Message { number: at as u32 + 1, at_ms: at as u64 * 20_000, side, text };
                findings += watch.message(&reviewer, &message, &mut figures).len();
            }
            findings += watch.end(&reviewer, 300_000, &mut figures).len();
        }
    }
    let (messages, seconds) = (figures.messages_all(), from.elapsed().as_secs_f64());
    assert_eq!(figures.findings.iter().sum::<u64>(), findings as u64);
    println!(
        "{:<44} {:>9.0} messages/s, {messages} of them, {findings} findings",
        "a review under the example rules",
        messages as f64 / seconds
    );
}
