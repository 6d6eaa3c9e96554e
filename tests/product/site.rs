//! The real server in this process: its files, its clock, and requests to it.
//!
//! Log time stands still unless [`Site::set_time`] moves it, so a script gives the same result on a fast and on a loaded machine.

use super::failure::{Check, Checked, Failure};
use super::faults::{Fault, Proxy};
use super::peers::Peers;
use super::secrets;
use super::wait::{PATIENCE, wait_for};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::ffi::OsStr;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_core::Tenant as Machine;
use tidegate_harness::http::Request;
use tidegate_model::input::{Input, SeatAct, SeatInput};
use tidegate_model::output::Effect;
use tidegate_model::{CommandId, SeatId, TenantId};
use tidegate_router::cell::{CellHandle, Retain};
use tidegate_router::http::{Rate, RateLimits};
use tidegate_router::log_time::{ClockLimits, ClockSource};
use tidegate_server::Server;
use tidegate_server::channels::Registry;
use tidegate_server::config::{self, Environment};
use tokio::runtime::Runtime;

pub(crate) const MINUTE_MS: u64 = 60_000;
pub(crate) const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// Monday, 1 January 2035, 09:00 UTC.
pub(crate) const START_MS: u64 = 2_051_222_400_000 + 9 * HOUR_MS;
pub(crate) const SEATS: u32 = 3;
pub(crate) const AI_QUEUE: &str = "assistant";
pub(crate) const PHONE_QUEUE: &str = "phone";
/// The queues that agents transfer to.
pub(crate) const QUEUES: [&str; 4] = ["chat", "live", "mail", "office"];
pub(crate) const RETENTION_DAYS: u64 = 30;
pub(crate) const FOLLOW_UP_MS: u64 = 3 * DAY_MS;
/// The administrator's token.
pub(crate) const ADMIN: &str = "0123456789abcdef0123456789abcdef";

/// One of sixteen policies.
#[derive(Clone, Copy, Default)]
pub(crate) struct Policy(pub u32);

impl Policy {
    pub(crate) fn is_async(self, queue: &str) -> bool {
        queue == "mail" || (queue == "chat" && self.0 & 1 == 0)
    }

    /// Whether a queue refuses new contacts. Only `live` does, outside its hours.
    pub(crate) fn refuses(queue: &str, at_ms: u64) -> bool {
        let is_sunday = (at_ms / DAY_MS + 4).is_multiple_of(7);
        queue == "live" && (is_sunday || !(6..22).contains(&(at_ms % DAY_MS / HOUR_MS)))
    }

    pub(crate) fn text(self) -> String {
        let quiet = if self.0 & 2 == 0 { "quiet_after = '30min'" } else { "" };
        let wrap_up = if self.0 & 4 == 0 { "2min" } else { "0s" };
        let queue = |name: &str| {
            let own = match name {
                "chat" => quiet,
                "live" => "hours = 'shop'\nclosed = 'refuse'",
                "mail" => "hours = 'shop'\nclosed = 'wait'",
                PHONE_QUEUE if self.0 & 8 != 0 => "exclusive = true",
                _ => "",
            };
            let (who, wrap_up) = if name == AI_QUEUE { ("ai", "0s") } else { ("not ai", wrap_up) };
            format!(
                "[[queue]]\nname = '{name}'\nasync = {}\noffer_timeout = '5min'\nwrap_up = '{wrap_up}'\nfollow_up_within = '{}s'\n{own}\n\
                 step = [{{ name = 'all', who = '{who}' }}]\n",
                self.is_async(name),
                FOLLOW_UP_MS / 1_000
            )
        };
        let head = "name = 'shop'\ndefault_queue = 'chat'\ndefault_class = 'all'\nclass = [{ name = 'all' }]\nskills = ['ai']\n\
                    hours = [{ name = 'shop', zone = 'UTC', open = { mon-sat = '06:00-22:00' } }]\n";
        head.to_owned() + &QUEUES.map(queue).concat() + &[AI_QUEUE, PHONE_QUEUE].map(queue).concat()
    }
}

/// Milliseconds since the Unix epoch.
struct Clock(AtomicU64);

impl ClockSource for Clock {
    fn monotonic_ns(&self) -> u64 {
        (self.wall_ms() - START_MS) * 1_000_000
    }

