//! [`Listening`]: the part of the channel that every node runs, with the HTTP routes and the SMTP listeners.
//!
//! A listener opens with its first mailbox and closes with its last. In between, mailboxes change without ending a connection.

use crate::mailbox::{Mailbox, Mailboxes, replace};
use crate::settings::{Listener, Settings};
use crate::smtp::{self, Endpoint};
use crate::{desk, post, relay};
use parking_lot::{Mutex, RwLock};
use std::any::Any;
use std::net::SocketAddr;
use std::sync::Arc;
use tidegate_channels::channel::{Host, LiveAccounts, Running, Status};
use tidegate_channels::provider::Account;
use tidegate_model::port::BoxFuture;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

#[derive(Clone)]
pub(crate) struct Listening {
    host: Host,
    mailboxes: Arc<Mailboxes>,
    sockets: Arc<Mutex<Vec<Socket>>>,
}

struct Socket {
    bound: SocketAddr,
    endpoint: Arc<Endpoint>,
    task: JoinHandle<()>,
}

impl Listening {
    pub(crate) async fn start(mailboxes: Arc<Mailboxes>, all: Vec<(Account, Settings)>, host: Host) -> Result<Self, String> {
        let listening = Self { host, mailboxes, sockets: Arc::default() };
        let all: Vec<_> = all.into_iter().map(|(account, own)| listening.mailboxes.open(account, own, &listening.host)).collect();
        all.iter().for_each(|mailbox| listening.mailboxes.insert(mailbox));
        // Each listener must know all its mailboxes before it refuses a recipient.
        let mut bound = Vec::<(TcpListener, Endpoint)>::new();
        for (mailbox, wanted) in all.iter().filter_map(|mailbox| Some((mailbox, mailbox.settings.smtp.as_ref()?))) {
            match bound.iter().find(|(_, endpoint)| endpoint.is_at(wanted)) {
                Some((_, endpoint)) => endpoint.mailboxes.write().push(Arc::clone(mailbox)),
                None => bound.push(bind(wanted, mailbox).await?),
            }
        }
        bound.into_iter().for_each(|(socket, endpoint)| listening.serve(socket, endpoint));
        let sockets = Arc::downgrade(&listening.sockets);
        relay::answer_with(&listening.host, Arc::downgrade(&listening.mailboxes), move || {
            let sockets = sockets.upgrade()?;
            let endpoints = sockets.lock().iter().map(|socket| Arc::clone(&socket.endpoint)).collect();
            Some(endpoints)
        });
        Ok(listening)
    }

    fn serve(&self, socket: TcpListener, endpoint: Endpoint) {
        let (bound, endpoint) = (socket.local_addr().unwrap_or_else(|_| endpoint.settings.read().listen), Arc::new(endpoint));
        self.sockets.lock().push(Socket { bound, task: tokio::spawn(smtp::serve(socket, Arc::clone(&endpoint))), endpoint });
    }

    /// If its new listener cannot be opened, the mailbox keeps its old settings.
    async fn put_mailbox(&self, mailbox: Arc<Mailbox>) -> Result<(), String> {
        let wanted = mailbox.settings.smtp.as_ref();
        if let Some(wanted) = wanted.filter(|wanted| !self.join(wanted, &mailbox)) {
            let mut opened = bind(wanted, &mailbox).await;
            if opened.is_err() {
                // Its own listener may hold the port, on another interface.
                self.leave(&mailbox.account, |socket| socket.bound.port() == wanted.listen.port()).await;
                opened = bind(wanted, &mailbox).await;
            }
            opened.map(|(socket, endpoint)| self.serve(socket, endpoint))?;
        }
        self.mailboxes.insert(&mailbox);
        self.leave(&mailbox.account, |socket| wanted.is_none_or(|wanted| !socket.endpoint.is_at(wanted))).await;
        Ok(())
    }

    /// Whether such a listener is open.
    fn join(&self, wanted: &Listener, mailbox: &Arc<Mailbox>) -> bool {
        let sockets = self.sockets.lock();
        let Some(Socket { endpoint, .. }) = sockets.iter().find(|socket| socket.endpoint.is_at(wanted)) else { return false };
        endpoint.settings.write().clone_from(wanted);
        replace(&mut endpoint.mailboxes.write(), mailbox);
        true
    }

    /// Takes a mailbox from the chosen listeners, and returns when those that have no other are closed.
    async fn leave(&self, account: &Account, is_chosen: impl Fn(&Socket) -> bool) {
        let is_unused = |socket: &mut Socket| {
            let is_chosen = is_chosen(socket);
            let mut mailboxes = socket.endpoint.mailboxes.write();
            mailboxes.retain(|mailbox| !(is_chosen && mailbox.has_number_of(account)));
            mailboxes.is_empty()
        };
        let unused: Vec<_> = self.sockets.lock().extract_if(.., is_unused).collect();
        for Socket { task, .. } in unused {
            task.abort();
            drop(task.await);
        }
    }
}

async fn bind(settings: &Listener, first: &Arc<Mailbox>) -> Result<(TcpListener, Endpoint), String> {
    let socket =
        TcpListener::bind(settings.listen).await.map_err(|error| format!("cannot listen on {}: {error}", settings.listen))?;
    Ok((socket, Endpoint { settings: RwLock::new(settings.clone()), mailboxes: RwLock::new(vec![Arc::clone(first)]) }))
}

impl LiveAccounts for Listening {
    fn put(&self, account: Account, config: &(dyn Any + Send + Sync), host: &Host) -> BoxFuture<Result<(), String>> {
        let mailbox = config.downcast_ref::<Settings>().map(|settings| self.mailboxes.open(account, settings.clone(), host));
        let this = self.clone();
        Box::pin(async move { this.put_mailbox(mailbox.ok_or("not a mailbox")?).await })
    }

    fn remove(&self, account: &Account) -> BoxFuture<()> {
        self.mailboxes.remove(account);
        let (this, account) = (self.clone(), account.clone());
        Box::pin(async move { this.leave(&account, |_| true).await })
    }
}

impl Running for Listening {
    fn routes(&self) -> axum::Router {
        let post = axum::Router::new().route("/v1/mail/{mailbox}", axum::routing::post(post::receive));
        let post = post.route("/v1/mail/{mailbox}/mime", axum::routing::post(post::receive_mime));
        post.with_state(Arc::clone(&self.mailboxes)).merge(desk::routes(self.host.clone(), Arc::clone(&self.mailboxes)))
    }

    fn live(&self) -> Option<&dyn LiveAccounts> {
        Some(self)
    }

    fn listeners(&self) -> Vec<(&'static str, SocketAddr)> {
        self.sockets.lock().iter().map(|socket| ("smtp", socket.bound)).collect()
    }

    fn health(&self, account: &Account) -> Option<Status> {
        let mailbox = self.mailboxes.get(account.tenant, &account.name)?;
        let mut status = mailbox.status();
        // Fetching and sending are another node's now.
        status.health.is_failing = mailbox.settings.awaits_sign_in();
        Some(status)
    }

    fn stop(&self) {
        self.sockets.lock().iter().for_each(|socket| socket.task.abort());
    }
}
