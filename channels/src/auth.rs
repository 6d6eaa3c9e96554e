//! Tokens: JSON Web Tokens, HS256 and nothing else, checked by `jsonwebtoken` over the RustCrypto HMAC.
//!
//! Three kinds, kept apart by audience: a customer's (`tidegate-web`: tenant, account, conversation), an agent's
//! (`tidegate-desk`: tenant, seat, generation), and a site's signed identity (audience = the inbox's name, `sub` = the site's own user
//! id), which a page presents to open a verified conversation. The algorithm is fixed by us and never by the header; `kid`
//! picks one of at most two secrets, so that they can be rotated; `exp` is required; `crit`, `enc` and `zip` are refused;
//! signatures are compared in constant time. The clock is passed in. No token, secret or subject is ever printed.

use crate::ids;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hmac::{Hmac, KeyInit, Mac};
use jsonwebtoken::crypto::{CryptoProvider, JwtSigner, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::signature::{self, Signer, Verifier};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, EncodingKey, Header, Validation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_model::port::{AgentGrant, AuthError, Authenticator, CustomerGrant, DeskTokens};
use tidegate_model::{AccountId, ConversationId, CustomerId, Millis, SeatId, TenantId};

/// Longest token that is looked at, in bytes.
pub const TOKEN_BYTES_MAX: usize = 2_048;
/// Shortest secret, in bytes.
pub const SECRET_BYTES_MIN: usize = 32;
/// Longest life that a site may give an identity, in seconds.
pub const IDENTITY_LIFE_MAX_S: u64 = 3_600;
/// Clock difference that is forgiven, in seconds.
pub const LEEWAY_S: u64 = 5;

/// The longest time between two checks of an open connection's token, in seconds. The system clock may jump.
const RECHECK_S_MAX: u64 = 60;
/// The header parameter that marks a person's session, with the time until which it can be renewed. The signature covers it.
const RENEWABLE_UNTIL: &str = "renewable_until";

/// The header parameter of a desk token's epoch, unless that is zero.
const EPOCH: &str = "epoch";
const WEB: &str = "tidegate-web";
const DESK: &str = "tidegate-desk";

/// Why a key ring was refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// None, or more than two keys.
    #[error("a key ring holds one key, or two while they are rotated; found {found}")]
    Count {
        /// How many.
        found: usize,
    },
    /// A secret is too short.
    #[error("secret of key `{kid}` has {bytes} bytes, at least {SECRET_BYTES_MIN} expected")]
    Short {
        /// Which key.
        kid: String,
        /// Its length.
        bytes: usize,
    },
    /// A key id is empty, longer than 64 bytes, or stands twice.
    #[error("key id `{kid}` is empty, longer than 64 bytes, or used twice")]
    Kid {
        /// Which.
        kid: String,
    },
}

/// A secret and its public id.
#[derive(Clone)]
pub struct Key {
    kid: String,
    secret: Vec<u8>,
}

impl Key {
    /// A key; checked when a [`KeyRing`] takes it.
    pub fn new(kid: impl Into<String>, secret: impl Into<Vec<u8>>) -> Self {
        Self { kid: kid.into(), secret: secret.into() }
    }

    /// A key of 256 bits from the operating system, for demonstrations and tests.
    ///
    /// # Errors
    /// When the operating system has no entropy to give.
    pub fn random(kid: impl Into<String>) -> Result<Self, getrandom::Error> {
        let mut secret = vec![0_u8; 32];
        getrandom::fill(&mut secret)?;
        Ok(Self::new(kid, secret))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").field("kid", &self.kid).finish_non_exhaustive()
    }
}

#[derive(Clone)]
struct Ready {
    kid: String,
    signs: EncodingKey,
    checks: DecodingKey,
}

impl Ready {
    /// None for an empty secret.
    fn new(kid: String, secret: &[u8]) -> Option<Self> {
        Some(Self { kid, signs: EncodingKey::from_secret(secret).ok()?, checks: DecodingKey::from_secret(secret).ok()? })
    }
}

