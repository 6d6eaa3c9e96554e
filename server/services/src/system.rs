//! The system's clock and random numbers.

pub use tidegate_router::blobs::wall_ms;

/// Bytes of the operating system's entropy.
pub fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| anyhow::anyhow!("the system's random number generator failed: {error}"))?;
    Ok(bytes)
}

/// A random token, in hexadecimal.
pub fn random_token() -> anyhow::Result<String> {
    Ok(data_encoding::HEXLOWER.encode(&random()?))
}
