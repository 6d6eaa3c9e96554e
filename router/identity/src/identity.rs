//! [`Identity`]: one way in which a customer is known, in its one spelling, and the parser that gives it.

use crate::ids::customer_id;
use crate::spellings;
use phonenumber::Mode;
use serde::{Deserialize, Serialize};
use tidegate_model::{CustomerId, TenantId};

/// The longest e-mail address, in bytes (RFC 5321).
pub const EMAIL_BYTES_MAX: usize = 254;
/// What the voice channel puts before a caller's number to make their id.
const PHONE_PREFIX: &str = "tel:";

/// One way in which a customer is known. Its serialised form is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Identity {
    /// In E.164.
    Phone(String),
    /// In lower case.
    Email(String),
    /// The tenant's own id, as in a signed identity or an API request.
    External(String),
    /// An id that a channel derived from a value that the directory does not know.
    Derived(u64),
    /// The conversation of somebody without an id, such as a WeChat user or an anonymous visitor.
    Conversation(u128),
}

/// The country in which national phone numbers are read.
#[derive(Clone, Copy)]
pub struct Country(phonenumber::country::Id);

impl Country {
    /// From an ISO 3166 code, such as `GB`.
    pub fn of(code: &str) -> Result<Self, &'static str> {
        code.parse().map(Self).map_err(|_| "expected a country code of two capital letters, such as GB or CN")
    }
}