/// One or two keys: the first signs, all are accepted.
#[derive(Clone)]
pub struct KeyRing {
    keys: Vec<Ready>,
}

impl fmt::Debug for KeyRing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.keys.iter().map(|key| &key.kid)).finish()
    }
}

impl KeyRing {
    /// A ring of one or two keys.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn new(keys: Vec<Key>) -> Result<Self, KeyError> {
        // Another provider may be there already; it, too, knows HS256.
        let _ = CryptoProvider::install_default(&PROVIDER);
        if !(1..=2).contains(&keys.len()) {
            return Err(KeyError::Count { found: keys.len() });
        }
        let mut ready: Vec<Ready> = Vec::with_capacity(2);
        for Key { kid, secret } in keys {
            if kid.is_empty() || kid.len() > 64 || ready.iter().any(|key| key.kid == kid) {
                return Err(KeyError::Kid { kid });
            }
            if secret.len() < SECRET_BYTES_MIN {
                return Err(KeyError::Short { kid, bytes: secret.len() });
            }
            ready.extend(Ready::new(kid, &secret));
        }
        Ok(Self { keys: ready })
    }

    fn sign<T: Serialize>(&self, claims: &T) -> Result<String, AuthError> {
        self.sign_with(Header::new(Algorithm::HS256), claims)
    }

    fn sign_with<T: Serialize>(&self, mut header: Header, claims: &T) -> Result<String, AuthError> {
        let key = self.keys.first().ok_or(AuthError::Malformed)?;
        header.kid = Some(key.kid.clone());
        jsonwebtoken::encode(&header, claims, &key.signs).map_err(|_| AuthError::Malformed)
    }

    fn check<T: DeserializeOwned>(&self, token: &str, audience: &str) -> Result<T, AuthError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(AuthError::Malformed);
        }
        let header = jsonwebtoken::decode_header(token).map_err(|error| match error.kind() {
            // The header is JSON, but `alg` is none of those that the library knows ("none" among them).
            ErrorKind::Json(_) => AuthError::Algorithm,
            _ => AuthError::Malformed,
        })?;
        if header.alg != Algorithm::HS256 {
            return Err(AuthError::Algorithm);
        }
        if header.crit.is_some() || header.enc.is_some() || header.zip.is_some() {
            return Err(AuthError::Malformed);
        }
        let kid = header.kid.as_deref().ok_or(AuthError::Malformed)?;
        let mut checked = self.keys.iter().filter(|key| key.kid == kid).map(|key| Self::check_with(key, token, audience));
        checked.find(|claims| !matches!(claims, Err(AuthError::Signature))).unwrap_or(Err(AuthError::Signature))
    }

    fn check_with<T: DeserializeOwned>(key: &Ready, token: &str, audience: &str) -> Result<T, AuthError> {
        let mut validation = Validation::new(Algorithm::HS256);
        // Time is ours to check: against the clock that was passed in.
        validation.validate_exp = false;
        validation.validate_nbf = false;
        validation.set_required_spec_claims(&["exp", "aud"]);
        validation.set_audience(&[audience]);
        // Straight into the claims' own type: by way of any JSON, a claim that stands twice would be seen once.
        match jsonwebtoken::decode::<T>(token, &key.checks, &validation) {
            Ok(data) => Ok(data.claims),
            // A good token for somebody else must be told apart from one that is no token.
            Err(error) if matches!(error.kind(), ErrorKind::Json(_)) => {
                let any = jsonwebtoken::decode::<serde_json::Value>(token, &key.checks, &validation);
                let is_foreign = any.is_err_and(|error| matches!(error.kind(), ErrorKind::InvalidAudience));
                Err(if is_foreign { AuthError::Audience } else { AuthError::Malformed })
            }
            Err(error) => Err(match error.kind() {
                ErrorKind::InvalidSignature | ErrorKind::Base64(_) => AuthError::Signature,
                ErrorKind::InvalidAlgorithm => AuthError::Algorithm,
                ErrorKind::InvalidAudience => AuthError::Audience,
                _ => AuthError::Malformed,
            }),
        }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WebClaims {
    aud: String,
    exp: u64,
    tenant: u32,
    account: u32,
    conversation: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    customer: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct DeskClaims {
    aud: String,
    exp: u64,
    tenant: u32,
    seat: String,
    /// Left out while it is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    generation: Option<u32>,
}

#[derive(Serialize, Deserialize)]
struct IdentityClaims {
    aud: String,
    exp: u64,
    sub: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    nbf: Option<u64>,
}

/// Wall-clock seconds since the Unix epoch.
pub type Clock = Arc<dyn Fn() -> u64 + Send + Sync>;

/// The operating system's clock.
pub fn system_clock() -> Clock {
    Arc::new(|| SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |span| span.as_secs()))
}

/// The secrets that are accepted now. The first one signs.
pub(crate) type Secrets = Arc<dyn Fn() -> Vec<Vec<u8>> + Send + Sync>;

/// Mints and checks the tokens of customers and agents.
#[derive(Clone)]
pub struct TokenAuthority {
    keys: KeyRing,
    /// If present, they take the place of the ring's secrets.
    pub(crate) secrets: Option<Secrets>,
    clock: Clock,
    /// The epoch of a tenant's desk tokens; none where only another node can judge it.
    epoch: Arc<dyn Fn(TenantId) -> Option<u64> + Send + Sync>,
}

impl fmt::Debug for TokenAuthority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenAuthority").field("keys", &self.keys).finish_non_exhaustive()
    }
}

