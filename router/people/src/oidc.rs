//! Who a person is, by an OpenID Connect provider: authorization code with PKCE, state and nonce (the crate `openidconnect`).
//!
//! What it insists on: signatures by the provider's public keys alone, from a list of algorithms that has no `none` and no
//! shared secret; issuer, audience, `azp`, nonce, `exp`, `iat` and `nbf`; an address of mail counts only when the provider
//! says that it verified it, or the operator trusts the issuer. Keys are fetched by discovery, kept for [`KEYS_KEPT`], and fetched again for an unknown key at
//! most every [`KEYS_AGAIN`]. Redirects of the provider's own endpoints are not followed; answers and times are bounded.
//! A started sign-in is kept here, once, for [`PENDING_KEPT`]: a state that was used, or that another browser started, is none.
//!
//! It refuses to know cookies, paths and what becomes of a person. Drive it: [`Provider::new`], [`Provider::start`],
//! [`Provider::finish`].

mod state;

use self::state::States;
use http_body_util::Full;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreIdTokenVerifier, CoreJsonWebKeySet, CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm, CoreProviderMetadata,
};
use openidconnect::{
    AdditionalClaims, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret, CsrfToken, HttpRequest, HttpResponse,
    IdToken, IdTokenClaims, IssuerUrl, Nonce, PkceCodeChallenge, RedirectUrl, Scope, SignatureVerificationError, TokenResponse,
};
use parking_lot::Mutex as Lock;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::client::{self, Client};
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_store::auth::Role;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// How long the provider's description and keys are kept.
pub const KEYS_KEPT: Duration = Duration::from_secs(600);
/// How often they are fetched again for a key that is not among them.
pub const KEYS_AGAIN: Duration = Duration::from_secs(30);
/// How long a person may take to sign in.
pub const PENDING_KEPT: Duration = Duration::from_secs(600);
/// Sign-ins under way at once; the oldest makes room.
pub const PENDING_MAX: usize = 4_096;
/// Longest time that one request to the provider takes.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(5);
/// Largest answer of the provider, in bytes.
const ANSWER_BYTES_MAX: usize = 256 * 1_024;
/// Clock difference that is forgiven, in seconds.
const LEEWAY_S: i64 = 60;
/// Oldest issue of an identity that was asked for just now, in seconds.
const ISSUED_S_MAX: i64 = 600;

/// How people sign in.
#[derive(Clone, PartialEq, Eq)]
pub struct OidcConfig {
    /// The provider's issuer.
    pub issuer: String,
    /// This node at the provider.
    pub client_id: String,
    /// Its secret; none for a public client.
    pub client_secret: Option<String>,
    /// Where the provider sends the browser back to.
    pub redirect: String,
    /// Scopes beside `openid`.
    pub scopes: Vec<String>,
    /// The claim that says what a person is: a text or a list of texts.
    pub role_claim: String,
    /// From a value of that claim to a role; the first that fits counts, unless [`Provider::all_memberships`] is set.
    pub map: Vec<RoleOf>,
    /// A claim that holds an agent's seat number.
    pub seat_claim: Option<String>,
    /// The claim that is an agent's login otherwise.
    pub login_claim: String,
    /// Logins of agents.
    pub logins: Vec<(String, TenantId, SeatId)>,
}

/// What a value of the role claim makes of a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleOf {
    /// The value.
    pub value: String,
    /// The role.
    pub role: Role,
    /// The one tenant; none for all.
    pub tenant: Option<TenantId>,
}

/// Who signed in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Person {
    /// For the audit: login, or subject.
    pub name: String,
    /// What it is to the floor.
    pub role: Role,
    /// The one tenant; none for all.
    pub tenant: Option<TenantId>,
    /// An agent's seat.
    pub seat: Option<SeatId>,
}

