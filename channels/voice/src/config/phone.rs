//! Agents' SIP phones in a line's settings.

use super::trunk::{is_domain, media};
use super::{Config, is_number, is_user, secret};
use crate::settings::{Keys, Phone, Settings, Srtp};
use crate::sip::{Target, message};
use std::collections::BTreeMap;
use tidegate_channels::channel::Check;
use tidegate_channels::provider::Secret;
use tidegate_media::sdp::Options;
use tidegate_model::SeatId;

const PASSWORD_BYTES_MIN: usize = 12;
/// A longer number is taken for one in the public network.
const EXTENSION_DIGITS_MAX: usize = 6;

impl Phone {
    pub(crate) fn has_public_number(&self) -> bool {
        is_number(&self.address) && self.address.len() > EXTENSION_DIGITS_MAX
    }
}

/// The seats and passwords of the phones that register, by username.
pub(super) fn logins(settings: &Settings, check: &mut Check<'_>) -> BTreeMap<String, (SeatId, Secret)> {
    let mut logins = BTreeMap::new();
    for (at, phone) in settings.phone.iter().enumerate() {
        let password = secret(check, &format!("phone[{at}].password_file"), phone.password_file.as_ref());
        let mut require =
            |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(&format!("phone[{at}].{key}"), problem));
        require("username", phone.username.is_some() == phone.password_file.is_some(), "needs both username and password_file");
        let Some((username, password)) = phone.username.clone().zip(password) else { continue };
        require("address", phone.address.is_empty(), "a phone that registers has no address; remove address or username");
        require("seat", settings.phone.iter().filter(|other| other.seat == phone.seat).count() == 1, "this seat has another phone");
        require("username", is_user(&username) && username.len() <= 64, "expected up to 64 letters, digits, +, -, _ or .");
        require("password_file", password.expose().len() >= PASSWORD_BYTES_MIN, "the password must have 12 bytes or more");
        require("username", logins.insert(username, (SeatId(phone.seat), password)).is_none(), "another phone has this username");
    }
    logins
}

impl Config {
    pub(super) fn check_phones(&self, check: &mut Check<'_>) {
        let Settings { phone, phone_domain, extensions, .. } = &self.settings;
        let mut require = |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(key, problem));
        require("phone_domain", phone_domain.as_deref().is_none_or(is_domain), "expected a domain such as phones.example.net");
        for (at, Phone { address, .. }) in phone.iter().enumerate().filter(|(_, phone)| phone.username.is_none()) {
            let is_reached = Target::parse(address, &self.egress).is_some() || is_number(address) && self.has_trunk_for(address);
            require(
                &format!("phone[{at}].address"),
                is_reached,
                "expected a SIP URI, or a number and a trunk with a server; or set username",
            );
        }
        for number in extensions.keys() {
            require(
                &format!("extensions.{number}"),
                is_user(number) && self.seat_of(number).is_none(),
                "expected a number that no phone has",
            );
        }
        for (at, _) in phone.iter().enumerate().filter(|(_, phone)| phone.confirm.is_none() && phone.has_public_number()) {
            let problem = "the agent must press 1 to take a call; set confirm to true or false";
            check.warnings.push((format!("phone[{at}].address"), problem.into()));
        }
    }

    pub(crate) fn phone(&self, seat: SeatId) -> Option<&Phone> {
        self.settings.phone.iter().find(|phone| phone.seat == seat.0)
    }

    /// The seat whose phone has this username or number, or this user in its URI.
    pub(crate) fn seat_of(&self, user: &str) -> Option<SeatId> {
        let forms = self.settings.forms(user);
        let has_it = |phone: &&Phone| {
            phone.username.as_deref() == Some(user) || forms.contains(&phone.address) || message::user(&phone.address) == user
        };
        self.settings.phone.iter().find(has_it).filter(|_| !user.is_empty()).map(|phone| SeatId(phone.seat))
    }

    /// A keypad has no `+`, so a number counts in the first of its forms that the line may dial.
    pub(crate) fn number_from_keypad(&self, dialled: &str) -> String {
        let is_internal = self.seat_of(dialled).is_some() || self.settings.extensions.contains_key(dialled);
        self.allowed_form(dialled).filter(|_| !is_internal).unwrap_or_else(|| dialled.to_owned())
    }

    /// For a call that the phone makes.
    pub(crate) fn phone_media(&self, seat: SeatId) -> Options {
        self.media_of(seat, Srtp::Optional)
    }

    /// For a call to the phone. Some phones refuse an offer of optional SRTP.
    pub(crate) fn media_to_phone(&self, seat: SeatId) -> Options {
        self.media_of(seat, Srtp::Off)
    }

    fn media_of(&self, seat: SeatId, default: Srtp) -> Options {
        self.phone(seat).map(|phone| media(&phone.codecs, phone.srtp.unwrap_or(default), Keys::Auto)).unwrap_or_default()
    }
}
