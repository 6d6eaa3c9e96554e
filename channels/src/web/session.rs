//! Opens a customer's [`Session`]: the checks and the token that `POST /v1/web/sessions` and the socket's `hello` share.

use super::service::WebService;
use super::sign_in::{Choice, Other};
use crate::auth::check_identity;
use crate::config::{SHORT_BYTES_MAX, VISITOR_BYTES_MIN};
use crate::gauges::bump;
use crate::json::Object;
use crate::problem;
use crate::shared::Shared;
use crate::shared::inboxes::LiveInbox;
use crate::{ids, item};
use serde::Serialize;
use std::borrow::Cow;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::{CustomerGrant, PortError};
use tidegate_model::{ConversationId, CustomerId, Millis};

/// An open session, as the client is told it.
#[derive(Serialize)]
pub(crate) struct Session {
    #[serde(skip)]
    pub(crate) grant: CustomerGrant,
    pub(crate) token: String,
    pub(crate) conversation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) visitor: Option<String>,
    pub(crate) verified: bool,
    pub(crate) expires_in_s: u64,
    /// With `from_visitor`: whether the session goes on in that visitor's conversation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) kept: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) staffed: Option<bool>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) others: Vec<Other>,
}

/// `named` is the inbox's name and the request's other fields. A request that could not be read counts against a rate too.
pub(super) async fn open(
    web: &WebService,
    origin: Option<&str>,
    named: Result<(Cow<'_, str>, Object<'_>), Problem>,
) -> Result<Session, Problem> {
    let shared = &*web.shared;
    let tenant = named.as_ref().ok().and_then(|(name, _)| shared.inboxes.account(name)).map(|(tenant, _)| tenant);
    // Beyond the rate, only a customer with an open contact gets a session.
    let beyond_rate = web.take_session(tenant).err();
    if let Some(wait) = beyond_rate.filter(|_| tenant.is_none()) {
        return Err(web.refuse_session(wait));
    }
    let (name, mut object) = named?;
    let visitor = object.opt_text("visitor", SHORT_BYTES_MAX)?;
    let identity = object.opt_text("identity", crate::auth::TOKEN_BYTES_MAX)?;
    let may_look_up = || (visitor.is_some() || identity.is_some()) && tenant.is_some_and(|tenant| web.take_look_up(tenant));
    if let Some(wait) = beyond_rate.filter(|_| !may_look_up()) {
        return Err(web.refuse_session(wait));
    }
    let from_visitor = object.opt_text("from_visitor", SHORT_BYTES_MAX)?;
    let wanted = object.opt_text("conversation", SHORT_BYTES_MAX)?;
    let called = object.opt_text("name", SHORT_BYTES_MAX)?;
    object.finish()?;
    if called.as_ref().is_some_and(|called| called.chars().any(char::is_control)) {
        return Err(Problem::field("name", "name must have no control characters"));
    }
    if let Some(placement) = shared.placement.get().filter(|_| shared.inboxes.account(&name).is_none()) {
        placement.wait_for_inbox(&name).await?;
    }
    let live = find_inbox(shared, &name, origin)?;
    let inbox = &live.inbox;
    shared.check_placement(inbox.tenant)?;
    if from_visitor.as_deref().is_some_and(|visitor| identity.is_none() || anonymous(Some(visitor)).is_err()) {
        return Err(Problem::field("from_visitor", "from_visitor must be the visitor of an earlier session, sent with identity"));
    }
    let wanted = wanted.map(|text| wanted_conversation(&text, identity.is_some())).transpose()?;
    let is_returning = visitor.is_some();
    let (mut visitor, customer, verified) = match identity {
        Some(token) => {
            let no_keys = || Problem::field("identity", "this inbox does not accept signed identities");
            let keys = inbox.site_keys.as_ref().ok_or_else(no_keys)?;
            if visitor.is_some() {
                return Err(Problem::field("visitor", "send either visitor or identity, not both"));
            }
            let now_s = (shared.config.clock)();
            let (subject, customer) = check_identity(keys, inbox.tenant, &inbox.name, &token, now_s)
                .map_err(|error| shared.bad_token(error).at("identity"))?;
            (subject, customer, true)
        }
        None if inbox.verified_only => {
            return Err(Problem::of("verified-only", "this inbox requires a signed identity").at("identity"));
        }
        None => (anonymous(visitor.as_deref())?, CustomerId::NONE, false),
    };
    let (usual, port) = (ids::conversation(inbox.account, &visitor, verified), |error: PortError| problem::of_port(&error));
    shared.ingress.check_active(inbox.tenant).map_err(port)?;
    let choice = if verified {
        web.sign_ins.choose(shared, inbox, &visitor, from_visitor.as_deref(), wanted).await.map_err(port)?
    } else {
        Choice::Own(usual)
    };
    let (Choice::Own(conversation) | Choice::Anonymous(conversation)) = choice;
    if let Some(wait) = beyond_rate
        && !web.sign_ins.is_open(shared, inbox.tenant, conversation).await.map_err(port)?
    {
        return Err(web.refuse_session(wait));
    }
    shared.ingress.admit(inbox.tenant, inbox.account, conversation).map_err(problem::busy)?;
    let mut grant = CustomerGrant { tenant: inbox.tenant, account: inbox.account, conversation, customer };
    if matches!(choice, Choice::Anonymous(_)) && !web.sign_ins.claim(shared, inbox, &visitor, &grant).await.map_err(port)? {
        grant.conversation = usual;
    }
    // The conversation belongs to whoever signed in to it, so this browser starts again.
    if is_returning && web.sign_ins.is_superseded(shared, &grant).await.map_err(port)? {
        beyond_rate.map_or(Ok(()), |wait| Err(web.refuse_session(wait)))?;
        visitor = anonymous(None)?;
        grant.conversation = ids::conversation(inbox.account, &visitor, false);
    }
    let conversation = grant.conversation;
    shared.admitted.note(&grant, shared.now());
    let life = shared.config.web.token.as_secs();
    let token = shared.config.authority.mint_customer(&grant, life).map_err(problem::of_auth)?;
    bump(&shared.counters.sessions_opened);
    if verified {
        let ((), logged) =
            tokio::join!(prove(shared, &grant, &visitor), web.sign_ins.log_verified(shared, inbox, &visitor, &grant));
        if let Err(error) = logged {
            tracing::info!(tenant = grant.tenant.0, ?error, "could not log a customer's verified id");
        }
    }
    if let Some(called) = called {
        shared.ingress.introduce(grant.tenant, conversation, called.trim());
    }
    Ok(Session {
        others: web.sign_ins.others(shared, &grant, Some(&visitor)).await.map_err(port)?,
        grant,
        token,
        conversation: item::conversation_text(conversation),
        visitor: (!verified).then_some(visitor),
        verified,
        expires_in_s: life,
        kept: from_visitor.map(|visitor| ids::conversation(inbox.account, &visitor, false) == conversation),
        staffed: None,
    })
}

