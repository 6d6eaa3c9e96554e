//! Uses every public item of each release as a dependent crate would. The check is that this type-checks.
//!
//! The files in `api/` are generated; see `docs/contributing/compatibility.md`. Only clippy reads them, so test builds pay
//! nothing. No code here ever runs.
#![forbid(unsafe_code)]
#![cfg(clippy)]
// Generated code has no docs and builds its names from those of the items. Deprecating an item is not a break.
#![allow(missing_docs, non_snake_case, non_camel_case_types, deprecated)]
#![allow(clippy::style, clippy::complexity, clippy::perf, clippy::suspicious, clippy::disallowed_methods, clippy::disallowed_types)]

/// Each binding refers to exactly this type. The tuple prevents coercion.
macro_rules! types {
    ($($binding:ident: $type:ty),*) => {
        $(let found = ($binding,); let _: (&$type,) = found;)*
    };
}

/// A type without parameters meets these bounds.
macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {
        const _: () = { const fn need<T: ?Sized + $($bounds)*>() {} need::<$type>() };
    };
}

/// Casting each variant gives this number.
macro_rules! discriminants {
    ($enum:ident: $($variant:ident = $value:literal),*) => {
        $(const _: () = assert!($enum::$variant as i128 == $value);)*
    };
}

/// Includes the generated file of each crate from a directory of the package.
macro_rules! crates {
    ($directory:literal: $($name:ident),*) => {
        $(pub mod $name { include!(concat!("../", $directory, "/", stringify!($name), ".in")); })*
    };
}

crates!("api": ai, answers, channels, cipher, console, core, exchange, journal, matcher, model);
crates!("api": model_client, outcomes, plan, replica, report, rig, router, sim, wire);

/// What this release has beyond `bff9ba36`.
pub mod release_101e0dad {
    crates!("api/101e0dad": ai, answers, api, cell, channels, cipher, cluster, console, core, diagnostics, drill, email, exchange);
    crates!("api/101e0dad": history, http, journal, matcher, media, model, model_client, node, outcomes, plan, replica, report);
    crates!("api/101e0dad": rig, router, server, sim, store, voice, webhook, wire);
}

/// What this release has beyond `101e0dad`.
pub mod release_d714a788 {
    crates!("api/d714a788": answers, api, cell, channels, cluster, core, drill, email, exchange, history, http, matcher, media);
    crates!("api/d714a788": model, model_client, node, outcomes, people, plan, replica, rig, router, server, sim, store, voice);

    // These two come from a hidden module, so rustdoc's JSON omits their impls.
    implements!(tidegate_model::input::CampaignChange<'static>: Copy + Eq + std::fmt::Debug + Send + Sync);
    implements!(tidegate_model::task::AttemptStep: Copy + Eq + std::fmt::Debug + Send + Sync);
}

pub mod server;
