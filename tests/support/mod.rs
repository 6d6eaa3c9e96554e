//! Helpers shared by the tests of the binary.

pub mod golden;
pub mod mail;
pub mod nginx;
pub mod node;
pub mod postgres;
pub mod run;
pub mod seaweed;
pub mod sip;
pub mod tool_shop;
