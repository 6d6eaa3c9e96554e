//! Text as people type it, made alike: what every matcher, index and model of this crate reads.
//!
//! [`plain`] turns full-width letters into ordinary ones, traditional characters into simplified, capitals into small letters, runs of
//! blanks into one, and drops what cannot be seen. Blanks between Chinese characters go too, so that 转 人 工 is 转人工. What is
//! longer than [`CHARS_MAX`] is cut: a question is short, and a pasted novel must not cost more than one.
//!
//! It refuses to know what a word means. [`features`] cuts plain text into the pieces that models count, [`phrases`] finds whole ones.

pub mod features;
pub mod phrases;
#[cfg(feature = "jieba")]
mod words;

use std::sync::OnceLock;

/// Characters of a text that are looked at.
pub const CHARS_MAX: usize = 2_000;

const HAN_FIRST: u32 = 0x4e00;
const HAN_LAST: u32 = 0x9fff;

/// The simplified character of each of the common block, by its place there.
fn simplified() -> &'static [u16] {
    static TABLE: OnceLock<Vec<u16>> = OnceLock::new();
    TABLE.get_or_init(|| {
        let mut table: Vec<u16> = (HAN_FIRST..=HAN_LAST).map(|code| code as u16).collect();
        for (from, to) in tidegate_model::chinese::chinese_variants() {
            if let Some(slot) = u32::from(from).checked_sub(HAN_FIRST).and_then(|place| table.get_mut(place as usize)) {
                *slot = u32::from(to) as u16;
            }
        }
        table
    })
}

/// Whether a character is Chinese writing (which Japanese shares).
pub fn is_han(letter: char) -> bool {
    matches!(u32::from(letter), HAN_FIRST..=HAN_LAST | 0x3400..=0x4dbf | 0x2_0000..=0x3_ffff | 0xf900..=0xfaff)
}

/// What cannot be seen, or only changes how its neighbour looks.
fn is_unseen(letter: char) -> bool {
    letter.is_control() && !letter.is_whitespace()
        || matches!(u32::from(letter), 0xad | 0x300..=0x36f | 0x200b..=0x200f | 0x202a..=0x202e | 0x2060..=0x206f | 0xfe00..=0xfe0f | 0xfeff | 0xe_0000..=0xe_0fff)
}

/// One character as its usual form.
fn usual(letter: char) -> char {
    match u32::from(letter) {
        code @ HAN_FIRST..=HAN_LAST => char::from_u32(u32::from(simplified()[(code - HAN_FIRST) as usize])).unwrap_or(letter),
        // The ordinary letter may itself be another's unusual form, as the grave accent is.
        code @ 0xff01..=0xff5e => char::from_u32(code - 0xfee0).map_or(letter, usual),
        // Typographic quotation marks, and Chinese ones of the sentence.
        0x2018 | 0x2019 | 0x00b4 | 0x60 => '\'',
        0x201c | 0x201d => '"',
        0x3002 => '.',
        0x3001 => ',',
        _ if letter.is_whitespace() => ' ',
        _ => letter,
    }
}

/// `text` made plain; see the module. O(length), at most [`CHARS_MAX`] characters of it.
///
/// ```
/// assert_eq!(tidegate_answers::text::plain("  轉 人 工！！ ＡＧＥＮＴ  Please "), "转人工!!agent please");
/// ```
pub fn plain(text: &str) -> String {
    let mut out = String::with_capacity(text.len().min(CHARS_MAX * 4));
    let (mut last, mut blank) = (None::<char>, false);
    for letter in text.chars().take(CHARS_MAX).filter(|letter| !is_unseen(*letter)).map(usual) {
        if letter == ' ' {
            blank = last.is_some();
            continue;
        }
        // A blank says something between two words of letters only.
        let apart = |letter: char| letter.is_alphanumeric() && !is_han(letter);
        if std::mem::take(&mut blank) && last.is_some_and(apart) && apart(letter) {
            out.push(' ');
        }
        if letter.is_ascii() {
            out.push(letter.to_ascii_lowercase());
        } else {
            // İ would bring a dot of its own, which is dropped everywhere else.
            out.extend(letter.to_lowercase().filter(|letter| !is_unseen(*letter)));
        }
        last = Some(letter);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn forms_are_made_alike() {
        for (text, expected) in [
            ("轉人工", "转人工"),
            ("  Ｈello,   World ", "hello,world"),
            ("please call me", "please call me"),
            ("我 要 退 款 now ok", "我要退款now ok"),
            ("re\u{200b}fund\u{fe0f}", "refund"),
            ("什麼時候發貨？", "什么时候发货?"),
            ("don’t", "don't"),
            ("", ""),
            ("\u{3000}\n\t", ""),
        ] {
            assert_eq!(plain(text), expected, "{text:?}");
        }
    }

    #[test]
    fn a_long_text_is_cut() {
        for (letters, expected) in [(CHARS_MAX, CHARS_MAX), (CHARS_MAX + 1, CHARS_MAX), (CHARS_MAX * 10, CHARS_MAX)] {
            assert_eq!(plain(&"单".repeat(letters)).chars().count(), expected);
        }
    }

    #[test]
    fn every_character_is_plain_after_one_turn() {
        for letter in '\0'..=char::MAX {
            let once = plain(letter.encode_utf8(&mut [0; 4]));
            assert_eq!(plain(&once), once, "{:x}", u32::from(letter));
        }
    }

    proptest! {
        #[test]
        fn plain_text_is_left_as_it_is(text in "\\PC{0,40}|[ a-zA-Zİ。，’轉人工乾著 ]{0,40}") {
            let once = plain(&text);
            prop_assert_eq!(plain(&once), once);
        }
    }
}
