//! TLS on the public listener, and a node behind a reverse proxy.
