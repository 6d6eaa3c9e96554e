//! What a campaign's call is made of: its checked [`Script`], and the readers of a greeting and of a wish to opt out.

mod greeting;
mod script;
mod words;

pub(crate) use greeting::{Answerer, Greeting};
pub(crate) use script::{Clips, Mode, Script};
pub(crate) use words::opts_out;
