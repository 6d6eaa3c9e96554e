//! Takes the quote of our e-mail out of a visitor's answer. A chat keeps no original, so a line goes only if it repeats that e-mail
//! or introduces it. Whatever else looks like a quote or a signature stays.

use crate::html::without_colours;
use crate::quotes::{Quoting, introduction, squeezed};

/// A shorter piece of one of our lines may be the visitor's own words.
const TELLING_BYTES: usize = 20;
/// Later lines are kept without being compared.
const COMPARED_LINES_MAX: usize = 2_000;
/// Lines of the header that a mail app puts above a quote.
const HEADER_LINES_MAX: usize = 8;

/// Our e-mail, which a quote repeats in order, perhaps in part and wrapped anew.
struct Letter {
    /// Its lines as [`compared`], joined.
    text: String,
    /// Where each of them begins, and the last one ends.
    breaks: Vec<usize>,
}

impl Letter {
    fn new(text: &str) -> Self {
        let mut letter = Self { text: String::new(), breaks: vec![0] };
        for line in text.lines() {
            letter.text += &compared(line);
            letter.breaks.push(letter.text.len());
        }
        letter
    }

    /// Where `line` ends in the letter, if it repeats a part of it. The quote has got as far as `from`.
    fn find(&self, line: &str, from: usize) -> Option<usize> {
        let (line, rest) = (compared(line), &self.text[from..]);
        if line.is_empty() {
            None
        } else if line.len() >= TELLING_BYTES {
            rest.find(&line).map(|at| from + at).or_else(|| self.text.find(&line)).map(|at| at + line.len())
        } else if self.breaks.binary_search(&from).is_err() && rest.starts_with(&line) {
            Some(from + line.len())
        } else {
            self.breaks.windows(2).find(|own| own[0] >= from && self.text[own[0]..own[1]] == line).map(|own| own[1])
        }
    }
}

/// A line without what quoting changes, including the brackets of a `[link][1]` in text made from HTML.
fn compared(line: &str) -> String {
    let line = squeezed(line).replace('：', ":");
    let mut parts = line.split('[');
    let first = parts.next().unwrap_or_default().to_owned();
    let text = parts.fold(first, |text, part| match part.split_once(']') {
        Some((number, rest)) if number.parse::<u8>().is_ok() => text + rest,
        _ => text + part,
    });
    text.replace(']', "")
}

/// How many lines at the start could introduce an e-mail of ours, in any language: "… wrote:", or a block of header fields.
fn heading(lines: &[&str], quoting: &Quoting, letter: &Letter) -> Option<usize> {
    let block = lines.iter().take(HEADER_LINES_MAX).take_while(|line| !line.is_empty() && letter.find(line, 0).is_none());
    let block = &lines[..block.count()];
    let is_field = |line: &&str| line.trim_start_matches('|').find([':', '：', '|']).is_some_and(|at| at <= 20);
    if block.first().is_some_and(|first| is_field(first) && quoting.is_ours(first))
        && block.iter().filter(|line| is_field(line)).count() >= 3
    {
        return Some(block.len());
    }
    // A wrapped line breaks within or just after the address.
    let count = if block.first()?.ends_with([':', '：']) { 1 } else { 2 };
    let words = block.get(..count)?.concat();
    let is_whole = count == 1 || block[0].starts_with("On ") && introduction(block).is_some() || block[0].ends_with(['<', '>']);
    let has_address = words.split('<').skip(1).any(|rest| rest.contains('@') && quoting.is_ours(rest));
    let is_attribution = has_address || introduction(&[&words]).is_some() && quoting.is_ours(&words);
    (is_whole && is_attribution && words.ends_with([':', '：'])).then_some(count)
}

