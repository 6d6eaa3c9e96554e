//! Attachments on disk: [`store`] keeps bytes by hash, [`tree`] is its directory, and `usage` enforces quotas.

pub mod store;
pub mod tree;
mod usage;

pub use store::{Clock, Opened, Reference, Store, Swept};
pub use tree::Tree;

pub use store::{Lent, Listed};

use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_model::time::Millis;

/// Limits of a node's files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BlobLimits {
    /// Largest file, in bytes.
    pub file_bytes: u64,
    /// What all files of a tenant may be charged (whole blocks of 4 KiB, and one for each file's record).
    pub tenant_bytes: u64,
    /// What one conversation may bring in an hour, charged the same way.
    pub conversation_bytes_per_hour: u64,
    /// How long a file stays that no transcript names.
    pub grace: Millis,
}

impl Default for BlobLimits {
    fn default() -> Self {
        Self { file_bytes: 10 << 20, tenant_bytes: 10 << 30, conversation_bytes_per_hour: 100 << 20, grace: Millis(86_400_000) }
    }
}

macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident),+ $(,)?) => {
        /// Counts since the start.
        #[derive(Debug, Default)]
        pub struct FileCounts {
            $($(#[$doc])* pub $name: AtomicU64,)+
        }

        impl FileCounts {
            /// All of them by name.
            #[must_use]
            pub fn all(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name.load(Ordering::Relaxed)),)+]
            }
        }
    };
}

counts! {
    /// Files stored, repetitions included.
    stored,
    /// Bytes of them.
    stored_bytes,
    /// Uploads that a limit or the disk refused.
    refused,
    /// Files opened for reading.
    opened,
    /// Files found damaged.
    damaged,
    /// Records swept.
    records_swept,
    /// Blobs swept.
    blobs_swept,
    /// Sweeps that could not be done.
    sweeps_failed,
}
