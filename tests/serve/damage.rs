//! Each file of a data directory is deleted or damaged in turn: the node refuses to start and names it, starts and names it, or
//! does without it and loses nothing. The directory is the golden one, which has every kind of file.

use crate::serve::connections::{customers, fill_segments, serve};
use crate::serve::talk::soon;
use crate::support::node::{Node, Serve};
use crate::support::run::{Ran, tidegate};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tidegate_channels::client::{NewVisitor, WebClient, open_session};
use tidegate_harness::lease_ports;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/format-1");
/// The node makes these anew, or does not need them. This log is whole, so the history is among them.
const REPLACEABLE: [&str; 8] =
    ["history.sqlite", "retention-clock.json", "key-index.", "lock", "spare-", "watermark", "snap-", "inventory"];

/// What a node says when it refuses to start.
#[track_caller]
pub fn refusal(mut serve: Serve) -> String {
    let mut child = serve.command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let has_started = BufReader::new(child.stdout.take().expect("piped")).lines().next().is_some();
    if has_started {
        child.kill().expect("a signal");
    }
    let output = child.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(1), "the node did not refuse to start:\n{said}");
    said
}

/// The golden node, unpacked.
struct Site {
    home: tempfile::TempDir,
    data: PathBuf,
    recording: Value,
    /// The address of the node's WeCom account; it never answers.
    _provider: TcpListener,
}

impl Site {
    fn new() -> Self {
        let home = tempfile::tempdir().expect("a temporary directory");
        run(Command::new("tar")
            .args(["--no-same-owner", "--touch", "-xzf", &format!("{GOLDEN}/node.tar.gz"), "-C"])
            .arg(home.path()));
        let provider = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let api = format!("api = \"http://{}\"", provider.local_addr().expect("an address"));
        let config = fs::read_to_string(home.path().join("node1.toml")).expect("a configuration");
        let lines: Vec<_> = config.lines().map(|line| if line.starts_with("api = ") { &api } else { line }).collect();
        fs::write(home.path().join("node1.toml"), lines.join("\n")).expect("written");
        let recording = serde_json::from_slice(&fs::read(format!("{GOLDEN}/node.json")).expect("a recording")).expect("JSON");
        Self { data: home.path().join("node1"), home, recording, _provider: provider }
    }

    fn serve(&self) -> Serve {
        Serve::on(&self.data).arg("-c").arg(self.home.path().join("node1.toml"))
    }

    /// `tidegate ARGUMENTS`, in which `./` is the site's directory.
    fn run(&self, arguments: &str) -> Ran {
        let place = |word: &str| word.strip_prefix("./").map_or_else(|| word.into(), |path| self.home.path().join(path));
        tidegate(arguments.split(' ').map(place))
    }

    /// Every recorded conversation.
    fn conversations(&self, node: &Node) -> Vec<Value> {
        let token = fs::read_to_string(self.home.path().join("admin.token")).expect("a token");
        let paths = self.recording["responses"].as_object().expect("responses").keys().filter(|path| path.contains("/messages"));
        let texts = |path: &String| {
            let page = node.admin_request("GET", path, token.trim(), "", "").json();
            let said = page["items"].as_array().expect("items").iter().filter(|item| item["item"] == "from_customer");
            said.map(|item| json!([item["text"].as_str().unwrap_or(""), item["erased"] == true])).collect::<Vec<_>>()
        };
        paths.flat_map(texts).collect()
    }

    /// Every recorded attachment, where it can be downloaded.
    async fn attachments(&self, node: &Node) -> Vec<Option<Vec<u8>>> {
        let mut contents = Vec::new();
        for file in self.recording["files"].as_array().expect("files") {
            let [inbox, customer, id] = ["inbox", "customer", "id"].map(|field| file[field].as_str().expect("text"));
            let visitor = NewVisitor { inbox: inbox.into(), visitor: Some(format!("{customer:-<32}")), ..NewVisitor::default() };
            let session = soon("a session", open_session(&node.base(), &visitor)).await;
            contents.push(soon("a page", WebClient::connect(&node.base(), &session.token, 0)).await.download(id).await.ok());
        }
        contents
    }

    fn accept_loss(&self) {
        fs::write(self.data.join("accept-loss"), "").expect("written");
    }
}

