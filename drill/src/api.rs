//! The nodes that a drill runs against, its requests to their administration API, and how an attempt can fail.

use crate::{Channel, Error, Script, Site, random_hex};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;
use tidegate_channels::client::ClientError;
use tidegate_channels::client::http::send;
use tidegate_channels::provider::http::Answered;
use tokio::time::{Instant, sleep, timeout};

/// How long one attempt may take, and how long a request is repeated. The latter covers an election and a restart.
pub const ATTEMPT_MAX: Duration = Duration::from_secs(15);
pub const RETRY_MAX: Duration = Duration::from_secs(60);
/// Between two attempts.
pub const PAUSE: Duration = Duration::from_millis(100);

/// The pause after a refusal that names none.
pub(crate) const BACK_OFF: Duration = Duration::from_secs(1);

/// What came of one attempt to deliver something.
pub(crate) type Attempt<T> = Result<T, Setback>;

/// Why an attempt did not succeed.
pub(crate) enum Setback {
    /// The node is overloaded, and asks for this pause.
    Refused(Duration),
    /// No answer, to something that cannot have begun a contact.
    Unanswered,
    /// No answer: it may have been taken.
    Lost,
    /// A retry cannot help.
    Failed(String),
}

impl Setback {
    /// An HTTP response that is not a success.
    pub(crate) fn of_response(answer: &Answered) -> Self {
        let pause_s = answer.headers.get("retry-after").and_then(|value| value.to_str().ok()?.parse::<u16>().ok());
        match answer.status.as_u16() {
            429 | 503 => Self::Refused(pause_s.map_or(BACK_OFF, |pause_s| Duration::from_secs(pause_s.into()))),
            500.. => Self::Lost,
            _ => Self::Failed(answer.status.to_string()),
        }
    }

    /// An error on a WebSocket.
    pub(crate) fn of_client(error: ClientError) -> Self {
        match error {
            ClientError::Busy { retry_after } => Self::Refused(retry_after),
            ClientError::Refused { status: 429, .. } => Self::Refused(BACK_OFF),
            error @ ClientError::Refused { status: ..500, .. } => Self::Failed(error.to_string()),
            _ => Self::Lost,
        }
    }

    /// The same, of a request that cannot begin a contact.
    pub(crate) fn before_contact(self) -> Self {
        if matches!(self, Self::Lost) { Self::Unanswered } else { self }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub base: String,
    pub smtp: SocketAddr,
    pub sip: SocketAddr,
}

/// Running nodes with a tenant that is set up for drills.
#[derive(Clone)]
pub struct Target {
    pub(crate) site: Site,
    pub(crate) nodes: Vec<Node>,
    pub(crate) bearer: String,
}

/// The tenant's own counters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counters {
    pub offered: u64,
    pub open: u64,
}

impl Target {
    /// Each node's URL with its set-up, and an administration token.
    ///
    /// # Errors
    /// A URL is not valid, or its host is unknown.
    pub fn new(nodes: &[(String, Site)], token: &str) -> Result<Self, Error> {
        let node = |(url, site): &(String, Site)| {
            let base = url.trim_end_matches('/').to_owned();
            let rest = base.strip_prefix("http://").or_else(|| base.strip_prefix("https://"));
            // Only the host is needed, and a proxy's URL may have no port.
            let resolve = |host: &str| host.to_socket_addrs().or_else(|_| format!("{host}:0").to_socket_addrs()).ok();
            let address = rest.and_then(|rest| resolve(rest.split('/').next()?));
            let address = address.and_then(|mut all| all.find(|one| one.is_ipv4() == site.phones.is_ipv4()));
            let invalid = || Error::Input(format!("{url}: expected the address of a node, as http://HOST:PORT"));
            let host = address.ok_or_else(invalid)?.ip();
            Ok(Node { base, smtp: (host, site.smtp_port).into(), sip: (host, site.smtp_port.saturating_add(1)).into() })
        };
        let (_, site) = nodes.first().ok_or_else(|| Error::Input("no node was named".into()))?;
        let nodes = nodes.iter().map(node).collect::<Result<_, Error>>()?;
        Ok(Self { site: site.clone(), nodes, bearer: format!("Bearer {token}") })
    }

    pub(crate) fn node(&self, turn: usize) -> &Node {
        &self.nodes[turn % self.nodes.len()]
    }

    /// The nodes' URLs from one of them on. At least two, because only then does a client reconnect by itself.
    pub(crate) fn bases(&self, first: usize) -> Vec<String> {
        (0..self.nodes.len().max(2)).map(|turn| self.node(first + turn).base.clone()).collect()
    }

    /// A request below the tenant's path. It is repeated with one idempotency key, node after node, until one gives a final status.
    async fn request(&self, method: &str, path: &str, body: &str, within: Duration) -> Result<(u16, Value), Error> {
        let kind = if path == "policy" { "application/toml" } else { "application/json" };
        let (path, key) = (format!("/v1/tenants/{}/{path}", self.site.tenant), random_hex::<16>()?);
        let headers = [("authorization", self.bearer.as_str()), ("content-type", kind), ("idempotency-key", &key)];
        let (until, mut turn) = (Instant::now() + within, 0);
        loop {
            let base = &self.node(turn).base;
            let cause = match timeout(ATTEMPT_MAX, send(base, method, &path, &headers, body.into())).await {
                Ok(Ok((status, answer))) if status < 500 && status != 429 => return Ok((status, answer)),
                Ok(Ok((status, answer))) => format!("{status} {}", answer["detail"]),
                Ok(Err(error)) => error.to_string(),
                Err(error) => error.to_string(),
            };
            turn += 1;
            if Instant::now() > until && turn >= self.nodes.len() {
                return Err(Error::Failed(format!("no node answers: {method} {base}{path}: {cause}")));
            }
            sleep(PAUSE).await;
        }
    }

