//! How a command ends when it does not end well: an exit code by kind, and words that say what to do.
//!
//! 1: a check failed (an invariant, the ledger, parity, damage found). 2: wrong use, which clap reports.
//! 3: bad input, with file, line, field and remedy. Causes are printed once each, innermost last.

use crate::say::Lang;
use std::process::ExitCode;

/// A command's failure.
#[derive(Debug)]
pub enum Failure {
    /// A check failed.
    Check(anyhow::Error),
    /// Bad input.
    Input(anyhow::Error),
}

impl Failure {
    /// A failed check, in words.
    pub fn check(text: impl std::fmt::Display) -> Self {
        Self::Check(anyhow::anyhow!("{text}"))
    }

    /// Prints the failure to stderr and gives its exit code.
    pub fn report(self, lang: Lang) -> ExitCode {
        let (code, error) = match self {
            Self::Check(error) => (1, error),
            Self::Input(error) => (3, error),
        };
        let causes: String = error.chain().skip(1).map(|cause| format!("\n  because: {cause}")).collect();
        eprintln!("tidegate: {}", crate::l10n::errors(&format!("{error}{causes}"), lang));
        ExitCode::from(code)
    }
}

impl From<tidegate_server::Error> for Failure {
    fn from(error: tidegate_server::Error) -> Self {
        Self::Check(error.into())
    }
}

/// Everything that is neither wrong use nor bad input is a failed check: disks, sockets, faults of ours.
impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::Check(error)
    }
}
