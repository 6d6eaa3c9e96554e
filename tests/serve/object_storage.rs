//! Files and backups in S3-compatible storage. The long tier uses a real SeaweedFS.

use super::configured::Site;
use crate::support::run::{tidegate, tidegate_in};
use crate::support::seaweed::{ACCESS_KEY_ID, SECRET_KEY};

fn section(endpoint: &str) -> String {
    format!(
        "[storage]\nurl = 's3://shop/live'\nendpoint = '{endpoint}'\naccess_key_id = '{ACCESS_KEY_ID}'\nsecret_key_file = 's3.secret'\n\
         local_seconds = 2\n"
    )
}

fn add_storage(site: &Site, endpoint: &str) {
    std::fs::write(site.path("s3.secret"), SECRET_KEY).expect("written");
    site.edit("tidegate.toml", "\n[[admin]]", &format!("\n{}[[admin]]", section(endpoint)));
}

fn path(site: &Site, name: &str) -> String {
    site.path(name).to_str().expect("UTF-8").to_owned()
}

#[test]
fn a_bucket_without_a_key_is_refused_before_any_request() {
    let server = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    server.set_nonblocking(true).expect("non-blocking");
    let (site, endpoint) = (Site::new(), format!("http://{}", server.local_addr().expect("an address")));
    add_storage(&site, &endpoint);
    let check = || tidegate(["config", "check", &path(&site, "tidegate.toml")]);
    check().ends(0, &[]);
    std::fs::write(site.path("s3.secret"), "\n").expect("written");
    site.edit("tidegate.toml", ACCESS_KEY_ID, "");
    check().ends(3, &["storage.secret_key_file", "storage.access_key_id"]);

    let (dir, without_key) = (path(&site, "new"), [("AWS_ENDPOINT_URL", endpoint.as_str()), ("AWS_ACCESS_KEY_ID", "")]);
    tidegate_in(["restore", "s3://shop/monday", &dir], &without_key).ends(3, &["AWS_ACCESS_KEY_ID"]);
    tidegate_in(["restore", "backup", &dir, "--keys", "s3://shop/keys"], &without_key).ends(3, &["not a bucket"]);
    assert!(server.accept().is_err(), "nothing connected");
}

mod nightly {
    use super::*;
    use crate::serve::files::picture;
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::serve::talk::{meet, soon};
    use crate::support::postgres::Postgres;
    use crate::support::seaweed::Seaweed;
    use crate::support::sip::until;
    use serde_json::{Value, json};
    use std::path::Path;
    use tidegate_channels::client::WebClient;

    /// Sends a picture, and returns its hash.
    async fn send(page: &mut WebClient, bytes: usize) -> String {
        let file = soon("an upload", page.upload("invoice.png", "image/png", picture(bytes))).await;
        let frame = json!({ "type": "message", "file": file.file, "name": file.name, "media_type": file.media_type });
        soon("the message", page.submit(frame, &format!("f{bytes}"))).await;
        file.file.clone()
    }