/// Why nobody signed in. The texts are for the person and hold nothing of what the provider sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OidcError {
    /// The provider does not answer, or not as it must.
    #[error("the sign-in provider is unavailable ({0}); existing tokens still work")]
    Provider(&'static str),
    /// No such sign-in is under way.
    #[error("this sign-in was already used, has expired or began in another browser; start again")]
    State,
    /// The provider said no.
    #[error("the sign-in provider refused the code; start again")]
    Code,
    /// The identity does not hold.
    #[error("the provider's ID token is invalid ({0})")]
    Identity(&'static str),
    /// Known, but nobody here.
    #[error("you signed in, but have no access to this contact centre: {0}")]
    Nobody(&'static str),
    /// The configuration cannot be used.
    #[error("{0}")]
    Config(String),
}

/// A sign-in that began.
#[derive(Debug)]
pub struct Started {
    /// Where the browser goes.
    pub url: String,
    /// The state that comes back.
    pub state: String,
}

/// A provider and the sign-ins under way.
pub struct Provider {
    config: OidcConfig,
    /// That of `config` at first.
    map: arc_swap::ArcSwap<Vec<RoleOf>>,
    /// Those of `config` at first; with the seat's count of removals when the login was given.
    logins: arc_swap::ArcSwap<Vec<(String, TenantId, SeatId, u32)>>,
    trusts_unverified_email: bool,
    offers_all_memberships: bool,
    issuer: IssuerUrl,
    http: Client,
    known: Mutex<Option<Known>>,
    /// When each sign-in that is under way was started here.
    pending: Lock<BTreeMap<String, Instant>>,
    states: States,
}

struct Known {
    at: Instant,
    metadata: CoreProviderMetadata,
}

/// Claims beyond the standard ones.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Further {
    #[serde(flatten)]
    all: BTreeMap<String, Value>,
}

impl AdditionalClaims for Further {}

impl fmt::Debug for OidcConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OidcConfig").field("issuer", &self.issuer).field("client_id", &self.client_id).finish_non_exhaustive()
    }
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider").field("config", &self.config).finish_non_exhaustive()
    }
}

/// What the provider says of somebody, as far as it matters here.
#[derive(Serialize, Deserialize)]
pub(crate) struct Identity {
    /// For the audit.
    pub(crate) name: String,
    login: Option<String>,
    /// The values of the role claim that the map knows.
    roles: Vec<String>,
    seat: Option<u64>,
}

impl Provider {
    /// A provider; it is not asked before somebody signs in, so a node starts without it.
    ///
    /// # Errors
    /// [`OidcError::Config`].
    pub fn new(config: OidcConfig) -> Result<Self, OidcError> {
        let wrong = |what: &str| OidcError::Config(what.to_owned());
        let issuer = IssuerUrl::new(config.issuer.clone()).map_err(|_| wrong("oidc.issuer is not a URL"))?;
        let host = issuer.url().host_str().unwrap_or_default().to_owned();
        let is_here = matches!(host.as_str(), "localhost" | "127.0.0.1" | "[::1]");
        let scheme = issuer.url().scheme();
        if scheme != "https" && !(scheme == "http" && is_here) {
            return Err(wrong("oidc.issuer must be https (http is allowed for localhost only)"));
        }
        RedirectUrl::new(config.redirect.clone()).map_err(|_| wrong("oidc.redirect is not a URL"))?;
        if config.map.is_empty() {
            return Err(wrong("at least one [[oidc.map]] is needed, or nobody can sign in"));
        }
        let logins = config.logins.iter().map(|(login, tenant, seat)| (login.clone(), *tenant, *seat, 0)).collect();
        Ok(Self {
            map: arc_swap::ArcSwap::from_pointee(config.map.clone()),
            config,
            logins: arc_swap::ArcSwap::from_pointee(logins),
            trusts_unverified_email: false,
            offers_all_memberships: false,
            issuer,
            http: Client::new(REQUEST_TIME_MAX),
            known: Mutex::new(None),
            pending: Lock::default(),
            states: States::new(),
        })
    }

