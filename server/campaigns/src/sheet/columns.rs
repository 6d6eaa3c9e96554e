//! Decides what each [`Column`] of a list holds: by the user's mapping, or else by its header or its first values.

use super::mapping::{Use, entry};
use super::{COLUMNS_MAX, Reading};
use crate::address::{Channel, country_named};
use crate::consent_header::{ATTRIBUTE_PREFIX, ConsentHeader, is_in, key};
use crate::error::{Text, shown, text};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::spreadsheet::unguarded_text;
use utoipa::ToSchema;

// Headers and values are compared by their letters and digits, in lower case.
const PHONES: &str = "phone telephone tel mobile cell cellphone msisdn whatsapp sms landline telefon téléphone teléfono \
    电话 手机 号码 座机 联系方式 電話 手機";
const EMAILS: &str = "email mail 邮箱 邮件 電郵";
const OPEN_IDS: &str = "openid 微信openid";
/// What may stand before and after one of those.
const BEFORE: &str = "home work office business mobile cell primary secondary second main other alt alternate alternative backup \
    contact customer 联系 联系人 客户 用户 备用 家庭 办公 工作 移动 固定 被叫 其他 电子";
const AFTER: &str = "s number numbers no nr address 号 号码 號碼 地址";
/// `id` and `序号` are no keys, because they begin again in the next file.
const OTHERS: [(Use, &str); 7] = [
    (Use::Key, "key rowkey uniquekey 唯一键"),
    (Use::Customer, "customerid 客户编号 客户id 用户id"),
    (Use::Zone, "zone timezone tz 时区"),
    (Use::Consent, "consent consented consentgiven consentsource optin optedin 同意 是否同意 同意来源 授权 是否授权 授权来源"),
    (Use::ConsentAt, "consentat consentdate consenttime consentedat optindate 同意时间 同意日期 授权时间 授权日期"),
    (Use::AreaCode, "areacode npa stdcode 区号"),
    (Use::Attribute, NAMES),
];
const NAMES: &str = "name fullname customername contactname 姓名 名字 客户姓名 客户名称 联系人";
/// Ends of headers.
const COUNTRY_CODES: &str =
    "countrycode phonecode dialcode dialingcode diallingcode callingcode isdcode 国家码 国家代码 国家区号 国际区号";
const COUNTRIES: &str = "country countryregion 国家 国家地区";
const ERRORS: &str = "#N/A #REF! #VALUE! #DIV/0! #NAME? #NUM! #NULL! #SPILL! #CALC! #FIELD! #BLOCKED! #CONNECT! #BUSY! #UNKNOWN! \
    #GETTING_DATA #ERROR! #NV #WERT! #BEZUG! #ZAHL! #VALEUR! #NOM? #N/D #¡VALOR! #¡REF! #¡DIV/0!";

/// `used_as` tells more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignColumnRole)]
enum Role {
    Address,
    Key,
    Customer,
    Zone,
    Consent,
    ConsentAt,
    Attribute,
}

/// A column, and what it was taken for.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CampaignColumn)]
pub(crate) struct Column {
    pub(super) name: String,
    role: Role,
    /// One of a mapping's uses, such as `address`. Null if it may be about consent, and holds every line until it is mapped.
    #[schema(value_type = Option<String>)]
    pub(super) used_as: Option<Use>,
    examples: Vec<String>,
    /// The first 100 values that hold their lines until they are mapped.
    pub(super) unmapped_values: BTreeSet<String>,
    #[serde(skip)]
    pub(super) at: usize,
    /// Whether it is also the attribute `name`, which agents see first.
    #[serde(skip)]
    pub(super) is_name: bool,
    /// Whether the user has said what it is.
    #[serde(skip)]
    pub(super) is_declared: bool,
    #[serde(skip)]
    pub(super) kind: ConsentHeader,
    /// By value in lower case.
    #[serde(skip)]
    pub(super) meanings: BTreeMap<String, String>,
    /// An unknown name of a country that all the first rows have. It stands for the list's country.
    #[serde(skip)]
    pub(super) home: Option<String>,
}

fn values(sample: &[Vec<String>], at: usize) -> impl Iterator<Item = &str> {
    sample.iter().filter_map(move |row| row.get(at)).map(|value| unguarded_text(value)).filter(|value| !value.is_empty())
}

