//! The OAuth sign-in of mailboxes: the authorization code flow with PKCE.
//!
//! No node remembers a sign-in. The `state` parameter carries it, encrypted with a key from the nodes' common secret, and the PKCE
//! verifier is derived from the state's nonce. A state works until it expires, or the mailbox's OAuth settings or refresh token change.

use super::Resources;
use crate::cluster::Signing;
use crate::system::{random, wall_ms};
use data_encoding::BASE64URL_NOPAD;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use tidegate_channels::channel::Channel;
use tidegate_cipher::{Secret, TAG};
use tidegate_email::{Email, SignIn};
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_router::audit::{Actor, Audit};
use tidegate_router::http::{MAIL_CALLBACK, MailAuthorization, MailSignIn};

/// How long a person has for the provider's pages.
const LIFE_S: u64 = 900;
const ACTION: &str = "mailbox.sign_in";

type Nonce = [u8; 12];

/// Begins and ends the sign-ins of a node's mailboxes.
pub(crate) struct MailSignIns {
    /// Weak, because they hold the API, which holds this.
    resources: Weak<Resources>,
    audit: Audit,
    secrets: Signing,
    /// None if the node does not know how a browser reaches it.
    redirect: Option<String>,
}

struct Keys {
    state: Secret,
    verifier: [u8; 32],
}

/// What a state says.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Begun {
    tenant: u32,
    name: String,
    account: u32,
    fingerprint: [u8; 32],
    /// The exchange must repeat it, and another node may have another.
    redirect: String,
    until_s: u64,
    by: Actor,
}

impl MailSignIns {
    pub(crate) fn new(
        resources: &Arc<Resources>,
        audit: Audit,
        secrets: Signing,
        public_url: Option<&str>,
        own: (bool, SocketAddr),
    ) -> Self {
        let (is_tls, address) = own;
        let own = (!address.ip().is_unspecified()).then(|| format!("{}://{address}", if is_tls { "https" } else { "http" }));
        let redirect = public_url.map(str::to_owned).or(own).map(|base| format!("{base}{MAIL_CALLBACK}"));
        Self { resources: Arc::downgrade(resources), audit, secrets, redirect }
    }

    fn open(&self, state: &str) -> Option<(Begun, String)> {
        (self.secrets)().iter().find_map(|secret| Keys::new(secret).open(state, wall_ms() / 1_000))
    }

    fn resources(&self) -> Result<Arc<Resources>, Problem> {
        self.resources.upgrade().ok_or_else(|| Problem::of("busy", "the node is stopping"))
    }

    /// A mailbox's account number and sign-in.
    fn mailbox(&self, tenant: TenantId, name: &str) -> Result<(u32, SignIn), Problem> {
        let found = self.resources()?.config::<Email>(tenant, name);
        let (account, settings) = found.ok_or_else(|| Problem::of("unknown-resource", "no mailbox of this name is in force"))?;
        let sign_in = SignIn::of(settings).map_err(|lack| {
            Problem::of("invalid-resource", lack)
                .with("errors", serde_json::json!([{ "field": "/settings/oauth", "detail": lack }]))
        })?;
        let sign_in =
            sign_in.ok_or_else(|| Problem::of("declared-in-file", "write its refresh token to oauth.refresh_token_file"))?;
        Ok((account.account.0, sign_in))
    }

    /// The mailbox of a state, if it is as it was then.
    fn unchanged(&self, begun: &Begun) -> Result<SignIn, Problem> {
        let (account, sign_in) = self.mailbox(TenantId(begun.tenant), &begun.name)?;
        let is_same = account == begun.account && sign_in.fingerprint() == begun.fingerprint;
        is_same
            .then_some(sign_in)
            .ok_or_else(|| refused("this sign-in is used up, or the mailbox's settings have changed since it began"))
    }

