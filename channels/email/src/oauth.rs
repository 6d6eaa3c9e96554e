//! OAuth 2 for mailboxes: the providers' presets, requests to a token endpoint, and the [`SignIn`] that gives a refresh token.

use crate::confined::without_secret;
use crate::server::{Failure, Step};
use crate::settings::{OAuth, Provider, Settings};
use axum::http::{Request, header};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;
use tidegate_http::client::Client;

/// Less than a request to the API may take.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
const ANSWER_BYTES_MAX: usize = 48 << 10;
/// The fields of a request that no error may repeat.
const SECRET_FIELDS: [&str; 4] = ["client_secret", "refresh_token", "code", "code_verifier"];

/// What a token endpoint gave.
pub(crate) struct Tokens {
    pub access: String,
    pub refresh: Option<String>,
    pub life_s: u64,
}

/// The authorization code flow of one mailbox, with PKCE.
pub struct SignIn {
    settings: Settings,
    oauth: OAuth,
    authorize_url: String,
    secret: String,
}

impl OAuth {
    /// Fills in what the provider's preset has and the settings leave out.
    pub(crate) fn apply_preset(&mut self) {
        let microsoft = format!("https://login.microsoftonline.com/{}/oauth2/v2.0", self.directory.as_deref().unwrap_or("common"));
        let (authorize, token, scope) = match self.provider {
            None => return,
            Some(Provider::Google) => (
                "https://accounts.google.com/o/oauth2/v2/auth".to_owned(),
                "https://oauth2.googleapis.com/token".to_owned(),
                "https://mail.google.com/",
            ),
            Some(Provider::Microsoft) => {
                let delegated =
                    "offline_access https://outlook.office.com/IMAP.AccessAsUser.All https://outlook.office.com/SMTP.Send";
                let scope = if self.refresh_token_file.is_some() { delegated } else { "https://outlook.office365.com/.default" };
                (format!("{microsoft}/authorize"), format!("{microsoft}/token"), scope)
            }
        };
        self.authorize_url.get_or_insert(authorize);
        self.scope.get_or_insert_with(|| scope.to_owned());
        if self.token_url.is_empty() {
            self.token_url = token;
        }
    }

    fn read(settings: &Settings, file: Option<&PathBuf>) -> Result<Option<String>, Failure> {
        file.map(|file| settings.secret(file)).transpose().map_err(|error| Step::Token.failed(error))
    }

    /// The configured refresh token, which the provider may have replaced since.
    pub(crate) fn refresh_token(&self, settings: &Settings) -> Result<Option<String>, Failure> {
        Self::read(settings, self.refresh_token_file.as_ref())
    }

    /// Changes with anything that a token depends on.
    pub(crate) fn fingerprint(&self, settings: &Settings) -> [u8; 32] {
        let secrets = [&self.client_secret_file, &self.refresh_token_file].map(|file| Self::read(settings, file.as_ref()).ok());
        let all = json!([self, secrets, settings.username.as_ref().unwrap_or(&settings.address)]);
        blake3::derive_key("tidegate mail oauth settings 1", all.to_string().as_bytes())
    }

    /// Calls the token endpoint with the client's credentials and the fields of a grant.
    pub(crate) async fn request(&self, settings: &Settings, grant: &[(&str, Option<&str>)]) -> Result<Tokens, Failure> {
        let client_secret = Self::read(settings, self.client_secret_file.as_ref())?;
        let mut fields = vec![("client_id", Some(self.client_id.as_str())), ("client_secret", client_secret.as_deref())];
        fields.extend_from_slice(grant);
        let request = Request::post(&self.token_url).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        let request = request.body(form(&fields).into()).map_err(|error| Step::Token.failed(error))?;
        let response = Client::within(ANSWER_WITHIN, settings.egress()).fetch(request, ANSWER_BYTES_MAX, ANSWER_WITHIN).await;
        let response = response.map_err(|error| Step::Token.failed(error))?;
        let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        let text = |name: &str| body[name].as_str().unwrap_or_default();
        if text("access_token").is_empty() {
            let said = format!("{} {} {}", response.status(), text("error"), text("error_description"));
            let secrets = fields.iter().filter(|(name, _)| SECRET_FIELDS.contains(name)).filter_map(|(_, value)| *value);
            return Err(Step::Token.failed(secrets.fold(said, |said, secret| without_secret(&said, secret))));
        }
        Ok(Tokens {
            access: text("access_token").to_owned(),
            refresh: Some(text("refresh_token").to_owned()).filter(|token| !token.is_empty()),
            life_s: body["expires_in"].as_u64().or_else(|| text("expires_in").parse().ok()).unwrap_or(600).min(86_400),
        })
    }
}

