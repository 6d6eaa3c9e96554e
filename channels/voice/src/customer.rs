//! The forms of a phone number, and the customer behind it.

use crate::settings::Settings;
use phonenumber::Mode;
use phonenumber::country::Id;
use phonenumber::metadata::DATABASE;
use tidegate_identity::{Country, Identity};
use tidegate_model::{CustomerId, TenantId};

impl Settings {
    /// The line's country, if it names a known one.
    pub(crate) fn country(&self) -> Option<Id> {
        self.country.as_deref()?.parse().ok()
    }

    /// The E.164 form of a national number, if the line has a country. Any other number stays as it is.
    pub(crate) fn international(&self, number: &str) -> String {
        let country = self.country.as_deref().filter(|_| number.bytes().all(|byte| byte.is_ascii_digit()));
        let valid = country.and_then(|country| Identity::phone(number, Country::of(country).ok()).ok());
        valid.map_or_else(|| number.to_owned(), |valid| valid.text())
    }

    /// A whole number in E.164 form, and as it is dialled in the line's country. Its range need not be known to be in use.
    pub(crate) fn standard_forms(&self, number: &str) -> Option<[String; 2]> {
        let country = self.country().filter(|_| number.trim_start_matches('+').bytes().all(|byte| byte.is_ascii_digit()))?;
        let home = DATABASE.by_id(country.as_ref())?;
        let parsed = phonenumber::parse((!number.starts_with('+')).then_some(country), number).ok()?;
        let (code, length) = (parsed.code().value(), parsed.national().to_string().len().try_into().ok()?);
        let plans = DATABASE.by_code(&code)?;
        let is_whole =
            plans.iter().filter_map(|plan| plan.descriptors().mobile()).any(|own| own.possible_length().contains(&length));
        let international = (is_whole || parsed.is_valid()).then(|| parsed.format().mode(Mode::E164).to_string())?;
        let dialled = if code == home.country_code() {
            parsed.format().mode(Mode::National).to_string().replace(|c: char| !c.is_ascii_digit(), "")
        } else {
            let prefix = home.preferred_international_prefix().or_else(|| Some(home.international_prefix()?.as_str()));
            international.replace('+', prefix.filter(|prefix| prefix.bytes().all(|byte| byte.is_ascii_digit())).unwrap_or("+"))
        };
        Some([international, dialled])
    }

    /// A number as it is given, and then in its standard forms.
    pub(crate) fn forms(&self, number: &str) -> Vec<String> {
        [number.to_owned()].into_iter().chain(self.standard_forms(number).into_iter().flatten()).collect()
    }

    /// Nobody for a withheld number. A national number counts as its E.164 form if the line has a country.
    pub(crate) fn customer(&self, tenant: TenantId, number: &str) -> CustomerId {
        if number.is_empty() {
            return CustomerId::NONE;
        }
        // Anybody can claim a caller ID, so it must never name a customer who has signed in.
        Identity::Phone(self.international(number)).customer_id(tenant)
    }
}
