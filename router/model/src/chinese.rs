//! Traditional and simplified Chinese characters, for text that is matched or searched.

/// Pairs of a traditional Chinese character and its simplified form. Both are in the block from U+4E00 to U+9FFF.
pub fn chinese_variants() -> impl Iterator<Item = (char, char)> {
    let lines = include_str!("variants.txt").lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(str::split_whitespace).filter_map(|pair| pair.chars().next().zip(pair.chars().nth(1)))
}
