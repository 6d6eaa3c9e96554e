//! A tenant with a million customers and ten million do-not-call entries. Memory and times are printed, and never asserted.

mod nightly {
    use crate::serve::campaigns::{Client, LINE, site_with};
    use crate::serve::configured::Site;
    use crate::support::node::Node;
    use crate::support::sip::until;
    use serde_json::json;
    use std::ops::Range;
    use std::time::Instant;

    const WRITERS: usize = 8;
    const ENTRIES_AT_ONCE: usize = 50_000;
    const LOOKUPS: usize = 1_000;

    fn number(at: usize) -> String {
        format!("+1{}", 2_000_000_000 + at)
    }

    fn create(node: &Node, customers: Range<usize>) {
        std::thread::scope(|scope| {
            for first in 0..WRITERS {
                let api = Client::of(node);
                let own = customers.clone().skip(first).step_by(WRITERS);
                let customer = |at| json!({ "name": format!("Customer {at}"), "emails": [format!("c{at}@example.com")], "external_ids": [format!("u{at}")] });
                scope.spawn(move || own.for_each(|at| drop(api.ok("POST", "customers", customer(at)))));
            }
        });
    }

    /// Starts the node again, and looks customers up all over the directory.
    fn restart(site: &Site, node: Node, customers: usize) -> Node {
        assert!(node.terminate().0.success());
        let began = Instant::now();
        let node = site.start();
        until("readiness", || (node.admin_request("GET", "/readyz", Site::ADMIN, "", "").status == 200).then_some(()));
        let start = began.elapsed();
        let api = Client::of(&node);
        let look_up = |at: usize| {
            let began = Instant::now();
            assert_eq!(api.get(&format!("customers?email=c{at}@example.com"))["customers"][0]["name"], format!("Customer {at}"));
            began.elapsed()
        };
        let mut times: Vec<_> = (0..customers).step_by(customers.div_ceil(LOOKUPS)).map(look_up).collect();
        times.sort_unstable();
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).expect("its status");
        let memory = status.lines().find(|line| line.starts_with("RssAnon")).expect("its memory");
        let [median, p99] = [50, 99].map(|percent| times[times.len() * percent / 100]);
        println!("{customers} customers: start {start:?}, look-up {median:?} (p99 {p99:?}), {memory}");
        node
    }

    /// `TIDEGATE_DIRECTORY_SIZE` replaces the million.
    #[test]
    fn a_tenant_holds_a_million_customers_and_ten_million_entries() {
        let is_full = std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1");
        let usual = if is_full { 1_000_000 } else { 50_000 };
        let customers = std::env::var("TIDEGATE_DIRECTORY_SIZE").map_or(usual, |count| count.parse().expect("a number"));
        let site = site_with(LINE);
        let node = site.start();
        create(&node, 0..customers / 10);
        let node = restart(&site, node, customers / 10);
        let began = Instant::now();
        create(&node, customers / 10..customers);
        println!("the rest took {:?}", began.elapsed());
        let node = restart(&site, node, customers);

        let entries = 10 * customers;
        let api = Client::of(&node);
        let began = Instant::now();
        for first in (0..entries).step_by(ENTRIES_AT_ONCE) {
            let addresses: Vec<_> = (first..first + ENTRIES_AT_ONCE).map(number).collect();
            assert_eq!(api.ok("POST", "do-not-call", json!({ "addresses": addresses }))["added"], ENTRIES_AT_ONCE);
        }
        println!("{entries} entries took {:?}", began.elapsed());
        let node = restart(&site, node, customers);
        let api = Client::of(&node);
        assert_eq!(api.get("do-not-call")["count"], entries);
        assert_eq!([0, entries - 1, entries].map(|at| api.is_listed(&number(at))), [true, true, false]);
        assert_eq!(api.ok("PUT", "customers/u7/block", json!(null))["blocked"], true);
    }
}
