//! Whether a file holds intervals or calls.

use crate::dialect::headers;
use crate::intake::ReadError;
use crate::table::{Options, Source};
use crate::{calls, sheet};

/// What one row of a file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// An interval with its volume: read it with [`crate::intervals::read`].
    Intervals,
    /// A contact, or an event of one: read it with [`crate::calls::read`].
    Calls,
}

/// Tells by the header and the first rows. A file that is neither counts as intervals, whose reader then says what is missing.
///
/// # Errors
/// [`ReadError`].
pub fn kind(source: &mut Source, options: &Options) -> Result<Kind, ReadError> {
    let mut table = source.find(options, &sheet::INTERVALS, &|name| headers::is_known(name) || calls::is_known(name))?;
    let is_log = calls::has_fixed_format(&table) || !headers::has_volumes(&table) && calls::has_contacts(&mut table);
    Ok(if is_log { Kind::Calls } else { Kind::Intervals })
}
