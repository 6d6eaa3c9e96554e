//! Each thing has one form: no module or type for older programs, no twin of a type, and no hidden item.

use crate::lexer::code_only;
use crate::tree::{Tree, assert_caught, assert_clean};

/// The user docs show this name.
const DOCUMENTED: &str = "WholePolicy";
/// The keywords that give a module or a type its name.
const DECLARING: [&str; 7] = ["mod", "struct", "enum", "union", "trait", "type", "as"];

fn is_refused(name: &str) -> bool {
    let is_twin = name.starts_with("Whole") && name != DOCUMENTED;
    is_twin || ["compat", "internal"].contains(&name.to_lowercase().as_str())
}

fn violations(tree: &Tree) -> Vec<String> {
    let mut violations = Vec::new();
    for file in tree.ending(".rs") {
        for (at, line) in code_only(&file.text).lines().enumerate() {
            let place = format!("{}:{}", file.path, at + 1);
            let words: Vec<_> = line.split_whitespace().collect();
            for [keyword, rest] in words.array_windows() {
                let name = rest.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next().unwrap_or_default();
                if DECLARING.contains(keyword) && is_refused(name) {
                    violations.push(format!("{place}: `{name}`: keep one form, and name it for what it does"));
                }
            }
            if words.concat().contains("doc(hidden") {
                violations.push(format!("{place}: a hidden item: make it private, or document it"));
            }
        }
    }
    violations
}

#[test]
fn nothing_is_a_twin_or_hidden() {
    assert_clean("names", &violations(&Tree::load()));
}

#[test]
fn planted_twins_and_hidden_items_are_caught() {
    let at = |text: &str| violations(&Tree::planted(&[("sim/src/a.rs", text)]));
    assert_caught(&at("\npub(crate) mod compat;"), "sim/src/a.rs:2: `compat`");
    assert_caught(&at("pub mod internal {}"), "`internal`");
    assert_caught(&at("pub struct WholeQueue<'a>(&'a Queue);"), "`WholeQueue`");
    assert_caught(&at("pub use Queue as WholeQueue;"), "`WholeQueue`");
    assert_caught(&at("#[doc(hidden)]\npub fn a() {}"), "a hidden item");
    assert_caught(&at("#[cfg_attr(test, doc(hidden))]\npub fn a() {}"), "a hidden item");
    assert_clean("the sample", &at("pub struct WholePolicy; // mod compat\nenum Error { Internal }\nfn internal() {}"));
}
