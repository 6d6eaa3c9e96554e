//! What a customer is told who asks about his own contact: whether a machine writes to him, why nobody comes, why he was passed on.
//!
//! The words are made of what is true of his contact alone: who has it, the reason that its transcript names, his place where one is known. Nothing
//! of other customers, agents or scores is in them. [`asked`] says what is an aside of this kind; an AI agent leaves it to whoever answers here
//! (`AiAgent::leaves_asides`), so that it is answered once, whether a machine has the customer or nobody. A person who serves him answers
//! for himself. It refuses to know ports and clocks.

use tidegate_answers::dialogue::LABELS;
use tidegate_answers::signals::{Aside, Language, Mood, Signals, Topics, wants_person};
use tidegate_model::output::{About, HandOver, HandOverReason, Item};
use tidegate_model::port::{Standing, TranscriptItem};
use tidegate_model::{Millis, SeatId};

/// Items before a question that its answer looks back on.
pub const LOOK_BACK: u32 = 200;
/// The same question is answered again after this time, or when something has changed.
const AGAIN: Millis = Millis(60_000);

/// Who has a contact that no person has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Has {
    /// An AI agent.
    Machine,
    /// Nobody: it waits for a person.
    Nobody,
    /// Nobody, and the customer wants to be answered later.
    Later,
}

/// A contact, as far as its customer may know.
#[derive(Clone, Copy, Debug)]
pub struct Contact<'a> {
    /// Who has it.
    pub has: Has,
    /// Where it stands in its queue.
    pub standing: Option<Standing>,
    /// Its transcript: [`LOOK_BACK`] items before the question, and what came after it.
    pub items: &'a [TranscriptItem],
}

/// What a message asks of the contact itself. Whoever asks an AI agent for a person, is angry, or writes of something that is people's gets a
/// person and no explanation; to whoever waits already, that he asks for one is a question why nobody comes.
pub fn asked(text: &str, has: Has) -> Option<About> {
    let aside = Aside::of(text).filter(|aside| has != Has::Machine || *aside != Aside::HowLong).map(|aside| match aside {
        Aside::Machine => About::Machine,
        Aside::Nobody | Aside::HowLong => About::Wait,
        Aside::HandOver => About::HandOver,
        Aside::Answer => About::Answer,
    });
    if has != Has::Machine {
        return aside.or_else(|| wants_person(text).then_some(About::Wait));
    }
    aside.filter(|_| {
        let signals = Signals::of(text);
        !signals.wants_person && signals.topics == Topics::default() && signals.mood != Mood::Angry
    })
}

