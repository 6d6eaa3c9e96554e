//! A node that has served many customers needs no more memory, and restarts no slower, than one that has served few.

/// The binary's allocator, because this measures the memory of a server in the tests' own process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

mod nightly {
    use crate::support::node::{Answer, Serve};
    use crate::support::sip::until;
    use futures_util::stream::{self, StreamExt};
    use std::fs;
    use std::ops::Range;
    use std::path::Path;
    use std::time::{Duration, Instant};
    use tempfile::TempDir;
    use tidegate_model::ids::{AccountId, ConversationId, CustomerId, EventId, TenantId};
    use tidegate_model::input::{Inbound, InboundAct};
    use tidegate_model::output::Outcome;
    use tidegate_model::port::Ingress;
    use tidegate_router::auth::Role;
    use tidegate_router::node::NodeHandle;
    use tidegate_server::Server;
    use tokio::runtime::Runtime;

    const TENANT: TenantId = TenantId(1);
    const CONFIGURATION: &str = "data_dir = 'data'\n[[tenant]]\nid = 1\npolicy = 'policy.toml'\n\
                                 [[tenant.inbox]]\nname = 'shop'\naccount = 1\n";
    const POLICY: &str = "name = 'shop'\ndefault_queue = 'shop'\ndefault_class = 'regular'\nidle_close_after = '1s'\n\
                          [[class]]\nname = 'regular'\n[[queue]]\nname = 'shop'\n";
    const TOKEN: &str = "0123456789abcdef0123456789abcdef";
    /// Customers who are served at the same time.
    const AT_ONCE: usize = 256;
    /// Customers between two looks at the history's lag.
    const WAVE: u64 = 10_000;
    const GROWTH_MAX: f64 = 1.5;

    #[derive(Debug)]
    struct Cost {
        serving_kib: u64,
        restarted_kib: u64,
        restart: Duration,
    }

    fn resident_kib(process: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{process}/status")).expect("a process");
        let field = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
        field.and_then(|kib| kib.parse().ok()).expect("its resident memory")
    }

    /// The CPU time of the history's writing thread, without the threads that hash words for it.
    fn writer_time() -> Duration {
        let threads = fs::read_dir("/proc/self/task").expect("threads").flatten().map(|thread| thread.path());
        let writers =
            threads.filter(|thread| fs::read_to_string(thread.join("comm")).is_ok_and(|name| name.trim_end() == "history"));
        let time_ns = |thread: &Path| fs::read_to_string(thread.join("schedstat")).ok()?.split(' ').next()?.parse::<u64>().ok();
        Duration::from_nanos(writers.filter_map(|thread| time_ns(&thread)).sum())
    }

    /// Ids are hashes, as those of the channels are.
    fn ids(customer: u64) -> (ConversationId, CustomerId) {
        let hash = *blake3::hash(&customer.to_le_bytes()).as_bytes();
        let conversation = u128::from_le_bytes(std::array::from_fn(|at| hash[at]));
        (ConversationId(conversation), CustomerId(u64::from_le_bytes(std::array::from_fn(|at| hash[16 + at]))))
    }

    fn text(customer: u64) -> String {
        format!("Where is order {customer}? 还没发货")
    }

    /// Checks the history's answers at this size, and prints how long each takes at best.
    fn query(server: &Server, total: u64) {
        let get = |path: &str| {
            Answer::of(&server.base()["http://".len()..], "GET", &format!("/v1/tenants/1/{path}"), TOKEN, "", "").json()
        };
        let timed = |what: &str, path: &str| {
            let once = |_| (Instant::now(), get(path));
            let (took, answer) =
                (0..3).map(once).map(|(began, answer)| (began.elapsed(), answer)).min_by_key(|(took, _)| *took).expect("three");
            println!("{total} customers: {what} in {took:?}");
            answer
        };
        for count in [total / 150, total / 5] {
            let began = get(&format!("history/{count}"))["began_ms"].as_i64().expect("a time");
            let to = jiff::Timestamp::from_millisecond(began + 1).expect("a time");
            let report = timed(&format!("a report of {count} contacts"), &format!("reports/queues?from=2020-01-01&to={to}"));
            assert!(report["total"]["abandoned"].as_u64() >= Some(count), "{report}");
        }
        for (words, found) in [("order+7", 1), ("order", 50), ("%E5%8F%91%E8%B4%A7", 50), ("refund", 0)] {
            assert_eq!(timed(words, &format!("history?q={words}"))["contacts"].as_array().map(Vec::len), Some(found), "{words}");
        }
    }

    async fn visit(node: &NodeHandle, number: u64) {
        let (conversation, customer) = ids(number);
        let text = text(number);
        for (event, act) in [(1, InboundAct::Message { body: text.as_bytes() }), (2, InboundAct::Leave)] {
            let event = EventId(conversation.0 ^ event);
            let inbound = Inbound { account: AccountId(1), conversation, event, customer, known_n: 0, act };
            let outcome = node.accept(TENANT, inbound).await;
            assert!(matches!(outcome, Ok(Outcome::Done { .. })), "customer {number} was refused: {outcome:?}");
        }
    }

