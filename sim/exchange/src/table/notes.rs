//! What the reader understood of a file, in English and 中文.

use crate::problem::Language;

/// One sentence in both languages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Note(pub String, pub String);

impl Note {
    fn text(&self, language: Language) -> String {
        if language == Language::Chinese { self.1.clone() } else { self.0.clone() }
    }
}

/// A [`Note`] from two templates with the same arguments.
macro_rules! note {
    ($english:literal, $chinese:literal $(, $argument:expr)* $(,)?) => {
        $crate::table::Note(format!($english $(, $argument)*), format!($chinese $(, $argument)*))
    };
}
pub(crate) use note;

/// How a file was read: its format, and everything that was inferred, skipped or ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Understood {
    pub(crate) file: String,
    pub(crate) format: Note,
    pub(crate) notes: Vec<Note>,
    /// The notes that change a result if they are wrong.
    pub(crate) assumed: Vec<Note>,
    pub(crate) left_out: Vec<(Note, u64)>,
    pub(crate) columns: Vec<super::column::Column>,
    /// The queues of a call log that have one kind of channel.
    pub channels: Vec<(String, crate::Channel)>,
}

impl Understood {
    /// A line for the file and its format, then an indented line for each note.
    pub fn lines(&self, language: Language) -> Vec<String> {
        let say = |note: &Note| note.text(language);
        let notes = self.notes.iter().map(|note| format!("  {}", say(note)));
        std::iter::once(format!("{}: {}", self.file, say(&self.format))).chain(notes).collect()
    }

    /// What had to be assumed where the file does not say it.
    pub fn assumed(&self, language: Language) -> Vec<String> {
        self.assumed.iter().map(|note| note.text(language)).collect()
    }

    /// Each reason for which rows were left out, with their number. Invalid rows are not among them.
    pub fn left_out(&self, language: Language) -> Vec<(String, u64)> {
        self.left_out.iter().map(|(reason, rows)| (reason.text(language), *rows)).collect()
    }

    /// Whether nothing was inferred, skipped or ignored.
    pub fn is_plain(&self) -> bool {
        self.notes.is_empty()
    }
}

/// The first few items, and how many more there are.
pub(crate) fn some(items: impl IntoIterator<Item = String>, count: usize) -> String {
    const SHOWN: usize = 12;
    let shown = items.into_iter().take(SHOWN).collect::<Vec<_>>().join(", ");
    if count > SHOWN { format!("{shown}, … (+{})", count - SHOWN) } else { shown }
}
