//! Linters and type checkers for JavaScript, Python and shell.
//!
//! Every file is linted unless `.ci/lint-exempt.txt` lists it or the part `pages` checks it; files outside `tests` directories are also
//! type-checked. Each tool first has to reject a planted fault, so a broken set-up cannot pass for a clean tree.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::process::{Run, command, root, target};
use crate::{system, tools};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Language {
    JavaScript,
    Python,
    Shell,
}

struct Linter {
    name: &'static str,
    language: Language,
    checks_types: bool,
    command: Box<dyn Fn() -> Command>,
    /// A file's name and text, and the code with which the tool must reject it.
    planted: (&'static str, &'static str, &'static str),
}

pub fn run() -> Result<()> {
    let exempt = fs::read_to_string(root().join(".ci/lint-exempt.txt"))?;
    let listed = command("git", "ls-files -z --cached --others --exclude-standard").read()?;
    let files: Vec<_> = listed
        .split_terminator('\0')
        .filter(|path| !exempt.lines().any(|line| line == *path) && !path.starts_with("console/") && !is_in(path, "corpus"))
        .filter_map(|path| Some((path, language(path, &fs::read_to_string(root().join(path)).ok()?)?)))
        .collect();
    let mut failed = Vec::new();
    for linter in linters()? {
        linter.rejects_planted_fault()?;
        let applies = |(path, language): &&(&str, Language)| {
            *language == linter.language && !(linter.checks_types && (is_in(path, "tests") || is_in(path, ".ci")))
        };
        let paths: Vec<_> = files.iter().filter(applies).map(|(path, _)| *path).collect();
        println!("{}: {} files", linter.name, paths.len());
        if let Some(findings) = linter.findings(root(), &paths)? {
            println!("{findings}");
            failed.push(linter.name);
        }
    }
    ensure!(failed.is_empty(), "findings of {}", failed.join(", "));
    Ok(())
}

impl Linter {
    fn findings(&self, directory: &Path, paths: &[&str]) -> Result<Option<String>> {
        if paths.is_empty() {
            return Ok(None);
        }
        let output = (self.command)().current_dir(directory).args(paths).output()?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let is_clean = output.status.success() || (self.name == "tsc" && only_in_other_files(&text, paths));
        Ok((!is_clean).then_some(text))
    }

    fn rejects_planted_fault(&self) -> Result<()> {
        let (name, text, code) = self.planted;
        let directory = tempfile::tempdir()?;
        fs::write(directory.path().join(name), text)?;
        let findings = self.findings(directory.path(), &[name])?.unwrap_or_default();
        ensure!(findings.contains(code), "{} did not report {code} for a planted fault:\n{findings}", self.name);
        Ok(())
    }
}

/// tsc also reports on imported files, which may be exempt.
fn only_in_other_files(output: &str, paths: &[&str]) -> bool {
    let elsewhere = |line: &str| line.split_once('(').is_some_and(|(file, _)| !file.contains(' ') && !paths.contains(&file));
    !output.is_empty() && output.lines().filter(|line| !line.starts_with(' ')).all(elsewhere)
}

fn is_in(path: &str, directory: &str) -> bool {
    path.split('/').rev().skip(1).any(|part| part == directory)
}

fn language(path: &str, text: &str) -> Option<Language> {
    let interpreter =
        text.lines().next().and_then(|line| line.strip_prefix("#!")).filter(|line| line.trim_start().starts_with('/'));
    let runs = |names: &[&str]| interpreter.is_some_and(|line| line.split(['/', ' ']).any(|word| names.contains(&word)));
    match Path::new(path).extension().and_then(|extension| extension.to_str()) {
        Some("js" | "mjs" | "cjs") => Some(Language::JavaScript),
        Some("py" | "pyi") => Some(Language::Python),
        Some("sh") => Some(Language::Shell),
        _ if runs(&["python", "python3"]) => Some(Language::Python),
        _ => runs(&["sh", "bash"]).then_some(Language::Shell),
    }
}

fn linters() -> Result<[Linter; 5]> {
    system::require("shellcheck")?;
    let python = tools::venv("python-linters", "ruff==0.17.8 mypy==2.5.0")?;
    let modules =
        tools::npm("js-linters", "eslint@10.17.0 @eslint/js@10.0.1 globals@17.16.0 typescript@5.9.3 @types/node@26.6.13")?;
    let (ruff, mypy, types) = (python.join("ruff"), python.join("mypy"), modules.join("@types"));
    let tsc = modules.join(".bin/tsc");
    Ok([
        Linter {
            name: "eslint",
            language: Language::JavaScript,
            checks_types: false,
            command: Box::new(move || {
                let mut eslint = command(modules.join(".bin/eslint"), "--max-warnings 0 --config");
                eslint.arg(root().join(".ci/eslint.config.cjs")).env("NODE_PATH", &modules);
                eslint
            }),
            planted: ("planted.js", "export const a = b;\n", "no-undef"),
        },
        Linter {
            name: "tsc",
            language: Language::JavaScript,
            checks_types: true,
            command: Box::new(move || {
                let mut tsc = command(&tsc, "--allowJs --checkJs --strict --noEmit --skipLibCheck --pretty false");
                tsc.args(["--target", "es2023", "--module", "preserve", "--typeRoots"]).arg(&types);
                tsc
            }),
            planted: ("planted.js", "/** @type {number} */\nexport const a = \"text\";\n", "TS2322"),
        },
        Linter {
            name: "ruff",
            language: Language::Python,
            checks_types: false,
            command: Box::new(move || command(&ruff, "check --no-cache --isolated --line-length 132 --select E,F,W,B,I,UP")),
            planted: ("planted.py", "print(a)\n", "F821"),
        },
        Linter {
            name: "mypy",
            language: Language::Python,
            checks_types: true,
            command: Box::new(move || {
                let mut mypy = command(&mypy, "--strict --follow-imports silent --scripts-are-modules --cache-dir");
                mypy.arg(target("verify/mypy-cache"));
                mypy
            }),
            planted: ("planted.py", "def untyped(a):\n    return a\n", "no-untyped-def"),
        },
        Linter {
            name: "shellcheck",
            language: Language::Shell,
            checks_types: false,
            command: Box::new(|| command("shellcheck", "")),
            planted: ("planted.sh", "#!/bin/sh\nrm $1\n", "SC2086"),
        },
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_language_follows_the_extension_or_the_interpreter() {
        assert_eq!(language("a/b.mjs", ""), Some(Language::JavaScript));
        assert_eq!(language("tool", "#!/usr/bin/env python3\n"), Some(Language::Python));
        assert_eq!(language("verify", "#!/usr/bin/env bash\n"), Some(Language::Shell));
        assert_eq!(language("postinst", "#!/bin/sh -e\n"), Some(Language::Shell));
        assert_eq!(language("a.rs", "#![cfg(shuttle)] // sh\n"), None);
    }

    #[test]
    fn only_type_errors_in_exempt_imports_are_passed_over() {
        let old = "old.js(1,2): error TS7006: Parameter 'a' has no type.\n  More about it.\n";
        assert!(only_in_other_files(old, &["new.js"]));
        assert!(!only_in_other_files(&format!("{old}new.js(3,4): error TS2322: Wrong type.\n"), &["new.js"]));
        assert!(!only_in_other_files("error TS5023: Unknown option (x).\n", &["new.js"]));
        assert!(!only_in_other_files("", &["new.js"]));
    }
}
