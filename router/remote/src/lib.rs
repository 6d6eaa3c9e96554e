//! The router's ports, carried over QUIC to a tenant's shard.
#![forbid(unsafe_code)]
