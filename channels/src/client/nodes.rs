//! What both clients do alike: their connection, the nodes they may reach, and the way back to one of them.
//!
//! A client that knows several nodes makes a lost connection again at the next one, and sends what was not acknowledged once more under the
//! same id: so an act is done once, whichever node took it. One that knows a single node leaves that to its owner. It refuses to know what
//! a frame says, but for the id that it answers.

use super::{Ack, ClientError, Wire, answer, busy, refused, text};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a client looks for a node that takes it, or for an answer, before it gives up.
pub const PATIENCE: Duration = Duration::from_secs(30);
/// Between two tries.
const PAUSE: Duration = Duration::from_millis(50);

/// A connection to one of several nodes, which may be lost, and the ids of what is sent over it.
#[derive(Debug)]
pub(super) struct Link {
    /// The node in use.
    pub base: String,
    /// All that may be tried, when there are several.
    bases: Vec<String>,
    at: usize,
    /// Whether a greeting was begun at this node, and cancelled.
    is_greeting: bool,
    pub token: String,
    /// From a `session` frame.
    pub visitor: String,
    pub wire: Option<Wire>,
    next_id: u64,
    id_prefix: String,
}

impl Link {
    /// To one node; nothing is connected yet.
    pub fn to(base: &str, token: &str) -> Self {
        let (base, token) = (base.to_owned(), token.to_owned());
        let (bases, visitor) = Default::default();
        Self { base, bases, at: 0, is_greeting: false, token, visitor, wire: None, next_id: 1, id_prefix: fresh_prefix() }
    }

    /// To any of these; the last one is tried last.
    pub fn among(bases: &[String], token: &str) -> Self {
        Self { bases: bases.to_vec(), at: bases.len().saturating_sub(1), ..Self::to("", token) }
    }

    /// Goes on at the node in use, and may turn to any of these.
    pub fn add_nodes(&mut self, bases: &[String]) {
        self.at = bases.iter().position(|base| *base == self.base).unwrap_or(0);
        self.bases = bases.to_vec();
    }

    /// Whether there is more than one node.
    pub fn several(&self) -> bool {
        self.bases.len() > 1
    }

    /// Whether another try, here or at another node, may do better.
    fn may_mend(&self, error: &ClientError) -> bool {
        self.several() && matches!(error, ClientError::Closed { .. } | ClientError::Connect { .. } | ClientError::Busy { .. })
    }

    fn turn(&mut self) {
        self.at = (self.at + 1) % self.bases.len().max(1);
        self.base = self.bases.get(self.at).cloned().unwrap_or_default();
    }

    /// The connection, unless it is lost.
    pub fn wire(&mut self) -> Result<&mut Wire, ClientError> {
        self.wire.as_mut().ok_or_else(|| ClientError::Closed { code: 1006, reason: "cut".to_owned() })
    }

    /// Connects and says who is there; gives back the welcome. `passes` knows errors that only say what the welcome says too.
    pub async fn open(&mut self, path: &str, hello: &Value, passes: fn(&str) -> bool) -> Result<Value, ClientError> {
        self.wire = None;
        let mut wire = Wire::connect(&self.base, path).await?;
        // A node that refuses at once may have closed already. Its reason is still there to read.
        let _ = wire.send(hello).await;
        loop {
            let frame = wire.next().await?;
            match frame["type"].as_str() {
                Some("welcome") => {
                    self.wire = Some(wire);
                    return Ok(frame);
                }
                Some("session") => (self.token, self.visitor) = (text(&frame, "token"), text(&frame, "visitor")),
                Some("error") if passes(&text(&frame["problem"], "type")) => {}
                Some("error") => return Err(refused(&frame["problem"])),
                Some("bye" | "busy") => return Err(busy(&frame)),
                _ => {}
            }
        }
    }

    /// An id that nothing else was sent under.
    pub fn fresh_id(&mut self) -> String {
        let id = format!("{}-{}", self.id_prefix, self.next_id);
        self.next_id += 1;
        id
    }
}

/// A client over a [`Link`].
pub(super) trait Linked {
    /// The field that carries an act's id.
    const ID: &'static str;

    fn link(&mut self) -> &mut Link;
    /// Connects to the link's node and says who is there.
    async fn greet(&mut self) -> Result<(), ClientError>;
    /// Takes note of a frame that answers nothing.
    fn keep(&mut self, frame: &Value) -> Result<(), ClientError>;

