//! Placeholders for transcript items that exist and cannot be read now, such as those of a history that is down.
//!
//! [`Ingress::transcript`](crate::port::Ingress::transcript) returns them, so that an open chat goes on with gap-free numbers.
//! Whoever concludes something from the absence of an item passes the page through [`whole`] first.

use crate::annotation::Annotation;
use crate::output::Item;
use crate::port::{PortError, TranscriptItem};
use crate::{Millis, Timestamp};
use alloc::vec::Vec;

/// A reader of an earlier release takes a placeholder for a fact that it cannot parse, and shows the kind `other`.
const ITEM: Item = Item::Annotated { kind: Annotation::Fact };
/// No logged body is this, because it is not UTF-8.
const BODY: &[u8] = &[0xfe];

/// The answer to a look-up that needs what is unavailable.
pub const TRY_LATER: PortError = PortError::Busy { retry_after: Millis(1_000) };

/// Stands for item `n`. `at` is its time, or that of a later item.
pub fn placeholder(n: u32, at: Timestamp) -> TranscriptItem {
    TranscriptItem { n, at, item: ITEM, body: BODY.into() }
}

/// Whether it stands for an item that is unavailable.
pub fn is_placeholder(item: &TranscriptItem) -> bool {
    item.item == ITEM && *item.body == *BODY
}

/// The page, if all of it could be read.
///
/// # Errors
/// [`TRY_LATER`] if it has a placeholder.
pub fn whole(items: Vec<TranscriptItem>) -> Result<Vec<TranscriptItem>, PortError> {
    if items.iter().any(is_placeholder) { Err(TRY_LATER) } else { Ok(items) }
}
