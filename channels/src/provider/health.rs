//! Whether an account can reach its provider, and the last error it had.
//!
//! An adapter reports each outcome to its [`Health`]; status and metrics read a [`HealthReport`]. Errors are logged here, so that
//! a retry loop cannot flood the log. Messages must hold no secret and nothing that a customer wrote.

use crate::auth::Clock;
use parking_lot::Mutex;
use std::fmt::Display;

/// Temporary errors in a row after which an account counts as failing.
const TEMPORARY_ERRORS_MAX: u32 = 3;
/// Least time between two warnings of an account whose state has not changed.
const LOG_EVERY_S: u64 = 10;

/// The health of one account.
pub struct Health {
    account: String,
    clock: Clock,
    state: Mutex<State>,
}

/// A snapshot of an account's [`Health`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct HealthReport {
    /// Whether replies cannot be sent or messages cannot be fetched. The next success of that operation clears it.
    pub is_failing: bool,
    /// The most recent error and its Unix time in seconds. It stays after the account recovers.
    pub last_error: Option<(String, u64)>,
}

/// What an account was doing. Each recovers on its own: a working poller says nothing about replies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Operation {
    /// Sending a reply.
    Send,
    /// Fetching messages.
    Poll,
    /// Taking a new customer's session, where the provider could also give it to its own agents.
    Claim,
}

#[derive(Default)]
struct State {
    /// Errors in a row, by [`Operation`].
    errors: [u32; 3],
    last_error: Option<(String, u64)>,
    logged_s: Option<u64>,
}

impl State {
    fn is_failing(&self) -> bool {
        self.errors.iter().any(|errors| *errors >= TEMPORARY_ERRORS_MAX)
    }
}

impl Health {
    /// A healthy account, unless it calls an HTTPS address on a system that has no CA certificates.
    pub fn new(account: &str, clock: &Clock, uses_https: bool) -> Self {
        let health = Self { account: account.to_owned(), clock: Clock::clone(clock), state: Mutex::default() };
        if uses_https && !tidegate_http::client::has_ca_certificates() {
            health.broken(Operation::Send, tidegate_http::client::NO_CA_CERTIFICATES);
        }
        health
    }

    /// The account as it stands.
    pub fn report(&self) -> HealthReport {
        let state = self.state.lock();
        HealthReport { is_failing: state.is_failing(), last_error: state.last_error.clone() }
    }

    /// The operation succeeded.
    pub fn worked(&self, operation: Operation) {
        let mut state = self.state.lock();
        let was_failing = state.is_failing();
        state.errors[operation as usize] = 0;
        if was_failing && !state.is_failing() {
            tracing::info!(account = self.account, "the channel account has recovered");
        }
    }

    /// The operation failed in a way that may pass: a timeout, a rate limit.
    pub fn stumbled(&self, operation: Operation, error: impl Display) {
        self.record(operation, 1, error.to_string());
    }

    /// The operation failed in a way that needs the operator: a wrong secret, a missing permission.
    pub fn broken(&self, operation: Operation, error: impl Display) {
        self.record(operation, TEMPORARY_ERRORS_MAX, error.to_string());
    }

    /// One message failed; the account itself may be fine.
    pub fn note(&self, error: impl Display) {
        self.record(Operation::Send, 0, error.to_string());
    }

    fn record(&self, operation: Operation, weight: u32, error: String) {
        let now_s = (self.clock)();
        let mut state = self.state.lock();
        let was_failing = state.is_failing();
        state.errors[operation as usize] = state.errors[operation as usize].saturating_add(weight);
        let failing = state.is_failing();
        if failing != was_failing || state.logged_s.is_none_or(|at_s| now_s.abs_diff(at_s) >= LOG_EVERY_S) {
            state.logged_s = Some(now_s);
            tracing::warn!(account = self.account, failing, error, "channel account error");
        }
        state.last_error = Some((error, now_s));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[test]
    fn an_account_fails_after_three_temporary_errors_and_each_operation_recovers_alone() {
        let health = Health::new("shop", &(Arc::new(|| 7_u64) as Clock), false);
        for is_failing in [false, false, true] {
            health.stumbled(Operation::Send, "timeout");
            assert_eq!(health.report().is_failing, is_failing);
        }
        health.worked(Operation::Poll);
        assert!(health.report().is_failing);
        health.worked(Operation::Send);
        assert_eq!(health.report(), HealthReport { is_failing: false, last_error: Some(("timeout".to_owned(), 7)) });
        health.note("blocked by the customer");
        assert!(!health.report().is_failing);
        health.broken(Operation::Poll, "wrong secret");
        assert!(health.report().is_failing);
    }
}
