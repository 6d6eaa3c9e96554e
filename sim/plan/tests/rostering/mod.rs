//! From a requirement to people's shifts and back: the cover is the cheapest there is, what it leaves out is named, a roster that went through a
//! file is the same floor, and bad input is told with its place.

mod by_agent;
mod cheapest;
mod day;
mod files;
mod kit;
mod people;
mod rules;
mod words;
