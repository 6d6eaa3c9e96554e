//! A customer's visit: the widget's files, a session, a WebSocket, `begin`, three questions with their answers, and the end.
//!
//! A customer who is refused tries again when told to, as long as `Pattern::retry_s` allows. A lost connection is never reopened,
//! so that it shows as a failure.

use crate::agent::ANSWERS;
use crate::wire::{Connection, Response, Result, field};
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};
use tokio::time::{Instant, sleep};

/// A visitor's transcript is sent again on each visit, so nobody comes more often than this.
const VISITS_MAX: u32 = 3;

/// How customers behave.
#[derive(Deserialize, Clone, Copy, Default)]
#[serde(default)]
pub(crate) struct Pattern {
    /// The session opens in `hello`, not in a request of its own.
    hello: bool,
    /// The widget's other requests and frames too; without `hello`, those of the widget in 0.1.0.
    pub(crate) widget: bool,
    /// The share of customers who were served before, as far as there are any.
    returning: f64,
    pub(crate) retry_s: f64,
}

/// What the customers of one inbox met.
#[derive(Serialize, Default)]
pub(crate) struct Tally {
    pub(crate) served: u64,
    /// Served customers who had been served before.
    returned: u64,
    /// Customers who left after a refusal.
    refused: u64,
    /// Every refusal, by what was refused.
    refusals: BTreeMap<&'static str, u64>,
    failures: BTreeMap<String, u64>,
    /// Customers who were due while the generator was behind.
    pub(crate) not_offered: u64,
    /// Customers who came without loading the widget's files, for the same reason.
    without_files: u64,
}

struct Visitor {
    id: String,
    conversation: String,
    /// The number of the last item.
    n: u32,
    visits: u32,
}

/// An inbox, and what its customers' browsers remember.
#[derive(Default)]
pub(crate) struct Inbox {
    name: &'static str,
    pub(crate) tally: RefCell<Tally>,
    files: RefCell<Vec<String>>,
    etags: RefCell<HashMap<String, String>>,
    visitors: RefCell<VecDeque<Visitor>>,
    /// Grows by `Pattern::returning` with each customer; each whole one is a returning visitor.
    returns_due: Cell<f64>,
}

/// Makes a customer wait with an open page.
pub(crate) struct Gate {
    /// Given back once the page is open or, if nothing holds it there, once its contact has begun.
    pub(crate) permit: OwnedSemaphorePermit,
    pub(crate) begin: Option<watch::Receiver<()>>,
}

/// Why a visit ended early.
enum Stop {
    Refused { what: &'static str, retry_after: Duration },
    Failed(String),
}

type Step<T> = std::result::Result<T, Stop>;

pub(crate) struct Customer {
    inbox: Rc<Inbox>,
    address: SocketAddr,
    pattern: Pattern,
    known: Option<Visitor>,
    retries_until: Instant,
    loads_files: bool,
    /// In the inbox's waiting line.
    place_ms: Option<f64>,
    /// The browser's kept-alive connection.
    http: Option<Connection>,
}

/// A socket that has had its `welcome`.
struct Page {
    socket: Connection,
    /// The response or frame that opened the session.
    session: String,
}

impl From<String> for Stop {
    fn from(failure: String) -> Self {
        Self::Failed(failure)
    }
}

impl Tally {
    pub(crate) fn fail(&mut self, failure: String, count: u64) {
        *self.failures.entry(failure).or_default() += count;
    }
}

impl Inbox {
    pub(crate) fn new(name: &'static str) -> Rc<Self> {
        Rc::new(Self { name, ..Self::default() })
    }

    /// Reads from the chat page which files it loads.
    pub(crate) async fn learn_files(&self, address: SocketAddr) -> Result<()> {
        let page = format!("/chat/?inbox={}&embed=https%3A%2F%2Fshop.example", self.name);
        let html = Connection::open(address).await?.request(&format!("GET {page}"), "", "").await?.body;
        let linked = html.split('"').filter(|text| text.starts_with("../console/chat."));
        let mut files = vec!["/widget.js".to_owned(), page];
        files.extend(linked.map(|path| path[2..].to_owned()));
        if files.len() < 4 {
            return Err(format!("the chat page has no script or no style sheet: {html}"));
        }
        files.push(format!("/v1/web/inbox?inbox={}", self.name));
        self.files.replace(files);
        Ok(())
    }

