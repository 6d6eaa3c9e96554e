//! Tells new text from quotes and signatures, in English and Chinese styles. Nothing is removed: the parts add up to the text.

use serde::Serialize;

/// Lines of a signature. A longer block after `-- ` is text.
const SIGNATURE_LINES_MAX: usize = 12;

/// What a stretch of text is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Kind {
    /// What the sender wrote now.
    Text,
    /// An earlier message.
    Quote,
    /// A signature or a mail app's advertisement.
    Signature,
}

/// Splits `text` into stretches, in order.
pub fn fold(text: &str) -> Vec<(Kind, &str)> {
    let lines: Vec<_> = text.split_inclusive('\n').collect();
    let mut kinds = vec![Kind::Text; lines.len()];
    let mut at = 0;
    while at < lines.len() {
        let (kind, count) = stretch(&lines[at..]);
        // Empty lines belong to what stands before them.
        let kind = if at > 0 && lines[at].trim().is_empty() { kinds[at - 1] } else { kind };
        kinds[at..at + count].fill(kind);
        at += count;
    }
    let (mut parts, mut start, mut end) = (Vec::new(), 0, 0);
    for (at, line) in lines.iter().enumerate() {
        end += line.len();
        if kinds.get(at + 1) != Some(&kinds[at]) {
            parts.push((kinds[at], &text[start..end]));
            start = end;
        }
    }
    parts
}

/// What the sender wrote now; everything, if they only forwarded a message.
pub fn new_text(text: &str) -> String {
    let new =
        fold(text).into_iter().filter(|(kind, _)| *kind == Kind::Text).map(|(_, part)| part.trim()).filter(|part| !part.is_empty());
    let new = new.collect::<Vec<_>>().join("\n\n");
    if new.is_empty() { text.trim().to_owned() } else { new }
}

/// The kind of the first line, and how many lines share it.
fn stretch(lines: &[&str]) -> (Kind, usize) {
    let first = lines[0].trim();
    if let Some(count) = quote(lines) {
        return (Kind::Quote, count);
    }
    if first == "--" {
        let end = (1..lines.len()).take(SIGNATURE_LINES_MAX + 1).find(|at| quote(&lines[*at..]).is_some()).unwrap_or(lines.len());
        if end <= SIGNATURE_LINES_MAX {
            return (Kind::Signature, end);
        }
    }
    let apps = [
        "Sent from my ",
        "Sent from Outlook",
        "Get Outlook for ",
        "发自我的",
        "發自我的",
        "从我的iPhone",
        "来自我的",
        "获取 Outlook",
    ];
    (if first.len() < 60 && apps.iter().any(|app| first.starts_with(app)) { Kind::Signature } else { Kind::Text }, 1)
}

/// How many lines from here on are quoted. Answers between lines that start with `>` stay text.
fn quote(lines: &[&str]) -> Option<usize> {
    let first = lines[0].trim();
    if first.starts_with('>') {
        return Some(1);
    }
    let ends = |line: &str| ["wrote:", "写道：", "写道:", "寫道："].iter().any(|end| line.trim_end().ends_with(end));
    let is_dated = first.bytes().filter(u8::is_ascii_digit).count() >= 4;
    let attribution = match lines {
        [line, ..] if is_dated && ends(line) => Some(1),
        [_, next, ..] if is_dated && first.starts_with("On ") && ends(next) => Some(2),
        _ => None,
    };
    if let Some(count) = attribution {
        let next = lines[count..].iter().take(5).map(|line| line.trim()).find(|line| !line.is_empty());
        return Some(if next.is_some_and(|line| line.starts_with('>')) { count } else { lines.len() });
    }
    let title = first.trim_matches(|c: char| c == '-' || c.is_whitespace()).to_lowercase();
    let titles = ["original message", "original", "原始邮件", "原始郵件", "回复的原邮件", "邮件原件"];
    let field = |line: &str, names: &[&str]| {
        line.split_once([':', '：']).is_some_and(|(name, _)| names.contains(&name.trim_matches(['*', ' '])))
    };
    // Outlook draws a line above the header of the earlier message.
    let header = &lines[usize::from(first.starts_with("_____"))..];
    let is_from = |line: &str| field(line, &["From", "发件人", "寄件者"]);
    let mut fields = header.iter().skip(1).take(4).take_while(|line| !is_from(line));
    let is_header = header.first().is_some_and(|line| is_from(line))
        && fields.any(|line| field(line, &["Sent", "Date", "发送时间", "日期", "时间", "寄件日期"]));
    (is_header || first.starts_with("--") && titles.contains(&title.as_str())).then_some(lines.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_styles_fold_and_nothing_is_lost() {
        let endings = [
            "On Mon, 7 Dec 2026 at 09:12, Shop <support@shop.example> wrote:\n> old\n>\n> older",
            "On Mon, 7 Dec 2026 at 09:12, Shop <\nsupport@shop.example> wrote:\n\n> old",
            "在 2026-12-07 09:12:00，\"Shop\" <support@shop.example> 写道：\n\nold",
            "Shop <support@shop.example> 于2026年12月7日周一 09:12写道：\n> old",
            "------------------\u{a0}原始邮件\u{a0}------------------\n发件人: Shop\n\nold",
            "________________________________\nFrom: Shop\nSent: Monday\nTo: Wei\n\nold",
            "发件人： Shop\n发送时间： 2026-12-07\n\nold",
            "-- \nWei\n+86 21 5555 0100\n\n-----Original Message-----\nold",
            "发自我的iPhone\n\n> old",
        ];
        for ending in endings {
            let text = format!("谢谢。\nFrom: Shanghai, to: Paris\n\n{ending}");
            assert_eq!(new_text(&text), "谢谢。\nFrom: Shanghai, to: Paris", "{ending}");
            assert_eq!(fold(&text).iter().map(|(_, part)| *part).collect::<String>(), text);
        }
        assert_eq!(new_text("> only a quote"), "> only a quote");
        assert_eq!(new_text("The seller wrote:\nno refunds"), "The seller wrote:\nno refunds");
    }
}
