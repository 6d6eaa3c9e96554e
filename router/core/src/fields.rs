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

    /// As [`Self::next`] for a `u64`, a word at a time: a full table of event ids holds twelve million numbers.
    #[inline]
    pub(crate) fn number(&mut self) -> Result<u64, Malformed> {
        let [a, b, c, d, e, f, g, h, ninth, tenth, ..] = *self.0 else { return self.next() };
        let word = u64::from_le_bytes([a, b, c, d, e, f, g, h]);
        // A byte without its top bit is the number's last.
        let ends = !word & 0x8080_8080_8080_8080;
        let mut low = word & (ends ^ ends.wrapping_sub(1)) & 0x7f7f_7f7f_7f7f_7f7f;
        low = low & 0x007f_007f_007f_007f | (low & 0x7f00_7f00_7f00_7f00) >> 1;
        low = low & 0x0000_3fff_0000_3fff | (low & 0x3fff_0000_3fff_0000) >> 2;
        low = low & 0x0000_0000_0fff_ffff | (low & 0x0fff_ffff_0000_0000) >> 4;
        let (high, length) = if ends == 0 {
            let more = ninth >> 7;
            if more * tenth > 1 {
                return Err(Malformed);
            }
            (ninth & 0x7f | (more * tenth) << 7, 9 + usize::from(more))
        } else {
            (0, ends.trailing_zeros() as usize / 8 + 1)
        };
        self.0 = &self.0[length..];
        Ok(low | u64::from(high) << 56)
    }

    /// The values of a vector. Each takes a byte at least, so a length that lies ends with the input.
    pub(crate) fn each<T: DeserializeOwned>(&mut self, mut take: impl FnMut(T)) -> Result<(), Malformed> {
        (0..self.next::<usize>()?).try_for_each(|_| self.next().map(&mut take))
    }

    pub(crate) fn fill<T: DeserializeOwned>(&mut self, values: &mut Vec<T>) -> Result<(), Malformed> {
        self.each(|value| values.push(value))
    }
}

#[cfg(test)]
mod tests {
    use super::Fields;

    #[test]
    fn a_number_is_read_as_postcard_reads_it() {
        for (length, fill, last) in (0..12)
            .flat_map(|length| [0x80, 0xa5, 0xff].into_iter().flat_map(move |fill| (0..=255).map(move |last| (length, fill, last))))
        {
            for after in [&[][..], &[0x81; 10], &[0; 10]] {
                let bytes = [&alloc::vec![fill; length], &[last][..], after].concat();
                let (mut ours, mut theirs) = (Fields(&bytes), Fields(&bytes));
                assert_eq!((ours.number().ok(), ours.0), (theirs.next().ok(), theirs.0), "{bytes:x?}");
            }
        }
    }
}
