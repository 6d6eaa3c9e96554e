//! What a header such as “SMS opt-in” or “Do not contact” says about consent.

use super::address::Channel;

const OPT_IN: &str =
    "consent consents consented optin optedin subscribed permission accepts okto allow allowed contactable 同意 授权 订阅 允许";
const OPT_OUT: &str = "optout optedout unsub unsubscribe unsubscribed donot dont noconsent dnc dnd suppressed blacklist blacklisted \
    退订 取消订阅 免打扰 勿扰 黑名单 拒收 拒绝 请勿 禁止 不同意";
/// These turn a consent into an opt-out.
const NEGATIONS: &str = "not withdrawn revoked refused declined 撤回 撤销";
const TIMES: &str = "at on date time timestamp 时间 日期";
const FILLERS: &str = "is has of to for from by and or all global given source status flag list yn customer contact disturb send receive \
    marketing promo promotions promotional communication communications express written gdpr tcpa \
    是否 已 来源 状态 标记 名单 客户 用户 联系 接收 营销 推广";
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
    OptOut,
}

impl ConsentHeader {
    /// Takes a header's letters in lower case. None if it is about another channel, or has other words, as “Unsubscribe link” does.
    pub(super) fn of(mut key: &str, channel: Channel) -> Option<Self> {
        let mut words = Vec::new();
        let lists = [OPT_IN, OPT_OUT, NEGATIONS, TIMES, FILLERS].into_iter().chain(CHANNELS.map(|(names, _)| names));
        let known: Vec<_> = lists.flat_map(str::split_whitespace).collect();
        while !key.is_empty() && words.len() < 12 {
            // “unsubscribedate” does not begin with “unsubscribed”.
            let goes_on = |rest: &str| rest.is_empty() || rest != "ate" && known.iter().any(|word| rest.starts_with(word));
            let word = known.iter().filter(|word| key.strip_prefix(**word).is_some_and(goes_on)).max_by_key(|word| word.len())?;
            words.push(*word);
            key = &key[word.len()..];
        }
        let has = |list: &str| list.split_whitespace().any(|word| words.contains(&word));
        let is_opt_out = has(OPT_OUT) || has(OPT_IN) && has(NEGATIONS);
        let mut named: Vec<_> = CHANNELS.iter().filter(|(names, _)| has(names)).flat_map(|(_, all)| all.iter().copied()).collect();
        // “Do not call” covers the number, as the do-not-call list does.
        if is_opt_out && named.contains(&Channel::Voice) {
            named.extend([Channel::Sms, Channel::Whatsapp]);
        }
        if !named.is_empty() && !named.contains(&channel) {
            return None;
        }
        if is_opt_out {
            Some(Self::OptOut)
        } else {
            has(OPT_IN).then(|| if has(TIMES) { Self::ConsentTime } else { Self::Consent })
        }
    }
}
