//! The talk of a machine with one customer: it answers from a FAQ, and knows when it is a person's turn.
//!
//! [`Dialogue::begin`] and [`Dialogue::hear`] give a [`Turn`]: something to say, or a hand-over with its reason, the skill it wants and a
//! summary, so that nobody has to tell his story twice. A wish for a person is heard before anything else, in every state; whoever is
//! marked for a person never meets the machine. An agent may give the customer back ([`Dialogue::take_back`]), so often and no more.
//! `tests/answers/dialogue.rs` walks every state there is and holds that. Texts are marked as a machine's.
//!
//! What answers is not its matter: [`Dialogue::hear`] asks a FAQ at once, [`Dialogue::listen`] and [`Dialogue::reply`] leave room between them for
//! whatever takes its time. It refuses to know seats, queues and clocks: whoever drives it sends what is said here, and transfers; the place in the queue and the
//! transcript stay with the conversation.

use crate::act::Act;
use crate::answer::Answers;
use crate::faq::Entry;
use crate::formula::Formula;
use crate::matching::{has_subject, is_denied};
use crate::signals::{Language, Mood, Signals, Topic, is_solved};
use crate::steering::{ANYTHING_ELSE, GOODBYE, HOW_CAN_I_HELP};

/// When a machine gives up, at the latest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// Questions without an answer, in a row.
    pub misses_max: u8,
    /// Messages of the customer in all, since the machine has him.
    pub turns_max: u8,
    /// How often an agent may give the customer back.
    pub returns_max: u8,
}

impl Default for Patience {
    fn default() -> Self {
        Self { misses_max: 2, turns_max: 20, returns_max: 1 }
    }
}

/// Who answers questions of a kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mode {
    /// The machine alone.
    #[default]
    Alone,
    /// The machine drafts; a person approves or corrects it before the customer reads it.
    Assisted,
    /// A person alone.
    Person,
}

/// An answer that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// What is said.
    pub text: String,
    /// Where it comes from: the entry's name.
    pub source: Option<String>,
    /// What was wanted, as people are told it.
    pub intent: Option<String>,
    /// Whether the machine may say it.
    pub mode: Mode,
}

impl Found {
    /// An entry of a FAQ, in the mode that the FAQ itself says.
    pub fn of(entry: &Entry) -> Self {
        let mode = if entry.person { Mode::Person } else { Mode::Alone };
        Self { text: entry.answer.clone(), source: Some(entry.id.clone()), intent: entry.intent.clone(), mode }
    }

    /// What it is about: its intent, or its entry where that has none. Outcomes are counted, and trust is given, by this name.
    pub fn about(&self) -> Option<&str> {
        self.intent.as_deref().or(self.source.as_deref())
    }
}

/// The name of contacts about something that the machine was not to answer: they say nothing of how well it does.
pub fn left_to_people(about: &str) -> String {
    format!("{about} (people)")
}

/// Why a person has to go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Reason {
    /// The customer is marked for a person: elders are.
    Marked,
    /// The customer asked for one.
    Asked,
    /// A topic that a person takes.
    Topic(Topic),
    /// Questions of this kind are people's.
    Entry,
    /// A person sees answers to questions of this kind before the customer does.
    Approval,
    /// An agent gave the customer back once too often.
    Returned,
    /// The customer is angry, or unhappy without an answer.
    Mood,
    /// No answer, several times in a row.
    Misses,
    /// The talk has become long.
    Long,
    /// Something that the machine needs does not work: [`Dialogue::give_up`].
    Failure,
    /// What the machine may cost is spent: [`Dialogue::give_up`].
    Budget,
}

impl Reason {
    /// Its name in files and JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Marked => "marked",
            Self::Asked => "asked",
            Self::Topic(topic) => topic.name(),
            Self::Entry => "faq",
            Self::Approval => "approval",
            Self::Returned => "returned",
            Self::Mood => "mood",
            Self::Misses => "misses",
            Self::Long => "long",
            Self::Failure => "failure",
            Self::Budget => "budget",
        }
    }
}

/// What the machine does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Turn {
    /// It says something.
    Say {
        /// What, marked as a machine's words.
        text: String,
        /// The entry that answers, where one does.
        entry: Option<String>,
    },
    /// It hands over, and says so.
    HandOver {
        /// Why.
        reason: Reason,
        /// What the next agent should know about: the topic, or the `intent` of the entry that was asked for last.
        skill: Option<String>,
        /// What the customer reads.
        text: String,
        /// What the next agent reads.
        summary: String,
    },
    /// The customer says that he has what he came for: it takes its leave.
    End {
        /// What the customer reads.
        text: String,
    },
    /// It has handed over already and keeps silent.
    Silent,
}

/// One talk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dialogue {
    patience: Patience,
    pub(crate) misses: u8,
    pub(crate) turns: u8,
    returns: u8,
    pub(crate) over: bool,
    marked: bool,
    pub(crate) chinese: bool,
    /// Its driver chooses the language, so no text changes it.
    pub(crate) keeps_language: bool,
    /// The intent of the entry that was asked for last.
    intent: Option<String>,
    /// What the talk was about, as far as that became clear.
    pub(crate) about: Option<String>,
    /// The latest questions and the entries that answered them.
    story: Vec<(String, Option<String>)>,
}

