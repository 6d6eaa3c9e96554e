//! The platform's rules as a state: tokens, customers with their allowances and phones, files, sessions, pages. No I/O, no clock.
//!
//! It keeps to what the platform's documents say and to nothing that our adapters wish: an answer too many is refused with the
//! platform's own code, a token that was taken back is refused until a new one is fetched, a page may be short and have more.

use super::abilities::{Abilities, BAD_TYPE, Button, NO_SUCH_CALL};
use super::controls::WorldControls;
use serde_json::{Value, json};
use std::collections::HashMap;

/// Answers after a customer's word, and after he came.
const SPOKE: (u16, u64) = (5, 48 * 3_600);
const CAME: (u16, u64) = (3, 60);
/// Answers after he opened a mini-program's chat.
const ENTERED: u16 = 2;
/// Life of a bell's token.
const BELL_S: u64 = 600;
/// Life of a token.
const TOKEN_S: u64 = 7_200;
/// Items of a page at most, whatever is asked for: short pages are the rule to be tested.
const PAGE_ITEMS: u64 = 100;
/// Longest text.
const TEXT_BYTES_MAX: usize = 2_048;

/// A code with its words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Code(pub i64, pub &'static str);

const BAD_TOKEN: Code = Code(40_001, "invalid credential, access_token is invalid or not latest");
const BAD_SECRET: Code = Code(40_125, "invalid appsecret");
const NOBODY: Code = Code(40_003, "invalid openid");
const TOO_LATE: Code = Code(45_015, "response out of time limit or subscription is canceled");
const SPENT: Code = Code(45_047, "out of response count limit");
const KEFU_SPENT: Code = Code(95_001, "send msg count limit");
const KEFU_TOO_LATE: Code = Code(95_002, "send msg time limit");
const TOO_LONG: Code = Code(45_002, "content size out of limit");
const BAD_MEDIA: Code = Code(40_007, "invalid media_id");
const BAD_MEDIA_TYPE: Code = Code(40_004, "invalid media type");
const BAD_BELL: Code = Code(95_007, "invalid msgtoken");
const BAD_STATE: Code = Code(95_018, "send msg session status invalid");
const NO_CHANGE: Code = Code(95_016, "invalid service state change");
const BAD_EVENT_CODE: Code = Code(41_051, "invalid or used code");

/// One line on a customer's phone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// Whether the customer said it.
    pub own: bool,
    /// What it shows.
    pub text: String,
    /// When, in seconds.
    pub at_s: u64,
}

#[derive(Clone, Copy, Default)]
struct Grant {
    left: u16,
    until_s: u64,
}

#[derive(Default)]
struct Customer {
    phone: Vec<Line>,
    spoke: Grant,
    came: Grant,
    /// State of his session at WeCom.
    state: u64,
    /// Id of the last message to him, as its sender named it.
    msgid: Value,
    /// Replies that carried WeChat's AI mark.
    ai_marked: Vec<String>,
    /// Signs that somebody types.
    typings: u64,
    /// The entries of each menu message on the phone.
    menus: Vec<Vec<Button>>,
    nickname: Option<String>,
    /// The parameters of the link by which they last opened a WeCom chat.
    scene: Option<Value>,
}

/// A customer's UnionID: the same for a name, whichever stand-in is asked.
fn union_id(who: &str) -> String {
    format!("union-{who}")
}

/// See the module head.
pub struct World {
    secret: String,
    token: Option<(String, u64)>,
    /// Tokens given out so far.
    pub tokens: u64,
    /// Pages pulled so far.
    pub pulls: u64,
    /// What the last one was asked with.
    pub pulled_by: Value,
    /// The next page leads to this cursor, wherever it should.
    pub leads_back: Option<String>,
    /// An agent in WeCom is a moment faster than whoever changes a session's state next.
    pub is_raced: bool,
    customers: HashMap<String, Customer>,
    media: HashMap<String, (String, Vec<u8>)>,
    /// What WeCom's pages hold.
    items: Vec<Value>,
    bells: HashMap<String, u64>,
    event_codes: HashMap<String, (String, u64)>,
    number: u64,
    refusal: Option<Code>,
    pub(super) abilities: Abilities,
    /// Calls whose path begins like this fail with this code.
    disabled: Option<(String, Code)>,
    foreign_calls: Vec<String>,
}

