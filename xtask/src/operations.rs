//! The driver in `tests/operations`, which plays pairs of operating procedures on real nodes.

use std::process::Command;

use anyhow::Result;

use crate::process::{Run, command, env_or};
use crate::{checks, long_tier, python, releases, system, tools};

/// Each is two procedures and a seed.
const GATE_PAIRS: &str = "grow,restore,1 move,lose-database,1 rebuild,erase,11";
/// The long tier plays these whatever its sample. With those of the gate, they have every procedure.
const LONG_PAIRS: &str = "move,restore,9 back-up,restore,427 rotate,lose-node,1 upgrade,back-up,1";

/// The tests of the driver's checks, and a few pairs.
pub(crate) fn gate() -> Result<()> {
    let python = tools::venv("python", python::PACKAGES)?.join("python");
    command(python, "-B -m pytest -p no:cacheprovider tests/operations").run()?;
    driver(&format!("--jobs 2 {GATE_PAIRS}"))?.run()
}

/// The fixed pairs, then as many as `TIDEGATE_PAIRS` says, or all, with a fresh seed.
pub(crate) fn deep() -> Result<()> {
    driver(&format!("--jobs 2 {LONG_PAIRS}"))?.run()?;
    let (_, seed) = long_tier::fresh_seed("TIDEGATE_SEED");
    let mut driver = driver(&format!("--seed {seed} --sample {}", env_or("TIDEGATE_PAIRS", "100")))?;
    driver.env("TIDEGATE_OLD_RELEASE", releases::previous()?).run()
}

fn driver(arguments: &str) -> Result<Command> {
    system::require("postgresql")?;
    let python = tools::venv("python", python::PACKAGES)?.join("python");
    let mut driver = command(python, &format!("-B tests/operations/main.py {arguments}"));
    driver.env("TIDEGATE_BINARY", checks::test_binary());
    Ok(driver)
}