impl TokenAuthority {
    /// An authority over a ring.
    pub fn new(keys: KeyRing, clock: Clock) -> Self {
        Self { keys, secrets: None, clock, epoch: Arc::new(|_| Some(0)) }
    }

    fn keys(&self) -> Cow<'_, KeyRing> {
        let Some(secrets) = &self.secrets else { return Cow::Borrowed(&self.keys) };
        // All share one key id, which the tokens that are already issued name.
        let ready = |secret: &Vec<u8>| Ready::new(self.keys.keys[0].kid.clone(), secret);
        Cow::Owned(KeyRing { keys: secrets().iter().filter_map(ready).collect() })
    }

    /// Desk tokens hold only for as long as `epoch` gives the number that it gave when they were issued.
    #[must_use]
    pub fn with_epoch(self, epoch: Arc<dyn Fn() -> u64 + Send + Sync>) -> Self {
        self.with_tenant_epochs(Arc::new(move |_| Some(epoch())))
    }

    pub(crate) fn with_tenant_epochs(self, epoch: Arc<dyn Fn(TenantId) -> Option<u64> + Send + Sync>) -> Self {
        Self { epoch, ..self }
    }

    fn desk_header(&self, tenant: TenantId) -> Header {
        let (mut header, epoch) = (Header::new(Algorithm::HS256), (self.epoch)(tenant).unwrap_or(0));
        if epoch != 0 {
            header.extras.insert(EPOCH, epoch);
        }
        header
    }

    /// A customer's token.
    ///
    /// # Errors
    /// [`AuthError::Malformed`] when it cannot be signed.
    pub fn mint_customer(&self, grant: &CustomerGrant, life_s: u64) -> Result<String, AuthError> {
        self.keys().sign(&WebClaims {
            aud: WEB.to_owned(),
            exp: (self.clock)().saturating_add(life_s),
            tenant: grant.tenant.0,
            account: grant.account.0,
            conversation: format!("{:032x}", grant.conversation.0),
            customer: (!grant.customer.is_none()).then(|| format!("{:016x}", grant.customer.0)),
        })
    }

    /// An agent's token, for a seat that was never disabled. For any seat, see [`DeskTokens::desk_token_of`].
    ///
    /// # Errors
    /// As [`Self::mint_customer`].
    pub fn mint_agent(&self, grant: &AgentGrant, life_s: u64) -> Result<String, AuthError> {
        self.desk_token_of(grant, 0, life_s)
    }

    fn desk_claims(&self, grant: &AgentGrant, generation: u32, life_s: u64) -> DeskClaims {
        DeskClaims {
            aud: DESK.to_owned(),
            exp: (self.clock)().saturating_add(life_s),
            tenant: grant.tenant.0,
            seat: format!("{:016x}", grant.seat.0),
            generation: (generation > 0).then_some(generation),
        }
    }

    fn in_time(&self, exp: u64) -> Result<(), AuthError> {
        if exp.saturating_add(LEEWAY_S) > (self.clock)() { Ok(()) } else { Err(AuthError::Expired) }
    }

    /// Has an authority sign with the first of these secrets and accept all of them, whatever they are at the time.
    pub fn follow_secrets(&mut self, secrets: Secrets) {
        self.secrets = Some(secrets);
    }
}

