//! Precision and recall of each signal: on messages of our own, and on real ones.
//!
//! `data/said.txt` is ours, and its second part has the same author as the lexicons, and guards rather than measures; banking77's intents about strange payments
//! and lost cards are real questions; CLINC150 has none that asks for a person; ChnSentiCorp (read in place, or SKIPPED) has hotel guests, which is another domain than service. Run with `--nocapture` for the
//! figures. The floors stand a little below what was measured: they catch a lexicon that got worse.

use crate::support::{nightly, shared};
use crate::texts::{banking77, banking77_slice, clinc150_slice, own, unpacked, unseen};
use tidegate_answers::signals::mood::MoodModel;
use tidegate_answers::signals::{Aside, Mood, Signals, Topic};

#[derive(Default)]
struct Counts {
    hit: u32,
    missed: u32,
    false_alarm: u32,
    quiet: u32,
}

impl Counts {
    fn note(&mut self, is: bool, said: bool) {
        let count = match (is, said) {
            (true, true) => &mut self.hit,
            (true, false) => &mut self.missed,
            (false, true) => &mut self.false_alarm,
            (false, false) => &mut self.quiet,
        };
        *count += 1;
    }

    fn shares(&self, name: &str) -> (f64, f64, f64) {
        let (hit, missed, false_alarm) = (f64::from(self.hit), f64::from(self.missed), f64::from(self.false_alarm));
        let (precision, recall) = (hit / (hit + false_alarm).max(1.0), hit / (hit + missed).max(1.0));
        let f1 = 2.0 * precision * recall / (precision + recall).max(f64::MIN_POSITIVE);
        let all = self.hit + self.missed + self.false_alarm + self.quiet;
        println!("{name}: {all} texts, precision {precision:.3}, recall {recall:.3}, F1 {f1:.3}");
        (precision, recall, f1)
    }
}

/// Precision and recall of a wish for a person, of topics, and of a bad mood, in one section of the messages.
fn of_our_own(section: &str) -> [(f64, f64); 3] {
    let lines = std::fs::read_to_string(own("said.txt")).expect("the messages");
    let lines = lines.lines().skip_while(|line| *line != section).skip(1).take_while(|line| !line.starts_with('@'));
    let (mut person, mut topics, mut bad) = (Counts::default(), Counts::default(), Counts::default());
    for (labels, text) in lines.filter_map(|line| line.split_once('|')) {
        let (signals, labels) = (Signals::of(text), labels.split(',').collect::<Vec<_>>());
        let judge = |counts: &mut Counts, is: bool, said: bool, what: &str| {
            counts.note(is, said);
            if is != said {
                println!("  {} {what}: {text}", if is { "missed" } else { "false" });
            }
        };
        judge(&mut person, labels.contains(&"person"), signals.wants_person, "person");
        for topic in Topic::ALL {
            judge(&mut topics, labels.contains(&topic.name()), signals.topics.holds(topic), topic.name());
        }
        // Who names a topic or wants a person may sound bad or not: the labels of mood speak for the others.
        if labels == ["-"] || labels.contains(&"bad") {
            judge(&mut bad, labels.contains(&"bad"), signals.mood >= Mood::Unhappy, "mood");
        }
    }
    [(person, "asks for a person"), (topics, "sensitive topics"), (bad, "bad mood")].map(|(counts, name)| {
        let (precision, recall, _) = counts.shares(&format!("{section} {name}"));
        (precision, recall)
    })
}

#[test]
fn messages_that_the_lexicons_were_corrected_with() {
    for (precision, recall) in of_our_own("@known") {
        assert!(precision >= 0.9 && recall >= 0.9, "{precision:.3}, {recall:.3}");
    }
}

#[test]
fn messages_that_came_afterwards() {
    let floors = [(0.9, 0.7), (0.9, 0.6), (0.8, 0.5)];
    for ((precision, recall), (precision_min, recall_min)) in of_our_own("@fresh").into_iter().zip(floors) {
        assert!(precision >= precision_min && recall >= recall_min, "{precision:.3}, {recall:.3}");
    }
}

/// banking77's intents in which money, a card or a phone is in strange hands.
const SECURITY: [&str; 6] = [
    "compromised_card",
    "lost_or_stolen_card",
    "lost_or_stolen_phone",
    "cash_withdrawal_not_recognised",
    "card_payment_not_recognised",
    "direct_debit_payment_not_recognised",
];