    /// Accepts the `email` claim whatever `email_verified` says. Only for an issuer whose users cannot choose their address.
    #[must_use]
    pub fn trust_unverified_email(self, trusts_unverified_email: bool) -> Self {
        Self { trusts_unverified_email, ..self }
    }

    /// Lets people choose among every row of the map that fits them, and among their login's roles in the tenants of those rows.
    #[must_use]
    pub fn all_memberships(self, offers_all_memberships: bool) -> Self {
        Self { offers_all_memberships, ..self }
    }

    /// Sign-ins under way.
    pub fn pending(&self) -> usize {
        self.pending.lock().len()
    }

    /// Lets every process with this secret finish the sign-ins that this one starts.
    #[must_use]
    pub fn shared_by(mut self, secret: &[u8]) -> Self {
        self.states.share(secret);
        self
    }

    /// Has a provider sign its states with the first of these secrets and accept all of them, whatever they are at the time.
    pub fn follow_secrets(&self, secrets: state::Secrets) {
        self.states.secrets.get_or_init(|| secrets);
    }

    /// Begins a sign-in that ends at `back`.
    ///
    /// # Errors
    /// [`OidcError::Provider`].
    pub async fn start(&self, back: &str) -> Result<Started, OidcError> {
        let metadata = self.metadata(false).await?;
        let client = CoreClient::from_provider_metadata(metadata, self.client_id(), self.client_secret());
        let client = client.set_redirect_uri(self.redirect()?);
        let state = self.states.issue(back, now_s() + PENDING_KEPT.as_secs() as i64);
        let (own_state, nonce) = (CsrfToken::new(state.clone()), self.states.nonce(&state));
        let challenge = PkceCodeChallenge::from_code_verifier_sha256(&self.states.verifier(&state));
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let mut asked = client.authorize_url(flow, || own_state, || nonce).set_pkce_challenge(challenge);
        for scope in &self.config.scopes {
            asked = asked.add_scope(Scope::new(scope.clone()));
        }
        let (url, ..) = asked.url();
        let now = Instant::now();
        let mut pending = self.pending.lock();
        pending.retain(|_, at| now.duration_since(*at) < PENDING_KEPT);
        if pending.len() >= PENDING_MAX {
            let oldest = pending.iter().min_by_key(|(_, at)| **at).map(|(state, _)| state.clone());
            oldest.map(|state| pending.remove(&state));
        }
        pending.insert(state.clone(), now);
        Ok(Started { url: url.into(), state })
    }

    /// Ends a sign-in: who it is, and the path that it was begun with. A state is taken once, whatever comes of it.
    ///
    /// # Errors
    /// [`OidcError`].
    pub async fn finish(&self, state: &str, code: &str) -> Result<(Person, String), OidcError> {
        let (identity, back) = self.identify(state, code).await?;
        let person = self.persons(&identity).into_iter().next().ok_or_else(|| OidcError::Nobody(self.why_nobody(&identity)))?;
        Ok((person, back))
    }

    /// The first half of [`Self::finish`].
    pub(crate) async fn identify(&self, state: &str, code: &str) -> Result<(Identity, String), OidcError> {
        let taken = self.pending.lock().remove(state);
        let is_pending = taken.is_some_and(|at| at.elapsed() < PENDING_KEPT);
        // What another node started ends once because the provider takes its code once.
        let back = self.states.read(state, now_s()).filter(|_| is_pending || !self.states.is_own(state)).ok_or(OidcError::State)?;
        let metadata = self.metadata(false).await?;
        let client = CoreClient::from_provider_metadata(metadata.clone(), self.client_id(), self.client_secret());
        let client = client.set_redirect_uri(self.redirect()?);
        let request = client.exchange_code(AuthorizationCode::new(code.to_owned()));
        let request =
            request.map_err(|_| OidcError::Provider("it names no token endpoint"))?.set_pkce_verifier(self.states.verifier(state));
        let http = |request| call(self.http.clone(), request);
        let answer = request.request_async(&http).await.map_err(|error| match error {
            openidconnect::RequestTokenError::ServerResponse(_) => OidcError::Code,
            openidconnect::RequestTokenError::Request(_) => OidcError::Provider("its token endpoint does not answer"),
            _ => OidcError::Provider("its token answer cannot be read"),
        })?;
        let raw = answer.id_token().ok_or(OidcError::Identity("it is missing"))?.to_string();
        let claims = self.verify(&raw, &self.states.nonce(state), metadata).await?;
        Ok((self.identity(&claims)?, back))
    }