impl SignIn {
    /// None for a mailbox of the configuration file, whose refresh token the node cannot store.
    ///
    /// # Errors
    /// What the checked settings lack.
    pub fn of(settings: Settings) -> Result<Option<Self>, &'static str> {
        if settings.confined.is_none() {
            return Ok(None);
        }
        let oauth = settings.oauth.clone().ok_or("this mailbox has no oauth settings")?;
        let authorize_url = oauth.authorize_url.clone().ok_or("the sign-in needs oauth.provider or oauth.authorize_url")?;
        let secret = oauth.refresh_token_file.as_ref().map(|name| name.to_string_lossy().into_owned());
        let secret = secret.ok_or("the sign-in needs oauth.refresh_token_file, the name of the secret that it stores")?;
        Ok(Some(Self { settings, oauth, authorize_url, secret }))
    }

    /// The name under which the refresh token is stored.
    pub fn secret(&self) -> &str {
        &self.secret
    }

    /// The mailbox's address.
    pub fn address(&self) -> &str {
        &self.settings.address
    }

    /// Changes with the login, the OAuth settings and their secrets, and so with each completed sign-in.
    pub fn fingerprint(&self) -> [u8; 32] {
        self.oauth.fingerprint(&self.settings)
    }

    /// The provider's page. `challenge` is the SHA-256 of the verifier.
    pub fn url(&self, redirect: &str, state: &str, challenge: &str) -> String {
        let is_google = self.oauth.provider == Some(Provider::Google);
        let query = form(&[
            ("response_type", Some("code")),
            ("client_id", Some(&self.oauth.client_id)),
            ("redirect_uri", Some(redirect)),
            ("scope", self.oauth.scope.as_deref()),
            ("state", Some(state)),
            ("code_challenge", Some(challenge)),
            ("code_challenge_method", Some("S256")),
            ("login_hint", Some(self.settings.username.as_ref().unwrap_or(&self.settings.address))),
            // Google gives a refresh token only for offline access, and only right after its consent page.
            ("access_type", is_google.then_some("offline")),
            ("prompt", is_google.then_some("consent")),
        ]);
        format!("{}{}{query}", self.authorize_url, if self.authorize_url.contains('?') { '&' } else { '?' })
    }

    /// Exchanges a code for the refresh token.
    ///
    /// # Errors
    /// The cause, without any secret.
    pub async fn exchange(&self, redirect: &str, code: &str, verifier: &str) -> Result<String, String> {
        let grant = [
            ("grant_type", Some("authorization_code")),
            ("code", Some(code)),
            ("redirect_uri", Some(redirect)),
            ("code_verifier", Some(verifier)),
            // Only Microsoft defines it for this grant.
            ("scope", self.oauth.scope.as_deref().filter(|_| self.oauth.provider == Some(Provider::Microsoft))),
        ];
        let tokens = self.oauth.request(&self.settings, &grant).await.map_err(|failure| failure.cause)?;
        tokens
            .refresh
            .ok_or_else(|| "the provider gave no refresh token; check that oauth.scope asks for offline access".to_owned())
    }
}

/// The fields that have a value, as a form or a query.
fn form(fields: &[(&str, Option<&str>)]) -> String {
    let field = |(name, value): &(&str, Option<&str>)| Some(format!("{name}={}", utf8_percent_encode((*value)?, NON_ALPHANUMERIC)));
    fields.iter().filter_map(field).collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn preset(settings: Value) -> (String, String) {
        let mut oauth: OAuth = serde_json::from_value(settings).expect("settings");
        oauth.apply_preset();
        (oauth.token_url, oauth.scope.expect("a scope"))
    }

    #[test]
    fn a_preset_fits_the_grant_and_yields_to_the_settings() {
        let (url, scope) = preset(json!({ "provider": "microsoft", "client_id": "a", "refresh_token_file": "r" }));
        assert_eq!(url, "https://login.microsoftonline.com/common/oauth2/v2.0/token");
        assert!(scope.starts_with("offline_access "), "{scope}");
        let (url, scope) = preset(json!({ "provider": "microsoft", "directory": "shop.example", "client_id": "a" }));
        assert!(url.contains("/shop.example/") && scope.ends_with("/.default"), "{url} {scope}");
        let own = preset(json!({ "provider": "google", "client_id": "a", "token_url": "https://own.example" }));
        assert_eq!(own, ("https://own.example".to_owned(), "https://mail.google.com/".to_owned()));
    }
}
