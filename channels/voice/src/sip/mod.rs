//! A SIP user agent.
//!
//! ```text
//! transport ─► check ─┬─ refused: answered without state
//!                     ├─ a response or a repeat ─► its transaction
//!                     ├─ in a dialog ─► that dialog's task ─► its call
//!                     └─ a new INVITE or a REGISTER ─► Owner
//! ```
//!
//! A message is parsed once, and everything that is sent passes [`Flow::write`].

mod check;
mod dialog;
mod digest;
mod flow;
mod identity;
mod locate;
pub mod message;
mod reason;
mod registrant;
mod request;
#[cfg(test)]
mod tests;
mod transaction;
mod transport;

pub(crate) use check::ALLOW;
pub use check::check;
pub(crate) use dialog::{End, Event, Identity, Incoming, Leg, Observer, Outgoing, Peers, Refer, SavedDialog, Summary};
pub use digest::{Challenger, Login};
pub(crate) use flow::{Authorities, Flow, Tap, Target, Transport};
pub(crate) use identity::{caller, dialled};
pub use message::Message;
pub(crate) use registrant::{Binding, Registrant, ServicePath};

use dialog::Input;
use ipnet::IpNet;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock, Weak};
use tidegate_media::sdp::{Options, Session};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::{mpsc, watch};
use transaction::Server;

/// Who decides about new calls.
pub trait Owner: Send + Sync {
    /// Whether a host is a trunk, or may prove to be one.
    fn knows(&self, host: IpAddr) -> bool;

    /// Whether a host was a trunk when a call in progress began. It may connect again for that call.
    fn has_call_with(&self, host: IpAddr) -> bool;

    /// False while a proxy that probes should send its calls to another node.
    fn is_available(&self) -> bool;

    /// Whether it may not know all its trunks and numbers yet.
    fn is_starting(&self) -> bool {
        false
    }

    /// A valid INVITE from a host that it knows. It must not block.
    fn invited(self: Arc<Self>, invite: Invite);

    /// A valid INVITE from any other host. It must not block.
    fn invited_by_stranger(&self, invite: Invite) {
        invite.refuse(403, "");
    }

    /// A valid REGISTER from any host. It must not block.
    fn register(self: Arc<Self>, request: Invite) {
        request.refuse(405, ALLOW);
    }

    /// Whether phones may register from a host.
    fn takes_phones(&self, _host: IpAddr) -> bool {
        false
    }

    /// Whether it has passed a message on to another node. The message is not checked yet.
    fn relays(&self, _message: &Message, _flow: &Flow) -> bool {
        false
    }

    /// The stack itself has refused a new INVITE, or a connection.
    fn refused(&self, _host: IpAddr, _invite: Option<&Message>, _status: u16) {}
}

/// How a listener fits into its network.
#[derive(Clone, Default)]
pub(crate) struct Network {
    /// The host that peers in these networks are told.
    pub inner: Option<(IpAddr, Vec<IpNet>)>,
    pub name_server: Option<SocketAddr>,
    pub dscp: u8,
}

/// One listener.
pub struct Stack {
    /// Random, and new at each start.
    id: String,
    udp: Arc<UdpSocket>,
    network: Network,
    /// Of UDP and TCP, and of TLS.
    pub bound: SocketAddr,
    pub bound_tls: Option<SocketAddr>,
    /// The host that peers are told.
    pub advertised: IpAddr,
    /// The shortest session interval that we accept.
    session_min_s: u32,
    owner: OnceLock<Weak<dyn Owner>>,
    tap: Arc<OnceLock<Arc<dyn Tap>>>,
    /// By our tag.
    dialogs: Mutex<HashMap<String, dialog::Handle>>,
    transactions: transaction::Transactions,
    connections: transport::Connections,
    locator: locate::Locator,
    used_answers: digest::UsedAnswers,
    stopped: watch::Sender<bool>,
}

/// A new call that is neither refused nor taken yet, or a REGISTER.
pub struct Invite {
    pub message: Message,
    pub flow: Flow,
    stack: Arc<Stack>,
    transaction: Server,
}

