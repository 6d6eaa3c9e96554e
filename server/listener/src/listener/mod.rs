//! The HTTP listener: limits the number of connections, and closes those of idle and stalled clients.
//!
//! [`Admission`] derives the limit from the open-file limit and the files that the node has open, and turns surplus connections
//! away. [`Screen`] refuses new visitors under overload. `connection` times the accepted ones. `stream` adds TLS, and `proxy`
//! finds the client behind a proxy. `service` takes each request through them, and [`serve`] runs a router behind it.

mod acceptor;
mod certificate;
mod connection;
mod proxy;
mod readiness;
mod screen;
mod service;
mod socket;
mod stream;

pub use acceptor::bind;
pub use screen::{Screen, screen_with_cells};

use crate::forwarding::Forwarder;
use crate::settings::{HttpSettings, drain_delay_s, trusted_networks};
use acceptor::Acceptor;
use anyhow::ensure;
use axum::serve::{IncomingStream, Listener};
use certificate::Certificate;
use connection::{Connection, Timeouts};
use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use proxy::Proxies;
use readiness::Readiness;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use service::{Requests, Routes};
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use stream::Stream;
use tidegate_journal::RealDisk;
use tidegate_router::gauge::Gauges;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tower::Service;

/// Descriptors that only the log, the snapshots and the keys can use.
const SPARE_DESCRIPTORS: usize = 16;
/// Connections beyond the limit whose request is read, to answer it with 503 or to let a monitor through.
const SURPLUS_MAX: u64 = 16;
/// How long one of those may take.
const SURPLUS_TIMEOUT: Duration = Duration::from_secs(2);
/// The least time between two counts of the open files.
const RECOUNT: Duration = Duration::from_secs(1);
/// The least time between two warnings about refused connections.
const WARN_EVERY: Duration = Duration::from_secs(60);
const PROBLEM_JSON: &str = "application/problem+json";
const BUSY: &str = concat!(
    r#"{"type":"/problems/busy","title":"The service is busy","status":503,"#,
    r#""detail":"this node has too many connections; retry after retry_after_ms","retry_after_ms":1000}"#
);

/// Raises this process's open-file limit as far as it may. If that fails, the connection limit follows the lower value.
pub fn raise_open_file_limit() {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::warn!(%error, "the open-file limit could not be raised");
    }
}

/// Decides which connections are accepted and how, and counts them.
#[derive(Debug, Default)]
pub struct Admission {
    settings: HttpSettings,
    certificate: Option<Arc<Certificate>>,
    proxies: RwLock<Proxies>,
    readiness: Readiness,
    limit: AtomicU64,
    /// Descriptors of the process that are not accepted connections, at the last count.
    other_files: AtomicU64,
    open: AtomicU64,
    surplus: AtomicU64,
    refused: AtomicU64,
    timed_out: AtomicU64,
}

impl Admission {
    /// Computes the limit, and keeps it current: the log holds a descriptor for each segment, so it needs more as it grows.
    ///
    /// # Errors
    /// The open-file limit leaves no room for connections, or the certificate cannot be used.
    pub fn start(settings: HttpSettings) -> anyhow::Result<Arc<Self>> {
        let certificate = Certificate::start(&settings)?;
        let proxies = RwLock::new(Proxies(trusted_networks(&settings)));
        let admission = Arc::new(Self { settings, certificate, proxies, ..Self::default() });
        let needed = admission.recount();
        let (files, limit) = (open_file_limit(), admission.limit.load(Relaxed));
        ensure!(
            limit > 0,
            "the open-file limit of {files} leaves no room for connections; the node needs {needed} files itself; raise it with \
             `ulimit -n` or LimitNOFILE"
        );
        if limit < admission.settings.max_connections {
            tracing::warn!(files, limit, "the open-file limit allows fewer connections than http.max_connections");
        }
        tokio::spawn(keep_counting(Arc::downgrade(&admission)));
        Ok(admission)
    }

