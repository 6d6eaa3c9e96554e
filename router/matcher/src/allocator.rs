//! An allocator for processes with thousands of tenants.
//!
//! A tenant reserves some forty large tables. General allocators give each a mapping of its own, with a gap before the next, and
//! Linux allows a process 65,530 mappings. [`LargeTables`] maps large blocks side by side, so that the kernel merges them.

use core::alloc::{GlobalAlloc, Layout};
use core::ptr;

/// The smallest block that is mapped directly. Sizes are rounded up to its multiples: the kernel aligns those, and others would
/// leave gaps between them.
const BLOCK_BYTES: usize = 2 << 20;
/// The smallest page, and so the alignment of every mapping.
const PAGE_BYTES: usize = 4_096;

/// Maps large blocks itself, and leaves all others to `A`.
#[derive(Debug)]
pub struct LargeTables<A>(pub A);

/// The length of a block's mapping; `None` if it belongs to the inner allocator.
fn mapped(layout: Layout) -> Option<usize> {
    (layout.size() >= BLOCK_BYTES && layout.align() <= PAGE_BYTES).then(|| layout.size().next_multiple_of(BLOCK_BYTES))
}

fn map(length: usize) -> *mut u8 {
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
    // SAFETY: a new anonymous mapping, at an address that the kernel chooses, overlaps nothing.
    checked(unsafe { libc::mmap(ptr::null_mut(), length, libc::PROT_READ | libc::PROT_WRITE, flags, -1, 0) })
}

fn checked(address: *mut libc::c_void) -> *mut u8 {
    if address == libc::MAP_FAILED { ptr::null_mut() } else { address.cast() }
}

// SAFETY: a block's layout alone decides who owns it, so it is freed as it was allocated. Mappings are aligned, zeroed and long enough.
unsafe impl<A: GlobalAlloc> GlobalAlloc for LargeTables<A> {
    /// # Safety
    /// As for the trait.
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is passed on.
        mapped(layout).map_or_else(|| unsafe { self.0.alloc(layout) }, map)
    }

    /// # Safety
    /// As for the trait.
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is passed on.
        mapped(layout).map_or_else(|| unsafe { self.0.alloc_zeroed(layout) }, map)
    }

    /// # Safety
    /// As for the trait.
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        match mapped(layout) {
            // SAFETY: the block was mapped with this length, and the caller no longer uses it.
            Some(length) => _ = unsafe { libc::munmap(block.cast(), length) },
            // SAFETY: the block came from the inner allocator with this layout.
            None => unsafe { self.0.dealloc(block, layout) },
        }
    }

    /// # Safety
    /// As for the trait.
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let Ok(wanted) = Layout::from_size_align(size, layout.align()) else { return ptr::null_mut() };
        match (mapped(layout), mapped(wanted)) {
            // SAFETY: the block came from the inner allocator with this layout.
            (None, None) => unsafe { self.0.realloc(block, layout, size) },
            // SAFETY: the block was mapped with the old length. A failure leaves it as it is.
            (Some(old), Some(new)) => checked(unsafe { libc::mremap(block.cast(), old, new, libc::MREMAP_MAYMOVE) }),
            // SAFETY: the two blocks are distinct, and both hold the bytes that are copied.
            _ => unsafe {
                let new = self.alloc(wanted);
                if !new.is_null() {
                    ptr::copy_nonoverlapping(block, new, layout.size().min(size));
                    self.dealloc(block, layout);
                }
                new
            },
        }
    }
}

#[cfg(all(test, not(miri)))]
mod tests {
    use super::*;
    use std::alloc::System;

    #[test]
    fn a_block_keeps_its_bytes_as_it_changes_owners() {
        let allocator = LargeTables(System);
        let mut layout = Layout::from_size_align(BLOCK_BYTES, 64).expect("a layout");
        // SAFETY: the block is used within its size, and is resized and freed with its current layout.
        unsafe {
            let mut block = allocator.alloc_zeroed(layout);
            assert_eq!(*block.add(BLOCK_BYTES - 1), 0);
            *block.add(99) = 7;
            for size in [5 * BLOCK_BYTES + 1, BLOCK_BYTES + 1, 101, BLOCK_BYTES - 1, BLOCK_BYTES] {
                block = allocator.realloc(block, layout, size);
                layout = Layout::from_size_align(size, 64).expect("a layout");
                *block.add(size - 1) = 1;
                assert_eq!((*block.add(99), block.addr() % 64), (7, 0), "{size}");
            }
            allocator.dealloc(block, layout);
        }
    }
}
