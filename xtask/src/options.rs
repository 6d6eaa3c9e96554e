//! The arguments of `./verify`.

use std::time::Duration;

use anyhow::{Context, Result, bail};

use crate::parts::{self, PARTS, Part, Tier};

/// What one run of the gate does.
pub struct Options {
    pub tier: Tier,
    pub parts: Vec<&'static Part>,
    /// Repeat long parts that already passed on this tree.
    pub again: bool,
    pub within: Option<Duration>,
}

impl Options {
    pub fn parse(arguments: &[&str]) -> Result<Self> {
        let mut options = Self { tier: Tier::Commit, parts: Vec::new(), again: false, within: None };
        let mut arguments = arguments.iter();
        while let Some(&argument) = arguments.next() {
            match argument {
                "--quick" => options.tier = Tier::Quick,
                "--nightly" => options.tier = Tier::Nightly,
                "--again" => options.again = true,
                "--within" => {
                    let minutes = arguments.next().and_then(|text| text.parse::<u32>().ok()).filter(|minutes| *minutes > 0);
                    options.within = Some(Duration::from_mins(minutes.context("--within takes whole minutes")?.into()));
                }
                flag if flag.starts_with('-') => bail!("unknown option {flag}"),
                name => options.parts.push(parts::find(name).with_context(|| format!("no part '{name}'; see ./verify --list"))?),
            }
        }
        if options.parts.is_empty() {
            options.parts = PARTS.iter().filter(|part| options.tier.includes(part.tier)).collect();
        }
        Ok(options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(arguments: &[&str]) -> Vec<&'static str> {
        Options::parse(arguments).unwrap().parts.iter().map(|part| part.name).collect()
    }

    #[test]
    fn flags_choose_the_parts() {
        let (quick, commit, nightly) = (names(&["--quick"]), names(&["--within", "84"]), names(&["--nightly", "--again"]));
        assert!(quick.iter().all(|name| commit.contains(name)) && quick.contains(&"clippy") && !quick.contains(&"browser"));
        assert!(commit.contains(&"browser") && nightly.contains(&"upgrade"));
        assert_eq!(commit.len() + nightly.len(), PARTS.len());
        assert_eq!(names(&["--nightly", "asan", "fmt"]), ["asan", "fmt"]);
    }

    #[test]
    fn mistakes_are_refused() {
        for arguments in [&["--within"][..], &["--within", "0"], &["--within", "1.5"], &["--fast"], &["test"]] {
            assert!(Options::parse(arguments).is_err(), "{arguments:?}");
        }
    }
}
