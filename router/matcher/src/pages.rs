//! Gives the pages of empty tables back to the system, which supplies them again on first write.
//!
//! An allocator may hand out memory that was used before, and writes to it when asked for zeroes. Either way a table that holds
//! nothing would stay resident. Only Linux builds with `std` release anything.

use alloc::vec::Vec;
use core::mem::MaybeUninit;

/// Makes room for `room` elements in all, and releases the pages of the unused part. O(pages).
pub(crate) fn reserve<T>(values: &mut Vec<T>, room: usize) {
    if values.capacity() < room {
        // A reallocation would also copy the unused part, and so make it resident.
        let mut larger = Vec::with_capacity(room);
        larger.append(values);
        *values = larger;
    }
    release(values.spare_capacity_mut());
}

/// Makes room for `room` elements in all, if there is less. The new pages are not resident. O(elements + pages).
pub fn grow<T>(values: &mut Vec<T>, room: usize) {
    if values.capacity() < room {
        reserve(values, room);
    }
}

/// An empty vector with room for `room` elements, whose pages are not resident.
#[must_use]
pub fn reserved<T>(room: usize) -> Vec<T> {
    let mut values = Vec::new();
    reserve(&mut values, room);
    values
}

/// Releases the pages of `words`, which must all be zero and stay so. O(pages).
pub fn release_zeroes(words: &mut [u64]) {
    // SAFETY: the layouts are the same, and `release` leaves initialised bytes, all of which are valid for `u64`.
    release(unsafe { &mut *(core::ptr::from_mut(words) as *mut [MaybeUninit<u64>]) });
}

/// Releases the pages that lie wholly inside `memory`. They read as zeroes afterwards.
#[cfg(all(feature = "std", target_os = "linux", not(miri)))]
fn release<T>(memory: &mut [MaybeUninit<T>]) {
    // SAFETY: it only reads a setting of the system.
    let Ok(page @ 1..) = usize::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }) else { return };
    let bytes = size_of_val(memory);
    let start = memory.as_mut_ptr().cast::<u8>();
    let skipped = start.addr().next_multiple_of(page) - start.addr();
    let length = bytes.saturating_sub(skipped) / page * page;
    if length > 0 {
        // SAFETY: the range is whole pages inside `memory`, which is borrowed exclusively and may hold any bytes. A refusal,
        // as for locked memory, changes nothing.
        _ = unsafe { libc::madvise(start.add(skipped).cast(), length, libc::MADV_DONTNEED) };
    }
}

#[cfg(not(all(feature = "std", target_os = "linux", not(miri))))]
fn release<T>(_: &mut [MaybeUninit<T>]) {}

#[cfg(all(test, feature = "std", target_os = "linux", not(miri)))]
mod tests {
    use super::*;
    use alloc::vec;
    use core::hint::black_box;

    const WORDS: usize = 1 << 16;

    /// How many of the pages that lie wholly inside `words` words from `start` are resident.
    fn resident(start: *const u64, words: usize) -> usize {
        // SAFETY: it only reads a setting of the system.
        let page = usize::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).expect("a page size");
        let first = start.addr().next_multiple_of(page);
        let mut pages = vec![0_u8; (start.addr() + words * 8 - first) / page];
        // SAFETY: the range is mapped, and `pages` has a byte for each of its pages.
        let result = unsafe { libc::mincore(start.with_addr(first).cast_mut().cast(), pages.len() * page, pages.as_mut_ptr()) };
        assert_eq!(result, 0);
        pages.iter().filter(|state| **state & 1 == 1).count()
    }

    #[test]
    fn zeroes_are_released_and_their_neighbours_stay() {
        let mut words = black_box(vec![7_u64; WORDS]);
        let zeroes = &mut words[3..WORDS - 3];
        zeroes.fill(0);
        assert!(resident(zeroes.as_ptr(), zeroes.len()) > 0);
        release_zeroes(zeroes);
        assert_eq!(resident(zeroes.as_ptr(), zeroes.len()), 0);
        assert!(zeroes.iter().all(|word| *word == 0));
        assert_eq!([&words[..3], &words[WORDS - 3..]], [[7; 3]; 2]);
    }

    #[test]
    fn unused_room_is_released_and_the_elements_stay() {
        let mut words = black_box(vec![7_u64; WORDS]);
        words.truncate(1_001);
        let spare = words.as_ptr().wrapping_add(1_001);
        assert!(resident(spare, WORDS - 1_001) > 0);
        reserve(&mut words, WORDS);
        assert_eq!(resident(spare, WORDS - 1_001), 0);
        assert_eq!((words.capacity(), words), (WORDS, vec![7; 1_001]));
    }
}
