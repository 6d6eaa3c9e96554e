//! A backup of the whole installation, and the restore of one tenant from it.
