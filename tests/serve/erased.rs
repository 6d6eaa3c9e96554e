//! What people say lies on the disk under keys, and whoever is erased takes his words with him, out of every file.
//!
//! Unique texts are planted by every way in: a page, a desk, files and their names, the platform's API. Then every byte of every file of
//! the node's directory is looked through, while it runs, after `kill -9`, and at the end.

use crate::serve::identity::prove;
use crate::serve::talk::{desk_items, meet, soon};
use crate::serve::tenancy::lifecycle::files_below;
use crate::support::node::{Node, Serve};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

pub const SAID: [&str; 6] =
    ["kestrel-7341 退款", "plover-9920 马上", "heron-1185.txt", "avocet-5528 附件", "osprey-3307 订单", "curlew-6642.txt"];

/// Reads every file below the directory of a node that may be running, and returns their paths.
/// A file that is gone before it is read may have been renamed, so the directory is then listed again.
pub(crate) fn read_each_file(dir: &Path, mut inspect: impl FnMut(&Path, &[u8])) -> BTreeSet<PathBuf> {
    let mut read = BTreeSet::new();
    loop {
        let mut is_complete = true;
        for path in files_below(dir) {
            if read.contains(&path) {
                continue;
            }
            match std::fs::read(&path) {
                Ok(bytes) => {
                    inspect(&path, &bytes);
                    read.insert(path);
                }
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => is_complete = false,
                Err(error) => panic!("{}: {error}", path.display()),
            }
        }
        if is_complete {
            return read;
        }
    }
}

#[test]
fn a_file_that_is_renamed_after_the_listing_is_still_read() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let paths = ["a", "b"].map(|name| dir.path().join(name));
    for (path, text) in paths.iter().zip(["first", "second"]) {
        std::fs::write(path, text).expect("written");
    }
    let mut contents = BTreeSet::new();
    read_each_file(dir.path(), |path, bytes| {
        if contents.is_empty() {
            let other = paths.iter().find(|other| *other != path).expect("two files");
            std::fs::rename(other, dir.path().join("c")).expect("renamed");
        }
        contents.insert(bytes.to_vec());
    });
    assert_eq!(contents, BTreeSet::from([b"first".to_vec(), b"second".to_vec()]));
}

/// Parts of a file in which something was written: files are full of zeroes before they are used, and no text has one.
pub(crate) fn written(bytes: &[u8]) -> Vec<&[u8]> {
    const NOTHING: [u8; 4_096] = [0; 4_096];
    let mut parts = Vec::new();
    let mut begin = 0;
    for (at, chunk) in (0..).step_by(NOTHING.len()).zip(bytes.chunks(NOTHING.len())) {
        if *chunk == NOTHING[..chunk.len()] {
            parts.push(&bytes[begin..at]);
            begin = at + chunk.len();
        }
    }
    parts.push(&bytes[begin..]);
    parts
}

/// An erasure's answer without its counts, which must agree with its lists. Nothing may be uncertain.
#[track_caller]
pub(crate) fn lists_of(mut answer: Value) -> Value {
    let fields = answer.as_object_mut().expect("an answer");
    fields.remove("kept_without_text");
    let [removed, remaining, uncertain] = ["removed", "remaining", "uncertain"].map(|name| fields.remove(name).expect(name));
    let count = |name: &str| answer[name].as_array().map(|list| list.len() as u64);
    assert_eq!(removed["conversations"].as_u64(), count("conversations"));
    assert_eq!(remaining["wrote_in"].as_u64().or(Some(0)), count("wrote_in"));
    assert_eq!(uncertain, json!([]));
    answer
}

/// Looks for what was said in every byte of every file of a node.
#[track_caller]
pub fn assert_nothing_plain(dir: &Path) {
    // The first word of each: a part of a text is a text. And an agent's name, which stands in the log as it is: the look can find something.
    let words = SAID.map(|text| text.split([' ', '.']).next().expect("a word"));
    let mut found = BTreeSet::new();
    let all = read_each_file(dir, |path, bytes| {
        for part in written(bytes) {
            let holds = |word: &str| part.windows(word.len()).any(|window| window == word.as_bytes());
            found.extend(words.iter().chain(&["Lin"]).filter(|word| holds(word)).map(|word| (*word, path.to_owned())));
        }
    });
    assert!(all.len() > 10, "{all:?}");
    let words: BTreeSet<_> = found.iter().map(|(word, _)| *word).collect();
    assert_eq!(words, BTreeSet::from(["Lin"]), "{found:?}");
}