impl World {
    /// A platform that gives tokens for this secret.
    pub fn new(secret: &str) -> Self {
        Self {
            secret: secret.to_owned(),
            token: None,
            tokens: 0,
            pulls: 0,
            pulled_by: Value::Null,
            leads_back: None,
            is_raced: false,
            customers: HashMap::new(),
            media: HashMap::new(),
            items: Vec::new(),
            bells: HashMap::new(),
            event_codes: HashMap::new(),
            number: 0,
            refusal: None,
            abilities: Abilities::OfficialAccount,
            disabled: None,
            foreign_calls: Vec::new(),
        }
    }

    /// Whether the account may call what follows `/cgi-bin/`.
    pub(super) fn offers(&mut self, path: &str) -> Result<(), Code> {
        if !self.abilities.has_call(path) {
            return Err(self.foreign(path, NO_SUCH_CALL));
        }
        self.disabled.as_ref().filter(|(prefix, _)| path.starts_with(prefix)).map_or(Ok(()), |(_, code)| Err(*code))
    }

    /// Whether the account may upload this type of file.
    pub(super) fn takes(&mut self, kind: &str) -> Result<(), Code> {
        if self.abilities.has_type(kind) { Ok(()) } else { Err(self.foreign(kind, BAD_MEDIA_TYPE)) }
    }

    fn foreign(&mut self, what: &str, code: Code) -> Code {
        if !self.foreign_calls.iter().any(|known| known == what) {
            self.foreign_calls.push(what.to_owned());
        }
        code
    }

    pub(super) fn set_scene(&mut self, who: &str, scene: Value) {
        self.customers.entry(who.to_owned()).or_default().scene = Some(scene);
    }

    /// The customer taps an entry of a menu message; both count from 0. An official account may answer as after a click on its menu.
    pub(super) fn taps(&mut self, who: &str, menu: usize, entry: usize, now_s: u64) -> Option<Button> {
        let customer = self.customers.get_mut(who)?;
        let button = customer.menus.get(menu)?.get(entry)?.clone();
        if self.abilities == Abilities::WeCom {
            self.says(who, &button.content, now_s);
        } else {
            customer.phone.push(Line { own: true, text: button.content.clone(), at_s: now_s });
            self.comes(who, "CLICK", now_s);
        }
        Some(button)
    }

