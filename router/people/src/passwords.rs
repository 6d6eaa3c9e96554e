//! Hashes, checks and judges passwords, one at a time and off the runtime's threads.

use crate::error::Error;
use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use std::sync::Arc;
use subtle::ConstantTimeEq;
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

    /// With the salt of `like`, if given. A login's hashes share one salt, so a sign-in costs the same however many there are.
    pub(crate) async fn hash(&self, password: String, like: Option<String>) -> Result<String, Error> {
        let hash = self.in_turn(move |argon2| {
            let mut salt = [0; 16];
            getrandom::fill(&mut salt).ok()?;
            hash_with(&argon2, &password, &like.as_deref().and_then(salt_of).unwrap_or_else(|| salt.to_vec()))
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

    /// Those of `hashes` that are of this password.
    pub(crate) async fn matching(&self, password: String, mut hashes: Vec<String>) -> Vec<String> {
        if hashes.is_empty() {
            let _as_slow = self.hash(password, None).await;
            return hashes;
        }
        let check = move |argon2: Argon2<'_>| {
            let mut own: Vec<String> = Vec::new();
            hashes.retain(|stored| {
                if !own.iter().any(|own| setting_of(own) == setting_of(stored)) {
                    own.extend(salt_of(stored).and_then(|salt| hash_with(&argon2, &password, &salt)));
                }
                match own.iter().find(|own| setting_of(own) == setting_of(stored)) {
                    Some(own) => own.as_bytes().ct_eq(stored.as_bytes()).into(),
                    // It was made with other parameters.
                    None => PasswordHash::new(stored).is_ok_and(|hash| argon2.verify_password(password.as_bytes(), &hash).is_ok()),
                }
            });
            Some(hashes)
        };
        self.in_turn(check).await.unwrap_or_default()
    }
}

fn hash_with(argon2: &Argon2<'_>, password: &str, salt: &[u8]) -> Option<String> {
    argon2.hash_password_with_salt(password.as_bytes(), salt).ok().map(|hash| hash.to_string())
}

/// The algorithm, parameters and salt of a hash in the PHC format.
fn setting_of(hash: &str) -> &str {
    hash.rsplit_once('$').map_or("", |(setting, _)| setting)
}

fn salt_of(hash: &str) -> Option<Vec<u8>> {
    data_encoding::BASE64_NOPAD.decode(setting_of(hash).rsplit('$').next()?.as_bytes()).ok()
}
