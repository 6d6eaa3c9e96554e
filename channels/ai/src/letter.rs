//! The question in an e-mail: its text without greeting, sign-off and signature. The text begins with the subject, if there is one.

use tidegate_answers::Act;

const GREETINGS: [&str; 14] = [
    "hi",
    "hello",
    "hey",
    "dear",
    "good morning",
    "good afternoon",
    "good evening",
    "greetings",
    "to whom it may concern",
    "你好",
    "您好",
    "尊敬的",
    "亲爱的",
    "客服",
];
const SIGN_OFFS: [&str; 27] = [
    "thanks",
    "thank you",
    "many thanks",
    "thanks a lot",
    "thank you very much",
    "thanks in advance",
    "thank you in advance",
    "thanks and regards",
    "regards",
    "kind regards",
    "best regards",
    "warm regards",
    "best",
    "best wishes",
    "all the best",
    "cheers",
    "sincerely",
    "yours",
    "yours sincerely",
    "yours faithfully",
    "谢谢",
    "多谢",
    "感谢",
    "此致",
    "祝好",
    "顺祝商祺",
    "谢谢你们",
];
const FOOTERS: [&str; 4] = ["sent from my", "get outlook for", "发自我的", "[附件 attachment]"];
/// Words that a name, a title or an address does not have.
const SENTENCE_WORDS: [&str; 18] = [
    "ps", "also", "but", "i", "i'm", "my", "me", "you", "your", "please", "order", "is", "was", "has", "have", "not", "it", "want",
];
const SENTENCE_SIGNS: [&str; 9] = ["p.s", "另", "我", "请", "订单", "了", "没", "但", "还"];
/// Words that ask for something, in English and Chinese.
const REQUEST_WORDS: [&str; 13] =
    ["please", "cancel", "refund", "change", "also", "want", "need", "urgent", "immediately", "wrong", "broken", "damaged", "ps"];
const REQUEST_SIGNS: [&str; 12] =
    ["new address", "p.s", "另外", "还有", "顺便", "请帮", "帮我", "我要", "取消", "退款", "改地址", "新地址"];
/// Sentences that ask for nothing but an answer.
const COURTESIES: [&str; 10] = [
    "please advise",
    "please help",
    "please let me know",
    "can you help",
    "could you help",
    "can you help me",
    "please",
    "i have a question",
    "请问一下",
    "我想问一下",
];
/// Where a second question begins without a comma.
const JOINS: [&str; 9] =
    [" and can ", " and could ", " and do ", " and is ", " and i ", " and how ", " and what ", " and when ", " and where "];
/// Words of a subject that say nothing of the matter.
const LABEL_WORDS: [&str; 16] = [
    "question",
    "questions",
    "enquiry",
    "inquiry",
    "query",
    "about",
    "order",
    "help",
    "hello",
    "quick",
    "咨询",
    "问题",
    "关于",
    "订单",
    "请问",
    "的",
];
/// A longer subject says something of its own: so many words, or twice as many Chinese characters.
const SUBJECT_WORDS_MAX: usize = 4;
/// Longest greeting, and longest name after a sign-off on its line.
const NAME_CHARS_MAX: usize = 30;
/// More lines than this after a sign-off are the letter's own.
const SIGNATURE_LINES_MAX: usize = 8;
const PAUSES: [char; 8] = [',', '!', '.', ':', '，', '！', '。', '：'];
const SENTENCE_ENDS: [char; 6] = ['?', '？', '.', '。', '!', '！'];
const QUESTION_MARKS: [char; 2] = ['?', '？'];

/// What is left of the text; empty if it only says hello and thanks. Paragraphs stay apart.
pub fn essence(text: &str) -> String {
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let ends_at = |at: &usize| {
        let rest = lines[at + 1..].iter().filter(|line| !line.is_empty());
        let is_signature =
            rest.clone().count() <= SIGNATURE_LINES_MAX && rest.clone().all(|line| is_footer(line) || !is_sentence(line));
        is_signature && (is_sign_off(lines[*at]) || is_footer(lines[*at]))
    };
    // A subject may be "Thanks", and a letter may begin with that word.
    let end = (0..lines.len()).filter(|at| *at > 0 || lines.len() <= 2).find(ends_at).unwrap_or(lines.len());
    let kept: Vec<&str> = lines[..end].iter().map(|line| without_thanks(without_greeting(line))).collect();
    let paragraphs = kept.split(|line| line.is_empty()).filter(|lines| !lines.is_empty());
    paragraphs.map(|lines| lines.join("\n")).collect::<Vec<_>>().join("\n\n")
}

/// The lines at the end of a letter that [`essence`] takes for its signature.
pub(crate) fn signature(text: &str) -> Vec<String> {
    let essence = essence(text);
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty()).rev();
    let after_essence = lines.take_while(|line| !essence.lines().any(|kept| !kept.is_empty() && line.contains(kept)));
    after_essence.filter(|line| !essence.is_empty() && !is_sign_off(line)).map(str::to_owned).collect()
}

