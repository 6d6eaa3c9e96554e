//! The pages that people look at, embedded: the widget and its chat, the desk, the console, sign-in, the wall and the start page.
//!
//! The files are those in `dist/`, which `npm run build` makes from the TypeScript in `app/`. They are committed, so building this
//! crate needs no npm. They are packed once, answered with an entity tag, and hold no state. This crate refuses to know what
//! the pages say to the node (`docs/reference/protocol.md` does) and who may see what: pages are public, what they fetch is not.
//!
//! Drive it: mount [`routes`] on the node's listener; every path that it does not know is somebody else's.
//!
//! ```
//! let pages: axum::Router = tidegate_console::routes();
//! ```
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

mod demonstration;
mod serve;
mod table;

pub use demonstration::mark_as_demonstration;
pub use serve::{CSP_CHAT, CSP_PAGE, planner_routes, routes, routes_framed, routes_framed_by};
pub use table::{FILES, File, Kind};