    fn count_refusal(&self, what: &'static str) {
        *self.tally.borrow_mut().refusals.entry(what).or_default() += 1;
    }
}

/// Above 0, and at most 1.
fn uniform() -> f64 {
    (f64::from(RandomState::new().hash_one(0) as u32) + 1.0) / 2_f64.powi(32)
}

fn accepted(what: &'static str, response: Result<Response>) -> Step<Response> {
    let response = response.map_err(|error| format!("{what}: {error}"))?;
    match (response.status, response.header("retry-after").and_then(|seconds| seconds.parse().ok())) {
        (101 | 200..300 | 304, _) => Ok(response),
        (429 | 503, Some(seconds)) => Err(Stop::Refused { what, retry_after: Duration::from_secs(seconds) }),
        (status, _) => Err(format!("{what}: status {status} {}", field(&response.body, "title")).into()),
    }
}

/// What a `busy` or `error` frame means.
fn rejection(what: &'static str, frame: &str) -> Stop {
    match field(frame, "retry_after_ms").parse() {
        Ok(ms) => Stop::Refused { what, retry_after: Duration::from_millis(ms) },
        Err(_) => Stop::Failed(format!("{what}: {}", field(frame, "title"))),
    }
}

/// Like a browser, it repeats a request if the server has closed a kept-alive connection.
async fn fetch(http: &mut Option<Connection>, address: SocketAddr, target: &str, headers: &str, body: &str) -> Result<Response> {
    if let Some(connection) = http
        && let Ok(response) = connection.request(target, headers, body).await
    {
        return Ok(response);
    }
    http.insert(Connection::open(address).await?).request(target, headers, body).await
}

impl Customer {
    pub(crate) fn new(inbox: &Rc<Inbox>, address: SocketAddr, pattern: Pattern) -> Self {
        let due = inbox.returns_due.get() + pattern.returning;
        inbox.returns_due.set(due.fract());
        let known = if due >= 1.0 { inbox.visitors.borrow_mut().pop_front() } else { None };
        let retries_until = Instant::now() + Duration::from_secs_f64(pattern.retry_s);
        let inbox = Rc::clone(inbox);
        let loads_files = pattern.widget;
        Self { inbox, address, pattern, known, retries_until, loads_files, place_ms: None, http: None }
    }

    pub(crate) fn skip_files(&mut self) {
        self.inbox.tally.borrow_mut().without_files += u64::from(std::mem::take(&mut self.loads_files));
    }

    /// Counts the outcome. True if the customer was served.
    pub(crate) async fn visit(mut self, gate: Option<Gate>) -> bool {
        let outcome = self.open_and_talk(gate).await;
        let (mut tally, mut visitors) = (self.inbox.tally.borrow_mut(), self.inbox.visitors.borrow_mut());
        match outcome {
            Ok(visitor) => {
                tally.served += 1;
                tally.returned += u64::from(self.known.is_some());
                visitors.extend((visitor.visits < VISITS_MAX).then_some(visitor));
                return true;
            }
            Err(Stop::Refused { .. }) => {
                tally.refused += 1;
                visitors.extend(self.known);
            }
            Err(Stop::Failed(failure)) => tally.fail(failure, 1),
        }
        false
    }

    /// Waits as a refusal asks, or gives up.
    async fn wait_out(&self, stop: Stop) -> Step<()> {
        let Stop::Refused { what, retry_after } = stop else { return Err(stop) };
        self.inbox.count_refusal(what);
        // An admitted customer does not give up.
        if what != "message" && Instant::now() + retry_after > self.retries_until {
            return Err(stop);
        }
        sleep(retry_after).await;
        Ok(())
    }