/// The text without the lines that are known to say nothing: a mail program's footer, and the `signature` of the sender's last letter.
pub(crate) fn without_signature(text: &str, signature: &[String]) -> String {
    let lines = text.lines().map(str::trim).filter(|line| !is_footer(line) && !signature.iter().any(|known| known == line));
    lines.collect::<Vec<_>>().join("\n")
}

/// Whether the essence of a letter wants something done, so that instructions are no answer.
pub fn asks_for_action(essence: &str) -> bool {
    !matches!(Act::of(without_subject(essence).unwrap_or(essence)), Act::Question | Act::Remark)
}

/// The essence of a letter without its first line, if that may be a subject that only names the matter.
pub fn without_subject(essence: &str) -> Option<&str> {
    let (first, rest) = essence.split_once("\n\n").filter(|(first, _)| !first.contains('\n'))?;
    let words = first.split_whitespace().count().max(first.chars().filter(|sign| !sign.is_ascii()).count().div_ceil(2));
    (words <= SUBJECT_WORDS_MAX || rest.contains(first)).then_some(rest)
}

/// Whether the essence of a letter says more than one thing, so that one answer may leave something undone. A remark beside a
/// question counts: nothing here can tell "I ordered on Monday" from "You charged me twice".
pub fn has_several_matters(essence: &str) -> bool {
    let lower = essence.to_lowercase();
    let is_label = |(subject, text): &(&str, &str)| !subject.contains('\n') && only_names_the_matter(subject, text);
    let text = lower.split_once("\n\n").filter(is_label).map_or(&*lower, |(_, text)| text);
    let matters = |paragraph: &str| {
        // Mail programs wrap English lines inside sentences. In Chinese, a space is a pause.
        let is_chinese = paragraph.chars().any(is_han);
        let joined = JOINS.iter().fold(paragraph.replace('\n', " "), |text, join| text.replace(join, &format!(",{join}")));
        let ends = |sign: char| SENTENCE_ENDS.contains(&sign) || ",;，；".contains(sign) || is_chinese && sign == ' ';
        joined.split_inclusive(ends).filter(|clause| is_matter(clause)).count()
    };
    text.split("\n\n").map(matters).sum::<usize>() > 1
}

fn is_han(sign: char) -> bool {
    ('\u{4e00}'..='\u{9fff}').contains(&sign)
}

/// Both are in lower case.
fn only_names_the_matter(subject: &str, text: &str) -> bool {
    let is_new = |word: &&str| word.len() > 3 && word.is_ascii() && !text.contains(*word) && !LABEL_WORDS.contains(word);
    let words: Vec<&str> = subject.split(|sign: char| !sign.is_alphabetic()).filter(is_new).collect();
    let bare = LABEL_WORDS.iter().fold(subject.to_owned(), |subject, word| subject.replace(word, ""));
    let signs = bare.chars().filter(|sign| is_han(*sign) && !text.contains(*sign)).count();
    let asks = is_request(subject) || SENTENCE_SIGNS.iter().any(|sign| bare.contains(sign));
    words.is_empty() && signs == 0 || !asks && words.len() <= 1 && signs <= 2
}

/// `clause` is in lower case.
fn is_matter(clause: &str) -> bool {
    let bare = clause.trim_matches(|sign: char| !sign.is_alphanumeric());
    let is_long = bare.split_whitespace().count() >= 3 || bare.chars().filter(|sign| is_han(*sign)).count() >= 4;
    !COURTESIES.contains(&bare) && (is_long || is_request(clause))
}

/// `sentence` is in lower case.
fn is_request(sentence: &str) -> bool {
    let bare = sentence.trim().trim_end_matches(SENTENCE_ENDS);
    let has_word = bare.split(|sign: char| !sign.is_alphanumeric()).any(|word| REQUEST_WORDS.contains(&word));
    let asks = sentence.contains(QUESTION_MARKS) || has_word || REQUEST_SIGNS.iter().any(|sign| sentence.contains(sign));
    asks && !bare.is_empty() && !COURTESIES.contains(&bare)
}

fn is_footer(line: &str) -> bool {
    line == "--" || FOOTERS.iter().any(|footer| line.to_lowercase().starts_with(footer))
}

fn is_sentence(line: &str) -> bool {
    let lower = line.to_lowercase();
    let words = || lower.split_whitespace().map(|word| word.trim_matches(PAUSES));
    is_request(&lower)
        || line.contains(QUESTION_MARKS)
        || line.split_whitespace().filter(|word| word.len() > 3 && word.starts_with(char::is_lowercase)).count() >= 3
        || line.ends_with('。')
        || words().count() > 12
        || !is_sign_off(line) && words().any(|word| SENTENCE_WORDS.contains(&word))
        || SENTENCE_SIGNS.iter().any(|sign| lower.contains(sign))
}

