//! Customers who reach the node through somebody else: the WeChat platform, a mail server or a telephone carrier.
//!
//! These protocols show a customer no assignment and no exit, so the drill's desks witness them. A refusal may hide a contact that
//! began, so a visit without an acknowledgement is marked as in doubt.

use crate::api::{Attempt, BACK_OFF, RETRY_MAX, Setback};
use crate::customer::{Customer, FOLLOW_UPS, Retries};
use crate::outages::Outages;
use crate::run::Stage;
use crate::site::{APP_ID, DOMAIN};
use crate::{Channel, Error, Script, Site};
use lettre::address::Envelope;
use lettre::transport::smtp::client::AsyncSmtpConnection;
use lettre::transport::smtp::extension::ClientId;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::auth::system_clock;
use tidegate_channels::channel::Host;
use tidegate_channels::provider::event;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::pusher::Record;
use tidegate_channels::wechat::standin::{self, Standin};
use tidegate_model::ConversationId;
use tidegate_voice::phone::{Call, Phone};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// SIP repeats an INVITE after T1, and gives up after 64 times that.
const T1: Duration = Duration::from_millis(500);

/// The WeChat mock, and the phone that makes the customers' calls and answers the agents'.
pub struct Carriers {
    wechat: Arc<Standin>,
    phone: Option<Arc<Phone>>,
    outages: Outages,
    _server: JoinSet<std::io::Result<()>>,
}

impl Carriers {
    pub async fn start(script: &Script, site: &Site) -> Result<Self, Error> {
        let taken = |address, error| Error::Input(format!("cannot listen on {address}; is it in use?: {error}"));
        let [secret, token, key] = &site.secrets;
        let config = standin::Config {
            kind: standin::Kind::Official,
            mode: standin::Mode::Safe,
            json: false,
            callback: String::new(),
            key: Key::new(token, key, APP_ID).map_err(|error| Error::Input(error.to_string()))?,
            secret: secret.clone(),
            open_kfid: String::new(),
            duplicates: 0,
            reorder: 0,
            tries_apart: BACK_OFF,
            seed: script.scenario().seed,
        };
        let (wechat, mut server, mut phone) = (Standin::new(config, system_clock()), JoinSet::new(), None);
        if script.plays(Channel::Wechat) {
            let listener = TcpListener::bind(site.wechat).await.map_err(|error| taken(site.wechat, error))?;
            server.spawn(axum::serve(listener, standin::http::routes(Arc::clone(&wechat))).into_future());
        }
        if script.plays(Channel::Voice) {
            phone = Some(Phone::start_at(site.phones).await.map_err(|error| taken(site.phones, error))?);
        }
        Ok(Self { wechat, phone, outages: Outages::default(), _server: server })
    }
}

/// A conversation whose progress the desks report.
struct Watched<'a> {
    customer: &'a Customer,
    id: String,
    stage: watch::Receiver<Stage>,
}

impl Watched<'_> {
    /// Notes whether the first contact was acknowledged, with so many messages.
    fn begins(&self, is_taken: bool, messages: u64) -> bool {
        self.customer.run.note(&self.id, |entry| match is_taken {
            true => (entry.contacts, entry.messages) = (1, messages),
            false => entry.is_in_doubt = true,
        });
        is_taken
    }

    /// Whether an agent takes the contact before the customer gives up.
    async fn is_answered(&mut self) -> bool {
        let until = self.customer.gives_up(Instant::now());
        timeout_at(until, self.stage.wait_for(|stage| *stage >= Stage::Assigned)).await.is_ok()
    }

    /// Notes whether the node of a call that reached no agent has died since it was dialled.
    async fn note_outage(&self, server: Option<SocketAddr>, dialled: Instant) {
        let run = &self.customer.run;
        if let Some(server) = server
            && run.carriers.outages.was_down_since(server, dialled).await
        {
            run.note(&self.id, |entry| entry.is_cut = true);
        }
    }

    async fn ended(&mut self) {
        let longest = 10 * self.customer.visit.brief.work + 2 * RETRY_MAX;
        let _the_ledgers_will_differ = timeout(longest, self.stage.wait_for(|stage| *stage == Stage::Ended)).await.is_err();
    }
}

