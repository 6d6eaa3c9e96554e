//! The shop's [`BackEnd`], which keeps every [`Call`] of a tool, and the files that connect a node to it.

use crate::product::peers::Peers;
use crate::product::secrets::secret;
use crate::product::site::{ADMIN, Files, text};
use axum::Json;
use axum::http::StatusCode;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use tokio::net::TcpListener;

/// The AI agent's own timer follows the system's clock, so it and `idle_close_after` outlast a run.
const CONFIG: &str = "listen = '127.0.0.1:0'
    data_dir = 'data'
    segment_mib = 1
    admission.min_per_second = 1000000
    web = { session_life_s = 604800, frames_per_second = 100000, frames_burst = 100000 }
    admin = [{ name = 'ops', scope = 'admin', token_file = 'admin.token' }]
    [[tenant]]
    id = 1
    policy = 'policy.toml'
    inbox = [{ name = 'shop', account = 1, identity_key_files = { k1 = 'key' } }]
    ai = [{ seat = 9, name = 'Assistant', faq = ['faq.toml'], people = 'people', slots = 64, silence_minutes = 1440 }]
    form = [{ name = 'repair', file = 'repair.toml' }]\n";
const POLICY: &str = "name = 'shop'
    default_queue = 'assistant'
    default_class = 'all'
    class = [{ name = 'all' }]
    skills = ['ai']
    idle_close_after = '1h'
    queue = [
      { name = 'assistant', step = [{ name = 'ai', who = 'ai' }] },
      { name = 'people', step = [{ name = 'people', who = 'not ai' }] },
    ]";
const FAQ: &str = "entry = [
    { id = 'hours', questions = ['When do you open?'], answer = 'We open at nine.' },
    { id = 'postage', questions = ['How much is postage?'], answer = 'Postage is free.' },
    { id = 'status', questions = ['Where is my parcel?'], tool = 'status' },
    { id = 'refund', questions = ['I want a refund'], tool = 'refund' }]";
const FORM: &str = "title = 'Repair'
    triggers = ['book a repair']
    question = [
      { id = 'model', ask = 'Which model?' },
      { id = 'pieces', type = 'number', ask = 'How many pieces?' },
      { id = 'way', type = 'choice', ask = 'How?', choices = [{ id = 'post', label = 'Post' }, { id = 'van', label = 'Van' }] },
    ]
    rule = [{ when = [{ field = 'way', is = 'post' }], self_service = true, say = 'Your repair is booked.' }, {}]";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Response {
    Done,
    Refused,
    /// The status is 200, and the body reports a failure.
    Failed,
    ServerError,
}

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub customer: String,
    /// `read`, `quote` or `write`.
    pub purpose: String,
    pub order: String,
    pub response: Response,
}

#[derive(Clone, Default)]
pub(super) struct BackEnd(Arc<Mutex<Vec<Call>>>);

impl BackEnd {
    pub(super) fn calls(&self) -> Vec<Call> {
        self.0.lock().expect("no panic").clone()
    }

    /// An order's last digit decides.
    fn respond(&self, request: &Value) -> (StatusCode, Json<Value>) {
        let order = text(&request["arguments"]["order"]);
        let purpose = text(&request["purpose"]);
        let response = match (order.chars().last(), &*purpose) {
            (Some('0'), _) | (Some('1'), "write") => Response::Refused,
            (Some('2'), "write") => Response::Failed,
            (Some('3'), "write") => Response::ServerError,
            _ => Response::Done,
        };
        self.0.lock().expect("no panic").push(Call { customer: text(&request["customer"]["id"]), purpose, order, response });
        let body = match response {
            Response::Refused => json!({ "refused": "The shop says no." }),
            _ => json!({ "success": response != Response::Failed, "cents": 2_500, "place": "the depot" }),
        };
        (if response == Response::ServerError { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::OK }, Json(body))
    }

    /// Starts to listen, and returns the node's files.
    pub(super) fn serve(&self, peers: &Peers) -> Files {
        let listener = peers.runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let back_end = self.clone();
        let routes = axum::Router::new().fallback(move |Json(request): Json<Value>| std::future::ready(back_end.respond(&request)));
        peers.runtime.spawn(async move { axum::serve(listener, routes).await });
        let tool = |name: &str, reply: &str| {
            format!(
                "[[tenant.tool]]\nname = '{name}'\ntitle = {}\nurl = '{url}/{name}'\nsigning_key_file = 'key'\ntimeout_s = 15\n\
                 argument = [{{ name = 'order', type = 'code', question = {} }}]\nfields = ['place']\nreply = {}\n",
                in_both_languages(name),
                in_both_languages("Which order?"),
                in_both_languages(reply)
            )
        };
        let write = format!(
            "[tenant.tool.write]\nquote = '{url}/quote'\nconfirm = {}\nonce_per = 'order'\n\
             amount = {{ field = 'cents', currency = 'USD', call_limit = 10000 }}\n",
            in_both_languages("Shall we pay {amount} for {order}?")
        );
        let config = [CONFIG, &tool("status", "{order} is in {place}."), &tool("refund", "{order} is refunded."), &write].concat();
        vec![
            ("tidegate.toml", config.into()),
            ("policy.toml", POLICY.into()),
            ("faq.toml", FAQ.into()),
            ("repair.toml", FORM.into()),
            ("admin.token", ADMIN.into()),
            ("key", secret(0).into()),
        ]
    }
}

/// Customers go by the shop's own texts, whichever language the AI agent chooses.
fn in_both_languages(text: &str) -> String {
    format!("{{ en = '{text}', zh = '{text}' }}")
}