fn run(command: &mut Command) -> String {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn erased(conversations: &[Value]) -> usize {
    conversations.iter().filter(|item| item[1] == true).count()
}

/// Applies `harm` to one file after another. Those in `refused` must stop the start.
async fn each_file(harm: fn(&Path), refused: &[&str]) {
    let site = Site::new();
    let node = site.serve().start();
    let whole = (site.conversations(&node), site.attachments(&node).await);
    assert!(whole.0.len() > 5 && whole.1.iter().flatten().count() == 3, "{whole:?}");
    node.kill();
    let original = site.home.path().join("original");
    run(Command::new("cp").args(["-r", "--sparse=always"]).arg(&site.data).arg(&original));
    let files = run(Command::new("find").arg(&original).args(["-type", "f", "-printf", "%P\n"]));
    assert!(refused.iter().all(|path| files.lines().any(|file| file == *path)), "{files}");
    // One attachment stands for all three.
    let harmed = files.lines().filter(|path| !path.starts_with("blobs/") || path.starts_with("blobs/54/"));
    // This node has no records, so their files have a test of their own.
    for path in harmed.filter(|path| !path.starts_with("documents/records.sqlite")) {
        println!("{path}");
        fs::remove_dir_all(&site.data).expect("removed");
        run(Command::new("cp").args(["-r", "--sparse=always"]).arg(&original).arg(&site.data));
        harm(&site.data.join(path));
        let name = path.rsplit('/').next().expect("a name");
        if refused.contains(&path) {
            let said = refusal(site.serve());
            assert!(said.contains(name), "{path} is not named:\n{said}");
            continue;
        }
        let is_there = site.data.join(path).exists();
        if path.starts_with("drafts/") && is_there {
            // A node would remove the damaged lines.
            site.run("answers judged ./node1").ends(3, &[name]);
            continue;
        }
        let node = site.serve().start();
        let found = (site.conversations(&node), site.attachments(&node).await);
        // The record of an upload is needed only until the file is sent.
        let is_upload_record = path.starts_with("blobs/") && name.matches('.').count() == 3 && !is_there;
        if is_upload_record || REPLACEABLE.iter().any(|start| name.starts_with(start)) {
            assert_eq!(found, whole, "{path}");
        } else {
            node.says(name);
            assert!(erased(&found.0) <= erased(&whole.0), "{path}: a loss looks like an erasure");
        }
    }
}

#[tokio::test]
async fn a_deleted_file_is_named_or_not_needed() {
    let delete = |path: &Path| fs::remove_file(path).expect("removed");
    each_file(delete, &["keys/keys-0000", "keys/wrap.key", "token.key", "wal-00000001.seg"]).await;
}

#[tokio::test]
async fn a_damaged_file_is_named_or_not_needed() {
    let damage = |path: &Path| {
        let mut bytes = fs::read(path).expect("read");
        let middle = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0) / 2;
        bytes.resize(bytes.len().max(8), 0);
        bytes[middle..middle + 8].iter_mut().for_each(|byte| *byte = !*byte);
        fs::write(path, bytes).expect("written");
    };
    let refused =
        ["keys/wrap.key", "token.key", "tokens.json", "wal-00000001.seg", "webhooks/00000001.sub", "webhooks/00000001.dead"];
    each_file(damage, &refused).await;
}

#[test]
fn a_lost_or_damaged_record_is_named() {
    use crate::serve::configured::Site;
    use crate::serve::workplace::{ask, ok};
    const TEXT: &[u8] = b"Your parcel is on its way";
    for (file, is_deleted) in
        [("records.sqlite", true), ("records.sqlite", false), ("records.sqlite-wal", true), ("records.sqlite-wal", false)]
    {
        let site = Site::new();
        let node = site.start();
        // The first write empties the write-ahead log.
        ok(&node, Site::ADMIN, "PUT", "~/replies/first", json!({ "title": "First", "text": "Hello" }));
        ok(&node, Site::ADMIN, "PUT", "~/replies/parcel", json!({ "title": "Parcel", "text": String::from_utf8_lossy(TEXT) }));
        node.kill();
        let path = site.path("data/documents").join(file);
        if file == "records.sqlite" {
            rusqlite::Connection::open(&path)
                .and_then(|db| db.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)"))
                .expect("a checkpoint");
        }
        let mut bytes = fs::read(&path).expect("read");
        let at = bytes.windows(TEXT.len()).position(|window| window == TEXT).expect("the reply");
        bytes[at] = b'T';
        if is_deleted { fs::remove_file(&path) } else { fs::write(&path, bytes) }.expect("harmed");
        let node = site.start();
        let replies = ask(&node, Site::ADMIN, "GET", "~/replies", Value::Null).text;
        assert!(!replies.contains("our parcel"), "{file}: {replies}");
        node.says("records.sqlite");
    }
}

