//! Texts in both languages, their `{placeholders}`, and amounts of money.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// What fills the placeholders of a text, by name.
pub(crate) type Values = BTreeMap<String, String>;

/// A filled text leaves room in its message for a label and for buttons.
const FILLED_BYTES_MAX: usize = 3_600;

/// The language in which a customer is answered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// English.
    #[default]
    En,
    /// 简体中文.
    Zh,
}

/// A text in both languages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolText {
    /// In English.
    pub en: String,
    /// In Chinese.
    pub zh: String,
}

/// An amount of money that a back end has quoted.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub(super) struct ToolAmount {
    /// In minor units, such as cents.
    pub(super) minor: u64,
    /// The currency's code.
    pub(super) currency: String,
    /// The currency's decimal places.
    pub(super) decimals: u8,
}

impl Language {
    /// The one for this language.
    pub fn pick<T>(self, english: T, chinese: T) -> T {
        if self == Self::Zh { chinese } else { english }
    }
}

impl ToolText {
    /// The text in one language.
    pub fn get(&self, language: Language) -> &str {
        language.pick(self.en.as_str(), self.zh.as_str())
    }
}

impl std::fmt::Display for ToolAmount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (unit, width) = (10_u64.pow(self.decimals.into()), usize::from(self.decimals));
        match width {
            0 => write!(f, "{} {}", self.minor, self.currency),
            _ => write!(f, "{}.{:0width$} {}", self.minor / unit, self.minor % unit, self.currency),
        }
    }
}

/// The name after each opening brace; none where the brace is not closed.
pub(super) fn placeholders(template: &str) -> impl Iterator<Item = Option<&str>> {
    template.split('{').skip(1).map(|rest| rest.split_once('}').map(|(name, _)| name))
}

/// None if a value is missing, or the text would not fit into a message. Braces in a value stay as they are.
pub(super) fn fill(template: &str, values: &Values) -> Option<String> {
    let mut parts = template.split('{');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let (name, rest) = part.split_once('}')?;
        text.push_str(values.get(name)?);
        text.push_str(rest);
    }
    (text.len() <= FILLED_BYTES_MAX).then_some(text)
}

/// Somebody else's text as one line, without the characters that hide or reorder what stands beside them.
pub(super) fn one_line(text: &str) -> String {
    let is_hidden =
        |c: char| c.is_control() || matches!(c, '\u{200b}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    text.split(|c: char| c.is_whitespace() || is_hidden(c)).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// With ASCII in place of full-width letters, digits and signs.
pub(super) fn narrow(text: &str) -> String {
    let ascii =
        |c: char| if ('\u{ff01}'..='\u{ff5e}').contains(&c) { char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c) } else { c };
    text.chars().map(ascii).collect()
}

/// A short answer in lower case, without commas and final stops. Question marks and quotation marks stay.
pub(super) fn bare(text: &str) -> String {
    one_line(&narrow(text).to_lowercase().replace(',', " ")).trim_end_matches(['.', '!', '。', '~', ' ']).to_owned()
}

/// Only the letters and digits, in one case and width. A back end may take all such spellings for the same thing.
pub(super) fn comparable(text: &str) -> String {
    narrow(text).to_lowercase().to_uppercase().chars().filter(|c| c.is_alphanumeric()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_not_a_template() {
        let values = Values::from([("a".into(), "{b}".into()), ("b".into(), "2".into())]);
        assert_eq!(fill("{a} and {b}.", &values).as_deref(), Some("{b} and 2."));
        assert_eq!(fill("{c}", &values), None);
    }

    #[test]
    fn spellings_of_one_order_compare_equal() {
        for text in ["a1001", "A-1001", "#A_10 01.", "Ａ－１００１", "A\u{200b}1001", "A–1001"] {
            assert_eq!(comparable(text), "A1001", "{text}");
        }
        assert_ne!(comparable("京1001"), comparable("沪1001"));
    }

    #[test]
    fn amounts_have_their_currencys_decimals() {
        let shown = |minor, decimals| ToolAmount { minor, currency: "X".into(), decimals }.to_string();
        assert_eq!([shown(2_505, 2), shown(5, 3), shown(700, 0)], ["25.05 X", "0.005 X", "700 X"]);
    }
}
