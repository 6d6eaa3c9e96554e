//! Clients generated from the OpenAPI document, against a real node.
