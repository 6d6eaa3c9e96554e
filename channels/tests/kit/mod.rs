//! The webhook kit from outside: published signatures, foreign programs, bits that are changed, input that is bad.
//!
//! [`rig`] plays the provider for each profile of the product; the other files ask one question each.

mod bits;
mod foreign;
mod guide;
mod hostile;
mod profiles;
pub mod rig;
mod samples;
mod sending;
mod vectors;
