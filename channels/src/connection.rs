//! What the web's and the desk's protocol machines do alike: close codes, acknowledgements, rate limits, pings and draining.
//!
//! `connection_methods` is a macro because each machine has public `Act` and `ServerFrame` types of its own, and the methods are inherent.

use crate::json::Object;
use crate::problem;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::output::Outcome;

/// A sign of typing goes on at most once in this span, either way.
pub const TYPING_EVERY: Millis = Millis(2_000);

/// Close codes of RFC 6455 and the IANA registry.
pub mod close {
    /// Done.
    pub const NORMAL: u16 = 1000;
    /// Text that is not UTF-8.
    pub const NOT_UTF8: u16 = 1007;
    /// Against the rules: no hello, bad token, too fast, silent.
    pub const POLICY: u16 = 1008;
    /// A message past the limit.
    pub const TOO_BIG: u16 = 1009;
    /// This node is going down.
    pub const RESTART: u16 = 1012;
    /// Too slow, or no place: try again later.
    pub const TRY_LATER: u16 = 1013;
}

/// A frame that was refused: why, and the client's own id where it could be read.
#[derive(Clone, PartialEq, Debug)]
pub struct BadFrame {
    /// The id, so that the client knows which of its frames it was.
    pub id: Option<String>,
    /// Why.
    pub problem: Box<Problem>,
}

impl From<Problem> for BadFrame {
    fn from(problem: Problem) -> Self {
        Self { id: None, problem: Box::new(problem) }
    }
}

/// An id as clients write it: 1 to 16 hexadecimal digits (numbers past 2^53 would not survive a browser).
pub(crate) fn hex_id(object: &mut Object<'_>, field: &'static str) -> Result<Option<u64>, Problem> {
    let Some(text) = object.opt_text(field, 16)? else { return Ok(None) };
    match u64::from_str_radix(&text, 16) {
        Ok(id) if id != 0 && !text.starts_with('+') => Ok(Some(id)),
        _ => Err(Problem::field(field, format!("{field} must be 1 to 16 hexadecimal digits, not 0"))),
    }
}

/// The `outcome`, `contact` and `n` of an `ack` frame. A conflict is told at the field `id`.
pub(crate) fn acknowledged(
    outcome: Outcome,
    id: &'static str,
    reason: Option<&str>,
) -> Result<(&'static str, Option<u64>, u32), Problem> {
    match outcome {
        Outcome::Done { contact, n } => Ok(("done", (!contact.is_none()).then_some(contact.0), n)),
        Outcome::Duplicate { n } => Ok(("duplicate", None, n)),
        Outcome::Conflict => Err(problem::conflict(id)),
        Outcome::Refused(refusal) => Err(problem::refused(refusal, reason)),
        _ => Err(Problem::of("internal", "this version does not recognise the outcome")),
    }
}

