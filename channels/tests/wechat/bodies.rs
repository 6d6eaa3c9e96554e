//! Callback bodies from wechatpy's tests, read from `TIDEGATE_DATA`, and a few invented ones.
//!
//! `bodies.txt` holds the kind of each push and a digest of everything read from it, so that none of the content is copied here.
//! After an intended change in how a push is read, `TIDEGATE_GOLDEN=write` rewrites that file.

use sha1::{Digest, Sha1};
use std::fmt::Write;
use std::path::Path;
use tidegate_channels::wechat::fields::Fields;
use tidegate_channels::wechat::push::{Came, Push, What};

#[test]
fn collected_bodies_are_read_as_they_were() {
    let dir = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join("wechat/xml"));
    let Some(dir) = dir.filter(|dir| dir.exists()) else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with wechat/xml");
    };
    let entries = std::fs::read_dir(dir).expect("the bodies").map(|entry| entry.expect("an entry").path());
    let mut files: Vec<_> = entries.filter(|path| path.extension().is_some_and(|ending| ending == "xml")).collect();
    files.sort();
    assert_eq!(files.len(), 74);
    let mut read = String::new();
    for file in files {
        let fields = Fields::read(&std::fs::read(&file).expect("a body")).unwrap_or_else(|error| panic!("{file:?}: {error}"));
        let push = Push::read(&fields).unwrap_or_else(|error| panic!("{file:?}: {error}"));
        let name = file.file_stem().expect("a name").to_string_lossy();
        let whole = format!("{} {} {:?}", push.from, push.id, push.what);
        println!("{name}: {whole}");
        let kind: String = format!("{:?}", push.what).chars().take_while(char::is_ascii_alphabetic).collect();
        let digest = Sha1::digest(&whole).iter().take(6).fold(0, |number, byte| number << 8 | u64::from(*byte));
        writeln!(read, "{name}: {kind} {digest:012x}").expect("a string grows");
    }
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wechat/bodies.txt");
    if std::env::var_os("TIDEGATE_GOLDEN").is_some_and(|wish| wish == "write") {
        std::fs::write(&golden, &read).expect("written");
    }
    assert_eq!(read, std::fs::read_to_string(&golden).expect("bodies.txt"));
}

#[test]
fn invented_bodies_are_read() {
    let text = |text: &str| What::Text(text.to_owned());
    let media = |instead: &str| What::Media { media_id: "m1".to_owned(), instead: instead.to_owned(), heard: None };
    for (kind, inner, expected) in [
        ("image", "<MediaId>m1</MediaId>", media("[图片 image]")),
        ("video", "<MediaId><![CDATA[m1]]></MediaId>", media("[视频 video]")),
        (
            "location",
            "<Location_X>30.5</Location_X><Location_Y>114.25</Location_Y><Label>北门</Label>",
            text("[位置 location] 北门 30.5 114.25"),
        ),
        ("link", "<Title>退货说明</Title><Url>https://example.com/r</Url>", text("[链接 link] 退货说明 https://example.com/r")),
        ("event", "<Event>subscribe</Event>", What::Came(Came::Followed)),
        ("event", "<Event>SCAN</Event><EventKey>poster</EventKey>", What::Came(Came::Followed)),
        ("event", "<Event>other</Event><List>\n  <item><N>1</N></item>\n  <item><N>2</N></item>\n</List>", What::Nothing),
    ] {
        let head = format!("<FromUserName>o1</FromUserName><CreateTime>1</CreateTime><MsgId>5</MsgId><MsgType>{kind}</MsgType>");
        let fields = Fields::read(format!("<xml>\n{head}\n{inner}\n</xml>").as_bytes()).expect("well-formed");
        assert_eq!(Push::read(&fields).map(|push| push.what), Ok(expected), "{inner}");
    }
}
