//! An outside bot on one call, in the Twilio Media Streams format: JSON over a WebSocket, with µ-law in base64.
//!
//! The format has no transfer. A bot that closes its stream hands the caller to a person; two events of our own say more.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::channel::Egress;
use tidegate_channels::provider::Secret;
use tidegate_media::g711::Law;
use tidegate_media::{LegId, Play, Room};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error, Message};

const PATIENCE: Duration = Duration::from_secs(5);
const MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Five seconds of audio.
const OUTGOING_MAX: usize = 250;
/// Before the names of the bot's marks, to tell them from the call's own.
pub const MARK: &str = "bot:";

type Failure = Box<dyn std::error::Error + Send + Sync>;

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

#[derive(Debug)]
pub enum Event {
    Connected,
    /// To this queue, or the usual one.
    HandOver(Option<String>),
    HangUp,
    Failed(String),
}

pub enum Outgoing {
    Audio(Vec<u8>),
    Key(char),
    Mark(String),
}

pub struct Stream {
    pub url: String,
    pub token: Option<Secret>,
    pub egress: Egress,
    /// The conversation and the line, as the format's call and account.
    pub call: String,
    pub line: String,
    pub parameters: Value,
    pub room: Room,
    pub leg: LegId,
}

impl Stream {
    /// Dropping the sender ends the stream.
    pub fn start(self, events: impl Fn(Event) + Send + Sync + 'static) -> mpsc::Sender<Outgoing> {
        let (sender, outgoing) = mpsc::channel(OUTGOING_MAX);
        tokio::spawn(async move {
            let last = self.run(outgoing, &events).await;
            events(last.unwrap_or_else(|error| {
                Event::Failed(format!("the bot at {} failed: {error}", self.url.split('?').next().unwrap_or_default()))
            }));
        });
        sender
    }

    async fn run(&self, mut outgoing: mpsc::Receiver<Outgoing>, events: &(impl Fn(Event) + Sync)) -> Result<Event, Failure> {
        let (mut socket, id) = (
            timeout(PATIENCE, connect(&self.url, self.token.as_ref(), &self.egress)).await??,
            format!("MZ{:032x}", crate::log::fresh()),
        );
        let (mut sequence, mut chunks) = (0_u64, 0_u64);
        let mut frame = |event: &str, content: Value| {
            sequence += 1;
            Message::text(
                json!({ "event": event, "sequenceNumber": sequence.to_string(), "streamSid": id, event: content }).to_string(),
            )
        };
        let format = json!({ "encoding": "audio/x-mulaw", "sampleRate": 8_000, "channels": 1 });
        let start = json!({
            "streamSid": id, "accountSid": self.line, "callSid": self.call, "tracks": ["inbound"], "mediaFormat": format,
            "customParameters": self.parameters,
        });
        socket.feed(Message::text(json!({ "event": "connected", "protocol": "Call", "version": "1.0.0" }).to_string())).await?;
        timeout(PATIENCE, socket.send(frame("start", start))).await??;
        events(Event::Connected);
        let last = loop {
            let next = tokio::select! {
                next = outgoing.recv() => match next {
                    Some(Outgoing::Audio(bytes)) => {
                        chunks += 1;
                        let (chunk, ms) = (chunks.to_string(), ((chunks - 1) * 20).to_string());
                        frame("media", json!({ "track": "inbound", "chunk": chunk, "timestamp": ms, "payload": BASE64_STANDARD.encode(bytes) }))
                    }
                    Some(Outgoing::Key(key)) => frame("dtmf", json!({ "track": "inbound_track", "digit": key })),
                    Some(Outgoing::Mark(name)) => frame("mark", json!({ "name": name })),
                    None => break Event::HangUp,
                },
                received = socket.next() => match received.transpose()? {
                    None | Some(Message::Close(_)) => break Event::HandOver(None),
                    Some(message) => match self.take(&serde_json::from_slice(&message.into_data()).unwrap_or_default()).await {
                        Some(last) => break last,
                        None => continue,
                    },
                },
            };
            timeout(PATIENCE, socket.send(next)).await??;
        };
        let stop = frame("stop", json!({ "accountSid": self.line, "callSid": self.call }));
        tokio::spawn(timeout(PATIENCE, async move { socket.send(stop).await.and(socket.close(None).await) }));
        Ok(last)
    }

    /// Gives the event that ends the stream.
    async fn take(&self, message: &Value) -> Option<Event> {
        match message["event"].as_str()? {
            "media" => {
                let bytes = BASE64_STANDARD.decode(message["media"]["payload"].as_str()?).ok()?;
                self.room.play(self.leg, vec![Play::Clip(Law::Mu.samples(&bytes).into())]).await;
            }
            "mark" => {
                let name = message["mark"]["name"].as_str().filter(|name| name.len() <= 256)?;
                self.room.play(self.leg, vec![Play::Mark(format!("{MARK}{name}"))]).await;
            }
            "clear" => self.room.clear(self.leg).await,
            "handover" => return Some(Event::HandOver(message["queue"].as_str().map(str::to_owned))),
            "hangup" => return Some(Event::HangUp),
            _ => {}
        }
        None
    }
}

async fn connect(url: &str, token: Option<&Secret>, egress: &Egress) -> Result<WebSocketStream<Box<dyn Socket>>, Failure> {
    let mut request = url.into_client_request()?;
    if let Some(token) = token {
        request.headers_mut().insert("authorization", format!("Bearer {}", token.expose()).parse()?);
    }
    let (host, is_tls) = (request.uri().host().unwrap_or_default().trim_matches(['[', ']']).to_owned(), url.starts_with("wss"));
    let plain = tidegate_http::connect(egress, &host, request.uri().port_u16().unwrap_or(if is_tls { 443 } else { 80 })).await?;
    plain.set_nodelay(true)?;
    let socket: Box<dyn Socket> = if is_tls {
        Box::new(tokio_rustls::TlsConnector::from(tidegate_http::tls::client(None)?).connect(host.try_into()?, plain).await?)
    } else {
        Box::new(plain)
    };
    let limits = WebSocketConfig::default().max_message_size(Some(MESSAGE_BYTES_MAX)).max_frame_size(Some(MESSAGE_BYTES_MAX));
    Ok(tokio_tungstenite::client_async_with_config(request, socket, Some(limits.read_buffer_size(8 << 10))).await?.0)
}

/// Opens a connection and closes it, without starting a stream.
pub(crate) async fn probe(url: &str, token: Option<&Secret>, egress: &Egress) -> Result<(), String> {
    let tried = async { Ok::<_, Failure>(connect(url, token, egress).await?.close(None).await?) };
    timeout(PATIENCE, tried).await.unwrap_or_else(|late| Err(late.into())).map_err(|error| match error.downcast_ref::<Error>() {
        Some(Error::Http(response)) if matches!(response.status().as_u16(), 401 | 403) => "the bot refused the token".to_owned(),
        Some(Error::Http(response)) => format!("the bot answered with {}; check the URL", response.status()),
        _ => format!("the bot is unreachable: {error}"),
    })
}
