//! The customer behind a phone number.

use crate::settings::Settings;
use phonenumber::country::Id;
use phonenumber::{Mode, PhoneNumber};
use tidegate_channels::ids;
use tidegate_model::{CustomerId, TenantId};

impl Settings {
    /// The line's country, if it names a known one.
    pub(crate) fn country(&self) -> Option<Id> {
        self.country.as_deref()?.parse().ok()
    }

    /// The E.164 form of a national number, if the line has a country. Any other number stays as it is.
    pub(crate) fn international(&self, number: &str) -> String {
        let country = self.country().filter(|_| number.bytes().all(|byte| byte.is_ascii_digit()));
        let valid = country.and_then(|country| phonenumber::parse(Some(country), number).ok()).filter(PhoneNumber::is_valid);
        valid.map_or_else(|| number.to_owned(), |valid| valid.format().mode(Mode::E164).to_string())
    }

    /// Nobody for a withheld number. A national number counts as its E.164 form if the line has a country.
    pub(crate) fn customer(&self, tenant: TenantId, number: &str) -> CustomerId {
        if number.is_empty() {
            return CustomerId::NONE;
        }
        let number = self.international(number);
        // Anybody can claim a caller ID, so it must never name a customer who has signed in.
        ids::customer(tenant, &format!("tel:{number}"))
    }
}
