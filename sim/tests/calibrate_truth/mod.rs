//! What was put into a made record comes out of `calibrate`: parameters within their intervals at the rate that those claim.
//!
//! - `fits`: arrivals, patience, handle times, agents, redials, head start, hidden idle time;
//! - `away`: agents who leave their desk when there is nothing to do;
//! - `intervals`: every estimate lies inside its interval, however short the log;
//! - `machines`: what AI agents did in a tenant's log;
//! - `slowdown`: the curve of several contacts at once.

mod away;
mod fits;
mod intervals;
mod machines;
mod made;
mod slowdown;