    async fn end(&self, state: &str, answer: Result<String, String>, from: String) -> Result<String, Problem> {
        let opened = self.open(state);
        let (begun, verifier) = opened.ok_or_else(|| refused("this sign-in has expired, or did not begin here"))?;
        let sign_in = self.unchanged(&begun)?;
        let (audit, actor, tenant) = (self.audit.clone(), Actor { from, ..begun.by.clone() }, Some(begun.tenant));
        let path = [("path", format!("/v1/tenants/{}/resources/{}/{}", begun.tenant, Email::SECTION, begun.name))];
        let asked = tokio::task::spawn_blocking(move || audit.asked(ACTION, actor, tenant, &path)).await.ok().and_then(Result::ok);
        let asked = asked.ok_or_else(|| Problem::of("audit-failed", "the audit log cannot be written, so nothing was done"))?;
        let stored = async {
            let code = answer.map_err(|said| refused(format!("the provider gave no code: {said:.300}")))?;
            let token = sign_in.exchange(&begun.redirect, &code, &verifier).await;
            let token = token.map_err(|cause| refused(format!("the code was not exchanged for a token: {cause}")))?;
            self.unchanged(&begun)?;
            self.resources()?.store_secret(TenantId(begun.tenant), Email::SECTION, &begun.name, sign_in.secret(), token).await
        };
        let stored = stored.await;
        let outcome = match &stored {
            Ok(()) => "done",
            Err(problem) if problem.status.is_server_error() => "failed",
            Err(_) => "refused",
        };
        if !matches!(tokio::task::spawn_blocking(move || asked.outcome(outcome, &[])).await, Ok(Ok(()))) {
            tracing::error!(action = ACTION, "audit write failed; only the request is logged, not its outcome");
        }
        stored.map(|()| sign_in.address().to_owned())
    }
}

impl MailSignIn for MailSignIns {
    fn begin(&self, tenant: TenantId, name: &str, by: Actor) -> Result<MailAuthorization, Problem> {
        let (account, sign_in) = self.mailbox(tenant, name)?;
        let unknown =
            || Problem::of("invalid-resource", "the provider needs this node's address; ask the operator to set http.public_url");
        let (redirect, until_s) = (self.redirect.clone().ok_or_else(unknown)?, wall_ms() / 1_000 + LIFE_S);
        let begun =
            Begun { tenant: tenant.0, name: name.to_owned(), account, fingerprint: sign_in.fingerprint(), redirect, until_s, by };
        let sealed = (self.secrets)().first().and_then(|secret| Keys::new(secret).seal(&begun));
        let (state, verifier) = sealed.ok_or_else(|| Problem::internal("the sign-in's state could not be made"))?;
        let url = sign_in.url(&begun.redirect, &state, &BASE64URL_NOPAD.encode(&Sha256::digest(verifier)));
        Ok(MailAuthorization::new(url, begun.redirect, LIFE_S))
    }

    fn tenant_of(&self, state: &str) -> Option<TenantId> {
        self.open(state).map(|(begun, _)| TenantId(begun.tenant))
    }

    fn finish(self: Arc<Self>, state: String, answer: Result<String, String>, from: String) -> BoxFuture<Result<String, Problem>> {
        Box::pin(async move { self.end(&state, answer, from).await })
    }
}

impl Keys {
    fn new(secret: &[u8]) -> Self {
        let state = Secret(blake3::derive_key("tidegate mailbox sign-in states 1", secret));
        Self { state, verifier: blake3::derive_key("tidegate mailbox sign-in verifiers 1", secret) }
    }

    fn verifier(&self, nonce: Nonce) -> String {
        BASE64URL_NOPAD.encode(blake3::keyed_hash(&self.verifier, &nonce).as_bytes())
    }

    /// The state and its verifier.
    fn seal(&self, begun: &Begun) -> Option<(String, String)> {
        let (nonce, mut text): (Nonce, _) = (*random().ok()?.first_chunk()?, postcard::to_vec(begun).ok()?);
        let tag = self.state.lock(nonce, &[], &mut text);
        Some((BASE64URL_NOPAD.encode(&[&nonce[..], &tag, &text].concat()), self.verifier(nonce)))
    }

    /// What a valid state says, and its verifier.
    fn open(&self, state: &str, now_s: u64) -> Option<(Begun, String)> {
        let mut bytes = BASE64URL_NOPAD.decode(state.as_bytes()).ok()?;
        let (&mut nonce, rest) = bytes.split_first_chunk_mut()?;
        let (&mut tag, text) = rest.split_first_chunk_mut::<TAG>()?;
        let begun: Begun = self.state.unlock(nonce, &[], text, tag).then(|| postcard::from_bytes(text).ok())??;
        (now_s < begun.until_s).then(|| (begun, self.verifier(nonce)))
    }
}

fn refused(detail: impl Into<std::borrow::Cow<'static, str>>) -> Problem {
    Problem::of("sign-in-refused", detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_opens_only_in_time_and_with_the_same_secret() {
        let by = Actor { name: "ops".into(), role: "admin".into(), token: String::new(), from: String::new() };
        let begun = Begun { tenant: 1, name: "a".into(), account: 2, fingerprint: [3; 32], redirect: "r".into(), until_s: 100, by };
        let (state, verifier) = Keys::new(b"secret").seal(&begun).expect("a state");
        assert_eq!(Keys::new(b"secret").open(&state, 100), None);
        assert_eq!(Keys::new(b"another").open(&state, 99), None);
        assert_eq!(Keys::new(b"secret").open(&state, 99), Some((begun, verifier)));
    }
}