/// Methods of a `Machine`. `first` is the phase before the `hello` frame; `request` is the frame that goes to the
/// router, and `id` the field that names it.
macro_rules! connection_methods {
    (first: $first:pat, hello: $hello:literal, request: $frame:ident::$request:ident($carried:ty), id: $id:ident, decode: $decode:expr) => {
        /// Acts waiting for the router, the one in flight included.
        pub fn pending(&self) -> usize {
            self.pending.len() + usize::from(self.in_flight.is_some())
        }

        /// Whether it has closed.
        pub fn is_closed(&self) -> bool {
            matches!(self.phase, Phase::Closed)
        }

        /// A text message came. Returns whether it was taken (for counters).
        pub fn on_frame(&mut self, now: Timestamp, bytes: &[u8]) -> bool {
            self.on_heard(now);
            if self.is_closed() {
                return false;
            }
            let limited = self.bucket.take(now);
            let decoded = $decode(bytes, &self.names);
            if let Err(span) = limited {
                self.strike(span, decoded.ok());
                return false;
            }
            self.strikes = 0;
            match decoded {
                Ok(frame) => self.take(now, frame),
                Err(BadFrame { id, problem }) => {
                    self.refuse(id.as_deref(), &problem);
                    if matches!(self.phase, $first) {
                        self.close(close::POLICY, concat!($hello, " expected"));
                    }
                    false
                }
            }
        }

        /// Anything came from the client, control frames included: it lives.
        pub fn on_heard(&mut self, now: Timestamp) {
            self.heard = Timestamp(self.heard.0.max(now.0));
            self.pinged = false;
        }

        /// The node goes down: what is in flight is answered, the rest is given back, then bye.
        pub fn on_drain(&mut self, retry_after: Millis) {
            if self.draining.is_none() && !self.is_closed() {
                self.draining = Some(retry_after);
                self.give_back(retry_after);
                self.end_drain();
            }
        }

        fn end_drain(&mut self) {
            if let (Some(retry_after), None) = (self.draining, &self.in_flight)
                && !self.is_closed()
            {
                self.out.push_back(Act::Send(ServerFrame::Bye { retry_after_ms: retry_after.0 }.text()));
                self.close(close::RESTART, "this node is not available; reconnect");
            }
        }

        /// The transport found a fault of the client's, or of its own.
        pub fn on_fault(&mut self, code: u16, reason: &'static str) {
            self.close(code, reason);
        }

        fn refuse(&mut self, id: Option<&str>, problem: &Problem) -> bool {
            self.out.push_back(Act::Send(ServerFrame::Error { $id: id, problem }.text()));
            false
        }

        fn busy(&mut self, id: Option<&str>, retry_after: Millis) {
            self.out.push_back(Act::Send(ServerFrame::Busy { $id: id, retry_after_ms: retry_after.0 }.text()));
        }

        fn give_back(&mut self, retry_after: Millis) {
            while let Some(submission) = self.pending.pop_front() {
                self.busy(Some(&submission.$id), retry_after);
            }
        }

        /// Whether the socket should be read.
        pub fn wants_input(&self) -> bool {
            let ready = matches!(self.phase, $first | Phase::Open { .. });
            ready && self.draining.is_none() && self.pending.len() < self.limits.pending && self.out.len() < OUT_MAX
        }

        fn strike(&mut self, span: Millis, frame: Option<$frame>) {
            self.strikes += 1;
            if self.strikes > self.limits.strikes {
                self.close(close::POLICY, "too many frames");
            } else if let Some($frame::$request(request)) = frame {
                self.busy(Some(&request.$id), span);
            } else if self.strikes == 1 {
                self.busy(None, span);
            }
        }

        fn close(&mut self, code: u16, reason: &'static str) {
            if !self.is_closed() {
                self.phase = Phase::Closed;
                self.page = Default::default();
                self.pending.clear();
                self.out.push_back(Act::Close { code, reason });
            }
        }

        /// Puts a request in line for the router, or says `busy`.
        fn enqueue(&mut self, request: $carried) -> bool {
            if self.pending.len() >= self.limits.pending || self.draining.is_some() {
                self.busy(Some(&request.$id), Millis(1_000));
                return false;
            }
            self.pending.push_back(request);
            self.submit_next();
            true
        }

        /// The router did not take the request in flight.
        fn not_taken(&mut self, id: &str, error: &PortError) {
            if let PortError::Busy { retry_after } = *error {
                // Those behind it go back as well: taking them now would put them before it.
                self.busy(Some(id), retry_after);
                return self.give_back(retry_after);
            }
            self.refuse(Some(id), &problem::of_port(error));
            if matches!(error, PortError::Closed | PortError::LogFailed) {
                self.give_back(Millis(1_000));
                self.close(close::RESTART, "this node is not accepting requests");
            }
        }

        /// Pings a silent client, and closes one that stays silent or never said who it is.
        fn check_silence(&mut self, now: Timestamp) {
            match self.phase {
                Phase::Closed => {}
                $first if now >= self.started + self.limits.hello => {
                    self.close(close::POLICY, concat!("timed out waiting for ", $hello));
                }
                _ if now >= self.heard + Millis(self.limits.ping.0.saturating_mul(2)) => {
                    self.close(close::POLICY, "idle timeout");
                }
                _ if !self.pinged && now >= self.heard + self.limits.ping => {
                    self.pinged = true;
                    self.out.push_back(Act::Ping);
                }
                _ => {}
            }
        }

        /// When `check_silence` is wanted next; never once closed.
        fn silence_deadline(&self) -> Option<Timestamp> {
            let life = match self.phase {
                Phase::Closed => return None,
                $first => self.started + self.limits.hello,
                _ => Timestamp::NEVER,
            };
            let ping = self.heard + Millis(self.limits.ping.0.saturating_mul(if self.pinged { 2 } else { 1 }));
            Some(life.min(ping))
        }
    };
}
pub(crate) use connection_methods;