impl Contact<'_> {
    /// What is said to the message with this number; nothing where it is no such question, or was answered.
    pub fn explain(&self, of: u32, is_machine: impl Fn(SeatId) -> bool) -> Option<(About, String)> {
        let question = self.items.iter().find(|item| item.n == of && item.item == Item::FromCustomer)?;
        let text = std::str::from_utf8(&question.body).ok()?;
        let about = asked(text, self.has)?;
        let is_wish = Aside::of(text).is_none();
        if is_wish && !self.waited(question) || self.was_told(of, about, question) {
            return None;
        }
        let words = Words { chinese: Signals::of(text).language == Language::Chinese };
        let mut said = words.of(LABELS[0], LABELS[1]).to_owned();
        said.push_str(&self.reason(about, words, is_machine));
        said.push_str(&self.place(words));
        Some((about, said))
    }

    /// Whether he waited for a person when he wrote this. Whoever begins with "a person, please", or says so to a machine, has only just begun to.
    fn waited(&self, question: &TranscriptItem) -> bool {
        let before = self.items.iter().take_while(|item| item.n < question.n);
        let since = before.fold(None, |since, item| match item.item {
            Item::Queued { .. } => Some(item.at),
            Item::Assigned { .. } => None,
            _ => since,
        });
        since.is_some_and(|since| since < question.at)
    }

    /// Whether this question, or the same one a moment ago, was answered, and nothing has changed since.
    fn was_told(&self, of: u32, about: About, question: &TranscriptItem) -> bool {
        let mut told = None;
        for item in self.items {
            match item.item {
                Item::Explained { of: other, .. } if other == of => return true,
                Item::Explained { about: other, .. } if other == about && item.n < of => told = Some(item.at),
                Item::Began { .. } | Item::Queued { .. } | Item::Assigned { .. } | Item::CallbackAsked { .. } => told = None,
                _ => {}
            }
        }
        told.is_some_and(|at| question.at.since(at) < AGAIN)
    }

    fn reason(&self, about: About, words: Words, is_machine: impl Fn(SeatId) -> bool) -> String {
        let with_machine = self.has == Has::Machine;
        let said = match about {
            About::Machine if with_machine => {
                words.of("You are chatting with an AI assistant, not a person.", "正在回复您的是智能助手，不是真人。")
            }
            About::Machine => {
                words.of("This message is automatic: nobody has joined you yet.", "这是一条自动消息，目前还没有坐席接入。")
            }
            About::Wait if with_machine => words.of(
                "The AI assistant is helping you. You are not in the queue for a person yet.",
                "目前由智能助手为您服务，尚未请求人工。",
            ),
            About::Wait => words.of(
                "You are in the queue: the next available agent who can help will join you.",
                "您正在排队：能处理您问题的坐席一有空就会接入。",
            ),
            About::HandOver => return self.passed_on(words),
            About::Answer => {
                let last = self.items.iter().rev().find_map(|item| match item.item {
                    Item::FromSeat { seat } => Some(is_machine(seat)),
                    _ => None,
                });
                match last {
                    Some(true) => words.of(
                        "The AI assistant chose the prepared answer that comes nearest to your question. It may be wrong: please rephrase, or ask for a person.",
                        "该回答由智能助手自动选出，是本公司已有答案中与您的问题最接近的一条，可能有误。您可以换个说法，或转人工。",
                    ),
                    Some(false) => words.of("A person wrote it.", "那是人工坐席写的。"),
                    None => words.of("You have not had an answer yet.", "目前还没有给过您答复。"),
                }
            }
        };
        said.to_owned()
    }

    /// Why he was passed on, by the newest transfer of his contact.
    fn passed_on(&self, words: Words) -> String {
        let mut passed = None;
        let mut why = None;
        for item in self.items {
            match item.item {
                Item::Began { .. } => (passed, why) = (None, None),
                Item::HandedOver { .. } | Item::HandedOverFor { .. } => why = item.item.hand_over_reason(),
                Item::Transferred => passed = Some(why.take()),
                _ => {}
            }
        }
        let Some(passed) = passed else {
            return words.of("Your chat has not been transferred.", "没有人转接过您的会话。").to_owned();
        };
        let Some(why) = passed else {
            return words.of("An agent transferred you to a colleague.", "坐席把您的会话转给了同事。").to_owned();
        };
        let general = |why: HandOver| match why {
            HandOver::Asked => words.of("you asked for one", "您要求人工服务"),
            HandOver::Marked => words.of("you are always served by a person", "您由人工直接服务"),
            HandOver::Topic => words.of("our staff handle this topic", "您提到的事情须由人工处理"),
            HandOver::Entry => words.of("people answer questions of this kind", "这类问题由人工回答"),
            HandOver::Approval => words.of("a person checks this answer before you get it", "这类答复须经人工确认"),
            HandOver::Returned => words.of("the assistant could not help you last time", "智能助手此前未能解决您的问题"),
            HandOver::Mood => words.of("you did not seem satisfied", "您似乎不太满意"),
            HandOver::Misses => words.of("the assistant was not sure of the answer", "智能助手没有把握回答"),
            HandOver::Long => words.of("the assistant had not solved this after several replies", "您与智能助手的对话已较长"),
            HandOver::Failure => words.of("the assistant is unavailable", "智能助手暂时无法工作"),
            HandOver::Budget => words.of("the assistant is busy", "智能助手目前提问过多"),
        };
        let because = match why {
            HandOverReason::General(why) => general(why),
            HandOverReason::Form => words.of("our staff follow up on your answers", "您填写的信息须由人工跟进"),
            HandOverReason::Picture => words.of("a person needs to look at what you sent", "您发送的内容须由人工查看"),
            _ => words.of("a person needs to complete your request", "您的请求须由人工办理"),
        };
        if words.chinese {
            format!("已为您转人工，因为{because}。")
        } else {
            format!("You were transferred to a person because {because}.")
        }
    }

    /// Where he stands, and what he can do.
    fn place(&self, words: Words) -> String {
        match (self.has, self.standing) {
            (Has::Machine, _) => {
                words.of(" Type \"agent\" at any time to talk to a person.", "随时输入“人工”即可转人工。").to_owned()
            }
            (Has::Later, _) => words
                .of(" You keep your place, and we will reply later as you asked.", "按您的要求稍后答复，您的位置保留。")
                .to_owned(),
            (Has::Nobody, None) => words.of(" You keep your place.", "您的位置保留。").to_owned(),
            (Has::Nobody, Some(Standing { position, waiting, wait, .. })) => {
                let minutes = wait.map(|wait| (wait.p50.0 / 60_000, wait.p90.0.div_ceil(60_000)));
                let span = match (minutes, words.chinese) {
                    (None, false) => "We cannot say yet how long it will take.".to_owned(),
                    (None, true) => "暂时还无法估计等待时间。".to_owned(),
                    (Some((_, ..=1)), false) => "Most likely within a minute.".to_owned(),
                    (Some((_, ..=1)), true) => "多半在一分钟以内。".to_owned(),
                    (Some((0, to)), false) => format!("Most likely within {to} minutes."),
                    (Some((0, to)), true) => format!("多半在 {to} 分钟以内。"),
                    (Some((from, to)), false) => format!("Most likely {from} to {} minutes.", to.max(from + 1)),
                    (Some((from, to)), true) => format!("多半需要 {from} 到 {} 分钟。", to.max(from + 1)),
                };
                if words.chinese {
                    format!("您排在第 {position} 位，共 {waiting} 位在等待。{span}")
                } else {
                    format!(" You are number {position} of {waiting} in the queue. {span}")
                }
            }
        }
    }
}

