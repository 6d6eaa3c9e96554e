//! Tells new text from quotes and signatures, in English and Chinese styles. Nothing is removed: the parts add up to the text.

use crate::html::without_colours;
use serde::Serialize;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// Lines of a signature. A longer block after `-- ` is text.
const SIGNATURE_LINES_MAX: usize = 12;
/// Messages of a thread that a quote is compared with, and lines of a message that are.
const EARLIER_MAX: usize = 16;
const COMPARED_LINES_MAX: usize = 500;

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

/// What tells a quote of the thread from other people's words that the sender passes on, which are text.
#[derive(Debug)]
pub struct Quoting {
    /// In lower case: the addresses and names of ours.
    names: Vec<String>,
    is_reply: bool,
    /// What both sides have written in the thread, and the questions in our part, each as [`squeezed`].
    earlier: String,
    questions: Vec<String>,
}

impl Quoting {
    /// A quote is folded if it is attributed to one of `names`, or stands in a reply and is attributed to nobody.
    pub fn new<'a>(names: impl IntoIterator<Item = &'a str>, is_reply: bool) -> Self {
        let names = names.into_iter().map(|name| name.trim().to_lowercase()).filter(|name| !name.is_empty()).collect();
        Self { names, is_reply, earlier: String::new(), questions: Vec::new() }
    }

    /// With the thread so far, an answer that is typed into the quote, behind or below a question of ours, is text.
    pub(crate) fn after(mut self, thread: &[TranscriptItem]) -> Self {
        let said = thread.iter().rev().filter(|item| matches!(item.item, Item::FromSeat { .. } | Item::FromCustomer));
        for item in said.take(EARLIER_MAX) {
            let text = String::from_utf8_lossy(&item.body);
            self.earlier.extend(text.lines().map(|line| squeezed(&without_colours(line))));
            let questions = text.lines().map(squeezed).filter(|line| line.len() > 3 && line.ends_with(['?', '？', ':', '：']));
            self.questions.extend(questions.filter(|_| item.item != Item::FromCustomer));
        }
        self
    }

    /// Whether these words hold an address or a name of ours.
    pub(crate) fn is_ours(&self, who: &str) -> bool {
        let who = who.to_lowercase();
        self.names.iter().any(|name| who.contains(name))
    }

    /// Marks the answers among quoted lines as text.
    fn unfold_answers(&self, lines: &[&str], kinds: &mut [Kind]) {
        let mut is_asked = false;
        for (line, kind) in
            lines.iter().map(|line| squeezed(line)).zip(kinds).take(COMPARED_LINES_MAX).filter(|(line, _)| !line.is_empty())
        {
            let question = self.questions.iter().find(|question| line.starts_with(*question));
            let is_signature =
                line.starts_with("--") || self.names.iter().any(|name| line.to_lowercase().contains(&squeezed(name)));
            if (question.is_some() || is_asked && !is_signature) && *kind == Kind::Quote && !self.earlier.contains(&line) {
                *kind = Kind::Text;
            }
            is_asked = question == Some(&line);
        }
    }

    /// Splits `text` into stretches, in order.
    pub fn fold<'a>(&self, text: &'a str) -> Vec<(Kind, &'a str)> {
        let uncoloured: Vec<_> = text.split_inclusive('\n').map(without_colours).collect();
        let lines: Vec<&str> = uncoloured.iter().map(|line| &**line).collect();
        let mut kinds = vec![Kind::Text; lines.len()];
        let (mut at, mut folds_marked) = (0, self.is_reply);
        while at < lines.len() {
            let (kind, count) = match introduction(&lines[at..]) {
                Some((count, who)) => {
                    folds_marked = self.is_ours(&who);
                    if folds_marked { (Kind::Quote, count) } else { (Kind::Text, 1) }
                }
                None if lines[at].trim_start().starts_with('>') => (if folds_marked { Kind::Quote } else { Kind::Text }, 1),
                None => signature(&lines[at..], self.is_reply),
            };
            // Empty lines belong to what stands before them.
            let kind = if at > 0 && lines[at].trim().is_empty() { kinds[at - 1] } else { kind };
            kinds[at..at + count].fill(kind);
            at += count;
        }
        self.unfold_answers(&lines, &mut kinds);
        let (mut parts, mut start, mut end) = (Vec::new(), 0, 0);
        for (at, line) in text.split_inclusive('\n').enumerate() {
            end += line.len();
            if kinds.get(at + 1) != Some(&kinds[at]) {
                parts.push((kinds[at], &text[start..end]));
                start = end;
            }
        }
        parts
    }

    /// What the sender wrote now; everything, if they only sent a quote.
    pub(crate) fn new_text(&self, text: &str) -> String {
        let new = self.fold(text).into_iter().filter(|(kind, _)| *kind == Kind::Text).map(|(_, part)| part.trim());
        let new = new.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n");
        if new.is_empty() { text.trim().to_owned() } else { new }
    }
}

/// A text without what quoting and wrapping change.
pub(crate) fn squeezed(text: &str) -> String {
    text.chars().filter(|sign| !sign.is_whitespace() && *sign != '>').collect()
}

