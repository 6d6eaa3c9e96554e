//! One access token an account, and one refresher: however many callers find it old or refused, the provider is asked once.
//!
//! A token is used until four fifths of its life have passed; then the next caller fetches a new one while the others still use
//! the old. A token that the provider refused is given up by name ([`Tokens::refused`]): a caller who was refused with an older
//! one than the current takes the current, so that a burst of refusals costs one refresh. It refuses to know how tokens are got.

use super::http::NoAnswer;
use parking_lot::Mutex;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Shortest pause between two fetches, so that an account whose secret is refused does not ask in a circle.
const PAUSE: Duration = Duration::from_secs(1);

/// Why there is no token.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokenError {
    /// The provider was not reached, or gave no answer: fetching a token twice harms nobody.
    #[error(transparent)]
    Call(#[from] NoAnswer),
    /// The provider is busy.
    #[error("the provider is busy")]
    Busy,
    /// The provider refuses the account: its name, its secret, or the address of this node.
    #[error("the provider refused an access token (code {code}: {what}); check the account's id, secret and IP allowlist")]
    Refused {
        /// Its code.
        code: i64,
        /// Its words.
        what: String,
    },
}

/// A token and how long it lives.
#[derive(Clone, PartialEq, Eq)]
pub struct Fresh {
    /// Its text.
    pub token: Arc<str>,
    /// Its life from now.
    pub life: Duration,
}

struct Held {
    token: Arc<str>,
    /// When the next caller fetches a new one.
    refresh_at: Instant,
    ends: Instant,
}

/// See the module head.
#[derive(Default)]
pub struct Tokens {
    held: Mutex<Option<Held>>,
    /// Held by the one who fetches; what the last try came to.
    fetching: tokio::sync::Mutex<Option<(Instant, TokenError)>>,
    fetched: std::sync::atomic::AtomicU64,
}

impl Tokens {
    /// A token that is good as far as is known; `fetch` is called when none is there or it grows old.
    ///
    /// # Errors
    /// [`TokenError`]; one that is young is given again without a new call.
    pub async fn get<F>(&self, fetch: impl FnOnce() -> F) -> Result<Arc<str>, TokenError>
    where
        F: Future<Output = Result<Fresh, TokenError>>,
    {
        let now = Instant::now();
        let old = match &*self.held.lock() {
            Some(held) if now < held.refresh_at => return Ok(Arc::clone(&held.token)),
            Some(held) if now < held.ends => Some(Arc::clone(&held.token)),
            _ => None,
        };
        let mut last = match (old, self.fetching.try_lock()) {
            // Somebody fetches already, and the old one still serves.
            (Some(old), Err(_)) => return Ok(old),
            (_, Ok(mine)) => mine,
            (None, Err(_)) => self.fetching.lock().await,
        };
        if let Some(held) = self.held.lock().as_ref().filter(|held| Instant::now() < held.refresh_at) {
            return Ok(Arc::clone(&held.token));
        }
        if let Some((_, error)) = last.as_ref().filter(|(at, _)| at.elapsed() < PAUSE) {
            return Err(error.clone());
        }
        self.fetched.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        match fetch().await {
            Ok(Fresh { token, life }) => {
                let now = Instant::now();
                let held = Held { token: Arc::clone(&token), refresh_at: now + life * 4 / 5, ends: now + life };
                *self.held.lock() = Some(held);
                *last = None;
                Ok(token)
            }
            Err(error) => {
                *last = Some((Instant::now(), error.clone()));
                // An old one serves to its end.
                let held = self.held.lock();
                held.as_ref().filter(|held| Instant::now() < held.ends).map(|held| Arc::clone(&held.token)).ok_or(error)
            }
        }
    }

    /// The provider refused this token: nobody uses it again.
    pub fn refused(&self, token: &str) {
        self.held.lock().take_if(|held| &*held.token == token);
    }

    /// How often a token was fetched.
    pub fn fetched(&self) -> u64 {
        self.fetched.load(std::sync::atomic::Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    const LIFE: Duration = Duration::from_secs(7_200);

    /// Gives "t1", "t2", … after a moment.
    struct Source(AtomicU64);

    impl Source {
        async fn fetch(&self) -> Result<Fresh, TokenError> {
            let number = self.0.fetch_add(1, Ordering::Relaxed) + 1;
            tokio::time::sleep(Duration::from_millis(50)).await;
            Ok(Fresh { token: format!("t{number}").into(), life: LIFE })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_burst_costs_one_fetch_and_so_does_a_burst_of_refusals() {
        let (tokens, source) = (Tokens::default(), Source(AtomicU64::new(0)));
        let burst = || futures_util::future::join_all((0..100).map(|_| tokens.get(|| source.fetch())));
        assert!(burst().await.iter().all(|token| token.as_deref() == Ok("t1")));
        for _ in 0..100 {
            tokens.refused("t1");
        }
        assert!(burst().await.iter().all(|token| token.as_deref() == Ok("t2")));
        // Somebody who was refused long ago learns of it now: the new one stays.
        tokens.refused("t1");
        assert_eq!(tokens.get(|| source.fetch()).await.as_deref(), Ok("t2"));
        assert_eq!(tokens.fetched(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn an_old_one_serves_while_the_new_one_is_fetched() {
        let (tokens, source) = (Tokens::default(), Source(AtomicU64::new(0)));
        assert_eq!(tokens.get(|| source.fetch()).await.as_deref(), Ok("t1"));
        tokio::time::advance(LIFE * 4 / 5).await;
        let (first, second) = tokio::join!(tokens.get(|| source.fetch()), tokens.get(|| source.fetch()));
        assert_eq!((first.as_deref(), second.as_deref()), (Ok("t2"), Ok("t1")));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_account_does_not_ask_in_a_circle() {
        let tokens = Tokens::default();
        let refused = TokenError::Refused { code: 40_125, what: "invalid appsecret".to_owned() };
        for _ in 0..100 {
            let error = refused.clone();
            assert_eq!(tokens.get(|| async { Err(error) }).await, Err(refused.clone()));
        }
        assert_eq!(tokens.fetched(), 1);
        tokio::time::advance(PAUSE).await;
        let _again = tokens.get(|| async { Err(TokenError::Busy) }).await;
        assert_eq!(tokens.fetched(), 2);
    }
}