impl Drop for Watched<'_> {
    fn drop(&mut self) {
        self.customer.run.stages.lock().remove(&self.id);
    }
}

impl Customer {
    fn watch(&self, conversation: ConversationId) -> Watched<'_> {
        let (id, (sender, stage)) = (format!("{:032x}", conversation.0), watch::channel(Stage::Waiting));
        self.run.register(&id, self.channel);
        self.run.stages.lock().insert(id.clone(), sender);
        Watched { customer: self, id, stage }
    }

    /// Whether an agent took the contact. A customer gives up by unfollowing the account.
    pub async fn write_on_wechat(&self) -> bool {
        let (name, account) = (self.name(), self.run.target.site.account(Channel::Wechat, self.demand));
        let mut watched = self.watch(event::conversation(account.account, &name));
        let text = |number: usize, text: &str| {
            self.run.carriers.wechat.world().says(&name, text, system_clock()());
            vec![("MsgType", json!("text")), ("Content", json!(text)), ("MsgId", json!(format!("{name}m{number}")))]
        };
        let is_taken = self.push(true, text(0, &self.visit.brief.word())).await;
        self.count(is_taken);
        if !watched.begins(is_taken, 1) {
            return false;
        }
        if !watched.is_answered().await {
            self.push(false, vec![("MsgType", json!("event")), ("Event", json!("unsubscribe"))]).await;
            return false;
        }
        for (at, follow_up) in FOLLOW_UPS.into_iter().enumerate() {
            sleep(self.visit.brief.work / 4).await;
            let is_taken = self.push(false, text(at + 1, follow_up)).await;
            self.run.note(&watched.id, |entry| {
                entry.messages += u64::from(is_taken);
                entry.is_in_doubt |= !is_taken;
            });
        }
        watched.ended().await;
        true
    }

    async fn push(&self, is_newcomer: bool, mut fields: Vec<(&'static str, Value)>) -> bool {
        let (name, account) = (&self.name(), &self.run.target.site.account(Channel::Wechat, self.demand).name);
        fields.extend([("ToUserName", json!(APP_ID)), ("FromUserName", json!(name)), ("CreateTime", json!(system_clock()()))]);
        let record = &Record(fields);
        let attempt = |turn| async move {
            let url = format!("{}/v1/callbacks/{account}", self.run.target.node(turn).base);
            match self.run.carriers.wechat.push_once(&url, name, record).await {
                Some(answer) if answer.status.is_success() => Ok(()),
                Some(answer) => Err(Setback::of_response(&answer)),
                None => Err(Setback::Lost),
            }
        };
        self.deliver(is_newcomer, attempt).await
    }

    /// Whether an agent took the contact. Mail cannot be withdrawn, so a customer gives up over the API.
    pub async fn mail(&self) -> bool {
        let account = self.run.target.site.account(Channel::Email, self.demand);
        let (from, to) = (format!("{}@customers.{DOMAIN}", self.name()), format!("{}@{DOMAIN}", account.name));
        let mut watched = self.watch(Host::conversation(&account, &format!("{from}\n{from}")));
        let (brief, question) = (self.visit.brief.word(), FOLLOW_UPS[0]);
        let head = format!("From: <{from}>\r\nTo: <{to}>\r\nMessage-ID: <{from}>\r\nSubject: {brief}\r\n");
        let message = &format!("{head}Content-Type: text/plain; charset=utf-8\r\n\r\n{question}\r\n");
        let envelope = &Envelope::new(from.parse().ok(), to.parse().into_iter().collect());
        let attempt = |turn| async move {
            let Ok(envelope) = envelope else { return Err(Setback::Failed("invalid address".into())) };
            let sent = async {
                let (server, hello) = (self.run.target.node(turn).smtp, ClientId::Domain(DOMAIN.into()));
                let mut connection = AsyncSmtpConnection::connect_tokio1(server, None, &hello, None, None).await?;
                connection.send(envelope, message.as_bytes()).await?;
                tokio::spawn(timeout(BACK_OFF, async move { connection.quit().await }));
                Ok::<_, lettre::transport::smtp::Error>(())
            };
            sent.await.map_err(|error| match error {
                error if error.is_transient() => Setback::Refused(BACK_OFF),
                error if error.is_permanent() || error.is_client() => Setback::Failed(error.to_string()),
                _ => Setback::Lost,
            })
        };
        let is_taken = self.deliver(true, attempt).await;
        self.count(is_taken);
        if !watched.begins(is_taken, 1) {
            return false;
        }
        let is_answered = watched.is_answered().await;
        if is_answered {
            watched.ended().await;
        } else if let Err(error) = self.run.target.leave(&watched.id).await {
            self.run.error("email", error);
        }
        is_answered
    }

    /// Whether an agent took the call. SIP has no id that makes a second call harmless, so each try is a conversation of its own.
    pub async fn call(&self) -> bool {
        let account = self.run.target.site.account(Channel::Voice, self.demand);
        let (mut retries, mut redirects) = (Retries::new(self, true), 0);
        loop {
            let turn = retries.turn;
            let (call_id, dialled) = (format!("{}t{turn}", self.name()), Instant::now());
            let mut watched = self.watch(Host::conversation(&account, &call_id));
            let server = self.sip_server(turn).await;
            let call = self.dial(server, call_id).await;
            // A node that died and restarted may have taken both the INVITE and its repetition.
            self.run.note(&watched.id, |entry| entry.is_in_doubt = dialled.elapsed() >= T1);
            watched.begins(matches!(call, Ok(Some(_))), 0);
            let setback = match call {
                Ok(None) if redirects < self.run.target.nodes.len() => {
                    (retries.turn, redirects) = (turn + 1, redirects + 1);
                    continue;
                }
                Ok(None) => Setback::Failed("SIP 302: name the nodes of the tenant's shard".to_owned()),
                Ok(Some(mut call)) => {
                    self.count(true);
                    if !watched.is_answered().await {
                        drop(call);
                        watched.note_outage(server, dialled).await;
                        return false;
                    }
                    watched.ended().await;
                    // The node hangs up first, unless it has died.
                    let _hung_up = timeout(T1, call.ended()).await;
                    return true;
                }
                // The next try is another conversation, so the caller may give up even if this one began.
                Err(setback) => setback.before_contact(),
            };
            watched.note_outage(server, dialled).await;
            if !retries.wait(setback).await {
                break;
            }
        }
        self.count(false);
        false
    }

    /// As a carrier does, it passes over nodes that are down: UDP would not say so for half a minute.
    async fn sip_server(&self, turn: usize) -> Option<SocketAddr> {
        let target = &self.run.target;
        for server in (turn..turn + target.nodes.len()).map(|turn| target.node(turn).sip) {
            if matches!(timeout(4 * T1, TcpStream::connect(server)).await, Ok(Ok(_))) {
                self.run.carriers.outages.watch(server);
                return Some(server);
            }
        }
        None
    }

    /// No call if the node redirects it to the tenant's shard.
    async fn dial(&self, server: Option<SocketAddr>, call_id: String) -> Attempt<Option<Call>> {
        let (Some(server), Some(phone)) = (server, &self.run.carriers.phone) else { return Err(Setback::Lost) };
        let dialled = phone.dial(&self.visit.brief.word(), &self.run.target.site.number(self.demand), server, call_id).await;
        let mut call = dialled.map_err(|error| Setback::Failed(error.to_string()))?;
        match (timeout(66 * T1, call.answered()).await, call.refusal()) {
            (Ok(true), _) => Ok(Some(call)),
            (_, Some(302)) => Ok(None),
            (_, Some(503)) => Err(Setback::Refused(BACK_OFF)),
            (_, None | Some(408)) => Err(Setback::Lost),
            (_, Some(status)) => Err(Setback::Failed(format!("SIP {status}"))),
        }
    }
}
