//! The ordered keys of an [`super::Agenda`]: a timing wheel for the near future, and a heap for the rest.
//!
//! Each bucket is a short sorted list, and a bitmap leads to the next bucket that has a key. A key goes into the heap if it lies
//! outside the wheel's reach or deep in a crowded bucket. Keys leave in their total order, wherever they were kept.

use super::agenda::at_ms;
use super::heap::{Heap, Key};

/// A bucket is 2⁶ ms long.
const BUCKET_SHIFT: u32 = 6;
/// The wheel reaches some 17 minutes beyond the last key that left.
const BUCKETS: usize = 1 << 14;
const WORDS: usize = BUCKETS / 64;
/// Most keys that a new one passes in its bucket.
const PASSED_MAX: u32 = 6;
/// No node.
const NIL: u32 = u32::MAX;

#[derive(Clone, Copy, Debug)]
struct Node {
    key: Key,
    next: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Wheel {
    /// The first node of bucket number `n` is at `n` modulo [`BUCKETS`].
    heads: Box<[u32; BUCKETS]>,
    /// One bit for each bucket that has a node.
    filled: [u64; WORDS],
    nodes: Vec<Node>,
    /// The first of the unused nodes, which form a list too.
    unused: u32,
    in_buckets: usize,
    /// The number of the first bucket within reach.
    start: u64,
    heap: Heap,
    /// The earliest times in the buckets and in the heap; `u64::MAX` for none.
    buckets_ms: u64,
    heap_ms: u64,
}

impl Wheel {
    pub(super) fn new() -> Self {
        Self {
            heads: vec![NIL; BUCKETS].try_into().expect("one head for each bucket"),
            filled: [0; WORDS],
            nodes: Vec::new(),
            unused: NIL,
            in_buckets: 0,
            start: 0,
            heap: Heap::new(),
            buckets_ms: u64::MAX,
            heap_ms: u64::MAX,
        }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.in_buckets + self.heap.len()
    }

    /// The time of the least key; `u64::MAX` for none.
    #[inline]
    pub(super) fn next_ms(&self) -> u64 {
        self.buckets_ms.min(self.heap_ms)
    }

    pub(super) fn top(&self) -> Option<Key> {
        let first = self.nodes.get(self.heads[place(self.buckets_ms)] as usize).map(|node| node.key);
        first.into_iter().chain(self.heap.top()).min()
    }

    #[inline(always)]
    pub(super) fn push(&mut self, key: Key) {
        let at = at_ms(key);
        if (at >> BUCKET_SHIFT).wrapping_sub(self.start) >= BUCKETS as u64 {
            return self.push_to_heap(key);
        }
        let bucket = place(at);
        let mut before = NIL;
        let mut next = self.heads[bucket];
        let mut passed = 0;
        while let Some(node) = self.nodes.get(next as usize).filter(|node| node.key < key) {
            if passed == PASSED_MAX {
                return self.push_to_heap(key);
            }
            passed += 1;
            before = std::mem::replace(&mut next, node.next);
        }
        let mut new = self.unused;
        if let Some(node) = self.nodes.get_mut(new as usize) {
            self.unused = std::mem::replace(node, Node { key, next }).next;
        } else {
            new = self.nodes.len() as u32;
            self.nodes.push(Node { key, next });
        }
        if before == NIL {
            self.heads[bucket] = new;
        } else {
            self.nodes[before as usize].next = new;
        }
        self.filled[bucket / 64] |= 1 << (bucket % 64);
        self.in_buckets += 1;
        self.buckets_ms = self.buckets_ms.min(at);
    }

    #[inline(never)]
    fn push_to_heap(&mut self, key: Key) {
        self.heap.push(key);
        self.heap_ms = self.heap_ms.min(at_ms(key));
    }

    /// Takes the least key out.
    #[inline(always)]
    pub(super) fn pop(&mut self) -> Option<Key> {
        if self.heap_ms <= self.buckets_ms && self.is_heap_next() {
            return self.pop_from_heap();
        }
        let bucket = place(self.buckets_ms);
        let first = self.heads[bucket];
        let node = &mut self.nodes[first as usize];
        let Node { key, next } = *node;
        node.next = std::mem::replace(&mut self.unused, first);
        self.heads[bucket] = next;
        self.in_buckets -= 1;
        self.start = self.buckets_ms >> BUCKET_SHIFT;
        let mut earliest = next;
        if next == NIL {
            self.filled[bucket / 64] &= !(1 << (bucket % 64));
            if self.in_buckets > 0 {
                earliest = self.heads[self.filled_after(bucket)];
            }
        }
        self.buckets_ms = self.nodes.get(earliest as usize).map_or(u64::MAX, |node| at_ms(node.key));
        Some(key)
    }

    /// Also true of an empty wheel.
    #[inline(never)]
    fn is_heap_next(&self) -> bool {
        self.top() == self.heap.top()
    }

    #[inline(never)]
    fn pop_from_heap(&mut self) -> Option<Key> {
        let key = self.heap.top()?;
        self.heap.remove_top();
        self.heap_ms = self.heap.top().map_or(u64::MAX, at_ms);
        self.start = self.start.max(at_ms(key) >> BUCKET_SHIFT);
        Some(key)
    }

    /// The next bucket around the wheel that has a node. There must be one.
    #[inline(always)]
    fn filled_after(&self, bucket: usize) -> usize {
        let mut word = bucket / 64;
        let mut bits = self.filled[word] & u64::MAX << (bucket % 64);
        while bits == 0 {
            word = (word + 1) % WORDS;
            bits = self.filled[word];
        }
        word * 64 + bits.trailing_zeros() as usize
    }

    /// Keeps the keys that `keep` says.
    pub(super) fn retain(&mut self, keep: impl Fn(Key) -> bool) {
        let start = self.start;
        self.heap.rebuild(&keep);
        let heap = std::mem::replace(&mut self.heap, Heap::new());
        self.heap_ms = u64::MAX;
        let kept: Vec<Key> = std::iter::from_fn(|| self.pop()).filter(|key| keep(*key)).collect();
        self.heap_ms = heap.top().map_or(u64::MAX, at_ms);
        self.heap = heap;
        self.start = start;
        // From the last, each is the first of its bucket.
        kept.into_iter().rev().for_each(|key| self.push(key));
    }
}

#[inline]
fn place(at_ms: u64) -> usize {
    (at_ms >> BUCKET_SHIFT) as usize % BUCKETS
}
