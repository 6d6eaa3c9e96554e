//! Help and usage errors: the command list grouped by job, and both in Chinese.
//!
//! In `l10n/zh/help.ftl` a command's path is its message id (`tidegate-cluster-init`) and each argument is an attribute. The
//! message `common` has the arguments that many commands share.

use super::Cli;
use crate::cli::mapping::{self, Unsaved};
use crate::failure::Failure;
use crate::l10n::{self, Catalog};
use crate::say::Lang;
use clap::{Arg, Command, CommandFactory, FromArgMatches};
use std::ffi::OsString;
use std::fmt::Write;

/// The top-level commands: attribute of `headings`, English heading, and names in the order shown.
const GROUPS: [(&str, &str, &[&str]); 4] = [
    (
        "run",
        "Run a contact centre:",
        &["demo", "init", "serve", "config", "doctor", "mail", "answers", "forms", "api", "wechat-sim"],
    ),
    (
        "operate",
        "Operate and investigate:",
        &[
            "cluster", "drill", "backup", "restore", "history", "erase", "audit", "journal", "replay", "explain", "report",
            "review", "outcomes",
        ],
    ),
    (
        "plan",
        "Plan staffing:",
        &[
            "planner",
            "staff",
            "example",
            "simulate",
            "plan",
            "compare",
            "tune",
            "levels",
            "calibrate",
            "backtest",
            "forecast",
            "capacity",
            "erlang",
            "intervals",
            "workbook",
            "merge",
        ],
    ),
    ("shell", "Set up your shell:", &["completions", "man"]),
];

/// Parses the process's arguments. On `--help`, `--version` or a usage error it prints and exits.
pub fn parse() -> (Lang, Result<(Cli, Option<Unsaved>), Failure>) {
    let mut arguments: Vec<OsString> = std::env::args_os().collect();
    let lang = language(&arguments, std::env::var_os("TIDEGATE_LANG"));
    let exit = |error: clap::Error| -> ! {
        if lang == Lang::En || !error.use_stderr() {
            error.exit();
        }
        eprint!("{}", l10n::errors(&error.render().to_string(), lang));
        std::process::exit(error.exit_code())
    };
    let matched = |arguments: &[OsString]| command(lang).try_get_matches_from(arguments).unwrap_or_else(|error| exit(error));
    let mut matches = matched(&arguments);
    let parsed = mapping::saved_arguments(&matches).and_then(|saved| {
        if !saved.is_empty() {
            let end = arguments.iter().position(|word| word == "--").unwrap_or(arguments.len());
            arguments.splice(end..end, saved);
            matches = matched(&arguments);
        }
        Ok((Cli::from_arg_matches(&matches).and_then(Cli::checked).unwrap_or_else(|error| exit(error)), Unsaved::of(&matches)?))
    });
    (lang, parsed)
}

/// The language, found before parsing because the parser's own messages need it.
fn language(arguments: &[OsString], variable: Option<OsString>) -> Lang {
    let options: Vec<&str> = arguments.iter().map(|word| word.to_str().unwrap_or("")).take_while(|word| *word != "--").collect();
    let flag = options.iter().enumerate().rev().find_map(|(at, word)| match *word {
        "--lang" => options.get(at + 1).copied(),
        word => word.strip_prefix("--lang="),
    });
    match flag.or(variable.as_ref().and_then(|value| value.to_str())) {
        Some("zh") => Lang::Zh,
        _ => Lang::En,
    }
}

/// All commands, for completions and man pages. `help` is left out, because it repeats the whole tree at every level.
pub fn documented(lang: Lang) -> Command {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    if lang == Lang::Zh { translate(root, "tidegate", &Catalog::help()) } else { root }
}

fn command(lang: Lang) -> Command {
    let mut root = Cli::command();
    let catalog = (lang == Lang::Zh).then(Catalog::help);
    if let Some(catalog) = &catalog {
        // Building adds --help, --version and the `help` command, which need translating too.
        root.build();
        root = translate(root, "tidegate", catalog);
    }
    let label = |name, english: &str| {
        catalog.as_ref().and_then(|catalog| catalog.text("headings", Some(name))).unwrap_or_else(|| english.to_owned())
    };
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let mut template = format!("{{about}}\n\n{header}{}{header:#} {{usage}}\n", label("usage", "Usage:"));
    for (id, english, names) in GROUPS {
        _ = writeln!(template, "\n{header}{}{header:#}", label(id, english));
        for name in names {
            let about = root.find_subcommand(name).and_then(Command::get_about).map(ToString::to_string).unwrap_or_default();
            _ = writeln!(template, "  {literal}{name:<11}{literal:#}  {about}");
        }
    }
    let more = label("more", "Run `tidegate help COMMAND` for a command's options. 中文帮助：tidegate --lang zh --help");
    _ = write!(template, "\n{header}{}{header:#}\n{{options}}\n\n{more}", label("options", "Options:"));
    root.help_template(template)
}

