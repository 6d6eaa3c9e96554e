//! A trunk's [`Registration`] at its carrier. It outlives changes to the rest of its line.

use crate::listener::Listener;
use crate::sip::{Binding, Login, Registrant, ServicePath, Target};
use parking_lot::Mutex;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Health;
use tidegate_channels::provider::health::Operation;
use tidegate_model::port::BoxFuture;
use tokio::sync::{oneshot, watch};

/// How long a carrier may take to remove a binding. Otherwise it expires.
const UNREGISTER_MAX: Duration = Duration::from_secs(5);

pub(crate) struct Registration {
    pub binding: Binding,
    account: (Target, Login),
    listener: Arc<Listener>,
    /// Where it last registered.
    host: Arc<Mutex<Option<IpAddr>>>,
    /// Of the last registration. It outlasts a failed renewal, as the binding does.
    path: Arc<Mutex<Option<ServicePath>>>,
    /// A message unregisters. Dropping it only stops the renewals.
    end: Mutex<Option<oneshot::Sender<()>>>,
    ended: watch::Receiver<()>,
}

impl Registration {
    /// `host` is that of the registration which this one replaces: the carrier goes on sending calls meanwhile. It begins once
    /// `may_begin` resolves.
    pub(crate) fn start(
        listener: &Arc<Listener>,
        binding: Binding,
        account: (Target, Login),
        host: Option<IpAddr>,
        health: Arc<Health>,
        may_begin: Option<BoxFuture<()>>,
    ) -> Self {
        let mut registrant = Registrant::new(Arc::clone(&listener.stack), binding.clone(), account.0.clone(), account.1.clone());
        let (host, (end, asked), (alive, ended)) = (Arc::new(Mutex::new(host)), oneshot::channel(), watch::channel(()));
        let (name, registrar, open) = (account.0.host.clone(), Arc::clone(&host), Arc::clone(listener));
        let path = Arc::new(Mutex::new(None));
        let newest = Arc::clone(&path);
        let report = move |result: Result<ServicePath, String>| match result {
            Ok(path) => {
                *registrar.lock() = Some(path.0.host());
                *newest.lock() = Some(path);
                health.worked(Operation::Poll);
            }
            Err(error) => health.broken(Operation::Poll, format!("cannot register at {name}: {error}")),
        };
        let earlier: Vec<_> =
            listener.unregistering.lock().iter().filter(|(own, _)| *own == binding).map(|(_, ended)| ended.clone()).collect();
        listener.stack.spawn(async move {
            let _held = (open, alive);
            let renewing = async {
                if let Some(may_begin) = may_begin {
                    may_begin.await;
                }
                // A late removal would take the new binding with it.
                for mut ended in earlier {
                    let _closed = ended.changed().await;
                }
                registrant.keep(report).await;
            };
            let unregisters = tokio::select! {
                // A line that was removed meanwhile must not begin.
                biased;
                asked = asked => asked.is_ok(),
                () = renewing => false,
            };
            if unregisters {
                let _expires_otherwise = tokio::time::timeout(UNREGISTER_MAX, registrant.unregister()).await;
            }
        });
        Self { binding, account, listener: Arc::clone(listener), host, path, end: Mutex::new(Some(end)), ended }
    }

    pub(crate) fn is_of(&self, account: &(Target, Login)) -> bool {
        self.account == *account
    }

    pub(crate) fn host(&self) -> Option<IpAddr> {
        *self.host.lock()
    }

    /// The way for outgoing calls, unless its connection has closed.
    pub(crate) fn path(&self) -> Option<ServicePath> {
        self.path.lock().clone().filter(|(flow, _)| !flow.is_closed())
    }

    /// Stops renewing, and leaves the binding to another registration.
    pub(crate) fn stop(&self) {
        self.end.lock().take();
    }

    /// Stops renewing, and removes the binding.
    pub(crate) fn unregister(&self) {
        if self.end.lock().take().is_some_and(|end| end.send(()).is_ok()) {
            let mut all = self.listener.unregistering.lock();
            all.retain(|(_, ended)| ended.has_changed().is_ok());
            all.push((self.binding.clone(), self.ended.clone()));
        }
    }
}