    fn wall_ms(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

/// The words of [`Site::new_word`] in a text.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("zq").filter_map(|(at, _)| text.get(at..at + 8))
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Names and contents.
pub(crate) type Files = Vec<(&'static str, Vec<u8>)>;

pub(crate) struct Site {
    /// The server has a runtime of its own, whose end closes all its files.
    running: RefCell<Option<(Server, Runtime)>>,
    pub peers: Peers,
    directory: tempfile::TempDir,
    clock: Arc<Clock>,
    proxy: RefCell<Proxy>,
    last_number: Cell<u64>,
}

impl Site {
    pub(crate) fn open(fault: Option<Fault>, files: impl FnOnce(&Peers) -> Files) -> Checked<Self> {
        let site = Self {
            running: RefCell::new(None),
            peers: Peers::start(),
            directory: tempfile::tempdir().expect("a temporary directory"),
            clock: Arc::new(Clock(AtomicU64::new(START_MS))),
            proxy: RefCell::new(Proxy::new(fault)),
            last_number: Cell::new(0),
        };
        for (name, content) in files(&site.peers) {
            std::fs::write(site.path(name), content).expect("written");
        }
        site.start().map(|()| site)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn start(&self) -> Checked {
        let unlimited = Rate { per_second: 1_000_000, burst: 1_000_000 };
        let rates = RateLimits { token: unlimited, address: unlimited, failures: unlimited };
        let checked = config::read_for(&self.path("tidegate.toml"), &Environment::default(), &Registry::default());
        let mut checked = checked.map_err(|error| Check::Server.failed(format!("{error:#}")))?;
        // What is limited by size and not by age gets limits that a few weeks reach.
        checked.retain = Retain::Bytes(2 << 20);
        checked.tenants.iter_mut().for_each(|tenant| (tenant.limits.customers, tenant.limits.dedup_events) = (32, 1_024));
        let builder = Server::builder().checked(checked).rates(rates).clock(self.clock.clone());
        let runtime = Runtime::new().expect("a runtime");
        let started = runtime.block_on(runtime.spawn(builder.start())).expect("no panic");
        let server = started.map_err(|error| Check::Server.failed(format!("the start failed: {error:?}")))?;
        self.running.replace(Some((server, runtime)));
        Ok(())
    }

    fn stop(&self) -> Checked {
        let Some((server, runtime)) = self.running.take() else { return Ok(()) };
        let drained = runtime.block_on(async { tokio::time::timeout(PATIENCE, server.drain()).await });
        runtime.shutdown_background();
        Check::Server.require(matches!(drained, Ok(Ok(()))), || format!("the drain failed: {drained:?}"))
    }

    pub(crate) fn restart(&self, downtime_ms: u64, while_stopped: impl FnOnce() -> Checked) -> Checked {
        self.stop()?;
        wait_for("the data directory to be free", || Ok(tidegate_journal::RealDisk::open(self.path("data/keys")).ok().map(drop)))?;
        while_stopped()?;
        self.clock.0.fetch_add(downtime_ms, Ordering::SeqCst);
        self.start()
    }

    /// Starts again from the files as they were while it ran, which is what a killed process leaves.
    pub(crate) fn crash(&self, downtime_ms: u64) -> Checked {
        let (data, image) = (self.path("data"), self.path("crashed"));
        let run = |program: &str, arguments: &[&OsStr]| Command::new(program).args(arguments).output().expect(program);
        let listing = || run("find", &[data.as_ref(), "-printf".as_ref(), "%p %s %T@\n".as_ref()]).stdout;
        wait_for("a copy of one moment", || {
            let before = listing();
            drop(std::fs::remove_dir_all(&image));
            let is_copied = run("cp", &["-a".as_ref(), data.as_ref(), image.as_ref()]).status.success();
            Ok((is_copied && listing() == before).then_some(()))
        })?;
        self.restart(downtime_ms, || {
            std::fs::rename(&data, self.path(&format!("drained-{}", self.new_number()))).expect("moved");
            std::fs::rename(&image, &data).expect("moved");
            Ok(())
        })
    }

    pub(crate) fn address(&self) -> String {
        self.running.borrow().as_ref().expect("it runs").0.base().replace("http://", "")
    }

    pub(crate) fn sip(&self) -> SocketAddr {
        self.running.borrow().as_ref().and_then(|(server, _)| server.listener("sip")).expect("a SIP listener")
    }

    /// A server would make one after so many bytes of log. It lets the old log go.
    pub(crate) fn request_snapshot(&self) {
        self.with_cell(|cell, _| cell.request_snapshot());
    }

    fn with_cell<T>(&self, use_it: impl FnOnce(&CellHandle, &Runtime) -> T) -> T {
        let running = self.running.borrow();
        let (server, runtime) = running.as_ref().expect("it runs");
        use_it(server.cells.first().cell(), runtime)
    }

    /// Looks inside, for timing and sizes only. What users see is read over HTTP.
    pub(crate) fn inspect<T: Send + 'static>(&self, tenant: u32, read: impl FnOnce(&Machine) -> T + Send + 'static) -> Checked<T> {
        self.with_cell(|cell, _| cell.query_wait(TenantId(tenant), read))
            .map_err(|error| Check::Server.failed(format!("{error:?}")))
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.clock.wall_ms()
    }

    /// Log time advances by a limited step between two readings, so it is read after each.
    pub(crate) fn set_time(&self, to_ms: u64) {
        self.with_cell(|cell, _| {
            while self.now_ms() < to_ms {
                self.clock.0.store(to_ms.min(self.now_ms() + ClockLimits::default().step_max.0), Ordering::SeqCst);
                assert_eq!(cell.log_time().0, self.now_ms());
            }
        });
    }

    pub(crate) fn next_deadline_ms(&self, tenant: u32) -> Checked<u64> {
        self.inspect(tenant, |machine| machine.next_deadline().map_or(u64::MAX, |at| at.0))
    }

    /// Logs an entry that is refused, and waits for it. The tenant has then decided all earlier ones, and seen the time.
    pub(crate) fn flush(&self, tenant: u32) -> Checked {
        let input = Input::Seat(SeatInput { seat: SeatId(u64::from(SEATS) + 1), command: CommandId(1), act: SeatAct::Ready });
        let outcome = self.with_cell(|cell, runtime| runtime.block_on(cell.submit(TenantId(tenant), &input)));
        outcome.map(drop).map_err(|error| Check::Server.failed(format!("{error:?}")))
    }

    /// Waits until no timer is due and every message has left.
    pub(crate) fn settle(&self, tenant: u32) -> Checked {
        let is_sending = |machine: &Machine| machine.open_effects().iter().any(|row| matches!(row.2, Effect::Deliver { .. }));
        wait_for("timers and deliveries", || {
            if self.next_deadline_ms(tenant)? <= self.now_ms() {
                self.flush(tenant)?;
            }
            Ok((!self.inspect(tenant, is_sending)? && self.next_deadline_ms(tenant)? > self.now_ms()).then_some(()))
        })
    }

    /// It is larger each time.
    pub(crate) fn new_number(&self) -> u64 {
        self.last_number.replace(self.last_number.get() + 1)
    }

    /// A word that occurs nowhere else. It has no digits, because mail that differs only in digits counts as automatic.
    pub(crate) fn new_word(&self) -> String {
        let number = self.new_number();
        let letter = |place: u32| char::from(b"bcdfghjklmnprtvw"[(number >> (4 * place)) as usize % 16]);
        "zq".chars().chain((0..6).rev().map(letter)).collect()
    }

    /// A body that is a string is an e-mail, and a response that is a string is a calendar.
    pub(crate) fn request(&self, token: &str, method: &str, path: &str, mut body: Value) -> Checked<(u16, Value)> {
        if let Some(status) = self.proxy.borrow_mut().intercept(method, path, token, &mut body, self.now_ms()) {
            return Ok((status, Value::Null));
        }
        let address = &*self.address();
        let mut request = Request::new(address, method, path).close().timeout(PATIENCE);
        if !token.is_empty() {
            request = request.bearer(token);
        }
        if method == "POST" {
            request = request.header("idempotency-key", &self.new_word());
        }
        request = match &body {
            Value::Null => request.body(""),
            Value::String(mail) => request.header("content-type", "message/rfc822").body(mail),
            json => request.header("content-type", "application/json").body(json.to_string()),
        };
        let response = request.send(address).map_err(|error| Check::Server.failed(format!("{method} {path}: {error}")))?;
        if std::env::var_os("TIDEGATE_TRACE").is_some() {
            eprintln!("{} ms: {method} {path} {body}: {} {}", self.now_ms() - START_MS, response.status, response.body);
        }
        secrets::are_not_in(path, &format!("{}{}", response.head, response.body))?;
        if response.head.contains("text/calendar") {
            return Ok((response.status, response.body.into()));
        }
        Ok((response.status, serde_json::from_str(&response.body).unwrap_or_default()))
    }

    /// A request that must succeed.
    pub(crate) fn demand(&self, token: &str, method: &str, path: &str, body: Value) -> Checked<Value> {
        self.expect_or(&[], token, method, path, body).map(Option::unwrap_or_default)
    }

    /// A request that may also be refused with one of these statuses.
    pub(crate) fn expect_or(&self, refusals: &[u16], token: &str, method: &str, path: &str, body: Value) -> Checked<Option<Value>> {
        match self.request(token, method, path, body.clone())? {
            (200..300, answer) => Ok(Some(answer)),
            (status, _) if refusals.contains(&status) => Ok(None),
            (status, answer) => {
                let check = if [401, 404, 410].contains(&status) { Check::Lifetime } else { Check::Server };
                Err(Failure { status: Some(status), ..check.failed(format!("{method} {path} {body}: {status} {answer}")) })
            }
        }
    }

    pub(crate) fn get(&self, token: &str, path: &str) -> Checked<Value> {
        self.demand(token, "GET", path, Value::Null)
    }

    /// A page of the history, once that has caught up.
    pub(crate) fn get_current(&self, token: &str, path: &str) -> Checked<Value> {
        wait_for(path, || Ok(self.expect_or(&[503], token, "GET", path, Value::Null)?.filter(|page| page["current"] != false)))
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        // Ends the server's threads, since one process may make hundreds of runs.
        drop(self.stop());
    }
}
