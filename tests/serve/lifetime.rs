//! A node that has served many customers needs no more memory, and restarts no slower, than one that has served few.

mod nightly {
    use crate::support::node::{Answer, Serve};
    use crate::support::sip::until;
    use futures_util::stream::{self, StreamExt};
    use std::fs;
    use std::ops::Range;
    use std::path::Path;
    use std::time::{Duration, Instant};
    use tidegate_model::ids::{AccountId, ConversationId, CustomerId, EventId, TenantId};
    use tidegate_model::input::{Inbound, InboundAct};
    use tidegate_model::output::Outcome;
    use tidegate_model::port::Ingress;
    use tidegate_router::auth::Role;
    use tidegate_router::node::NodeHandle;
    use tidegate_server::Server;

    const TENANT: TenantId = TenantId(1);
    const CONFIGURATION: &str = "data_dir = 'data'\n[[tenant]]\nid = 1\npolicy = 'policy.toml'\n\
                                 [[tenant.inbox]]\nname = 'shop'\naccount = 1\n";
    const POLICY: &str = "name = 'shop'\ndefault_queue = 'shop'\ndefault_class = 'regular'\nidle_close_after = '1s'\n\
                          [[class]]\nname = 'regular'\n[[queue]]\nname = 'shop'\n";
    const TOKEN: &str = "0123456789abcdef0123456789abcdef";
    /// Customers who are served at the same time.
    const AT_ONCE: usize = 256;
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

    /// Serves more customers in this process, and then restarts the binary on the same directory.
    fn serve(home: &Path, customers: Range<u64>) -> Cost {
        let (runtime, file) = (tokio::runtime::Runtime::new().expect("a runtime"), home.join("tidegate.toml"));
        let builder = Server::builder().config_file(&file).listen("127.0.0.1:0").admin_token("ops", Role::Admin, TOKEN);
        let server = runtime.block_on(builder.start()).expect("it starts");
        let (node, total, began) = (server.cells.of(TENANT).clone(), customers.end, Instant::now());
        runtime.block_on(stream::iter(customers).for_each_concurrent(AT_ONCE, |number| visit(&node, number)));
        let open = || runtime.block_on(node.query(TENANT, |machine| machine.conversations())).expect("an answer");
        until("every conversation to close", || (open() == 0).then_some(()));
        println!("{total} customers served after {:?}", began.elapsed());
        // This load is far above what sockets allow, so the history may be well behind. Memory is measured when it has caught up.
        let lag =
            || node.gauges().exported().into_iter().find(|(name, ..)| *name == "tidegate_history_lag_entries").expect("a metric").2;
        let mut left = lag();
        while left > 0 {
            left = until("the history to go on", || Some(lag()).filter(|now| *now < left));
        }
        until("idle conversations to leave memory", || (node.cell().transcripts().size().conversations < 150_000).then_some(()));
        let serving_kib = resident_kib("self");
        query(&server, total);
        let first = runtime.block_on(node.transcript(TENANT, ids(0).0, 0, 10)).expect("a transcript");
        assert!(
            first.iter().any(|item| *item.body == *text(0).as_bytes()),
            "the first customer's message cannot be read: {first:?}"
        );
        assert_eq!(node.keys().expect("keys").len(), total);
        println!("{total} customers after {:?}; {:?}", began.elapsed(), node.cell().transcripts().size());
        drop(node);
        runtime.block_on(server.drain()).expect("it drains");
        drop(runtime);

        let restart = |_| {
            let began = Instant::now();
            let node = Serve::on(&home.join("data")).arg("-c").arg(&file).start();
            let cost = (began.elapsed(), resident_kib(&node.pid()));
            assert!(node.terminate().0.success());
            cost
        };
        let (restart, restarted_kib) = (0..3).map(restart).min().expect("three restarts");
        let cost = Cost { serving_kib, restarted_kib, restart };
        println!("{total} customers: {cost:?}");
        cost
    }

    /// `TIDEGATE_CUSTOMERS` replaces the five million.
    #[test]
    fn five_million_customers_cost_little_more_than_half_a_million() {
        let total = std::env::var("TIDEGATE_CUSTOMERS").map_or(5_000_000, |count| count.parse().expect("a number"));
        let home = tempfile::tempdir().expect("a temporary directory");
        fs::write(home.path().join("tidegate.toml"), CONFIGURATION).expect("written");
        fs::write(home.path().join("policy.toml"), POLICY).expect("written");
        let (few, many) = (serve(home.path(), 0..total / 10), serve(home.path(), total / 10..total));
        let growth = [
            many.serving_kib as f64 / few.serving_kib as f64,
            many.restarted_kib as f64 / few.restarted_kib as f64,
            many.restart.div_duration_f64(few.restart),
        ];
        assert!(growth.iter().all(|growth| *growth <= GROWTH_MAX), "{growth:.2?} times as much: {few:?}, then {many:?}");
    }
}
