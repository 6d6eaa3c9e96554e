//! Has no code. Its manifest turns on every dependency feature that any test in the workspace needs.
//!
//! Cargo unifies features across the selected packages, so `-p CRATE -p tidegate-features` reuses the workspace's build
//! where `-p CRATE` alone would compile much of it again. `cargo xtask test CRATE` makes that selection.
#![forbid(unsafe_code)]
