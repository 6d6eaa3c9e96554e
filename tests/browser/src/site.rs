//! Somebody else's site: one page, on an origin of its own.

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// It answers every request with its page, until it is dropped.
pub struct Site {
    base: String,
    last_request: watch::Receiver<String>,
    server: JoinHandle<()>,
}

impl Site {
    /// Its host is `localhost`, so that a browser treats a node at `127.0.0.1` as a third party.
    pub async fn serve(html: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let base = format!("http://localhost:{}", listener.local_addr().expect("an address").port());
        let head = "HTTP/1.1 200 OK\r\ncontent-type: text/html; charset=utf-8\r\nconnection: close";
        let response = format!("{head}\r\ncontent-length: {}\r\n\r\n{html}", html.len());
        let (requests, last_request) = watch::channel(String::new());
        let server = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (response, requests) = (response.clone(), requests.clone());
                tokio::spawn(async move {
                    let mut lines = BufReader::new(stream).lines();
                    requests.send_replace(lines.next_line().await.ok().flatten().unwrap_or_default());
                    while lines.next_line().await.is_ok_and(|line| line.is_some_and(|line| !line.is_empty())) {}
                    let _gone = lines.get_mut().write_all(response.as_bytes()).await;
                });
            }
        });
        Self { base, last_request, server }
    }

    /// The first line of each request from now on; a slow reader sees only the newest.
    pub fn requests(&self) -> watch::Receiver<String> {
        let mut requests = self.last_request.clone();
        requests.mark_unchanged();
        requests
    }

    /// `http://localhost:port`.
    pub fn base(&self) -> &str {
        &self.base
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.server.abort();
    }
}