fn is_short(text: &str) -> bool {
    text.chars().count() <= NAME_CHARS_MAX && !text.contains(QUESTION_MARKS)
}

fn is_sign_off(line: &str) -> bool {
    let (words, name) = line.split_once(PAUSES).unwrap_or((line, ""));
    SIGN_OFFS.contains(&words.trim().to_lowercase().as_str())
        && is_short(name)
        && !is_request(&name.to_lowercase())
        && name.split_whitespace().count() <= 2
        && (name.is_ascii() || name.chars().count() <= 4)
}

fn without_greeting(line: &str) -> &str {
    let (first, rest) = line.split_once(PAUSES).unwrap_or((line, ""));
    let lower = first.to_lowercase();
    let begins =
        |word: &&str| lower.strip_prefix(*word).is_some_and(|rest| !word.is_ascii() || rest.is_empty() || rest.starts_with(' '));
    let is_address = first.split_whitespace().count() <= 5 && (first.is_ascii() || first.chars().count() <= 8);
    if is_short(first) && is_address && GREETINGS.iter().any(begins) { rest.trim() } else { line }
}

/// "Where is it? Thanks, Wei" on one line.
fn without_thanks(line: &str) -> &str {
    let ends = line.match_indices(SENTENCE_ENDS).map(|(at, mark)| at + mark.len());
    ends.into_iter().find(|end| is_sign_off(line[*end..].trim())).map_or(line, |end| &line[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_question_stays_and_the_courtesies_go() {
        for (letter, expected) in [
            (
                "Parcel\n\nDear Sir or Madam,\n\nWhere is it?\n\nKind regards,\nWei Wang\nSales agent, Acme Ltd",
                "Parcel\n\nWhere is it?",
            ),
            ("Hi, where is it? Thanks, Wei", "where is it?"),
            ("Where is it?\n\nSent from my iPhone", "Where is it?"),
            ("尊敬的客服：\n您好！怎么退货？\n谢谢！\n王伟", "怎么退货？"),
            ("Thanks!\nWei", ""),
            ("History of my order\n\nThanks\nBut where is it?", "History of my order\n\nThanks\nBut where is it?"),
            ("Where is it?\nThanks\nPS cancel the other one", "Where is it?\nThanks\nPS cancel the other one"),
            ("Thanks, but it has not come", "Thanks, but it has not come"),
            ("谢谢，但是还没有收到", "谢谢，但是还没有收到"),
        ] {
            assert_eq!(essence(letter), expected);
        }
    }

    #[test]
    fn a_second_request_is_noticed_wherever_it_stands() {
        for (letter, expected) in [
            ("How much is delivery? And can I pay on account?", true),
            ("Cancel order 9912 immediately\n\nHow do I track my order?", true),
            ("How much is delivery?\n\nThanks\nNew address: 4 Mill Lane", true),
            ("运费多少钱？\n谢谢，另外退款", true),
            ("Refund?\n\nHow do I get a refund?", false),
            ("How long does a refund take and can I get an invoice?", true),
            ("退款多久到账，顺便把地址改成北京路5号", true),
            ("什么时候发货 发票也要开", true),
            ("您好，我要退货，\n怎么开发票？", true),
            ("订单5512不要了\n\n退款多久到账？", true),
            ("Charged twice for order 5512\n\nHow long does a refund take?", true),
            ("How long does a refund take? You charged my card twice.", true),
            ("Hi, wrong item delivered,\nHow long does a refund take?", true),
            ("How long does a refund take?\n\nRegards\nAnn\nThe kettle caught fire yesterday.", true),
            ("关于退款的咨询\n\n您好！请问，退款多久到账？\n谢谢\n王伟", false),
            ("Delivery costs\n\nHello,\n\nHow much is delivery, please?", false),
            ("Parcel\n\nCould you please tell me\nwhere it is?? Please advise.", false),
        ] {
            assert_eq!(has_several_matters(&essence(letter)), expected, "{letter}");
        }
    }

    #[test]
    fn a_request_is_no_signature_and_no_mere_subject() {
        for letter in [
            "How much is delivery?\nThanks\nI was charged twice for order 12\nDee",
            "运费多少钱\n谢谢\n订单12扣了两次款\n李明",
            "How much is delivery?\n---------- Forwarded message ---------\nFrom: Ann\nLamp caught fire",
        ] {
            assert_eq!(essence(letter), letter);
        }
        assert_eq!(without_subject("Order 12 charged twice, please fix\n\nHow much is delivery?"), None);
        assert_eq!(without_subject("A question\n\nHow much is delivery?"), Some("How much is delivery?"));
    }
}
