//! The system's clock and random numbers.

/// Wall clock, in milliseconds since the Unix epoch.
pub fn wall_ms() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |span| u64::try_from(span.as_millis()).unwrap_or(u64::MAX))
}

/// Bytes of the operating system's entropy.
pub fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| anyhow::anyhow!("the system's random number generator failed: {error}"))?;
    Ok(bytes)
}

/// A random token, in hexadecimal.
pub fn random_token() -> anyhow::Result<String> {
    Ok(random()?.iter().map(|b| format!("{b:02x}")).collect())
}
