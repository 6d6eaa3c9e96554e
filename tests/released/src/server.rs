//! The embedding API of release `101e0dad`. It is written by hand: rustdoc's JSON omits items that come from a hidden module.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_channels::TokenAuthority;
use tidegate_model::{SeatId, TenantId};
use tidegate_router::auth::Role;
use tidegate_router::http::RateLimits;
use tidegate_router::node::Cells;
use tidegate_server::channel::Channel;
use tidegate_server::config::Environment;
use tidegate_server::{Builder, Error, ReloadError, Server};

implements!(Builder: Default + Send + Sync);
implements!(Server: Send + Sync);
implements!(Error: std::error::Error + Debug + From<anyhow::Error> + Send + Sync);
implements!(ReloadError: std::error::Error + Debug + Send + Sync);

pub fn configure(path: impl Into<PathBuf> + Clone, text: impl Into<String> + Clone, role: Role) -> Builder {
    Server::builder().config_file(path.clone()).data_dir(path).listen(text.clone()).admin_token(text.clone(), role, text)
}

pub fn extend(
    environment: Environment,
    rates: RateLimits,
    channel: impl Channel,
    set: impl Fn(&str) + Send + Sync + 'static,
) -> Builder {
    Server::builder().environment(environment).rates(rates).channel(channel).on_log_level(set)
}

pub fn start(builder: Builder) -> impl Future<Output = Result<Server, Error>> + Send {
    builder.start()
}

pub fn fields(server: &Server) {
    let Server { cells, authority, .. } = server;
    types!(cells: Cells, authority: Arc<TokenAuthority>);
}

pub fn addresses(server: &Server, protocol: &str) -> (String, String, Option<SocketAddr>, Option<String>) {
    (server.base(), server.public_url(), server.listener(protocol), server.first_admin_link())
}

pub fn agent_token(server: &Server, tenant: TenantId, seat: SeatId) -> Result<String, Error> {
    server.agent_token(tenant, seat)
}

pub fn reload(server: &Server) -> impl Future<Output = Result<String, ReloadError>> + Send {
    server.reload()
}

pub fn reload_error(error: &ReloadError) {
    if let ReloadError::Refused(cause) | ReloadError::Halfway(cause) = error {
        types!(cause: anyhow::Error);
    }
}

pub fn drain_requested(server: &Server) -> impl Future<Output = ()> + Send {
    server.drain_requested()
}

pub fn finish_calls(server: &Server) -> impl Future<Output = ()> + Send {
    server.finish_calls()
}

pub fn drain(server: Server) -> impl Future<Output = Result<(), Error>> + Send {
    server.drain()
}
