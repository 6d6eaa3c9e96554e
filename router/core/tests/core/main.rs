//! Properties of the tenant machine, one file each; they share one driver and one seeded population (feature `rig`).

mod room;
mod routing;
mod scenario;
mod support;

mod answerable;
mod burst;
mod callbacks;

mod calls;
mod effects;
mod embed;
mod eviction;
mod explain;
mod files;
mod fuel;
mod full;
mod guests;
mod guide;
mod identity;
mod invariants;
mod lanes;
mod left_waiting;
mod limits;
mod liveness;
mod mail;
mod manual;
mod moves;
mod names;
mod offers;
mod order;
mod orders;
mod peak_plans;
mod poison;
mod policy_size;
mod policy_text;
mod random;
mod repeats;
mod restore;
mod sections;
mod stranded;
mod swap;
mod tasks;
mod versions;
