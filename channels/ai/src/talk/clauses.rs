//! Finds what a message says besides a request or a code, such as an order number, so that it is not lost.

use tidegate_answers::{Act, Formula, asks, has_question_word, has_subject};

/// The most English words, and Chinese characters, of a phrase such as "I think the order number is".
const INTRODUCTION: (usize, usize) = (6, 9);
/// The same for a failed answer such as "no idea".
pub(super) const ANSWER: (usize, usize) = (2, 3);
const DENIALS: [&str; 5] = ["not ", "n't ", "不是", "不要", "别"];
const STOPS: [char; 9] = [',', '，', '.', '。', ';', '；', '!', '！', '\n'];

pub(super) fn is_longer(text: &str, (words, characters): (usize, usize)) -> bool {
    text.split_whitespace().count() > words || text.chars().filter(|sign| !sign.is_ascii()).count() > characters
}

pub(super) fn is_question(text: &str) -> bool {
    has_question_word(text) || text.contains(['?', '？', '吗'])
}

/// The clauses that are about something else than this code. Only a few words before it introduce it. After a denial, all the text.
pub(super) fn beside_code(text: &str, code: &str) -> String {
    let start =
        text.to_ascii_lowercase().find(&code.to_ascii_lowercase()).or_else(|| text.find(|sign: char| sign.is_ascii_digit()));
    let Some(start) = start else { return String::new() };
    let before = text[..start].trim_end_matches(is_in_code);
    let (earlier, introduction) = before.rsplit_once(STOPS).unwrap_or(("", before));
    if DENIALS.iter().any(|denial| introduction.to_lowercase().contains(denial)) {
        return text.to_owned();
    }
    let introduction = Some(introduction).filter(|words| is_longer(words, INTRODUCTION) || Act::of(words) == Act::Complaint);
    let clauses =
        earlier.split(STOPS).chain(introduction).chain(text[start..].trim_start_matches(is_in_code).split(STOPS)).map(str::trim);
    let is_about_something = |clause: &&str| has_subject(clause) && Formula::of(clause).is_none();
    clauses.filter(is_about_something).collect::<Vec<_>>().join(", ")
}

/// The clauses that neither ask a question nor make the request. Without a question, the first wish is the request.
pub(super) fn beside_request(text: &str) -> Vec<&str> {
    let clauses: Vec<_> = text.split_inclusive(|sign| STOPS.contains(&sign) || matches!(sign, '?' | '？')).collect();
    let is_courtesy = |clause: &str| Formula::of(clause).is_some_and(|formula| formula != Formula::No);
    let Some(request) = (clauses.iter().position(|clause| is_question(clause) && !is_courtesy(clause)))
        .or_else(|| clauses.iter().position(|clause| asks(clause) && !is_courtesy(clause)))
        .or_else(|| clauses.iter().position(|clause| !is_courtesy(clause)))
    else {
        return Vec::new();
    };
    let statements = clauses.into_iter().enumerate().filter(|(_, clause)| !is_question(clause)).filter_map(|(at, clause)| {
        let clause = clause.trim().trim_end_matches(STOPS);
        match clause.rfind(|sign: char| sign.is_ascii_digit()) {
            // What precedes a code only introduces it.
            Some(digit) if at == request => {
                let rest = clause[digit..].trim_start_matches(is_in_code).trim();
                Some(rest).filter(|rest| is_longer(rest, ANSWER) && !asks(rest) && !rest.starts_with('的'))
            }
            Some(_) => Some(clause).filter(|clause| !beside_code(clause, first_code(clause)).is_empty()),
            None => (at != request).then_some(clause),
        }
    });
    let is_denial = |clause: &str| DENIALS.iter().any(|denial| clause.to_lowercase().contains(denial));
    statements.filter(|clause| (has_subject(clause) || is_denial(clause)) && !is_courtesy(clause)).collect()
}

const fn is_in_code(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || sign == '-'
}

fn first_code(text: &str) -> &str {
    text.split(|sign| !is_in_code(sign)).find(|word| word.contains(|sign: char| sign.is_ascii_digit())).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_an_introduction_and_courtesies_go_with_a_code() {
        for plain in [
            "A1001",
            "Sure, it's a1001",
            "#A1001, thanks!",
            "A1001 please",
            "单号：A1001 麻烦了",
            "应该是A1001吧",
            "我的订单号是A1001",
        ] {
            assert_eq!(super::beside_code(plain, "A1001"), "", "{plain}");
        }
        for more in [
            "A1001 please cancel it",
            "A1001 except the kettle",
            "A1001 只退一件",
            "A1001 退10元",
            "don't refund A1001",
            "别退A1001",
        ] {
            assert_ne!(super::beside_code(more, "A1001"), "", "{more}");
        }
    }

    #[test]
    fn a_statement_beside_a_request_is_kept() {
        for (text, kept) in [
            ("孩子吃了过敏住院了，我的订单B6025到哪了", "孩子吃了过敏住院了"),
            ("帮我查一下订单B6026少发了一件", "少发了一件"),
            ("帮我查一下订单，上次的是假货", "上次的是假货"),
            ("订单B6027发货了吗？不要了", "不要了"),
            ("我的订单B6032到哪了？不是我的", "不是我的"),
            ("What is the status of my order B6008? I did not get it.", "I did not get it"),
            ("Has my order B6017 shipped? I don't want it.", "I don't want it"),
            ("Where is my order? 2 cups were broken last time.", "2 cups were broken last time"),
        ] {
            assert_eq!(super::beside_request(text), [kept], "{text}");
        }
        for plain in [
            "你好，请帮我查一下订单B6037，谢谢啦",
            "在吗？帮我查一下订单B6037的物流状态",
            "订单B6027发货了没",
            "has my order B6038 shipped",
            "Hello, has my order B6038 shipped? Thank you!",
            "Where is my order? The number is B6038.",
            "Order B6038, where is it?",
        ] {
            assert_eq!(super::beside_request(plain), [""; 0], "{plain}");
        }
    }
}
