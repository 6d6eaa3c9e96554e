//! The front page of `tidegate-server`.

use tidegate_server::Server;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
let policy = "
    name = 'shop'
    default_queue = 'help'
    default_class = 'all'
    queue = [{ name = 'help' }]
    class = [{ name = 'all' }]";
let config = "
    listen = '127.0.0.1:0'
    data_dir = 'data'
    segment_mib = 1
    [[tenant]]
    id = 1
    policy = 'policy.toml'
    inbox = [{ name = 'shop', account = 1 }]
    agent = [{ seat = 1, name = 'Lin' }]";
let directory = tempfile::tempdir()?;
std::fs::write(directory.path().join("policy.toml"), policy)?;
std::fs::write(directory.path().join("tidegate.toml"), config)?;

let server = Server::builder().config_file(directory.path().join("tidegate.toml")).start().await?;
assert!(server.base().starts_with("http://127.0.0.1:"));
// A real program serves until `server.drain_requested().await` returns.
server.drain().await?;
Ok(())
}

#[test]
fn runs() {
    main().expect("it succeeds");
}
