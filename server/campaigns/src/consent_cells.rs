//! What a row's cells say about consent. Only a recognised yes, date or source gives it; an unclear cell holds the line.

use super::consent_header::{ConsentHeader, is_in, key};
use super::error::{Text, shown, text};
use super::row::Consent;

/// Compared with the whole cell, so “yes?” is none of them.
const YES: &str = "y yes t true 1 1.0 ja oui sí wahr vrai ✓ ✔ ✔️ ☑ ✅ √ checked agreed granted given consented subscribed \
    optin optedin 是 同意 已同意 已授权 已订阅";
const SOURCES: &str = "web website webform onlineform signupform orderform paperform checkout contract verbal written \
    官网 网页表单 订单页 合同 书面 口头";
const NO: &str = "n no never f false 0 0.0 nein non falsch faux ☐ unchecked 否 不是";
const REFUSALS: &str = "not refused declined denied rejected revoked withdrawn expired unsubscribed out optout stop dnc";
const IN_GOOD_STANDING: &str = "subscribed optedin 未退订 已订阅 正常";
/// Under a header such as “Do not call”, they may mean either.
const PERMISSIONS: &str = "allow allowed ok permitted 允许 可以";
const UNDECIDED: &str = "unknown pending tbd maybe 未知 待定 待确认";
const OPTED_OUT: &str = "unsubscribed optedout donotcall donotcontact donottext 已退订";
const NEGATIONS: &str = "no not dont doesnt never stop refuses refused declines declined";
const WAYS: &str = "call phone text sms message email whatsapp contact reminder marketing";
const NEGATIONS_ZH: &str = "不要 不想 不接 不用 不再 别再 别打 别发 勿 拒 禁止";
const WAYS_ZH: &str = "电话 来电 致电 短信 消息 邮件 微信 联系 提醒 通知 扰";
const MONTHS: &str = "january february march april may june july august september october november december";

/// Gathers the cells of one row.
#[derive(Default)]
pub(super) struct ConsentCells<'a> {
    pub(super) is_refused: bool,
    pub(super) is_left_out: bool,
    pub(super) is_do_not_call: bool,
    /// One of its columns of consent is empty.
    is_incomplete: bool,
    /// The header of the first column that gives consent.
    given_under: Option<&'a str>,
    source: Option<&'a str>,
    at: Option<&'a str>,
}

impl<'a> ConsentCells<'a> {
    pub(super) fn add(&mut self, kind: ConsentHeader, header: &'a str, value: Option<&'a str>) -> Result<(), Text> {
        use ConsentHeader::{Consent, ConsentSource, ConsentTime, Contact, Exempt, OptOut, Other, Status, Unclear};
        let Some(value) = value else {
            self.is_incomplete |= kind == Consent;
            return if kind == Unclear { Err(unclear_column(header)) } else { Ok(()) };
        };
        let word = value.to_lowercase().replace([' ', '_'], "").replace("-in", "in");
        let is = |list| is_in(list, &word);
        match kind {
            OptOut if is(PERMISSIONS) => return Err(unclear_value(header, value)),
            OptOut => self.is_refused |= !is(NO) && !is(IN_GOOD_STANDING),
            Consent | ConsentSource if is(YES) => _ = self.given_under.get_or_insert(header),
            Consent | ConsentTime if is_date(value) => {
                self.given_under.get_or_insert(header);
                self.at = Some(value.trim_end_matches(" 00:00:00"));
            }
            Consent | ConsentSource | ConsentTime if is(NO) || is_refusal(value) => self.is_refused = true,
            Consent if is(SOURCES) => _ = self.source.get_or_insert(value),
            ConsentSource if is(UNDECIDED) || key(value).is_empty() => {}
            ConsentSource => self.source = Some(value),
            Consent | ConsentTime => return Err(unclear_value(header, value)),
            Status if is(IN_GOOD_STANDING) || is("active 有效") => {}
            Status if is_in(OPTED_OUT, &key(value)) => self.is_refused = true,
            Status => return Err(unclear_value(header, value)),
            Unclear => return Err(unclear_column(header)),
            Contact if is(YES) || is(NO) || is("x") => return Err(unclear_column(header)),
            Contact | Other if mentions_opt_out(value) => return Err(unclear_value(header, value)),
            Contact | Other | Exempt => {}
        }
        Ok(())
    }

    /// A cell whose meaning the user has given.
    pub(super) fn add_mapped(&mut self, kind: ConsentHeader, header: &'a str, meaning: &str) -> Result<(), Text> {
        match meaning {
            "allow" => self.is_incomplete |= kind == ConsentHeader::Consent,
            "consent" => _ = self.given_under.get_or_insert(header),
            "refuse" => self.is_refused = true,
            "do_not_call" => {
                self.is_refused = true;
                self.is_do_not_call = true;
            }
            "skip" => self.is_left_out = true,
            other => {
                let other = shown(other);
                let en = format!("The mapping's “{other}” is not allow, consent, refuse, do_not_call or skip.");
                return Err(text(en, format!("映射中的“{other}”不是 allow、consent、refuse、do_not_call 或 skip。")));
            }
        }
        Ok(())
    }