/// Replaces the help of a command, its arguments and its subcommands.
fn translate(command: Command, id: &str, catalog: &Catalog) -> Command {
    let label = |name| catalog.text("headings", Some(name)).unwrap_or_default();
    let header = command.get_styles().get_header();
    let mut template = format!("{{about}}\n\n{header}{}{header:#} {{usage}}", label("usage"));
    for (name, tag, is_shown) in [
        ("commands", "subcommands", command.has_subcommands()),
        ("arguments", "positionals", command.get_positionals().next().is_some()),
        ("options", "options", command.get_arguments().any(|arg| !arg.is_positional())),
    ] {
        if is_shown {
            _ = write!(template, "\n\n{header}{}{header:#}\n{{{tag}}}", label(name));
        }
    }
    let command = match catalog.text(id, None) {
        Some(about) => command.about(about),
        None => command,
    };
    command.help_template(template).mut_args(|arg| translate_argument(arg, id, catalog)).mut_subcommands(|sub| {
        match sub.get_name() {
            "help" => sub.about(catalog.text("help", None).unwrap_or_default()),
            name => {
                let id = format!("{id}-{name}");
                translate(sub, &id, catalog)
            }
        }
    })
}

/// Replaces an argument's help, including the notes that clap would append in English.
fn translate_argument(arg: Arg, command: &str, catalog: &Catalog) -> Arg {
    let name = arg.get_long().map_or_else(|| arg.get_id().as_str().replace('_', "-"), str::to_owned);
    let Some(mut help) = [command, "common"].into_iter().find_map(|id| catalog.text(id, Some(&name))) else { return arg };
    if !arg.get_action().takes_values() {
        return arg.help(help).long_help(None);
    }
    let choices = arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    let defaults = arg.get_default_values().iter().filter(|value| !value.is_empty());
    let notes: [(&str, Vec<String>); 3] = [
        ("choices", choices),
        ("default", defaults.map(|value| value.to_string_lossy().into_owned()).collect()),
        ("variable", arg.get_env().iter().map(|name| name.to_string_lossy().into_owned()).collect()),
    ];
    for (label, values) in notes.iter().filter(|(_, values)| !values.is_empty()) {
        _ = write!(help, " [{}{}]", catalog.text("headings", Some(label)).unwrap_or_default(), values.join(", "));
    }
    arg.help(help).long_help(None).hide_possible_values(true).hide_default_value(true).hide_env(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let root = Cli::command();
        let mut commands: Vec<&str> = root.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, _, names)| names.iter().copied()).collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }

    /// Collects the commands and visible arguments whose help is missing or the same in both languages.
    fn untranslated(english: &Command, chinese: &Command, path: &str, missing: &mut Vec<String>) {
        let mut texts = vec![(path.to_owned(), english.get_about(), chinese.get_about())];
        for (en, zh) in english.get_arguments().zip(chinese.get_arguments()).filter(|(en, _)| !en.is_hide_set()) {
            texts.push((format!("{path} {}", en.get_id()), en.get_help(), zh.get_help()));
        }
        for (name, en, zh) in texts {
            if en.is_none() || en == zh || zh.is_none_or(|text| text.to_string().is_ascii()) {
                missing.push(name);
            }
        }
        if english.get_name() != "help" {
            for (en, zh) in english.get_subcommands().zip(chinese.get_subcommands()) {
                untranslated(en, zh, &format!("{path} {}", en.get_name()), missing);
            }
        }
    }

    #[test]
    fn every_command_and_argument_has_help_in_both_languages() {
        let (mut english, mut missing) = (command(Lang::En), Vec::new());
        english.build();
        untranslated(&english, &command(Lang::Zh), "tidegate", &mut missing);
        assert!(missing.is_empty(), "add a doc comment, and a line in src/l10n/zh/help.ftl: {missing:#?}");
    }

    #[test]
    fn the_flag_overrides_the_variable() {
        let of = |line: &str, variable: Option<&str>| {
            language(&line.split(' ').map(OsString::from).collect::<Vec<_>>(), variable.map(OsString::from))
        };
        assert_eq!(of("tidegate serve --help", None), Lang::En);
        assert_eq!(of("tidegate serve --help", Some("zh")), Lang::Zh);
        assert_eq!(of("tidegate serve --help --lang zh", None), Lang::Zh);
        assert_eq!(of("tidegate --lang=en serve", Some("zh")), Lang::En);
        assert_eq!(of("tidegate answers ask faq.toml -- --lang zh", None), Lang::En);
    }
}
