//! The arguments of `./verify`.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use crate::parts::{self, PARTS, Part, Tier};

/// What one run of the gate does.
pub struct Options {
    pub tier: Tier,
    pub parts: Vec<&'static Part>,
    /// The long tier runs at full counts.
    pub full: bool,
    /// Repeat long parts whose inputs have already passed.
    pub again: bool,
    pub within: Option<Duration>,
    /// System packages may be installed.
    pub install: bool,
    /// The output of `cargo test` arrives on the standard input, so it is not started.
    pub reads_cargo_test: bool,
    /// Only list the parts.
    pub list: bool,
}

impl Options {
    pub fn parse(arguments: &[&str]) -> Result<Self> {
        let mut options = Self {
            tier: Tier::Commit,
            parts: Vec::new(),
            full: false,
            again: false,
            within: None,
            install: false,
            reads_cargo_test: false,
            list: false,
        };
        let mut crates = Vec::new();
        let mut arguments = arguments.iter();
        while let Some(&argument) = arguments.next() {
            match argument {
                "--quick" => options.tier = Tier::Quick,
                "--nightly" => options.tier = Tier::Nightly,
                "--full" => {
                    options.tier = Tier::Nightly;
                    options.full = true;
                }
                "--again" => options.again = true,
                "--install" => options.install = true,
                "--read-cargo-test" => options.reads_cargo_test = true,
                "--list" => options.list = true,
                "--crate" => crates.push(*arguments.next().context("--crate takes a crate's name")?),
                "--within" => {
                    let minutes = arguments.next().and_then(|text| text.parse::<u32>().ok()).filter(|minutes| *minutes > 0);
                    options.within = Some(Duration::from_mins(minutes.context("--within takes whole minutes")?.into()));
                }
                flag if flag.starts_with('-') => bail!("unknown option {flag}"),
                name => options.parts.push(parts::find(name).with_context(|| format!("no part '{name}'; see ./verify --list"))?),
            }
        }
        ensure!(crates.is_empty() || options.tier == Tier::Nightly, "--crate needs --nightly");
        if let Some(name) = crates.iter().find(|name| !PARTS.iter().any(|part| part.tier == Tier::Nightly && part.covers(name))) {
            bail!("no part of the long tier covers '{name}'; see ./verify --nightly --list");
        }
        options.parts.extend(PARTS.iter().filter(|part| crates.iter().any(|name| part.covers(name))));
        if options.parts.is_empty() {
            let lists_all = options.list && options.tier == Tier::Commit;
            options.parts = PARTS.iter().filter(|part| lists_all || options.tier.includes(part.tier)).collect();
        }
        let needs_build = options.parts.iter().any(|part| part.needs_build());
        let is_needed = |part: &Part| (needs_build && part.name == "build") || (options.install && part.name == "tools");
        let is_chosen = |part: &&Part| is_needed(part) || options.parts.iter().any(|chosen| chosen.name == part.name);
        options.parts = PARTS.iter().filter(is_chosen).collect();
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
        assert_eq!(commit.len() + nightly.len(), PARTS.len() + 1, "both build");
        assert_eq!(names(&["--full"]), nightly);
        assert_eq!(names(&["--list"]).len(), PARTS.len());
        assert_eq!(names(&["--nightly", "asan", "fmt"]), ["fmt", "asan"]);
        assert_eq!(names(&["--install", "browser"]), ["tools", "build", "browser"]);
    }

    #[test]
    fn crates_choose_the_long_parts_that_cover_them() {
        assert_eq!(names(&["--nightly", "--crate", "tidegate-plan"]), ["build", "seeds-plan"]);
        assert_eq!(
            names(&["--nightly", "--crate", "plan", "--crate", "python", "--crate", "report"]),
            ["build", "seeds-plan", "wheel"]
        );
        assert!(names(&["--nightly", "--crate", "tidegate"]).contains(&"upgrade"));
        for arguments in
            [&["--crate", "plan"][..], &["--nightly", "--crate"], &["--nightly", "--crate", "plans"], &["--nightly", "--crate", ""]]
        {
            assert!(Options::parse(arguments).is_err(), "{arguments:?}");
        }
    }

    #[test]
    fn mistakes_are_refused() {
        for arguments in [&["--within"][..], &["--within", "0"], &["--within", "1.5"], &["--fast"], &["test"]] {
            assert!(Options::parse(arguments).is_err(), "{arguments:?}");
        }
    }
}
