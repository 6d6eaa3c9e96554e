//! Accuracy at three phrasings an entry, with real embedding models and the default thresholds: `./verify embeddings`.
//!
//! The thresholds were chosen on four fifths of banking77's training file, CLINC150's out-of-scope training questions and BQ's groups
//! from the 41st on. No question that is asked here was among those.

use crate::support::run::tidegate;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use tidegate_ai::mind::Question;
use tidegate_ai::{Answerer, Answering, Audience, FaqAnswer, Faqs, Finding, Matching};
use tidegate_answers::answer::Answers;
use tidegate_answers::faq::{Entry, Faq};
use tidegate_harness::skip;

/// A FAQ, and questions with the entry that answers each, if any.
#[derive(Default)]
struct Set {
    entries: Vec<Entry>,
    questions: Vec<(String, Option<String>)>,
}

/// In percent. An answer to an out-of-scope question lowers the precision.
struct Measured {
    right: f64,
    precision: f64,
    reached: f64,
}

/// The example server.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

impl Set {
    fn answerer(&self) -> Answerer {
        let faq = Faq::new(self.entries.clone()).expect("a FAQ").0;
        Answerer { faqs: Arc::new(Faqs::new([Answers::new(faq)])), ..Answerer::default() }
    }

    /// Makes an entry of three of the texts, chosen by their hashes, and returns the others.
    fn add_entry(&mut self, id: &str, texts: BTreeSet<String>) -> Vec<String> {
        let mut questions = Vec::from_iter(texts);
        questions.sort_by_key(|text| hash(text));
        let others = questions.split_off(3);
        self.entries.push(Entry { id: id.into(), questions, answer: id.into(), ..Entry::default() });
        others
    }
}

fn data(name: &str) -> File {
    let file = std::env::var_os("TIDEGATE_DATA").and_then(|root| File::open(Path::new(&root).join(name)).ok());
    file.unwrap_or_else(|| skip(&format!("TIDEGATE_DATA names no directory with {name}")))
}

