//! Customers in WeChat and three nodes: the platform knows one address, the accounts work where the cell is led, and leaders are killed.
//!
//! Judged from outside, by the platform's stand-in in a process of its own: what it was acknowledged, how many tokens it gave, what phones
//! show; and by the transcripts of every node.

use super::stand::Stand;
use crate::serve::files::picture;
use crate::serve::talk::{soon, take};
use crate::serve::wechat::{Platform, SECRETS, account, introduced, logged, reported};
use std::time::Duration;
use tidegate_channels::provider::event::conversation;
use tidegate_model::AccountId;
use tokio::time::sleep;

/// Kills, and pushes around each, by default and nightly.
fn rounds() -> (u32, u32) {
    if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1") { (20, 1_000) } else { (2, 60) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pushes_over_killed_leaders_are_in_the_log_once_and_their_customers_are_answered() {
    let platform = Platform::start(&["--duplicates", "5", "--reorder", "1", "--seed", "618"]);
    let mut stand = Stand::with(&account(&platform), &SECRETS);
    let (rounds, each) = rounds();
    let mut leader = stand.leader();
    // A desk and a customer from before: he is answered after each kill.
    let mut desk = stand.node((leader + 1) % 3).desk("Lin").await;
    introduced(&platform, stand.node((leader + 2) % 3)).await;
    assert!(platform.say("wang", "在吗").await, "taken by a node that does not lead");
    let claim = take(&mut desk).await;
    soon("the answer", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
    let mut acknowledged = Vec::new();
    for round in 0..rounds {
        // Pushes come to a node that lives on, and those of the round before to another one.
        introduced(&platform, stand.node((leader + 1 + round as usize % 2) % 3)).await;
        let say = async |n: u32| {
            let text = format!("{round}.{n}");
            (platform.say(&format!("c{}", n % 7), &text).await, text)
        };
        let before = reported(&platform, "acknowledged").await;
        let all = futures_util::future::join_all((0..each).map(say));
        let killed = async {
            while reported(&platform, "acknowledged").await < before + u64::from(each / 3) {
                sleep(Duration::from_millis(2)).await;
            }
            stand.kill(leader);
        };
        let (said, ()) = tokio::join!(all, killed);
        acknowledged.extend(said.into_iter().filter_map(|(taken, text)| taken.then_some(text)));
        let next = tokio::task::block_in_place(|| stand.leader());
        desk.move_to(&stand.node(next).base());
        soon("the desk", desk.resume()).await;
        assert!(platform.say("wang", &format!("还在吗 {round}")).await);
        let answer = format!("还在 {round}");
        soon("an answer", desk.send_text(&claim.claim, &answer)).await;
        platform.shows("wang", &answer).await;
        tokio::task::block_in_place(|| {
            stand.restart(leader);
            stand.until(leader, "the killed node to serve", |status| status["ready"] == true);
            leader = stand.leader();
        });
    }
    assert_eq!(acknowledged.len() as u32, rounds * each, "none was given up: another node leads within the platform's patience");
    acknowledged.sort();
    for at in 0..3 {
        let mut logged = logged(7, |path| stand.get(at, path));
        logged.sort();
        assert_eq!(logged, acknowledged, "node {at}: each once");
    }
    assert_eq!(platform.phone("wang").await.len() as u32, 1 + rounds, "each answer once");
    assert_eq!(reported(&platform, "tokens").await, 1, "nobody had the token renewed");
}

/// The platform keeps a picture for three days: it is copied at once, to a majority.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_picture_from_wechat_outlives_the_node_that_copied_it() {
    let platform = Platform::start(&[]);
    let mut stand = Stand::with(&account(&platform), &SECRETS);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let mut desk = stand.node(second).desk("Lin").await;
    introduced(&platform, stand.node(third)).await;
    let sent = picture(200_000);
    assert!(platform.sends("wang", sent.clone()).await, "taken by a node that does not lead");
    let claim = take(&mut desk).await;
    let path = format!("/v1/tenants/1/conversations/{}/messages", claim.conversation);
    let seen = || {
        let page = tokio::task::block_in_place(|| stand.get(second, &path));
        page["items"].as_array().expect("items").iter().find_map(|item| item["file"]["file"].as_str().map(str::to_owned))
    };
    let mut file = seen();
    while file.is_none() {
        sleep(Duration::from_millis(20)).await;
        file = seen();
    }
    let file = file.expect("seen");
    stand.kill(leader);
    assert_eq!(soon("the agent's download", desk.download(&file)).await, sent);
}

/// WeCom rings and is pulled: by whoever leads, from where the one before him was.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_leads_pulls_on_where_the_killed_leader_was() {
    let platform = Platform::start(&["--kind", "kefu"]);
    let account =
        account(&platform).replace("tenant.wechat", "tenant.wecom").replace("app_id = ", "open_kfid = \"wkstandin\"\ncorp_id = ");
    let mut stand = Stand::with(&account.replace("app_secret_file", "secret_file"), &SECRETS);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let mut desk = stand.node(second).desk("Lin").await;
    introduced(&platform, stand.node(third)).await;
    assert!(platform.say("wang", "在吗").await, "a bell at a node that does not lead");
    let claim = take(&mut desk).await;
    stand.kill(leader);
    assert!(platform.say("wang", "还在吗").await, "kept by a majority");
    soon("the answer", desk.send_text(&claim.claim, "在的")).await;
    platform.shows("wang", "在的").await;
    let path = format!("/v1/tenants/1/conversations/{:032x}/messages", conversation(AccountId(20), "wang").0);
    for at in [second, third] {
        let mut said = Vec::new();
        while said.len() < 2 {
            let page = stand.get(at, &path);
            let items = page["items"].as_array().expect("items").iter().filter(|item| item["item"] == "from_customer");
            said = items.map(|item| item["text"].as_str().expect("text").to_owned()).collect();
        }
        assert_eq!(said, ["在吗", "还在吗"], "node {at}: each once");
        assert!(stand.directory(at).join("accounts/1-20.note").exists(), "node {at} has the cursor");
    }
    assert_eq!(platform.phone("wang").await, ["在的"], "once");
}
