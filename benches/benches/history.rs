//! One tenant at a steady rate of contacts, without sockets or agents: whether the history keeps up, and what its writer costs.
//!
//! A contact is a new customer's messages and their leaving. Each line of output covers ten seconds. At the end, a report and a
//! search are timed. The data goes to `TMPDIR`.
//!
//! `cargo bench -p tidegate-benches --bench history -- RATE SECONDS MESSAGES [POSTGRES_URL]`; by default 3900, 30 and 6, on SQLite.

use futures_util::stream::{self, StreamExt};
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, UNIX_EPOCH};
use tidegate_matcher::allocator::LargeTables;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::Ingress;
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_router::auth::Role;
use tidegate_router::node::NodeHandle;
use tidegate_server::Server;
use tokio::time::{Instant, sleep_until};

#[global_allocator]
static ALLOCATOR: LargeTables<mimalloc::MiMalloc> = LargeTables(mimalloc::MiMalloc);

const TENANT: TenantId = TenantId(1);
const TENANT_TABLE: &str =
    "[[tenant]]\nid = 1\nsize = 'large'\npolicy = 'policy.toml'\n[[tenant.inbox]]\nname = 'shop'\naccount = 1\n";
const POLICY: &str = "name = 'shop'\ndefault_queue = 'shop'\ndefault_class = 'regular'\nidle_close_after = '1min'\n\
                      [[class]]\nname = 'regular'\n[[queue]]\nname = 'shop'\n";
/// Customers who are served at the same time. Beyond that, arrivals wait and the rate falls.
const AT_ONCE: usize = 1_024;
const PERIOD: Duration = Duration::from_secs(10);
const TOKEN: &str = "token-of-the-history-benchmark-0123456789";

/// Says whether every input was taken.
async fn visit(node: &NodeHandle, number: u64, messages: u64) -> bool {
    // Ids are scattered, as those of the channels are.
    let id = u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
    let (conversation, customer) = (ConversationId(id), CustomerId((id >> 64) as u64));
    let mut is_taken = true;
    for n in 0..=messages {
        let text = format!("Where is order {number}? 还没发货");
        let act = if n < messages { InboundAct::Message { body: text.as_bytes() } } else { InboundAct::Leave };
        let inbound =
            Inbound { account: AccountId(1), conversation, event: EventId(id ^ u128::from(n + 1)), customer, known_n: 0, act };
        is_taken &= matches!(node.accept(TENANT, inbound).await, Ok(Outcome::Done { .. }));
    }
    is_taken
}

/// Milliseconds of CPU of the history's writing thread and of the whole process; then the milliseconds for which that thread has
/// waited for a core, and the kilobytes that it has written.
fn costs() -> [f64; 4] {
    let of = |task: &Path| {
        let stat = fs::read_to_string(task.join("stat")).unwrap_or_default();
        // User and system time, in hundredths of a second.
        let fields = stat.rsplit(") ").next().unwrap_or("").split(' ').skip(11).take(2);
        10.0 * fields.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>()
    };
    let threads = fs::read_dir("/proc/self/task").expect("threads").flatten().map(|thread| thread.path());
    let writers = threads.filter(|thread| fs::read_to_string(thread.join("comm")).is_ok_and(|name| name.trim_end() == "history"));
    let writers: Vec<_> = writers.collect();
    let field = |file: &str, place: usize| -> f64 {
        let texts = writers.iter().filter_map(|thread| fs::read_to_string(thread.join(file)).ok());
        texts.filter_map(|text| text.split_whitespace().nth(place)?.parse::<f64>().ok()).sum()
    };
    [writers.iter().map(|thread| of(thread)).sum(), of(Path::new("/proc/self")), field("schedstat", 1) / 1e6, field("io", 3) / 1e3]
}

fn resident_mib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").expect("a process");
    status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) >> 10
}

fn metric(node: &NodeHandle, name: &str) -> u64 {
    node.gauges().exported().into_iter().find(|(own, ..)| own.strip_prefix("tidegate_history_") == Some(name)).expect(name).2
}

