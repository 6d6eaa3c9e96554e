//! Secrets and keys are replaced while the nodes serve.