/// Whether a line below `-- ` is the sender speaking. Signatures and disclaimers do not say "I".
fn says_more(line: &str) -> bool {
    let lower = line.to_lowercase();
    let is_first_person = |word: &str| ["i", "i'm", "i'll", "i've", "me"].contains(&word.trim_end_matches([',', '.', '!', '?']));
    ["ps ", "ps:", "p.s", "message:", "另外"].iter().any(|word| lower.starts_with(word))
        || lower.split_whitespace().any(is_first_person)
        || lower.replace("我们", "").replace("我的", "").contains('我')
}

/// Whether the first line begins a signature, and how many lines share its kind. Forms use `--` without a space as a rule.
fn signature(lines: &[&str], is_reply: bool) -> (Kind, usize) {
    let first = lines[0].trim();
    if first == "--" && (is_reply || lines[0].starts_with("-- ")) {
        let is_quote = |at: &usize| lines[*at].trim_start().starts_with('>') || introduction(&lines[*at..]).is_some();
        let end = (1..lines.len()).take(SIGNATURE_LINES_MAX + 1).find(is_quote).unwrap_or(lines.len());
        if end <= SIGNATURE_LINES_MAX && !lines[..end].iter().any(|line| says_more(line)) {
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

/// If an earlier message begins here: its lines, and the words that name its author. Lines that start with `>` are not counted,
/// because answers may stand between them.
pub(crate) fn introduction(lines: &[&str]) -> Option<(usize, String)> {
    let first = lines[0].trim();
    if first.starts_with('>') {
        return None;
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
        return Some((if next.is_some_and(|line| line.starts_with('>')) { count } else { lines.len() }, lines[..count].concat()));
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
    if ["forwarded message", "转发的邮件", "转发邮件信息"].iter().any(|words| first.len() < 80 && title.contains(words))
    {
        return Some((1, String::new()));
    }
    // The author may be wrapped onto a second line, but a line with a colon is the next field.
    let author = || {
        let at = lines.iter().take(5).position(|line| is_from(line))?;
        Some([lines[at], lines.get(at + 1).filter(|line| !line.contains([':', '：'])).unwrap_or(&"")].concat())
    };
    (is_header || first.starts_with("--") && titles.contains(&title.as_str())).then(|| (lines.len(), author().unwrap_or_default()))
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
            "-- \nWei\n+86 21 5555 0100\n\n-----Original Message-----\nFrom: Shop\nold",
            "发自我的iPhone\n\n> old",
        ];
        let quoting = Quoting::new(["support@shop.example", "Shop"], true);
        let new_text = |text: &str| quoting.new_text(text);
        for ending in endings {
            let text = format!("谢谢。\nFrom: Shanghai, to: Paris\n\n{ending}");
            assert_eq!(new_text(&text), "谢谢。\nFrom: Shanghai, to: Paris", "{ending}");
            assert_eq!(quoting.fold(&text).iter().map(|(_, part)| *part).collect::<String>(), text);
        }
        assert_eq!(new_text("> only a quote"), "> only a quote");
        for passed_on in [
            "-- \nRuth\nOtherwise I will take legal action.",
            "-- \n李明\n我要找人工",
            "The seller wrote:\nno refunds",
            "On 11 December 2026 the driver wrote:\nleft in the shed\nWe have no shed.",
            "On 11 December 2026 the driver wrote:\n> left in the shed",
            "From: Ruth\nTo: support@shop.example\nDate: 14 December 2026\nMessage: no poles",
            "-----Original Message-----\nFrom: Ruth\nSent: Monday\nTo: Shop\n\nno poles",
            "Begin forwarded message:\n\n> From: Ruth\n> no poles",
        ] {
            let text = format!("Hello,\n{passed_on}");
            assert_eq!(new_text(&text), text);
        }
        let form = "Name: Ruth\n--\nOrder TN2048\n> 3 poles are missing";
        assert_eq!(Quoting::new(["Shop"], false).new_text(form), form);
        let postscript = "Hello\n-- \nGil\nPS please cancel order 9";
        assert_eq!(new_text(postscript), postscript);
    }

    #[test]
    fn answers_typed_into_a_quote_stay_open() {
        let (item, body) = (Item::FromSeat { seat: tidegate_model::SeatId(1) }, b"Hello.\nWhich colour?\nWhich size?\nHow many?");
        let thread = [TranscriptItem { n: 1, at: tidegate_model::Timestamp(0), item, body: body[..].into() }];
        let quoting = Quoting::new(["Shop"], true).after(&thread);
        let quote =
            "See below\n-----Original Message-----\nFrom: Shop\n\nHello.\nWhich colour? Red\nWhich size?\n42\nHow many?\n-- \nChen";
        assert_eq!(quoting.new_text(quote), "See below\n\nWhich colour? Red\n\n42");
        assert_eq!(quoting.new_text("Yes\n> Hello. Which\n> colour?\n> Which size? 42"), "Yes\n\n> Which size? 42");
    }
}
