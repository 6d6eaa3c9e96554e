//! The binary and every crate that it needs can be packaged: versions, metadata, licence texts, and no file from outside.
//!
//! This only reads the sources. The part `install` of the long tier builds from the packages.

use toml::{Table, Value};

use crate::lexer::without_tests;
use crate::manifests::{members, table};
use crate::tree::{Tree, assert_caught, assert_clean};

fn directory(manifest_path: &str) -> &str {
    manifest_path.trim_end_matches("Cargo.toml")
}

fn violations(tree: &Tree) -> Vec<String> {
    let members = members(tree);
    let workspace = &members[0].1["workspace"];
    let (mut needed, mut next, mut found) = (vec![&members[0]], 0, Vec::new());
    while let Some((path, manifest)) = needed.get(next).copied() {
        next += 1;
        let package = &manifest["package"];
        let missing = ["description", "license", "readme"].into_iter().filter(|key| package.get(key).is_none());
        found.extend(missing.map(|key| format!("{path}: add `{key}`")));
        found.extend(package.get("publish").map(|_| format!("{path}: the binary needs this crate: remove `publish`")));
        for licence in ["LICENSE-MIT", "LICENSE-APACHE"] {
            if tree.text(&format!("{}{licence}", directory(path))) != tree.text(licence) {
                found.push(format!("{path}: add a symbolic link to {licence} beside it"));
            }
        }
        for (name, value) in table(manifest, &["dependencies"]).into_iter().flatten() {
            let Some(member) = members.iter().find(|(_, other)| other["package"]["name"].as_str() == Some(name)) else { continue };
            let declared = if value.get("workspace").is_some() { &workspace["dependencies"][name] } else { value };
            if declared.get("version") != workspace["package"].get("version") {
                found.push(format!("{path}: give `{name}` the workspace's version beside its path"));
            }
            if !needed.contains(&member) {
                needed.push(member);
            }
        }
        let sources = format!("{}src/", directory(path));
        let is_test = |path: &str| path.ends_with("tests.rs") || path.contains("/tests/");
        for file in tree.ending(".rs").filter(|file| file.path.starts_with(&sources) && !is_test(&file.path)) {
            for (line, included) in includes(&file.text) {
                if !is_packaged(&members, path, &resolve(&file.path, &included)) {
                    found.push(format!("{}:{line}: {included} is not in the package: link it into the crate's assets/", file.path));
                }
            }
        }
    }
    found
}

/// The line and first string literal of each `include_str!` and `include_bytes!` outside comments and tests.
fn includes(text: &str) -> Vec<(usize, String)> {
    let code = without_tests(text);
    let lines = code.lines().enumerate().filter(|(_, line)| line.contains("include_str!") || line.contains("include_bytes!"));
    let literal = |at| Some(text.lines().skip(at).collect::<String>().split_once("include_")?.1.split('"').nth(1)?.to_owned());
    lines.filter_map(|(at, _)| Some((at + 1, literal(at)?))).collect()
}

fn resolve(from: &str, relative: &str) -> String {
    let mut parts: Vec<_> = from.split('/').collect();
    for part in [".."].into_iter().chain(relative.split('/')) {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// A file belongs to the innermost crate around it, and then only if `include` or `exclude` admits it.
fn is_packaged(members: &[(String, Table)], manifest_path: &str, file: &str) -> bool {
    let owner = members.iter().filter(|(path, _)| file.starts_with(directory(path))).max_by_key(|(path, _)| path.len());
    let Some((_, manifest)) = owner.filter(|(path, _)| path == manifest_path) else { return false };
    let inside = format!("/{}", &file[directory(manifest_path).len()..]);
    let lists = |list: &Value| list.as_array().into_iter().flatten().filter_map(Value::as_str).any(|at| inside.starts_with(at));
    manifest["package"].get("include").map_or_else(|| !lists(&members[0].1["workspace"]["package"]["exclude"]), lists)
}

#[test]
fn the_binary_and_its_libraries_can_be_packaged() {
    assert_clean("packages", &violations(&Tree::load()));
}

#[test]
fn planted_packaging_faults_are_caught() {
    let root = "workspace = { members = ['a'], package = { version = '1', exclude = ['/tests'] } }\n\
                package = { name = 'bin', description = '', license = '', readme = '', include = ['/src'] }\n\
                dependencies.a = { path = 'a', version = '1' }";
    let files = [
        ("Cargo.toml", root),
        ("LICENSE-MIT", "MIT"),
        ("src/main.rs", "include_str!(\"help.txt\");"),
        ("a/Cargo.toml", "[package]\nname = 'a'\ndescription = ''\nlicense = ''\nreadme = 'R'"),
        ("a/LICENSE-MIT", "MIT"),
        ("a/src/lib.rs", "// include_str!(\"../../x\")\ninclude_bytes!(concat!(\n\"../assets/\", $name));"),
    ];
    assert_clean("the sample", &violations(&Tree::planted(&files)));
    for (file, old, new, expected) in [
        (0, "'a', version = '1'", "'a'", "give `a` the workspace's version"),
        (2, "help.txt", "../docs/help.txt", "src/main.rs:1"),
        (3, "readme = 'R'", "", "add `readme`"),
        (3, "[package]", "[package]\npublish = false", "remove `publish`"),
        (4, "MIT", "", "LICENSE-MIT"),
        (5, "../assets/", "../../src/", "a/src/lib.rs:2"),
        (5, "../assets/", "../tests/", "a/src/lib.rs:2"),
    ] {
        let mut tree = Tree::planted(&files);
        tree.files[file].text = files[file].1.replace(old, new);
        assert_caught(&violations(&tree), expected);
    }
}