    async fn verify(
        &self,
        raw: &str,
        nonce: &Nonce,
        metadata: CoreProviderMetadata,
    ) -> Result<IdTokenClaims<Further, CoreGenderClaim>, OidcError> {
        let token = IdToken::<Further, CoreGenderClaim, CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm>::from_str(raw);
        let token = token.map_err(|_| OidcError::Identity("it cannot be read"))?;
        let first = token.claims(&self.verifier(metadata.jwks().clone()), nonce).cloned();
        let claims = match first {
            Ok(claims) => claims,
            Err(ClaimsVerificationError::SignatureVerification(SignatureVerificationError::NoMatchingKey)) => {
                // The provider may have other keys by now.
                let again = self.metadata(true).await?;
                token.claims(&self.verifier(again.jwks().clone()), nonce).cloned().map_err(|error| wrong(&error))?
            }
            Err(error) => return Err(wrong(&error)),
        };
        Ok(claims)
    }

    fn verifier(&self, keys: CoreJsonWebKeySet) -> CoreIdTokenVerifier<'static> {
        // A public client's: even with a client secret, no shared secret ever verifies an identity.
        CoreIdTokenVerifier::new_public_client(self.client_id(), self.issuer.clone(), keys)
            .set_allowed_algs([
                CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha256,
                CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha384,
                CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha512,
                CoreJwsSigningAlgorithm::RsaSsaPssSha256,
                CoreJwsSigningAlgorithm::RsaSsaPssSha384,
                CoreJwsSigningAlgorithm::RsaSsaPssSha512,
                CoreJwsSigningAlgorithm::EcdsaP256Sha256,
                CoreJwsSigningAlgorithm::EcdsaP384Sha384,
                CoreJwsSigningAlgorithm::EdDsa,
            ])
            // `identity` accepts other audiences only with this client as the authorized party.
            .set_other_audience_verifier_fn(|_| true)
            .set_issue_time_verifier_fn(|at| match now_s() - at.timestamp() {
                age if age < -LEEWAY_S => Err("issued in the future".to_owned()),
                age if age > ISSUED_S_MAX + LEEWAY_S => Err("issued long ago".to_owned()),
                _ => Ok(()),
            })
    }

    fn identity(&self, claims: &IdTokenClaims<Further, CoreGenderClaim>) -> Result<Identity, OidcError> {
        if claims.authorized_party().is_some_and(|party| **party != self.config.client_id) {
            return Err(OidcError::Identity("it was issued to another client"));
        }
        if claims.audiences().len() > 1 && claims.authorized_party().is_none() {
            return Err(OidcError::Identity("it has several audiences and no azp claim"));
        }
        let further = &claims.additional_claims().all;
        if further.get("nbf").is_some_and(|nbf| nbf.as_f64().is_none_or(|nbf| nbf as i64 > now_s() + LEEWAY_S)) {
            return Err(OidcError::Identity("it is not valid yet"));
        }
        let mut all = serde_json::to_value(claims).map_err(|_| OidcError::Identity("it cannot be read"))?;
        if claims.email_verified() != Some(true) && !self.trusts_unverified_email {
            all["email"] = Value::Null;
        }
        let text = |name: &str| claim(&all, name).and_then(Value::as_str);
        let held: Vec<&str> = match claim(&all, &self.config.role_claim) {
            Some(Value::Array(values)) => values.iter().filter_map(Value::as_str).collect(),
            value => value.and_then(Value::as_str).into_iter().collect(),
        };
        let known = held.into_iter().filter(|value| self.map.load().iter().any(|row| row.value == *value));
        let login = text(&self.config.login_claim);
        let seat = self.config.seat_claim.as_ref().and_then(|name| claim(&all, name));
        Ok(Identity {
            name: text("email").or(login).unwrap_or(claims.subject().as_str()).to_owned(),
            login: login.map(str::to_owned),
            roles: known.map(str::to_owned).collect(),
            seat: seat.and_then(|value| value.as_u64().or_else(|| value.as_str()?.parse().ok())).filter(|seat| *seat != 0),
        })
    }

    /// The rows of the map that count for somebody.
    fn rows(&self, identity: &Identity) -> Vec<RoleOf> {
        let map = self.map.load();
        let fitting = map.iter().filter(|row| identity.roles.contains(&row.value)).cloned();
        fitting.take(if self.offers_all_memberships { usize::MAX } else { 1 }).collect()
    }

    /// What the configuration makes of somebody, in the order of the map.
    pub(crate) fn persons(&self, identity: &Identity) -> Vec<Person> {
        let mut persons = Vec::new();
        for row in self.rows(identity) {
            let person = |tenant, seat| Person { name: identity.name.clone(), role: row.role, tenant, seat };
            match (row.role, row.tenant.zip(identity.seat), &identity.login) {
                (Role::Agent, Some((tenant, seat)), _) => persons.push(person(Some(tenant), Some(SeatId(seat)))),
                (Role::Agent, None, Some(login)) => {
                    let seats = self.seats_of(login).into_iter().filter(|(home, _)| row.tenant.is_none_or(|only| only == *home));
                    persons.extend(seats.map(|(tenant, seat)| person(Some(tenant), Some(seat))));
                }
                (Role::Agent, None, None) => {}
                _ => persons.push(person(row.tenant, None)),
            }
        }
        persons
    }

    /// The login under which somebody's memberships are stored.
    pub(crate) fn stored_login(&self, identity: &Identity) -> Option<String> {
        let login = identity.login.as_ref()?;
        Some(if self.config.login_claim == "sub" { login.clone() } else { login.to_ascii_lowercase() })
    }

    /// Whether somebody may use a stored membership of their login. Only the map gives access to all tenants.
    pub(crate) fn allows_stored(&self, identity: &Identity, stored: &Person) -> bool {
        let allows = |row: &RoleOf| {
            let needs_seat = row.role == Role::Agent && row.tenant.zip(identity.seat).is_none();
            let is_within = stored.tenant.is_some_and(|tenant| row.tenant.is_none_or(|only| only == tenant));
            is_within && (self.offers_all_memberships || needs_seat && stored.role == Role::Agent)
        };
        self.rows(identity).iter().any(allows)
    }

    /// Why somebody has no access at all.
    pub(crate) fn why_nobody(&self, identity: &Identity) -> &'static str {
        match identity.login {
            _ if self.rows(identity).is_empty() => "no [[oidc.map]] matches your role claim",
            Some(_) => "no agent has this login",
            None if self.config.login_claim == "email" => {
                "the provider sent no verified e-mail address; see oidc.login_claim and oidc.trust_unverified_email"
            }
            None => "the provider did not send the claim named by oidc.login_claim; check oidc.scopes",
        }
    }

    /// The agents with exactly this login, or else those whose login differs in ASCII case, if they all spell it alike.
    ///
    /// Full Unicode case folding would let a look-alike such as the Kelvin sign match. Subjects are case-sensitive by the standard.
    fn seats_of(&self, login: &str) -> Vec<(TenantId, SeatId)> {
        let logins = self.logins.load();
        let alike: Vec<_> = logins.iter().filter(|(known, ..)| known.eq_ignore_ascii_case(login)).collect();
        let ignores_case = self.config.login_claim != "sub" && alike.windows(2).all(|pair| pair[0].0 == pair[1].0);
        alike.iter().filter(|(known, ..)| ignores_case || known == login).map(|(_, tenant, seat, _)| (*tenant, *seat)).collect()
    }

    /// Replaces the logins that sign agents in to their seats.
    pub fn replace_logins(&self, logins: Vec<(String, TenantId, SeatId, u32)>) {
        self.logins.store(Arc::new(logins));
    }

    /// Gives a provider another map of roles. Open sessions stay open.
    pub fn replace_map(&self, map: Vec<RoleOf>) {
        self.map.store(Arc::new(map));
    }

    /// How many agents had been removed from the person's seat when the configuration gave it a login.
    pub(crate) fn removals_of(&self, person: &Person) -> Option<u32> {
        let logins = self.logins.load();
        logins
            .iter()
            .find(|(_, tenant, seat, _)| (Some(*tenant), Some(*seat)) == (person.tenant, person.seat))
            .map(|(.., then)| *then)
    }

    /// The provider's description and keys, from the memory or afresh.
    async fn metadata(&self, is_key_unknown: bool) -> Result<CoreProviderMetadata, OidcError> {
        // Held while it is fetched: many people at once ask the provider once.
        let mut known = self.known.lock().await;
        let kept = if is_key_unknown { KEYS_AGAIN } else { KEYS_KEPT };
        if let Some(known) = known.as_ref().filter(|known| known.at.elapsed() < kept) {
            return Ok(known.metadata.clone());
        }
        let issuer = self.issuer.clone();
        let http = |request| call(self.http.clone(), request);
        let metadata = CoreProviderMetadata::discover_async(issuer, &http).await.map_err(|error| {
            tracing::warn!(issuer = self.config.issuer, "OIDC discovery failed");
            match error {
                openidconnect::DiscoveryError::Validation(_) => OidcError::Provider("it names another issuer"),
                openidconnect::DiscoveryError::Request(_) => OidcError::Provider("it cannot be reached"),
                _ => OidcError::Provider("its discovery document cannot be read"),
            }
        })?;
        *known = Some(Known { at: Instant::now(), metadata: metadata.clone() });
        Ok(metadata)
    }

    fn client_id(&self) -> ClientId {
        ClientId::new(self.config.client_id.clone())
    }

    fn client_secret(&self) -> Option<ClientSecret> {
        self.config.client_secret.clone().map(ClientSecret::new)
    }

    fn redirect(&self) -> Result<RedirectUrl, OidcError> {
        RedirectUrl::new(self.config.redirect.clone()).map_err(|_| OidcError::Config("oidc.redirect is not a URL".to_owned()))
    }
}