impl Authenticator for TokenAuthority {
    fn customer(&self, token: &str) -> Result<CustomerGrant, AuthError> {
        let claims: WebClaims = self.keys().check(token, WEB)?;
        self.in_time(claims.exp)?;
        let conversation = ConversationId(hex(&claims.conversation, 32)?);
        let customer = match &claims.customer {
            Some(text) => CustomerId(u64::try_from(hex(text, 16)?).map_err(|_| AuthError::Malformed)?),
            None => CustomerId::NONE,
        };
        Ok(CustomerGrant { tenant: TenantId(claims.tenant), account: AccountId(claims.account), conversation, customer })
    }

    fn agent(&self, token: &str) -> Result<AgentGrant, AuthError> {
        self.agent_with_generation(token).map(|(grant, _)| grant)
    }

    fn agent_with_generation(&self, token: &str) -> Result<(AgentGrant, Option<u32>), AuthError> {
        let claims: DeskClaims = self.keys().check(token, DESK)?;
        self.in_time(claims.exp)?;
        let epoch = jsonwebtoken::decode_header(token).ok().and_then(|header| header.extras.get::<u64>(EPOCH).ok()?);
        if (self.epoch)(TenantId(claims.tenant)).is_some_and(|current| current != epoch.unwrap_or(0)) {
            return Err(AuthError::Expired);
        }
        let seat = SeatId(u64::try_from(hex(&claims.seat, 16)?).map_err(|_| AuthError::Malformed)?);
        Ok((AgentGrant { tenant: TenantId(claims.tenant), seat }, Some(claims.generation.unwrap_or(0))))
    }

    fn recheck_after(&self, token: &str) -> Millis {
        #[derive(Deserialize)]
        struct Expiry {
            exp: u64,
        }
        // The token has been verified, and will be again before the connection goes on.
        let claims = token.split('.').nth(1).and_then(|claims| BASE64_URL_SAFE_NO_PAD.decode(claims).ok());
        let exp = claims.and_then(|claims| serde_json::from_slice::<Expiry>(&claims).ok()).map_or(0, |claims| claims.exp);
        Millis::from_secs(exp.saturating_add(LEEWAY_S).saturating_sub((self.clock)()).clamp(1, RECHECK_S_MAX))
    }
}

impl DeskTokens for TokenAuthority {
    fn desk_token(&self, grant: &AgentGrant, life_s: u64) -> Result<String, AuthError> {
        self.mint_agent(grant, life_s)
    }

    fn desk_token_of(&self, grant: &AgentGrant, generation: u32, life_s: u64) -> Result<String, AuthError> {
        self.keys().sign_with(self.desk_header(grant.tenant), &self.desk_claims(grant, generation, life_s))
    }

    fn desk_session(&self, grant: &AgentGrant, generation: u32, life_s: u64, renewable_s: u64) -> Result<String, AuthError> {
        let mut header = self.desk_header(grant.tenant);
        header.extras.insert(RENEWABLE_UNTIL, (self.clock)().saturating_add(renewable_s));
        self.keys().sign_with(header, &self.desk_claims(grant, generation, life_s))
    }

