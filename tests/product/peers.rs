//! The SMTP server and the messaging providers that the server sends to. They keep every [`Delivery`].

use super::switchboard::Switchboard;
use axum::extract::Path;
use axum::routing::post;
use serde_json::Value;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// A text that somebody has.
#[derive(Clone)]
pub(crate) struct Delivery {
    /// The label of the tenant that it came from.
    pub tenant: u32,
    pub to: String,
    pub text: String,
}

type Deliveries = Arc<Mutex<Vec<Delivery>>>;

pub(crate) struct Peers {
    pub smtp: SocketAddr,
    pub provider: SocketAddr,
    /// While it is set, the SMTP server refuses every recipient for good.
    pub refuses_mail: Arc<AtomicBool>,
    pub switchboard: Switchboard,
    pub runtime: Runtime,
    deliveries: Deliveries,
}

impl Peers {
    pub(crate) fn start() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
        let [mail, http] = [(); 2].map(|()| runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port"));
        let [smtp, provider] = [&mail, &http].map(|listener| listener.local_addr().expect("an address"));
        let deliveries = Deliveries::default();
        let (by_mail, by_provider) = (Arc::clone(&deliveries), Arc::clone(&deliveries));
        let refuses_mail = Arc::new(AtomicBool::new(false));
        let refuses = Arc::clone(&refuses_mail);
        runtime.spawn(async move {
            while let Ok((stream, _)) = mail.accept().await {
                tokio::spawn(receive_mail(stream, Arc::clone(&by_mail), Arc::clone(&refuses)));
            }
        });
        let receive = move |Path(tenant): Path<u32>, axum::Json(body): axum::Json<Value>| {
            let to = body["user"].as_str().or(body["touser"].as_str()).unwrap_or_default().to_owned();
            by_provider.lock().expect("no panic").push(Delivery { tenant, to, text: body["text"].to_string() });
            std::future::ready(r#"{"errcode":0}"#)
        };
        let routes = axum::Router::new()
            .route("/{tenant}", post(receive.clone()))
            .route("/{tenant}/cgi-bin/message/custom/send", post(receive))
            .route("/{tenant}/cgi-bin/stable_token", post(async || r#"{"access_token":"token","expires_in":7200}"#));
        runtime.spawn(async move { axum::serve(http, routes).await });
        Self { smtp, provider, refuses_mail, switchboard: Switchboard::start(), runtime, deliveries }
    }

    pub(crate) fn deliveries(&self) -> Vec<Delivery> {
        self.deliveries.lock().expect("no panic").clone()
    }

    /// The `Message-ID` of the first e-mail to an address with this word in it, with its brackets.
    pub(crate) fn message_id(&self, address: &str, word: &str) -> Option<String> {
        let deliveries = self.deliveries.lock().expect("no panic");
        let text = &deliveries.iter().find(|one| one.to == address && one.text.contains(word))?.text;
        let rest = &text[text.to_ascii_lowercase().find("message-id:")?..];
        Some(rest[rest.find('<')?..=rest.find('>')?].to_owned())
    }
}

/// One SMTP session. The first digit of the sender's address is its tenant.
async fn receive_mail(mut stream: TcpStream, deliveries: Deliveries, refuses: Arc<AtomicBool>) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let (reader, mut writer) = stream.split();
    let (mut lines, mut tenant, mut recipients) = (BufReader::new(reader).lines(), 0, Vec::new());
    writer.write_all(b"220 sink\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        match line.get(..4) {
            Some("MAIL") => tenant = line.chars().find_map(|letter| letter.to_digit(10)).unwrap_or(0),
            Some("RCPT") if refuses.load(Ordering::SeqCst) => {
                writer.write_all(b"550 5.1.1 no such user\r\n").await?;
                continue;
            }
            Some("RCPT") => recipients.push(line.split(['<', '>']).nth(1).unwrap_or_default().to_owned()),
            Some("DATA") => {
                writer.write_all(b"354 go on\r\n").await?;
                let mut text = String::new();
                while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                    // Quoted-printable may break a line within a word.
                    text += &line.strip_suffix('=').map_or_else(|| format!("{line}\n"), str::to_owned);
                }
                let copies = recipients.drain(..).map(|to| Delivery { tenant, to, text: text.clone() });
                deliveries.lock().expect("no panic").extend(copies);
            }
            Some("QUIT") => return writer.write_all(b"221 bye\r\n").await,
            _ => {}
        }
        writer.write_all(b"250 ok\r\n").await?;
    }
    Ok(())
}
