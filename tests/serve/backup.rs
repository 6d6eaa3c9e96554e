//! A node is backed up while it serves, killed, its directory thrown away, restored and started: everything that was acknowledged before
//! the backup began is there, and the log is decided again as it was.
//!
//! Judged from what the clients saw. Damage to a backup is named and never restored; a disk without room is refused before anything is
//! written; who is erased stays erased in older backups when their keys are kept apart.

use crate::serve::disk::{Mount, configuration};
use crate::serve::erased::{keyed, messages};
use crate::serve::talk::{desk_items, meet, page_items, soon, told};
use crate::support::node::{Node, PATIENCE, Serve};
use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_channels::client::{DeskEvent, NewVisitor, WebClient, open_session};
use tokio::sync::watch;
use tokio::time::timeout;

/// Texts of one customer.
const TEXTS: u32 = 15;
/// Who write at the same time.
const WRITERS: u32 = 4;

/// What one customer was told that it is taken, by number.
#[derive(Clone, Default)]
struct Said {
    token: String,
    texts: Vec<(u32, String)>,
}

type Book = watch::Sender<Vec<Said>>;

/// One customer after the other, until nobody listens.
async fn write_on(base: String, book: Arc<Book>, writer: u32) {
    for customer in 0.. {
        let new = NewVisitor { inbox: "shop".into(), ..NewVisitor::default() };
        let session = soon("a session", open_session(&base, &new)).await;
        let mut page = soon("a page", WebClient::connect(&base, &session.token, 0)).await;
        let mut at = 0;
        book.send_modify(|book| {
            at = book.len();
            book.push(Said { token: session.token.clone(), texts: Vec::new() });
        });
        for text in 0..TEXTS {
            if book.is_closed() {
                return;
            }
            let text = format!("{writer}.{customer}.{text} {}", "y".repeat(3_000));
            let n = soon("a message", page.send_text(&text)).await.n;
            book.send_modify(|book| book[at].texts.push((n, text)));
        }
    }
}

/// Waits until so many more texts are acknowledged; everything that is.
async fn more(seen: &mut watch::Receiver<Vec<Said>>, texts: usize) -> Vec<Said> {
    let count = |book: &[Said]| book.iter().map(|said| said.texts.len()).sum::<usize>();
    let wanted = count(&seen.borrow()) + texts;
    let book = timeout(PATIENCE, seen.wait_for(|book| count(book) >= wanted)).await.expect("traffic").expect("writers");
    book.clone()
}

fn run(arguments: &[&dyn AsRef<OsStr>]) -> Ran {
    tidegate(arguments.iter().map(AsRef::as_ref))
}

fn told_json(ran: &Ran) -> Value {
    serde_json::from_str(&ran.out).expect("JSON")
}

