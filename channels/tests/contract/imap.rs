//! A mock IMAP server with one folder, and only the commands that the e-mail channel uses.

use crate::contract::hosted::secret;
use std::io;
use std::net::SocketAddr;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The messages, which outlive a server. A message's UID is its position, from 1.
pub(crate) type Folder = watch::Sender<Vec<String>>;

/// What the client was last seen to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    Working,
    /// It has dealt with this many messages, and waits for more.
    Idle(usize),
    HungUp,
}

/// Serves one connection at a time, on a free port.
pub(crate) async fn serve(folder: Folder) -> (SocketAddr, watch::Receiver<Client>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let (address, (client, seen)) = (listener.local_addr().expect("an address"), watch::channel(Client::Working));
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            client.send_replace(Client::Working);
            let _cut = session(socket, &folder, &client).await;
            client.send_replace(Client::HungUp);
        }
    });
    (address, seen)
}

async fn session(socket: TcpStream, folder: &Folder, client: &watch::Sender<Client>) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let (reader, mut writer) = socket.into_split();
    let (mut lines, mut messages, mut searched) = (BufReader::new(reader).lines(), folder.subscribe(), 0);
    writer.write_all(b"* OK ready\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        let (words, count): (Vec<_>, _) = (line.split(' ').collect(), folder.borrow().len());
        let data = match words[1..] {
            ["LOGIN", _, password] if password.trim_matches('"') == secret() => String::new(),
            ["CAPABILITY"] => "* CAPABILITY IMAP4rev1 IDLE\r\n".to_owned(),
            ["EXAMINE", _] => format!("* {count} EXISTS\r\n* OK [UIDVALIDITY 1] ok\r\n* OK [UIDNEXT {}] ok\r\n", count + 1),
            ["UID", "SEARCH", "UID", range, ..] => {
                let (first, last) = range.split_once(':').unwrap_or((range, range));
                let [first, last] = [first, last].map(|uid| uid.parse().unwrap_or(count));
                // As in the standard, the ends of a range may come in either order.
                let uids = (first.min(last).max(1)..=first.max(last).min(count)).map(|uid| format!(" {uid}"));
                searched = count;
                format!("* SEARCH{}\r\n", uids.collect::<String>())
            }
            ["UID", "FETCH", uids, "(UID", item] => {
                uids.split(',').map(|uid| fetched(folder, uid.parse().expect("a UID"), item)).collect()
            }
            ["IDLE"] => {
                writer.write_all(b"+ idling\r\n").await?;
                client.send_replace(Client::Idle(searched));
                tokio::select! {
                    _done = lines.next_line() => {}
                    count = async { messages.wait_for(|all| all.len() > searched).await.map(|all| all.len()) } => {
                        writer.write_all(format!("* {} EXISTS\r\n", count.expect("the folder lives")).as_bytes()).await?;
                        lines.next_line().await?;
                    }
                }
                String::new()
            }
            _ => panic!("unexpected command: {line}"),
        };
        writer.write_all(format!("{data}{} OK done\r\n", words[0]).as_bytes()).await?;
    }
    Ok(())
}

fn fetched(folder: &Folder, uid: usize, item: &str) -> String {
    let message = &folder.borrow()[uid - 1];
    let size = message.len();
    let value = if item.starts_with("BODY") { format!("BODY[] {{{size}}}\r\n{message}") } else { format!("RFC822.SIZE {size}") };
    format!("* {uid} FETCH (UID {uid} {value})\r\n")
}