/// `answer` without its quote of `letter`.
pub(crate) fn without_quote(answer: &str, letter: &str, quoting: &Quoting) -> String {
    let (letter, lines) = (Letter::new(letter), answer.lines().collect::<Vec<_>>());
    let uncoloured: Vec<_> = answer.lines().map(without_colours).collect();
    let bare: Vec<_> =
        uncoloured.iter().map(|line| line.trim_start_matches(|c: char| c == '>' || c.is_whitespace()).trim_end()).collect();
    let is_marked = |at: usize| lines[at].trim_start().starts_with('>');
    let next = |from: usize| (from..lines.len()).find(|at| !bare[*at].is_empty());
    let mut is_quote = vec![false; lines.len()];
    // Some apps mark no lines: everything below the heading is the quote, or was typed into it.
    let (mut at, mut reached, mut is_unmarked) = (0, 0, false);
    while let Some(start) = next(at).filter(|start| *start < COMPARED_LINES_MAX) {
        at = start + 1;
        let headed = heading(&bare[start..], quoting, &letter).and_then(|count| next(start + count));
        if let Some(first) = headed.filter(|first| letter.find(bare[*first], 0).is_some()) {
            let is_rule = |above: &usize| {
                let line = bare[*above];
                line.len() > 4 && line.chars().all(|c| "-_".contains(c))
                    || line.starts_with("--") && introduction(&[line]).is_some()
            };
            let rule = (0..start).rfind(|above| !bare[*above].is_empty()).filter(is_rule);
            is_quote[rule.unwrap_or(start)..first].fill(true);
            (at, reached, is_unmarked) = (first, 0, !is_marked(first));
        } else if let Some(end) = letter.find(bare[start], reached).filter(|_| is_unmarked || is_marked(start)) {
            (is_quote[start], reached) = (true, end);
        } else if let Some((number, link)) = bare[start].strip_prefix('[').and_then(|line| line.split_once("]: ")) {
            // The footnote of a link that stood in the quote.
            let mark = format!("[{number}]");
            let mut users = (0..start).filter(|above| lines[*above].contains(&mark)).peekable();
            let is_ours = quoting.is_ours(link) || letter.text.contains(link.trim_end_matches('/'));
            is_quote[start] = is_ours && users.peek().is_some() && users.all(|above| is_quote[above]);
        }
    }
    let mut kept = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let follows_quote = at > 0 && is_quote[at - 1];
        is_quote[at] |= bare[at].is_empty() && follows_quote;
        if !is_quote[at] {
            kept.push(*line);
        } else if !follows_quote {
            while kept.pop_if(|last| squeezed(last).is_empty()).is_some() {}
            kept.push("");
        }
    }
    kept.join("\n").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LETTER: &str = "Chen:\nRed or blue?\nIt costs 500 EUR at https://shop.example/lamp today.\n\n-- \nReply to continue.";

    fn own(answer: &str) -> String {
        without_quote(answer, LETTER, &Quoting::new(["support@shop.example", "Shop"], true))
    }

    #[test]
    fn our_letter_goes_in_every_style_of_quoting() {
        let marked = format!("> {}", LETTER.replace('\n', "\n> "));
        for quote in [
            marked.clone(),
            format!("On Mon, 7 Dec 2026 at 09:12, Shop <support@shop.example> wrote:\n{marked}"),
            format!("On Mon, 7 Dec 2026 at 09:12, Shop <\nsupport@shop.example> wrote:\n\n{marked}"),
            format!("> On 7 Dec 2026, at 09:12, Shop <support@shop.example> wrote:\n>\n{marked}"),
            format!("Am 07.12.2026 schrieb Shop <support@shop.example>:\n{marked}"),
            format!("在 2026-12-07 09:12:00，\"Shop\" <support@shop.example> 写道：\n\n{LETTER}"),
            format!("________________\nFrom: Shop\nSent: Monday\nTo: Wei\nSubject: Shop replied\n\n{LETTER}"),
            format!("------ 原始邮件 ------\n发件人: Shop\n发送时间: 2026-12-07\n收件人: Wei\n\n{LETTER}"),
            "> It costs 500 EUR at https://shop.example/lamp[1]\n> today.\n\n[1]: https://shop.example/lamp".to_owned(),
            "> It costs [🔴 500 EUR] at [https://shop.example/lamp][1] today.\n\n[1]: https://shop.example/lamp".to_owned(),
        ] {
            assert_eq!(own(&format!("Blue.\n\n{quote}")), "Blue.", "{quote}");
            assert_eq!(own(&format!("Blue.\n{quote}\n\nThanks.")), "Blue.\n\nThanks.", "{quote}");
        }
    }

    #[test]
    fn everything_else_stays() {
        for text in [
            "The error is:\n> card declined 51\nMy budget is\n>500 EUR\nwhat now?",
            "> only this line of mine",
            "On Mon, 28 Dec 2026, DHL <a@dhl.example> wrote:\n> Your parcel was destroyed",
            "On Mon, 2 Nov 2026, Shop <support@shop.example> wrote:\n> We will refund you.",
            "Ship it\nFrom: Shop\nTo: 5 Elm Street\nDate: 3 January\nand add a card",
            "Thanks\n-- \nWei\n5 Elm Street",
            "Red or blue?",
        ] {
            assert_eq!(own(text), text);
            assert_eq!(own(&format!("{text}\n\nOn 7 Dec 2026, Shop wrote:\n> Chen:\n> Red or blue?")), text);
        }
        assert_eq!(own("> Chen:\n> Red or blue?\n> Red\n> --\n> Reply to continue."), "> Red");
        let typed_in = LETTER.replace("blue?", "blue?\nRed").replace("today.", "today. Too much!");
        let kept = own(&format!("From: Shop\nSent: Monday\nTo: Wei\n\n{typed_in}"));
        assert_eq!(kept, "Red\nIt costs 500 EUR at https://shop.example/lamp today. Too much!");
    }
}