    async fn load_files(&mut self) -> Step<()> {
        let files = self.inbox.files.borrow().clone();
        // A file with a version in its address is cached for good.
        for path in files.into_iter().filter(|path| self.known.is_none() || !path.contains("?v=")) {
            let mut headers = "Accept-Encoding: gzip, deflate, br, zstd\r\n".to_owned();
            if let (Some(_), Some(etag)) = (&self.known, self.inbox.etags.borrow().get(&path)) {
                headers += &format!("If-None-Match: {etag}\r\n");
            }
            let response = accepted("file", fetch(&mut self.http, self.address, &format!("GET {path}"), &headers, "").await)?;
            if let Some(etag) = response.header("etag") {
                self.inbox.etags.borrow_mut().entry(path).or_insert_with(|| etag.to_owned());
            }
        }
        Ok(())
    }

    /// As `console/app/chat/waiting-line.ts`: whether there is a line, which has then called this customer.
    async fn check_turn(&mut self) -> Step<bool> {
        let target = format!("GET /v1/web/waiting_line?inbox={}", self.inbox.name);
        let body = fetch(&mut self.http, self.address, &target, "", "").await?.body;
        let [Ok(now_ms), Ok(turn_ms), Ok(head_start_ms)] =
            ["now_ms", "turn_ms", "head_start_ms"].map(|name| field(&body, name).parse::<f64>())
        else {
            return Ok(false);
        };
        let early_ms = *self.place_ms.get_or_insert_with(|| now_ms + head_start_ms * uniform().ln()) - turn_ms;
        if early_ms <= 0.0 {
            return Ok(true);
        }
        let pause_ms = early_ms.clamp(1_000.0, 15_000.0) * (0.75 + uniform() / 2.0);
        Err(Stop::Refused { what: "line", retry_after: Duration::from_secs_f64(pause_ms / 1e3) })
    }

