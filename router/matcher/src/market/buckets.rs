//! The lines of one supply class by free units.
//!
//! Where every agent takes one contact at a time, a class has one line or none, as often as an assignment is made: that line
//! lives in the class itself, so that no memory is asked for and none is read elsewhere. It refuses to know what a seat is.

use super::line::Line;
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};

/// Seats of one class with the same free units.
#[derive(Clone, Debug)]
pub(super) struct Bucket {
    pub free: u16,
    pub line: Line,
}

/// Ascending by free units; none is empty.
#[derive(Clone, Debug)]
pub(super) enum Buckets {
    One([Bucket; 1]),
    /// Once there were two, they stay here.
    Several(Vec<Bucket>),
}

impl Buckets {
    pub(super) const EMPTY: Self = Self::Several(Vec::new());

    /// The place of the line for `free` units, which is made when there is none.
    #[inline]
    pub(super) fn place(&mut self, free: u16) -> usize {
        let at = self.partition_point(|b| b.free < free);
        if self.get(at).is_some_and(|b| b.free == free) {
            return at;
        }
        let bucket = Bucket { free, line: Line::new() };
        match self {
            Self::Several(all) if all.capacity() == 0 => *self = Self::One([bucket]),
            Self::Several(all) => all.insert(at, bucket),
            Self::One(_) => {
                let Self::One(one) = core::mem::replace(self, Self::EMPTY) else { return at };
                let mut all: Vec<Bucket> = one.into_iter().collect();
                all.insert(at, bucket);
                *self = Self::Several(all);
            }
        }
        at
    }

    /// One line, or none, where there was one or none.
    #[inline]
    pub(super) fn set_one(&mut self, bucket: Option<Bucket>) {
        let next = bucket.map_or(Self::EMPTY, |bucket| Self::One([bucket]));
        let before = core::mem::replace(self, next);
        // Nearly always there is no memory to give back, and asking costs as much as all the rest.
        if !matches!(&before, Self::Several(all) if all.capacity() > 0) {
            core::mem::forget(before);
        }
    }

    /// Whether exactly one seat stands here, and needs no word to leave.
    #[inline]
    pub(super) const fn is_sole(&self) -> bool {
        matches!(self, Self::One([only]) if only.line.is_sole())
    }

    /// Drops a line that nobody stands in any more.
    #[inline]
    pub(super) fn drop_line(&mut self, at: usize) {
        match self {
            Self::One(_) => *self = Self::EMPTY,
            Self::Several(all) => {
                all.remove(at);
            }
        }
    }
}

impl Deref for Buckets {
    type Target = [Bucket];
    #[inline]
    fn deref(&self) -> &[Bucket] {
        match self {
            Self::One(one) => one,
            Self::Several(all) => all,
        }
    }
}

impl DerefMut for Buckets {
    #[inline]
    fn deref_mut(&mut self) -> &mut [Bucket] {
        match self {
            Self::One(one) => one,
            Self::Several(all) => all,
        }
    }
}