    /// Serves more customers, and returns this process's memory afterwards.
    fn serve(runtime: &Runtime, server: &Server, customers: Range<u64>) -> u64 {
        let (node, total, began) = (server.cells.of(TENANT), customers.end, Instant::now());
        let lag =
            || node.gauges().exported().into_iter().find(|(name, ..)| *name == "tidegate_history_lag_entries").expect("a metric").2;
        let wait_for_history = |lag_max| {
            let mut left = lag();
            while left > lag_max {
                left = until("the history to go on", || Some(lag()).filter(|now| *now < left));
            }
        };
        // Without sockets, customers come faster than any database stores them. The backlog would be measured, not the node's age.
        for first in customers.step_by(WAVE as usize) {
            let wave = stream::iter(first..total.min(first + WAVE));
            runtime.block_on(wave.for_each_concurrent(AT_ONCE, |number| visit(node, number)));
            wait_for_history(4 * WAVE);
            if (first + WAVE).is_multiple_of(total / 10) {
                let (kib, took, writer) = (resident_kib("self"), began.elapsed(), writer_time());
                println!("{} customers: {kib} KiB after {took:?}; the history's writer has run for {writer:?}", first + WAVE);
            }
        }
        let open = || runtime.block_on(node.query(TENANT, |machine| machine.conversations())).expect("an answer");
        until("every conversation to close", || (open() == 0).then_some(()));
        wait_for_history(0);
        until("idle conversations to leave memory", || (node.cell().transcripts().size().conversations < 150_000).then_some(()));
        let serving_kib = resident_kib("self");
        query(server, total);
        let first = runtime.block_on(node.transcript(TENANT, ids(0).0, 0, 10)).expect("a transcript");
        assert!(
            first.iter().any(|item| *item.body == *text(0).as_bytes()),
            "the first customer's message cannot be read: {first:?}"
        );
        assert_eq!(node.keys().expect("keys").len(), total);
        serving_kib
    }

    /// Runs `work` on a new server in this process, and returns its directory when it has stopped.
    fn with_server<T>(work: impl FnOnce(&Runtime, &Server) -> T) -> (TempDir, T) {
        let (home, runtime) = (tempfile::tempdir().expect("a temporary directory"), Runtime::new().expect("a runtime"));
        fs::write(home.path().join("tidegate.toml"), CONFIGURATION).expect("written");
        fs::write(home.path().join("policy.toml"), POLICY).expect("written");
        let builder = Server::builder().config_file(home.path().join("tidegate.toml")).listen("127.0.0.1:0");
        let server = runtime.block_on(builder.admin_token("ops", Role::Admin, TOKEN).start()).expect("it starts");
        let result = work(&runtime, &server);
        runtime.block_on(server.drain()).expect("it drains");
        (home, result)
    }

    /// The best of three starts of the binary.
    fn cost(home: &Path, serving_kib: u64) -> Cost {
        let restart = |_| {
            let began = Instant::now();
            let node = Serve::on(&home.join("data")).arg("-c").arg(home.join("tidegate.toml")).start();
            let cost = (began.elapsed(), resident_kib(&node.pid()));
            assert!(node.terminate().0.success());
            cost
        };
        let (restart, restarted_kib) = (0..3).map(restart).min().expect("three restarts");
        Cost { serving_kib, restarted_kib, restart }
    }

    /// `TIDEGATE_CUSTOMERS` replaces the five million.
    #[test]
    fn five_million_customers_cost_little_more_than_half_a_million() {
        let total = std::env::var("TIDEGATE_CUSTOMERS").map_or(5_000_000, |count| count.parse().expect("a number"));
        // As in the binary. Huge pages would add the same 200 MB to both sizes, and hide growth.
        rustix::thread::disable_transparent_huge_pages(true).expect("small pages");
        // Both sizes are measured on the process's first server, so that nothing of an earlier one counts.
        let (mut old, [few_kib, many_kib]) =
            with_server(|runtime, server| [0..total / 10, total / 10..total].map(|customers| serve(runtime, server, customers)));
        let (young, _) = with_server(|runtime, server| serve(runtime, server, 0..total / 10));
        let (few, many) = (cost(young.path(), few_kib), cost(old.path(), many_kib));
        let growth = [
            many.serving_kib as f64 / few.serving_kib as f64,
            many.restarted_kib as f64 / few.restarted_kib as f64,
            many.restart.div_duration_f64(few.restart),
        ];
        println!("{growth:.2?} times as much: {few:?}, then {many:?}");
        let has_grown = growth.iter().any(|growth| *growth > GROWTH_MAX);
        old.disable_cleanup(has_grown);
        assert!(!has_grown, "the data is kept in {}", old.path().display());
    }
}