    /// A number that was never given before.
    pub fn fresh(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    /// Gives the token that holds, or a new one.
    pub fn token(&mut self, secret: &str, now_s: u64) -> Result<Value, Code> {
        if secret != self.secret {
            return Err(BAD_SECRET);
        }
        if self.token.as_ref().is_none_or(|(_, until)| now_s + 300 >= *until) {
            self.tokens += 1;
            self.token = Some((format!("token-{}", self.tokens), now_s + TOKEN_S));
        }
        let (token, until) = self.token.clone().unwrap_or_default();
        Ok(json!({"access_token": token, "expires_in": until - now_s}))
    }

    /// The token is taken back, as when somebody forces a new one.
    pub fn take_token_back(&mut self) {
        self.token = None;
    }

    /// Whether a call may be made with this token.
    pub fn admits(&self, token: &str, now_s: u64) -> Result<(), Code> {
        match &self.token {
            Some((known, until)) if known == token && now_s < *until => Ok(()),
            _ => Err(BAD_TOKEN),
        }
    }

    /// The customer says something on his phone: his allowance begins anew.
    pub fn says(&mut self, who: &str, text: &str, now_s: u64) {
        let customer = self.customers.entry(who.to_owned()).or_default();
        customer.phone.push(Line { own: true, text: text.to_owned(), at_s: now_s });
        customer.spoke = Grant { left: SPOKE.0, until_s: now_s + SPOKE.1 };
        if customer.state == 4 {
            customer.state = 0;
        }
    }

    /// The customer follows, scans, opens the chat.
    pub fn comes(&mut self, who: &str, event: &str, now_s: u64) {
        let left = if event == "user_enter_tempsession" { ENTERED } else { CAME.0 };
        self.customers.entry(who.to_owned()).or_default().came = Grant { left, until_s: now_s + CAME.1 };
    }

    /// `message/custom/typing`.
    pub fn typing(&mut self, asked: &Value) -> Result<Value, Code> {
        let customer = self.customers.get_mut(asked["touser"].as_str().unwrap_or_default()).ok_or(NOBODY)?;
        customer.typings += u64::from(asked["command"] == "Typing");
        Ok(json!({"errcode": 0, "errmsg": "ok"}))
    }

    /// How often a customer was shown that somebody types.
    pub fn typings(&self, who: &str) -> u64 {
        self.customers.get(who).map_or(0, |customer| customer.typings)
    }

    /// The replies to a customer that were marked as written by an AI.
    pub fn ai_marked(&self, who: &str) -> &[String] {
        self.customers.get(who).map_or(&[], |customer| &customer.ai_marked)
    }

    /// Makes the next reply fail with this code.
    pub fn refuse_next_reply(&mut self, code: Code) {
        self.refusal = Some(code);
    }

    /// What a phone shows after so many lines.
    pub fn phone(&self, who: &str, after: usize) -> Vec<Line> {
        self.customers.get(who).map(|customer| customer.phone.iter().skip(after).cloned().collect()).unwrap_or_default()
    }

    /// Shows a line that nobody sent: the platform's own words.
    pub fn shows(&mut self, who: &str, text: &str, now_s: u64) {
        let line = Line { own: false, text: text.to_owned(), at_s: now_s };
        self.customers.entry(who.to_owned()).or_default().phone.push(line);
    }

    /// `message/custom/send` and `kf/send_msg`; the latter only while the session is the caller's.
    pub fn send(&mut self, message: &Value, is_kefu: bool, now_s: u64) -> Result<Value, Code> {
        self.refusal.take().map_or(Ok(()), Err)?;
        let who = message["touser"].as_str().unwrap_or_default();
        let text = self.shown(message)?;
        let buttons = self.abilities.buttons(message)?;
        let customer = self.customers.get_mut(who).ok_or(NOBODY)?;
        if is_kefu && customer.state > 1 {
            return Err(BAD_STATE);
        }
        let is_late = now_s >= customer.spoke.until_s && now_s >= customer.came.until_s;
        let open = [&mut customer.came, &mut customer.spoke].into_iter().find(|grant| grant.left > 0 && now_s < grant.until_s);
        match open {
            Some(grant) => grant.left -= 1,
            None if is_kefu => return Err(if is_late { KEFU_TOO_LATE } else { KEFU_SPENT }),
            None => return Err(if is_late { TOO_LATE } else { SPENT }),
        }
        if message["aimsgcontext"]["is_ai_msg"] == 1 {
            customer.ai_marked.push(text.clone());
        }
        customer.phone.push(Line { own: false, text, at_s: now_s });
        customer.menus.extend(Some(buttons).filter(|buttons| !buttons.is_empty()));
        customer.msgid = message["msgid"].clone();
        Ok(json!({"errcode": 0, "errmsg": "ok", "msgid": message["msgid"]}))
    }

    fn shown(&mut self, message: &Value) -> Result<String, Code> {
        let kind = message["msgtype"].as_str().unwrap_or_default();
        if !self.abilities.has_type(kind) {
            return Err(self.foreign(kind, BAD_TYPE));
        }
        if kind == "video" && self.abilities == Abilities::OfficialAccount {
            let cover = self.media.get(message[kind]["thumb_media_id"].as_str().unwrap_or_default());
            cover.filter(|(_, bytes)| bytes.starts_with(b"\xff\xd8") && bytes.len() <= 64 << 10).ok_or(BAD_MEDIA)?;
        }
        match kind {
            "msgmenu" => {
                let head = message[kind]["head_content"].as_str().unwrap_or_default().to_owned();
                Ok(self.abilities.buttons(message)?.iter().fold(head, |text, button| text + "\n" + &button.content))
            }
            "text" => match message["text"]["content"].as_str() {
                Some(text) if text.len() <= TEXT_BYTES_MAX => Ok(text.to_owned()),
                _ => Err(TOO_LONG),
            },
            "image" | "voice" | "video" | "file" => {
                let id = message[kind]["media_id"].as_str().unwrap_or_default();
                let (media_type, bytes) = self.media.get(id).ok_or(BAD_MEDIA)?;
                Ok(format!("[{kind}] {media_type}, {} bytes", bytes.len()))
            }
            _ => Err(BAD_TYPE),
        }
    }

    /// Id of the last message to a customer, as its sender named it.
    pub fn last_msgid(&self, who: &str) -> Value {
        self.customers.get(who).map_or(Value::Null, |customer| customer.msgid.clone())
    }

    /// Keeps a file and gives its id.
    pub fn upload(&mut self, media_type: &str, bytes: Vec<u8>) -> String {
        let id = format!("media-{}", self.fresh());
        self.media.insert(id.clone(), (media_type.to_owned(), bytes));
        id
    }

    /// A file.
    pub fn media(&self, id: &str) -> Result<(String, Vec<u8>), Code> {
        self.media.get(id).cloned().ok_or(BAD_MEDIA)
    }

    /// Puts an item where WeCom's accounts pull it; gives the token of the bell that rings for it.
    pub fn item(&mut self, item: Value) -> String {
        let bell = format!("bell-{}", self.fresh());
        self.bells.insert(bell.clone(), item["send_time"].as_u64().unwrap_or(0) + BELL_S);
        self.items.push(item);
        bell
    }

    /// A code for first words to who has just come, or last ones to him whose session has ended.
    pub fn event_code(&mut self, who: &str, now_s: u64) -> String {
        let code = format!("event-{}", self.fresh());
        self.event_codes.insert(code.clone(), (who.to_owned(), now_s + 20));
        code
    }

    /// `kf/sync_msg`.
    pub fn page(&mut self, asked: &Value, now_s: u64) -> Result<Value, Code> {
        self.pulls += 1;
        self.pulled_by = asked.clone();
        if asked["token"].as_str().is_some_and(|token| self.bells.get(token).is_none_or(|until_s| now_s >= *until_s)) {
            return Err(BAD_BELL);
        }
        let leads_back = self.leads_back.take();
        let cursor = asked["cursor"].as_str().and_then(|cursor| cursor.strip_prefix('c')).unwrap_or("0");
        let (from, is_second) = cursor.strip_suffix('e').map_or((cursor, false), |from| (from, true));
        let from = from.parse().unwrap_or(0_usize).min(self.items.len());
        let answer = |next: String, has_more: bool, list: &[Value]| {
            let next = leads_back.unwrap_or(next);
            Ok(json!({"errcode": 0, "errmsg": "ok", "next_cursor": next, "has_more": u8::from(has_more), "msg_list": list}))
        };
        // Some pages are empty, and there is more all the same; others are shorter than they could be.
        if from % 7 == 3 && !is_second && from < self.items.len() {
            return answer(format!("c{from}e"), true, &[]);
        }
        let limit = asked["limit"].as_u64().unwrap_or(1_000).clamp(1, PAGE_ITEMS) as usize;
        let to = (from + 1 + from * 31 % limit).min(self.items.len());
        answer(format!("c{to}"), to < self.items.len(), &self.items[from..to])
    }

    /// `kf/send_msg_on_event`: once, within twenty seconds.
    pub fn send_on_event(&mut self, message: &Value, now_s: u64) -> Result<Value, Code> {
        let code = message["code"].as_str().unwrap_or_default();
        let (who, until_s) = self.event_codes.remove(code).ok_or(BAD_EVENT_CODE)?;
        if now_s >= until_s {
            return Err(BAD_EVENT_CODE);
        }
        let text = self.shown(message)?;
        self.shows(&who, &text, now_s);
        Ok(json!({"errcode": 0, "errmsg": "ok"}))
    }

    /// `user/info`: who he is on every account of the same owner, here on every stand-in; strangers are nobody.
    pub fn info(&self, who: &str) -> Result<Value, Code> {
        self.customers.get(who).ok_or(NOBODY)?;
        Ok(json!({"subscribe": 1, "openid": who, "unionid": union_id(who)}))
    }

    /// `kf/customer/batchget`.
    pub fn batch(&self, asked: &Value) -> Result<Value, Code> {
        let wants_scene = asked["need_enter_session_context"] == 1;
        let asked = asked["external_userid_list"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let (known, strange): (Vec<_>, Vec<_>) = asked.partition(|who| self.customers.contains_key(*who));
        let described = |who: &str| {
            let Customer { nickname, scene, .. } = &self.customers[who];
            let mut entry =
                json!({"external_userid": who, "nickname": nickname.as_deref().unwrap_or(who), "unionid": union_id(who)});
            if let Some(scene) = scene.as_ref().filter(|_| wants_scene) {
                entry["enter_session_context"] = scene.clone();
            }
            entry
        };
        let known: Vec<_> = known.into_iter().map(described).collect();
        Ok(json!({"errcode": 0, "errmsg": "ok", "customer_list": known, "invalid_external_userid": strange}))
    }

    /// `kf/service_state/get`.
    pub fn state(&self, asked: &Value) -> Result<Value, Code> {
        let customer = self.customers.get(asked["external_userid"].as_str().unwrap_or_default()).ok_or(NOBODY)?;
        Ok(json!({"errcode": 0, "errmsg": "ok", "service_state": customer.state}))
    }

    /// `kf/service_state/trans`.
    pub fn change(&mut self, asked: &Value) -> Result<Value, Code> {
        let customer = self.customers.get_mut(asked["external_userid"].as_str().unwrap_or_default()).ok_or(NOBODY)?;
        if std::mem::take(&mut self.is_raced) {
            customer.state = 3;
        }
        let next = asked["service_state"].as_u64().unwrap_or(9);
        let is_allowed = match customer.state {
            0 => (1..=4).contains(&next),
            1 => (2..=4).contains(&next),
            2 | 3 => (3..=4).contains(&next),
            _ => false,
        };
        if !is_allowed {
            return Err(NO_CHANGE);
        }
        customer.state = next;
        Ok(json!({"errcode": 0, "errmsg": "ok"}))
    }

    /// An agent takes a session in WeCom itself.
    pub fn take_over(&mut self, who: &str) {
        self.customers.entry(who.to_owned()).or_default().state = 3;
    }

    /// A session ends: an agent ends it in WeCom, or it lapses.
    pub fn end(&mut self, who: &str) {
        self.customers.entry(who.to_owned()).or_default().state = 4;
    }
}

impl WorldControls for World {
    fn play_mini_program(&mut self) {
        self.abilities = Abilities::MiniProgram;
    }

    fn foreign_calls(&self) -> &[String] {
        &self.foreign_calls
    }

    fn refuse_calls(&mut self, prefix: &str, code: Option<Code>) {
        self.disabled = code.map(|code| (prefix.to_owned(), code));
    }

    fn set_nickname(&mut self, who: &str, nickname: &str) {
        self.customers.entry(who.to_owned()).or_default().nickname = Some(nickname.to_owned());
    }

    fn menus(&self, who: &str) -> usize {
        self.customers.get(who).map_or(0, |customer| customer.menus.len())
    }

    fn pool(&mut self, who: &str) {
        self.customers.entry(who.to_owned()).or_default().state = 2;
    }
}
