//! A stand-in for the servers of models: five dialects from transcripts, every failure, and a model that obeys whoever writes to it.
//!
//! Each request is answered by the next [`Play`] of a script, or, where none is left, by the one that the model's name in the request means
//! ([`Play::named`]): so a configuration can be tried without a model. It serves a socket ([`Standin::listen`]) or connections in memory
//! ([`Standin::in_memory`]), over which a client's time may be virtual. It refuses to know the client's code, but for the road to it.

mod play;

pub use play::{Play, TRANSCRIPTS, Transcript};

use axum::Json;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_http::client::Client;
use tokio::io::DuplexStream;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Requests that are kept for whoever looks at them.
const SEEN_MAX: usize = 10_000;

/// See the module head. Stops when it is dropped.
pub struct Standin {
    stage: Arc<Stage>,
    address: Option<SocketAddr>,
    door: mpsc::Sender<DuplexStream>,
    serving: JoinHandle<()>,
}

#[derive(Default)]
struct Stage {
    script: Mutex<VecDeque<Play>>,
    seen: Mutex<Vec<Value>>,
    connections: AtomicU64,
}

/// Connections in memory as a listener.
struct Memory(mpsc::Receiver<DuplexStream>, Arc<Stage>);

impl axum::serve::Listener for Memory {
    type Io = DuplexStream;
    type Addr = ();

    async fn accept(&mut self) -> (DuplexStream, ()) {
        match self.0.recv().await {
            Some(connection) => {
                self.1.connections.fetch_add(1, Ordering::Relaxed);
                (connection, ())
            }
            // Nobody can come any more.
            None => std::future::pending().await,
        }
    }

    fn local_addr(&self) -> io::Result<()> {
        Ok(())
    }
}

async fn answered(State(stage): State<Arc<Stage>>, Json(request): Json<Value>) -> Response {
    let play = stage.script.lock().pop_front();
    let play = play.unwrap_or_else(|| Play::named(request["model"].as_str().unwrap_or_default()));
    let answer = play.answer(&request);
    stage.saw(request);
    answer.await
}

impl Stage {
    fn saw(&self, request: Value) {
        let mut seen = self.seen.lock();
        if seen.len() < SEEN_MAX {
            seen.push(request);
        }
    }
}

fn routes(stage: &Arc<Stage>) -> Router {
    Router::new().route("/v1/chat/completions", post(answered)).with_state(Arc::clone(stage))
}

impl Standin {
    /// Serves connections in memory only.
    pub fn in_memory() -> Self {
        let stage = Arc::<Stage>::default();
        let (door, connections) = mpsc::channel(64);
        let serving = axum::serve(Memory(connections, Arc::clone(&stage)), routes(&stage));
        let serving = tokio::spawn(async move { serving.await.unwrap_or_default() });
        Self { stage, address: None, door, serving }
    }

    /// Serves a socket.
    ///
    /// # Errors
    /// When the address cannot be had.
    pub async fn listen(address: SocketAddr) -> io::Result<Self> {
        let stage = Arc::<Stage>::default();
        let listener = TcpListener::bind(address).await?;
        let address = Some(listener.local_addr()?);
        let serving = axum::serve(listener, routes(&stage));
        let serving = tokio::spawn(async move { serving.await.unwrap_or_default() });
        Ok(Self { stage, address, door: mpsc::channel(1).0, serving })
    }

    /// Its address before `/chat/completions`.
    pub fn address(&self) -> String {
        self.address.map_or_else(|| "http://standin.example/v1".to_owned(), |address| format!("http://{address}/v1"))
    }

    /// Adds to the script.
    pub fn play(&self, plays: impl IntoIterator<Item = Play>) {
        self.stage.script.lock().extend(plays);
    }

    /// Forgets what is left of the script.
    pub fn forget(&self) {
        self.stage.script.lock().clear();
    }

    /// The requests so far, in the order in which they came.
    pub fn seen(&self) -> Vec<Value> {
        self.stage.seen.lock().clone()
    }

    /// Connections in memory that were made.
    pub fn connections(&self) -> u64 {
        self.stage.connections.load(Ordering::Relaxed)
    }

    pub(crate) fn client(&self) -> Client {
        Client::in_memory(self.door.clone())
    }
}

impl Drop for Standin {
    fn drop(&mut self) {
        self.serving.abort();
    }
}
