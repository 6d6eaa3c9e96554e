//! The team's [`Office`]: a node on the files of `tidegate init`, with a widget, a mailbox, opening hours and a kind of ticket.

use crate::product::failure::Checked;
use crate::product::peers::Peers;
use crate::product::site::{ADMIN, Files, SEATS, Site, list, text};
use crate::product::tenant::REFUSALS;
use crate::product::wait::wait_for;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const TENANT: u32 = 1;
const POST_TOKEN: &str = "a token for posting mail, of 32 bytes";
/// Rates and lives follow the system's clock, which does not move with the test's.
const LIMITS: &str = "segment_mib = 1\nadmission.min_per_second = 1000000\n\
    web = { session_life_s = 604800, frames_per_second = 100000, frames_burst = 100000 }\n";
const HOURS_AND_TICKETS: &str = "[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-fri = '08:00-20:00' }\n\
    [[order_kind]]\nname = 'refund'\nqueue = 'support'\n";

pub(super) struct Office {
    pub site: Site,
    /// Those that have succeeded.
    pub commands: RefCell<BTreeSet<String>>,
    /// The page's token or the first e-mail's id of each customer who has written.
    pub customers: BTreeMap<u32, String>,
    desk_tokens: Vec<String>,
}

/// Even customers use the widget, and odd ones write e-mail.
pub(super) fn address_of(customer: u32) -> Option<String> {
    (customer % 2 == 1).then(|| format!("{}@customer.example", char::from(b'a' + customer as u8)))
}

fn files(directory: &Path, peers: &Peers) -> Files {
    let team = directory.join("team");
    tidegate(["init", &team.to_string_lossy()]).ends(0, &[]);
    let [config, policy] = ["tidegate.toml", "policy.toml"].map(|name| std::fs::read_to_string(team.join(name)).expect(name));
    let policy = policy.replacen("async = true", "hours = 'office'\nclosed = 'wait'\nasync = true", 1) + HOURS_AND_TICKETS;
    let accounts = format!(
        "[[tenant.inbox]]\nname = 'support'\naccount = 1\n\
         [[tenant.email]]\nname = 'mail'\naccount = 2\naddress = 'support1@shop.example'\npost_token_file = 'post.token'\n\
         verify.trusted_header = 'mx.shop.example'\nsend = {{ server = 'smtp+plain://{}', username = '', per_minute = 60000 }}\n",
        peers.smtp
    );
    let config = [LIMITS, &config.replacen("127.0.0.1:8080", "127.0.0.1:0", 1), &accounts].concat();
    vec![
        ("tidegate.toml", config.into()),
        ("policy.toml", policy.into()),
        ("admin.token", ADMIN.into()),
        ("post.token", POST_TOKEN.into()),
    ]
}

impl Office {
    pub(super) fn open() -> Checked<Self> {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let site = Site::open(None, |peers| files(directory.path(), peers))?;
        let mut office = Self { site, commands: RefCell::default(), customers: BTreeMap::new(), desk_tokens: Vec::new() };
        office.await_ready()?;
        for seat in 1..=SEATS {
            office.admin("PUT", &format!("agents/{seat}"), json!({ "name": format!("Agent {seat}"), "units": 3 }))?;
            let token = office.admin("POST", &format!("seats/{seat}/token"), json!({ "life_s": 12 * 3_600 }))?;
            office.desk_tokens.push(text(&token["token"]));
        }
        Ok(office)
    }

    pub(super) fn await_ready(&self) -> Checked {
        let status = || self.site.request(ADMIN, "GET", "/v1/status", Value::Null);
        wait_for("the node", || Ok((status()?.1["ready"] == true).then_some(())))
    }

    pub(super) fn pass(&self, duration_ms: u64) -> Checked {
        self.site.set_time(self.site.now_ms() + duration_ms);
        self.settle()
    }

    /// Waits until no timer is due and every message has left.
    pub(super) fn settle(&self) -> Checked {
        self.site.settle(TENANT)
    }

    pub(super) fn admin(&self, method: &str, path: &str, body: Value) -> Checked<Value> {
        self.site.demand(ADMIN, method, &format!("/v1/tenants/{TENANT}/{path}"), body)
    }

    fn desk_token(&self, seat: u32) -> &str {
        &self.desk_tokens[seat as usize - 1]
    }

    /// Whether the server has taken an agent's command.
    pub(super) fn command(&self, seat: u32, body: Value) -> Checked<bool> {
        let act = text(&body["act"]);
        let path = format!("/v1/tenants/{TENANT}/seats/{seat}/commands");
        let is_done = self.site.expect_or(&REFUSALS, self.desk_token(seat), "POST", &path, body)?.is_some();
        self.commands.borrow_mut().extend(is_done.then_some(act));
        self.settle().map(|()| is_done)
    }

    /// The answer to a visitor's request, unless the server refuses it.
    pub(super) fn post(&self, token: &str, name: &str, body: Value) -> Checked<Option<Value>> {
        let answer = self.site.expect_or(&REFUSALS, token, "POST", &format!("/v1/web/{name}"), body)?;
        self.commands.borrow_mut().extend(answer.is_some().then(|| name.to_owned()));
        self.settle().map(|()| answer)
    }

    pub(super) fn post_mail(&self, mail: String) -> Checked {
        self.site.demand(POST_TOKEN, "POST", "/v1/mail/mail", mail.into())?;
        self.settle()
    }

    pub(super) fn desk(&self, seat: u32) -> Checked<Value> {
        self.site.get(self.desk_token(seat), &format!("/v1/tenants/{TENANT}/seats/{seat}"))
    }

    /// The rows of one of an agent's lists.
    pub(super) fn listed(&self, seat: u32, name: &str) -> Checked<Vec<Value>> {
        let page = self.site.get(self.desk_token(seat), &format!("/v1/desk/conversations?list={name}&limit=200"))?;
        Ok(list(&page["conversations"]).to_vec())
    }

    /// All that a row shows when it is opened.
    pub(super) fn screen(&self, row: &Value) -> Checked<String> {
        Ok(self
            .admin("GET", &format!("conversations/{}/messages?limit=1000", text(&row["conversation"])), Value::Null)?
            .to_string())
    }

    /// Whether a text is on a customer's page or in their mailbox.
    pub(super) fn has_reached(&self, customer: u32, word: &str) -> Checked<bool> {
        let Some(address) = address_of(customer) else {
            return Ok(crate::product::customers::page(&self.site, &self.customers[&customer])?.contains(word));
        };
        Ok(self.site.peers.deliveries().iter().any(|mail| mail.to == address && mail.text.contains(word)))
    }
}