fn mostly(sample: &[Vec<String>], at: usize, holds: impl Fn(&str) -> bool) -> bool {
    values(sample, at).filter(|value| holds(value)).count() * 2 > values(sample, at).count()
}

fn has_digits(value: &str, count: usize) -> bool {
    value.len() == count && value.bytes().all(|byte| byte.is_ascii_digit())
}

impl Reading {
    pub(super) fn address_headers(&self) -> Vec<String> {
        if let Some(named) = &self.address_columns {
            return named.split([',', '，']).map(key).collect();
        }
        let stems: &[&str] = match self.channel {
            Some(Channel::Voice | Channel::Sms | Channel::Whatsapp) => &[PHONES],
            Some(Channel::Email) => &[EMAILS],
            Some(Channel::Wechat) => &[OPEN_IDS],
            None => &[PHONES, EMAILS, OPEN_IDS],
        };
        let mut headers = Vec::new();
        for stem in stems.iter().flat_map(|stems| stems.split_whitespace()) {
            let parts = |list: &'static str| list.split_whitespace().filter(|part| part.is_ascii() == stem.is_ascii()).chain([""]);
            headers.extend(parts(BEFORE).flat_map(|before| parts(AFTER).map(move |after| format!("{before}{stem}{after}"))));
        }
        headers
    }

    /// The headers by which a table is found.
    pub(super) fn known_headers(&self) -> Vec<String> {
        let others = OTHERS.iter().flat_map(|(_, names)| names.split_whitespace()).map(str::to_owned);
        let mapped = self.mapping.iter().flat_map(|mapping| mapping.columns.keys().cloned());
        self.address_headers().into_iter().chain(others).chain(mapped).collect()
    }

    fn default_use(&self, name: &str, kind: ConsentHeader, address_headers: &[String]) -> Option<Use> {
        let bare = key(name.split(['(', '（']).next().unwrap_or_default());
        let unnumbered = bare.trim_end_matches(|c: char| c.is_numeric() || "一二三四五".contains(c)).to_owned();
        Some(match kind {
            _ if address_headers.contains(&key(name)) => Use::Address,
            ConsentHeader::Unclear => return None,
            ConsentHeader::Consent => Use::Consent,
            ConsentHeader::ConsentSource => Use::ConsentSource,
            ConsentHeader::ConsentTime => Use::ConsentAt,
            ConsentHeader::OptOut => Use::OptOut,
            ConsentHeader::Status => Use::Status,
            _ if self.address_columns.is_none() && address_headers.contains(&unnumbered) => Use::Address,
            _ if COUNTRY_CODES.split(' ').any(|end| unnumbered.ends_with(end)) => Use::Country,
            _ => {
                let mut others = OTHERS.iter().filter(|(used_as, _)| !matches!(used_as, Use::Consent | Use::ConsentAt));
                others.find(|(_, names)| is_in(names, &bare)).map_or(Use::Attribute, |(used_as, _)| *used_as)
            }
        })
    }

    /// `is_only_table`: the upload has no other sheet that could hold the addresses.
    pub(super) fn columns(&self, names: &[String], sample: &[Vec<String>], is_only_table: bool) -> Vec<Column> {
        let address_headers = self.address_headers();
        let mut columns: Vec<Column> = Vec::new();
        for at in 0..COLUMNS_MAX {
            let written = names.get(at).map_or("", |name| unguarded_text(name)).split_whitespace().collect::<Vec<_>>().join(" ");
            if written.is_empty() && values(sample, at).next().is_none() {
                continue;
            }
            let kind = match self.channel {
                // In an export, it is the status of the row.
                _ if written == "status" && names.iter().any(|name| name == "attempt_results") => ConsentHeader::Exempt,
                Some(channel) => ConsentHeader::of(&written, channel),
                None => ConsentHeader::Exempt,
            };
            let attribute = written.strip_prefix(ATTRIBUTE_PREFIX);
            let name = match attribute.unwrap_or(&written).to_owned() {
                name if name.is_empty() => format!("column {}", at + 1),
                name if columns.iter().any(|column| column.name == name) => format!("{name} ({})", at + 1),
                name => name,
            };
            let mapped = self.mapping.as_ref().and_then(|mapping| entry(&mapping.columns, &name).copied());
            let declared = mapped.or(attribute.map(|_| Use::Attribute));
            let meanings = self.mapping.as_ref().and_then(|mapping| entry(&mapping.values, &name)).into_iter().flatten();
            let column = Column {
                role: Role::Consent,
                used_as: declared.or_else(|| self.default_use(&name, kind, &address_headers)),
                examples: values(sample, at).take(3).map(shown).collect(),
                unmapped_values: BTreeSet::new(),
                is_name: is_in(NAMES, &key(&name)),
                is_declared: declared.is_some(),
                meanings: meanings.map(|(value, meaning)| (value.to_lowercase(), meaning.clone())).collect(),
                home: None,
                kind,
                name,
                at,
            };
            columns.push(column);
        }
        self.find_addresses(&mut columns, sample, is_only_table);
        find_countries(&mut columns, sample);
        columns.iter_mut().for_each(|column| column.settle(self.channel.is_some()));
        columns
    }