impl Invite {
    /// Nothing is kept of a refused call.
    pub fn refuse(&self, status: u16, extra: &str) {
        self.stack.refuse(&self.message, &self.flow, status, extra);
    }
}

impl Stack {
    /// Listens on UDP and TCP at `listen`. Without `advertised`, peers are told that host, or the machine's first address.
    pub async fn start(
        listen: SocketAddr,
        tls: Option<(SocketAddr, Arc<rustls::ServerConfig>)>,
        advertised: Option<IpAddr>,
        session_min_s: u32,
    ) -> io::Result<Arc<Self>> {
        Self::start_with(listen, tls, advertised, session_min_s, Network::default()).await
    }

    pub(crate) async fn start_with(
        listen: SocketAddr,
        tls: Option<(SocketAddr, Arc<rustls::ServerConfig>)>,
        advertised: Option<IpAddr>,
        session_min_s: u32,
        network: Network,
    ) -> io::Result<Arc<Self>> {
        let (udp, tcp) = bind(listen).await?;
        let tls = match tls {
            Some((address, config)) => Some((TcpListener::bind(address).await?, config)),
            None => None,
        };
        let stack = Arc::new(Self {
            id: random_text(16),
            bound: udp.local_addr()?,
            bound_tls: tls.as_ref().map(|(listener, _)| listener.local_addr()).transpose()?,
            udp,
            locator: locate::Locator::new(network.name_server),
            network,
            advertised: advertised.unwrap_or_else(|| own_address(listen.ip())),
            session_min_s,
            owner: OnceLock::new(),
            dialogs: Mutex::default(),
            tap: Arc::default(),
            transactions: Default::default(),
            connections: Default::default(),
            used_answers: Default::default(),
            stopped: watch::Sender::new(false),
        });
        stack.mark((&stack.udp).into());
        let own = Arc::clone(&stack);
        stack.spawn(async move { own.transactions.keep_expiring().await });
        stack.spawn(Arc::clone(&stack).read_datagrams());
        stack.spawn(Arc::clone(&stack).accept(tcp, None));
        tls.into_iter().for_each(|(listener, config)| stack.spawn(Arc::clone(&stack).accept(listener, Some(config.into()))));
        Ok(stack)
    }

    /// Until then every new request gets a 503.
    pub fn serve(&self, owner: Weak<dyn Owner>) {
        self.owner.get_or_init(|| owner);
    }

    pub(crate) fn tap(&self, tap: Arc<dyn Tap>) {
        self.tap.get_or_init(|| tap);
    }

    fn owner(&self) -> Option<Arc<dyn Owner>> {
        self.owner.get()?.upgrade()
    }

    /// Runs a task until the stack stops.
    pub fn spawn<T>(&self, task: impl Future<Output = T> + Send + 'static) {
        let mut stopped = self.stopped.subscribe();
        tokio::spawn(async move {
            tokio::select! {
                _ = task => {}
                _ = stopped.wait_for(|is_stopped| *is_stopped) => {}
            }
        });
    }

    /// Closes the sockets, and forgets every dialog.
    pub fn stop(&self) {
        self.stopped.send_replace(true);
    }

    /// Dialogs and running transactions.
    pub fn census(&self) -> (usize, usize) {
        (self.dialogs.lock().len(), self.transactions.running())
    }

    /// The host that this peer is told.
    pub(crate) fn advertised_to(&self, peer: IpAddr) -> IpAddr {
        let inner =
            self.network.inner.as_ref().filter(|(_, networks)| networks.iter().any(|own| own.contains(&peer.to_canonical())));
        inner.map_or(self.advertised, |(host, _)| *host)
    }

    fn port(&self, transport: Transport) -> u16 {
        self.bound_tls.filter(|_| transport == Transport::Tls).unwrap_or(self.bound).port()
    }

    /// Our host and port for Via and Contact.
    pub(crate) fn local_to(&self, flow: &Flow) -> SocketAddr {
        match flow.writer {
            flow::Writer::Tunnel(_, local) => local,
            _ => SocketAddr::new(self.advertised_to(flow.host()), self.port(flow.transport)),
        }
    }

