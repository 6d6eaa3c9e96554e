//! Satisfaction surveys as plain text, for channels that cannot show buttons.
//!
//! All questions go out in one message, so a survey costs one reply of the provider's allowance. The customer answers with numbers.
//! Anything else that they send ends the survey and is an ordinary message. The state is in memory only.

use tidegate_model::survey::{Question, Questions, Word};
use tidegate_model::{ContactId, EventId};

/// How long a number counts as an answer.
const OPEN_S: u64 = 24 * 3_600;

/// One customer's survey.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Survey {
    /// The language of the customer's last text, when known.
    is_chinese: Option<bool>,
    contact: ContactId,
    unanswered: Vec<Question>,
    until_s: u64,
    /// The last message that answered, so that a repeated callback does not answer the next question.
    last: Option<(EventId, Vec<Word>)>,
}

impl Survey {
    /// Opens a survey and gives the message that asks it.
    pub fn ask(&mut self, contact: ContactId, questions: Questions, now_s: u64) -> String {
        (self.contact, self.unanswered, self.until_s, self.last) = (contact, questions.iter().collect(), now_s + OPEN_S, None);
        match self.is_chinese {
            Some(is_chinese) => wording(&self.unanswered, is_chinese),
            None => format!("{}\n\n{}", wording(&self.unanswered, true), wording(&self.unanswered, false)),
        }
    }

    pub fn close(&mut self) {
        self.unanswered.clear();
    }

    /// Reads a customer's text. Gives its answers, or nothing for an ordinary message.
    pub fn read(&mut self, event: EventId, text: &str, now_s: u64) -> Option<(ContactId, Vec<Word>)> {
        if let Some((_, words)) = self.last.as_ref().filter(|(last, _)| *last == event) {
            return Some((self.contact, words.clone()));
        }
        let Some(words) = answers(&self.unanswered, text).filter(|_| now_s < self.until_s) else {
            self.close();
            // Placeholders are in both languages, and numbers in neither.
            if !text.starts_with('[') && text.chars().any(char::is_alphabetic) {
                self.is_chinese = Some(text.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c)));
            }
            return None;
        };
        self.unanswered.drain(..words.len());
        self.last = Some((event, words.clone()));
        Some((self.contact, words))
    }
}

/// The text as answers to the first of these questions, if it is nothing else.
fn answers(questions: &[Question], text: &str) -> Option<Vec<Word>> {
    let mut questions = questions.iter();
    let numbers = text.split(|c: char| c.is_whitespace() || ",，、;；".contains(c)).filter(|number| !number.is_empty());
    let words: Option<Vec<Word>> = numbers.map(|number| Word::new(*questions.next()?, number.parse().ok()?)).collect();
    words.filter(|words| !words.is_empty())
}

fn wording(questions: &[Question], is_chinese: bool) -> String {
    let pick = |chinese, english| if is_chinese { chinese } else { english };
    let mut lines = vec![match questions {
        [_] => pick("请回复一个数字，评价本次服务。", "Please rate this conversation by replying with a number."),
        _ => pick(
            "请评价本次服务：按顺序回复数字，用空格分开。",
            "Please rate this conversation. Reply with one number for each question, separated by spaces.",
        ),
    }];
    lines.extend(questions.iter().map(|question| match question {
        Question::Solved => pick("您的问题解决了吗？（1 已解决，0 未解决）", "Was your issue resolved? (1 = yes, 0 = no)"),
        Question::Satisfied => {
            pick("您对本次服务满意吗？（1 到 5，5 为非常满意）", "How satisfied are you? (1 to 5, 5 = very satisfied)")
        }
        Question::Recommends => pick(
            "您愿意向他人推荐我们吗？（0 到 10，10 为非常愿意）",
            "How likely are you to recommend us? (0 to 10, 10 = very likely)",
        ),
    }));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked() -> Survey {
        let mut survey = Survey::default();
        survey.ask(ContactId(7), Questions::of(&Question::ALL), 0);
        survey
    }

    fn values(survey: &mut Survey, event: u128, text: &str, now_s: u64) -> Option<Vec<u8>> {
        survey.read(EventId(event), text, now_s).map(|(_, words)| words.iter().map(|word| word.value()).collect())
    }

    #[test]
    fn numbers_answer_in_order_and_a_repeat_answers_nothing_new() {
        let mut survey = asked();
        assert_eq!(values(&mut survey, 1, "1", 0), Some(vec![1]));
        assert_eq!(values(&mut survey, 1, "1", 0), Some(vec![1]));
        assert_eq!(values(&mut survey, 2, " 5，10 ", 0), Some(vec![5, 10]));
        assert_eq!(values(&mut survey, 3, "1", 0), None, "nothing is left to answer");
    }

    #[test]
    fn anything_else_is_a_message_and_ends_the_survey() {
        for text in ["4417", "1 6", "1 more thing", "1 5 9 1", " "] {
            let mut survey = asked();
            assert_eq!((values(&mut survey, 1, text, 0), values(&mut survey, 2, "1", 0)), (None, None), "{text}");
        }
        assert_eq!(values(&mut asked(), 1, "1", OPEN_S), None);
    }

    #[test]
    fn it_asks_in_the_customers_language() {
        for (wrote, languages) in [("在吗", (true, false)), ("Hello", (false, true)), ("[图片 image]", (true, true))] {
            let mut survey = Survey::default();
            survey.read(EventId(1), wrote, 0);
            let text = survey.ask(ContactId(7), Questions::of(&[Question::Solved]), 0);
            assert_eq!((text.contains("解决"), text.contains("resolved")), languages, "{text}");
        }
    }
}
