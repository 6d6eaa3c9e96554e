//! The language of a message, by its letters and, among languages with the same letters, by their commonest words.
//!
//! It refuses to guess: a message of numbers and codes, or in a language that it does not know, is [`Language::Unknown`].

use crate::text::is_han;

/// A language that can be told.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Language {
    /// 中文, simplified or traditional.
    Chinese,
    /// English.
    English,
    /// Another one, told by its letters or words.
    Other,
    /// Too little to tell.
    #[default]
    Unknown,
}

const ENGLISH: &str = " the a an i i'm my me you your it is are was do does did can could will would how what when where why who to of in on for \
    and not no yes please hello hi thanks help need want have has get with from this that order card account refund agent human ";
const OTHERS: &str = " der die das und ich ist nicht ein eine wie wo mein bitte hallo le la les je est pas un une mon comment bonjour el los es \
    no mi por que como hola quiero il non di che per sono ciao o os não meu eu uma het een niet ik mijn jag och att på är que para ";

impl Language {
    /// The language of plain text.
    pub fn of(plain: &str) -> Self {
        let plain = without_codes(plain);
        let (mut han, mut latin, mut other) = (0_u32, 0_u32, 0_u32);
        for letter in plain.chars().filter(|letter| letter.is_alphabetic()) {
            match letter {
                letter if is_han(letter) => han += 1,
                'a'..='z' | '\u{df}'..='\u{24f}' => latin += 1,
                _ => other += 1,
            }
        }
        // A word of Latin letters is as long as two or three characters; kana beside characters is Japanese.
        if other > 0 && other * 3 >= han + latin / 3 {
            return Self::Other;
        }
        if han > 0 && han * 3 >= latin {
            return Self::Chinese;
        }
        let words = || plain.split(|letter: char| !letter.is_alphabetic() && letter != '\'').filter(|word| !word.is_empty());
        let in_list = |list: &str| words().filter(|word| list.contains(&format!(" {word} "))).count();
        match (in_list(ENGLISH), in_list(OTHERS)) {
            // One letter is a size or a choice.
            _ if latin < 2 => Self::Unknown,
            (0, 0) => Self::Unknown,
            (english, others) if english >= others => Self::English,
            _ => Self::Other,
        }
    }
}

/// A text without order numbers, keys, links and addresses, whose letters belong to no language.
fn without_codes(plain: &str) -> String {
    let is_in_code = |sign: char| sign.is_ascii_alphanumeric() || "-_@/#".contains(sign);
    let is_code = |run: &str| run.contains(|sign: char| sign.is_ascii_digit() || "_@/".contains(sign));
    let runs = plain.split_inclusive(|sign| !is_in_code(sign));
    runs.map(|run| if is_code(run) { run.trim_start_matches(is_in_code) } else { run }).collect()
}

#[cfg(test)]
mod tests {
    use super::Language::{Chinese, English, Unknown};
    use crate::signals::Signals;

    #[test]
    fn codes_have_no_language() {
        for (text, language) in [
            ("A1001", Unknown),
            ("a-1001", Unknown),
            ("A", Unknown),
            ("TALK_TO_US", Unknown),
            ("https://shop.example/my/order", Unknown),
            ("单号SF1001ABCDEFG", Chinese),
            ("It is A1001", English),
        ] {
            assert_eq!(Signals::of(text).language, language, "{text}");
        }
    }
}