/// What stands before a machine's words, in English and Chinese.
pub const LABELS: [&str; 2] = ["[Assistant] ", "【智能助手】"];

/// The reply to a question that has no answer, in English and Chinese. Such questions are found in the history by these words.
pub const NOT_SURE: [&str; 2] = [
    "I am not sure about that. Could you rephrase it? Or type \"agent\" to talk to a person.",
    "这个问题我没有把握。您可以换个说法，或输入“人工”转人工。",
];

/// What stands in a summary before the skill, in English and Chinese.
const ABOUT: [&str; 2] = ["about: ", "涉及: "];

/// The reason and the skill of a summary that a talk has written: whoever goes on after a restart hands over for the same.
pub fn handed_over(summary: &str) -> (&str, Option<&str>) {
    let mut lines = summary.lines();
    let reason = lines.next().and_then(|line| line.split_once(": ")).map_or("", |(_, reason)| reason);
    (reason, lines.next().and_then(|line| ABOUT.iter().find_map(|about| line.strip_prefix(about))))
}

/// Questions that a summary tells, and characters of each.
const STORY_MAX: usize = 4;
const STORY_CHARS_MAX: usize = 80;

impl Dialogue {
    /// A new talk in a language; `marked` for a person it is over before it begins.
    pub fn begin(patience: Patience, language: Language, marked: bool) -> (Self, Turn) {
        let mut dialogue = Self { patience, marked, chinese: language == Language::Chinese, ..Self::default() };
        let turn = if marked {
            dialogue.hand_over(Reason::Marked)
        } else {
            let text = dialogue.words(
                "Hello, I am the AI assistant. Ask me a question, or type \"agent\" at any time to talk to a person.",
                "您好，我是智能助手。请直接提问；随时输入“人工”即可转人工。",
            );
            Turn::Say { text, entry: None }
        };
        (dialogue, turn)
    }

    /// Whether a person has it now.
    pub fn is_over(&self) -> bool {
        self.over
    }

    /// Misses in a row, messages so far, and how often an agent gave the customer back: with the patience, [`Self::is_over`] and the mark, all
    /// that decides what comes next.
    pub fn counts(&self) -> [u8; 3] {
        [self.misses, self.turns, self.returns]
    }

    /// What its outcome speaks of: [`Found::about`] of the last answer, or [`left_to_people`] of what it was not to answer. Nothing where nothing was
    /// answered, or where what ended the talk has nothing to do with the answer.
    pub fn about(&self) -> Option<&str> {
        self.about.as_deref()
    }

    /// What the machine cannot know by itself: a tool that failed, a budget that is spent.
    pub fn give_up(&mut self, reason: Reason) -> Turn {
        if self.over { Turn::Silent } else { self.hand_over(reason) }
    }

    /// An agent gives the customer back. The machine stays silent, and a person keeps him, when that happened too often or he is marked for a
    /// person.
    pub fn take_back(&mut self) -> Turn {
        if !self.over || self.marked || self.returns >= self.patience.returns_max {
            return Turn::Silent;
        }
        (self.over, self.misses, self.turns) = (false, 0, 0);
        self.returns += 1;
        let text = self.words(
            "You are back with the AI assistant. Ask me a question, or type \"agent\" at any time to talk to a person.",
            "智能助手继续为您服务。请直接提问；随时输入“人工”即可转人工。",
        );
        Turn::Say { text, entry: None }
    }

    /// The customer wrote, and a FAQ answers.
    pub fn hear(&mut self, answers: &Answers, text: &str) -> Turn {
        self.listen(text).unwrap_or_else(|| {
            let entry = answers.ask(text).answer().filter(|entry| has_subject(text) && !is_denied(text, entry));
            self.reply(text, entry.filter(|_| Formula::of(text).is_none()).map(Found::of))
        })
    }

    /// The customer wrote. Nothing when an answer is to be looked for; [`Self::reply`] goes on with what was found.
    pub fn listen(&mut self, text: &str) -> Option<Turn> {
        if self.over {
            return Some(Turn::Silent);
        }
        let signals = self.note(text);
        if signals.wants_person {
            return Some(self.hand_over(Reason::Asked));
        }
        if let Some(topic) = signals.topics.iter().next() {
            return Some(self.hand_over(Reason::Topic(topic)));
        }
        if signals.mood == Mood::Angry {
            return Some(self.hand_over(Reason::Mood));
        }
        if is_solved(text) {
            return Some(Turn::End { text: self.words("Glad to hear that. Goodbye!", "很高兴能帮到您，再见！") });
        }
        None
    }

    /// A message that was answered before, as after a restart: it counts, and nothing is said to it.
    pub fn recall(&mut self, text: &str) {
        self.note(text);
    }

