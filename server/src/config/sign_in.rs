//! The `[sign_in]` section: sessions, passwords and one-time codes.

use super::check::Faults;
use super::layers::Path as Field;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_router::http::{SIGN_IN_LIFE_S, SignInRules, TotpRule};

/// How people sign in.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SignInSettings {
    /// How long a session lasts after its page is closed, at most, in seconds: 5 to 86400. An open page renews its session.
    #[schemars(range(min = 5, max = 86400))]
    session_s: u64,
    /// Refuse a new password that is common, a simple pattern, or close to the login.
    reject_common_passwords: bool,
    /// Who needs a one-time code from an authenticator app beside their password.
    totp: Totp,
}

/// Who needs a one-time code.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Totp {
    /// Nobody.
    Off,
    /// Users who have set up an app.
    Optional,
    /// Every user. They set up an app at their next sign-in.
    Required,
}

impl Default for SignInSettings {
    fn default() -> Self {
        Self { session_s: SIGN_IN_LIFE_S, reject_common_passwords: false, totp: Totp::Off }
    }
}

pub(super) fn read_sign_in(settings: SignInSettings, faults: &mut Faults<'_>) -> SignInRules {
    let SignInSettings { session_s, reject_common_passwords, totp } = settings;
    if !(5..=86_400).contains(&session_s) {
        faults.add(&Field::key("sign_in").then("session_s"), "sign_in.session_s", format!("must be 5 to 86400, found {session_s}"));
    }
    let totp = match totp {
        Totp::Off => TotpRule::Off,
        Totp::Optional => TotpRule::Optional,
        Totp::Required => TotpRule::Required,
    };
    SignInRules { session_s, rejects_common_passwords: reject_common_passwords, totp }
}
