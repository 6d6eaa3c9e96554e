//! The matching algorithm: it picks the best agent for a contact, or the best contact for an agent.
//!
//! Use this crate if you have your own offers, timers and policies and need only the selection. Most programs want `tidegate-core`,
//! which builds those on top of this crate. Its `embed::SharedRouter` is the lock-free matcher.
//!
//! - [`market::Market`] holds waiting contacts (tickets) and agents (seats), and selects pairs. It is single-threaded and
//!   deterministic, and needs only `alloc`.
//! - [`market::LaneSpec`] describes a lane: the contacts of one queue that need the same skills.
//! - `ring`, `reply` and `view` pass requests, answers and published state between threads. They and the other concurrent modules
//!   need the feature `std`, and each states its own progress guarantee.
//!
//! ```
//! use tidegate_matcher::market::{Exclusions, LaneSpec, Market, MarketLimits, Skill, TicketSpec};
//! use tidegate_model::{ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};
//!
//! let mut market = Market::new(MarketLimits { tickets: 100, seats: 10, lanes: 10, classes: 10 });
//! let sales = |level| Skill { skill: SkillName::of("sales"), level: Level(level) };
//! let now = Timestamp(0);
//!
//! // A beginner and an expert, each with capacity for one contact and no extra cost.
//! for (id, level) in [(1, 2), (2, 8)] {
//!     let seat = market.seat_insert(SeatId(id), &[sales(level)], 1, 0);
//!     market.seat_open(seat, now);
//! }
//! let lane = market.lane(&LaneSpec::new(QueueName::of("orders"), vec![sales(5)])).expect("room for a lane");
//! let ticket = market.ticket_insert(TicketSpec {
//!     contact: ContactId(1),
//!     lane,
//!     arrived: now,
//!     head_start: Millis(0),
//!     excluded: Exclusions::NONE,
//!     reserved: None,
//! });
//!
//! // Selecting changes nothing. To assign the contact, call `ticket_remove` and `seat_take`.
//! let choice = market.select_agent(ticket, now).choice.expect("an agent with the skill");
//! assert_eq!(choice.seat_id, SeatId(2));
//! ```
#![no_std]

extern crate alloc;
#[cfg(feature = "std")]
extern crate std;

// The market.
pub mod market;
mod pages;
#[cfg(target_has_atomic = "64")]
mod replicated;
pub mod room;

// The edges.
#[cfg(all(feature = "std", target_os = "linux"))]
pub mod allocator;
#[cfg(feature = "std")]
pub mod fence;
#[cfg(feature = "std")]
pub mod guard;
pub mod primitive;
#[cfg(feature = "std")]
pub mod reply;
#[cfg(feature = "std")]
pub mod ring;
#[cfg(feature = "std")]
pub mod view;
#[cfg(feature = "std")]
pub mod watermark;
#[cfg(feature = "std")]
pub use guard::{catch_plan, last_panic};
pub use pages::{grow, release_zeroes, reserved};
#[cfg(target_has_atomic = "64")]
pub use replicated::Deterministic;
#[cfg(target_has_atomic = "64")]
pub use replicated::Handle;
#[cfg(target_has_atomic = "64")]
pub use replicated::LogPlant;
#[cfg(target_has_atomic = "64")]
pub use replicated::share;