    /// `declared` is the source that the request names.
    pub(super) fn record(&self, declared: Option<&str>) -> Option<Consent> {
        let source = self.source.or(declared).or(self.given_under).filter(|_| !self.is_refused && !self.is_incomplete)?;
        Some(Consent { source: source.to_owned(), at: self.at.map(str::to_owned) })
    }
}

fn unclear_value(header: &str, value: &str) -> Text {
    let header = shown(header);
    let value = shown(value);
    text(
        format!("The line is held: “{value}” under “{header}” may forbid contact. Map this value to its meaning."),
        format!("此行暂未导入：“{header}”列的“{value}”可能表示不可联系。请映射该值的含义。"),
    )
}

fn unclear_column(header: &str) -> Text {
    let header = shown(header);
    text(
        format!("The line is held: “{header}” may be about consent. Map this column to its use."),
        format!("此行暂未导入：“{header}”列可能与同意或退订有关。请映射此列的用途。"),
    )
}

fn mentions_opt_out(value: &str) -> bool {
    let is_code = |word: &str| word.len() <= 4 && word.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("dnc"));
    let key = key(value);
    !value.contains("://")
        && !key.is_empty()
        && (is_in("stop dnc dnd optout unsubscribe 退订 黑名单", &key)
            || !value.contains('@') && value.split(|c: char| !c.is_alphanumeric()).any(is_code)
            || OPTED_OUT.split(' ').any(|it| key.contains(it))
            || forbids_contact(value))
}

/// Whether a negation is closely followed by a way of contact, as in “no more texts” or “不要打电话”.
fn forbids_contact(note: &str) -> bool {
    note.split([',', '.', ';', '，', '。', '；']).any(|clause| {
        let words: Vec<_> = clause.split_whitespace().map(key).collect();
        let is_way = |word: &String| {
            WAYS.split(' ').any(|way| word.strip_prefix(way).is_some_and(|end| matches!(end, "" | "s" | "ed" | "ing")))
        };
        let mut negations = words.iter().enumerate().filter(|(_, word)| is_in(NEGATIONS, word));
        let mut negated_zh =
            NEGATIONS_ZH.split(' ').filter_map(|negation| Some(clause.split_once(negation)?.1.chars().take(7).collect::<String>()));
        // “No answer call tomorrow” forbids nothing.
        let is_outcome =
            |at: usize| words[at] == "no" && words.get(at + 1).is_some_and(|next| is_in("answer reply response", next));
        negations.any(|(at, _)| !is_outcome(at) && words[at + 1..].iter().take(4).any(is_way))
            || words.windows(2).any(|pair| is_in("replied texted sent said", &pair[0]) && pair[1] == "stop")
            || negated_zh.any(|rest| WAYS_ZH.split(' ').any(|way| rest.contains(way)))
    })
}

fn is_refusal(value: &str) -> bool {
    let mut words = value.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(key).take(2).enumerate();
    // “Opted out” is one, and “Contract no. 7” is none.
    words.any(|(at, word)| at == 0 && is_in(NO, &word) || is_in(REFUSALS, &word))
        || ["不", "未同意", "未授权", "没", "拒", "撤", "退订", "取消", "×", "✗", "❌"].iter().any(|part| value.contains(part))
}

/// A day in any usual order, perhaps with a time. Placeholders such as 1970-01-01 are none.
fn is_date(value: &str) -> bool {
    let value = value.to_lowercase();
    let month =
        |word: &str| MONTHS.split(' ').zip(1..).find(|(name, _)| word.len() > 2 && name.starts_with(word)).map(|(_, at)| at);
    let words = || value.split(|c: char| c.is_ascii_digit() || " -/.,:+".contains(c)).filter(|word| !word.is_empty());
    let numbers = value.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<u32>().ok());
    let is_day = |year, month, day| matches!((year, month, day), (1..=69 | 1971..=2099, 1..=12, 1..=31));
    words().all(|word| month(word).is_some() || is_in("t z am pm utc gmt st nd rd th 年 月 日", word))
        && !value.starts_with("000")
        && match words().filter_map(month).chain(numbers).collect::<Vec<_>>()[..] {
            [a, b, c, ..] => is_day(a, b, c) || is_day(c, b, a) || is_day(c, a, b),
            [all] if all >= 10_000_000 => is_day(all / 10_000, all / 100 % 100, all % 100),
            _ => false,
        }
}
