//! [`Beside`] as snapshot formats 2 to 6 hold it.

use crate::tenant::beside::Beside;
use crate::tenant::callback::Callback;
use crate::tenant::identity::Identities;
use crate::tenant::order::Order;
use crate::tenant::shift::Shift;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::output::Role;
use tidegate_model::{AccountId, ConversationId, Millis};

/// Format 6, from before answers were counted.
#[derive(Deserialize)]
pub(super) struct BesideV6 {
    shifts: BTreeMap<u32, Shift>,
    parked: u32,
    callbacks: BTreeMap<u32, Callback>,
    guests: BTreeMap<u32, Role>,
    identities: Identities,
    orders: BTreeMap<u32, Order>,
    order_threads: BTreeMap<ConversationId, Vec<u32>>,
    answerable: BTreeMap<AccountId, Millis>,
}

impl From<BesideV6> for Beside {
    fn from(old: BesideV6) -> Self {
        let BesideV6 { shifts, parked, callbacks, guests, identities, orders, order_threads, answerable } = old;
        Self { shifts, parked, callbacks, guests, identities, orders, order_threads, answerable, ..Self::default() }
    }
}

/// Format 5, from before it was known how long customers can be answered.
#[derive(Deserialize)]
pub(super) struct BesideV5 {
    shifts: BTreeMap<u32, Shift>,
    parked: u32,
    callbacks: BTreeMap<u32, Callback>,
    guests: BTreeMap<u32, Role>,
    identities: Identities,
    orders: BTreeMap<u32, Order>,
    order_threads: BTreeMap<ConversationId, Vec<u32>>,
}

impl From<BesideV5> for Beside {
    fn from(old: BesideV5) -> Self {
        let BesideV5 { shifts, parked, callbacks, guests, identities, orders, order_threads } = old;
        Self { shifts, parked, callbacks, guests, identities, orders, order_threads, ..Self::default() }
    }
}

/// Format 4, from before there were orders.
#[derive(Deserialize)]
pub(super) struct BesideV4 {
    shifts: BTreeMap<u32, Shift>,
    parked: u32,
    callbacks: BTreeMap<u32, Callback>,
    guests: BTreeMap<u32, Role>,
    identities: Identities,
}

impl From<BesideV4> for Beside {
    fn from(BesideV4 { shifts, parked, callbacks, guests, identities }: BesideV4) -> Self {
        Self { shifts, parked, callbacks, guests, identities, ..Self::default() }
    }
}

/// Format 3, from before anybody proved anything.
#[derive(Deserialize)]
pub(super) struct BesideV3 {
    shifts: BTreeMap<u32, Shift>,
    parked: u32,
    callbacks: BTreeMap<u32, Callback>,
    guests: BTreeMap<u32, Role>,
}

impl From<BesideV3> for Beside {
    fn from(BesideV3 { shifts, parked, callbacks, guests }: BesideV3) -> Self {
        Self { shifts, parked, callbacks, guests, ..Self::default() }
    }
}

impl From<()> for Beside {
    /// Snapshots from before there was any of it.
    fn from((): ()) -> Self {
        Self::default()
    }
}
