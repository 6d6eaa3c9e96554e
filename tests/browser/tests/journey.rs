//! A team goes from an empty server to its first report without editing a file.
