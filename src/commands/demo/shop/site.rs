//! The shop's web site: one page with the chat widget, on an origin of its own as a real shop's would be, and a tool's back end.

use super::stories::{PRODUCTS, SHOP};
use crate::say::Lang;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// Where the AI agent looks up an order. Each is two days away.
pub(super) const ORDER_PATH: &str = "/order-status";
const ORDER_STATUS: &str = r#"{"days": 2}"#;
const HEAD_BYTES_MAX: u64 = 64 << 10;
const CONNECTIONS_MAX: usize = 64;
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(10);

pub(super) fn page(node: &str, lang: Lang) -> String {
    let (sign, rate) = if lang == Lang::Zh { ("¥", 5) } else { ("£", 1) };
    let products = PRODUCTS.map(|(picture, name, price)| {
        let (name, price) = (name.of(lang), price * rate);
        let name: String = name.chars().take(1).flat_map(char::to_uppercase).chain(name.chars().skip(1)).collect();
        format!("<li><span aria-hidden=\"true\">{picture}</span><b>{name}</b>{sign}{} <s>{sign}{price}</s></li>", price * 7 / 10)
    });
    let hint = lang.say(
        "This shop is part of the Tidegate demo. Open the chat in the corner and ask “Where is my parcel?”, or write “agent” for a person.",
        "这家店是 Tidegate 演示的一部分。打开角落里的聊天窗口，问一句“我的快递到哪了”，或输入“人工”转人工。",
    );
    include_str!("page.html")
        .replace("{lang}", lang.say("en", "zh"))
        .replace("{shop}", &SHOP.of(lang).replace('&', "&amp;"))
        .replace("{headline}", lang.say("Today only: 30% off everything", "仅限今天，全场七折"))
        .replace("{hint}", hint)
        .replace("{products}", &products.concat())
        .replace("{node}", node)
}

/// Answers every request but the tool's with the page, until it is dropped.
pub(super) async fn serve(listener: TcpListener, page: String) {
    let page: Arc<str> = page.into();
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Ok((stream, _)) = listener.accept(), if connections.len() < CONNECTIONS_MAX => {
                connections.spawn(tokio::time::timeout(CONNECTION_TIME_MAX, answer(stream, Arc::clone(&page))));
            }
            Some(_) = connections.join_next() => {}
            else => tokio::time::sleep(Duration::from_secs(1)).await,
        }
    }
}

async fn answer(mut stream: TcpStream, page: Arc<str>) -> std::io::Result<()> {
    let mut lines = BufReader::new((&mut stream).take(HEAD_BYTES_MAX)).lines();
    let is_tool = lines.next_line().await?.is_some_and(|line| line.split(' ').nth(1) == Some(ORDER_PATH));
    while lines.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let (media_type, body) = if is_tool { ("application/json", ORDER_STATUS) } else { ("text/html; charset=utf-8", &*page) };
    let head = format!("HTTP/1.1 200 OK\r\ncontent-type: {media_type}\r\ncache-control: no-store\r\nconnection: close");
    stream.write_all(format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes()).await?;
    // Closing with a request's body unread would reset the connection.
    stream.shutdown().await?;
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await.map(drop)
}
