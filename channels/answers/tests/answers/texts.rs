//! Texts from `tests/data` and from the directory that `TIDEGATE_DATA` names, and which of them are unseen. The bench reads them too.

use flate2::read::MultiGzDecoder;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};

/// Seed of every split into known and unseen texts.
pub const SEED: u64 = 20_181_111;

pub fn unpacked(path: &Path) -> String {
    let mut text = String::new();
    let file = std::fs::File::open(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    MultiGzDecoder::new(file).read_to_string(&mut text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    text.trim_start_matches('\u{feff}').to_owned()
}

pub fn own(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name)
}

/// A file of the outside data. If it is missing, the test says that it is skipped.
pub fn shared(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join(name)).filter(|path| path.exists());
    if path.is_none() {
        println!("SKIPPED: TIDEGATE_DATA names no directory with {name}");
    }
    path
}

/// Pairs of an intent and a text.
pub type Texts = Vec<(String, String)>;

/// CLINC150's label for questions that belong to none of its intents.
pub const OUT_OF_SCOPE: &str = "oos";

/// The training file of banking77.
pub fn banking77() -> Option<Texts> {
    let mut rows = csv::Reader::from_path(shared("intents-en/banking77_train.csv")?).expect("banking77 is a CSV");
    Some(rows.records().map(|row| row.expect("a row")).map(|row| (row[1].to_owned(), row[0].to_owned())).collect())
}

/// All parts of CLINC150.
pub fn clinc150() -> Option<Texts> {
    let json = unpacked(&shared("intents-en/clinc150_data_full.json.gz")?);
    let parts: BTreeMap<String, Texts> = serde_json::from_str(&json).expect("CLINC150 is JSON");
    let texts = ["train", "val", "test", "oos_train", "oos_val", "oos_test"].into_iter().flat_map(|part| &parts[part]);
    Some(texts.map(|(text, intent)| (intent.clone(), text.clone())).collect())
}

/// Every third intent of banking77: 26 intents.
pub fn banking77_slice() -> Option<Texts> {
    let texts = slice(&banking77()?, 3);
    assert_eq!(texts.len(), 3_334);
    Some(texts)
}

/// Every fifth intent of CLINC150 (30 intents), and every third out-of-scope question.
pub fn clinc150_slice() -> Option<Texts> {
    let texts = slice(&clinc150()?, 5);
    assert_eq!(texts.len(), 4_900);
    Some(texts)
}

fn slice(texts: &Texts, step: usize) -> Texts {
    let (outside, inside): (Vec<_>, Vec<_>) = texts.iter().partition(|(intent, _)| intent == OUT_OF_SCOPE);
    let intents: BTreeSet<&String> = inside.iter().map(|(intent, _)| intent).collect();
    let chosen: BTreeSet<&String> = intents.into_iter().step_by(step).collect();
    let kept = inside.into_iter().filter(|(intent, _)| chosen.contains(intent)).chain(outside.into_iter().step_by(3));
    kept.map(|(intent, text)| (intent.clone(), text.split_whitespace().collect::<Vec<_>>().join(" "))).collect()
}

/// Whether a text is among the unseen fifth: by its own bytes, so that the same text is never on both sides.
pub fn unseen(text: &str) -> bool {
    let mut hash = SEED;
    for byte in text.bytes() {
        hash = (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
    }
    hash ^= hash >> 29;
    hash.wrapping_mul(0xd6e8_feb8_6659_fd93) >> 32 < (1 << 32) / 5
}