    fn note(&mut self, text: &str) -> Signals {
        let signals = Signals::of(text);
        match signals.language {
            _ if self.keeps_language => {}
            Language::Chinese => self.chinese = true,
            Language::English => self.chinese = false,
            _ => {}
        }
        self.turns = self.turns.saturating_add(1);
        // One line each: nobody writes lines of a summary that are not his.
        let line = |letter: char| if letter.is_control() { ' ' } else { letter };
        self.story.push((text.chars().take(STORY_CHARS_MAX).map(line).collect(), None));
        if self.story.len() > STORY_MAX {
            self.story.remove(0);
        }
        signals
    }

    /// What was found to the customer's last words: an answer, or nothing that is sure.
    pub fn reply(&mut self, text: &str, found: Option<Found>) -> Turn {
        if self.over {
            return Turn::Silent;
        }
        if let Some(found) = found {
            self.intent.clone_from(&found.intent);
            let about = found.about();
            self.about = if found.mode == Mode::Alone { about.map(str::to_owned) } else { about.map(left_to_people) };
            match found.mode {
                Mode::Alone => {}
                Mode::Assisted => return self.hand_over(Reason::Approval),
                Mode::Person => return self.hand_over(Reason::Entry),
            }
            self.misses = 0;
            let source = found.source;
            if let Some((_, answered)) = self.story.last_mut() {
                *answered = Some(source.clone().unwrap_or_default());
            }
            let text = self.words(&found.text, &found.text);
            return self.unless_long(text, source);
        }
        let [english, chinese] = match Formula::of(text) {
            None => return self.count_miss(text),
            Some(Formula::Farewell | Formula::No | Formula::Solved) => GOODBYE,
            Some(Formula::Thanks) => ANYTHING_ELSE,
            Some(Formula::Greeting | Formula::Yes | Formula::Wordless) => HOW_CAN_I_HELP,
        };
        let text = self.words(english, chinese);
        self.unless_long(text, None)
    }

    /// Nothing answers the message, so a guess at its act can only bring a person sooner.
    pub(crate) fn count_miss(&mut self, text: &str) -> Turn {
        self.misses = self.misses.saturating_add(1);
        match Act::of(text) {
            _ if Formula::of(text).is_some() => {}
            Act::Person => return self.hand_over(Reason::Asked),
            Act::Danger => return self.hand_over(Reason::Topic(Topic::Danger)),
            Act::Complaint => return self.hand_over(Reason::Mood),
            _ if Signals::of(text).mood == Mood::Unhappy => return self.hand_over(Reason::Mood),
            Act::Question | Act::Request | Act::Remark | Act::Satisfied => {}
        }
        if self.misses >= self.patience.misses_max {
            return self.hand_over(Reason::Misses);
        }
        let text = self.words(NOT_SURE[0], NOT_SURE[1]);
        self.unless_long(text, None)
    }

    /// Says it; and hands over besides where the talk has become long.
    fn unless_long(&mut self, said: String, entry: Option<String>) -> Turn {
        if self.turns < self.patience.turns_max {
            return Turn::Say { text: said, entry };
        }
        let mut turn = self.hand_over(Reason::Long);
        if let Turn::HandOver { text, .. } = &mut turn {
            *text = format!("{said}\n{text}");
        }
        turn
    }

    /// Marked as a machine's words: customers are told whom they read.
    fn words(&self, english: &str, chinese: &str) -> String {
        let [before_english, before_chinese] = LABELS;
        if self.chinese { format!("{before_chinese}{chinese}") } else { format!("{before_english}{english}") }
    }

    fn hand_over(&mut self, reason: Reason) -> Turn {
        self.over = true;
        match reason {
            // The answer was not enough, or there was none to give.
            Reason::Asked | Reason::Mood | Reason::Long | Reason::Entry | Reason::Approval | Reason::Returned => {}
            _ => self.about = None,
        }
        let text = self.words(
            "I am transferring you to a person. You keep your place and do not need to repeat anything.",
            "正在为您转接人工，您的排队位置保留，无需重复说明。",
        );
        let skill = match reason {
            Reason::Topic(topic) => Some(topic.name().to_owned()),
            _ => self.intent.clone(),
        };
        let summary = self.summary(reason, skill.as_deref());
        Turn::HandOver { reason, skill, text, summary }
    }

    fn summary(&self, reason: Reason, skill: Option<&str>) -> String {
        let (why, asked, answered, nothing) = if self.chinese {
            ("转接原因", "客户说", "已答", "未答")
        } else {
            ("handed over", "customer", "answered", "no answer")
        };
        let mut summary = format!("{why}: {}", reason.name());
        if let Some(skill) = skill {
            summary.push_str(&format!("\n{}{skill}", ABOUT[usize::from(self.chinese)]));
        }
        for (question, entry) in &self.story {
            let outcome = entry.as_ref().map_or_else(|| nothing.to_owned(), |entry| format!("{answered} {entry}"));
            summary.push_str(&format!("\n{asked}: {question} ({outcome})"));
        }
        summary
    }
}