pub fn messages(node: &Node, conversation: &str) -> Vec<Value> {
    let page = node.get(&format!("/v1/tenants/1/conversations/{conversation}/messages")).json();
    let items = page["items"].as_array().expect("items").clone();
    items.into_iter().filter(|item| item["item"] == "from_customer" || item["item"] == "from_seat").collect()
}

fn post(node: &Node, path: &str, body: &Value) -> crate::support::node::Answer {
    node.admin_request("POST", &format!("/v1/tenants/1/{path}"), &node.admin(), "application/json", &body.to_string())
}

#[tokio::test]
async fn nothing_that_was_said_is_in_any_file_and_who_is_erased_is_gone() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let address = node.address();
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text(SAID[0])).await;
    soon("an answer", desk.send_text(&claim.claim, SAID[1])).await;
    let file = soon("an upload", page.upload(SAID[2], "text/plain", SAID[3].into())).await;
    soon("a file", page.send_file(&file)).await;
    let note = soon("an upload", desk.upload(&claim.claim, SAID[5], "text/plain", SAID[3].into())).await;
    let last = soon("a file", desk.send_file(&claim.claim, &note)).await;
    let mut other = node.customer().await;
    soon("another customer", other.send_text(SAID[4])).await;
    assert_nothing_plain(dir.path());
    node.kill();
    assert_nothing_plain(dir.path());

    let node = Serve::at(dir.path(), &address).start();
    let (his, others) = (page.conversation().to_owned(), other.conversation().to_owned());
    let said = messages(&node, &his);
    assert_eq!([&said[0]["text"], &said[1]["text"]], [SAID[0], SAID[1]], "the node itself reads them: {said:?}");
    assert_eq!([&said[2]["file"]["name"], &said[3]["file"]["name"]], [SAID[2], SAID[5]]);
    assert_eq!(soon("a download", page.download(&file.file)).await, SAID[3].as_bytes());
    // Erased: the answer comes once it is done.
    let erased = post(&node, &format!("conversations/{his}/erase"), &json!({}));
    let expected = json!({ "conversations": [his], "linked": [], "wrote_in": [], "wrote_in_complete": true });
    assert_eq!((erased.status, lists_of(erased.json())), (200, expected), "{}", erased.text);
    post(&node, &format!("conversations/{his}/erase"), &json!({})).problem(404, "unknown-customer");
    let said = messages(&node, &his);
    assert_eq!(said.len(), 4, "the items stay");
    for item in &said {
        assert!(item["erased"] == true && item["text"].is_null() && item["file"].is_null(), "{item}");
    }
    assert_eq!(page.download(&file.file).await.expect_err("gone").slug(), "unknown-file");
    assert_eq!(messages(&node, &others)[0]["text"], SAID[4], "nobody else is touched");
    // The desk sees it when it comes back, and both go on.
    soon("the desk again", desk.resume()).await;
    soon("the page again", page.resume()).await;
    let again = soon("a new message", page.send_text("still there?")).await;
    let seen = desk_items(&mut desk, again.n).await.pop().expect("an item");
    assert!(again.n > last.n && seen.text == "still there?", "{seen:?}");
    assert!(node.get("/v1/audit").text.contains("conversation.erase"));
    let (status, told) = node.terminate();
    assert!(status.success(), "{told}");
    assert_nothing_plain(dir.path());

    // The log is whole, and decided again as it was, keys or no keys.
    tidegate([OsStr::new("journal"), "verify".as_ref(), dir.path().as_ref()]).ends(0, &[]);
    let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/review/rules.toml");
    let review = tidegate([OsStr::new("review"), dir.path().as_ref(), "--rules".as_ref(), rules.as_ref(), "--json".as_ref()]);
    let review: Value = serde_json::from_str(&review.ends(0, &[]).out).expect("JSON");
    assert_eq!(review["messages"]["without_text"], 2, "his and the agent's: {review}");
    let replay = || tidegate([OsStr::new("replay"), dir.path().as_ref(), "--json".as_ref()]).ends(0, &[]).out;
    let with_keys = replay();
    assert!(with_keys.contains("decisions_digest"), "{with_keys}");
    std::fs::remove_dir_all(dir.path().join("keys")).expect("removed");
    assert_eq!(replay(), with_keys);
}

