//! Queues, tenants and agents as resources of the HTTP API.
