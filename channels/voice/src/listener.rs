//! A [`Listener`]: the SIP sockets, audio threads and ports that lines share. It opens with its first line, and closes after the
//! last one and its calls.

use crate::sip::{Binding, Network, Owner, Stack};
use crate::{config, settings};
use parking_lot::Mutex;
use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_media::Engine;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::watch;

/// CS3, the usual class of call signalling.
const SIP_DSCP: u8 = 24;

pub(crate) struct Listener {
    /// What it was opened with, and the newest limits.
    settings: Mutex<settings::Listener>,
    pub stack: Arc<Stack>,
    pub engine: Engine,
    /// Calls in progress.
    pub calls: AtomicUsize,
    /// The stack holds its owner weakly.
    pub owner: OnceLock<Arc<dyn Owner>>,
    /// Bindings that are being removed. Each channel closes when that is done.
    pub unregistering: Mutex<Vec<(Binding, watch::Receiver<()>)>>,
}

pub(crate) fn network(settings: &settings::Listener) -> Network {
    let inner = settings.inner.as_ref().map(|inner| (inner.advertise, config::networks(&inner.networks)));
    Network { inner, name_server: settings.name_server, dscp: SIP_DSCP }
}

impl Listener {
    pub(crate) async fn open(settings: &settings::Listener) -> Result<Self, String> {
        let tls = tidegate_http::tls::server(settings.certificate_file.as_deref(), settings.key_file.as_deref())?;
        let (tls, mut attempts) = (settings.tls_listen.zip(tls), 10);
        let stack = loop {
            match Stack::start_with(
                settings.listen,
                tls.clone(),
                settings.advertise,
                settings.session_min_s.into(),
                network(settings),
            )
            .await
            {
                // A listener that was just closed frees its sockets when its tasks have ended.
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && attempts > 0 => attempts -= 1,
                stack => break stack.map_err(|error| format!("cannot listen on {}: {error}", settings.listen))?,
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        };
        let ([first, last], silence) = (settings.rtp_ports, Duration::from_secs(settings.media_timeout_s.into()));
        let engine = Engine::start(settings.listen.ip(), stack.advertised, first..=last, silence);
        let engine = engine.inspect_err(|_| stack.stop()).map_err(|error| error.to_string())?;
        let engine = engine.with_inner(settings.inner.as_ref().map(|inner| inner.advertise));
        // A program that runs on one thread keeps its audio there too, and on its own clock.
        let one_thread = Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread;
        let engine = if one_thread { engine.on_current_runtime() } else { engine };
        let (calls, owner, unregistering) = Default::default();
        Ok(Self { settings: Mutex::new(settings.clone()), stack, engine, calls, owner, unregistering })
    }

    pub(crate) fn settings(&self) -> settings::Listener {
        self.settings.lock().clone()
    }

    /// Its settings with the limits of `new`, which are all that can change while it is open.
    pub(crate) fn with_limits(&self, new: &settings::Listener) -> settings::Listener {
        let settings::Listener { calls_max, tenant_calls_max, drain_s, .. } = *new;
        settings::Listener { calls_max, tenant_calls_max, drain_s, ..self.settings() }
    }

    /// Takes the limits of `new`. False if something else differs.
    pub(crate) fn update(&self, new: &settings::Listener) -> bool {
        let now = self.with_limits(new);
        self.settings.lock().clone_from(&now);
        now == *new
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.stack.stop();
    }
}
