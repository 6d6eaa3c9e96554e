//! S3-compatible storage: the `client`, the task that moves a node's `files` there, and `backups`.

mod backups;
mod client;
mod files;

pub(crate) use crate::config::Storage as Settings;
pub use backups::BackupBucket;
pub(crate) use client::try_reading;
pub(crate) use files::start;