    async fn connect(&mut self) -> Step<Page> {
        // A returning visitor has seen their last contact end, so they wait like a new one.
        let minds_line = self.pattern.widget && self.pattern.hello;
        let called = if minds_line && self.check_turn().await? { "&called=1" } else { "" };
        let (inbox, mut session) = (self.inbox.name, String::new());
        let visitor = self.known.as_ref().map(|known| format!(r#""visitor":"{}""#, known.id));
        let (path, hello) = if self.pattern.hello {
            let resume = self.known.as_ref().map(|known| format!("&resume={}", known.conversation)).unwrap_or_default();
            (format!("/v1/web/ws?inbox={inbox}{resume}{called}"), format!(r#""session":{{{}}}"#, visitor.unwrap_or_default()))
        } else {
            let body = format!(r#"{{"inbox":"{inbox}"{}}}"#, visitor.map(|visitor| format!(",{visitor}")).unwrap_or_default());
            session = accepted("session", fetch(&mut self.http, self.address, "POST /v1/web/sessions", "", &body).await)?.body;
            ("/v1/web/ws".to_owned(), format!(r#""token":"{}""#, field(&session, "token")))
        };
        let mut socket = Connection::open(self.address).await?;
        accepted("socket", socket.upgrade(&path).await)?;
        // A refusal may have closed the socket already, and is then still there to be read.
        let _ = socket.send(&format!(r#"{{"type":"hello",{hello},"after":0}}"#)).await;
        loop {
            let frame = socket.receive().await.map_err(|error| format!("hello: {error}"))?;
            match field(&frame, "type") {
                "session" => session = frame,
                "welcome" => return Ok(Page { socket, session }),
                "error" | "busy" => return Err(rejection("hello", &frame)),
                _ => {}
            }
        }
    }

    /// What the widget of 0.1.0 asks about the queue and the agent. The page goes on without an answer.
    async fn ask(&self, http: &mut Option<Connection>, token: &str, path: &str) -> Result<()> {
        let (target, headers) = (format!("GET /v1/web/{path}"), format!("Authorization: Bearer {token}\r\n"));
        match accepted("lookup", fetch(http, self.address, &target, &headers, "").await) {
            Ok(_) => {}
            Err(Stop::Refused { what, .. }) => self.inbox.count_refusal(what),
            Err(Stop::Failed(failure)) => return Err(failure),
        }
        Ok(())
    }

    async fn open_and_talk(&mut self, gate: Option<Gate>) -> Step<Visitor> {
        while self.loads_files
            && let Err(stop) = self.load_files().await
        {
            self.wait_out(stop).await?;
        }
        let Page { mut socket, session } = loop {
            match self.connect().await {
                Ok(page) => break page,
                Err(stop) => self.wait_out(stop).await?,
            }
        };
        let (has_lookups, is_held, token) = (self.pattern.widget && !self.pattern.hello, gate.is_some(), field(&session, "token"));
        // Thousands of held pages would run out of files with a second connection each.
        let (mut http, (lookups, mut wanted)) = (self.http.take().filter(|_| !is_held), mpsc::channel::<String>(16));
        let look_up = async {
            while let Some(path) = wanted.recv().await {
                self.ask(&mut http, token, &path).await?;
                http.take_if(|_| is_held && wanted.is_empty());
            }
            Ok(())
        };
        let talk = async {
            let lookups = Some(lookups).filter(|_| has_lookups);
            self.talk(&mut socket, gate, |path| drop(lookups.as_ref().map(|lookups| lookups.try_send(path.to_owned())))).await
        };
        let n = tokio::try_join!(talk, look_up).map(|(n, ())| n);
        socket.close().await;
        let visits = self.known.as_ref().map_or(0, |known| known.visits) + 1;
        Ok(Visitor { id: field(&session, "visitor").into(), conversation: field(&session, "conversation").into(), n: n?, visits })
    }

    /// Returns the number of the last item.
    async fn talk(&self, socket: &mut Connection, gate: Option<Gate>, look_up: impl Fn(&str)) -> Step<u32> {
        ["hours", "availability", "call"].into_iter().for_each(&look_up);
        let mut permit = None;
        match gate {
            Some(Gate { permit, begin: Some(mut begin) }) => {
                drop(permit);
                loop {
                    tokio::select! {
                        _ = begin.changed() => break,
                        frame = socket.receive() => frame.map_err(|error| format!("an open page: {error}"))?,
                    };
                }
            }
            Some(gate) => permit = Some(gate.permit),
            None => {}
        }
        let (mut newest, visit) = self.known.as_ref().map_or((0, 0), |known| (known.n, known.visits));
        let (mut asked, mut answered) = (0, 0);
        // The command that waits for its acknowledgement.
        let mut command = Some(format!(r#"{{"type":"begin","client_msg_id":"{visit}-0"}}"#));
        socket.send(command.as_deref().unwrap_or_default()).await?;
        loop {
            let what = if asked == 0 { "begin" } else { "message" };
            let frame = socket.receive().await.map_err(|error| format!("{what}: {error}"))?;
            let of = |name| field(&frame, name);
            match of("type") {
                "ack" => {
                    command = None;
                    permit.take();
                }
                "busy" => {
                    self.wait_out(rejection(what, &frame)).await?;
                    socket.send(command.as_deref().unwrap_or_default()).await?;
                }
                "error" => return Err(format!("{what}: {}", of("title")).into()),
                "item" if of("n").parse().is_ok_and(|n: u32| n > newest) => {
                    newest += 1;
                    if of("n").parse() != Ok(newest) {
                        return Err("a gap in the transcript".to_owned().into());
                    }
                    match of("kind") {
                        "queued" | "ended" => ["hours", "availability"].into_iter().for_each(&look_up),
                        "assigned" => look_up(&format!("agent?n={newest}")),
                        "agent" => answered += 1,
                        _ => {}
                    }
                    if of("kind") == "ended" {
                        let is_served = of("exit") == "served" && answered == ANSWERS;
                        return if is_served { Ok(newest) } else { Err(format!("{} after {answered} answers", of("exit")).into()) };
                    }
                    if self.pattern.widget && of("kind") == "agent" {
                        if !self.pattern.hello {
                            socket.send(&format!(r#"{{"type":"ack","n":{newest}}}"#)).await?;
                        }
                        if answered == 1 {
                            socket.send(r#"{"type":"typing"}"#).await?;
                        }
                    }
                }
                _ => {}
            }
            if command.is_none() && asked == answered && asked < ANSWERS {
                asked += 1;
                let text = format!(r#"{{"type":"message","client_msg_id":"{visit}-{asked}","text":"Where is my parcel?"}}"#);
                socket.send(command.insert(text)).await?;
            }
        }
    }
}
