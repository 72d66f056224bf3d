//! `kraft-bridge tool man`

use std::path::PathBuf;
use std::{fs, io};

use anyhow::Context;
use clap::{Args, Command};
use clap_mangen::roff::{Roff, roman};

use super::{Outcome, help};

/// Write man pages for all commands.
#[derive(Debug, Args)]
pub(crate) struct Man {
    /// Directory for kraft-bridge.1 and one page per command; created if it does not exist.
    dir: PathBuf,
}

impl Man {
    pub(super) fn run(&self) -> anyhow::Result<Outcome> {
        fs::create_dir_all(&self.dir).with_context(|| format!("cannot create {}", self.dir.display()))?;
        let mut command = help::plain_command().disable_help_subcommand(true);
        command.build();
        let listed = || command.get_subcommands().filter(|command| !command.is_hide_set());
        for command in listed()
            .flat_map(Command::get_subcommands)
            .chain(listed())
            .chain([&command])
        {
            let (name, text) = page(command)?;
            let path = self.dir.join(name);
            fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(Outcome::Done)
    }
}

/// Returns the file name and the roff source of a command's page.
fn page(command: &Command) -> io::Result<(String, Vec<u8>)> {
    let source = concat!("kraft-bridge ", env!("CARGO_PKG_VERSION"));
    let page = clap_mangen::Man::new(command.clone()).source(source);
    let mut text = Vec::new();
    page.render(&mut text)?;
    let examples = help::examples(command.get_name());
    if !examples.is_empty() {
        let mut section = Roff::new();
        section.control("SH", ["EXAMPLES"]).control("nf", []);
        section.text([roman(examples)]).control("fi", []);
        section.to_writer(&mut text)?;
    }
    Ok((page.get_filename(), text))
}
