//! The secret for a login: a password, or an OAuth access token that is renewed before it expires.
//!
//! Files are read each time, so that an operator can replace a secret without a restart.

use crate::server::{AWAITS_SIGN_IN, Failure, Step};
use crate::settings::{OAuth, Settings};
use crate::state::State;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// What logs in.
pub enum Secret {
    Password(String),
    Token(String),
}

/// The mailbox's own login, shared by fetching and sending, and kept over changes of the settings.
#[derive(Clone, Default)]
pub struct Login(Arc<tokio::sync::Mutex<Option<Access>>>);

struct Access {
    token: String,
    until: Instant,
    /// Of the settings that it was got with.
    fingerprint: [u8; 32],
}

impl Login {
    /// None if the mailbox has no secret.
    pub async fn secret(&self, settings: &Settings, state: &State) -> Result<Option<Secret>, Failure> {
        let Some(oauth) = &settings.oauth else {
            let password = settings.password_file.as_deref().map(|file| settings.secret(file)).transpose();
            return Ok(password.map_err(|error| Step::Login.failed(error))?.map(Secret::Password));
        };
        if settings.awaits_sign_in() {
            return Err(Step::Token.failed(AWAITS_SIGN_IN));
        }
        let mut held = Arc::clone(&self.0).lock_owned().await;
        let fingerprint = oauth.fingerprint(settings);
        if let Some(access) = held.as_ref().filter(|access| access.until > Instant::now() && access.fingerprint == fingerprint) {
            return Ok(Some(Secret::Token(access.token.clone())));
        }
        let (oauth, settings, state) = (oauth.clone(), settings.clone(), state.clone());
        // A task of its own: a caller that stops half-way must not lose the refresh token that replaces the last.
        let renewal = tokio::spawn(async move {
            let (token, until) = renew(&oauth, &settings, &state).await?;
            *held = Some(Access { token: token.clone(), until, fingerprint });
            Ok(Some(Secret::Token(token)))
        });
        renewal.await.map_err(|error| Step::Token.failed(error))?
    }

    /// A server refused the token, so the next login gets a new one.
    pub async fn refused(&self) {
        *self.0.lock().await = None;
    }
}

/// A new access token, and until when to use it.
async fn renew(oauth: &OAuth, settings: &Settings, state: &State) -> Result<(String, Instant), Failure> {
    let configured = oauth.refresh_token(settings)?;
    let newest = match &configured {
        Some(configured) => Some(state.refresh_token(configured).await?),
        None => None,
    };
    let grant = if newest.is_some() { "refresh_token" } else { "client_credentials" };
    let grant = [("grant_type", Some(grant)), ("refresh_token", newest.as_deref()), ("scope", oauth.scope.as_deref())];
    let tokens = oauth.request(settings, &grant).await?;
    if let Some((configured, newer)) = configured.zip(tokens.refresh) {
        state.replace_refresh_token(&configured, &newer).await?;
    }
    Ok((tokens.access, Instant::now() + Duration::from_secs(tokens.life_s * 4 / 5)))
}
