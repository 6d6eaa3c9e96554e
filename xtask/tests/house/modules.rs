//! The top-level modules of the binary and of the server's crates import each other without cycles.

use crate::lexer::{code_only, without_tests};
use crate::tree::{Tree, assert_caught, assert_clean};
use std::collections::{BTreeMap, BTreeSet};

const SOURCES: [&str; 15] = [
    "router/cell/src/",
    "router/store/src/",
    "router/cluster/src/",
    "router/webhook/src/",
    "router/node/src/",
    "router/embed/src/",
    "router/diagnostics/src/",
    "router/people/src/",
    "router/api/src/",
    "http/src/",
    "channels/src/",
    "server/listener/src/",
    "server/services/src/",
    "server/src/",
    "src/",
];

/// The first name of each path that follows `prefix`, inside braces too.
fn imported<'a>(code: &'a str, prefix: &str) -> Vec<&'a str> {
    let first_name = |path: &'a str| path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next();
    let paths = code.split(prefix).skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap_or_default().split(',').collect(),
        None => vec![rest],
    });
    paths.filter_map(first_name).collect()
}

/// `files` are paths below `src/` with their code. Modules that remain when all without imports are peeled off are in a cycle.
fn cycles(name: &str, files: &[(&str, String)]) -> Vec<String> {
    let mut imports = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (path, code) in files.iter().filter(|(path, _)| *path != "lib.rs" && !path.ends_with("tests.rs")) {
        let module = path.split(['/', '.']).next().unwrap_or_default();
        let is_top = !path.trim_end_matches("/mod.rs").contains('/');
        let siblings = if is_top { imported(code, "super::") } else { imported(code, "super::super::") };
        imports.entry(module).or_default().extend(imported(code, "crate::").into_iter().chain(siblings).filter(|to| *to != module));
    }
    while let Some(leaf) = imports.iter().find(|(_, to)| !to.iter().any(|to| imports.contains_key(to))).map(|(from, _)| *from) {
        imports.remove(leaf);
    }
    (!imports.is_empty()).then(|| format!("{name}: an import cycle among {:?}", imports.keys())).into_iter().collect()
}

#[test]
fn modules_have_no_cycles() {
    let (tree, mut violations) = (Tree::load(), Vec::new());
    for prefix in SOURCES {
        let own: Vec<_> = tree.ending(".rs").filter_map(|file| Some((file.path.strip_prefix(prefix)?, &file.text))).collect();
        assert!(own.len() > 1, "{prefix} has no modules");
        let code: Vec<_> = own.iter().map(|(path, text)| (*path, code_only(&without_tests(text)))).collect();
        violations.extend(cycles(prefix, &code));
    }
    assert_clean("import cycles", &violations);
}

#[test]
fn a_planted_cycle_is_caught() {
    let files = |b: &str| [("a/x.rs", "use crate::{c, b::B};".to_owned()), ("b.rs", b.to_owned()), ("c.rs", String::new())];
    assert_caught(&cycles("demo", &files("use super::a::A;")), r#"cycle among ["a", "b"]"#);
    assert_eq!(cycles("demo", &files("use super::c::C;")), Vec::<String>::new());
}