    /// Adds the counts to a node's metrics.
    pub fn export(self: &Arc<Self>, gauges: &Gauges) {
        let export = |name, help, field: fn(&Self) -> &AtomicU64| {
            let admission = Arc::clone(self);
            gauges.export(name, help, move || field(&admission).load(Relaxed));
        };
        export("tidegate_http_connections", "Open connections, including WebSockets and event streams", |it| &it.open);
        export("tidegate_http_connections_limit", "Most connections that the node accepts now", |it| &it.limit);
        export("tidegate_http_connections_refused_total", "Connections that arrived beyond the limit", |it| &it.refused);
        export("tidegate_http_timeouts_total", "Connections closed because the client was idle or stalled", |it| &it.timed_out);
        if let Some(certificate) = self.certificate.clone() {
            let help = "1 while the TLS files cannot be used, so that an earlier certificate is served";
            gauges.export("tidegate_http_certificate_stale", help, move || u64::from(certificate.is_stale.load(Relaxed)));
        }
    }

    /// Sets the limit; returns how many descriptors are not for connections. May block for O(open files).
    fn recount(&self) -> u64 {
        RealDisk::keep_spare_descriptors(SPARE_DESCRIPTORS);
        let connections = || self.open.load(Relaxed) + self.surplus.load(Relaxed);
        let before = connections();
        if let Some(all) = open_files() {
            self.other_files.store(all.saturating_sub(before.min(connections())), Relaxed);
        }
        let (files, max_connections) = (open_file_limit(), self.settings.max_connections);
        let needed = self.other_files.load(Relaxed) + reserved_files(&self.settings, files) + SURPLUS_MAX;
        let room = files.saturating_sub(needed);
        self.limit.store(if max_connections == 0 { room } else { room.min(max_connections) }, Relaxed);
        needed
    }

    /// The count that a connection belongs to.
    const fn count(&self, is_surplus: bool) -> &AtomicU64 {
        if is_surplus { &self.surplus } else { &self.open }
    }
}

/// Fails `/readyz` from now on, and waits for the drain delay. It waits only once, so dropping the future ends the delay.
pub async fn announce_drain(admission: &Admission) {
    let delay = admission.readiness.stop(drain_delay_s(&admission.settings).map(Duration::from_secs));
    if !delay.is_zero() {
        tracing::info!(seconds = delay.as_secs(), "not ready any more; serving until load balancers have noticed");
        tokio::time::sleep(delay).await;
    }
}

/// Whether the listener serves HTTPS.
pub fn is_tls(admission: &Admission) -> bool {
    admission.certificate.is_some()
}

/// The configured public URL, without a slash at its end.
pub fn public_url(admission: &Admission) -> Option<&str> {
    admission.settings.public_url.as_deref().map(|url| url.trim_end_matches('/'))
}

/// Takes another certificate and other trusted proxies; names what has changed.
pub async fn reload(admission: &Admission, settings: &HttpSettings) -> anyhow::Result<Vec<String>> {
    let mut changed = Vec::new();
    if let Some(certificate) = admission.certificate.clone()
        && certificate.refresh(Some(settings.clone())).await?
    {
        changed.push("the TLS certificate".to_owned());
    }
    let networks = trusted_networks(settings);
    if std::mem::replace(&mut admission.proxies.write().0, networks.clone()) != networks {
        changed.push("trusted proxies".to_owned());
    }
    Ok(changed)
}

/// The descriptors that stay free under an open-file limit of `files`.
pub fn reserved_files(settings: &HttpSettings, files: u64) -> u64 {
    if settings.reserved_files == 0 { (files / 8).clamp(64, 4_096) } else { settings.reserved_files }
}

/// How many files this process may have open.
pub fn open_file_limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

fn open_files() -> Option<u64> {
    // Since Linux 6.2 this directory's size is the number of its entries, which spares listing them.
    let size = std::fs::metadata("/proc/self/fd").ok().map(|directory| directory.len()).filter(|size| *size > 0);
    size.filter(|_| cfg!(target_os = "linux")).or_else(|| Some(std::fs::read_dir("/dev/fd").ok()?.count() as u64))
}

async fn keep_counting(admission: Weak<Admission>) {
    let mut took = Duration::ZERO;
    loop {
        // With very many connections a count is slow: it gets half a per cent of one thread at most.
        tokio::time::sleep(RECOUNT.max(took * 200)).await;
        let Some(admission) = admission.upgrade() else { return };
        let count = move || {
            let began = Instant::now();
            admission.recount();
            began.elapsed()
        };
        took = tokio::task::spawn_blocking(count).await.unwrap_or_default().min(RECOUNT / 4);
    }
}

