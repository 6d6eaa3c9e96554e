//! The shop's agents, their shifts, and the configuration that describes the shop to a node.

use super::site::ORDER_PATH;
use super::stories::{SHOP, Text};
use crate::say::Lang;
use crate::standin::{AES_KEY, APP_ID, SECRET, TOKEN};
use serde_json::{Value, json};
use std::fmt::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use tidegate_model::{AccountId, SeatId};
use tidegate_voice::phone::Phone;

/// The viewer's seat. Nobody plays it.
pub(super) const LEAD: SeatId = SeatId(1);
pub(super) const LEAD_NAME: Text = Text("Alex Morgan", "林晓");
pub(super) const AI: SeatId = SeatId(99);
pub(super) const MAILBOX: &str = "help@mistandbloom.example";
pub(super) const HOTLINE: &str = "+442079460000";

/// A way into the shop. Its number is its account's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Channel {
    Web = 1,
    WeChat,
    Email,
    Voice,
}

impl Channel {
    pub(super) const fn account(self) -> AccountId {
        AccountId(self as u32)
    }
}

/// A scripted agent.
pub(super) struct Agent {
    pub seat: SeatId,
    pub name: Text,
    pub skill: &'static str,
}

/// What the roster asks of an agent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Duty {
    Off,
    Break,
    On,
}

const fn agent(seat: u64, name: Text, skill: &'static str) -> Agent {
    Agent { seat: SeatId(seat), name, skill }
}

pub(super) static AGENTS: [Agent; 16] = [
    agent(2, Text("Grace Miller", "陈思雨"), "orders"),
    agent(3, Text("Ravi Shah", "王浩"), "orders"),
    agent(4, Text("Mei Chen", "李梅"), "orders"),
    agent(5, Text("Jack Turner", "张一帆"), "orders"),
    agent(6, Text("Fatima Ali", "赵雅"), "orders"),
    agent(7, Text("Leo Martin", "周晨"), "orders"),
    agent(8, Text("Emma Wright", "吴倩"), "returns"),
    agent(9, Text("Kofi Mensah", "孙立"), "returns"),
    agent(10, Text("Julia Berg", "郑洁"), "email"),
    agent(11, Text("Ben Carter", "何斌"), "email"),
    agent(12, Text("Rosa Diaz", "刘畅"), "phone"),
    agent(13, Text("Tom Hughes", "高远"), "phone"),
    agent(14, Text("Ivy Zhang", "许诺"), "backup"),
    agent(15, Text("Sam Doyle", "马骏"), "backup"),
    agent(16, Text("Nora Quinn", "唐宁"), "backup"),
    agent(17, Text("Luis Ortega", "罗成"), "backup"),
];

pub(super) fn scripted(seat: SeatId) -> Option<&'static Agent> {
    AGENTS.iter().find(|agent| agent.seat == seat)
}

impl Agent {
    /// Their time for a reply, in percent of the team's.
    pub(super) const fn pace(&self) -> u64 {
        [100, 60, 140][(self.seat.0 % 3) as usize]
    }

    /// On an ordinary day, one agent of each skill works early and one late. Those for orders take turns by day, and cover the night.
    pub(super) fn duty(&self, day: u64, minute: u64) -> Duty {
        let works = self.skill != "backup" && (self.skill != "orders" || self.seat.0 / 2 % 3 == day % 3);
        // A night belongs to the day on which it begins.
        let night = if minute >= 22 * 60 { Some(day) } else { (minute < 8 * 60).then(|| day.saturating_sub(1)) };
        if self.skill == "orders" && night.is_some_and(|night| self.seat.0 == 2 + (night + 1) % 3 * 2) {
            return Duty::On;
        }
        let begins = if self.seat.0.is_multiple_of(2) { 8 * 60 } else { 15 * 60 };
        let break_begins = 180 + (self.seat.0 * 7 + day * 3) % 5 * 20;
        match minute.checked_sub(begins).filter(|worked| works && *worked < 7 * 60 + 15) {
            None => Duty::Off,
            Some(worked) if (break_begins..break_begins + 15 + day % 4 * 5).contains(&worked) => Duty::Break,
            Some(_) => Duty::On,
        }
    }
}

/// What the configuration names outside the node. All of it is on this machine.
pub(super) struct Surroundings<'a> {
    pub site: &'a str,
    pub wechat: &'a str,
    pub phone: &'a Phone,
    pub mail_token: &'a str,
}

