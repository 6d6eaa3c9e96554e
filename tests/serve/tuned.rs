//! What `tidegate tune` writes is a policy file like any other: checked, loaded and active as the very text.

use crate::support::node::Serve;
use crate::support::run::tidegate;
use serde_json::Value;
use std::fs;
use std::path::Path;

const OPS: &str = "0123456789abcdef0123456789abcdef";

#[test]
fn a_tuned_policy_is_loaded_by_a_running_node_as_it_is() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/serve");
    let put = |name: &str, content: &str| {
        let path = dir.path().join(name);
        fs::write(&path, content).expect("written");
        path.to_str().expect("a path in UTF-8").to_owned()
    };
    put("given.toml", &fs::read_to_string(examples.join("policy.toml")).expect("read"));
    let (scenario, output) = (put("shop.toml", SHOP), put("policy.toml", ""));
    let run =
        ["tune", &scenario, "-o", &output, "--weigh", "abandonment=1", "--reps", "10", "--looks", "60", "--finals", "60", "--json"];
    let found: Value = serde_json::from_str(&tidegate(run).ends(0, &[]).out).expect("JSON");
    assert!(!found["changes"].as_array().expect("changes").is_empty(), "nothing was changed, so nothing is shown: {found}");
    let written = fs::read_to_string(&output).expect("written");
    assert!(written.starts_with("# tidegate tune") && written.contains("# Two queues with relaxation steps"), "{written}");

    let config = fs::read_to_string(examples.join("tidegate.toml")).expect("the example");
    let admin = "[[admin]]\nname = \"ops\"\nscope = \"admin\"\ntoken_file = \"ops.token\"\n\n[[tenant]]";
    put("ops.token", OPS);
    let config = put("tidegate.toml", &config.replacen("[[tenant]]", admin, 1));
    tidegate(["config", "check", &config]).ends(0, &[]);
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let active = node.admin_request("GET", "/v1/tenants/1/policy", OPS, "", "").text;
    let hash = written.lines().find(|line| line.starts_with("# Scenario and policy ")).expect("its comment");
    assert!(active.contains(hash), "{active}");
}

/// The example shop on a busy morning.
const SHOP: &str = r#"
name = "the shop"
policy = "given.toml"
length = "4h"

[[demand]]
name = "sales"
arrivals = { rate = "1/min" }
handle = { kind = "exponential", mean = "5min" }
patience = { kind = "exponential", mean = "3min" }

[[demand]]
name = "support"
arrivals = { rate = "1/min" }
handle = { kind = "exponential", mean = "2min" }
patience = { kind = "exponential", mean = "1min" }

[[group]]
name = "sellers"
skills = { sales = 8, support = 1 }
staffing = { agents = 3 }

[[group]]
name = "helpers"
skills = { sales = 4, support = 9 }
staffing = { agents = 3 }
"#;
