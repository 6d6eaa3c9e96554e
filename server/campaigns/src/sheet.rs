//! Reads a list of customers from a spreadsheet or a text file, and decides by its header what each column holds.

use super::address::{Channel, normalise};
use super::consent_cells::ConsentCells;
use super::consent_header::{ATTRIBUTE_PREFIX, ConsentHeader, is_in, key};
use super::error::{Error, ErrorKind, Result, Text, shown, text};
use super::row::NewRow;
use serde::Serialize;
use std::io::Cursor;
use tidegate_exchange::internal::{apply_formats, displayed, header, multiline_fields, skipped_lines};
use tidegate_exchange::table::{DateOrder, Options, Row, Source};
use tidegate_model::internal::spreadsheet::unguarded_text;
use utoipa::ToSchema;

const COLUMNS_MAX: usize = 200;
/// Rows by which a column without a known header is judged.
const SAMPLE_ROWS: usize = 20;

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
const OTHERS: [(Role, &str); 6] = [
    (Role::Key, "key rowkey uniquekey 唯一键"),
    (Role::Customer, "customerid 客户编号 客户id 用户id"),
    (Role::Zone, "zone timezone tz 时区"),
    (Role::Consent, "consent consented consentgiven consentsource optin optedin 同意 是否同意 同意来源 授权 是否授权 授权来源"),
    (Role::ConsentAt, "consentat consentdate consenttime consentedat optindate 同意时间 同意日期 授权时间 授权日期"),
    (Role::Attribute, NAMES),
];
const NAMES: &str = "name fullname customername contactname 姓名 名字 客户姓名 客户名称 联系人";
const ERRORS: &str = "#N/A #REF! #VALUE! #DIV/0! #NAME? #NUM! #NULL! #SPILL! #CALC! #FIELD! #BLOCKED! #CONNECT! #BUSY! #UNKNOWN! \
    #GETTING_DATA #ERROR! #NV #WERT! #BEZUG! #ZAHL! #VALEUR! #NOM? #N/D #¡VALOR! #¡REF! #¡DIV/0!";
const EMPTY: [&str; 11] = ["", "-", "--", "—", "/", "n/a", "#n/a", "null", "none", "nan", "无"];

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
pub(super) struct Column {
    name: String,
    role: Role,
    #[serde(skip)]
    at: usize,
    /// Whether it is also the attribute `name`, which agents see first.
    #[serde(skip)]
    is_name: bool,
    #[serde(skip)]
    kind: ConsentHeader,
}

#[derive(Default)]
pub(super) struct Reading {
    /// None for the do-not-call list, which takes addresses of every kind and nothing else.
    pub(super) channel: Option<Channel>,
    pub(super) country: Option<String>,
    pub(super) sheet: Option<String>,
    /// Their headers, separated by commas.
    pub(super) address_columns: Option<String>,
    /// The source of a consent that the file does not name.
    pub(super) consent: Option<String>,
}

impl Reading {
    /// Calls `each` with every line's number and row. Returns the columns, and the first lines that are titles or totals.
    pub(super) fn read(
        &self,
        file: Vec<u8>,
        mut each: impl FnMut(u64, Result<NewRow, Text>) -> Result<()>,
    ) -> Result<(Vec<Column>, Vec<u64>)> {
        let (mut source, mut options, headers) =
            (Source::new(Cursor::new(file), "list"), Options::default(), self.address_headers());
        if self.channel.is_some() {
            apply_formats(&mut source);
        }
        // Dates stay text, so their order must not refuse a file.
        (options.sheet, options.dates) = (self.sheet.clone(), Some(DateOrder::DayFirst));
        let others = OTHERS.iter().flat_map(|(_, names)| names.split_whitespace());
        let mut table = source.table(&options, &[&headers.iter().map(String::as_str).chain(others).collect::<Vec<_>>()])?;
        let (line, mut names) = header(&table);
        // In a bare list, the first address may have been taken for a header.
        let first = names.iter().any(|name| self.is_address(name)).then(|| std::mem::take(&mut names));
        let sample: Vec<Row> = std::iter::from_fn(|| table.next_row().transpose()).take(SAMPLE_ROWS).collect::<Result<_, _>>()?;
        let cells = |row: &Row| (0..COLUMNS_MAX).map(|at| row.text(at).ok().flatten().unwrap_or_default().to_owned()).collect();
        let columns = self.columns(&names, &headers, &sample.iter().map(cells).chain(first.clone()).collect::<Vec<_>>())?;
        if let Some(first) = &first {
            each(line, self.row(&columns, |column| Ok(first.get(column.at).map(String::as_str))))?;
        }
        for row in sample.into_iter().map(Ok).chain(std::iter::from_fn(|| table.next_row().transpose())) {
            let row = row?;
            let cell = |column: &Column| {
                let stored = row.text(column.at).map_err(|fault| Error::from(fault).text)?;
                Ok(displayed(&row, column.at).filter(|_| matches!(column.role, Role::Attribute | Role::Customer)).or(stored))
            };
            each(row.line(), self.check_quotes(&row, names.len().max(columns.len())).and_then(|()| self.row(&columns, cell)))?;
        }
        Ok((columns, skipped_lines(&table)))
    }