async fn run(node: &NodeHandle, rate: u64, seconds: u64, messages: u64) {
    let (began, served, refused) = (Instant::now(), AtomicU64::new(0), AtomicU64::new(0));
    let due = |number: u64| began + Duration::from_micros(number * 1_000_000 / rate);
    let numbers = (0..rate * seconds).take_while(|_| began.elapsed().as_secs() <= seconds);
    let load = stream::iter(numbers).for_each_concurrent(AT_ONCE, async |number| {
        sleep_until(due(number)).await;
        let counter = if visit(node, number, messages).await { &served } else { &refused };
        counter.fetch_add(1, Ordering::Relaxed);
    });
    // It goes on until the history has stored everything.
    let report = async {
        println!(
            "seconds\tcontacts\tper_s\trefused\tlag_ms\tunindexed\twriter_ms_each\tprocess_ms_each\tresident_mib\tcore_wait_ms_each\twritten_kb_each"
        );
        let (mut before, mut cpu_before) = (0, costs());
        loop {
            tokio::time::sleep(PERIOD).await;
            let (count, cpu, elapsed) = (served.load(Ordering::Relaxed), costs(), began.elapsed().as_secs());
            let [writer, process, core_wait, written] = [0, 1, 2, 3].map(|at| (cpu[at] - cpu_before[at]) / (count - before) as f64);
            let (lag, unindexed) = (metric(node, "lag_milliseconds"), metric(node, "index_backlog_contacts"));
            let (per_second, refused) = ((count - before) / PERIOD.as_secs(), refused.load(Ordering::Relaxed));
            println!(
                "{elapsed}\t{count}\t{per_second}\t{refused}\t{lag}\t{unindexed}\t{writer:.3}\t{process:.3}\t{}\t{core_wait:.3}\t{written:.1}",
                resident_mib()
            );
            if count == before && elapsed > seconds && lag < 5_000 {
                return println!("the writer needed {:.3} ms for each of {count} contacts", cpu[0] / count as f64);
            }
            (before, cpu_before) = (count, cpu);
        }
    };
    tokio::join!(load, report);
}

/// Sends a request five times, and prints how long each response took.
fn time_request(address: &str, name: &str, path: &str) {
    let request = format!("GET /v1/tenants/1/{path} HTTP/1.0\r\nAuthorization: Bearer {TOKEN}\r\n\r\n");
    let times = [(); 5].map(|()| {
        let began = Instant::now();
        let mut response = String::new();
        let mut socket = TcpStream::connect(address).expect("a connection");
        socket.write_all(request.as_bytes()).and_then(|()| socket.read_to_string(&mut response)).expect("a response");
        assert_eq!(response.split(' ').nth(1), Some("200"), "{response}");
        began.elapsed()
    });
    println!("{name}: {times:.0?}");
}

fn wall_ms() -> u128 {
    UNIX_EPOCH.elapsed().expect("a clock").as_millis()
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let number = |at: usize, default: u64| arguments.get(at).map_or(default, |text| text.parse().expect("a number"));
    let database = arguments.get(3).map(|url| format!("history.url = '{url}'\n")).unwrap_or_default();
    let home = tempfile::tempdir().expect("a temporary directory");
    let file = home.path().join("tidegate.toml");
    fs::write(&file, format!("data_dir = 'data'\nretain_gib = 1\n{database}{TENANT_TABLE}")).expect("written");
    fs::write(home.path().join("policy.toml"), POLICY).expect("written");
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let builder = Server::builder().config_file(file).listen("127.0.0.1:0").admin_token("bench", Role::Admin, TOKEN);
        let server = builder.start().await.expect("it starts");
        let seconds = number(1, 30);
        let fifth_ms = u128::from(seconds) * 200;
        let from_ms = wall_ms() + 2 * fifth_ms;
        run(server.cells.of(TENANT), number(0, 3_900), seconds, number(2, 6)).await;
        let address = server.base().replace("http://", "");
        let report = format!("reports/queues?from_ms={from_ms}&to_ms={}", from_ms + fifth_ms);
        time_request(&address, "a report on the middle fifth", &report);
        time_request(&address, "a search for one order", "history?q=12345");
        server.drain().await.expect("it drains");
    });
}
