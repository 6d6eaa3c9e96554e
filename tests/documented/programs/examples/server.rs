//! A full server with a channel of its own, in which each UDP datagram is a customer's message: `server CONFIGURATION`.

use std::{collections::HashMap, net::SocketAddr, sync::Arc, sync::Mutex, time::SystemTime};
use tidegate_model::ConversationId;
use tidegate_model::port::{BoxFuture, Delivery, PushAnswer};
use tidegate_server::channel::{Channel, Check, Host, Running, Sender, Started};
use tidegate_server::{Account, Server};
use tokio::{net::UdpSocket, task::AbortHandle};

#[derive(serde::Deserialize, serde::Serialize, schemars::JsonSchema)]
struct Settings {
    listen: SocketAddr,
}
type Customers = Arc<Mutex<HashMap<ConversationId, (Arc<UdpSocket>, SocketAddr)>>>;
struct Udp;
struct Listening(Customers, Vec<AbortHandle>);

impl Channel for Udp {
    const SECTION: &'static str = "udp"; // [[tenant.udp]], with name, account and listen
    type Settings = Settings;
    type Config = SocketAddr;
    fn check(&self, settings: &Settings, _: &mut Check<'_>) -> Option<SocketAddr> {
        Some(settings.listen)
    }
    async fn start(&self, accounts: Vec<(Account, SocketAddr)>, host: Host) -> Started {
        let mut running = Listening(Customers::default(), Vec::new());
        for (account, address) in accounts {
            let (socket, customers, host) = (Arc::new(UdpSocket::bind(address).await?), running.0.clone(), host.clone());
            println!("{}", socket.local_addr()?);
            let task = tokio::spawn(async move {
                let mut text = [0; 1_024];
                while let Ok((length, from)) = socket.recv_from(&mut text).await {
                    let id = format!("{:?}", SystemTime::now());
                    customers.lock().unwrap().insert(Host::conversation(&account, &from.to_string()), (socket.clone(), from));
                    _ = host.message_from(&account, &Sender::new("udp", &from.to_string()), id.as_bytes(), &text[..length]).await;
                }
            });
            running.1.push(task.abort_handle());
        }
        Ok(Box::new(running))
    }
}

impl Running for Listening {
    fn send(&self, _: &Account, reply: Delivery) -> BoxFuture<PushAnswer> {
        let sent = self.0.lock().unwrap().get(&reply.conversation).and_then(|(udp, to)| udp.try_send_to(&reply.body, *to).ok());
        Box::pin(async move { sent.map_or(PushAnswer::Unknown, |_| PushAnswer::Sent) })
    }
    fn stop(&self) {
        self.1.iter().for_each(AbortHandle::abort);
    }
}

#[tokio::main]
async fn main() -> Result<(), tidegate_server::Error> {
    let server = Server::builder().channel(Udp).config_file(std::env::args().nth(1).unwrap_or_default()).start().await?;
    println!("{}", server.base());
    server.drain_requested().await;
    server.drain().await
}

// It serves until it is stopped, so it is only compiled.
const _: fn() -> Result<(), tidegate_server::Error> = main;