fn begin(home: &Path) -> (PathBuf, PathBuf, Node) {
    let (config, data) = (configuration(home), home.join("data"));
    let node = Serve::on(&data).arg("-c").arg(&config).start();
    (config, data, node)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_goes_on_from_a_backup_that_was_made_while_it_served() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (config, data, node) = begin(home.path());
    let (address, backup) = (node.address(), home.path().join("backups/today"));
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    // Nobody answers those who write below.
    soon("a pause", desk.pause("lunch")).await;
    let file = soon("an upload", page.upload("发票.txt", "text/plain", "42.00\n".into())).await;
    let sent = soon("a file", page.send_file(&file)).await.n;
    let made = node.admin_request("POST", "/v1/tokens", &node.admin(), "application/json", r#"{"name":"n","role":"viewer"}"#);
    let token = made.json()["token"].as_str().expect("a token").to_owned();

    let (book, mut seen) = watch::channel(Vec::new());
    let book = Arc::new(book);
    let writers: Vec<_> = (0..WRITERS).map(|writer| tokio::spawn(write_on(node.base(), Arc::clone(&book), writer))).collect();
    let before = more(&mut seen, 300).await;
    let copy = (data.clone(), backup.clone());
    let copied = tokio::task::spawn_blocking(move || run(&[&"backup", &copy.0, &copy.1, &"--json"])).await.expect("joined");
    let copied = copied.ends(0, &["MiB available"]);
    // It serves as before, and what comes now is lost with the node.
    more(&mut seen, 50).await;
    drop(seen);
    for writer in writers {
        writer.await.expect("a writer");
    }
    node.kill();
    std::fs::remove_dir_all(&data).expect("thrown away");
    let copied = &told_json(&copied)["backups"][0];
    let entries = copied["entries"]["last"].as_u64().expect("entries");
    assert!(copied["holds"] == "everything" && entries >= 300, "{copied}");

    let restored = told_json(&run(&[&"restore", &backup, &data, &"--json"]).ends(0, &[]));
    assert_eq!((&restored["entries"], &restored["files"]), (&copied["entries"], &copied["files"]));
    run(&[&"restore", &backup, &data]).ends(3, &["is not empty"]);
    let replay = |of: &Path| told_json(&run(&[&"replay", &of, &"--json"]).ends(0, &[]));
    let decided = replay(&data);
    assert!(decided["unreadable"] == json!([]) && decided["tenants"][0]["decisions"].as_u64() >= Some(1), "{decided}");
    assert_eq!(replay(&backup.join("data")), decided, "a backup is read like a stopped node");

    let node = Serve::at(&data, &address).arg("-c").arg(&config).start();
    assert_eq!(node.admin_request("GET", "/v1/status", &token, "", "").status, 200, "API tokens hold");
    for Said { token, texts } in before.iter().filter(|said| !said.texts.is_empty()) {
        let mut again = soon("a page", WebClient::connect(&node.base(), token, 0)).await;
        let items = page_items(&mut again, texts[texts.len() - 1].0).await;
        let kept: Vec<_> =
            told(&items).into_iter().filter(|(_, kind, _)| *kind == "customer").map(|(n, _, text)| (n, text)).collect();
        let acknowledged: Vec<_> = texts.iter().map(|(n, text)| (*n, text.as_str())).collect();
        assert_eq!(kept, acknowledged);
    }
    // The open contact is still the desk's, and both go on.
    assert!(desk.resume().await.is_err(), "desk tokens end with a restore");
    let mut desk = node.desk("Lin").await;
    soon("the page again", page.resume()).await;
    let snapshot = loop {
        if let DeskEvent::Snapshot(snapshot) = soon("a snapshot", desk.next_event()).await {
            break snapshot;
        }
    };
    assert_eq!(snapshot.claims.iter().map(|held| &held.claim).collect::<Vec<_>>(), [&claim.claim]);
    assert_eq!(soon("the download", desk.download(&file.file)).await, b"42.00\n");
    let last = soon("an answer", desk.send_text(&claim.claim, "we are back")).await.n;
    assert!(last > sent && told(&desk_items(&mut desk, last).await).iter().any(|(_, _, text)| *text == "we are back"));
    soon("end", desk.end(&claim.claim)).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
    let (status, said) = node.terminate();
    assert_eq!(status.code(), Some(0), "{said}");
    run(&[&"journal", &"verify", &data]).ends(0, &[]);
    run(&[&"audit", &"verify", &data]).ends(0, &[]);
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let (mut found, mut open) = (Vec::new(), vec![dir.to_owned()]);
    while let Some(dir) = open.pop() {
        for entry in std::fs::read_dir(dir).expect("a directory") {
            let path = entry.expect("an entry").path();
            if path.is_dir() { open.push(path) } else { found.push(path) }
        }
    }
    found
}

#[tokio::test]
async fn damage_is_named_and_never_restored() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (config, data, node) = begin(home.path());
    let mut page = node.customer().await;
    let file = soon("an upload", page.upload("a.txt", "text/plain", "a file".into())).await;
    soon("a file", page.send_file(&file)).await;
    let last = soon("a message", page.send_text("a text")).await.n;
    assert!(node.terminate().0.success());
    // A key that is kept elsewhere stays there.
    let (wrap, elsewhere) = (data.join("keys/wrap.key"), home.path().join("elsewhere.key"));
    std::fs::rename(&wrap, &elsewhere).expect("moved");
    std::os::unix::fs::symlink(&elsewhere, &wrap).expect("a link");
    let backup = home.path().join("backup");
    run(&[&"backup", &data, &backup]).ends(0, &[]);
    run(&[&"backup", &data, &backup]).ends(3, &["is not empty"]);
    run(&[&"backup", &data, &data.join("backup")]).ends(3, &["inside the data directory"]);
    run(&[&"backup", &home.path(), &backup]).ends(3, &["has no log"]);
    let whole = files(&backup.join("data"));
    assert!(whole.len() > 8 && !whole.iter().any(|path| path.ends_with("wrap.key")), "{whole:?}");

    let new = home.path().join("new");
    let kept: Vec<_> = whole.iter().map(|path| (path, std::fs::read(path).expect("read"))).filter(|(_, b)| !b.is_empty()).collect();
    for what in ["a flipped bit", "a byte less", "a missing file"] {
        for (path, bytes) in &kept {
            let mut bytes = bytes.clone();
            let at = bytes.len() / 2;
            match what {
                "a flipped bit" => bytes[at] ^= 1 << (at % 8),
                "a byte less" => drop(bytes.pop()),
                _ => std::fs::remove_file(path).expect("removed"),
            }
            if path.exists() {
                std::fs::write(path, bytes).expect("written");
            }
        }
        let refused = run(&[&"restore", &backup, &new]).ends(1, &["are damaged"]);
        for (path, bytes) in &kept {
            assert!(refused.err.contains(path.to_str().expect("UTF-8")), "{what} in {path:?} is not named:\n{}", refused.err);
            std::fs::write(path, bytes).expect("mended");
        }
        assert!(!new.exists(), "{what}: something was written");
    }
    let manifest = backup.join("manifest.json");
    let text = std::fs::read_to_string(&manifest).expect("read");
    std::fs::write(&manifest, text.replacen('1', "2", 1)).expect("written");
    run(&[&"restore", &backup, &new]).ends(3, &["manifest.json is damaged"]);
    std::fs::write(&manifest, text).expect("mended");

    // One that was cut short in the middle is no data directory.
    std::fs::create_dir(&new).expect("made");
    std::fs::write(new.join("restore-unfinished"), "").expect("written");
    run(&[&"serve", &"--dir", &new]).ends(3, &["did not finish"]);
    std::fs::remove_dir_all(&new).expect("emptied");
    run(&[&"restore", &backup, &new]).ends(0, &[]);
    let node = Serve::on(&new).arg("-c").arg(&config).start();
    let mut again = soon("a page", WebClient::connect(&node.base(), page.token(), 0)).await;
    assert_eq!(page_items(&mut again, last).await.pop().expect("an item").text, "a text");
    drop(node);

    // A log that is damaged itself is not copied as if it were whole.
    let segment = data.join("wal-00000001.seg");
    let mut bytes = std::fs::read(&segment).expect("a segment");
    bytes[4_200] ^= 1;
    std::fs::write(&segment, bytes).expect("written");
    run(&[&"backup", &data, &home.path().join("second")]).ends(1, &["is damaged", "wal-00000001.seg"]);
    assert!(!home.path().join("second").exists());
}

