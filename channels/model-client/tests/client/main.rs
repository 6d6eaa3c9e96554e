//! The client against the stand-in, over connections in memory and in virtual time; transcripts against golden readings.
//!
//! One file a subject. Nothing here waits for real time: the runtime's clock jumps to the next moment at which something is due.

mod answers;
mod assist;
mod containment;
mod failures;
mod load;
mod providers;
mod real;
mod reasoning;
mod rig;
mod transcripts;
