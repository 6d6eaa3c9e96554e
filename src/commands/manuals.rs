//! `tidegate completions` and `tidegate man`: shell completions and man pages, generated from the help in either language.

use super::help;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;
use std::io::Write;
use std::path::Path;

pub fn completions(shell: Shell, lang: Lang) -> Result<(), Failure> {
    // The generator panics if it cannot write, as into a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut help::documented(lang), "tidegate", &mut script);
    super::heard(std::io::stdout().lock().write_all(&script))
}

pub fn man(dir: &Path, lang: Lang) -> Result<(), Failure> {
    std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
    Ok(write_pages(&help::documented(lang), dir)?)
}

fn write_pages(command: &Command, dir: &Path) -> anyhow::Result<()> {
    let page = Man::new(command.clone()).source(concat!("Tidegate ", env!("CARGO_PKG_VERSION")));
    page.generate_to(dir).with_context(|| format!("{} cannot be written", dir.join(page.get_filename()).display()))?;
    command.get_subcommands().try_for_each(|subcommand| write_pages(subcommand, dir))
}