/// In which language he is answered.
#[derive(Clone, Copy)]
struct Words {
    chinese: bool,
}

impl Words {
    const fn of(self, english: &'static str, chinese: &'static str) -> &'static str {
        if self.chinese { chinese } else { english }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::port::WaitInterval;
    use tidegate_model::{ContactId, QueueName, Timestamp};

    const AI: SeatId = SeatId(9);

    /// Items a second apart, numbered from 1.
    fn items(said: &[(Item, &str)]) -> Vec<TranscriptItem> {
        crate::overseer::tests::items(&said.iter().zip(0..).map(|((item, text), at_s)| (at_s, *item, *text)).collect::<Vec<_>>())
    }

    const BEGAN: (Item, &str) = (Item::Began { contact: ContactId(1) }, "");
    const QUEUED: (Item, &str) = (Item::Queued { queue: QueueName(5) }, "");

    fn told(has: Has, standing: Option<Standing>, said: &[(Item, &str)]) -> Option<(About, String)> {
        let items = items(said);
        let of = items.iter().rfind(|item| item.item == Item::FromCustomer).expect("a question").n;
        Contact { has, standing, items: &items }.explain(of, |seat| seat == AI)
    }

    #[test]
    fn who_waits_hears_his_place_and_why_he_was_passed_on() {
        let wait = Some(WaitInterval { p50: Millis(130_000), p90: Millis(250_000) });
        let standing = Standing { queue: QueueName(5), position: 3, waiting: 7, wait, at: Timestamp(9) };
        let handed = (Item::HandedOver { why: HandOver::Misses }, "");
        let before = [BEGAN, QUEUED, (Item::Assigned { seat: AI }, ""), handed, (Item::Transferred, ""), QUEUED];
        let ask = |text: &str| told(Has::Nobody, Some(standing), &[&before[..], &[(Item::FromCustomer, text)]].concat());
        let (about, said) = ask("为什么转接").expect("an answer");
        assert_eq!(about, About::HandOver);
        assert_eq!(
            said,
            "【智能助手】已为您转人工，因为智能助手没有把握回答。您排在第 3 位，共 7 位在等待。多半需要 2 到 5 分钟。"
        );
        let (about, said) = ask("Why is nobody here?").expect("an answer");
        assert_eq!(about, About::Wait);
        assert!(said.ends_with("You are number 3 of 7 in the queue. Most likely 2 to 5 minutes."), "{said}");
        assert_eq!(ask("转人工").expect("he waits already").0, About::Wait);
        assert_eq!(ask("Where is my parcel?"), None);
        // Read when the machine had passed him on already: it was no question.
        let wish =
            [(Item::FromCustomer, "转人工"), (Item::HandedOver { why: HandOver::Asked }, ""), (Item::Transferred, ""), QUEUED];
        assert_eq!(told(Has::Nobody, Some(standing), &[&before[..3], &wish[..]].concat()), None);
    }

    #[test]
    fn whoever_has_a_machine_hears_so_and_a_wish_for_a_person_is_no_question() {
        let ask = |text: &str| {
            told(
                Has::Machine,
                None,
                &[BEGAN, QUEUED, (Item::Assigned { seat: AI }, ""), (Item::FromSeat { seat: AI }, "x"), (Item::FromCustomer, text)],
            )
        };
        let (about, said) = ask("are you a robot?").expect("an answer");
        assert_eq!(about, About::Machine);
        assert_eq!(
            said,
            "[Assistant] You are chatting with an AI assistant, not a person. Type \"agent\" at any time to talk to a person."
        );
        assert!(ask("Why did I get this answer?").expect("an answer").1.contains("comes nearest"));
        for text in ["how long does that take?", "转人工", "not a robot, get me an agent", "你是机器人吗，我要投诉到消协"]
        {
            assert_eq!(ask(text), None, "{text}");
        }
    }

    #[test]
    fn a_question_is_answered_once_and_again_when_something_changed() {
        let (ask, told_so) = ((Item::FromCustomer, "怎么还没人"), |of| (Item::Explained { of, about: About::Wait }, "…"));
        assert!(told(Has::Nobody, None, &[BEGAN, QUEUED, ask]).is_some());
        assert_eq!(told(Has::Nobody, None, &[BEGAN, QUEUED, ask, told_so(3)]), None);
        assert_eq!(told(Has::Nobody, None, &[BEGAN, QUEUED, ask, told_so(3), ask]), None, "a moment ago");
        assert!(told(Has::Nobody, None, &[BEGAN, QUEUED, ask, told_so(3), QUEUED, ask]).is_some());
    }
}