    /// A stray quotation mark makes one field of all up to the next, which would show a customer the rows of others.
    fn check_quotes(&self, row: &Row, width: usize) -> Result<(), Text> {
        let holds_rows = |field: &str, separator: char| {
            let parts = || field.split([separator, '\n']).filter(|part| !part.trim().is_empty());
            field.matches(separator).count() + 1 >= width
                && (field.matches('"').count() % 2 == 1 || parts().any(|part| self.is_address(part)))
                && (width == 1 || !parts().all(|part| self.is_address(part)))
        };
        if !multiline_fields(row).any(|field| [',', ';', '\t', '|'].into_iter().any(|separator| holds_rows(field, separator))) {
            return Ok(());
        }
        let breaks: usize = multiline_fields(row).map(|field| field.matches('\n').count()).sum();
        let (first, last) = (row.line(), row.line() + breaks as u64);
        Err(text(
            format!("A quotation mark joins lines {first} to {last}, so they were left out. Close or remove it, or upload XLSX."),
            format!("引号把第 {first} 至 {last} 行连成了一行，这些行均未导入。请补上或删除该引号，或改用 XLSX。"),
        ))
    }

    pub(super) fn normalise(&self, written: &str) -> Result<String, Text> {
        normalise(self.channel.unwrap_or_else(|| Channel::of_address(written)), written, self.country.as_deref())
    }

    fn is_address(&self, written: &str) -> bool {
        // Any word could be an OpenID.
        (self.channel != Some(Channel::Wechat) || Channel::of_address(written) == Channel::Wechat)
            && self.normalise(written).is_ok()
    }

