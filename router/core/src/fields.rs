//! The fields of a snapshot, read one after the other.
//!
//! To postcard a structure is its fields in a row, and a vector its length and its values. So large tables are read value by value into the
//! room that a new machine has reserved for them. Read as a whole they would grow by doubling and then move into that room: three times
//! the fresh pages, which are most of what a restore costs. It refuses to know which fields there are.

use alloc::vec::Vec;
use serde::de::DeserializeOwned;

/// What is still to be read.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

/// The bytes end early, or are not what was expected.
#[derive(Debug)]
pub(crate) struct Malformed;

impl Fields<'_> {
    pub(crate) fn next<T: DeserializeOwned>(&mut self) -> Result<T, Malformed> {
        let (value, rest) = postcard::take_from_bytes(self.0).map_err(|_| Malformed)?;
        self.0 = rest;
        Ok(value)
    }

    /// The values of a vector. Each takes a byte at least, so a length that lies ends with the input.
    pub(crate) fn each<T: DeserializeOwned>(&mut self, mut take: impl FnMut(T)) -> Result<(), Malformed> {
        (0..self.next::<usize>()?).try_for_each(|_| self.next().map(&mut take))
    }

    pub(crate) fn fill<T: DeserializeOwned>(&mut self, values: &mut Vec<T>) -> Result<(), Malformed> {
        self.each(|value| values.push(value))
    }
}
