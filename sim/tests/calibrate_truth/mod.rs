//! What was put into a made record comes out of `calibrate`: parameters within their intervals at the rate that those claim.
//!
//! - `fits`: arrivals, patience, handle times, agents, redials, head start, hidden idle time;
//! - `away`: agents who leave their desk when there is nothing to do;
//! - `machines`: what AI agents did in a tenant's log;
//! - `slowdown`: the curve of several contacts at once.

mod away;
mod fits;
mod machines;
mod made;
mod slowdown;
