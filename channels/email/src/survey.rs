//! The survey of an e-mail thread: a last message with a link, and the form that it leads to.
//!
//! The link holds the contact and the questions, encrypted. Only a POST answers, because mail filters open every link.

use crate::compose::{self, Draft};
use crate::html::escape;
use crate::leader::Leader;
use crate::link_page::{Link, page, prefers_chinese, wrong_method};
use crate::mailbox::Mailbox;
use crate::stored::hash;
use crate::thread::Thread;
use crate::token::Token;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::Response;
use tidegate_model::input::InboundAct;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::survey::{Question, Questions, Word};
use tidegate_model::{ContactId, ConversationId};

pub(crate) const LINK: Link = Link { parameter: "survey=", purpose: "tidegate survey links 1" };
const OPEN_FOR_S: u64 = 7 * 86_400;
const FORM_BYTES_MAX: usize = 1_024;

/// What a link holds.
struct Survey {
    conversation: ConversationId,
    contact: ContactId,
    sent_s: u64,
    questions: Questions,
}

impl Survey {
    fn encode(&self) -> Vec<u8> {
        let numbers = [self.contact.0, self.sent_s].map(u64::to_be_bytes).concat();
        [&self.conversation.0.to_be_bytes()[..], &numbers, &[self.questions.code()]].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (conversation, rest) = bytes.split_first_chunk()?;
        let (contact, rest) = rest.split_first_chunk()?;
        let (sent_s, rest) = rest.split_first_chunk()?;
        Some(Self {
            conversation: ConversationId(u128::from_be_bytes(*conversation)),
            contact: ContactId(u64::from_be_bytes(*contact)),
            sent_s: u64::from_be_bytes(*sent_s),
            questions: Questions::of_code(*rest.first()?)?,
        })
    }

    fn form(&self, is_chinese: bool) -> String {
        let say = |en, zh| if is_chinese { zh } else { en };
        let field = |question: Question| {
            let legend = match question {
                Question::Solved => say("Was your problem solved?", "您的问题解决了吗？"),
                Question::Satisfied => {
                    say("How satisfied are you? 1 is not at all, 5 is very.", "您对本次服务满意吗？1 为很不满意，5 为很满意。")
                }
                Question::Recommends => {
                    say("Would you recommend us? 0 is not at all, 10 is definitely.", "您愿意推荐我们吗？0 为不会，10 为一定会。")
                }
            };
            let choice = |value: u8| {
                let label = match question {
                    Question::Solved => [say("No", "未解决"), say("Yes", "已解决")][usize::from(value)].to_owned(),
                    _ => value.to_string(),
                };
                format!("<label><input type=radio name={} value={value}> {label}</label>", question.slug())
            };
            let (least, greatest) = question.range();
            format!("<fieldset><legend>{legend}</legend>{}</fieldset>", (least..=greatest).map(choice).collect::<String>())
        };
        let fields: String = self.questions.iter().map(field).collect();
        format!("<form method=post>{fields}<button>{}</button></form>", say("Send", "提交"))
    }

    /// The valid answers in a posted form.
    fn answers(&self, form: &str) -> Vec<Word> {
        let answer = |question: Question| {
            let value = form.split('&').find_map(|pair| pair.strip_prefix(question.slug())?.strip_prefix('='))?;
            Word::new(question, value.parse().ok()?)
        };
        self.questions.iter().filter_map(answer).collect()
    }
}

impl Leader {
    /// Makes one attempt, unless the customer's last message came from a program. The mailbox's health counts a failure.
    pub(crate) async fn send_survey(&self, of: (ConversationId, ContactId), questions: Questions, base_url: &str) {
        let survey = Survey { conversation: of.0, contact: of.1, sent_s: self.mailbox.now_s(), questions };
        if let Some((token, to, raw)) = self.mailbox.compose_survey(&survey, base_url).await {
            drop(self.send_single(&token, &to, &raw).await);
        }
    }
}

impl Mailbox {
    /// The message's token, its recipient and its bytes.
    async fn compose_survey(&self, survey: &Survey, base_url: &str) -> Option<(String, String, Vec<u8>)> {
        let tenant = self.account.tenant;
        let thread = Thread::read(&self.host, tenant, survey.conversation).await.ok()?;
        let threads = thread.with_merged(&self.host, tenant).await.ok()?;
        let letter = self.last_letter(&threads).await.ok()??;
        if matches!(letter.item.item, Item::Mail { automatic: true, .. }) {
            return None;
        }
        let (recipients, _) = compose::reply_recipients(&letter.message, &self.settings, letter.item.item.is_for_customer());
        let to = recipients.into_iter().next()?;
        let (lead, action) = if compose::is_chinese(&letter.message.text) {
            ("我们的服务怎么样？期待您的评价。", "评价本次服务")
        } else {
            ("How did we do? Your answer helps us to improve.", "Rate our support")
        };
        let url = LINK.url(self, base_url, survey.encode());
        let draft = Draft {
            to: vec![to.clone()],
            subject: compose::reply_subject(&letter.message),
            text: format!("{lead}\n\n{action}\n{url}"),
            html: Some(format!("<p>{lead}</p>\n<p><a href=\"{}\">{action}</a></p>", escape(&url))),
            answers: Some(&letter.message),
            is_automatic: true,
            ..Draft::default()
        };
        let message = Token::number_of(hash([url.as_bytes()]), false);
        let token = self.signer.sign(Token { conversation: survey.conversation, message });
        let raw = compose::write(draft, &self.settings, &token, survey.sent_s);
        Some((token, to, raw))
    }

    pub(crate) async fn answer_survey(&self, request: Request) -> Response {
        let (head, body) = request.into_parts();
        let is_chinese = prefers_chinese(&head.headers);
        let show = |status, en: &str, zh: &str, form: &str| {
            let (title, text) = if is_chinese { ("评价本次服务", zh) } else { ("Rate our support", en) };
            page(self, status, is_chinese, title, &format!("<p>{text}</p>{form}"))
        };
        let survey = LINK.content(self, &head.uri).and_then(|content| Survey::decode(&content));
        let Some(survey) = survey.filter(|survey| self.now_s() < survey.sent_s + OPEN_FOR_S) else {
            return show(StatusCode::NOT_FOUND, "This link is not valid, or has expired.", "链接无效或已过期。", "");
        };
        let form = survey.form(is_chinese);
        match head.method {
            Method::GET | Method::HEAD => return show(StatusCode::OK, "How did we do?", "我们的服务怎么样？", &form),
            Method::POST => {}
            _ => return wrong_method(),
        }
        let posted = axum::body::to_bytes(body, FORM_BYTES_MAX).await.unwrap_or_default();
        let answers = survey.answers(&String::from_utf8_lossy(&posted));
        if answers.is_empty() {
            return show(StatusCode::BAD_REQUEST, "Please choose an answer.", "请选择一个答案。", &form);
        }
        for word in answers {
            // A customer may change their mind, but a link adds only a few items a minute.
            let key = hash([&survey.encode()[..], &[word.code()], &(self.now_s() / 60).to_be_bytes()]);
            let logged = self.log(survey.conversation, None, key, InboundAct::Answer { contact: survey.contact, word }).await;
            if !matches!(logged, Ok(Outcome::Done { .. } | Outcome::Duplicate { .. })) {
                let en = "We could not save your answer. Please try again.";
                return show(StatusCode::SERVICE_UNAVAILABLE, en, "提交未成功，请重试。", &form);
            }
        }
        show(StatusCode::OK, "Thank you for your feedback.", "感谢您的评价。", "")
    }
}
