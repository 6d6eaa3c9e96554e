//! Language models behind any OpenAI-compatible endpoint, for people who do not trust them.
//!
//! | module | for |
//! |---|---|
//! | [`answer`] | the protocol machine: bytes of an answer in, events out, tolerant of the servers' dialects |
//! | [`gate`] | what one provider allows and can do: requests and tokens a minute, slots, a breaker, its pace |
//! | [`prompt`], [`tools`], [`schema`], [`written`] | the walls: what a customer's text, a model's wishes and a model's words may become |
//! | [`client`] | the rim: HTTP, time-outs by phase, another provider for a late one, retries |
//! | [`talk`] | an answer with tools, in at most so many rounds: labelled words, a person, or silence |
//! | [`assist`] | drafts with their sources, and summaries, for agents |
//! | [`standin`] | a mock server that plays dialects and failures, to try a configuration without a model |
//!
//! ```
//! use tidegate_model_client::{client::*, prompt::*, standin::Standin, talk::*, tools::*};
//! # struct Nothing;
//! # impl Hands for Nothing {
//! #     fn act(&self, _: Act) -> futures_util::future::BoxFuture<'_, Result<String, Failed>> { Box::pin(async { Err(Failed) }) }
//! # }
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() {
//! // A model that repeats its customer; `Client::new` goes to real ones.
//! let standin = Standin::in_memory();
//! let setup = Setup::new(vec![Provider::new("local", "http://127.0.0.1:8080/v1", "any")]);
//! let client = Client::in_memory(setup, &standin).unwrap();
//! let mut prompt = Prompt::new(Instructions::new("You help customers of a shop."));
//! prompt.customer("Is it open on Sunday?");
//! let told = reply(&client, &mut prompt, &Toolbox::default(), &Nothing, &Manner::default(), None).await;
//! let Reply::Said(written) = told.reply else { panic!("{told:?}") };
//! assert_eq!(written.labelled(false), "[Assistant] Is it open on Sunday?");
//! # }
//! ```
//!
//! The first two lines know neither clocks nor sockets; the tests of the rest run in virtual time, over connections in memory. The crate refuses
//! to know conversations' owners, queues, and every other crate of the house: whoever drives it hands over what a model said.
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

pub mod answer;
pub mod assist;
pub mod client;
mod compose;
pub mod gate;
pub mod prompt;
pub mod schema;
pub mod standin;
pub mod talk;
pub mod tools;
mod vision;
pub mod written;

pub use compose::{Composed, Discarded, Outcome, Request, compose};
pub use vision::{PICTURE_BYTES_MAX, PictureError, describe};