fn wanted_conversation(text: &str, has_identity: bool) -> Result<ConversationId, Problem> {
    let is_id = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let id = u128::from_str_radix(text, 16).ok().filter(|id| is_id && has_identity && *id != 0);
    let wrong = || Problem::field("conversation", "conversation must be 32 hexadecimal digits, sent with identity");
    id.map(ConversationId).ok_or_else(wrong)
}

/// The inbox of this name, if a page of this origin may use it.
pub(super) fn find_inbox(shared: &Shared, name: &str, origin: Option<&str>) -> Result<Arc<LiveInbox>, Problem> {
    let live = shared.inboxes.named(name).ok_or_else(|| Problem::of("unknown-inbox", "check the name of the inbox").at("inbox"))?;
    shared.check_origin(&live.inbox.origins, origin).map(|()| live)
}

/// Logs that the site signed for this customer. The session opens in any case, and the next one logs what this one could not.
async fn prove(shared: &Shared, grant: &CustomerGrant, subject: &str) {
    let CustomerGrant { tenant, account, conversation, customer } = *grant;
    let identity = ids::identity(tenant, Evidence::Token, subject);
    let event = ids::proof(conversation, identity);
    let act = InboundAct::Prove { identity, by: Evidence::Token, witness: Witness::Channel };
    let proof = Inbound { account, conversation, event, customer, known_n: 0, act };
    if let Err(error) = shared.ingress.commit(tenant, proof).await {
        tracing::info!(tenant = tenant.0, ?error, "could not log a customer's identity");
    }
}

/// An anonymous visitor's id: its own from last time, or 128 fresh bits. Whoever knows it is that visitor.
fn anonymous(visitor: Option<&str>) -> Result<String, Problem> {
    let Some(visitor) = visitor else {
        let mut bits = [0_u8; 16];
        getrandom::fill(&mut bits).map_err(|_| problem::busy(Millis(1_000)))?;
        return Ok(format!("{:032x}", u128::from_be_bytes(bits)));
    };
    let plain = visitor.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_');
    if plain && visitor.len() >= VISITOR_BYTES_MIN {
        return Ok(visitor.to_owned());
    }
    Err(Problem::field(
        "visitor",
        format!(
            "visitor must be {VISITOR_BYTES_MIN} to {SHORT_BYTES_MAX} letters, digits, - or _, hard to guess; leave it out to get one"
        ),
    ))
}
