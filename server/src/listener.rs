//! The HTTP listener, which `tidegate-listener` holds.

pub use tidegate_listener::{Admission, Screen, bind, raise_open_file_limit, serve};
pub(crate) use tidegate_listener::{
    after_catching_up, is_tls, open_file_limit, public_url, reload, reserved_files, screen_with_cells, serve_with, trusted_networks,
};
