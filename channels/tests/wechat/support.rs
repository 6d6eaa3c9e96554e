//! An account with its platform, its router and its files, for tests that play all of them.

use crate::contract::blobs::Memory;
use crate::contract::providers::{ACCOUNT, NOW_S, Rim, delivery, heard, kefu, key, official, platform, ports, rim};
use crate::contract::support::Reference;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tidegate_channels::auth::Clock;
use tidegate_channels::provider::{Ports, Provider, event};
use tidegate_channels::wechat::standin::{Kind, Standin, WorldControls as _};
use tidegate_channels::wechat::{Bells, Kefu, KefuConfig, Official, OfficialConfig};
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, PushAnswer, TranscriptItem};
use tidegate_model::{ConversationId, SeatId};

pub struct Stand<P> {
    pub account: Arc<P>,
    pub platform: Arc<Standin>,
    pub port: Reference,
    pub rim: Rim,
    /// The platform's, and the node's.
    clocks: [Arc<AtomicU64>; 2],
}

fn read(seconds: &Arc<AtomicU64>) -> Clock {
    let seconds = Arc::clone(seconds);
    Arc::new(move || seconds.load(Ordering::Relaxed))
}

impl Stand<Official> {
    pub async fn official(change: impl FnOnce(&mut OfficialConfig)) -> Self {
        Self::on(Kind::Official, |api, ports| {
            let mut config = official(api);
            change(&mut config);
            Official::new(config, ports)
        })
        .await
    }

    pub async fn mini_program(change: impl FnOnce(&mut OfficialConfig)) -> Self {
        let stand = Self::on(Kind::Official, |api, ports| {
            let mut config = official(api);
            change(&mut config);
            tidegate_channels::wechat::official::mini_program(config, ports)
        })
        .await;
        stand.platform.world().play_mini_program();
        stand
    }
}

impl Stand<Kefu> {
    pub async fn kefu(change: impl FnOnce(&mut KefuConfig)) -> Self {
        Self::on(Kind::Kefu, |api, ports| {
            let mut config = kefu(api);
            change(&mut config);
            Kefu::new(config, ports, Bells::default())
        })
        .await
    }
}

impl<P: Provider> Stand<P> {
    async fn on(kind: Kind, open: impl FnOnce(&str, Ports) -> Arc<P>) -> Self {
        let port = Reference::new();
        let clocks = [NOW_S; 2].map(|now_s| Arc::new(AtomicU64::new(now_s)));
        let (platform, api) = platform(kind, read(&clocks[0])).await;
        let mut ports = Ports { clock: read(&clocks[1]), ..ports(&port) };
        ports.blobs = Some(Arc::new(Memory::new(port.clone(), 10 << 20)));
        let account = open(&api, ports.clone());
        let rim = rim(Arc::clone(&account) as Arc<dyn Provider>, ports).await;
        platform.call_back_at(format!("http://{}/v1/callbacks/contract", rim.address));
        Self { account, platform, port, rim, clocks }
    }

    /// Sets the platform's clock and the node's, in seconds after the beginning.
    pub fn clocks(&self, after_s: [u64; 2]) {
        self.clocks.iter().zip(after_s).for_each(|(clock, after_s)| clock.store(NOW_S + after_s, Ordering::Relaxed));
    }

    /// A customer sends a picture, and an agent sends the node's copy back: what the phone shows.
    pub async fn returns_a_picture(&self, peer: &str) -> Vec<String> {
        assert!(self.platform.show(peer, "image/png", b"\x89PNG\r\n\x1a\n and so on".to_vec()).await);
        let files = || self.port.files(self.conversation(peer));
        soon("the copy", self.port.until(|| !files().is_empty())).await;
        let mut body = Vec::new();
        files()[0].as_ref().encode(&mut body);
        let back = Delivery { item: Item::FileFromSeat { seat: SeatId(1) }, body: body.into(), ..delivery(peer, 1, "") };
        assert_eq!(self.account.send(back).await, PushAnswer::Sent);
        self.phone(peer)
    }

    /// A POST to the callback; its status.
    pub async fn post(&self, query: &str, body: String) -> u16 {
        self.rim.post(query, body).await
    }

    pub fn conversation(&self, peer: &str) -> ConversationId {
        event::conversation(ACCOUNT, peer)
    }

    pub fn items(&self, peer: &str) -> Vec<TranscriptItem> {
        self.port.items().into_iter().filter(|(id, _)| *id == self.conversation(peer)).map(|(_, item)| item).collect()
    }

    pub async fn answer(&self, peer: &str, text: &str) -> PushAnswer {
        self.account.send(delivery(peer, 1, text)).await
    }

    /// What the account said on a phone.
    pub fn phone(&self, who: &str) -> Vec<String> {
        self.platform.world().phone(who, 0).into_iter().filter(|line| !line.own).map(|line| line.text).collect()
    }

    /// Waits until a customer's texts in the log are these.
    pub async fn hears(&self, peer: &str, texts: &[&str]) {
        soon(&format!("{texts:?} of {peer}"), self.port.until(|| heard(&self.port, peer) == texts)).await;
    }
}

/// Waits for something that must come.
pub async fn soon(what: &str, come: impl Future<Output = ()>) {
    tokio::time::timeout(Duration::from_secs(60), come).await.unwrap_or_else(|_| panic!("{what} never came"));
}

/// A sealed push: query and body.
pub fn sealed(inner: &[u8], at_s: u64) -> (String, String) {
    let at = at_s.to_string();
    let envelope = key().seal([7; 16], &at, "n", inner);
    let query = format!("timestamp={at}&nonce=n&encrypt_type=aes&msg_signature={}", envelope.signature);
    (query, format!("<xml><ToUserName>gh</ToUserName><Encrypt><![CDATA[{}]]></Encrypt></xml>", envelope.encrypt))
}
