//! The command line that gives the same figures as a page, with the files that it reads.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The command that gives the same figures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceCommand)]
pub(crate) struct Command {
    /// Quoted for a POSIX shell.
    pub line: String,
    /// The arguments after `tidegate`, without quoting.
    pub args: Vec<String>,
    /// The files that it reads from the current directory.
    pub files: Vec<CommandFile>,
}

/// A file that a command reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceCommandFile)]
pub(crate) struct CommandFile {
    /// The name to save it under.
    pub name: String,
    /// Where to get it, below `/v1/tenants/{tenant}/workforce/`.
    pub path: String,
}

impl Command {
    pub(crate) fn new(args: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let args: Vec<String> = args.into_iter().map(Into::into).collect();
        let line = args.iter().fold("tidegate".to_owned(), |line, arg| format!("{line} {}", quoted(arg)));
        Self { line, args, files: Vec::new() }
    }

    pub(crate) fn file(mut self, name: impl Into<String>, path: impl Into<String>) -> Self {
        self.files.push(CommandFile { name: name.into(), path: path.into() });
        self
    }
}

fn quoted(arg: &str) -> String {
    let is_plain = !arg.is_empty() && !arg.starts_with('=') && arg.chars().all(|c| c.is_alphanumeric() || "._-+=:,/%@".contains(c));
    if is_plain { arg.to_owned() } else { format!("'{}'", arg.replace('\'', r"'\''")) }
}

/// A user's text as a file name that is no path, option or hidden file. A long one loses its start, so that it keeps its extension.
pub(crate) fn file_name(text: &str) -> String {
    let last = text.rsplit(['/', '\\']).next().unwrap_or_default();
    let safe = last.chars().map(|c| if c.is_alphanumeric() || "._-".contains(c) { c } else { '_' });
    let name: String = safe.skip(last.chars().count().saturating_sub(60)).collect();
    if name.is_empty() || name.starts_with(['.', '-']) { format!("file{name}") } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_the_line_as_the_arguments() {
        let command = Command::new(["staff", "", "a b", "it's", "$HOME", "*", "~", "#x", "售后;", "line\nbreak", "--target=80%"]);
        let script = format!("tidegate() {{ printf '%s|' \"$@\"; }}; {}", command.line);
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), command.args.join("|") + "|");
    }

    #[test]
    fn file_names_are_safe_and_keep_their_extension() {
        let names = ["../a b.csv", r"C:\data\呼入.xlsx", "-o.csv", "..", ""].map(file_name);
        assert_eq!(names, ["a_b.csv", "呼入.xlsx", "file-o.csv", "file..", "file"]);
        assert_eq!(file_name(&format!("{}.csv", "x".repeat(500))), format!("{}.csv", "x".repeat(56)));
    }
}
