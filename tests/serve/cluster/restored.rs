//! All nodes are lost: the cluster goes on from a backup of the node that its list names first.

use super::stand::Stand;
use crate::serve::talk::{meet, page_items, soon, told};
use crate::support::run::tidegate;
use std::ffi::OsStr;
use tidegate_channels::client::{DeskClient, WebClient};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_cluster_goes_on_from_a_backup_of_its_first_node() {
    let mut stand = Stand::new();
    stand.leader();
    let mut page = stand.node(1).customer().await;
    let mut desk = stand.node(2).desk("Lin").await;
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("one")).await;
    let last = soon("an answer", desk.send_text(&claim.claim, "two")).await.n;
    // The node that is copied has heard of it.
    let mut first = WebClient::connect(&stand.node(0).base(), page.token(), 0).await.expect("a page");
    page_items(&mut first, last).await;
    let (data, backup) = (stand.directory(0), stand.token_file().with_file_name("backup"));
    tidegate([OsStr::new("backup"), data.as_ref(), backup.as_ref()]).ends(0, &[]);
    for at in 0..3 {
        stand.kill(at);
        stand.empty(at);
    }
    tidegate([OsStr::new("restore"), backup.as_ref(), data.as_ref()]).ends(0, &[]);
    stand.restart_all();
    stand.leader();

    for at in 0..3 {
        let mut again = WebClient::connect(&stand.node(at).base(), page.token(), 0).await.expect("a page");
        let items = page_items(&mut again, last).await;
        let said: Vec<_> = told(&items).into_iter().filter(|(_, kind, _)| matches!(*kind, "customer" | "agent")).collect();
        assert_eq!(said.iter().map(|(_, _, text)| *text).collect::<Vec<_>>(), ["one", "two"], "node {at}");
    }
    for at in 0..3 {
        desk.move_to(&stand.node(at).base());
        assert!(desk.resume().await.is_err(), "node {at} takes a desk token from before the restore");
    }
    // Only the restored node knew at its start which tokens are good.
    let token = stand.node(0).line["agents"][0]["token"].as_str().expect("a token");
    let mut desk = soon("the desk", DeskClient::sign_in(&stand.node(2).base(), token)).await;
    soon("the page", page.resume()).await;
    soon("a message", page.send_text("three")).await;
    // Any of them may die again.
    let leader = stand.leader();
    stand.kill(leader);
    let other = (leader + 1) % 3;
    desk.move_to(&stand.node(other).base());
    soon("the desk at another node", desk.resume()).await;
    soon("end", desk.end(&claim.claim)).await;
    page.move_to(&stand.node(other).base());
    soon("the page at another node", page.resume()).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
}
