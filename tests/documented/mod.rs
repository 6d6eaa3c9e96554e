//! The Rust programs that the last release documented: its examples, and those on the crates' front pages.
//!
//! Never edit a program to make it compile. `tests/guides/test_documented.py` compares each with the release's archive.

#[path = "programs/examples"]
#[rustfmt::skip]
mod examples {
    mod minimal;
    mod own_log;
    mod reminder;
    mod router;
    mod server;
    mod threads;
}

#[path = "programs/front_pages"]
#[rustfmt::skip]
mod front_pages {
    mod core;
    mod embed;
    mod matcher;
    mod router;
    mod server;
    mod sim;
}
