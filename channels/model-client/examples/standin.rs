//! The stand-in as a process: `cargo run -p tidegate-model-client --example standin -- 127.0.0.1:8099`.
//!
//! Point a provider's address to what it prints; the model's name says what happens (`Play::named`).

use tidegate_model_client::standin::{Standin, TRANSCRIPTS};

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::io::Result<()> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:8099".to_owned());
    let address =
        address.parse().map_err(|error| std::io::Error::new(std::io::ErrorKind::InvalidInput, format!("{address}: {error}")))?;
    let standin = Standin::listen(address).await?;
    println!("{}", standin.address());
    let names: Vec<_> = TRANSCRIPTS.iter().filter_map(|one| one.name.rsplit_once('.')).map(|(name, _)| name).collect();
    eprintln!("models: {}, half, stall, endless, thinking, silent, busy, broken; any other obeys its customer", names.join(", "));
    std::future::pending().await
}