#[test]
fn a_stopped_node_erases_by_the_command_line_whoever_the_platform_names() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let begin = |customer: &str| {
        let body = json!({ "account": 1, "customer": customer }).to_string();
        let path = "/v1/tenants/1/conversations";
        let begun = keyed(&node, path, &body, customer);
        let conversation = begun["conversation"].as_str().expect("a conversation").to_owned();
        keyed(&node, &format!("{path}/{conversation}/messages"), &json!({ "text": SAID[0] }).to_string(), customer);
        conversation
    };
    let (wang, li) = (begin("wang"), begin("li"));
    let dir_arg = [OsStr::new("--dir"), dir.path().as_os_str()];
    let erase = |whom: &str| tidegate([OsStr::new("erase"), whom.as_ref()].into_iter().chain(dir_arg).chain(["--json".as_ref()]));
    erase("name:wang").ends(3, &["if the node is running, use its API"]);
    assert!(node.terminate().0.success());
    erase("name:zhang").ends(3, &["there is no key"]);
    erase("wang").ends(2, &["name:"]);
    let told: Value = serde_json::from_str(&erase("name:wang").ends(0, &[]).out).expect("JSON");
    assert_eq!(
        lists_of(told),
        json!({ "tenant": 1, "conversations": [wang], "linked": [], "wrote_in": [], "wrote_in_complete": false })
    );
    erase("name:wang").ends(3, &["there is no key"]);
    tidegate([OsStr::new("audit"), "verify".as_ref(), dir.path().as_ref()]).ends(0, &[]);
    let node = Serve::on(dir.path()).start();
    assert_eq!(messages(&node, &wang)[0]["erased"], true);
    assert_eq!(messages(&node, &li)[0]["text"], SAID[0]);
}

#[tokio::test]
async fn what_proofs_link_is_named_and_goes_along_when_asked() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let mut pages = Vec::new();
    for text in SAID.iter().take(4) {
        let mut page = node.customer().await;
        soon("a message", page.send_text(text)).await;
        pages.push(page.conversation().to_owned());
    }
    // The first and the third have nothing in common but the second one.
    for (at, by, value) in
        [(0, "phone", "+8613800138000"), (1, "phone", "+8613800138000"), (1, "union_id", "w"), (2, "union_id", "w")]
    {
        prove(&node, &pages[at], &json!({ "by": by, "value": value, "account": 1 })).await;
    }
    let token = dir.path().join("admin.token");
    std::fs::write(&token, node.admin()).expect("written");
    let base = node.base();
    let erase = |whom: &str, more: &[&str]| {
        let at = ["erase", whom, "--at", &base, "--token-file", token.to_str().expect("UTF-8")];
        tidegate(at.into_iter().chain(more.iter().copied())).ends(0, &[]).out
    };
    let erased = |at: usize| messages(&node, &pages[at])[0]["erased"] == true;
    let told = erase(&pages[0], &[]);
    assert!(
        told.contains("1 conversation(s)") && told.contains("--linked") && pages[1..3].iter().all(|id| told.contains(id)),
        "{told}"
    );
    assert_eq!([0, 1, 2, 3].map(erased), [true, false, false, false]);

    // By one that is gone, and a second time there is nobody left.
    let told: Value = serde_json::from_str(&erase(&pages[0], &["--linked", "--json"])).expect("JSON");
    let gone: BTreeSet<_> = told["conversations"].as_array().expect("conversations").iter().filter_map(Value::as_str).collect();
    assert_eq!((gone, &told["linked"]), (pages[1..3].iter().map(String::as_str).collect(), &json!([])));
    assert_eq!([0, 1, 2, 3].map(erased), [true, true, true, false], "a stranger is not touched");
    post(&node, &format!("conversations/{}/erase", pages[0]), &json!({ "linked": true })).problem(404, "unknown-customer");
    post(&node, &format!("conversations/{}/erase", pages[3]), &json!({ "linked": 1 })).problem(422, "bad-field");
}

pub fn keyed(node: &Node, path: &str, body: &str, key: &str) -> Value {
    let kind = format!("application/json\r\nidempotency-key: {key}-key");
    let answer = node.admin_request("POST", path, &node.admin(), &kind, body);
    assert!(answer.status < 300, "{}", answer.text);
    answer.json()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_linked_conversations_of_a_customer_are_erased_in_a_second_step() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let post = |path: &str, body: Value| crate::serve::resources::post(&node, &node.admin(), path, body).json();
    let conversations = ["u1", "u2"].map(|customer| {
        let made = post("~/contacts", json!({ "account": 1, "customer": customer, "attributes": { "order": 7 } }));
        made["conversation"].as_str().expect("an id").to_owned()
    });
    for conversation in &conversations {
        prove(&node, conversation, &json!({ "by": "phone", "value": "+8613800138000", "account": 1 })).await;
    }
    assert_eq!(post("~/customers/u1/erase", json!({}))["linked"], json!([conversations[1]]));
    assert_eq!(post("~/customers/u1/erase", json!({ "linked": true }))["conversations"], json!([conversations[1]]));
}