    async fn expect(&self, method: &str, path: &str, body: &str, within: Duration) -> Result<Value, Error> {
        match self.request(method, path, body, within).await? {
            (200..300, answer) => Ok(answer),
            (status, problem) => {
                let detail = problem["detail"].as_str().unwrap_or_default();
                Err(Error::Input(format!("{method} {path}: the node returned {status}: {detail}")))
            }
        }
    }

    /// Refuses a tenant that is not marked for drills, or lacks what the script needs. It changes nothing.
    pub(crate) async fn check(&self, script: &Script) -> Result<(), Error> {
        let (tenant, seats) = (self.site.tenant, self.site.seats);
        for node in &self.nodes {
            let one = Self { nodes: vec![node.clone()], ..self.clone() };
            if one.expect("GET", "metrics", "", Duration::from_secs(2)).await?["drills"] != true {
                return Err(Error::Input(format!(
                    "{}: tenant {tenant} is not marked for drills; set drills = true only for a tenant without real customers",
                    node.base
                )));
            }
        }
        let accounts = self.expect("GET", "accounts", "", RETRY_MAX).await?;
        for channel in Channel::ALL.into_iter().filter(|channel| script.plays(*channel)) {
            for (at, demand) in script.scenario().demand.iter().enumerate() {
                let wanted = self.site.account(channel, at);
                let is_it = |one: &Value| one["account"] == wanted.account.0 && one["weight"] == demand.weight;
                if !accounts["accounts"].as_array().is_some_and(|all| all.iter().any(is_it)) {
                    let name = wanted.name;
                    return Err(Error::Input(format!("the tenant lacks the account {name}; create the set-up with --prepare")));
                }
            }
        }
        if script.plays(Channel::Voice) && script.agents() > seats {
            return Err(Error::Input(format!("only {seats} agents have a phone; create the set-up with --prepare")));
        }
        Ok(())
    }

    /// Ends what an interrupted drill left open, and activates the script's policy with the plans of its periods off.
    pub(crate) async fn reset(&self, script: &Script) -> Result<(), Error> {
        let mut query = String::new();
        loop {
            let page = self.expect("GET", &format!("contacts{query}"), "", RETRY_MAX).await?;
            for contact in page["contacts"].as_array().into_iter().flatten() {
                self.leave(contact["conversation"].as_str().unwrap_or_default()).await?;
            }
            let Some(next) = page["next"].as_str() else { break };
            query = format!("?after={next}");
        }
        self.expect("PUT", "policy", &script.policy, RETRY_MAX).await?;
        let plans: BTreeSet<&str> = script.scenario().peak_periods.iter().map(|period| period.name.as_str()).collect();
        for plan in plans {
            self.switch_peak_plan(plan, Duration::ZERO).await?;
        }
        Ok(())
    }

    /// Switches a peak plan on for at least so long, or off for zero.
    pub(crate) async fn switch_peak_plan(&self, plan: &str, lasts: Duration) -> Result<(), Error> {
        let escaped = |byte: u8| if byte.is_ascii() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        let plan: String = plan.bytes().map(escaped).collect();
        let (state, body) = if lasts.is_zero() { ("off", json!({})) } else { ("on", json!({ "lasts_s": lasts.as_secs() + 1 })) };
        self.expect("POST", &format!("peak-plans/{plan}/{state}"), &body.to_string(), RETRY_MAX).await.map(drop)
    }

    /// Puts an agent on the roster, and returns their desk's token.
    pub(crate) async fn hire(&self, script: &Script, agent: usize) -> Result<String, Error> {
        let (group, seat) = (&script.scenario().group[script.shifts[agent].group], agent + 1);
        let cost_ms = script.real(group.cost.ms()).as_millis() as u64;
        let profile = json!({ "name": format!("Agent {seat}"), "skills": group.skills, "units": group.units, "cost_ms": cost_ms });
        self.expect("PUT", &format!("agents/{seat}"), &profile.to_string(), RETRY_MAX).await?;
        let issued = self.expect("POST", &format!("seats/{seat}/token"), r#"{"life_s":43200}"#, RETRY_MAX).await?;
        Ok(issued["token"].as_str().unwrap_or_default().to_owned())
    }

    /// Records that a customer left. The contact may have ended already.
    pub(crate) async fn leave(&self, conversation: &str) -> Result<(), Error> {
        self.request("POST", &format!("conversations/{conversation}/leave"), "{}", RETRY_MAX).await.map(drop)
    }

    pub(crate) async fn counters(&self) -> Result<Option<Counters>, Error> {
        let ledger = &self.expect("GET", "metrics", "", RETRY_MAX).await?["ledger"];
        Ok(ledger["offered"].as_u64().zip(ledger["open"].as_u64()).map(|(offered, open)| Counters { offered, open }))
    }

    /// The contacts and the customer's messages in a conversation's transcript.
    pub(crate) async fn look_up(&self, conversation: &str) -> Result<(u64, u64), Error> {
        let (_, page) = self.request("GET", &format!("conversations/{conversation}/messages"), "", RETRY_MAX).await?;
        let count = |kind: &str| page["items"].as_array().into_iter().flatten().filter(|item| item["item"] == kind).count() as u64;
        Ok((count("began"), count("from_customer")))
    }
}
