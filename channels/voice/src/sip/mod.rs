//! A SIP user agent on rsipstack's transactions.
//!
//! ```text
//! transport ─► check ─┬─ refused: answered without state
//!                     ├─ of a running transaction ─► rsipstack
//!                     ├─ in a dialog ─► that dialog's task ─► its call
//!                     └─ a new INVITE ─► Owner
//! ```
//!
//! Dialogs are our own, because rsipstack's have no session timers and would send requests to whatever address a peer names.

mod check;
mod dialog;
mod digest;
pub mod message;
mod request;
mod transport;

pub use check::check;
pub(crate) use dialog::Peers;
pub use dialog::{End, Event, Incoming, Leg, Outgoing};
pub use digest::Challenger;
pub use message::Message;
pub use request::Login;
pub(crate) use request::{Binding, Registrant};
pub(crate) use transport::Authorities;
pub use transport::{Flow, Target};

use parking_lot::Mutex;
use rsipstack::sip::{Request, SipMessage, Transport as Kind};
use rsipstack::transaction::endpoint::{EndpointInnerRef, EndpointOption};
use rsipstack::transaction::key::{TransactionKey, TransactionRole};
use rsipstack::transaction::{EndpointBuilder, Transaction};
use rsipstack::transport::SipConnection;
use rsipstack::transport::udp::UdpConnection;
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock, Weak};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::{Semaphore, mpsc, watch};
use transport::Transport;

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
}

/// One listener.
pub struct Stack {
    endpoint: EndpointInnerRef,
    udp: (Arc<UdpSocket>, SipConnection),
    /// Of UDP and TCP, and of TLS.
    pub bound: SocketAddr,
    pub bound_tls: Option<SocketAddr>,
    /// The host that peers are told.
    pub advertised: IpAddr,
    /// The shortest session interval that we accept.
    session_min_s: u32,
    owner: OnceLock<Weak<dyn Owner>>,
    /// By our tag, with their Call-ID.
    dialogs: Mutex<HashMap<String, (String, mpsc::Sender<dialog::Input>)>>,
    flows: Mutex<HashMap<(String, Option<Authorities>), Flow>>,
    connections: Arc<Semaphore>,
    stopped: watch::Sender<bool>,
}