    /// A campaign takes a column by its values only if no other could be meant. The do-not-call list takes every such column.
    fn find_addresses(&self, columns: &mut [Column], sample: &[Vec<String>], is_only_table: bool) {
        let is_found = columns.iter().any(|column| column.is(Use::Address));
        if self.address_columns.is_some() || is_found && self.channel.is_some() {
            return;
        }
        // The form of the US register.
        if let [area, number, ..] = columns
            && self.channel.is_none()
            && area.is_open()
            && number.is_open()
            && mostly(sample, area.at, |value| has_digits(value, 3))
            && mostly(sample, number.at, |value| has_digits(value, 7))
        {
            area.used_as = Some(Use::AreaCode);
            number.used_as = Some(Use::Address);
        }
        let is_alone = is_only_table && columns.len() == 1;
        let holds_addresses = |at| mostly(sample, at, |value| self.addresses(value).any(|part| self.is_address(part)));
        let may_be = |column: &&mut Column| {
            (column.is_open() || !column.is_declared && !is_found) && (is_alone || holds_addresses(column.at))
        };
        let found: Vec<_> = columns.iter_mut().filter(may_be).collect();
        if found.len() == 1 || self.channel.is_none() {
            for column in found {
                column.used_as = Some(Use::Address);
            }
        }
        // In an untidy list most cells may be faulty, and each must be named.
        if self.channel.is_none() && !columns.iter().any(|column| column.is(Use::Address)) {
            let has_address =
                |column: &&mut Column| column.is_open() && values(sample, column.at).any(|value| self.is_address(value));
            columns.iter_mut().filter(has_address).for_each(|column| column.used_as = Some(Use::Address));
        }
    }

    /// Why a table cannot be read with these columns.
    pub(super) fn check_columns(&self, columns: &[Column]) -> Result<(), Text> {
        let found = columns.iter().take(20).map(|column| shown(&column.name)).collect::<Vec<_>>().join(", ");
        // A column of refusals that was renamed must not become an attribute.
        let mut mapped = self.mapping.iter().filter(|_| self.channel.is_some()).flat_map(|mapping| &mapping.columns);
        let is_present = |name: &str| columns.iter().any(|column| column.name.eq_ignore_ascii_case(name));
        if let Some((name, _)) =
            mapped.find(|(name, used_as)| !matches!(used_as, Use::Attribute | Use::Ignore) && !is_present(name))
        {
            let name = shown(name);
            return Err(text(
                format!("The mapping names the column “{name}”, which is not among: {found}."),
                format!("映射中的“{name}”列不在以下各列中：{found}。"),
            ));
        }
        let wanted = self.address_columns.as_ref().map_or(1, |_| self.address_headers().len());
        if columns.iter().filter(|column| column.is(Use::Address)).count() >= wanted {
            return Ok(());
        }
        Err(text(
            format!(
                "The column of addresses was not found among: {found}. Head it “phone”, “email” or “openid”, map it, or name it in address_columns."
            ),
            format!(
                "在以下各列中找不到号码或地址列：{found}。请将表头改为“手机号”“邮箱”或“openid”，或用映射、address_columns 指定。"
            ),
        ))
    }
}

