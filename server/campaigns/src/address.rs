//! A campaign's [`Channel`], and the one form of an address in which rows and the do-not-call list compare it.

use super::error::{Error, Result, Text, shown, text};
use icu_normalizer::ComposingNormalizerBorrowed;
use phonenumber::metadata::{DATABASE, Descriptor, Metadata};
use serde::{Deserialize, Serialize};
use tidegate_identity::{Country, Identity};
use tidegate_model::{CustomerId, TenantId};
use utoipa::ToSchema;

/// No address is longer, however it is written.
const WRITTEN_BYTES_MAX: usize = 400;

/// How a campaign reaches customers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignChannel)]
pub(crate) enum Channel {
    #[default]
    Voice,
    Email,
    Sms,
    Whatsapp,
    Wechat,
}

impl Channel {
    /// A channel whose addresses look like this one.
    pub(crate) fn of_address(written: &str) -> Self {
        match written.trim() {
            written if written.contains(['@', '＠']) => Self::Email,
            written if written.starts_with('o') && written.len() > 20 => Self::Wechat,
            _ => Self::Voice,
        }
    }

    /// The customer at a normalised address, as the channels derive it.
    pub(crate) fn customer_at(self, tenant: TenantId, address: &str) -> CustomerId {
        let identity = match self {
            Self::Voice | Self::Sms | Self::Whatsapp => Identity::Phone(address.to_owned()),
            Self::Email => Identity::Email(address.to_lowercase()),
            Self::Wechat => Identity::External(format!("wechat:{address}")),
        };
        identity.customer_id(tenant)
    }
}

pub(crate) fn check_country(field: &str, country: Option<&str>) -> Result<()> {
    let message = || text("Enter a country code of two capital letters, such as GB or CN.", "请输入两位大写的国家代码，例如 CN。");
    country.map(Country::of).transpose().map(drop).map_err(|_| Error::invalid(field, message()))
}

/// A number in E.164, an e-mail address in lower case, or an OpenID.
pub(crate) fn normalise(channel: Channel, written: &str, country: Option<&str>) -> Result<String, Text> {
    let wrong = |(en, zh): Fault| text(format!("“{}” {en}", shown(written)), format!("“{}”{zh}", shown(written)));
    if written.len() > WRITTEN_BYTES_MAX {
        return Err(wrong(("is too long for an address.", "过长，不是有效的地址。")));
    }
    // Address books put invisible marks around a number, and spreadsheets an apostrophe or ="…".
    let is_mark = |c| matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}');
    let plain = ComposingNormalizerBorrowed::new_nfkc().normalize(written).replace(is_mark, "");
    let plain = plain.trim().trim_start_matches(['\'', '=']).trim_matches('"');
    let address = match channel {
        Channel::Voice | Channel::Sms | Channel::Whatsapp => number(plain.trim_start_matches("tel:"), country),
        Channel::Email => {
            let bracketed = plain.strip_suffix('>').and_then(|rest| rest.split_once('<')).map(|(_, address)| address);
            let address = Identity::email(bracketed.unwrap_or(plain).trim_start_matches("mailto:"));
            address.map(|address| address.text()).map_err(|_| ("is not an e-mail address.", "不是有效的邮箱地址。"))
        }
        Channel::Wechat => {
            let is_id = (1..=64).contains(&plain.len()) && plain.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
            is_id.then(|| plain.to_owned()).ok_or(("is not a WeChat OpenID.", "不是有效的微信 OpenID。"))
        }
    };
    address.map_err(wrong)
}

/// The end of a sentence about an address, in English and Chinese.
type Fault = (&'static str, &'static str);

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn number(written: &str, country: Option<&str>) -> Result<String, Fault> {
    let written = split_extension(written).map_or(written, |(number, _)| number);
    let mut plain = without_number_format(written)?.replace([' ', '-'], "");
    // The 0 of +44 (0)20 is dialled only within the country, but Italy and a few others keep theirs.
    if let Some((code, rest)) = plain.split_once("(0)")
        && let Some(code) = code.trim_matches(['(', ')']).strip_prefix('+').and_then(|code| code.parse::<u16>().ok())
        && DATABASE.by_code(&code).is_some_and(|plans| plans.iter().any(|plan| plan.national_prefix() == Some("0")))
    {
        plain = format!("+{code}{rest}");
    }
    let plain = plain.replace(['(', ')'], "");
    // Parsing is slow, and could only remove a 0 after the country code.
    let digits = plain.strip_prefix('+').filter(|digits| is_digits(digits) && (7..=15).contains(&digits.len()));
    if digits.is_some_and(|digits| digits.starts_with('1') || split_code(digits).is_some_and(|(_, rest)| !rest.starts_with('0'))) {
        return Ok(plain);
    }
    if let Some(number) = country.and_then(|country| usual_national(&plain, country)) {
        return Ok(number);
    }
    let read = |number: &str| Identity::phone(number, country.and_then(|code| Country::of(code).ok())).map(|it| it.text());
    read(&plain).map_err(|_| match country {
        _ if plain.contains('+') || plain.contains(char::is_alphabetic) => ("is not a phone number.", "不是有效的电话号码。"),
        None => ("has no country code. Begin it with +, or set the country.", "缺少国家码。请以 + 开头，或设置国家。"),
        Some(_) => (
            "is not a valid number in the chosen country. Begin a foreign number with +.",
            "在所选国家不是有效号码。国外号码请以 + 开头。",
        ),
    })
}

