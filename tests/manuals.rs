//! Shell completions and man pages.

use crate::support::run::tidegate;
use std::fs;
use std::process::Command;

#[test]
fn bash_completes_commands_flags_and_values() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("script"), tidegate(["completions", "bash"]).ends(0, &[]).out).expect("written");
    let press_tab = r#". ./script; COMP_WORDS=(tidegate "$@"); COMP_CWORD=$#
        _tidegate tidegate "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[@]}""#;
    for (typed, offered) in
        [("clu", "cluster"), ("cluster status --tok", "--token-file"), ("demo --lang z", "zh"), ("wechat-sim --hel", "--help")]
    {
        let output = Command::new("bash").args(["-c", press_tab, "bash"]).args(typed.split(' ')).current_dir(&dir).output();
        assert_eq!(String::from_utf8_lossy(&output.expect("bash runs").stdout).trim(), offered, "{typed}");
    }
}

#[test]
fn other_shells_get_descriptions_in_the_chosen_language() {
    for shell in ["zsh", "fish", "elvish", "powershell"] {
        for (lang, description) in [("en", "Print the result as JSON"), ("zh", "以 JSON 输出结果")] {
            assert!(tidegate(["completions", shell, "--lang", lang]).ends(0, &[]).out.contains(description), "{shell} {lang}");
        }
    }
    tidegate(["completions", "csh"]).ends(2, &["possible values: bash"]);
}

#[test]
fn every_command_that_a_man_page_lists_has_its_own() {
    for (lang, description) in [("en", "Print the result as JSON"), ("zh", "以 JSON 输出结果")] {
        let dir = tempfile::tempdir().expect("a directory");
        let pages = dir.path().join("man/man1");
        tidegate(["man", pages.to_str().expect("UTF-8"), "--lang", lang]).ends(0, &[]);
        let read = |name: &str| fs::read_to_string(pages.join(format!("{name}.1"))).expect(name).replace("\\-", "-");
        let (mut unread, mut count) = (vec!["tidegate".to_owned()], 0);
        while let Some(name) = unread.pop() {
            unread.extend(read(&name).lines().filter_map(|line| line.strip_suffix("(1)")).map(str::to_owned));
            count += 1;
        }
        assert_eq!(count, pages.read_dir().expect("the pages").count());
        let status = read("tidegate-cluster-status");
        assert!(["tidegate cluster status", "--token-file", description].iter().all(|text| status.contains(text)), "{status}");
    }
    tidegate(["man", "/dev/null/man1"]).ends(1, &["/dev/null/man1 cannot be created"]);
}
