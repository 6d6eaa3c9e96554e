//! What a restored node may do beside the one that it was copied from.
