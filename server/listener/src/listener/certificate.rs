//! The listener's certificate, which is replaced when its files change. Open connections keep the one that they began with.

use crate::settings::{HttpSettings, read_tls};
use anyhow::{Context, anyhow};
use parking_lot::{Mutex, RwLock};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

/// The files are compared by content: renewal tools swap links and may keep modification times.
const CHECK_EVERY: Duration = Duration::from_secs(2);

type Digests = [Option<blake3::Hash>; 2];

#[derive(Debug)]
pub(super) struct Certificate {
    config: RwLock<Arc<ServerConfig>>,
    /// Where the files are, and what they held when they were last tried.
    source: Mutex<(HttpSettings, Digests)>,
    /// The files are unusable, so an earlier certificate is served.
    pub(super) is_stale: AtomicBool,
}

impl Certificate {
    /// Loads and watches the files; none without TLS.
    pub(super) fn start(settings: &HttpSettings) -> anyhow::Result<Option<Arc<Self>>> {
        let source = Mutex::new((settings.clone(), digests(settings)));
        let Some(config) = read_tls(settings).map_err(|error| anyhow!(error))? else { return Ok(None) };
        let certificate = Arc::new(Self { config: RwLock::new(config), source, is_stale: AtomicBool::new(false) });
        tokio::spawn(watch(Arc::downgrade(&certificate)));
        Ok(Some(certificate))
    }

    pub(super) fn acceptor(&self) -> TlsAcceptor {
        Arc::clone(&self.config.read()).into()
    }

    /// Loads the files if they have changed, with `settings` from their new paths. Returns whether they had.
    pub(super) async fn refresh(self: Arc<Self>, settings: Option<HttpSettings>) -> anyhow::Result<bool> {
        let refresh = move || {
            let mut source = self.source.lock();
            if let Some(settings) = settings {
                source.0 = settings;
            }
            let found = digests(&source.0);
            if std::mem::replace(&mut source.1, found) == found {
                return Ok(false);
            }
            let loaded = read_tls(&source.0);
            self.is_stale.store(loaded.is_err(), Relaxed);
            *self.config.write() = loaded.map_err(|error| anyhow!(error))?.context("turning TLS off needs a restart")?;
            tracing::info!("a new TLS certificate is in use");
            Ok(true)
        };
        tokio::task::spawn_blocking(refresh).await?
    }
}

fn digests(settings: &HttpSettings) -> Digests {
    [&settings.certificate_file, &settings.key_file].map(|file| Some(blake3::hash(&std::fs::read(file.as_ref()?).ok()?)))
}

async fn watch(certificate: Weak<Certificate>) {
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        let Some(certificate) = certificate.upgrade() else { return };
        if let Err(error) = certificate.refresh(None).await {
            tracing::warn!(%error, "the TLS files cannot be used; the previous certificate stays in use");
        }
    }
}