/// The numbering plans of an international number's country code, and the rest of its digits.
fn split_code(digits: &str) -> Option<(Vec<&'static Metadata>, &str)> {
    (1..=3).find_map(|length| {
        let (code, national) = digits.split_at_checked(length).filter(|_| !digits.starts_with('0'))?;
        Some((DATABASE.by_code(&code.parse::<u16>().ok()?)?, national))
    })
}

fn kinds(plan: &Metadata) -> impl Iterator<Item = &Descriptor> {
    let all = plan.descriptors();
    let services = [all.toll_free(), all.voip(), all.uan(), all.personal_number(), all.shared_cost(), all.premium_rate()];
    [all.mobile(), all.fixed_line()].into_iter().chain(services).flatten()
}

fn has_length(plans: &[&Metadata], national: &str) -> bool {
    // Canada's service numbers of seven digits would admit every number that lacks its area code.
    if plans.iter().any(|plan| plan.country_code() == 1) {
        return national.len() == 10;
    }
    plans.iter().flat_map(|plan| kinds(plan)).any(|kind| kind.possible_length().contains(&(national.len() as u16)))
}

/// Refuses a normalised number that no numbering plan has room for. Lengths change far more rarely than the ranges in use.
pub(crate) fn check_length(address: String, written: &str) -> Result<String, Text> {
    let fits = |digits: &str| split_code(digits).is_some_and(|(plans, national)| has_length(&plans, national));
    if address.strip_prefix('+').filter(|digits| is_digits(digits)).is_none_or(fits) {
        return Ok(address);
    }
    let written = shown(written);
    Err(text(
        format!("“{written}” has too many or too few digits for its country. Write an extension as x204."),
        format!("“{written}”的位数不符合所属国家的规则。分机号请写作 x204。"),
    ))
}

/// The number and the extension of `312-555-0150 x204`.
pub(crate) fn split_extension(written: &str) -> Option<(&str, &str)> {
    let rest = written.trim_end_matches(|c: char| c.is_ascii_digit());
    let extension = Some(&written[rest.len()..]).filter(|digits| (1..=6).contains(&digits.len()))?;
    let (number, word) = rest.split_at(rest.find(|c: char| c.is_alphabetic() || c == '#')?);
    let word = word.trim_end_matches(['.', ':', '=', ' ']).to_lowercase();
    ["x", "ext", "extn", "extension", "#", "转", "分机"]
        .contains(&&*word)
        .then(|| (number.trim_end_matches([' ', ',', ';']), extension))
}

/// The country of `+44`, `0044`, `44` or `GB`.
pub(crate) fn country_named(written: &str) -> Option<&'static str> {
    let plain = written.trim().trim_start_matches('+').trim_end_matches(".0").to_uppercase();
    let plan = match (plain.parse::<u16>(), plain.as_str()) {
        (Ok(code), _) => DATABASE.by_code(&code)?.into_iter().max_by_key(|plan| plan.is_main_country_for_code()),
        (_, "UK" | "UNITED KINGDOM") => DATABASE.by_id("GB"),
        (_, "USA" | "UNITED STATES") => DATABASE.by_id("US"),
        (_, "CHINA" | "中国") => DATABASE.by_id("CN"),
        (_, id) => DATABASE.by_id(id),
    };
    plan.map(Metadata::id)
}

/// Some countries have numbers as short as a date.
pub(crate) fn is_date(written: &str) -> bool {
    let day = written.split([' ', 'T']).next().unwrap_or_default();
    matches!(day.split(['-', '.', '/']).map(str::len).collect::<Vec<_>>()[..], [4, 1..=2, 1..=2] | [1..=2, 1..=2, 4] if !day.starts_with('+'))
        && day.split(['-', '.', '/']).all(is_digits)
}

