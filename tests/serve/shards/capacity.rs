//! Capacity grows with shards. Each node is held to the same CPU quota, so that one machine can stand for four.

mod nightly {
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::serve::talk::soon;
    use std::fs;
    use std::io;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::{Duration, Instant};
    use tidegate_channels::client::{AutoAnswer, Begin, Handling, NewVisitor, OfferSeen, WebClient, serve};
    use tokio::task::JoinSet;

    /// A fifth of a core. With a longer period, throttling would look like a stall to the node's health check.
    const QUOTA_US: u32 = 2_000;
    const PERIOD_US: u32 = 10_000;
    /// For each shard. Each starts a new contact as soon as the last has ended. Fewer do not saturate a release build.
    const CUSTOMERS: usize = 48;
    /// Of each tenant, with three places each.
    const AGENTS: u64 = 24;
    const MESSAGES: usize = 6;
    const WARM_UP: Duration = Duration::from_secs(5);
    const MEASURED: Duration = Duration::from_secs(20);
    /// Nothing but the CPU may limit a node.
    const UNLIMITED: &str = "[admission]\nenabled = false\n[web]\nsessions_per_second = 100000\n\
                             [desk]\nframes_per_second = 100000\nframes_burst = 100000\n";

    /// A cgroup with the quota, below the test's own. It can be removed only after its process has ended.
    struct Quota(PathBuf);

    impl Quota {
        fn new(shard: u32) -> io::Result<Self> {
            let own = fs::read_to_string("/proc/self/cgroup")?;
            let path_of = |controller: &str| {
                let mut lines = own.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/"));
                lines.find(|(controllers, _)| controllers.split(',').any(|one| one == controller)).map(|(_, path)| path)
            };
            let (parent, settings) = match (path_of("cpu"), path_of("")) {
                (Some(path), _) => (
                    Path::new("/sys/fs/cgroup/cpu").join(path),
                    vec![("cpu.cfs_period_us", PERIOD_US.to_string()), ("cpu.cfs_quota_us", QUOTA_US.to_string())],
                ),
                (_, Some(path)) => (Path::new("/sys/fs/cgroup").join(path), vec![("cpu.max", format!("{QUOTA_US} {PERIOD_US}"))]),
                _ => return Err(io::ErrorKind::Unsupported.into()),
            };
            let path = parent.join(format!("tidegate-test-{}-{shard}", std::process::id()));
            fs::create_dir(&path)?;
            let quota = Self(path);
            settings.iter().try_for_each(|(file, value)| fs::write(quota.0.join(file), value))?;
            Ok(quota)
        }

        /// The periods so far, and those in which the quota ran out.
        fn periods(&self) -> [u64; 2] {
            let counts = fs::read_to_string(self.0.join("cpu.stat")).expect("the cgroup's counts");
            ["nr_periods ", "nr_throttled "]
                .map(|name| counts.lines().find_map(|line| line.strip_prefix(name)?.parse().ok()).expect(name))
        }
    }

    impl Drop for Quota {
        fn drop(&mut self) {
            drop(fs::remove_dir(&self.0));
        }
    }

    /// Accepts at once, and stays until the customer leaves.
    struct Agent;

    impl AutoAnswer for Agent {
        fn offered(&mut self, _: &OfferSeen) -> Handling {
            Handling { accept: true, ring: Duration::ZERO, talk: Duration::from_secs(3_600), wrap_up: Duration::ZERO }
        }
    }

    async fn customer(base: String, inbox: String, served: Arc<AtomicU64>) {
        let visitor = NewVisitor { inbox, ..NewVisitor::default() };
        loop {
            let mut page = soon("a page", WebClient::open(&base, &visitor, None)).await;
            soon("begin", page.begin(&Begin::default())).await;
            soon("an agent", page.wait_assigned()).await;
            for _ in 0..MESSAGES {
                soon("a message", page.send_text("Where is my parcel?")).await;
            }
            soon("leave", page.leave()).await;
            page.close().await;
            served.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Contacts a second that so many shards of one node serve. Customers connect to their own shard, or evenly to all.
    async fn capacity(quotas: &[Quota], is_direct: bool) -> f64 {
        let agent =
            |seat| format!("[[tenant.agent]]\nseat = {seat}\nname = 'A{seat}'\nskills = {{ sales = 8, support = 8 }}\nunits = 3\n");
        let tenants = (1..).zip(quotas).map(|(tenant, _)| (tenant, (3..=AGENTS).map(agent).collect())).collect();
        let stand = Stand::start(Plan { tenants, more: UNLIMITED.into(), ..Plan::of(&vec![1; quotas.len()], 0) });
        let (served, mut clients) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
        for (shard, quota) in (1..).zip(quotas) {
            let name = format!("s{shard}a");
            let last = format!("/v1/tenants/{shard}/agents/{AGENTS}");
            stand.until("the roster", || stand.ask(&name, "GET", &last, &serde_json::Value::Null).status == 200);
            for seat in 1..=AGENTS {
                let mut desk = stand.desk(&name, shard, seat).await;
                clients.spawn(async move {
                    serve(&mut desk, &mut Agent, std::future::pending()).await.expect("the desk stays connected");
                });
            }
            fs::write(quota.0.join("cgroup.procs"), stand.node(&name).pid()).expect("the node joins its cgroup");
            for at in 0..CUSTOMERS {
                let entry = if is_direct { name.clone() } else { format!("s{}a", at % quotas.len() + 1) };
                clients.spawn(customer(stand.node(&entry).base(), format!("shop{shard}"), Arc::clone(&served)));
            }
        }
        run(&mut clients, WARM_UP).await;
        let (before, periods, began) =
            (served.load(Ordering::Relaxed), Vec::from_iter(quotas.iter().map(Quota::periods)), Instant::now());
        run(&mut clients, MEASURED).await;
        let rate = (served.load(Ordering::Relaxed) - before) as f64 / began.elapsed().as_secs_f64();
        for (quota, [all_before, throttled_before]) in quotas.iter().zip(periods) {
            let [all, throttled] = quota.periods();
            let (all, throttled) = (all - all_before, throttled - throttled_before);
            assert!(
                throttled * 2 > all,
                "the quota ran out in only {throttled} of {all} periods, so something else limits the node"
            );
        }
        clients.shutdown().await;
        rate
    }

    /// Lets the clients work for so long. None may end.
    async fn run(clients: &mut JoinSet<()>, duration: Duration) {
        if let Ok(ended) = tokio::time::timeout(duration, clients.join_next()).await {
            panic!("a client ended: {ended:?}");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn four_shards_serve_at_least_three_times_as_much_as_one() {
        let quotas: io::Result<Vec<_>> = (1..=4).map(Quota::new).collect();
        let quotas =
            quotas.unwrap_or_else(|error| tidegate_harness::skip(&format!("no cgroup with a CPU quota can be made: {error}")));
        let (one, four) = (capacity(&quotas[..1], true).await, capacity(&quotas, true).await);
        let spread = capacity(&quotas, false).await;
        println!("contacts a second at a fifth of a core for each shard: one {one:.1}, four {four:.1}, {:.2} times", four / one);
        println!("four, with customers at any node: {spread:.1}, {:.2} times", spread / one);
        assert!(spread > one, "one shard served {one:.1} contacts a second, and four through any node {spread:.1}");
        assert!(one > 0.0 && four >= 3.0 * one, "one shard served {one:.1} contacts a second, and four {four:.1}");
    }
}
