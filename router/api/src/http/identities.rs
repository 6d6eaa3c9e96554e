//! Who a customer is, over HTTP: what was proved in a conversation, by the platform's own word too, and what is his elsewhere.
//!
//! Proofs are acts of the log like any other; the value itself (a telephone, a provider's id) is hashed here and goes nowhere. A link
//! is never said of two conversations: it is there when both have a proof of the same identity. It refuses to know how the
//! platform came to be sure: that is what its word means.

use super::audit::Details;
use super::conversations::{ACT_BYTES_MAX, CUSTOMER_BYTES_MAX, id_text};
use super::idempotency::{self, Answer};
use super::json::Fields;
use super::request::{Asked, Sent};
use super::{Api, checks, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use tidegate_core::{LinkedView, Proof};
use tidegate_http::Problem;
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::ids::{AccountId, ConversationId, CustomerId, EventId, IdentityId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::output::Outcome;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// Words of the field `by`.
pub(super) const EVIDENCE: [(&str, Evidence); 4] =
    [("token", Evidence::Token), ("union_id", Evidence::UnionId), ("phone", Evidence::Phone), ("email", Evidence::Email)];

/// A customer's verified identities and linked conversations.
#[derive(Serialize, ToSchema)]
pub(super) struct Identities {
    /// 32 hexadecimal digits.
    conversation: String,
    /// Identities verified in this conversation.
    identities: Vec<Identity>,
    /// The customer's other conversations that are currently linked.
    linked: Vec<Linked>,
}

/// An identity verified in a conversation.
#[derive(Serialize, ToSchema)]
pub(super) struct Identity {
    /// A hash of 32 hexadecimal digits, equal wherever the same identity was verified.
    identity: String,
    /// `token`, `union_id`, `phone` or `email`.
    by: &'static str,
    /// True while the identity links conversations; false once it is revoked.
    stands: bool,
}

/// Another conversation of the same customer.
#[derive(Serialize, ToSchema)]
pub(super) struct Linked {
    /// 32 hexadecimal digits.
    conversation: String,
    account: u32,
    /// The kind of identity that links it.
    by: Vec<&'static str>,
}

/// What [`prove`] reads. Telephones are judged more narrowly than texts.
pub(super) fn shape() -> RefOr<Schema> {
    let account = || shape::integer(1, u64::from(u32::MAX));
    let one = |word: &str, value| {
        shape::object(&[("by", true, shape::words(&[word])), ("value", true, value), ("account", false, account())])
    };
    let text = || shape::line(1, CUSTOMER_BYTES_MAX);
    shape::one_of(vec![
        one("token", text()),
        one("union_id", text()),
        one("email", text()),
        one("phone", shape::pattern(r"^\+[1-9][0-9]{6,14}$")),
    ])
}

impl Identities {
    fn of(conversation: ConversationId, proofs: &[Proof], linked: &[LinkedView]) -> Self {
        let identity =
            |proof: &Proof| Identity { identity: format!("{:032x}", proof.identity.0), by: proof.by.slug(), stands: proof.stands };
        let other = |other: &LinkedView| Linked {
            conversation: id_text(other.conversation),
            account: other.account.0,
            by: other.by.iter().map(|by| by.slug()).collect(),
        };
        Self {
            conversation: id_text(conversation),
            identities: proofs.iter().map(identity).collect(),
            linked: linked.iter().map(other).collect(),
        }
    }
}

/// The account of a conversation that is in the machine or had something proved, and what is known of its customer.
async fn known(api: &Api, tenant: TenantId, id: ConversationId) -> Result<(AccountId, Identities), Problem> {
    let question = api.node(tenant).query(tenant, move |machine| {
        let account = machine.account_of(id)?;
        Some((account, Identities::of(id, machine.proofs(id), &machine.linked(id))))
    });
    question.await.map_err(|error| Problem::of_port(&error))?.ok_or_else(|| {
        let detail =
            "the conversation is not active and has no verified identity: give its `account`, or wait until the customer writes";
        Problem::not_found("unknown-conversation", detail)
    })
}

/// GET what is known.
pub(super) async fn read(Path((tenant, conversation)): Path<(String, String)>, asked: Asked) -> Result<Json<Identities>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (_, identities) = known(&asked.api, tenant, checks::conversation(&conversation)?).await?;
    Ok(Json(identities))
}

/// POST a proof.
pub(super) async fn prove(Path((tenant, conversation)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let id = checks::conversation(&conversation);
    let path = format!("conversations/{:x}/identities", id.as_ref().map_or(0, |id| id.0));
    let (tenant, key, ready) = sent.keyed_at(&tenant, &path, ACT_BYTES_MAX).await?;
    let (id, api) = (id?, &ready.api);
    let act = async {
        let fields = Fields::read(&ready.body)?;
        let by = fields.word("by", &EVIDENCE, None)?;
        let value = fields.text("value", 1..=CUSTOMER_BYTES_MAX)?;
        let account = AccountId(fields.integer("account", 1..=i64::from(u32::MAX), Some(0))? as u32);
        fields.end()?;
        if by == Evidence::Phone && !is_phone(&value) {
            return Err(Problem::field("/value", "expected a phone number in international format: + and 7 to 15 digits"));
        }
        let value = if by == Evidence::Email { value.to_lowercase() } else { value.to_string() };
        let account = match account {
            AccountId::NONE => known(api, tenant, id).await?.0,
            account => account,
        };
        let identity = tidegate_identity::proof_id(tenant, by, &value);
        decide(api, tenant, (account, id, key.event()), InboundAct::Prove { identity, by, witness: Witness::Platform }).await?;
        let (_, identities) = known(api, tenant, id).await?;
        Ok(Answer::of(StatusCode::OK, &identities))
    };
    ready.once_by(key, act).await
}

/// DELETE a proof. Once more it is the same.
pub(super) async fn take_back(
    Path((tenant, conversation, identity)): Path<(String, String, String)>,
    asked: Asked,
) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (api, id) = (&asked.api, checks::conversation(&conversation)?);
    let wrong = || Problem::parameter("identity", "expected a non-zero id of 1 to 32 hexadecimal digits");
    let identity = checks::hexadecimal(&identity).map(IdentityId).ok_or_else(wrong)?;
    let (account, _) = known(api, tenant, id).await?;
    decide(api, tenant, (account, id, EventId::NONE), InboundAct::Disprove { identity }).await?;
    let (_, identities) = known(api, tenant, id).await?;
    let mut response = Json(identities).into_response();
    response.extensions_mut().insert(Details(vec![("identity", format!("{:032x}", identity.0))]));
    Ok(response)
}

async fn decide(
    api: &Api,
    tenant: TenantId,
    (account, conversation, event): (AccountId, ConversationId, EventId),
    act: InboundAct<'_>,
) -> Result<(), Problem> {
    api.check_active(tenant)?;
    let inbound = Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
    match api.node(tenant).submit(tenant, &Input::Inbound(inbound)).await.map_err(|error| Problem::of_port(&error))? {
        Outcome::Done { .. } | Outcome::Duplicate { .. } => Ok(()),
        Outcome::Conflict => Err(idempotency::conflict()),
        other => Err(Problem::of_outcome(other).unwrap_or_else(|| Problem::internal("unexpected outcome"))),
    }
}

/// E.164, and nothing that two people would write differently.
fn is_phone(text: &str) -> bool {
    let digits = text.strip_prefix('+').unwrap_or_default();
    (7..=15).contains(&digits.len()) && !digits.starts_with('0') && digits.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_telephone_has_one_spelling() {
        for (text, is_one) in [
            ("+8613800138000", true),
            ("+1234567", true),
            ("+123456789012345", true),
            ("+123456", false),
            ("+1234567890123456", false),
            ("8613800138000", false),
            ("+86 138 0013 8000", false),
            ("+0613800138000", false),
            ("+８６13800138000", false),
            ("+", false),
        ] {
            assert_eq!(is_phone(text), is_one, "{text}");
        }
    }

    #[test]
    fn every_evidence_has_its_word() {
        for (at, (word, by)) in EVIDENCE.into_iter().enumerate() {
            assert_eq!((by, by.slug()), (Evidence::KNOWN[at], word));
        }
    }
}