#[test]
fn a_disk_without_room_is_refused_before_anything_is_written() {
    let mount = match Mount::new(1) {
        Ok(mount) => mount,
        Err(reason) => return println!("SKIPPED: no tmpfs can be mounted: {reason}"),
    };
    let home = tempfile::tempdir().expect("a temporary directory");
    let (_, data, node) = begin(home.path());
    let (small, backup) = (mount.path().join("b"), home.path().join("b"));
    run(&[&"backup", &data, &small]).ends(3, &["has too little space", "MiB are needed"]);
    run(&[&"backup", &data, &backup]).ends(0, &[]);
    drop(node);
    run(&[&"restore", &backup, &small]).ends(3, &["has too little space", "MiB are needed"]);
    assert_eq!(std::fs::read_dir(mount.path()).expect("the disk").count(), 0);
}

#[test]
fn who_is_erased_stays_erased_in_older_backups_when_keys_are_apart() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (config, data, node) = begin(home.path());
    let said = |customer: &str| {
        let path = "/v1/tenants/1/conversations";
        let begun = keyed(&node, path, &json!({ "account": 1, "customer": customer }).to_string(), customer);
        let conversation = begun["conversation"].as_str().expect("a conversation").to_owned();
        keyed(&node, &format!("{path}/{conversation}/messages"), &json!({ "text": customer }).to_string(), customer);
        conversation
    };
    let (wang, li) = (said("wang"), said("li"));
    let (backup, keys) = (home.path().join("backup"), home.path().join("keys"));
    run(&[&"backup", &data, &backup, &"--keys", &keys]).ends(0, &[]);
    assert!(!backup.join("data/keys").exists(), "no key lies beside the log");
    let erased = node.admin_request("POST", &format!("/v1/tenants/1/conversations/{wang}/erase"), &node.admin(), "", "");
    assert_eq!(erased.status, 200, "{}", erased.text);
    run(&[&"backup", &data, &"--keys", &keys]).ends(0, &[]);
    node.kill();
    std::fs::remove_dir_all(&data).expect("thrown away");

    run(&[&"restore", &backup, &data]).ends(3, &["--keys"]);
    run(&[&"restore", &keys, &data]).ends(3, &["holds only keys"]);
    run(&[&"restore", &backup, &data, &"--keys", &keys]).ends(0, &[]);
    let node = Serve::on(&data).arg("-c").arg(&config).start();
    assert_eq!(messages(&node, &wang)[0]["erased"], true, "by a backup from before");
    assert_eq!(messages(&node, &li)[0]["text"], "li");
    drop(node);
    std::fs::remove_dir_all(&data).expect("thrown away");
    run(&[&"restore", &backup, &data, &"--without-keys"]).ends(0, &[]);
    let node = Serve::on(&data).arg("-c").arg(&config).start();
    assert_eq!(messages(&node, &li)[0]["text"], "", "nobody reads anything");
}

#[test]
fn a_restore_ends_desk_tokens() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (config, data, node) = begin(home.path());
    let link = |node: &Node| node.line["agents"][0]["token"].as_str().expect("a token").to_owned();
    let status = |node: &Node, token: &str| node.admin_request("GET", "/v1/auth/me", token, "", "").status;
    let (before, backup, new) = (link(&node), home.path().join("backup"), home.path().join("new"));
    run(&[&"backup", &data, &backup]).ends(0, &[]);
    node.kill();
    run(&[&"restore", &backup, &new]).ends(0, &[]);
    let node = Serve::on(&new).arg("-c").arg(&config).start();
    let after = link(&node);
    node.kill();
    let node = Serve::on(&new).arg("-c").arg(&config).start();
    assert_eq!([status(&node, &before), status(&node, &after)], [401, 200]);
}