    fn renew_desk_session(&self, token: &str, life_s: u64) -> Option<(String, u64)> {
        let (grant, generation) = self.agent_with_generation(token).ok()?;
        let header = jsonwebtoken::decode_header(token).ok()?;
        let until: u64 = header.extras.get(RENEWABLE_UNTIL).ok()??;
        let life_s = life_s.min(until.checked_sub((self.clock)())?);
        Some((self.keys().sign_with(header, &self.desk_claims(&grant, generation?, life_s)).ok()?, life_s))
    }
}

/// Signs an identity as a site's backend would: for tests, the demo and examples.
///
/// # Errors
/// [`AuthError::Malformed`] when it cannot be signed.
pub fn sign_identity(keys: &KeyRing, inbox: &str, subject: &str, exp: u64) -> Result<String, AuthError> {
    keys.sign(&IdentityClaims { aud: inbox.to_owned(), exp, sub: subject.to_owned(), nbf: None })
}

/// Checks a site's identity for an inbox: the subject, and the customer it names in the tenant.
///
/// # Errors
/// [`AuthError`]; [`AuthError::Expired`] also when it would live longer than [`IDENTITY_LIFE_MAX_S`].
pub fn check_identity(
    keys: &KeyRing,
    tenant: TenantId,
    inbox: &str,
    token: &str,
    now_s: u64,
) -> Result<(String, CustomerId), AuthError> {
    let claims: IdentityClaims = keys.check(token, inbox)?;
    let late = claims.exp.saturating_add(LEEWAY_S) <= now_s;
    if late || claims.exp > now_s.saturating_add(IDENTITY_LIFE_MAX_S + LEEWAY_S) {
        return Err(AuthError::Expired);
    }
    if claims.nbf.is_some_and(|nbf| nbf > now_s.saturating_add(LEEWAY_S)) {
        return Err(AuthError::Expired);
    }
    if claims.sub.is_empty() || claims.sub.len() > 256 {
        return Err(AuthError::Malformed);
    }
    let customer = ids::customer(tenant, &claims.sub);
    Ok((claims.sub, customer))
}

fn hex(text: &str, digits: usize) -> Result<u128, AuthError> {
    if text.len() != digits || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(AuthError::Malformed);
    }
    u128::from_str_radix(text, 16).map_err(|_| AuthError::Malformed)
}

/// HS256 alone: no other algorithm is compiled in.
static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |algorithm, key| {
        if *algorithm != Algorithm::HS256 || key.family() != AlgorithmFamily::Hmac {
            return Err(Error::from(ErrorKind::InvalidAlgorithm));
        }
        Ok(Box::new(Hs256::new(key.as_bytes())?))
    },
    verifier_factory: |algorithm, key| {
        if *algorithm != Algorithm::HS256 || key.family() != AlgorithmFamily::Hmac {
            return Err(Error::from(ErrorKind::InvalidAlgorithm));
        }
        Ok(Box::new(Hs256::new(key.try_get_as_bytes()?)?))
    },
    key_utils: KeyUtils::new_unimplemented(),
};

struct Hs256(Hmac<Sha256>);

impl Hs256 {
    fn new(secret: &[u8]) -> Result<Self, Error> {
        Hmac::new_from_slice(secret).map(Self).map_err(|_| Error::from(ErrorKind::InvalidKeyFormat))
    }
}

impl Signer<Vec<u8>> for Hs256 {
    fn try_sign(&self, message: &[u8]) -> Result<Vec<u8>, signature::Error> {
        let mut mac = self.0.clone();
        mac.update(message);
        Ok(mac.finalize().into_bytes().to_vec())
    }
}

impl Verifier<Vec<u8>> for Hs256 {
    fn verify(&self, message: &[u8], tag: &Vec<u8>) -> Result<(), signature::Error> {
        let mut mac = self.0.clone();
        mac.update(message);
        // Constant time: `verify_slice` compares by `subtle`.
        mac.verify_slice(tag).map_err(|_| signature::Error::new())
    }
}

impl JwtSigner for Hs256 {
    fn algorithm(&self) -> Algorithm {
        Algorithm::HS256
    }
}

impl JwtVerifier for Hs256 {
    fn algorithm(&self) -> Algorithm {
        Algorithm::HS256
    }
}
