//! What a header such as “SMS opt-in” or “Do not contact” says about consent.

use super::address::Channel;

const OPT_IN: &str =
    "consent consents consented optin optedin subscribed permission accepts okto allow allowed contactable 同意 授权 订阅 允许";
const OPT_OUT: &str = "optout optedout unsub unsubscribe unsubscribed donot dont noconsent dnc dnd suppressed blacklist blacklisted \
    stop 退订 取消订阅 免打扰 勿扰 黑名单 拒收 拒绝 请勿 禁止 不同意";
/// These turn a consent into an opt-out.
const NEGATIONS: &str = "not withdrawn revoked refused declined 撤回 撤销";
const TIMES: &str = "at on date time timestamp 时间 日期";
const SOURCES: &str = "source method 来源 方式";
/// A header with one of these parts or words may be about consent.
const UNCLEAR_PARTS: &str = "consent unsub subscribed optout optedout optedin permission suppress blacklist blocklist denylist donot \
    contactable gdpr tcpa deceased einwillig abgemeld 同意 授权 退订 订阅 打扰 勿 黑名单 拒 禁 屏蔽";
const UNCLEAR_WORDS: &str =
    "opt opted optin stop stopped dnc dnd dnt tps dont agree agreed blocked exclude excluded removed revoked withdrawn";
const CONTACT: &str = "contact marketing promo promotions subscribe subscriber subscription only wrong inactive \
    reminders notifications alerts notify 联系 营销 接收";
pub(super) const ATTRIBUTE_PREFIX: &str = "attribute.";
const FILLERS: &str = "is has of to for from by and or all global given status flag list yn customer contact disturb send receive \
    marketing promo promotions promotional communication communications express written gdpr tcpa no yesno utc \
    是否 已 状态 标记 名单 客户 用户 联系 接收 营销 推广 通知 提醒";
const CHANNELS: [(&str, &[Channel]); 7] = [
    ("sms text texts texting 短信", &[Channel::Sms]),
    ("email emails mail newsletter 邮件", &[Channel::Email]),
    ("whatsapp", &[Channel::Whatsapp]),
    ("wechat 微信", &[Channel::Wechat]),
    ("call calls calling voice 外呼 致电 来电", &[Channel::Voice]),
    ("phone telephone mobile 电话 手机", &[Channel::Voice, Channel::Sms, Channel::Whatsapp]),
    ("message messages messaging 消息", &[Channel::Sms, Channel::Whatsapp, Channel::Wechat, Channel::Email]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConsentHeader {
    Consent,
    ConsentTime,
    ConsentSource,
    OptOut,
    /// The customer's standing, which may be “unsubscribed”.
    Status,
    /// It may be about consent, but what a yes would mean is unknown.
    Unclear,
    /// It names a way of contact, as “Can text” does, so a yes or no in it is unclear.
    Contact,
    /// It is about another channel.
    Exempt,
    Other,
}

pub(super) fn key(written: &str) -> String {
    written.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "")
}

pub(super) fn is_in(list: &str, key: &str) -> bool {
    list.split_whitespace().any(|word| word == key)
}

impl ConsentHeader {
    /// Whether a list for some channel would not read this header as an attribute.
    pub(super) fn could_be(header: &str) -> bool {
        CHANNELS.iter().any(|(_, all)| !matches!(Self::of(header, all[0]), Self::Contact | Self::Exempt | Self::Other))
    }

    pub(super) fn of(header: &str, channel: Channel) -> Self {
        // Salesforce ends the names of custom fields with __c.
        let letters = key(header.trim_end_matches("__c"));
        if header.starts_with(ATTRIBUTE_PREFIX) || ["link", "url", "链接", "授权码"].iter().any(|end| letters.ends_with(end)) {
            return Self::Other;
        }
        if let Some(known) = Self::of_known_words(letters.trim_end_matches(char::is_numeric), channel) {
            return known;
        }
        let (mut words, chars) = (String::new(), header.replace(['\'', '’'], "").chars().collect::<Vec<_>>());
        for (at, c) in chars.iter().enumerate() {
            let is_lower = |at: usize| chars.get(at).is_some_and(|c| c.is_lowercase());
            if !c.is_alphabetic() || c.is_uppercase() && (is_lower(at.wrapping_sub(1)) || is_lower(at + 1)) {
                words.push(' ');
            }
            words.extend(c.to_lowercase().filter(|c| c.is_alphabetic()));
        }
        let has =
            |list: &str| list.split_whitespace().any(|it| if it.is_ascii() { is_in(&words, it) } else { letters.contains(it) });
        if has(UNCLEAR_WORDS) || UNCLEAR_PARTS.split_whitespace().any(|part| letters.contains(part)) {
            Self::Unclear
        } else if has(CONTACT) || has(OPT_IN) || CHANNELS.iter().any(|(names, all)| has(names) && all.contains(&channel)) {
            if has("status preference preferences 状态") { Self::Status } else { Self::Contact }
        } else {
            Self::Other
        }
    }

    fn of_known_words(mut key: &str, channel: Channel) -> Option<Self> {
        let mut words = Vec::new();
        let lists = [OPT_IN, OPT_OUT, NEGATIONS, TIMES, SOURCES, FILLERS].into_iter().chain(CHANNELS.map(|(names, _)| names));
        let known: Vec<_> = lists.flat_map(str::split_whitespace).collect();
        while !key.is_empty() && words.len() < 12 {
            // “unsubscribedate” does not begin with “unsubscribed”.
            let goes_on = |rest: &str| rest.is_empty() || rest != "ate" && known.iter().any(|word| rest.starts_with(word));
            let word = known.iter().filter(|word| key.strip_prefix(**word).is_some_and(goes_on)).max_by_key(|word| word.len())?;
            words.push(*word);
            key = &key[word.len()..];
        }
        let has = |list: &str| list.split_whitespace().any(|word| words.contains(&word));
        // “No SMS”, but not “No.” or “No. of calls”.
        let forbids = matches!(words[..], ["no", next, ..] if next != "of");
        if !key.is_empty() || has("no") && !forbids || has("stop") && has(TIMES) || has(OPT_OUT) && (forbids || has(NEGATIONS)) {
            return None;
        }
        let is_opt_out = forbids || has(OPT_OUT) || has(OPT_IN) && has(NEGATIONS);
        let mut named: Vec<_> = CHANNELS.iter().filter(|(names, _)| has(names)).flat_map(|(_, all)| all.iter().copied()).collect();
        // “Do not call” covers the number, as the do-not-call list does.
        if is_opt_out && named.contains(&Channel::Voice) {
            named.extend([Channel::Sms, Channel::Whatsapp]);
        }
        if !named.is_empty() && !named.contains(&channel) {
            return Some(Self::Exempt);
        }
        if is_opt_out {
            Some(Self::OptOut)
        } else if !has(OPT_IN) {
            (has("status 状态") && !has(TIMES)).then_some(Self::Status)
        } else if has(SOURCES) {
            Some(Self::ConsentSource)
        } else {
            Some(if has(TIMES) { Self::ConsentTime } else { Self::Consent })
        }
    }
}