    /// A negotiation with a peer about our audio at `port`.
    pub(crate) fn session(&self, peer: IpAddr, port: u16, options: Options) -> Session {
        Session::with(SocketAddr::new(self.advertised_to(peer), port), options)
    }

    /// The Contact header that sends a peer's call here over the named transport, if this listener has it.
    pub(crate) fn contact_over(&self, peer: IpAddr, user: &str, transport: &str) -> Option<String> {
        let mut offered = [Transport::Udp, Transport::Tcp].into_iter().chain(self.bound_tls.map(|_| Transport::Tls));
        let transport = offered.find(|own| own.name() == transport)?;
        Some(contact("sip", user, SocketAddr::new(self.advertised_to(peer), self.port(transport)), transport, ""))
    }

    fn refuse(&self, request: &Message, flow: &Flow, status: u16, extra: &str) {
        // A carrier takes these as final. While the node starts or stops, it must try another.
        let is_premature = matches!(status, 403 | 404 | 603) && self.owner().is_none_or(|owner| owner.is_starting());
        let status = if is_premature { 503 } else { status };
        if !request.start.starts_with("SIP/") && request.method() != "ACK" && !request.header("Via").is_empty() {
            tracing::debug!(peer = %flow.peer, status, "a SIP request was answered without a transaction");
            flow.for_responses(request).write(&request.refusal(status, extra, flow.peer));
        }
    }

    /// The inbox of the dialog that has our tag and a message's Call-ID.
    fn dialog(&self, message: &Message, tag: Option<&str>) -> Option<mpsc::Sender<Input>> {
        let dialogs = self.dialogs.lock();
        dialogs.get(tag?).filter(|dialog| dialog.call_id == message.header("Call-ID")).map(|dialog| dialog.inbox.clone())
    }

    pub(crate) fn receive(self: &Arc<Self>, mut message: Message, flow: &Flow) {
        if let Some(tap) = flow.tap() {
            tap.message(false, flow.peer, flow.transport, &message);
        }
        if let Err((status, extra)) = check(&mut message) {
            self.on_invalid(&message, flow, status, &extra);
        } else if message.status().is_none() {
            self.on_request(message, flow);
        } else if let Some(response) = self.transactions.deliver(message, flow)
            && matches!((response.status(), response.sequence()), (Some(200..300), Some((_, "INVITE"))))
            && let Some(inbox) = self.dialog(&response, response.tag("From").as_deref())
        {
            let _comes_again = inbox.try_send(Input::AcceptedAgain(response));
        }
    }

    /// A stranger is not told what was wrong.
    fn on_invalid(&self, message: &Message, flow: &Flow, status: u16, extra: &str) {
        let (owner, tag) = (self.owner(), message.tag("To"));
        let is_known = owner.as_ref().is_some_and(|owner| owner.knows(flow.host()) || owner.takes_phones(flow.host()));
        let (status, extra) = if is_known || self.dialog(message, tag.as_deref()).is_some() { (status, extra) } else { (403, "") };
        if let Some(owner) = owner.filter(|_| message.method() == "INVITE" && tag.is_none()) {
            owner.refused(flow.host(), Some(message), status);
        }
        self.refuse(message, flow, status, extra);
    }