    /// To the next node that takes it.
    async fn come_back(&mut self) -> Result<(), ClientError> {
        let until = Instant::now() + PATIENCE;
        loop {
            // A cancelled greeting may still be taken. At another node, it could then replace the desk that follows it.
            let link = self.link();
            link.is_greeting = !link.is_greeting;
            if link.is_greeting {
                link.turn();
            }
            let greeted = self.greet().await;
            self.link().is_greeting = false;
            match greeted {
                Err(error) if self.link().may_mend(&error) => pause(error, until).await?,
                done => return done,
            }
        }
    }

    /// Sends a frame under an id until it is answered.
    async fn act_once(&mut self, mut frame: Value, id: &str) -> Result<Ack, ClientError> {
        frame[Self::ID] = json!(id);
        let until = Instant::now() + PATIENCE;
        loop {
            match self.ask(&frame, id).await {
                Err(error @ ClientError::Busy { .. }) if self.link().several() => pause(error, until).await?,
                Err(error) if self.link().may_mend(&error) && Instant::now() < until => self.come_back().await?,
                answer => return answer,
            }
        }
    }

    async fn ask(&mut self, frame: &Value, id: &str) -> Result<Ack, ClientError> {
        self.link().wire()?.send(frame).await?;
        loop {
            let frame = self.link().wire()?.next().await?;
            if let Some(answer) = answer(&frame, Self::ID, id) {
                return answer;
            }
            self.keep(&frame)?;
        }
    }

    /// Takes note of the next frame, or comes back. May be cancelled.
    async fn hear(&mut self) -> Result<(), ClientError> {
        let heard = match self.link().wire() {
            Ok(wire) => wire.next().await,
            Err(error) => Err(error),
        };
        match heard.and_then(|frame| self.keep(&frame)) {
            Err(error) if self.link().may_mend(&error) => self.come_back().await,
            heard => heard,
        }
    }
}

/// The public methods that both clients have.
macro_rules! client_methods {
    ($event:ty) => {
        /// Loses the connection without a word, as a cut cable would.
        pub fn cut(&mut self) {
            self.link.wire = None;
        }

        /// Connects to another node of the same cluster from the next [`Self::resume`] on.
        pub fn move_to(&mut self, base: &str) {
            self.cut();
            base.clone_into(&mut self.link.base);
        }

        /// Connects again and goes on from the newest numbers it has; a desk sends its resume token too.
        ///
        /// # Errors
        /// [`ClientError`]; the token may have expired meanwhile.
        pub async fn resume(&mut self) -> Result<(), ClientError> {
            self.greet().await
        }

        /// A new id for a message or command.
        pub fn fresh_id(&mut self) -> String {
            self.link.fresh_id()
        }

        /// Sends a frame under an id and waits for its answer. The same id may be sent again, after a cut too.
        ///
        /// # Errors
        /// A refusal, a busy server, or a lost connection.
        pub async fn submit(&mut self, frame: Value, id: &str) -> Result<Ack, ClientError> {
            self.act_once(frame, id).await
        }

        /// Sends a frame as it is, without waiting for anything.
        ///
        /// # Errors
        /// A lost connection.
        pub async fn send_raw(&mut self, frame: &Value) -> Result<(), ClientError> {
            self.link.wire()?.send(frame).await
        }

        /// The next frame as it is, past all keeping: for tests of the protocol itself.
        ///
        /// # Errors
        /// A lost connection.
        pub async fn next_raw(&mut self) -> Result<Value, ClientError> {
            self.link.wire()?.next().await
        }

        /// The next event. May be cancelled.
        ///
        /// # Errors
        /// A lost connection, a gap in the numbers, or, for a desk, [`ClientError::Replaced`].
        pub async fn next_event(&mut self) -> Result<$event, ClientError> {
            loop {
                if let Some(event) = self.events.pop_front() {
                    return Ok(event);
                }
                self.hear().await?;
            }
        }
    };
}
pub(super) use client_methods;

/// Waits as long as an error asks for; gives it back when that would be too late.
async fn pause(error: ClientError, until: Instant) -> Result<(), ClientError> {
    let span = if let ClientError::Busy { retry_after } = &error { (*retry_after).max(PAUSE) } else { PAUSE };
    if Instant::now() + span > until {
        return Err(error);
    }
    sleep(span).await;
    Ok(())
}

/// A prefix that makes this client's ids unlike those of an earlier one of the same visitor.
pub(crate) fn fresh_prefix() -> String {
    let mut bits = [0_u8; 8];
    // Without entropy ids may meet those of an earlier client, who would then be told "conflict": safe, if odd.
    let _ = getrandom::fill(&mut bits);
    format!("{:016x}", u64::from_be_bytes(bits))
}
