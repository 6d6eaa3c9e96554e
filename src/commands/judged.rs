//! `tidegate answers judged`: what agents made of drafts, with the words that the log has for it: labelled data for a better FAQ.
//!
//! The node keeps numbers of messages; their texts are read from its log, by its keys. Who was erased has none any more. Linear in the log.

use super::heard;
use super::said::{Listener, Place, Said, listen};
use crate::failure::Failure;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;
use tidegate_server::data_dir::read_verdicts;

/// Texts that are wanted, by tenant, conversation and number.
type Wanted = BTreeMap<(u64, String, u64), Option<String>>;

struct Texts(Wanted);

impl Listener for Texts {
    fn hear(&mut self, place: Place, said: Said<'_>) {
        if let Said::Message { number, text, .. } = said {
            let key = (u64::from(place.tenant.0), format!("{:032x}", place.conversation.0), u64::from(number));
            if let Some(wanted) = self.0.get_mut(&key) {
                *wanted = Some(text.to_owned());
            }
        }
    }
}

fn key(row: &Value, number: &str) -> Option<(u64, String, u64)> {
    Some((row["tenant"].as_u64()?, row["conversation"].as_str()?.to_owned(), row[number].as_u64()?))
}

pub fn run(dir: &Path) -> Result<(), Failure> {
    let rows = read_verdicts(dir).map_err(Failure::Input)?;
    let numbers = rows.iter().flat_map(|row| [key(row, "n"), key(row, "sent")]).flatten();
    let mut texts = Texts(numbers.map(|key| (key, None)).collect());
    let missed = listen(dir, None, &mut texts)?;
    let mut out = std::io::stdout().lock();
    for mut row in rows {
        let text = |number: &str| key(&row, number).and_then(|key| texts.0.get(&key).cloned().flatten());
        let (question, sent) = (text("n"), text("sent"));
        row["question"] = question.into();
        row["sent"] = sent.into();
        heard(writeln!(out, "{row}"))?;
    }
    missed.whole()
}
