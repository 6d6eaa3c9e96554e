//! Provider accounts on the real binary: their health in status and metrics, and surveys for their customers.

use crate::serve::talk::{soon, take};
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::support::node::{PATIENCE, Serve};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

/// The example node with an account at this platform and more policy.
fn serve(dir: &Path, platform: &Platform, policy: &str) -> Serve {
    let config = include_str!("../../examples/serve/tidegate.toml").to_owned() + &account(platform);
    let policy = include_str!("../../examples/serve/policy.toml").to_owned() + policy;
    for (name, text) in [("tidegate.toml", config.as_str()), ("policy.toml", policy.as_str())].into_iter().chain(SECRETS) {
        std::fs::write(dir.join(name), text).expect("written");
    }
    Serve::on(&dir.join("data")).arg("--config").arg(dir.join("tidegate.toml"))
}

fn metric(metrics: &str, name: &str, label: &str) -> Option<f64> {
    let line = metrics.lines().find(|line| line.starts_with(name) && line.contains(label))?;
    line.rsplit(' ').next()?.parse().ok()
}

#[tokio::test]
async fn missing_ca_certificates_show_in_status_metrics_and_the_log() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let none = tempfile::tempdir().expect("a temporary directory");
    std::fs::write(none.path().join("empty.pem"), "").expect("written");
    // Nothing is sent, so this address is never called.
    let serve = serve(dir.path(), &Platform::at("https://provider.example"), "");
    let node = serve.env("SSL_CERT_FILE", none.path().join("empty.pem")).env("SSL_CERT_DIR", none.path()).start();
    let account = node.get("/v1/status").json()["accounts"][0].take();
    assert_eq!((&account["name"], &account["state"]), (&json!("service"), &json!("failing")), "{account}");
    assert!(account["last_error"]["message"].as_str().is_some_and(|error| error.contains("ca-certificates")), "{account}");
    let metrics = node.get("/metrics").text;
    assert_eq!(metric(&metrics, "tidegate_provider_up", "account=\"service\""), Some(0.0));
    assert_eq!(metric(&metrics, "tidegate_provider_accounts_failing", ""), Some(1.0));
    assert!(node.terminate().1.contains("no CA certificates"));
}

