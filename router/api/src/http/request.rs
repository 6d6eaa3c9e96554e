//! A request as a handler gets it, and the one road that every read and every write takes: token, reach, query, type and size
//! of the body, then, for a write, its key and the answer that is kept for it.
//!
//! A handler names what is particular to it (parameters, limit, path of the key) and does its act; the order of
//! the checks is the same everywhere and stands here. It refuses to know what is read or written.
//!
//! Drive it: take [`Asked`] as the last argument of a read, and [`Asked::read_at`]; take [`Sent`] as the last argument of a write,
//! [`Sent::json_at`] or [`Sent::keyed_at`], then [`Ready::once`] or [`Ready::once_by`].

use super::checks::{self, Query};
use super::idempotency::{self, Answer, Claim, Key};
use super::{Api, shown};
use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use axum::response::Response;
use tidegate_http::Problem;
use tidegate_model::ids::TenantId;
use tidegate_store::auth::{AdminGrant, Permission};

/// The permission that the route was declared with.
fn need(parts: &Parts) -> Result<Permission, Problem> {
    parts.extensions.get().copied().ok_or_else(|| Problem::internal("the route declares no permission"))
}

/// A read, whose path is known.
pub(super) struct Asked {
    pub(super) api: Api,
    pub(super) need: Permission,
    pub(super) headers: HeaderMap,
    query: Option<String>,
}

impl FromRequestParts<Api> for Asked {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        Ok(Self {
            api: api.clone(),
            need: need(parts)?,
            headers: parts.headers.clone(),
            query: parts.uri.query().map(str::to_owned),
        })
    }
}

impl Asked {
    /// Lets a read at a tenant in; its parameters, which are among `known`.
    pub(super) fn read_at(&self, tenant: &str, known: &[&str]) -> Result<(TenantId, Query<'_>), Problem> {
        let (_, tenant) = self.api.allow_at(&self.headers, self.need, tenant)?;
        Ok((tenant, self.query(known)?))
    }

    /// Admits a request without parameters that needs a node-wide token.
    pub(super) fn node_wide(&self) -> Result<AdminGrant, Problem> {
        let grant = self.api.allow(&self.headers, self.need)?;
        self.query(&[]).map(|_| grant)
    }

    /// The parameters, which are among `known`.
    pub(super) fn query(&self, known: &[&str]) -> Result<Query<'_>, Problem> {
        Query::read(self.query.as_deref(), known)
    }
}

/// A write, whose path is known.
pub(super) struct Sent {
    pub(super) api: Api,
    pub(super) need: Permission,
    pub(super) headers: HeaderMap,
    query: Option<String>,
    body: Body,
}

impl FromRequest<Api> for Sent {
    type Rejection = Problem;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        Ok(Self {
            api: api.clone(),
            need: need(&parts)?,
            headers: parts.headers,
            query: parts.uri.query().map(str::to_owned),
            body,
        })
    }
}

impl Sent {
    /// The body of a write that was let in: JSON of at most `limit` bytes, and no parameters.
    pub(super) async fn json(self, grant: AdminGrant, limit: usize) -> Result<Ready, Problem> {
        Query::read(self.query.as_deref(), &[])?;
        checks::content_type(&self.headers, &["application/json"])?;
        let body = checks::body(&self.headers, self.body, limit).await?;
        Ok(Ready { api: self.api, grant, headers: self.headers, body })
    }

    /// Lets a write at a tenant in.
    pub(super) async fn json_at(self, tenant: &str, limit: usize) -> Result<(TenantId, Ready), Problem> {
        let (grant, tenant) = self.api.allow_at(&self.headers, self.need, tenant)?;
        Ok((tenant, self.json(grant, limit).await?))
    }

    /// As [`Self::json_at`], for writes that insist on a key; `path` is what the key belongs to, below its tenant.
    pub(super) async fn keyed_at(self, tenant: &str, path: &str, limit: usize) -> Result<(TenantId, Key, Ready), Problem> {
        let (grant, tenant) = self.api.allow_at(&self.headers, self.need, tenant)?;
        Query::read(self.query.as_deref(), &[])?;
        let key = idempotency::required(&self.headers, &grant.name, &format!("{}/{path}", tenant.0))?;
        Ok((tenant, key, self.json(grant, limit).await?))
    }
}

/// A write that was let in.
pub(super) struct Ready {
    pub(super) api: Api,
    pub(super) grant: AdminGrant,
    pub(super) headers: HeaderMap,
    /// The body as it came.
    pub(super) body: Bytes,
}

impl Ready {
    /// Does the act, or answers as the first time: by the key that the request may name for `path`.
    pub(super) async fn once<F>(&self, path: &str, act: F) -> Result<Response, Problem>
    where
        F: Future<Output = Result<Answer, Problem>>,
    {
        let claim = self.api.claim(&self.grant, &self.headers, path, &self.body)?;
        once(&self.api, &self.grant, claim, act).await
    }

    /// As [`Self::once`], by a key that was read. Other nodes are not told: the act must be one that the log recognises.
    pub(super) async fn once_by<F>(&self, key: Key, act: F) -> Result<Response, Problem>
    where
        F: Future<Output = Result<Answer, Problem>>,
    {
        let claim = self.api.answers(self.grant.tenant).claim_key(key, &self.headers, &self.body)?;
        told(claim, act).await.map(|(answer, is_repeat)| shown(answer, is_repeat))
    }
}

/// Answers a write with what was kept for its key, or does it and keeps the answer at every node.
pub(super) async fn once<F>(api: &Api, grant: &AdminGrant, claim: Claim, act: F) -> Result<Response, Problem>
where
    F: Future<Output = Result<Answer, Problem>>,
{
    kept(api, grant.tenant, claim, act).await.map(|(answer, is_repeat)| shown(answer, is_repeat))
}

/// The same, with whether the answer is an old one.
pub(super) async fn kept<F>(api: &Api, tenant: Option<TenantId>, claim: Claim, act: F) -> Result<(Answer, bool), Problem>
where
    F: Future<Output = Result<Answer, Problem>>,
{
    let sharing = claim.sharing(tenant);
    let (answer, is_repeat) = told(claim, act).await?;
    if let Some((key, text)) = sharing {
        Box::pin(keep(api, tenant, key, text(&answer))).await;
    }
    Ok((answer, is_repeat))
}

/// Stores an answer, or failing that gives it to the other nodes' memory.
async fn keep(api: &Api, tenant: Option<TenantId>, key: [u8; 32], text: String) {
    if !api.people().store_response(tenant, &key, &text, idempotency::KEPT_FOR).await
        && let Some(cluster) = api.cells().first().cluster()
    {
        cluster.share_response(text).await;
    }
}

/// As [`once`] at this node alone, with whether the answer is an old one.
pub(super) async fn told<F>(claim: Claim, act: F) -> Result<(Answer, bool), Problem>
where
    F: Future<Output = Result<Answer, Problem>>,
{
    let held = match claim {
        Claim::Done(answer) => return Ok((answer, true)),
        Claim::Free => None,
        Claim::First(held) => Some(held),
    };
    // What was refused is not kept: nothing was done, and it may be taken later. Dropped, the key is free again.
    let answer = act.await?;
    if let Some(held) = held {
        held.finish(&answer);
    }
    Ok((answer, false))
}
