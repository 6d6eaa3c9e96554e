//! What the mock can do beyond its published interface.

use super::world::Code;
use std::sync::Arc;

/// The unpublished methods of the mock's state.
pub trait WorldControls {
    /// Plays a mini-program instead of an official account.
    fn play_mini_program(&mut self);

    /// The paths and message types that were refused because this kind of account lacks them.
    fn foreign_calls(&self) -> &[String];

    /// Makes every call fail whose path after `/cgi-bin/` begins with `prefix`. Without a code, all work again.
    fn refuse_calls(&mut self, prefix: &str, code: Option<Code>);

    /// Gives a customer another nickname than their id.
    fn set_nickname(&mut self, who: &str, nickname: &str);

    /// How many menu messages a phone shows.
    fn menus(&self, who: &str) -> usize;

    /// WeCom puts a session into its own queue.
    fn pool(&mut self, who: &str);
}

/// Taps on the mock's menus.
pub trait MenuTaps {
    /// A customer taps an entry of one of their menu messages; both count from 0. True when it exists and the account acknowledged it.
    fn tap(self: &Arc<Self>, from: &str, menu: usize, entry: usize) -> impl Future<Output = bool> + Send;
}
