//! Profiles, tags, presence, colleagues and an agent's search.

use super::{ask, get, ok, text};
use crate::serve::access::link;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_channels::client::WebClient;

#[tokio::test(flavor = "multi_thread")]
async fn a_profile_and_tags_are_the_desks_to_see_and_are_searched_and_erased() {
    let site = Site::new();
    let node = site.start();
    let [lin, chen] = ["Lin", "Chen"].map(|name| link(&node, name).expect("a link"));
    let session = text(&ok(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" }))["token"]);
    let (mut page, mut desk) = (soon("a page", WebClient::connect(&node.base(), &session, 0)).await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    let conversation = page.conversation().to_owned();

    let profile = json!({ "name": "Wei 伟", "email": "wei@example.com", "attributes": { "plan": "platinum", "note": "" } });
    let mut body = profile.clone();
    body["client_msg_id"] = json!("p1");
    let outcomes = [(); 2].map(|()| ok(&node, &session, "POST", "web/profile", body.clone())["outcome"].clone());
    assert_eq!(outcomes, ["done", "duplicate"]);
    ask(&node, &session, "POST", "web/profile", json!({ "client_msg_id": "p2", "name": "a\nb" })).problem(422, "bad-field");
    let (tags, presence) =
        (format!("desk/conversations/{conversation}/tags"), format!("desk/conversations/{conversation}/presence"));
    ask(&node, &chen, "PUT", &tags, json!({ "tags": ["vip"] })).problem(403, "foreign-conversation");
    ok(&node, &lin, "PUT", &tags, json!({ "tags": ["vip", "退款"] }));
    let own = get(&node, &session, "web/transcript").to_string();
    assert!(!own.contains("vip") && !own.contains("platinum"), "{own}");

    let directory = get(&node, &chen, "desk/directory");
    assert_eq!(directory["agents"][0], json!({ "seat": "1", "name": "Lin", "presence": "ready", "free": 2, "ai": false }));
    assert_eq!(get(&node, &lin, "desk/directory?q=CH")["agents"][0]["name"], "Chen");
    assert_eq!(get(&node, &lin, "desk/directory?seats=3,ff")["agents"].as_array().map(Vec::len), Some(1));
    assert_eq!(get(&node, &lin, &presence)["connected"], true);
    drop(page);
    until("the page to be gone", || (get(&node, &lin, &presence)["connected"] == false).then_some(()));
    soon("end", desk.end(&claim.claim)).await;
    ok(&node, &lin, "PUT", &tags, json!({ "tags": ["late"] }));
    soon("wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
    ask(&node, &lin, "GET", &format!("desk/contacts?conversation={conversation}"), Value::Null)
        .problem(403, "foreign-conversation");
    node.kill();

    let node = site.start();
    let found = |token: &str, words: &str| {
        let page = until("the history", || {
            Some(get(&node, token, &format!("desk/contacts?q={words}"))).filter(|page| page["current"] == true)
        });
        page["contacts"].as_array().expect("contacts").clone()
    };
    assert_eq!(["platinum", "wei", "late", "plan"].map(|words| found(&lin, words).len()), [1, 1, 1, 0]);
    assert_eq!(found(&chen, "").len(), 0, "Chen did not handle it");
    let items = found(&lin, "vip")[0]["items"].as_array().expect("items").clone();
    let of = |kind: &str| items.iter().find(|item| item["item"] == kind).map(|item| item[kind].clone());
    assert_eq!([of("profile"), of("tags")], [Some(profile), Some(json!(["vip", "退款"]))]);
    let log = std::fs::read(site.path("data/wal-00000001.seg")).expect("the log");
    assert!(!log.windows(8).any(|part| part == b"platinum"));
    ok(&node, Site::ADMIN, "POST", &format!("~/conversations/{conversation}/erase"), json!({}));
    let erased = get(&node, Site::ADMIN, &format!("~/conversations/{conversation}/messages")).to_string();
    assert!(found(&lin, "platinum").is_empty() && !erased.contains("platinum") && !erased.contains("vip"), "{erased}");
}