#[test]
fn an_operator_can_go_on_without_a_lost_file_and_put_it_back_later() {
    let site = Site::new();
    let aside = site.home.path().join("aside");
    // Also in a directory that only the first release has used.
    for lost in ["keys/keys-0000", "keys", "token.key"] {
        fs::rename(site.data.join(lost), &aside).expect("moved");
        let said = refusal(site.serve());
        assert!(said.contains(&format!("{lost} is missing")) && said.contains("accept-loss"), "{said}");
        fs::rename(&aside, site.data.join(lost)).expect("back");
    }
    let whole = site.conversations(&site.serve().start());

    fs::rename(site.data.join("keys/keys-0000"), &aside).expect("moved");
    site.accept_loss();
    let node = site.serve().start();
    node.says("keys-0000 is damaged");
    assert!(site.conversations(&node).iter().all(|item| *item == json!(["", false])), "unreadable, and not erased");
    assert!(!site.data.join("accept-loss").exists(), "it holds for one start");
    node.kill();
    fs::rename(&aside, site.data.join("keys/keys-0000")).expect("back");
    assert_eq!(site.conversations(&site.serve().start()), whole);

    for name in ["token.key", "tokens.json"] {
        fs::remove_file(site.data.join(name)).expect("removed");
    }
    fs::rename(site.data.join("audit"), &aside).expect("moved");
    site.accept_loss();
    assert_eq!(site.conversations(&site.serve().start()), whole);

    run(Command::new("sh").args(["-c", "rm wal-* snap-* watermark"]).current_dir(&site.data));
    assert!(refusal(site.serve()).contains("the log (wal-*.seg)"));
}

#[tokio::test]
async fn a_deleted_first_segment_is_not_taken_for_an_expired_one() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = serve(home.path()).start();
    fill_segments(&mut customers(&node).await, home.path()).await;
    assert!(node.terminate().0.success());
    std::fs::remove_file(home.path().join("data/wal-00000001.seg")).expect("removed");
    assert!(refusal(serve(home.path())).contains("hole: wal-00000001.seg"));
}

#[test]
fn a_cluster_node_does_not_start_on_snapshots_without_their_log_or_without_its_keys() {
    let home = tempfile::tempdir().expect("a temporary directory");
    run(Command::new("tar").args(["--no-same-owner", "-xzf", &format!("{GOLDEN}/cluster.tar.gz"), "-C"]).arg(home.path()));
    // A node that starts after all must reach only ports of this test.
    let (file, mut ports) = (home.path().join("node2.toml"), lease_ports(4)..);
    let readdress = |line: &str| match line.split_once(" = ") {
        Some(("api", _)) => format!("api = \"http://127.0.0.1:{}\"\n", ports.next().expect("a port")),
        Some(("address", _)) => format!("address = \"127.0.0.1:{}\"\n", ports.next().expect("a port")),
        _ => format!("{line}\n"),
    };
    let config: String = fs::read_to_string(&file).expect("a configuration").lines().map(readdress).collect();
    fs::write(&file, config).expect("written");
    let (data, aside) = (home.path().join("node2"), home.path().join("aside"));
    for (lost, named) in [("cluster/wal-00000001.seg", "wal-*.seg"), ("cells/2/keys/keys-0000", "cells/2/keys/keys-0000")] {
        fs::rename(data.join(lost), &aside).expect("moved");
        let said = refusal(Serve::on(&data).arg("-c").arg(&file));
        assert!(said.contains(named) && said.contains("is missing"), "{said}");
        fs::rename(&aside, data.join(lost)).expect("back");
    }
}

#[test]
fn a_backup_never_drops_a_key_that_was_not_erased() {
    let site = Site::new();
    let whole = site.conversations(&site.serve().start());
    site.run("backup ./node1 ./monday --keys ./keys").ends(0, &[]);
    let file = site.data.join("keys/keys-0000");
    let intact = fs::read(&file).expect("read");

    fs::remove_file(&file).expect("removed");
    site.run("backup ./node1 --keys ./keys").ends(1, &["keys-0000 is missing"]);
    site.run("backup ./node1 ./tuesday").ends(1, &["keys-0000 is missing"]);
    for harmed in [Vec::new(), [&[0; 512], &intact[512..]].concat()] {
        fs::write(&file, harmed).expect("written");
        site.run("backup ./node1 --keys ./keys").ends(1, &["was not replaced", "in keys-0000"]);
    }
    site.run("backup ./node1 --keys ./other-keys").ends(0, &[]);
    fs::remove_dir_all(site.data.join("keys")).expect("removed");
    site.run("backup ./node1 --keys ./keys").ends(1, &["keys is missing"]);
    site.accept_loss();
    site.serve().start().kill();
    site.run("backup ./node1 --keys ./keys").ends(1, &["was not replaced"]);
    // Nor is anything overwritten that is not a copy of keys.
    site.run("backup ./node1 --keys ./monday").ends(3, &["is not a key directory"]);

    fs::remove_dir_all(&site.data).expect("removed");
    site.run("restore ./monday ./node1 --keys ./keys").ends(0, &[]);
    assert_eq!(site.conversations(&site.serve().start()), whole);
}
