//! The [`Request`] that a route's handler gets, and its [`Reply`]. Both can pass between nodes.

use serde::{Deserialize, Serialize};
use tidegate_http::Problem;
use tidegate_model::{Millis, SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Role};

/// A request that the API has admitted. Nodes of different releases exchange it as JSON, so a new field needs a default.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    pub(crate) operation: String,
    /// Its tenant, which this shard has.
    pub tenant: TenantId,
    /// Identifies the caller over time; empty on a route that needs no token.
    pub caller_id: String,
    /// Their name as an agent, their login, or else the token's name.
    pub caller_name: String,
    role: Option<String>,
    /// Their own seat in the tenant.
    pub seat: Option<SeatId>,
    /// Their [`person_id`], if they have a seat.
    pub person: Option<String>,
    /// The header `Accept-Language`.
    pub accept_language: String,
    /// The parameters of the path, decoded.
    pub params: Vec<(String, String)>,
    /// The parameters of the query, decoded.
    pub query: Vec<(String, String)>,
    /// Identifies a write that has an `Idempotency-Key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write_id: Option<String>,
    /// That key, on the node that admitted the request.
    #[serde(skip)]
    pub idempotency_key: Option<String>,
    /// Its body.
    #[serde(skip)]
    pub body: Vec<u8>,
}

/// A successful response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// Its status, which is below 400.
    pub status: u16,
    /// Its headers.
    pub headers: Vec<(String, Vec<u8>)>,
    /// Its body.
    pub body: Vec<u8>,
}

/// Names an agent for good, by their seat and the number of agents who were removed from it before.
pub fn person_id(seat: SeatId, removals: u32) -> String {
    format!("{}-{removals}", seat.0)
}

impl Request {
    /// A request without a caller, for the route with this name.
    pub fn new(operation: &str, tenant: TenantId, body: Vec<u8>) -> Self {
        Self { operation: operation.to_owned(), tenant, body, ..Self::default() }
    }

    /// Records who sent it. `agent` is their seat, with the number of agents who were removed from it before.
    pub fn set_caller(&mut self, grant: &AdminGrant, name: String, agent: Option<(SeatId, u32)>) {
        self.person = agent.map(|(seat, removals)| person_id(seat, removals));
        // A desk token is named after its seat, which others may have later.
        self.caller_id = self.person.as_ref().map_or_else(|| format!("holder:{}", grant.name), |person| format!("person:{person}"));
        self.caller_name = name;
        self.role = Some(grant.role.word().to_owned());
        self.seat = agent.map(|(seat, _)| seat);
    }

    /// The caller's role; none on a route that needs no token.
    pub fn role(&self) -> Option<Role> {
        self.role.as_ref()?.parse().ok()
    }

    /// A parameter of the path or of the query.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.params.iter().chain(&self.query).find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn identify_write(&mut self) {
        let Some(key) = self.idempotency_key.as_ref().filter(|_| self.role.is_some()) else { return };
        let write = serde_json::json!([self.caller_id, self.operation, self.params, self.query, key.as_bytes()]);
        self.write_id = Some(blake3::hash(write.to_string().as_bytes()).to_string());
    }

    /// A problem in the caller's language.
    pub(crate) fn problem(&self, slug: &'static str, en: &str, zh: &str) -> Problem {
        let mut languages = self.accept_language.split(',').filter_map(|tag| tag.trim().split(['-', ';']).next());
        let first = languages.find(|language| ["en", "zh"].iter().any(|known| language.eq_ignore_ascii_case(known)));
        Problem::of(slug, if first.is_some_and(|language| language.eq_ignore_ascii_case("zh")) { zh } else { en }.to_owned())
    }

    pub(crate) fn no_leader(&self) -> Problem {
        self.problem("busy", "The cluster is choosing a leader. Try again in a moment.", "集群正在选举主节点，请稍后重试。")
            .after(Millis(1_000))
    }
}

impl Reply {
    /// Status 200 with a body.
    pub fn ok(media_type: &str, body: Vec<u8>) -> Self {
        Self { status: 200, headers: Vec::new(), body }.with_header("content-type", media_type)
    }

    /// Status 200 with JSON.
    pub fn json(value: &impl Serialize) -> Result<Self, Problem> {
        let body = serde_json::to_vec(value).map_err(|_| Problem::internal("the response cannot be written as JSON"))?;
        Ok(Self::ok("application/json", body))
    }

    /// Status 204.
    pub fn no_content() -> Self {
        Self { status: 204, headers: Vec::new(), body: Vec::new() }
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.as_bytes().to_vec()));
        self
    }
}