/// What looks like an address of this channel, or of any, within a text.
pub(crate) fn addresses_in(written: &str, channel: Option<Channel>, country: Option<&str>) -> Vec<String> {
    let plain = ComposingNormalizerBorrowed::new_nfkc().normalize(written);
    let is_wanted = |kind| match channel {
        Some(Channel::Sms | Channel::Whatsapp) => kind == Channel::Voice,
        own => own.is_none_or(|own| own == kind),
    };
    let words =
        plain.split(|c: char| !c.is_ascii_alphanumeric() && !"@.+-_%'".contains(c)).map(|word| word.trim_matches(['.', '\'']));
    let is_other = |word: &&str| {
        let kind = Channel::of_address(word);
        kind != Channel::Voice && is_wanted(kind) && normalise(kind, word, None).is_ok()
    };
    let mut found: Vec<String> = words.filter(is_other).map(str::to_owned).collect();
    let is_part = |c: char| c.is_ascii_digit() || " +-.()\u{2010}\u{2011}\u{2013}".contains(c);
    for run in plain.split(|c| !is_part(c)).filter(|run| run.len() > 6 && is_wanted(Channel::Voice)) {
        let groups: Vec<&str> = run.split_whitespace().filter(|group| !is_date(group)).collect();
        let mut from = 0;
        while from < groups.len() {
            // Other digits may stand beside a number, so the longest that is one counts.
            let mut candidates = (from + 1..=groups.len().min(from + 7)).rev().map(|to| (to, groups[from..to].join(" ")));
            let number = candidates.find(|(_, number)| looks_like_number(number, country));
            from = number.as_ref().map_or(from + 1, |(to, _)| *to);
            found.extend(number.map(|(_, number)| number.trim_matches(['.', '-']).to_owned()));
        }
    }
    found
}

/// It is asked of every cell, so it does without the parser.
fn looks_like_number(written: &str, country: Option<&str>) -> bool {
    let digits: String = written.trim_end_matches(".0").matches(|c: char| c.is_ascii_digit()).collect();
    let is_in = |plan: &Metadata, national: &str| kinds(plan).any(|kind| is_of_kind(kind, national));
    if written.trim_start_matches(['(', '-', '.']).starts_with('+') {
        return split_code(&digits).is_some_and(|(plans, national)| {
            has_length(&plans, national) || national.strip_prefix('0').is_some_and(|national| has_length(&plans, national))
        });
    }
    let Some(plan) = country.and_then(|country| DATABASE.by_id(country)) else { return (10..=15).contains(&digits.len()) };
    let national = plan.national_prefix().and_then(|prefix| digits.strip_prefix(prefix));
    let abroad = digits.strip_prefix("00").or_else(|| digits.strip_prefix("011")).unwrap_or(&digits);
    is_in(plan, &digits)
        || national.is_some_and(|national| is_in(plan, national))
        || abroad.len() > 10 && split_code(abroad).is_some_and(|(plans, national)| plans.iter().any(|plan| is_in(plan, national)))
}

fn is_of_kind(kind: &Descriptor, national: &str) -> bool {
    kind.possible_length().contains(&(national.len() as u16))
        && kind.national_number().find(national).is_some_and(|found| found.as_str() == national)
}

/// Most of a list is mobile and fixed-line numbers, which need no parser.
fn usual_national(digits: &str, country: &str) -> Option<String> {
    let plan = DATABASE.by_id(country).filter(|_| is_digits(digits))?;
    let national = plan.national_prefix().and_then(|prefix| digits.strip_prefix(prefix)).unwrap_or(digits);
    let mut kinds = plan.descriptors().mobile().into_iter().chain(plan.descriptors().fixed_line());
    let is_whole = kinds.any(|kind| is_of_kind(kind, national));
    // 4915123456789 could also be a German number that has lost its +.
    let code = plan.country_code().to_string();
    (is_whole && !digits.starts_with(&code)).then(|| format!("+{code}{national}"))
}

/// Undoes what a spreadsheet does to digits that it takes for an amount.
fn without_number_format(written: &str) -> Result<String, Fault> {
    if let Some((mantissa, exponent)) = written.split_once(['E', 'e'])
        && let (digits, Ok(exponent)) = (mantissa.replacen(['.', ','], "", 1), exponent.parse::<u8>())
        && is_digits(&digits)
    {
        let whole = digits.split_at_checked(usize::from(exponent) + 1).filter(|(_, rest)| rest.bytes().all(|byte| byte == b'0'));
        return whole.map(|(whole, _)| whole.to_owned()).ok_or((
            "has lost digits in a spreadsheet. Format the column as text, and save it again from the original.",
            "已被电子表格截去部分数字。请将该列设为文本格式，再从原始数据重新保存。",
        ));
    }
    // 01.23.45.67.00 is a French number.
    let unpadded = [".0", ".00", ",0", ",00"].iter().find_map(|end| written.strip_suffix(end).filter(|it| !it.contains(&end[..1])));
    let whole = unpadded.unwrap_or(written);
    let is_grouped = whole.split([',', '\'']).skip(1).all(|group| group.len() == 3) && whole.find([',', '\'']) <= Some(3);
    Ok(if is_grouped { whole.replace([',', '\''], "") } else { whole.to_owned() })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_has_a_length_that_its_country_uses() {
        let fits = |number: &str| super::check_length(number.to_owned(), number).is_ok();
        assert_eq!(["+13125550155", "+442079460123", "+8613800138000"].map(fits), [true; 3]);
        assert_eq!(["+15550154", "+13125550155204", "+44207946012345"].map(fits), [false; 3]);
    }
}