/// The lowest fifth is what the tests of `tidegate-answers` hold out.
fn hash(text: &str) -> u32 {
    let hash = text.bytes().fold(20_181_111_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    ((hash ^ (hash >> 29)).wrapping_mul(0xd6e8_feb8_6659_fd93) >> 32) as u32
}

async fn measure(name: &str, answerer: &Answerer, set: &Set) -> Measured {
    let (mut answered, mut right, mut chosen, mut misled) = (0, 0, 0, 0);
    for (text, wanted) in &set.questions {
        let answer =
            answerer.answer(Question { text: text.clone(), before: Vec::new() }, Audience::Customer).await.expect("an answer");
        assert_ne!(answer.matching, Matching::Fallback, "{text}");
        misled += usize::from(wanted.is_none() && answer.finding != Finding::Nothing);
        let is_wanted = |entry: &FaqAnswer| entry.found.source == *wanted;
        match answer.finding {
            Finding::Entry(entry) => (answered, right) = (answered + 1, right + usize::from(is_wanted(&entry))),
            Finding::Choices(choices) => chosen += usize::from(choices.iter().any(is_wanted)),
            _ => {}
        }
    }
    let asked = set.questions.iter().filter(|(_, wanted)| wanted.is_some()).count();
    let percent = |part: usize, of: usize| 100.0 * part as f64 / of as f64;
    let (right, precision, reached) = (percent(right, asked), percent(right, answered), percent(right + chosen, asked));
    println!(
        "{name}: {asked} questions, {right:.1} % right at {precision:.1} % precision, {reached:.1} % reached in two turns; \
         {misled} of {} out-of-scope questions got an answer or choices",
        set.questions.len() - asked
    );
    Measured { right, precision, reached }
}

/// By words, and with the model at the example server.
async fn compare(name: &str, model: &str, set: &Set) -> (Measured, Measured) {
    let python = std::env::var_os("TIDEGATE_EMBEDDINGS_PYTHON").unwrap_or_else(|| skip("TIDEGATE_EMBEDDINGS_PYTHON is not set"));
    let (mut command, mut address) = (Command::new(python), String::new());
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/embeddings/serve.py")).arg(format!("sentence-transformers/{model}"));
    let mut server =
        Server(command.arg("--port=0").env("OPENBLAS_NUM_THREADS", "1").stdout(Stdio::piped()).spawn().expect("Python"));
    BufReader::new(server.0.stdout.take().expect("a pipe")).read_line(&mut address).expect("its address");

    let mut answerer = set.answerer();
    let by_words = measure(&format!("{name}, words"), &answerer, set).await;
    let settings = json!({ "address": address.trim(), "model": model, "timeout_s": 120 });
    answerer.embedder = Some(Arc::new(tidegate_server::config::embedder(settings).expect("the server has started")));
    answerer.prepare().await.expect("the FAQ is embedded");
    (by_words, measure(&format!("{name}, {model}"), &answerer, set).await)
}

#[tokio::test]
async fn a_third_of_banking77_is_answered_rightly_from_three_phrasings() {
    let (mut set, mut known) = (Set::default(), BTreeMap::<String, BTreeSet<String>>::new());
    for row in csv::Reader::from_reader(data("intents-en/banking77_train.csv")).into_deserialize::<(String, String)>() {
        let (text, intent) = row.expect("a row");
        if hash(&text) < u32::MAX / 5 {
            set.questions.push((text, Some(intent)));
        } else {
            known.entry(intent).or_default().insert(text);
        }
    }
    for (intent, texts) in known {
        set.add_entry(&intent, texts);
    }
    let clinc = BufReader::new(flate2::read::MultiGzDecoder::new(data("intents-en/clinc150_data_full.json.gz")));
    let clinc: BTreeMap<String, Vec<(String, String)>> = serde_json::from_reader(clinc).expect("CLINC150");
    set.questions.extend(clinc["oos_test"].iter().step_by(5).map(|(text, _)| (text.clone(), None)));
    let (words, model) = compare("banking77", "all-MiniLM-L6-v2", &set).await;
    assert!(model.right >= 35.0 && model.precision >= 90.0 && model.reached > words.reached);
}

/// BQ has pairs that mean the same. They form groups, many of which share a subject.
#[tokio::test]
async fn a_multilingual_model_answers_more_of_a_chinese_set() {
    /// Twenty groups with different subjects, by their rank in size. The subjects are model-labelled.
    const DISTINCT: [usize; 20] = [0, 1, 2, 3, 4, 5, 6, 8, 13, 15, 16, 17, 20, 22, 24, 26, 28, 34, 37, 39];
    let (mut set, mut groups) = (Set::default(), Vec::<BTreeSet<String>>::new());
    let rows = csv::Reader::from_reader(flate2::read::MultiGzDecoder::new(data("text-zh/BQ_corpus_dev.csv.gz"))).into_records();
    for row in rows.filter_map(Result::ok).filter(|row| &row[2] == "1") {
        let joined = groups.extract_if(.., |group| group.contains(&row[0]) || group.contains(&row[1])).flatten();
        let joined = joined.chain([row[0].to_owned(), row[1].to_owned()]).collect();
        groups.push(joined);
    }
    groups.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
    for (id, group) in groups.into_iter().enumerate().filter(|(id, _)| DISTINCT.contains(id)) {
        let others = set.add_entry(&id.to_string(), group);
        set.questions.extend(others.into_iter().map(|text| (text, Some(id.to_string()))));
    }
    let (words, model) = compare("BQ", "paraphrase-multilingual-MiniLM-L12-v2", &set).await;
    assert!(model.right > words.right && model.precision >= 85.0 && model.reached >= 80.0);

    // The example server shares no code with the built-in encoder.
    let data = tempfile::tempdir().expect("a directory");
    tidegate(["answers", "install-model", data.path().to_str().expect("UTF-8")]).ends(0, &[]);
    let embedder = tidegate_ai_agents::embedder_in(data.path(), Default::default()).expect("a model");
    let answerer = Answerer { embedder: Some(Arc::new(embedder)), ..set.answerer() };
    answerer.prepare().await.expect("the FAQ is embedded");
    let built_in = measure("BQ, built in", &answerer, &set).await;
    assert!((built_in.right - model.right).abs() < 0.5 && (built_in.reached - model.reached).abs() < 0.5);
}
