//! The day as SIP calls. The dialled number says which service a caller wants, and key 1 leaves the menu for an agent.
//!
//! Every agent has a SIP phone. A caller cannot hear a contact's number or exit, so each still reads its own transcript.

use super::{Plan, TENANT};
use anyhow::{Context, ensure};
use serde_json::{Map, Value, json};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use tidegate_channels::channel::{Channel, Check, Host};
use tidegate_channels::client::ClientError;
use tidegate_model::ConversationId;
use tidegate_server::Account;
use tidegate_sim::bank::{Visit, policy as bank};
use tidegate_voice::phone::{Call, Phone};
use tidegate_voice::{Config, Voice};

/// The callers' and the agents' side of the line.
pub struct Phones {
    phone: Arc<Phone>,
    /// A service's number is its position.
    services: Vec<Value>,
    pub server: OnceLock<SocketAddr>,
}

pub fn account() -> Account {
    Account { tenant: TENANT, account: bank::ACCOUNT, name: "phone".into() }
}

fn call_id(visit: &Visit) -> String {
    format!("bank-1999-row-{:06}", visit.row)
}

pub fn conversation(visit: &Visit) -> ConversationId {
    Host::conversation(&account(), &call_id(visit))
}

fn service(visit: &Visit) -> Value {
    json!({ "queue": visit.asking.queue, "class": visit.asking.class, "tags": Vec::from_iter(visit.asking.tag) })
}

impl Phones {
    /// The phones, and the line that they call.
    pub async fn start(plan: &Plan, dir: &Path) -> anyhow::Result<(Self, Config)> {
        let phone = Phone::start().await.context("the simulated phones did not start")?;
        let mut services: Vec<_> = plan.script.visits.iter().map(service).collect();
        services.sort_by_cached_key(Value::to_string);
        services.dedup();
        std::fs::write(dir.join("menu.wav"), tidegate_media::wav::pcm(&tidegate_media::sound::ringing(), tidegate_media::RATE))?;
        let agent = |seat: u64| json!({ "seat": seat, "address": phone.uri(&seat.to_string()) });
        let line = json!({
            "name": "phone", "account": bank::ACCOUNT.0, "numbers": ["*"], "trunk": [{ "addresses": ["127.0.0.1"] }],
            "sip": { "listen": "127.0.0.1:0", "drain_s": 0 },
            "route": Map::from_iter(services.iter().enumerate().map(|(number, service)| (number.to_string(), service.clone()))),
            "menu": { "main": { "prompt": "menu.wav", "timeout_s": 60, "keys": { "1": {} } } },
            "phone": plan.script.shifts.iter().map(|shift| agent(shift.seat.0)).collect::<Vec<_>>(),
        });
        let mut check = Check::new(account(), bank::account(), dir, None);
        let config = Voice.check(&serde_json::from_value(line)?, &mut check);
        ensure!(check.errors.is_empty(), "the line is not valid: {:?}", check.errors);
        Ok((Self { phone, services, server: OnceLock::new() }, config.context("the line is not valid")?))
    }

    /// Resolves when the call is answered.
    pub async fn call(&self, visit: &Visit) -> Result<Call, ClientError> {
        let failed = |what: String| ClientError::Protocol { what };
        let number = self.services.iter().position(|known| *known == service(visit)).unwrap_or_default().to_string();
        let server = *self.server.get().ok_or_else(|| failed("the node has no SIP listener".into()))?;
        // The trace's customers, where it knows them, call from their own number.
        let from = if visit.customer.is_none() { "anonymous".to_owned() } else { visit.customer.0.to_string() };
        let mut call = self.phone.dial(&from, &number, server, call_id(visit)).await.map_err(|error| failed(error.to_string()))?;
        if call.answered().await { Ok(call) } else { Err(failed("the call was not answered".into())) }
    }
}
