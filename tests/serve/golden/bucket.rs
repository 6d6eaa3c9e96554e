//! A file that has moved to object storage opens in every later release.
//!
//! `tests/golden/bucket-1` holds a node with the file's stub, and the objects of its bucket in the directory `bucket`.

use super::deployment::{Deployment, listen};
use super::fixed_date::{CONFIGURATION, extract, pack, read_json, recorder, stored, write};
use crate::serve::files::picture;
use crate::serve::talk::soon;
use crate::serve::workplace::text;
use crate::support::sip::until;
use axum::body::Bytes;
use axum::http::{Method, StatusCode, Uri};
use serde_json::json;
use std::fs;
use std::path::Path;
use tidegate_channels::client::{Begin, WebClient};

const FILE_BYTES: usize = 3_000;

/// Starts the node with a mock of S3, which keeps each object in a file and checks no signature.
async fn serve(site: &mut Deployment) {
    let bucket = site.dir().join("bucket");
    fs::create_dir_all(&bucket).expect("a directory");
    let answer = move |method: Method, uri: Uri, body: Bytes| {
        let file = bucket.join(uri.path().replace('/', "+"));
        let content = match method.as_str() {
            "PUT" => fs::write(file, body).map(|()| Vec::new()),
            "DELETE" => fs::remove_file(file).map(|()| Vec::new()),
            _ => fs::read(file),
        };
        std::future::ready(content.map(|bytes| ([("etag", "\"1\"")], bytes)).map_err(|_| StatusCode::NOT_FOUND))
    };
    let endpoint = listen(axum::Router::new().fallback(answer)).await;
    let storage = "url = 's3://shop/live'\naccess_key_id = 'golden'\nsecret_key_file = 'admin.token'\nlocal_seconds = 1";
    write(site, "node1.toml", &format!("{CONFIGURATION}\n[storage]\nendpoint = '{endpoint}'\n{storage}\n"));
    site.start().await;
}

/// Sends a picture, and returns its hash once the node has only a stub and a record of it.
async fn send(site: &Deployment, page: &mut WebClient, bytes: usize) -> String {
    let file = soon("an upload", page.upload("发票.png", "image/png", picture(bytes))).await;
    soon("the message", page.send_file(&file)).await;
    until("the file to move", || {
        let all = fs::read_dir(site.dir().join("node1/blobs").join(&file.file[..2])).ok()?.flatten();
        let own = all.filter(|entry| entry.file_name().to_string_lossy().starts_with(&file.file));
        (own.filter(|entry| entry.metadata().is_ok_and(|found| found.len() < 1_000)).count() == 2).then_some(())
    });
    file.file
}

async fn record(archive: &Path) {
    let mut site = recorder(1).await;
    serve(&mut site).await;
    let mut page = site.customer(0, "shop", "wei").await;
    soon("begin", page.begin(&Begin::default())).await;
    let hash = send(&site, &mut page, FILE_BYTES).await;
    write(&site, "file.json", &json!(hash).to_string());
    pack(site, archive);
}

async fn read(archive: &Path) {
    let mut site = extract(archive, 1).await;
    serve(&mut site).await;
    let objects = || fs::read_dir(site.dir().join("bucket")).expect("the bucket").count();
    let mut page = site.customer(0, "shop", "wei").await;
    assert_eq!(soon("a download", page.download(&text(&read_json(&site, "file.json")))).await, picture(FILE_BYTES));
    send(&site, &mut page, FILE_BYTES + 1).await;
    assert_eq!(objects(), 2);
    site.write("POST", &format!("/v1/tenants/1/conversations/{}/erase", page.conversation()), json!({})).await;
    until("the objects to go", || (objects() == 0).then_some(()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_bucket_is_read_back() {
    read(&stored("bucket-1/node.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_bucket_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_BUCKET").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read(&archive).await;
}