/// A claim by its name, or by a path such as `realm_access.roles`. Names may contain dots themselves.
fn claim<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    let nested = || path.match_indices('.').find_map(|(at, _)| claim(claims.get(&path[..at])?, &path[at + 1..]));
    claims.get(path).or_else(nested)
}

fn wrong(error: &ClaimsVerificationError) -> OidcError {
    OidcError::Identity(match error {
        ClaimsVerificationError::Expired(_) => "it has expired or has the wrong issue time",
        ClaimsVerificationError::InvalidAudience(_) => "wrong audience",
        ClaimsVerificationError::InvalidIssuer(_) => "wrong issuer",
        ClaimsVerificationError::InvalidNonce(_) => "wrong nonce",
        ClaimsVerificationError::SignatureVerification(SignatureVerificationError::DisallowedAlg(_)) => {
            "its algorithm is not allowed"
        }
        ClaimsVerificationError::SignatureVerification(SignatureVerificationError::NoSignature) => "it is not signed",
        ClaimsVerificationError::SignatureVerification(_) => "its signature is invalid",
        _ => "its claims are invalid",
    })
}

fn now_s() -> i64 {
    (tidegate_store::wall_ms() / 1_000) as i64
}

async fn call(client: Client, request: HttpRequest) -> Result<HttpResponse, client::Error> {
    Ok(client.fetch(request.map(Full::from), ANSWER_BYTES_MAX, REQUEST_TIME_MAX).await?.map(Vec::from))
}