/// Whether a text is `+` and the digits of a whole number.
pub fn is_e164(text: &str) -> bool {
    let digits = text.strip_prefix('+').unwrap_or_default();
    (7..=15).contains(&digits.len()) && !digits.starts_with('0') && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// The ASCII character of a full-width one, as Chinese and Japanese keyboards type them.
fn half_width(c: char) -> char {
    if matches!(c, '\u{ff01}'..='\u{ff5e}') { char::from((u32::from(c) - 0xfee0) as u8) } else { c }
}

impl Identity {
    /// A phone number as people write it. One without `+` needs its country.
    pub fn phone(text: &str, country: Option<Country>) -> Result<Self, &'static str> {
        let is_separator =
            |c: &char| c.is_whitespace() || matches!(c, '-' | '.' | '(' | ')' | '/' | '\u{2010}'..='\u{2015}' | '\u{2212}');
        let bare: String = text.chars().map(half_width).filter(|c| !is_separator(c)).collect();
        let valid = |country| {
            let number = phonenumber::parse(country, &bare).ok().filter(phonenumber::PhoneNumber::is_valid)?;
            Some(number.format().mode(Mode::E164).to_string())
        };
        if is_e164(&bare) {
            // Numbering plans change faster than the library, so it only takes out the 0 of "+44 (0)20".
            let corrected = valid(None).filter(|valid| valid.replace('0', "") == bare.replace('0', ""));
            return Ok(Self::Phone(corrected.unwrap_or(bare)));
        }
        if bare.is_empty() || !bare.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err("expected a phone number such as +442079460123; a withheld number identifies nobody");
        }
        let country = country.ok_or("a number without + needs `country`")?;
        valid(Some(country.0)).map(Self::Phone).ok_or("this is not a valid number in the given country")
    }

    /// An e-mail address. Dots and plus parts are kept: only its provider knows whether they matter.
    pub fn email(text: &str) -> Result<Self, &'static str> {
        let address = text.trim().to_lowercase();
        let is_special = |c: char| c.is_whitespace() || c.is_control() || "@<>,;:()[]\\\"".contains(c);
        let is_part = |part: &str| !part.split('.').any(str::is_empty) && !part.contains(is_special);
        let is_valid = address.split_once('@').is_some_and(|(user, domain)| is_part(user) && is_part(domain));
        if is_valid && address.len() <= EMAIL_BYTES_MAX {
            Ok(Self::Email(address))
        } else {
            Err("expected an e-mail address such as wei@example.com")
        }
    }

    /// A number with its country code, or an e-mail address, as people and their programs write them. None for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let text: String = text.trim().chars().map(half_width).collect();
        let bracketed = text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')).map(|(_, inner)| inner);
        let text = bracketed.unwrap_or(&text);
        let is_scheme = |scheme: &str| ["mailto", "tel", "sms", "whatsapp"].iter().any(|known| scheme.eq_ignore_ascii_case(known));
        let text = text.split_once(':').filter(|(scheme, _)| is_scheme(scheme)).map_or(text, |(_, rest)| rest);
        // Without any separator, it may be an id that is padded with zeros.
        let is_valid = |phone: &Self| phonenumber::parse(None, phone.text()).is_ok_and(|number| number.is_valid());
        let dialled = || Self::dialled(text).filter(|phone| !text.bytes().all(|byte| byte.is_ascii_digit()) && is_valid(phone));
        Self::email(text).or_else(|_| Self::phone(text, None)).ok().or_else(dialled)
    }

    /// The number that a text is if its 00 is the international prefix.
    pub fn dialled(text: &str) -> Option<Self> {
        Self::phone(&format!("+{}", text.strip_prefix("00")?), None).ok()
    }

    /// A tenant's own id. The ids of callers and senders share its namespace, and are recognised.
    pub fn own(text: &str) -> Self {
        if let Some(number) = text.strip_prefix(PHONE_PREFIX).filter(|number| is_e164(number)) {
            return Self::Phone(number.to_owned());
        }
        Self::email(text)
            .ok()
            .filter(|email| *email == Self::Email(text.to_owned()))
            .unwrap_or_else(|| Self::External(text.to_owned()))
    }

    /// The usual ways to write a number or an address.
    pub fn spellings(&self) -> Vec<String> {
        let mut all = match self {
            Self::Phone(number) => spellings::of_number(number),
            Self::Email(address) => spellings::of_address(address),
            _ => Vec::new(),
        };
        all.sort_unstable();
        all.dedup();
        all
    }

    /// What the channels derive its customer id from.
    pub fn subject(&self) -> String {
        if let Self::Phone(number) = self { format!("{PHONE_PREFIX}{number}") } else { self.text() }
    }

    /// The customer id that its inputs carry. A conversation has none.
    pub fn customer_id(&self, tenant: TenantId) -> CustomerId {
        match self {
            Self::Phone(_) | Self::Email(_) | Self::External(_) => customer_id(tenant, &self.subject()),
            Self::Derived(id) => CustomerId(*id),
            Self::Conversation(_) => CustomerId::NONE,
        }
    }

    /// The channel and its id for the customer, if this is an id such as `telegram:12345` or `union_id:oX3`.
    pub fn at_channel(&self) -> Option<(&str, &str)> {
        let Self::External(text) = self else { return None };
        let is_name =
            |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
        text.split_once(':').filter(|(channel, id)| is_name(channel) && !id.is_empty())
    }

    /// As it is shown.
    pub fn text(&self) -> String {
        match self {
            Self::Phone(text) | Self::Email(text) | Self::External(text) => text.clone(),
            Self::Derived(id) => format!("{id:016x}"),
            Self::Conversation(id) => format!("{id:032x}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phone_number_has_one_spelling() {
        let read = |text, country: &str| Identity::phone(text, Country::of(country).ok()).ok().map(|phone| phone.text());
        for (text, country, expected) in [
            ("020 7946 0123", "GB", Some("+442079460123")),
            ("+44 (0)20 7946-0123", "", Some("+442079460123")),
            ("0044 20 7946 0123", "CN", Some("+442079460123")),
            ("138 0013 8000", "CN", Some("+8613800138000")),
            ("8613800138000", "CN", Some("+8613800138000")),
            ("(202) 555-0123", "US", Some("+12025550123")),
            ("+39 06 6988 4857", "GB", Some("+390669884857")),
            ("+7 800 555 35 35", "", Some("+78005553535")),
            ("+15550123", "", Some("+15550123")),
            ("＋８６\u{3000}１３８－００１３－８０００", "", Some("+8613800138000")),
            ("（０２０）７９４６–０１２３", "GB", Some("+442079460123")),
            ("020 7946 0123", "", None),
            ("123", "GB", None),
            ("anonymous", "GB", None),
            ("0000000000", "GB", None),
            ("+", "GB", None),
        ] {
            assert_eq!(read(text, country).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn addresses_keep_dots_and_plus_parts() {
        assert_eq!(Identity::email(" Wei.Li+Shop@Example.COM"), Ok(Identity::Email("wei.li+shop@example.com".into())));
        for wrong in [
            "wei",
            "@example.com",
            "wei@",
            "a@b@c",
            "Wei <wei@example.com>",
            "mailto:m@a.b",
            "a..b@a.b",
            ".a@a.b",
            "a@a..b",
            "a@b.",
        ] {
            assert!(Identity::email(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_number_or_an_address_is_recognised_in_its_usual_spellings() {
        for number in [
            "+12125550131",
            "tel:+1-212-555-0131",
            "+1 (212) 555-0131",
            "whatsapp:+12125550131",
            " ＋12125550131",
            "001 212 555 0131",
        ] {
            assert_eq!(Identity::parse(number), Some(Identity::Phone("+12125550131".into())), "{number}");
        }
        for address in ["Nora.Vale@Customer.example", "MAILTO:nora.vale@customer.example", "Nora <NORA.VALE@customer.example>"] {
            assert_eq!(Identity::parse(address), Some(Identity::Email("nora.vale@customer.example".into())), "{address}");
        }
        for other in ["2125550131", "u-pia", "wechat:o6_bm", "+12", "0012125550131", "0010-0000-4711"] {
            assert_eq!(Identity::parse(other), None, "{other}");
        }
        // Its range is not allocated, but a record can have it.
        assert_eq!(Identity::dialled("00447700900503"), Identity::parse("+447700900503"));
    }

    #[test]
    fn the_usual_spellings_are_listed_and_mean_the_same() {
        for usual in [
            &["+12125550141", "+1 212 555 0141", "+1-212-555-0141", "+1 (212) 555-0141", "+1 2125550141", "tel:+1-212-555-0141"][..],
            &["+8613800138000", "+86 13800138000", "+86-13800138000", "+86 138 0013 8000"],
            &[
                "+442079460123",
                "+44 20 7946 0123",
                "+44 (0)20 7946 0123",
                "+44 207 946 0123",
                "+44 2079 460123",
                "00442079460123",
                "0044-20-7946-0123",
            ],
            &["pat.lee@example.com", "Pat.lee@example.com", "Pat.Lee@Example.com", "pat.lee@EXAMPLE.COM", "PAT.LEE@EXAMPLE.COM"],
        ] {
            let identity = Identity::parse(usual[0]).expect("an identity");
            let listed = identity.spellings();
            assert!(usual.iter().all(|text| listed.iter().any(|one| one == text)), "{listed:?}");
            let read =
                |text: &String| Identity::parse(&text.strip_prefix("00").map_or(text.clone(), |digits| format!("+{digits}")));
            assert!(listed.iter().all(|text| read(text).as_ref() == Some(&identity)), "{listed:?}");
        }
    }

    #[test]
    fn the_stored_form_is_read() {
        let stored =
            r#"[{"phone":"+15550123"},{"email":"a@b"},{"external":"A@b"},{"derived":7},{"conversation":36893488147419103232}]"#;
        let own = ["tel:+15550123", "a@b", "A@b"].map(Identity::own);
        let expected = [&own[..], &[Identity::Derived(7), Identity::Conversation(1 << 65)]].concat();
        assert_eq!(serde_json::from_str::<Vec<Identity>>(stored).expect("identities"), expected);
    }
}
