//! Printing macros that survive a closed pipe. They replace the standard ones in this crate, which panic.
//!
//! After `tidegate … | head -1` the command still writes its files and exits with its own code.

use std::io::{ErrorKind, Write};

macro_rules! print {
    ($($argument:tt)+) => { $crate::print::to_stdout(format_args!($($argument)+)) };
}

macro_rules! eprint {
    ($($argument:tt)+) => { $crate::print::to_stderr(format_args!($($argument)+)) };
}

macro_rules! println {
    () => { $crate::print::to_stdout(format_args!("\n")) };
    ($($argument:tt)+) => { $crate::print::to_stdout(format_args!("{}\n", format_args!($($argument)+))) };
}

macro_rules! eprintln {
    () => { $crate::print::to_stderr(format_args!("\n")) };
    ($($argument:tt)+) => { $crate::print::to_stderr(format_args!("{}\n", format_args!($($argument)+))) };
}

/// Any failure but a closed pipe, such as a full disk, ends the program: its result would be incomplete.
pub fn to_stdout(text: std::fmt::Arguments<'_>) {
    if let Some(error) = std::io::stdout().write_fmt(text).err().filter(|error| error.kind() != ErrorKind::BrokenPipe) {
        eprintln!("tidegate: standard output cannot be written: {error}");
        std::process::exit(1);
    }
}

pub fn to_stderr(text: std::fmt::Arguments<'_>) {
    // There is nowhere left to report a failure.
    let _ = std::io::stderr().write_fmt(text);
}