/// Serves `routes` until `shutdown` resolves and the requests under way are answered.
pub async fn serve(
    listener: TcpListener,
    admission: Arc<Admission>,
    screen: Option<Screen>,
    routes: axum::Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    serve_with(listener, admission, screen, routes, None, Box::pin(shutdown)).await
}

/// As [`serve`]. The forwarder passes other shards' requests on, and answers with `routes` those that other nodes pass here.
#[inline(never)]
pub fn serve_with(
    listener: TcpListener,
    admission: Arc<Admission>,
    screen: Option<Screen>,
    routes: axum::Router,
    forwarder: Option<Arc<Forwarder>>,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(async move {
        // The acceptor cannot read an encrypted request.
        let acceptor = Acceptor::new(listener, screen.clone().filter(|_| !is_tls(&admission)))?;
        // `with_state` turns the handlers into services now, and not for each request.
        let router: axum::Router = routes.with_state(());
        let mut hosting = JoinSet::new();
        if let Some(forwarder) = &forwarder {
            hosting.spawn(Arc::clone(forwarder).host(router.clone()));
        }
        let routes = Arc::new(Routes { admission: Arc::clone(&admission), screen, router, forwarder: forwarder.clone() });
        let served =
            axum::serve(Limited { acceptor, admission, warned: None }, Connect(routes)).with_graceful_shutdown(shutdown).await;
        // Other nodes' requests are still being answered.
        if let Some(forwarder) = forwarder {
            forwarder.drain().await;
        }
        served
    })
}

/// Makes the service of each connection.
struct Connect(Arc<Routes>);

impl Service<IncomingStream<'_, Limited>> for Connect {
    type Response = Requests;
    type Error = Infallible;
    type Future = Ready<Result<Requests, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, stream: IncomingStream<'_, Limited>) -> Self::Future {
        ready(Ok(Requests { routes: Arc::clone(&self.0), client: stream.io().client.clone() }))
    }
}

struct Limited {
    acceptor: Acceptor,
    admission: Arc<Admission>,
    warned: Option<Instant>,
}

impl Limited {
    fn note_refusal(&mut self, limit: u64) {
        let refused = self.admission.refused.fetch_add(1, Relaxed) + 1;
        if self.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            self.warned = Some(Instant::now());
            tracing::warn!(limit, refused, "connections are being refused: raise the open-file limit or http.max_connections");
        }
    }
}

impl Listener for Limited {
    type Io = Stream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Stream, SocketAddr) {
        let HttpSettings { idle_timeout_s, client_timeout_s, .. } = self.admission.settings;
        loop {
            let room = self.admission.limit.load(Relaxed).saturating_sub(self.admission.open.load(Relaxed));
            let (stream, address, read) = self.acceptor.next(room).await;
            let limit = self.admission.limit.load(Relaxed);
            let is_surplus = self.admission.open.load(Relaxed) >= limit;
            let mut timeouts =
                Timeouts { idle: Duration::from_secs(idle_timeout_s), client: Duration::from_secs(client_timeout_s) };
            if is_surplus {
                self.note_refusal(limit);
                if self.admission.surplus.load(Relaxed) >= SURPLUS_MAX {
                    if is_tls(&self.admission) {
                        continue;
                    }
                    // Best effort, without waiting: a client whose request is still unread may see a reset instead.
                    let head = format!("HTTP/1.1 503 Service Unavailable\r\ncontent-type: {PROBLEM_JSON}\r\nretry-after: 1");
                    let response = format!("{head}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{BUSY}", BUSY.len());
                    drop(stream.into_std().and_then(|mut stream| stream.write_all(response.as_bytes())));
                    continue;
                }
                timeouts = Timeouts { idle: SURPLUS_TIMEOUT, client: SURPLUS_TIMEOUT };
            }
            let connection =
                Connection::new(stream, address, Arc::clone(&self.admission), is_surplus, timeouts).after_reading(read);
            return (Stream::new(connection, self.admission.certificate.as_deref().map(Certificate::acceptor)), address);
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.acceptor.local_addr()
    }
}
