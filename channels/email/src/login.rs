//! The secret for a login: a password, or an OAuth access token that is renewed before it expires.
//!
//! Files are read each time, so that an operator can replace a secret without a restart.

use crate::server::{Failure, PATIENCE, Step, secret};
use crate::settings::{OAuth, Settings};
use crate::state::State;
use axum::http::{Request, header};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use std::time::Duration;
use tokio::time::Instant;

/// What logs in.
pub enum Secret {
    Password(String),
    Token(String),
}

/// The mailbox's own login, shared by fetching and sending.
#[derive(Default)]
pub struct Login(tokio::sync::Mutex<Option<(String, Instant)>>);

impl Login {
    /// None if the mailbox has no secret.
    pub async fn secret(&self, settings: &Settings, state: &State) -> Result<Option<Secret>, Failure> {
        let Some(oauth) = &settings.oauth else {
            let password = settings.password_file.as_deref().map(secret).transpose();
            return Ok(password.map_err(|error| Step::Login.failed(error))?.map(Secret::Password));
        };
        let mut held = self.0.lock().await;
        if held.as_ref().is_none_or(|(_, until)| *until <= Instant::now()) {
            *held = Some(renew(oauth, state).await?);
        }
        Ok(held.as_ref().map(|(token, _)| Secret::Token(token.clone())))
    }

    /// A server refused the token, so the next login gets a new one.
    pub async fn refused(&self) {
        *self.0.lock().await = None;
    }
}

/// A new access token, and until when to use it.
async fn renew(oauth: &OAuth, state: &State) -> Result<(String, Instant), Failure> {
    let read =
        |file: &Option<std::path::PathBuf>| file.as_deref().map(secret).transpose().map_err(|error| Step::Token.failed(error));
    let configured = read(&oauth.refresh_token_file)?;
    let hash = configured.as_ref().map(|token| blake3::hash(token.as_bytes()).to_string());
    let newer = state.read().await?.refresh_token.filter(|(replaces, _)| Some(replaces) == hash.as_ref());
    let grant = if configured.is_some() { "refresh_token" } else { "client_credentials" };
    let fields = [
        ("grant_type", Some(grant.to_owned())),
        ("client_id", Some(oauth.client_id.clone())),
        ("client_secret", read(&oauth.client_secret_file)?),
        ("refresh_token", newer.map(|(_, token)| token).or(configured)),
        ("scope", oauth.scope.clone()),
    ];
    let field =
        |(name, value): &(&str, Option<String>)| Some(format!("{name}={}", utf8_percent_encode(value.as_ref()?, NON_ALPHANUMERIC)));
    let form = fields.iter().filter_map(field).collect::<Vec<_>>().join("&");
    let request =
        Request::post(&oauth.token_url).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.into());
    let request = request.map_err(|error| Step::Token.failed(error))?;
    let response = tidegate_http::client::Client::new(PATIENCE).fetch(request, 48 << 10, PATIENCE).await;
    let response = response.map_err(|error| Step::Token.failed(error))?;
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    let text = |name: &str| body[name].as_str().unwrap_or_default();
    if text("access_token").is_empty() {
        return Err(Step::Token.failed(format!("{} {} {}", response.status(), text("error"), text("error_description"))));
    }
    if let Some(hash) = hash.filter(|_| !text("refresh_token").is_empty()) {
        state.change(|saved| saved.refresh_token = Some((hash, text("refresh_token").to_owned()))).await?;
    }
    let life_s = body["expires_in"].as_u64().or_else(|| text("expires_in").parse().ok()).unwrap_or(600).min(86_400);
    Ok((text("access_token").to_owned(), Instant::now() + Duration::from_secs(life_s * 4 / 5)))
}