    fn address_headers(&self) -> Vec<String> {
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

    fn role(&self, name: &str, kind: ConsentHeader, address_headers: &[String]) -> Role {
        let bare = key(name.split(['(', '（']).next().unwrap_or_default());
        let unnumbered = bare.trim_end_matches(|c: char| c.is_numeric() || "一二三四五".contains(c)).to_owned();
        match kind {
            _ if address_headers.contains(&key(name)) => Role::Address,
            ConsentHeader::Consent | ConsentHeader::ConsentSource | ConsentHeader::OptOut | ConsentHeader::Unclear => Role::Consent,
            ConsentHeader::ConsentTime => Role::ConsentAt,
            _ if self.address_columns.is_none() && address_headers.contains(&unnumbered) => Role::Address,
            _ => {
                let mut others = OTHERS.iter().filter(|(role, _)| !matches!(role, Role::Consent | Role::ConsentAt));
                others.find(|(_, names)| is_in(names, &bare)).map_or(Role::Attribute, |(role, _)| *role)
            }
        }
    }

    fn columns(&self, names: &[String], address_headers: &[String], sample: &[Vec<String>]) -> Result<Vec<Column>> {
        let values = |at: usize| sample.iter().filter_map(move |row| row.get(at)).filter(|value| !value.is_empty());
        let mut columns: Vec<Column> = Vec::new();
        for at in 0..COLUMNS_MAX {
            let written = names.get(at).map_or("", |name| unguarded_text(name)).split_whitespace().collect::<Vec<_>>().join(" ");
            if written.is_empty() && values(at).next().is_none() {
                continue;
            }
            let kind = match self.channel {
                // In an export, it is the status of the row.
                _ if written == "status" && names.iter().any(|name| name == "attempt_results") => ConsentHeader::Exempt,
                Some(channel) => ConsentHeader::of(&written, channel),
                None => ConsentHeader::Exempt,
            };
            let declared = written.strip_prefix(ATTRIBUTE_PREFIX);
            let name = match declared.unwrap_or(&written).to_owned() {
                name if name.is_empty() => format!("column {}", at + 1),
                name if columns.iter().any(|column| column.name == name) => format!("{name} ({})", at + 1),
                name => name,
            };
            columns.push(Column {
                kind,
                role: if declared.is_some() { Role::Attribute } else { self.role(&name, kind, address_headers) },
                is_name: is_in(NAMES, &key(&name)),
                name,
                at,
            });
        }
        if self.address_columns.is_none() && columns.iter().all(|column| column.role != Role::Address) {
            let holds_addresses = |at| {
                values(at).filter(|value| self.addresses(value).any(|it| self.is_address(it))).count() * 2 > values(at).count()
            };
            let is_alone = columns.len() == 1;
            if let [only] = &mut columns.iter_mut().filter(|column| is_alone || holds_addresses(column.at)).collect::<Vec<_>>()[..]
            {
                only.role = Role::Address;
            }
        }
        let wanted = if self.address_columns.is_some() { address_headers.len() } else { 1 };
        if columns.iter().filter(|column| column.role == Role::Address).count() < wanted {
            let found = columns.iter().take(20).map(|column| shown(&column.name)).collect::<Vec<_>>().join(", ");
            let message = text(
                format!(
                    "The column of addresses was not found among: {found}. Head it “phone”, “email” or “openid”, or name it in address_columns."
                ),
                format!(
                    "在以下各列中找不到号码或地址列：{found}。请将表头改为“手机号”“邮箱”或“openid”，或用 address_columns 指定。"
                ),
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        columns.retain(|column| self.channel.is_some() || column.role == Role::Address);
        Ok(columns)
    }

    /// A cell may hold several.
    fn addresses<'a>(&self, cell: &'a str) -> impl Iterator<Item = &'a str> {
        let parts: Vec<_> =
            cell.split([';', ',', '/', '|', '\n', '；', '，', '、']).map(str::trim).filter(|it| !it.is_empty()).collect();
        let are_several = parts.len() > 1 && self.normalise(cell).is_err() && parts.iter().any(|part| self.is_address(part));
        if are_several { parts } else { vec![cell] }.into_iter()
    }

    fn row<'a>(&self, columns: &[Column], cell: impl Fn(&Column) -> Result<Option<&'a str>, Text>) -> Result<NewRow, Text> {
        let (mut row, mut consent, mut fault) = (NewRow::default(), ConsentCells::default(), None);
        for column in columns {
            let value = cell(column).and_then(|value| value.map(|value| column.checked(unguarded_text(value))).transpose());
            let Ok(value) = value.map_err(|found| _ = fault.get_or_insert(found)) else { continue };
            let filled = value.filter(|value| !EMPTY.iter().any(|empty| empty.eq_ignore_ascii_case(value)));
            if column.role != Role::Address {
                fault = fault.or(consent.add(column.kind, &column.name, filled).err());
            }
            let Some(value) = value else { continue };
            match column.role {
                Role::Attribute => {
                    if column.is_name {
                        row.attributes.entry("name".to_owned()).or_insert_with(|| value.to_owned());
                    }
                    row.attributes.insert(column.name.clone(), value.to_owned());
                }
                _ if filled.is_none() => {}
                Role::Address => row.addresses.extend(self.addresses(value).map(str::to_owned)),
                Role::Key => row.key = Some(value.to_owned()),
                Role::Customer => row.customer = Some(value.to_owned()),
                Role::Zone => row.zone = Some(value.to_owned()),
                Role::Consent | Role::ConsentAt => {}
            }
        }
        (row.consent, row.consent_refused) = (consent.record(self.consent.as_deref()), consent.is_refused);
        // A refusal counts despite faults in other cells, because it also ends rows that were added earlier.
        fault.filter(|_| !row.consent_refused).map_or(Ok(row), Err)
    }
}

impl Column {
    /// Refuses what a spreadsheet writes for a failed formula, or in a column that is too narrow.
    fn checked<'a>(&self, value: &'a str) -> Result<&'a str, Text> {
        let is_error = value.starts_with('#')
            && (is_in(ERRORS, value) || value.len() > 1 && value.bytes().all(|byte| byte == b'#'))
            || value.strip_prefix("Err:").is_some_and(|code| code.parse::<u16>().is_ok());
        if !is_error || self.role == Role::Address {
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
