//! Transactions (RFC 3261, section 17): matches responses to requests, and answers a repeated message as before.

use super::Stack;
use super::flow::{Flow, Transport};
use super::message::{self, Message};
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

/// The first and the longest pause between repeats, and when they end.
pub(super) const T1: Duration = Duration::from_millis(500);
pub(super) const T2: Duration = Duration::from_secs(4);
pub(super) const TIMEOUT: Duration = Duration::from_secs(32);
/// What finished transactions may hold. Past it, the oldest are forgotten early.
const FINISHED_BYTES_MAX: usize = 64 << 20;
const RESPONSES_MAX: usize = 32;

pub(super) type Key = blake3::Hash;

/// What is kept of a transaction.
#[derive(Clone, Default)]
pub(super) struct Record {
    /// What a repeated message gets: our last response, or our ACK.
    pub reply: Option<Arc<[u8]>>,
    /// Our tag in the responses.
    pub tag: String,
    pub is_cancelled: bool,
    pub is_acknowledged: bool,
}

#[derive(Default)]
struct Tables {
    clients: HashMap<Key, mpsc::Sender<Message>>,
    records: HashMap<Key, Record>,
    /// When to forget which record, and its size.
    finished: VecDeque<(Instant, Key, usize)>,
    finished_bytes: usize,
}

#[derive(Default)]
pub(super) struct Transactions(Mutex<Tables>);

/// A request that we answer. Nothing is kept of one that is dropped without a response.
pub(super) struct Server {
    stack: Arc<Stack>,
    key: Key,
    copied_lines: String,
    pub tag: String,
    pub flow: Flow,
}

/// A request whose responses we wait for.
pub(super) struct Client<'a> {
    transactions: &'a Transactions,
    key: Key,
    pub responses: mpsc::Receiver<Message>,
}

/// ACK and CANCEL have the key of their INVITE.
pub(super) fn server_key(request: &Message) -> Key {
    let (number, method) = request.sequence().unwrap_or_default();
    let (method, tag) =
        (if matches!(method, "ACK" | "CANCEL") { "INVITE" } else { method }, request.tag("From").unwrap_or_default());
    blake3::hash(format!("{method}\n{}\n{number}\n{}\n{tag}", request.branch(), request.header("Call-ID")).as_bytes())
}

fn client_key(method: &str, branch: &str) -> Key {
    blake3::hash(format!("{method}\n{branch}").as_bytes())
}

impl Tables {
    fn finish(&mut self, key: Key) {
        let Some(reply) = self.records.get(&key).and_then(|record| record.reply.as_ref()) else {
            return drop(self.records.remove(&key));
        };
        self.finished.push_back((Instant::now() + TIMEOUT, key, reply.len()));
        self.finished_bytes += reply.len();
        self.expire();
    }

    fn expire(&mut self) {
        let now = Instant::now();
        while let Some((_, key, bytes)) =
            self.finished.pop_front_if(|(until, ..)| *until <= now || self.finished_bytes > FINISHED_BYTES_MAX)
        {
            self.records.remove(&key);
            self.finished_bytes -= bytes;
        }
    }
}

impl Transactions {
    pub(super) fn running(&self) -> usize {
        let tables = self.0.lock();
        (tables.clients.len() + tables.records.len()).saturating_sub(tables.finished.len())
    }

    pub(super) async fn keep_expiring(&self) {
        loop {
            sleep(T2).await;
            self.0.lock().expire();
        }
    }

    pub(super) fn with<T>(&self, key: &Key, act: impl FnOnce(&mut Record) -> T) -> Option<T> {
        self.0.lock().records.get_mut(key).map(act)
    }

    pub(super) fn client(&self, method: &str, branch: &str) -> Client<'_> {
        let (key, (sender, responses)) = (client_key(method, branch), mpsc::channel(RESPONSES_MAX));
        self.0.lock().clients.insert(key, sender);
        Client { transactions: self, key, responses }
    }

    /// Hands a response to its transaction. It is given back if there is none.
    pub(super) fn deliver(&self, response: Message, flow: &Flow) -> Option<Message> {
        let key = client_key(response.sequence()?.1, response.branch());
        if let Some(client) = self.0.lock().clients.get(&key) {
            let _lost_like_a_packet = client.try_send(response);
            return None;
        }
        match self.with(&key, |record| record.reply.clone()).flatten() {
            Some(ack) if response.status() >= Some(300) => flow.write(&ack),
            _ => return Some(response),
        }
        None
    }
}

impl Client<'_> {
    /// Sends the ACK of a refusal, now and whenever the refusal is repeated.
    pub(super) fn acknowledge(&self, ack: &[u8], flow: &Flow) {
        flow.write(ack);
        let mut tables = self.transactions.0.lock();
        tables.records.insert(self.key, Record { reply: Some(ack.into()), ..Record::default() });
        tables.finish(self.key);
    }
}

impl Drop for Client<'_> {
    fn drop(&mut self) {
        self.transactions.0.lock().clients.remove(&self.key);
    }
}

impl Server {
    pub(super) fn new(stack: &Arc<Stack>, key: Key, request: &Message, flow: &Flow, tag: String) -> Self {
        stack.transactions.0.lock().records.insert(key, Record { tag: tag.clone(), ..Record::default() });
        Self {
            stack: Arc::clone(stack),
            key,
            copied_lines: request.copied_lines(&tag, flow.peer),
            tag,
            flow: flow.for_responses(request),
        }
    }

    fn record(&self) -> Record {
        self.stack.transactions.with(&self.key, |record| record.clone()).unwrap_or_default()
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.record().is_cancelled
    }

    pub(super) fn respond(&self, status: u16, extra: &str, body: &str) {
        let text =
            [&message::status_line(status), &self.copied_lines, "Server: Tidegate\r\n", &message::ending(extra, body)].concat();
        self.stack.transactions.with(&self.key, |record| record.reply = Some(text.as_bytes().into()));
        self.flow.write(text.as_bytes());
    }

    pub(super) fn repeat(&self) {
        self.record().reply.into_iter().for_each(|reply| self.flow.write(&reply));
    }

    /// Refuses an INVITE, again and again until its ACK comes.
    pub(super) fn refuse_invite(self, status: u16, extra: &str) {
        self.respond(status, extra, "");
        if self.flow.transport == Transport::Udp {
            Arc::clone(&self.stack).spawn(tokio::time::timeout(TIMEOUT, async move {
                let mut pause = T1;
                sleep(pause).await;
                while !self.record().is_acknowledged {
                    self.repeat();
                    pause = (pause * 2).min(T2);
                    sleep(pause).await;
                }
            }));
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stack.transactions.0.lock().finish(self.key);
    }
}
