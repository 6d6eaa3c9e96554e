//! The table in the metrics reference has a row for each metric in the source, with its type and help text.
//!
//! A metric is a string literal that starts with `tidegate_`, and its help text is the literal that follows. Labels, and the
//! meaning of a metric without such a text, are kept from the page. `TIDEGATE_BLESS=1` rewrites the table.

use crate::tree::{Tree, root};
use std::collections::BTreeMap;

const PAGE: &str = "docs/reference/metrics.md";
const HEADER: &str = "| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n";
const SIGN_IN_COOKIE: &str = "tidegate_signin";

fn is_server_source(path: &str) -> bool {
    ["router/", "server/", "channels/", "http/"].iter().any(|directory| path.starts_with(directory)) && !path.contains("tests")
}

fn help_text(after_name: &str) -> Option<&str> {
    let (text, _) = after_name.strip_prefix(',')?.trim_start().strip_prefix('"')?.split_once('"')?;
    // A single word is the name of a label.
    text.contains(' ').then_some(text)
}

fn definitions(tree: &Tree) -> BTreeMap<&str, Option<&str>> {
    let mut metrics: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    for file in tree.ending(".rs").filter(|file| is_server_source(&file.path)) {
        for (at, _) in file.text.match_indices("\"tidegate_") {
            let Some((name, rest)) = file.text[at + 1..].split_once('"') else { continue };
            if name != SIGN_IN_COOKIE && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
                let help = metrics.entry(name).or_default();
                *help = help.or(help_text(rest));
            }
        }
    }
    metrics
}

fn row(name: &str, help: Option<&str>, old_rows: &str) -> String {
    let start = format!("| `{name}` |");
    let old = old_rows.lines().find(|line| line.starts_with(&start)).unwrap_or_default();
    let column = |number: usize| old.split('|').nth(number).unwrap_or_default().trim();
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    format!("{start} {kind} | {} | {} |\n", column(3), help.unwrap_or_else(|| column(4)))
}

fn rows(tree: &Tree, old_rows: &str) -> String {
    definitions(tree).into_iter().map(|(name, help)| row(name, help, old_rows)).collect()
}

#[test]
fn the_reference_lists_every_metric() {
    let tree = Tree::load();
    let (introduction, old) = tree.text(PAGE).and_then(|page| page.split_once(HEADER)).expect("the page ends with the table");
    let new = rows(&tree, old);
    if std::env::var_os("TIDEGATE_BLESS").is_some() {
        std::fs::write(root().join(PAGE), [introduction, HEADER, new.as_str()].concat()).expect("the page is writable");
    } else {
        assert!(old.lines().eq(new.lines()), "{PAGE} is out of date; run: TIDEGATE_BLESS=1 cargo xtask test xtask metrics");
    }
    let unexplained = new.lines().find(|line| line.ends_with("|  |"));
    assert_eq!(unexplained, None, "give this metric a help text, or write its meaning in {PAGE}");
}

#[test]
fn planted_metrics_change_the_table() {
    let source = r#"export("tidegate_a_total", "New things"); gauge!("tidegate_b", "tenant" => id);"#;
    let tree = Tree::planted(&[("server/src/a.rs", source)]);
    let kept = "| `tidegate_b` | gauge | tenant | Kept text |\n";
    let old = format!("{kept}| `tidegate_c` | gauge |  | Removed |\n");
    assert_eq!(rows(&tree, &old), format!("| `tidegate_a_total` | counter |  | New things |\n{kept}"));
}