#[tokio::test]
async fn a_wechat_customer_is_told_once_that_we_are_closed_and_until_when() {
    // Open only on the third day from now.
    let opening = jiff::Timestamp::UNIX_EPOCH + UNIX_EPOCH.elapsed().expect("after 1970") + Duration::from_secs(72 * 3_600);
    let weekday = opening.strftime("%a").to_string().to_lowercase();
    let hours = format!("\n[[hours]]\nname = \"office\"\nzone = \"UTC\"\nopen = {{ {weekday} = \"09:00-10:00\" }}\n");
    for (closed, ending) in [("refuse", "Please write again when we are open."), ("wait", "will reply when we open.")] {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let platform = Platform::start(&[]);
        let serve = serve(dir.path(), &platform, &hours);
        let policy = std::fs::read_to_string(dir.path().join("policy.toml")).expect("the policy");
        let policy = policy.replace("\n[[queue]]\n", &format!("\n[[queue]]\nhours = \"office\"\nclosed = \"{closed}\"\n"));
        std::fs::write(dir.path().join("policy.toml"), policy).expect("written");
        let node = serve.start();
        introduced(&platform, &node).await;
        let notice = async |customer| {
            while platform.phone(customer).await.is_empty() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        assert!(platform.say("wang", "订单到哪了").await);
        tokio::time::timeout(PATIENCE, notice("wang")).await.expect("the notice");
        assert!(platform.say("wang", "有人吗").await && platform.say("ann", "Where is my order, please?").await);
        tokio::time::timeout(PATIENCE, notice("ann")).await.expect("the notice");
        let (wang, ann) = (platform.phone("wang").await, platform.phone("ann").await);
        let notices: Vec<_> = wang.iter().filter(|text| text.contains("非服务时间")).collect();
        assert!(notices.len() == 1 && notices[0].contains(&opening.strftime("%-m月%-d日").to_string()), "{wang:?}");
        let until = format!("We are closed until {}, 09:00 (UTC+00:00).", opening.strftime("%A %-d %B"));
        assert!(ann[0].starts_with(&until) && ann[0].ends_with(ending), "{ann:?}");
    }
}

#[tokio::test]
async fn a_wechat_customer_gets_a_peak_plans_offer_and_accepts_it() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let platform = Platform::start(&[]);
    let plan = "\n[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'sales', wait_over = '0s', action = 'callback' }]\n";
    let node = serve(dir.path(), &platform, plan).start();
    introduced(&platform, &node).await;
    let on =
        node.admin_request("POST", "/v1/tenants/1/peak-plans/rush/on", &node.admin(), "application/json", r#"{"lasts_s":600}"#);
    assert_eq!(on.status, 200, "{}", on.text);
    let told = async |count| {
        while platform.phone("wang").await.len() < count {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        platform.phone("wang").await.remove(count - 1)
    };
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("ann", "Where is my order, please?").await);
    take(&mut desk).await;
    soon("a pause", desk.pause("lunch")).await;
    assert!(platform.say("wang", "订单到哪了").await);
    assert!(tokio::time::timeout(PATIENCE, told(1)).await.expect("the offer").contains("回复 1"));
    assert!(platform.say("wang", "1").await);
    assert!(tokio::time::timeout(PATIENCE, told(2)).await.expect("the confirmation").contains("您的位置会保留"));
    let contacts = node.get("/v1/tenants/1/contacts").json();
    let conversation = contacts["contacts"][1]["conversation"].as_str().expect("the second contact");
    assert!(node.get(&format!("/v1/tenants/1/conversations/{conversation}/messages")).text.contains("callback_asked"));
    assert!(platform.phone("ann").await.is_empty(), "the first customer met a free agent");
}

#[tokio::test]
async fn a_wechat_customer_is_surveyed_and_the_answers_are_counted() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let platform = Platform::start(&[]);
    let node = serve(dir.path(), &platform, "\n[[survey]]\nasks = [\"solved\", \"satisfied\"]\n").start();
    introduced(&platform, &node).await;
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "订单到哪了").await);
    let claim = take(&mut desk).await.claim;
    soon("the reply", desk.send_text(&claim, "明天到")).await;
    soon("the end", desk.end(&claim)).await;
    let asked = async {
        while platform.phone("wang").await.len() < 2 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(PATIENCE, asked).await.expect("the survey");
    let phone = platform.phone("wang").await;
    assert!(phone[0] == "明天到" && phone[1].contains("您的问题解决了吗"), "{phone:?}");
    assert!(platform.say("wang", "1 4").await);

    let metrics = node.get("/metrics").text;
    assert_eq!(metric(&metrics, "tidegate_provider_up", "account=\"service\""), Some(1.0));
    assert_eq!(metric(&metrics, "tidegate_provider_inbound_total", "callbacks_taken"), Some(2.0));
    assert!(metric(&metrics, "tidegate_provider_replies_total", "\"sent\"") >= Some(1.0));
    assert_eq!(node.terminate().0.code(), Some(0));
    let out = tidegate(["outcomes", &dir.path().join("data").display().to_string(), "--json"]).ends(0, &[]).out;
    let all = serde_json::from_str::<Value>(&out).expect("JSON")["tenants"][0]["all"].take();
    assert_eq!((&all["contacts"], &all["confirmed"]), (&json!(1), &json!(1)), "the answer began no contact: {all}");
    assert_eq!((&all["surveys"]["satisfied"], &all["surveys"]["answered"]["of"]), (&json!([0, 0, 0, 1, 0]), &json!(0)));
}
