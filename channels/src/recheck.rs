//! Checks a connection's token for as long as the connection lives.

use crate::shared::Shared;
use tidegate_http::Problem;
use tidegate_model::Timestamp;
use tidegate_model::port::{AuthError, Authenticator};

/// A connection's token, and when it is due to be checked.
#[derive(Default)]
pub(crate) struct Recheck(Option<(String, Timestamp)>);

impl Recheck {
    pub(crate) fn of(shared: &Shared, token: &str) -> Self {
        Self(Some((token.to_owned(), shared.now() + shared.auth.recheck_after(token))))
    }

    pub(crate) fn due(&self) -> Timestamp {
        self.0.as_ref().map_or(Timestamp::NEVER, |(_, due)| *due)
    }

    pub(crate) fn make_due(&mut self) {
        if let Some((_, due)) = &mut self.0 {
            *due = Timestamp(0);
        }
    }

    /// Checks the token if that is due. A refusal is returned once.
    pub(crate) fn refusal<T>(
        &mut self,
        shared: &Shared,
        check: impl FnOnce(&dyn Authenticator, &str) -> Result<T, AuthError>,
    ) -> Option<Problem> {
        let (token, _) = self.0.take_if(|(_, due)| *due <= shared.now())?;
        match check(&*shared.auth, &token) {
            Ok(_) => *self = Self::of(shared, &token),
            Err(error) => return Some(shared.bad_token(error)),
        }
        None
    }
}
