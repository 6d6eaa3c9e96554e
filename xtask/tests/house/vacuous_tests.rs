//! Rules against tests that pass without running anything: an empty body, or a body that depends on the nightly switch.
//!
//! A test for the long tier belongs in a module named `nightly`. `TIDEGATE_NIGHTLY` only chooses counts.

use crate::lexer::{code_only, has_word};
use crate::tree::{File, Tree, assert_caught, assert_clean};
use std::ops::Range;

/// What is inside the first pair of braces at or after `from`.
fn block(code: &str, from: usize) -> Option<Range<usize>> {
    let open = from + code[from..].find('{')?;
    let mut depth = 0;
    let length = code[open..].find(|letter| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        depth == 0
    })?;
    Some(open + 1..open + length)
}

/// Whether a condition reads the variable, or a function or binding named `nightly`.
fn reads_switch(code: &str, text: &str) -> bool {
    text.contains("\"TIDEGATE_NIGHTLY\"") || has_word(code, "nightly")
}

/// Whether an `if` on the switch returns, reports a skip, or encloses the whole test.
fn is_switched_off(code: &str, text: &str) -> bool {
    let keywords = code.match_indices("if ").map(|(at, _)| at);
    keywords.filter_map(|at| Some((at, block(code, at)?))).any(|(at, then)| {
        let after = code[then.end + 1..].trim();
        let otherwise = after.starts_with("else").then(|| block(code, then.end + 1)).flatten();
        let leaves = |branch: &Range<usize>| has_word(&code[branch.clone()], "return") || text[branch.clone()].contains("SKIPPED");
        let is_whole_test = code[..at].trim().is_empty() && after.is_empty();
        reads_switch(&code[at..then.start], &text[at..then.start])
            && (is_whole_test || leaves(&then) || otherwise.as_ref().is_some_and(leaves))
    })
}

fn vacuous_in(file: &File) -> Vec<String> {
    // Blanking keeps every byte's offset, so a range of the code is the same range of the text.
    let code = code_only(&file.text);
    let attributes = ["#[test]", "#[tokio::test"].into_iter().flat_map(|attribute| code.match_indices(attribute));
    let violation = |(at, _): (usize, &str)| {
        let body = block(&code, at)?;
        let fault = if code[body.clone()].trim().is_empty() {
            "this test is empty: write it or remove it"
        } else if is_switched_off(&code[body.clone()], &file.text[body]) {
            "this test runs only with TIDEGATE_NIGHTLY: remove the condition and move it to a module named `nightly`"
        } else {
            return None;
        };
        Some(format!("{}:{}: {fault}", file.path, code[..at].matches('\n').count() + 1))
    };
    attributes.filter_map(violation).collect()
}

fn vacuous(tree: &Tree) -> Vec<String> {
    tree.ending(".rs").flat_map(vacuous_in).collect()
}

#[test]
fn no_test_is_empty_or_switched_off() {
    assert_clean("vacuous tests", &vacuous(&Tree::load()));
}

#[test]
fn planted_vacuous_tests_are_caught() {
    let of = |text: &str| vacuous(&Tree::planted(&[("tests/a.rs", text)]));
    let with_body = |body: &str| of(&format!("//! 测试\n#[test]\nfn a() {{\n{body}\n}}\n"));
    assert_caught(&with_body("// Later."), "a.rs:2: this test is empty");
    assert_caught(&of("#[tokio::test(start_paused = true)]\nasync fn a() {}"), "is empty");
    for switched_off in [
        "if std::env::var(\"TIDEGATE_NIGHTLY\").is_ok_and(|on| on == \"1\") { run(); }",
        "if std::env::var_os(\"TIDEGATE_NIGHTLY\").is_none() { return; } run();",
        "prepare(); if !nightly() { return; } run();",
        "if nightly() { run() } else { println!(\"SKIPPED: too long\") }",
    ] {
        assert_caught(&with_body(switched_off), "a module named `nightly`");
    }
    for sound in [
        "run(if nightly() { 1_000 } else { 10 });",
        "if nightly() { run(1_000) } else { run(10) }",
        "let seeds = if nightly() { 1_000 } else { 10 }; if seeds < 50 { return; } run();",
        "run(\"#[test] fn b() {}\");",
    ] {
        assert_eq!(with_body(sound), [""; 0], "{sound}");
    }
}
