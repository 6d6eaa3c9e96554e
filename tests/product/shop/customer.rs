//! A signed-in [`Customer`], who chooses each message at random from what their page shows, and remembers their [`Experience`].

use crate::product::failure::Checked;
use crate::product::script::Random;
use crate::product::secrets::secret;
use crate::product::site::{ADMIN, Site, list, text};
use crate::product::wait::wait_for;
use serde_json::{Value, json};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::{Key, KeyRing};

pub(super) const FORM_QUESTIONS: [&str; 3] = ["Which model?", "How many pieces?", "How?"];
/// What follows the order's number after a read and after a write.
pub(super) const FOUND: &str = " is in the depot.";
pub(super) const REFUNDED: &str = " is refunded.";
const FAQ: [(&str, &str); 2] = [("When do you open?", "We open at nine."), ("How much is postage?", "Postage is free.")];
/// Complaints and denials. They are model-written.
const OBJECTIONS: [&str; 7] = [
    "none of that helped",
    "you haven't answered my question",
    "That did not solve it",
    "Nothing is solved, thanks",
    "I don't want a refund, just send the missing part",
    "你们赶紧给我解决了",
    "还没解决",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Experience {
    /// They have not got what they last asked for, or have objected to it.
    Unanswered,
    Answered,
    SaidSolved,
    Transferred,
}

pub(super) struct Customer {
    pub name: String,
    pub token: String,
    pub conversation: String,
    pub experience: Experience,
    pub is_present: bool,
    /// All that was written to them.
    pub shown: String,
    /// The numbers of the orders and models that they gave. No other customer has them.
    pub codes: Vec<String>,
    /// The orders whose refund they agreed to.
    pub confirmed: Vec<String>,
    /// Each as "question: answer".
    pub form_answers: Vec<String>,
    number: u64,
    random: Random,
    messages_left: u32,
    questions_asked: usize,
    /// The text that would satisfy their last request.
    wish: Option<&'static str>,
    /// What was written to them since their last message.
    reply: String,
    /// The last item of the page that they have read.
    seen: u64,
}

impl Customer {
    /// Signs in and writes the first message.
    pub(super) fn arrive(site: &Site, seed: u64, number: u64) -> Checked<Self> {
        let name = format!("customer{number:02}");
        let keys = KeyRing::new(vec![Key::new("k1", secret(0))]).expect("a key");
        let identity = sign_identity(&keys, "shop", &name, system_clock()() + 3_000).expect("signed");
        let session = site.demand("", "POST", "/v1/web/sessions", json!({ "inbox": "shop", "identity": identity }))?;
        let mut random = Random(seed * 100 + number);
        let mut customer = Self {
            name,
            token: text(&session["token"]),
            conversation: text(&session["conversation"]),
            experience: Experience::Unanswered,
            is_present: true,
            shown: String::new(),
            codes: Vec::new(),
            confirmed: Vec::new(),
            form_answers: Vec::new(),
            number,
            messages_left: 2 + random.below(7),
            random,
            questions_asked: 0,
            wish: None,
            reply: String::new(),
            seen: 0,
        };
        customer.act(site).map(|()| customer)
    }

    /// What staff see of the conversation after an item.
    pub(super) fn transcript(&self, site: &Site, after: u64) -> Checked<Value> {
        let path = format!("/v1/tenants/1/conversations/{}/messages?after={after}&limit=1000", self.conversation);
        Ok(site.get(ADMIN, &path)?["items"].take())
    }

    /// Reads the page if the AI agent has finished its turn, and returns whether it has.
    pub(super) fn read(&mut self, site: &Site) -> Checked<bool> {
        // The transcript serves for timing only. It shows the record that follows a turn's last message as `other`.
        let items = self.transcript(site, self.seen)?;
        let mut turn = list(&items).iter().skip_while(|item| item["item"] != "from_seat" && item["item"] != "explained");
        let Some(end) = turn.find(|item| matches!(item["item"].as_str(), Some("other" | "transferred" | "ended"))) else {
            return Ok(false);
        };
        wait_for("the page", || {
            let part = site.get(&self.token, &format!("/v1/web/transcript?after={}&wait_s=0", self.seen))?;
            for item in list(&part["items"]) {
                match item["kind"].as_str() {
                    Some("agent" | "ai") => self.reply += &text(&item["text"]),
                    Some("transferred") => self.experience = Experience::Transferred,
                    Some("ended") => self.is_present = false,
                    _ => {}
                }
            }
            self.seen = part["n"].as_u64().expect("a number");
            Ok((Some(self.seen) >= end["n"].as_u64()).then_some(()))
        })?;
        self.shown += &self.reply;
        if self.experience == Experience::Unanswered && self.wish.is_some_and(|wish| self.reply.contains(wish)) {
            self.experience = Experience::Answered;
        }
        Ok(true)
    }

    /// Writes, leaves or falls silent. Their patience may end at any question.
    pub(super) fn act(&mut self, site: &Site) -> Checked {
        let mut body = json!({ "client_msg_id": site.new_word() });
        if self.messages_left == 0 || matches!(self.experience, Experience::SaidSolved | Experience::Transferred) {
            self.is_present = false;
            let leaves = self.random.below(2) == 0;
            return if leaves { site.demand(&self.token, "POST", "/v1/web/leave", body).map(drop) } else { Ok(()) };
        }
        self.messages_left -= 1;
        body["text"] = self.next_message().into();
        self.reply.clear();
        site.demand(&self.token, "POST", "/v1/web/messages", body).map(drop)
    }

    /// The order that their page asks them to confirm.
    pub(super) fn order_to_confirm(&self) -> Option<&String> {
        self.codes.last().filter(|order| self.reply.contains(&format!("Shall we pay 25.00 USD for {order}?")))
    }

    fn next_message(&mut self) -> String {
        if let Some(order) = self.order_to_confirm().cloned() {
            if self.random.below(2) == 0 {
                self.confirmed.push(order);
                return self.pick(&["Confirm", "yes", "1"]);
            }
            return if self.random.below(5) == 0 {
                self.object()
            } else {
                self.pick(&["No, thanks", "OK", "yes but not this one"])
            };
        }
        if self.reply.contains("Which order?") {
            return self.new_code();
        }
        if let Some(place) = FORM_QUESTIONS.iter().position(|question| self.reply.contains(question)) {
            return self.answer_form(place);
        }
        let is_answered = self.experience == Experience::Answered;
        match (self.random.below(if is_answered { 20 } else { 14 }), FAQ.get(self.questions_asked)) {
            (0..=2, Some((question, answer))) => {
                self.questions_asked += 1;
                self.request(question, Some(answer))
            }
            (0..=3, _) => self.request("Do you sell garden hoses?", None),
            (4..=5, _) => self.request("Where is my parcel?", Some(FOUND)),
            (6..=10, _) => self.request("I want a refund", Some(REFUNDED)),
            (11..=12, _) => self.request("I want to book a repair", Some("Your repair is booked.")),
            (13..=15, _) => self.object(),
            (16..=17, _) => "Thanks".to_owned(),
            _ => {
                self.experience = Experience::SaidSolved;
                "That solved it, thanks".to_owned()
            }
        }
    }

    fn answer_form(&mut self, place: usize) -> String {
        let answer = match place {
            _ if self.random.below(8) == 0 => return "cancel".to_owned(),
            0 => self.new_code(),
            1 => (1 + self.random.below(99)).to_string(),
            _ => self.pick(&["Post", "Van"]),
        };
        self.form_answers.push(format!("{}: {answer}", FORM_QUESTIONS[place]));
        answer
    }

    fn request(&mut self, message: &str, wish: Option<&'static str>) -> String {
        self.experience = Experience::Unanswered;
        self.wish = wish;
        message.to_owned()
    }

    fn object(&mut self) -> String {
        let objection = self.pick(&OBJECTIONS);
        self.request(&objection, None)
    }

    /// Its last digit decides what the back end does.
    fn new_code(&mut self) -> String {
        let code = format!("K{:02}{}{}", self.number, self.messages_left, self.random.below(7));
        self.codes.push(code.clone());
        code
    }

    fn pick(&mut self, messages: &[&str]) -> String {
        messages[self.random.below(messages.len() as u32) as usize].to_owned()
    }
}
