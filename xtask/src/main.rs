//! The runner behind `./verify`.
#![forbid(unsafe_code)]

fn main() {}
