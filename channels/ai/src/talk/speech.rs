//! Puts a turn into words: its label, the greeting, the wording for calls and e-mail, and its choices.

use super::progress::Route;
use super::status::TurnKind;
use super::{Deed, Talk, fitting};
use crate::choices::Choices;
use tidegate_answers::dialogue::{Dialogue, LABELS, Reason, Turn};
use tidegate_answers::form::State;
use tidegate_answers::signals::Language;
use tidegate_model::annotation::Annotation;
use tidegate_model::limits::BODY_BYTES_MAX;

/// What is said in a chat, and what stands for it in an e-mail.
const MAIL_WORDS: [(&str, &str); 4] = [
    ("Ask me a question, or type \"agent\" at any time to talk to a person.", "To reach a person, reply with the word \"agent\"."),
    ("请直接提问；随时输入“人工”即可转人工。", "如需人工服务，请回复“人工”。"),
    (
        "I am transferring you to a person. You keep your place and do not need to repeat anything.",
        "I have passed your e-mail on to a person, who will reply to you.",
    ),
    ("正在为您转接人工，您的排队位置保留，无需重复说明。", "您的邮件已转交人工客服，我们会通过邮件回复您。"),
];

impl Talk {
    pub(super) fn is_chinese(&self) -> bool {
        self.progress.form.as_ref().map_or_else(|| self.language.is_chinese(self.is_on_call), State::is_chinese)
    }

    pub(super) fn pick(&self, english_and_chinese: [&'static str; 2]) -> &'static str {
        english_and_chinese[usize::from(self.is_chinese())]
    }

    pub(super) fn label(&self) -> &'static str {
        self.pick(LABELS)
    }

    /// The first greeting, in the language that the customer has shown by now.
    fn first_greeting(&self) -> String {
        let own = self.services.as_ref().and_then(|services| services.greeting(self.is_chinese()));
        let language = if self.is_chinese() { Language::Chinese } else { Language::English };
        match (own, Dialogue::begin(self.patience, language, false).1) {
            (None, Turn::Say { text, .. }) => text,
            (own, _) => format!("{}{}", self.label(), own.unwrap_or_default()),
        }
    }

    /// Says a text behind the label or the greeting, and the preface.
    pub(super) fn tell(&mut self, kind: TurnKind, text: &str, choices: Option<Choices>) {
        // On a call, the line has introduced the AI agent already.
        let greeting = self.greeting.take().filter(|_| !self.is_on_call);
        let greeting = greeting.map(|welcome_back| if self.is_back { welcome_back } else { self.first_greeting() });
        let opening = greeting.map_or_else(|| self.label().to_owned(), |greeting| greeting + "\n");
        let preface = self.preface.take().map(|preface| preface + "\n").unwrap_or_default();
        self.say(format!("{opening}{preface}{text}"), choices);
        self.log_turn(kind);
    }

    /// A caller cannot type, and an e-mail is no chat.
    fn worded_for_channel(&self, text: String) -> String {
        if self.is_on_call {
            text.replace("type \"agent\"", "say \"agent\"").replace("输入“人工”", "说“人工”")
        } else if self.is_mail() {
            MAIL_WORDS.iter().fold(text, |text, (chat, mail)| text.replace(chat, mail))
        } else {
            text
        }
    }

    /// Hands over. The text promises a person, so it goes with the transfer, and is not sent if the queue refuses the contact.
    pub(super) fn transfer(&mut self, mut route: Route, text: String) {
        match text {
            text if text.is_empty() => {}
            text if self.services.is_some() => {
                self.checkpoint(false);
                route.promise = Some(fitting(self.worded_for_channel(text), BODY_BYTES_MAX));
            }
            text => self.say(text, None),
        }
        self.deeds.push_back(Deed::HandOver(route));
    }

    pub(super) fn say(&mut self, text: String, choices: Option<Choices>) {
        let mut text = self.worded_for_channel(text);
        self.is_back = false;
        self.checkpoint(false);
        if let Some(choices) = choices.filter(|choices| !choices.options.is_empty()) {
            let list = choices.list();
            text = fitting(text, BODY_BYTES_MAX.saturating_sub(list.len())) + &list;
            self.deeds.push_back(Deed::Note(self.note(Annotation::Choices, choices.body())));
        }
        self.deeds.push_back(Deed::Say(text));
    }

    pub(super) fn turn(&mut self, turn: Turn) {
        match turn {
            Turn::Say { text, .. } => self.tell(TurnKind::of_text(&text), without_label(&text), None),
            Turn::HandOver { reason, skill, text, summary } => {
                self.summarise(&summary);
                // The last answer of a long conversation stands before the promise, and is owed whatever the queue says.
                let promise = match text.rsplit_once('\n').filter(|_| reason == Reason::Long && self.services.is_some()) {
                    Some((answer, promise)) => {
                        self.say(answer.to_owned(), None);
                        promise.to_owned()
                    }
                    None => text,
                };
                self.transfer(Route::new(reason.name(), skill), promise);
            }
            Turn::End { text } => {
                self.say(text, None);
                self.deeds.push_back(Deed::End);
            }
            Turn::Silent => {}
        }
    }
}

pub(super) fn without_label(text: &str) -> &str {
    LABELS.iter().find_map(|label| text.strip_prefix(label)).unwrap_or(text)
}