    /// When a dialog's inbox is full, the peer sends its request again.
    fn on_request(self: &Arc<Self>, request: Message, flow: &Flow) {
        let (key, tag) = (transaction::server_key(&request), request.tag("To"));
        let known = self.transactions.with(&key, |record| {
            record.is_acknowledged |= request.method() == "ACK";
            record.is_cancelled |= request.method() == "CANCEL";
            record.clone()
        });
        match (request.method(), known, self.dialog(&request, tag.as_deref()), tag) {
            ("ACK", _, Some(inbox), _) => drop(inbox.try_send(Input::Acknowledged(request))),
            ("ACK", ..) => {}
            ("CANCEL", Some(invite), ..) => {
                let text = [message::status_line(200), request.copied_lines(&invite.tag, flow.peer), message::ending("", "")];
                flow.for_responses(&request).write(text.concat().as_bytes());
                if let Some(inbox) = self.dialog(&request, Some(&invite.tag)) {
                    let _answered_otherwise = inbox.try_send(Input::Cancelled(request));
                }
            }
            (_, Some(repeated), ..) => repeated.reply.into_iter().for_each(|reply| flow.for_responses(&request).write(&reply)),
            ("REGISTER", ..) | (.., None) => self.on_new_request(key, request, flow),
            ("CANCEL", ..) | (_, _, None, _) => self.refuse(&request, flow, 481, ""),
            (_, _, Some(inbox), Some(tag)) => {
                let transaction = Box::new(Server::new(self, key, &request, flow, tag));
                let _comes_again = inbox.try_send(Input::Request(transaction, request));
            }
        }
    }

    fn on_new_request(self: &Arc<Self>, key: transaction::Key, request: Message, flow: &Flow) {
        let Some(owner) = self.owner() else { return self.refuse(&request, flow, 503, "") };
        let pending = |message| {
            let transaction = Server::new(self, key, &message, flow, random_text(20));
            Invite { message, flow: flow.clone(), stack: Arc::clone(self), transaction }
        };
        match (request.method(), owner.knows(flow.host())) {
            ("REGISTER", _) => owner.register(pending(request)),
            ("INVITE", true) => owner.invited(pending(request)),
            ("INVITE", false) => owner.invited_by_stranger(pending(request)),
            ("OPTIONS", true) => {
                let extra = format!("{ALLOW}Accept: application/sdp\r\nSupported: {}\r\n", check::EXTENSIONS);
                self.refuse(&request, flow, if owner.is_available() { 200 } else { 503 }, &extra);
            }
            (_, is_known) => self.refuse(&request, flow, if is_known { 481 } else { 403 }, ""),
        }
    }
}

/// Our Contact header. `parameters` go into its URI.
fn contact(scheme: &str, user: &str, local: SocketAddr, transport: Transport, parameters: &str) -> String {
    let named = if transport == Transport::Udp { String::new() } else { format!(";transport={}", transport.name()) };
    format!("Contact: <{scheme}:{}@{local}{named}{parameters}>\r\n", message::escape_user(user))
}

/// UDP and TCP on one port. A port that the system chose for one may be taken for the other.
async fn bind(listen: SocketAddr) -> io::Result<(Arc<UdpSocket>, TcpListener)> {
    /// A burst of calls must not overflow the socket while the runtime is busy.
    const RECEIVE_BYTES: usize = 4 << 20;
    let mut attempts = if listen.port() == 0 { 20 } else { 1 };
    loop {
        let udp = UdpSocket::bind(listen).await?;
        let _as_far_as_the_system_allows = socket2::SockRef::from(&udp).set_recv_buffer_size(RECEIVE_BYTES);
        attempts -= 1;
        match TcpListener::bind(udp.local_addr()?).await {
            Err(_) if attempts > 0 => {}
            tcp => return Ok((Arc::new(udp), tcp?)),
        }
    }
}

/// Letters and digits that nobody can guess, for tags, branches and nonces. Each carries more than five bits.
pub(crate) fn random_text(length: usize) -> String {
    const ALPHABET: &[u8] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    let mut bytes = vec![0_u8; length];
    getrandom::fill(&mut bytes).unwrap_or_else(|error| unreachable!("the node started with random numbers: {error}"));
    bytes.into_iter().map(|byte| char::from(ALPHABET[usize::from(byte) % ALPHABET.len()])).collect()
}

/// The address to tell peers. A listener on all interfaces tells the first IPv4 address that is not loopback.
fn own_address(listen: IpAddr) -> IpAddr {
    let Some(Ok(interfaces)) = listen.is_unspecified().then(if_addrs::get_if_addrs) else { return listen };
    let outward = interfaces.iter().map(if_addrs::Interface::ip).find(|address| address.is_ipv4() && !address.is_loopback());
    outward.unwrap_or(Ipv4Addr::LOCALHOST.into())
}