#[test]
fn strange_payments_among_real_questions() {
    let Some(texts) = (if nightly() { banking77() } else { banking77_slice() }) else { return };
    let mut security = Counts::default();
    for (intent, text) in &texts {
        security.note(SECURITY.contains(&intent.as_str()), Signals::of(text).topics.holds(Topic::AccountSecurity));
    }
    let (precision, recall, _) = security.shares("account security in banking77");
    assert!(precision >= 0.75 && recall >= 0.7, "{precision:.3}, {recall:.3}");
}

#[test]
fn nobody_asks_for_a_person_by_accident() {
    let Some(slice) = clinc150_slice() else { return };
    let texts: Vec<&str> = slice.iter().map(|(_, text)| text.as_str()).collect();
    let wrong: Vec<&&str> = texts.iter().filter(|text| Signals::of(text).wants_person).collect();
    println!("{} of {} texts of CLINC150 seem to ask for a person: {:?}", wrong.len(), texts.len(), &wrong[..wrong.len().min(10)]);
    assert!(wrong.len() * 500 <= texts.len(), "{} false alarms", wrong.len());
}

#[test]
fn moods_of_hotel_guests() {
    let Some(path) = shared("text-zh/ChnSentiCorp_htl_all.csv.gz") else { return };
    let text = unpacked(&path);
    let mut rows = csv::Reader::from_reader(text.as_bytes());
    let texts: Vec<(String, bool)> =
        rows.records().map(|row| row.expect("a row")).map(|row| (row[1].to_owned(), &row[0] == "0")).collect();
    let model = MoodModel::fitted(texts.iter().filter(|(text, _)| !unseen(text)).map(|(text, bad)| (text.as_str(), *bad)));
    let (mut bad, mut good, mut usual) = (Counts::default(), Counts::default(), Counts::default());
    for (text, is_bad) in texts.iter().filter(|(text, _)| unseen(text)) {
        let said = model.score(text) > 0.0;
        bad.note(*is_bad, said);
        good.note(!is_bad, !said);
        usual.note(*is_bad, Mood::of(text) >= Mood::Unhappy);
    }
    let (_, _, bad) = bad.shares("bad moods of unseen hotel guests, learnt from the others");
    let (_, _, good) = good.shares("good moods of the same");
    usual.shares("the same guests by the lexicon of service, which never saw a hotel");
    let mean = (bad + good) / 2.0;
    println!("F1 over both moods: {mean:.3}");
    assert!(mean >= 0.85, "F1 {mean:.3}");
}

/// Questions about the talk itself: CLINC150 has an intent of them ("are you a bot"), the other 29 and banking77 have none.
#[test]
fn asides_among_real_questions() {
    let (Some(clinc), Some(banking)) = (clinc150_slice(), banking77_slice()) else { return };
    let mut machine = Counts::default();
    let mut wrong = Vec::new();
    for (intent, text) in clinc.iter().chain(&banking) {
        let aside = Aside::of(text);
        machine.note(intent == "are_you_a_bot", aside == Some(Aside::Machine));
        if aside.is_some() && intent != "are_you_a_bot" {
            wrong.push(format!("{intent}: {text}"));
        }
        if aside.is_none() && intent == "are_you_a_bot" {
            println!("  missed: {text}");
        }
    }
    let (precision, recall, _) = machine.shares("whether a machine writes, in CLINC150 and banking77");
    println!("{} other texts taken for an aside: {:?}", wrong.len(), &wrong[..wrong.len().min(10)]);
    assert!(precision >= 0.95 && recall >= 0.85, "{precision:.3}, {recall:.3}");
    assert!(wrong.len() <= 10, "{wrong:?}");
}

/// Customers' real questions in Chinese: bank, payment and everyday ones. None of them is about a talk.
#[test]
fn few_chinese_questions_are_taken_for_asides() {
    for name in ["text-zh/ATEC_CCKS_dev.csv.gz", "text-zh/BQ_corpus_dev.csv.gz", "text-zh/LCQMC_dev.txt.gz"] {
        let Some(path) = shared(name) else { continue };
        let text = unpacked(&path);
        let texts: Vec<&str> = text.lines().flat_map(|line| line.split(['\t', ',']).take(2)).collect();
        let found: Vec<(&str, Aside)> = texts.iter().filter_map(|text| Some((*text, Aside::of(text)?))).collect();
        println!("{name}: {} of {} taken for an aside: {:?}", found.len(), texts.len(), &found[..found.len().min(30)]);
        assert!(found.len() * 500 <= texts.len(), "{} of {}", found.len(), texts.len());
    }
}
