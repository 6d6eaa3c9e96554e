//! What cannot be read is never shown as empty.