/// Writes the configuration and the files that it names, and returns its path.
pub(super) fn configure(dir: &Path, around: &Surroundings<'_>, lang: Lang) -> anyhow::Result<PathBuf> {
    let Surroundings { site, wechat, phone, mail_token } = around;
    let [web, chat, mail, voice] = [Channel::Web, Channel::WeChat, Channel::Email, Channel::Voice].map(|channel| channel as u32);
    let (shop, language) = (SHOP.of(lang), lang.say("en", "zh"));
    let (ai, assistant) = (AI.0, lang.say("Bloom Assistant", "小花助手"));
    let order_questions = lang.say(
        r#"["Where is my order?", "What is the status of my order?", "Has my order left yet?"]"#,
        r#"["我的订单在哪里", "帮我查一下订单", "订单状态"]"#,
    );
    let order_answer = lang.say("Let me look up your order.", "我来为您查询订单。");
    let tool_key = data_encoding::BASE64.encode(tidegate_server::system::random_token()?.as_bytes());
    let mut text = format!(
        r#"listen = "127.0.0.1:0"
data_dir = "data"
segment_mib = 8
sign_in.session_s = 86400

[[tenant]]
id = 1
name = "{shop}"
policy = "policy.toml"

# The scripted customers' chats. The inbox of the shop's page is made through the API, so that the viewer can change it.
[[tenant.inbox]]
name = "app"
account = {web}
allow.queues = ["orders", "returns"]

[[tenant.wechat]]
name = "wechat"
account = {chat}
app_id = "{APP_ID}"
app_secret_file = "wechat.secret"
callback_keys_file = "wechat.keys"
api = "{wechat}"

[[tenant.email]]
name = "email"
account = {mail}
queue = "email"
address = "{MAILBOX}"
post_token_file = "mail.token"
send.directory = "sent-mail"

[[tenant.ai]]
seat = {ai}
name = "{assistant}"
faq = ["shop.en.toml", "shop.zh.toml"]
people = "orders"
queues = {{ refund = "returns" }}
slots = 50
mode = "alone"

[[tenant.tool]]
name = "order_status"
title = {{ en = "Order status", zh = "订单状态" }}
url = "{site}{ORDER_PATH}"
signing_key_file = "tools.key"
public = true
argument = [{{ name = "order", type = "code", question = {{ en = "What is your order number?", zh = "请问订单号是多少？" }} }}]
fields = ["days"]
reply = {{ en = "Order {{order}} is on its way, and should arrive in {{days}} days.", zh = "订单 {{order}} 已发出，预计 {{days}} 天后送达。" }}

[[tenant.faq_entry]]
id = "order-status"
questions = {order_questions}
answer = "{order_answer}"
tool = "order_status"

[[tenant.voice]]
name = "hotline"
account = {voice}
queue = "phone"
numbers = ["{HOTLINE}"]
language = "{language}"
sip = {{ listen = "127.0.0.1:0", drain_s = 0 }}
trunk = [{{ addresses = ["127.0.0.1"] }}]
"#
    );
    // With a simulated phone of their own, the lead takes calls and the browser does not ask for a microphone.
    for seat in AGENTS.iter().filter(|agent| agent.skill == "phone").map(|agent| agent.seat.0).chain([LEAD.0]) {
        writeln!(text, "\n[[tenant.voice.phone]]\nseat = {seat}\naddress = \"{}\"", phone.uri(&seat.to_string()))?;
    }
    let lead = (LEAD, LEAD_NAME, "orders = 9, returns = 9, email = 9, phone = 9, tickets = 9".to_owned());
    let agents = AGENTS.iter().map(|agent| (agent.seat, agent.name, format!("{} = {}", agent.skill, 5 + agent.seat.0 % 4)));
    for (seat, name, skills) in [lead].into_iter().chain(agents) {
        writeln!(text, "\n[[tenant.agent]]\nseat = {}\nname = \"{}\"\nskills = {{ {skills} }}\nunits = 2", seat.0, name.of(lang))?;
    }
    for (id, title, reply) in CANNED {
        writeln!(
            text,
            "\n[[tenant.canned_reply]]\nid = \"{id}\"\ntitle = {}\ntext = {}",
            json!(title.of(lang)),
            json!(reply.of(lang))
        )?;
    }
    for (name, content) in [
        ("tidegate.toml", text.as_str()),
        ("policy.toml", include_str!("policy.toml")),
        ("shop.en.toml", include_str!("../../../../examples/faq/shop.en.toml")),
        ("shop.zh.toml", include_str!("../../../../examples/faq/shop.zh.toml")),
        ("wechat.secret", SECRET),
        ("wechat.keys", format!("{TOKEN} {AES_KEY}").as_str()),
        ("mail.token", *mail_token),
        ("tools.key", tool_key.as_str()),
    ] {
        let mut file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(dir.join(name))?;
        std::io::Write::write_all(&mut file, content.as_bytes())?;
    }
    std::fs::create_dir(dir.join("sent-mail"))?;
    Ok(dir.join("tidegate.toml"))
}

/// The settings of the inbox on the shop's page.
pub(super) fn inbox(site: &str) -> Value {
    let greeting =
        json!({"en": "Hello! Ask us about an order, a delivery or a return.", "zh": "您好！订单、物流、退换货，都可以问我们。"});
    json!({
        "origins": [site],
        "allow": {"queues": ["orders", "returns"]},
        "email": {"mailbox": "email"},
        "face": {"display": {"en": SHOP.0, "zh": SHOP.1}, "greeting": greeting, "color": "#7a3b52"},
    })
}

const CANNED: [(&str, Text, Text); 3] = [
    (
        "hello",
        Text("Greeting", "问候"),
        Text("Hello {{customer}}, this is {{agent}}. Let me look into that.", "{{customer}}您好，我是{{agent}}，马上为您查询。"),
    ),
    (
        "done",
        Text("Sorted out", "已处理"),
        Text("That's done. You'll get a confirmation in a minute.", "已经为您处理好了，稍后会收到确认通知。"),
    ),
    ("bye", Text("Goodbye", "结束语"), Text("You're welcome. Enjoy the sale!", "不客气，祝您购物愉快！")),
];