/// A column of codes such as +44 counts under any header. One of countries counts only if there is no column of codes.
fn find_countries(columns: &mut [Column], sample: &[Vec<String>]) {
    let is_code = |value: &str| value.starts_with('+') && country_named(value).is_some();
    for by_header in [false, true] {
        let is_found = columns.iter().any(|column| column.is(Use::Country));
        for column in columns.iter_mut().filter(|column| column.is_open() && !is_found) {
            let is_unmixed = || values(sample, column.at).next().is_some() && values(sample, column.at).all(is_code);
            if if by_header { is_in(COUNTRIES, &key(&column.name)) } else { is_unmixed() } {
                column.used_as = Some(Use::Country);
            }
        }
    }
    for column in columns.iter_mut().filter(|column| column.is(Use::Country) && !column.is_declared) {
        let at = column.at;
        let only = values(sample, at).next().filter(|first| values(sample, at).all(|value| value == *first));
        column.home = only.filter(|only| country_named(column.meaning(only).unwrap_or(only)).is_none()).map(str::to_owned);
    }
}

impl Column {
    pub(super) fn is(&self, used_as: Use) -> bool {
        self.used_as == Some(used_as)
    }

    /// Whether neither the user nor its header has said what it is.
    fn is_open(&self) -> bool {
        !self.is_declared && self.is(Use::Attribute)
    }

    /// Whether its header or its values suggest time zones, and the user has not said what it is.
    pub(super) fn may_hold_zones(&self) -> bool {
        let header = key(&self.name);
        let is_zone = |value: &String| value.contains('/') && jiff::tz::TimeZone::get(value).is_ok();
        self.is_open()
            && (["timezone", "gmt", "utcoffset", "时区"].iter().any(|part| header.contains(part))
                || self.examples.iter().any(is_zone))
    }

    pub(super) fn meaning(&self, value: &str) -> Option<&str> {
        if self.meanings.is_empty() { None } else { self.meanings.get(&value.to_lowercase()).map(String::as_str) }
    }

    /// Makes its role and its bearing on consent follow its use.
    fn settle(&mut self, is_campaign: bool) {
        if !is_campaign && !matches!(self.used_as, Some(Use::Address | Use::Country | Use::AreaCode)) {
            self.used_as = Some(Use::Ignore);
        }
        let Some(used_as) = self.used_as else { return };
        // Whatever a column is declared to be, a note such as “do not call” in it still holds its line.
        let plain = if self.is_declared && self.kind != ConsentHeader::Exempt { ConsentHeader::Other } else { self.kind };
        (self.role, self.kind) = match used_as {
            Use::Address => (Role::Address, ConsentHeader::Exempt),
            Use::Country | Use::AreaCode => (Role::Attribute, ConsentHeader::Exempt),
            Use::Key => (Role::Key, plain),
            Use::Customer => (Role::Customer, plain),
            Use::Zone => (Role::Zone, plain),
            Use::Consent => (Role::Consent, ConsentHeader::Consent),
            Use::ConsentSource => (Role::Consent, ConsentHeader::ConsentSource),
            Use::ConsentAt => (Role::ConsentAt, ConsentHeader::ConsentTime),
            Use::OptOut => (Role::Consent, ConsentHeader::OptOut),
            Use::Status => (Role::Attribute, ConsentHeader::Status),
            Use::Attribute | Use::Ignore => (Role::Attribute, plain),
        };
    }

    /// Refuses what a spreadsheet writes for a failed formula, or in a column that is too narrow.
    pub(super) fn checked<'a>(&self, value: &'a str) -> Result<&'a str, Text> {
        let is_error = value.starts_with('#')
            && (is_in(ERRORS, value) || value.len() > 1 && value.bytes().all(|byte| byte == b'#'))
            || value.strip_prefix("Err:").is_some_and(|code| code.parse::<u16>().is_ok());
        if !is_error || self.is(Use::Address) {
            return Ok(value);
        }
        let (name, value) = (shown(&self.name), shown(value));
        Err(text(
            format!(
                "“{value}” under “{name}” is a spreadsheet error. Correct the cell or widen its column, and save the file again."
            ),
            format!("“{name}”列的“{value}”是电子表格的错误值。请更正该单元格或加宽该列，然后重新保存。"),
        ))
    }
}
