//! Hashes, checks and judges passwords, one at a time and off the runtime's threads.

use crate::error::Error;
use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Common parts of passwords that zxcvbn's English lists lack.
const COMMON_WORDS: [&str; 9] = ["tidegate", "chaozha", "woaini", "aini", "wodemima", "mima", "kefu", "1314520", "5201314"];

pub(crate) struct Hasher {
    hashing: Arc<Semaphore>,
}

impl Default for Hasher {
    fn default() -> Self {
        Self { hashing: Arc::new(Semaphore::new(1)) }
    }
}

impl Hasher {
    async fn in_turn<T: Send + 'static>(&self, work: impl FnOnce(Argon2<'_>) -> Option<T> + Send + 'static) -> Option<T> {
        let permit = Arc::clone(&self.hashing).acquire_owned().await;
        let done = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work(Argon2::default())
        });
        done.await.ok()?
    }

    pub(crate) async fn hash(&self, password: String) -> Result<String, Error> {
        let hash = self.in_turn(move |argon2| {
            let mut salt = [0; 16];
            getrandom::fill(&mut salt).ok()?;
            argon2.hash_password_with_salt(password.as_bytes(), &salt).ok().map(|hash| hash.to_string())
        });
        hash.await.ok_or(Error::Internal("the password could not be hashed"))
    }

    /// Refuses a password that is found within a hundred million guesses, by zxcvbn's estimate.
    pub(crate) async fn check_strength(&self, password: &str, login: &str) -> Result<(), Error> {
        let (password, login) = (password.to_owned(), login.to_owned());
        let is_strong = self.in_turn(move |_| {
            let known: Vec<_> = login.split(['@', '.']).chain([&*login]).chain(COMMON_WORDS).collect();
            (zxcvbn::zxcvbn(&password, &known).score() >= zxcvbn::Score::Three).then_some(())
        });
        is_strong.await.ok_or(Error::WeakPassword)
    }

    pub(crate) async fn matches(&self, password: String, hash: Option<String>) -> bool {
        let Some(hash) = hash else {
            let _as_slow = self.hash(password).await;
            return false;
        };
        let check = move |argon2: Argon2<'_>| argon2.verify_password(password.as_bytes(), &PasswordHash::new(&hash).ok()?).ok();
        self.in_turn(check).await.is_some()
    }
}
