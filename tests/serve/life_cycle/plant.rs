//! Puts markers into a tenant through its API, a web chat and a desk.

use super::{Marker, Scene};
use crate::serve::inbox::note;
use crate::serve::resources::post;
use crate::serve::shards::stand::ADMIN;
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::tool_shop::KEY;
use serde_json::{Value, json};
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::{DeskEvent, NewVisitor, WebClient, open_session};
use tidegate_channels::{Key, KeyRing};
use tidegate_feature::kinds;
use tidegate_feature::kinds::{Export, Kind, Retention, Scope};

pub(crate) const POLICY: &str = "name = 'plain'
default_queue = 'people'
default_class = 'regular'
skills = ['sales', 'support', 'ai']
class = [{ name = 'regular' }]
queue = [{ name = 'people', step = [{ name = 'people', who = 'not ai' }] }, { name = 'bot', step = [{ name = 'ai', who = 'ai' }] }]
";
/// No customer confirms the tool's write, so its address is never called.
pub(crate) const TABLES: &str = "
[[tenant.inbox]]
name = 'members'
account = 2
identity_key_files = { k1 = 'tools.key' }

[[tenant.tool]]
name = 'cancel'
title = { en = 'Cancellation', zh = '取消订单' }
description = 'Cancels an order.'
url = 'http://127.0.0.1:0/cancel'
signing_key_file = 'tools.key'
argument = [{ name = 'order', type = 'code', question = { en = 'Which order?', zh = '哪个订单？' } }]
reply = { en = 'We have cancelled it.', zh = '订单已取消。' }
write.confirm = { en = 'Cancel order {order}?', zh = '确认取消订单 {order} 吗？' }
write.once_per = 'order'
";
/// Each customer, with the question for which the AI agent has a draft, and their number.
const CUSTOMERS: [(&str, &str, &str); 3] = [
    ("wei", "Do you sell lids?", "+8613800138001"),
    ("ada", "When are you open?", "+8613800138002"),
    ("kim", "Is shipping free?", "+8613800138003"),
];

// What is promised of data outside documents, in the registry's terms. No kind has the number 0.
const MESSAGE: Kind = Kind { number: 0, name: "MESSAGE", retention: Retention::Expires, ..kinds::CUSTOMER };
const ATTACHMENT: Kind = Kind { name: "ATTACHMENT", export: Export::None, ..MESSAGE };
pub(super) const DRAFT: Kind = Kind { name: "DRAFT", scope: Scope::Shard, ..ATTACHMENT };
const WEBHOOK: Kind = Kind { number: 0, name: "WEBHOOK", export: Export::None, ..kinds::CANNED_REPLY };
pub(super) const AUDIT_RECORD: Kind = Kind { name: "AUDIT_RECORD", scope: Scope::Shard, retention: Retention::Forever, ..WEBHOOK };

/// A kind that only points to a text, which `holder` stores.
const fn pointing(kind: Kind, holder: Kind) -> Kind {
    Kind { number: kind.number, name: kind.name, ..holder }
}

/// It is valid as a name, a code and a part of an address.
fn marker_text(kind: Kind, customer: Option<&str>) -> String {
    format!("mk7{}{}7", kind.name.replace('_', "").to_lowercase(), customer.unwrap_or_default())
}

impl Scene {
    /// Returns a new marker, which `path` must give from now on.
    fn mark(&mut self, kind: Kind, customer: Option<&'static str>, path: &str) -> String {
        let text = marker_text(kind, customer);
        self.markers.push(Marker { text: text.clone(), kind, customer, path: path.to_owned(), is_gone: false });
        text
    }

    #[track_caller]
    fn write(&self, method: &str, path: &str, body: Value) -> Value {
        ok(self.node(), ADMIN, method, path, body)
    }

    /// It is empty once the tenant is deleted.
    pub(super) fn agent_token(&self, seat: u64) -> String {
        let made = ask(self.node(), ADMIN, "POST", &format!("~/seats/{seat}/token"), json!({})).json();
        made["token"].as_str().unwrap_or_default().to_owned()
    }

