//! Converts what releases before 0.4 stored.

use crate::verdicts::Verdicts;

impl Verdicts {
    /// Encrypts the drafts that were stored in plain text, and removes those whose key is gone.
    pub fn encrypt_old_drafts(&self) -> anyhow::Result<()> {
        let mut result = Ok(());
        self.retain(&mut |line| {
            if let Err(error) = line.encrypt(&self.keys) {
                result = Err(error);
            }
            true
        })?;
        result
    }
}
