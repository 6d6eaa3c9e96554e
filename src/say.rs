//! What people read, in English and 简体中文. Machines read `--json`, which has one language.

use clap::ValueEnum;

/// A language.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Lang {
    /// English.
    En,
    /// 简体中文.
    Zh,
}

impl Lang {
    /// The text of this language.
    pub const fn say(self, en: &'static str, zh: &'static str) -> &'static str {
        match self {
            Self::En => en,
            Self::Zh => zh,
        }
    }

    /// A number with its noun, such as "1 day" or "2 days". The English noun must form its plural with an s.
    pub(crate) fn count(self, number: impl std::fmt::Display, en: &str, zh: &str) -> String {
        match (self, number.to_string()) {
            (Self::En, number) if number == "1" => format!("1 {en}"),
            (Self::En, number) => format!("{number} {en}s"),
            (Self::Zh, number) => format!("{number} {zh}"),
        }
    }
}