    pub(super) fn plant_settings(&mut self) {
        let name = self.mark(kinds::TENANT_NAME, None, "tenants/1");
        self.write("PUT", "tenants/1", json!({ "name": name }));
        let reply = self.mark(kinds::CANNED_REPLY, None, "~/replies");
        self.write("PUT", "~/replies/hello", json!({ "title": "Hello", "text": reply }));
        let answer = self.mark(kinds::FAQ_ENTRY, None, "~/faq");
        self.write("PUT", "~/faq/vat", json!({ "questions": ["Is VAT included?"], "answer": answer }));
        let team = self.mark(kinds::AGENT_ATTRIBUTES, None, "~/agents/3");
        self.write("PUT", "~/agents/3", json!({ "name": "Ann", "attributes": { "team": team } }));
        let hook = self.mark(WEBHOOK, None, "~/webhooks");
        let url = format!("{}/{hook}", self.node().base());
        self.write("POST", "~/webhooks", json!({ "url": url, "paused": true }));
        let id = self.mark(AUDIT_RECORD, None, "audit?limit=1000");
        ask(self.node(), ADMIN, "DELETE", &format!("~/replies/{id}"), Value::Null).problem(404, "unknown-item");

        let earlier = POLICY.replace("plain", &self.mark(kinds::POLICY_VERSIONS, None, "~/policy/versions"));
        for policy in [earlier.as_str(), POLICY] {
            let activated = self.node().admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", policy);
            assert_eq!(activated.status, 200, "{}", activated.text);
        }

        let first = self.mark(kinds::USER, None, "users");
        // With several shards, only a user of all tenants is stored as this kind.
        self.write("PUT", "users/sue", json!({ "role": "viewer", "email": format!("{first}@shop.example") }));
        self.write("PUT", "users/sam", json!({ "role": "viewer", "tenant": 2 }));
        self.stand.until("the other shard's user", || get(self.node(), ADMIN, "users").to_string().contains(r#""sam""#));
        let further = self.mark(kinds::MEMBERSHIP, None, "users");
        self.write("PUT", "~/users/sam", json!({ "role": "viewer", "email": format!("{further}@shop.example") }));

        self.write("PUT", "~/resources/retention/default", json!({ "settings": { "messages_days": 1 } }));
        self.plant_ai_agent();
        self.plant_agents_records();
    }

    fn plant_ai_agent(&mut self) {
        let name = self.mark(kinds::RESOURCE, None, "~/resources/ai/bot");
        let mut faq = format!("# {}\n", self.mark(kinds::RESOURCE_PIECE, None, "~/configuration"));
        for (customer, question, _) in CUSTOMERS {
            // With the escape, only a draft has the marker, and the file does not.
            let answer = marker_text(DRAFT, Some(customer)).replace('7', "\\u0037");
            faq += &format!("[[entry]]\nid = '{customer}'\nquestions = ['{question}']\nanswer = \"{answer}\"\n");
        }
        let file = format!("{name}.toml");
        let settings = json!({ "faq": [file], "people": "people", "mode": "assisted" });
        self.write("PUT", "~/resources/ai/bot", json!({ "settings": settings, "files": { file: { "text": faq } } }));
    }

    fn plant_agents_records(&mut self) {
        let lin = self.agent_token(1);
        let reason = self.mark(kinds::WORKFORCE, None, "~/workforce/requests");
        let day = (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(30 * 24)).strftime("%F").to_string();
        ok(self.node(), &lin, "POST", "~/workforce/me/leave", json!({ "first": day, "zone": "UTC", "note": reason }));

        let brief = self.mark(kinds::EXERCISE, None, "~/exercises");
        let exercise = json!({
            "title": "Invoice", "brief": brief, "customer": "Ann Lee", "opening": "I have no invoice.", "fallback": "And now?",
            "solved_by": ["resend"], "solution": "I will resend it.", "closing": "Thanks.",
        });
        self.write("PUT", "~/exercises/invoice", exercise);
        let turns = json!([{ "at_ms": 1_000, "text": marker_text(kinds::PRACTICE_RESULT, None) }]);
        let attempt = json!({ "id": "a", "turns": turns, "now_ms": 2_000, "finished": true });
        ok(self.node(), &lin, "POST", "desk/exercises/late-parcel-en/attempt", attempt);
        let result = text(&get(self.node(), ADMIN, "~/practice-results")["results"][0]["id"]);
        self.mark(kinds::PRACTICE_RESULT, None, &format!("~/practice-results/{result}"));
    }

    /// A saved and blocked customer, with an ended chat and a row in a stopped campaign.
    pub(super) async fn plant_customer(&mut self, customer: &'static str) {
        let (_, question, number) = CUSTOMERS.into_iter().find(|(name, ..)| *name == customer).expect("a customer");
        let own = Some(customer);
        let name = self.mark(kinds::CUSTOMER, own, "~/customers");
        let handle = self.mark(pointing(kinds::CUSTOMER_HANDLE, kinds::CUSTOMER), own, "~/customers");
        let email = format!("{handle}@customer.example");
        self.write("POST", "~/customers", json!({ "name": name, "emails": [email], "external_ids": [customer] }));
        self.plant_chat(customer, question).await;
        self.write("PUT", &format!("~/customers/{customer}/block"), Value::Null);

        let settings = json!({ "name": customer, "account": "hotline", "queue": "people", "retention_days": 1 });
        let campaign = format!("~/campaigns/{}", self.write("POST", "~/campaigns", settings)["id"]);
        let rows = format!("{campaign}/rows");
        let order = self.mark(kinds::CAMPAIGNS, own, &rows);
        let row = json!({ "addresses": [number], "customer": customer, "attributes": { "order": order } });
        self.write("POST", &rows, json!({ "rows": [row] }));
        self.write("POST", "~/do-not-call", json!({ "addresses": [number] }));
        self.write("POST", &format!("{campaign}/stop"), Value::Null);
        self.stand.until("the row's result", || get(self.node(), ADMIN, &campaign)["counts"]["pending"] == 0);
    }

    async fn plant_chat(&mut self, customer: &'static str, question: &str) {
        let own = Some(customer);
        self.stand.until("the AI agent", || {
            ask(self.node(), ADMIN, "POST", "~/knowledge/ask", json!({ "question": question })).text.contains("mk7draft")
        });
        let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
        let identity = sign_identity(&keys, "members", customer, self.now_s().cast_unsigned() + 600).expect("signed");
        let visitor = NewVisitor { inbox: "members".into(), identity: Some(identity), ..NewVisitor::default() };
        let base = self.node().base();
        let session = soon("a session", open_session(&base, &visitor)).await;
        let mut page = soon("a page", WebClient::connect(&base, &session.token, 0)).await;
        let mut desk = self.stand.desk(self.home, 1, 1).await;
        let claim = meet(&mut page, &mut desk).await;
        let conversation = format!("conversations/{}", claim.conversation);
        let messages = format!("~/{conversation}/messages");

        soon("a question", page.send_text(question)).await;
        let hint = loop {
            if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
                break hint;
            }
        };
        assert_eq!(hint.text, self.mark(DRAFT, own, DRAFT.name));
        soon("a reply", desk.send_drafted(&claim.claim, hint.n, "Let me see.")).await;

        soon("a message", page.send_text(&self.mark(MESSAGE, own, &messages))).await;
        let file = soon("an upload", page.upload("receipt.txt", "text/plain", marker_text(ATTACHMENT, own).into_bytes())).await;
        soon("the file", page.send_file(&file)).await;
        self.mark(ATTACHMENT, own, &format!("~/{conversation}/files/{}", file.file));

        let lin = self.agent_token(1);
        let mention = self.mark(pointing(kinds::MENTIONS, MESSAGE), own, "desk/mentions");
        let n = note(&mut desk, &claim, &format!("@Chen {mention}")).await;
        ok(self.node(), &lin, "PUT", &format!("desk/{conversation}/mentions"), json!({ "n": n }));

        let order = self.mark(pointing(kinds::TOOL_CALL, MESSAGE), own, &messages);
        let call = json!({ "arguments": { "order": order } });
        let proposed = post(self.node(), &lin, &format!("~/{conversation}/tools/cancel"), call);
        assert_eq!(proposed.status, 200, "{}", proposed.text);
        soon("the question", page.wait_for("ai")).await;
        soon("a refusal", page.send_text("no")).await;
        soon("the last word", page.wait_for("ai")).await;
        soon("the end", desk.end(&claim.claim)).await;
    }
}
