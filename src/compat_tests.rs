//! Released commands and flags keep working. This reads the clap definition, so help text can change freely.
//!
//! Facts are noted under every name and alias, so a rename that keeps the old name as an alias passes.

#[path = "../tests/compat/facts.rs"]
mod facts;

use clap::{Arg, ArgAction, Command, CommandFactory};
use facts::Facts;

fn command_line(mut root: Command) -> Facts {
    root.build();
    let mut facts = Facts::default();
    command(&mut facts, root.get_name(), &root);
    facts
}

fn command(facts: &mut Facts, subject: &str, definition: &Command) {
    facts.subject(subject);
    if definition.is_subcommand_required_set() {
        facts.add(subject, "!requires a subcommand");
    }
    for group in definition.get_groups().filter(|group| group.is_required_set()) {
        facts.add(subject, format!("!requires one of the group {}", group.get_id()));
    }
    for arg in definition.get_arguments() {
        for name in names(arg) {
            if matches!(arg.get_action(), ArgAction::Help | ArgAction::HelpShort | ArgAction::HelpLong | ArgAction::Version) {
                facts.add(subject, name);
                continue;
            }
            argument(facts, &format!("{subject} {name}"), arg);
        }
        if arg.is_required_set() {
            facts.add(subject, format!("!requires {}", names(arg)[0]));
        }
    }
    for subcommand in definition.get_subcommands() {
        for name in subcommand.get_all_aliases().chain([subcommand.get_name()]) {
            // clap mirrors the whole tree below `help`.
            if name == "help" {
                facts.add(subject, name);
            } else {
                command(facts, &format!("{subject} {name}"), subcommand);
            }
        }
    }
}

/// Every way to give an argument: `--long`, `-s`, or `<1>` for the first positional one.
fn names(arg: &Arg) -> Vec<String> {
    let long = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default()).map(|name| format!("--{name}"));
    let short = arg.get_short().into_iter().chain(arg.get_all_short_aliases().unwrap_or_default()).map(|name| format!("-{name}"));
    long.chain(short).chain(arg.get_index().map(|index| format!("<{index}>"))).collect()
}

fn argument(facts: &mut Facts, subject: &str, arg: &Arg) {
    let count = arg.get_num_args().expect("set by `build`");
    let takes = |values| (count.min_values()..=count.max_values()).contains(&values);
    let possible = arg.get_possible_values();
    let noted = facts.subject(subject);
    for (holds, fact) in [
        (takes(0), "no value"),
        (takes(1), "one value"),
        (takes(2), "several values"),
        (matches!(arg.get_action(), ArgAction::Append | ArgAction::Count), "repeats"),
        (arg.is_allow_hyphen_values_set(), "value may start with -"),
        (arg.is_require_equals_set(), "!requires ="),
        (!possible.is_empty(), "!takes listed values only"),
    ] {
        noted.extend(holds.then(|| fact.to_owned()));
    }
    noted.extend(possible.iter().flat_map(|value| value.get_name_and_aliases()).map(|value| format!("= {value}")));
    noted.extend(arg.get_value_delimiter().map(|delimiter| format!("split at {delimiter}")));
    noted.extend(arg.get_env().map(|name| format!("env {}", name.display())));
    if takes(1) {
        noted.extend(arg.get_default_values().iter().map(|value| format!("default {value:?}")));
    }
}

#[test]
fn released_commands_and_flags_still_work() {
    command_line(crate::commands::Cli::command()).assert_compatible("cli");
}

#[test]
fn planted_command_line_breaks_fail_and_additions_pass() {
    let mode = || Arg::new("mode").long("mode").value_parser(["a", "b"]).default_value("a").env("TIDEGATE_MODE");
    let run = |arg: Arg| Command::new("run").arg(arg);
    let of = |subcommand: Command| command_line(Command::new("t").subcommand(subcommand));
    let released = of(run(mode()));
    for (changed, expected) in [
        (run(mode()).name("start"), "t run: gone; t run --mode: gone"),
        (run(mode().long("kind")), "t run --mode: gone"),
        (run(mode().value_parser(["a"])), "t run --mode: lost `= b`"),
        (run(mode().default_value("b")), "t run --mode: lost `default \"a\"`"),
        (run(mode().env("TIDEGATE_KIND")), "t run --mode: lost `env TIDEGATE_MODE`"),
        (run(mode().num_args(2).default_value(None)), "t run --mode: lost `default \"a\"`; t run --mode: lost `one value`"),
        (run(mode()).arg(Arg::new("file").required(true)), "t run: now requires <1>"),
        (run(mode().long("kind").alias("mode").short('k')).name("start").alias("run"), ""),
        (run(mode().value_parser(["a", "b", "c"]).help("New words")).arg(Arg::new("file")), ""),
    ] {
        assert_eq!(of(changed).breaks(&released).join("; "), expected);
    }
}