/// A new call that is neither refused nor taken yet.
pub struct Invite {
    pub message: Message,
    pub flow: Flow,
    stack: Arc<Stack>,
    request: (TransactionKey, Request),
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
        let (udp, tcp) = bind(listen).await?;
        let tls = match tls {
            Some((address, config)) => Some((TcpListener::bind(address).await?, config)),
            None => None,
        };
        let connection = UdpConnection::from_socket(Arc::clone(&udp) as _, None, None).await;
        let option = EndpointOption { auto_ack_2xx: false, ..EndpointOption::default() };
        let stack = Arc::new(Self {
            endpoint: EndpointBuilder::new().with_user_agent("Tidegate").with_option(option).build().inner,
            bound: udp.local_addr()?,
            bound_tls: tls.as_ref().map(|(listener, _)| listener.local_addr()).transpose()?,
            udp: (udp, connection.map_err(|error| io::Error::other(error.to_string()))?.into()),
            advertised: advertised.unwrap_or_else(|| SipConnection::resolve_bind_address(listen).ip()),
            session_min_s,
            owner: OnceLock::new(),
            dialogs: Mutex::default(),
            flows: Mutex::default(),
            connections: Arc::new(Semaphore::new(transport::CONNECTIONS_MAX)),
            stopped: watch::Sender::new(false),
        });
        let endpoint = Arc::clone(&stack.endpoint);
        stack.spawn(async move { endpoint.process_timer().await });
        stack.spawn(Arc::clone(&stack).read_datagrams());
        stack.spawn(Arc::clone(&stack).accept(tcp, None));
        tls.into_iter().for_each(|(listener, config)| stack.spawn(Arc::clone(&stack).accept(listener, Some(config.into()))));
        Ok(stack)
    }

    /// Until then every new request gets a 503.
    pub fn serve(&self, owner: Weak<dyn Owner>) {
        self.owner.get_or_init(|| owner);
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
        (self.dialogs.lock().len(), self.endpoint.transactions.len())
    }

    /// Our host and port for Via and Contact.
    fn local(&self, transport: Transport) -> SocketAddr {
        SocketAddr::new(self.advertised, self.bound_tls.filter(|_| transport == Transport::Tls).unwrap_or(self.bound).port())
    }

    fn contact(&self, user: &str, transport: Transport, parameters: &str) -> String {
        let named = if transport == Transport::Udp { String::new() } else { format!(";transport={}", transport.name()) };
        format!("Contact: <sip:{user}@{}{named}{parameters}>\r\n", self.local(transport))
    }

    /// The Contact header that sends a call here over the named transport, if this listener has it.
    pub(crate) fn contact_over(&self, user: &str, transport: &str) -> Option<String> {
        let offered = [Transport::Udp, Transport::Tcp].into_iter().chain(self.bound_tls.map(|_| Transport::Tls));
        offered.into_iter().find(|own| own.name() == transport).map(|transport| self.contact(user, transport, ""))
    }

    fn refuse(&self, request: &Message, flow: &Flow, status: u16, extra: &str) {
        // A carrier takes these as final. While the node starts or stops, it must try another.
        let is_premature = matches!(status, 403 | 404 | 603) && self.owner().is_none_or(|owner| owner.is_starting());
        let status = if is_premature { 503 } else { status };
        if !request.start.starts_with("SIP/") && request.method() != "ACK" && !request.header("Via").is_empty() {
            tracing::debug!(peer = %flow.peer, status, "a SIP request was answered without a transaction");
            flow.write(&request.refusal(status, extra, flow.peer));
        }
    }

    fn dialog(&self, message: &Message, own: &str) -> Option<mpsc::Sender<dialog::Input>> {
        let dialogs = self.dialogs.lock();
        dialogs.get(&message.tag(own)?).filter(|(call_id, _)| call_id == message.header("Call-ID")).map(|(_, inbox)| inbox.clone())
    }

    async fn receive(self: &Arc<Self>, mut message: Message, flow: &Flow) {
        let is_known = || self.owner().filter(|owner| owner.knows(flow.host()));
        let kind = flow.destination().r#type.unwrap_or(Kind::Udp);
        let checked = check(&mut message).and_then(|checked| {
            let checked = SipConnection::update_msg_received(checked, flow.peer, kind).ok();
            let key = checked.as_ref().and_then(|checked| match checked {
                SipMessage::Request(request) => TransactionKey::from_request(request, TransactionRole::Server).ok(),
                SipMessage::Response(response) => TransactionKey::from_response(response, TransactionRole::Client).ok(),
            });
            checked.zip(key).ok_or((400, String::new()))
        });
        let (checked, key) = match checked {
            Ok(checked) => checked,
            Err((status, extra)) if is_known().is_some() || self.dialog(&message, "To").is_some() => {
                return self.refuse(&message, flow, status, &extra);
            }
            Err(_) => return self.refuse(&message, flow, 403, ""),
        };
        let is_running = self.endpoint.transactions.contains_key(&key);
        let is_repeat = is_running || self.endpoint.finished_transactions.contains_key(&key);
        let request = match checked {
            // Our ACK was lost.
            SipMessage::Response(_) if !is_running && message.status() == Some(200) => {
                let inbox =
                    self.dialog(&message, "From").filter(|_| message.sequence().is_some_and(|(_, method)| method == "INVITE"));
                return inbox.into_iter().for_each(|inbox| drop(inbox.try_send(dialog::Input::AcceptedAgain(message.clone()))));
            }
            // rsipstack would send the repeated ACK to whatever the request's URI resolves to.
            SipMessage::Response(_) if !is_running => {
                if let Some(Some(ack @ SipMessage::Request(_))) = self.endpoint.finished_transactions.get(&key)
                    && message.status() >= Some(300)
                    && message.sequence().is_some_and(|(_, method)| method == "INVITE")
                {
                    flow.write(&ack.to_bytes());
                }
                return;
            }
            SipMessage::Request(request) if !is_repeat && message.method() != "ACK" => request,
            checked => return drop(self.endpoint.on_received_message(checked, flow.connection.clone(), &flow.destination()).await),
        };
        if let Some(inbox) = self.dialog(&message, "To").filter(|_| message.method() != "CANCEL") {
            // When its task is behind, the peer sends the request again.
            if let Ok(place) = inbox.try_reserve() {
                place.send(dialog::Input::Request(Box::new(self.take(key, request, flow)), message, flow.clone()));
            }
            return;
        }
        match (is_known(), message.method()) {
            (None, "INVITE") if message.tag("To").is_none() => {
                let invite = Invite { message, flow: flow.clone(), stack: Arc::clone(self), request: (key, request) };
                match self.owner() {
                    Some(owner) => owner.invited_by_stranger(invite),
                    None => invite.refuse(403, ""),
                }
            }
            (None, _) if message.tag("To").is_none() => self.refuse(&message, flow, 403, ""),
            (Some(owner), "OPTIONS") if message.tag("To").is_none() => {
                let status = if owner.is_available() { 200 } else { 503 };
                self.refuse(&message, flow, status, &format!("{}Accept: application/sdp\r\nSupported: timer\r\n", check::ALLOW));
            }
            (Some(owner), "INVITE") if message.tag("To").is_none() => {
                owner.invited(Invite { message, flow: flow.clone(), stack: Arc::clone(self), request: (key, request) });
            }
            _ => self.refuse(&message, flow, 481, ""),
        }
    }

    fn take(&self, key: TransactionKey, request: Request, flow: &Flow) -> Transaction {
        let mut transaction = Transaction::new_server(key, request, Arc::clone(&self.endpoint), Some(flow.connection.clone()));
        transaction.destination = Some(flow.destination());
        transaction
    }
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
