//! `tidegate demo`: see [`crate::demo`].

use super::runtime;
use crate::cli::Demo;
use crate::demo;
use crate::failure::Failure;
use crate::say::Lang;

pub fn run(args: &Demo, lang: Lang) -> Result<(), Failure> {
    if args.ai {
        return runtime()?.block_on(demo::talks::run(args, lang));
    }
    let plan = demo::Plan::read(args, lang).map_err(Failure::Input)?;
    let runtime = runtime()?;
    if let Some(file) = &args.node {
        return runtime.block_on(demo::cluster::node(args, &plan, file, args.since));
    }
    match args.cluster {
        Some(nodes) => runtime.block_on(demo::cluster::run(args, plan, nodes, lang)),
        None => runtime.block_on(demo::run(args, plan, lang)),
    }
}
