//! Files on several nodes: answered once a majority has them, read at any node, gone from all with whoever brought them.

use super::stand::Stand;
use crate::serve::files::picture;
use crate::serve::talk::{desk_items, page_items, soon};
use crate::support::node::PATIENCE;
use crate::support::run::tidegate;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// What a node has of a file: bytes, and who brought them.
fn lying(directory: &Path, file: &str) -> Vec<PathBuf> {
    let Ok(beside) = std::fs::read_dir(directory.join("blobs").join(&file[..2])) else { return Vec::new() };
    let all = beside.map(|entry| entry.expect("a name").path());
    let mut found: Vec<_> = all.filter(|path| path.to_string_lossy().contains(file)).collect();
    found.sort();
    found
}

/// Waits until a node has so many files of an address.
#[track_caller]
fn until_lying(directory: &Path, file: &str, count: usize) -> Vec<PathBuf> {
    let began = Instant::now();
    loop {
        let found = lying(directory, file);
        if found.len() == count {
            return found;
        }
        assert!(began.elapsed() < PATIENCE, "{found:?}; waited in vain for {count}");
        std::thread::park_timeout(std::time::Duration::from_millis(20));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_outlives_the_node_that_took_it_and_is_read_at_any_other() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let (mut page, mut desk, claim) = stand.talk(leader, "Lin").await;
    let bytes = picture(3 << 20);
    let file = soon("an upload", page.upload("发票 1.png", "image/png", bytes.clone())).await;
    // Answered, so it is elsewhere, too.
    stand.kill(second);
    stand.empty(second);
    page.move_to(&stand.node(leader).base());
    soon("the page at another node", page.resume()).await;
    let frame = json!({"type": "message", "file": file.file, "name": file.name, "media_type": file.media_type});
    let sent = soon("the message", page.submit(frame, "f1")).await;
    let at_desk = desk_items(&mut desk, sent.n).await.pop().expect("the file");
    assert_eq!((at_desk.kind.as_str(), at_desk.file.as_deref()), ("customer", Some(&file)));
    assert_eq!(soon("the agent's download", desk.download(&file.file)).await, bytes);

    // A node that lost its disk is given the file with everything else, and gives it out.
    stand.restart(second);
    stand.until(second, "an emptied node to have its place again", |status| status["ready"] == true);
    page.move_to(&stand.node(second).base());
    soon("the page again", page.resume()).await;
    assert_eq!(soon("the download", page.download(&file.file)).await, bytes, "told of by others, who have the words");
    until_lying(&stand.directory(second), &file.file, 2);
    let stranger = stand.node(second).customer().await;
    assert_eq!(stranger.download(&file.file).await.expect_err("another conversation").slug(), "unknown-file");

    // An agent's answer through a third node; then one copy is damaged, and mended from another.
    let note = soon("an upload", desk.upload(&claim.claim, "note.txt", "text/plain", "已收到\n".into())).await;
    let answered = soon("the answer", desk.send_file(&claim.claim, &note)).await;
    let at_page = page_items(&mut page, answered.n).await.pop().expect("the answer");
    assert_eq!((at_page.kind.as_str(), at_page.file.as_deref()), ("agent", Some(&note)));
    assert_eq!(soon("the page's download", page.download(&note.file)).await, "已收到\n".as_bytes());
    let on_disk = until_lying(&stand.directory(third), &file.file, 2);
    let blob = on_disk.iter().max_by_key(|path| path.metadata().map_or(0, |facts| facts.len())).expect("the blob");
    let mut damaged = std::fs::read(blob).expect("read");
    damaged[1 << 20] ^= 1;
    std::fs::write(blob, &damaged).expect("written");
    assert_eq!(soon("a download of what was damaged", desk.download(&file.file)).await, bytes);
    damaged[1 << 20] ^= 1;
    assert_eq!(std::fs::read(blob).expect("read"), damaged, "it is mended on the disk");

    // Who is erased takes his files with him, also from a node that was away.
    stand.kill(leader);
    let (token, his) = (stand.token_file(), page.conversation().to_owned());
    let ask = ["erase", &his, "--at", &stand.node(third).base(), "--token-file", token.to_str().expect("UTF-8")];
    tidegate(ask).ends(0, &[]);
    stand.restart(leader);
    for at in 0..3 {
        until_lying(&stand.directory(at), &file.file, 0);
        until_lying(&stand.directory(at), &note.file, 0);
    }
    assert_eq!(page.download(&file.file).await.expect_err("erased").slug(), "unknown-file");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_file_is_taken_without_a_majority() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let page = stand.node(leader).customer().await;
    let kept = soon("an upload", page.upload("a.png", "image/png", picture(70_000))).await;
    stand.kill((leader + 1) % 3);
    stand.kill((leader + 2) % 3);
    let refused = page.upload("b.png", "image/png", picture(80_000)).await.expect_err("one of three");
    assert!(refused.to_string().starts_with("busy"), "{refused}");
    stand.restart((leader + 1) % 3);
    stand.leader();
    let again = soon("the same again", page.upload("b.png", "image/png", picture(80_000))).await;
    assert_ne!(again.file, kept.file);
}