    /// Whether a data directory knows a file, and keeps only a stub and a record of it.
    fn has_moved(dir: &Path, hash: &str) -> bool {
        let all = std::fs::read_dir(dir.join("blobs").join(&hash[..2])).into_iter().flatten().flatten();
        let own = all.filter(|entry| entry.file_name().to_string_lossy().starts_with(hash));
        own.filter(|entry| entry.metadata().is_ok_and(|file| file.len() < 1_000)).count() == 2
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn files_and_a_backup_go_to_seaweedfs_through_a_wrong_key_and_an_outage() {
        let (server, site) = (Seaweed::start(), Site::new());
        let (node, data) = (site.start(), site.path("data"));
        let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
        meet(&mut page, &mut desk).await;
        // It is larger than one part of an upload, and older than the setting.
        let large = send(&mut page, 9 << 20).await;
        node.kill();
        add_storage(&site, &server.endpoint());
        std::fs::write(site.path("s3.secret"), "wrong").expect("written");
        let node = site.start();
        node.says("the object storage fails");
        assert!(node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text.contains("tidegate_storage_local_files 1"));
        node.kill();

        std::fs::write(site.path("s3.secret"), SECRET_KEY).expect("written");
        let node = site.start();
        until("the earlier file to move", || has_moved(&data, &large).then_some(()));
        page.move_to(&node.base());
        soon("the page again", page.resume()).await;
        assert!(soon("a download", page.download(&large)).await == picture(9 << 20));

        server.pause(true);
        let small = send(&mut page, 70_000).await;
        node.says("the object storage fails");
        assert_eq!(soon("a download from the disk", page.download(&small)).await, picture(70_000));
        server.pause(false);
        until("the new file to move", || has_moved(&data, &small).then_some(()));
        assert_eq!(server.objects("live/files/1/").len(), 2);

        let endpoint = server.endpoint();
        let key = [
            ("AWS_ENDPOINT_URL", endpoint.as_str()),
            ("AWS_ACCESS_KEY_ID", ACCESS_KEY_ID),
            ("AWS_SECRET_ACCESS_KEY", SECRET_KEY),
            ("AWS_SESSION_TOKEN", ""),
        ];
        let (dir, keys) = (path(&site, "data"), path(&site, "keys"));
        let back_up = || tidegate_in(["backup", &dir, "s3://shop/monday", "--keys", &keys], &key);
        back_up().ends(0, &[]);
        back_up().ends(3, &["already holds a backup"]);
        std::fs::write(site.path("backup.token"), Site::ADMIN).expect("written");
        let whole = ["backup", "s3://shop/whole", "--at", &node.base(), "--token-file", &path(&site, "backup.token")];
        assert!(tidegate_in(whole, &key).ends(0, &[]).out.contains("left out: the files in s3://shop/live"));
        tidegate_in(["restore", "s3://shop/whole", &path(&site, "trial"), "--rehearse"], &key).ends(0, &[]);
        assert_eq!(server.objects("monday/data/keys/"), [""; 0]);
        node.kill();
        std::fs::remove_dir_all(&data).expect("removed");
        tidegate_in(["restore", "s3://shop/tuesday", &dir, "--keys", &keys], &key).ends(1, &["not a complete backup"]);
        tidegate_in(["restore", "s3://shop/monday", &dir, "--keys", &keys], &key).ends(0, &[]);
        let node = site.start();
        page.move_to(&node.base());
        assert_eq!(soon("a download after the restore", page.download(&small)).await, picture(70_000));

        let erase = format!("/v1/tenants/1/conversations/{}/erase", page.conversation());
        assert_eq!(node.admin_request("POST", &erase, Site::ADMIN, "application/json", "{}").status, 200);
        until("the objects to go", || server.objects("live/").is_empty().then_some(()));
        let (status, said) = node.terminate();
        assert!(status.success() && !said.contains(SECRET_KEY), "{said}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn nodes_share_one_object_which_outlives_a_move_and_goes_with_its_tenant() {
        let (server, database) = (Seaweed::start(), Postgres::new());
        let more = format!("[history]\nurl = '{}'\n{}", database.url(), section(&server.endpoint()));
        let stand = Stand::start(Plan { more, beside: vec![("s3.secret".into(), SECRET_KEY.into())], ..Plan::of(&[1, 3], 0) });
        let (mut page, mut desk) = (stand.customer("s2a", 2).await, stand.desk("s2a", 2, 1).await);
        meet(&mut page, &mut desk).await;
        let hash = send(&mut page, 70_000).await;
        stand.until("every node to move the file", || stand.nodes_of(2).iter().all(|name| has_moved(&stand.path(name), &hash)));
        assert_eq!(server.objects("live/files/2/").len(), 1);

        stand.ok("s1a", "POST", "/v1/tenants/2/move", &json!({ "shard": 1 }));
        let has_nothing = |name: &String| {
            let files = std::fs::read_dir(stand.path(name).join("blobs").join(&hash[..2]));
            files.into_iter().flatten().next().is_none()
        };
        stand.until("the source to drop its stubs and tombstones", || stand.nodes_of(2).iter().all(has_nothing));
        page.move_to(&stand.node("s1a").base());
        assert_eq!(soon("a download at the target", page.download(&hash)).await, picture(70_000));

        stand.until("the deletion to be accepted", || stand.ask("s1a", "DELETE", "/v1/tenants/2", &Value::Null).status == 202);
        stand.until("the object to go", || server.objects("live/").is_empty());
    }
}
