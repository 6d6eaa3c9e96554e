//! Markup in names, mails, file names and settings stays text.
