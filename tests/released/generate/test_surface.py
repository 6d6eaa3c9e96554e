"""Plants each fault in small crates, documents them as the gate does, and expects `surface.py` to report exactly those."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from released import released_paths
from surface import HIDDEN, PACKAGE, Surface, check

WRAPPER = PACKAGE.parent.parent / "xtask/scripts/rustdoc-wrapper"
SOURCES = {
    "vendor": "pub struct Foreign; pub trait Bound {}",
    "tidegate_low": """
        pub mod old {
            #[non_exhaustive] pub struct Open { pub kept: [u8; 4], pub field: u8 }
            #[non_exhaustive] pub enum Kind { Kept(u8), Variant }
            impl Open { pub fn kept(&self) {} pub fn method(&self) {} fn private(&self) {} }
            #[doc(hidden)] impl Open { pub fn in_hidden_block(&self) {} }
        }
        pub mod rig { pub struct Rig; }
        #[doc(hidden)] pub mod internal { pub struct Shared { pub any: [vendor::Foreign; 2] } pub fn leaked() {} }
        #[doc(hidden)] pub mod secret { pub fn exempt() {} pub fn fresh() {} }
        mod private { pub struct Good(u8); impl Good { pub fn new() -> Option<Self> { None } } }
        pub use private::*;
        pub struct Fields(pub u8);
        pub enum Closed {}
        pub type Bytes = [u8; 32];
        pub fn foreign() -> Vec<vendor::Foreign> { Vec::new() }
        pub fn bound(_: impl vendor::Bound) {}
        pub fn rigged(_: &rig::Rig) {}
        pub fn shared(_: internal::Shared) {}
    """,
    "tidegate_top": """
        pub use tidegate_low::{internal::leaked, old, old::Open as Renamed};
        pub use vendor::Foreign;
        pub fn aliased(_: tidegate_low::Bytes) {}
        pub mod internal { pub fn visible() {} }
    """,
}
RELEASED = """pub use ::tidegate_low::old::{Kind, Open};
pub use ::tidegate_low::rig::{Rig};
pub use ::tidegate_top::old::{Kind as old_Kind};
pub fn Open_fields(v: &Open) { let Open { kept, .. } = v; types!(kept: [u8; 4]); }
pub fn Kind_variants(v: &Kind) { match v {
  Kind::Kept(f0) => { types!(f0: u8); } _ => {} } }
pub fn Open_kept(a: &Open) { Open::kept(a) }
"""
NEW = {
    "tidegate_low": "Bytes Closed Fields Fields::0 Good Good::new bound foreign rigged shared "
    "old::Kind::Variant old::Open::field old::Open::method",
    "tidegate_top": "Foreign Renamed aliased internal internal::visible leaked",
}
EXEMPT = [f"tidegate_low::secret: {HIDDEN}", f"tidegate_low::secret::exempt: {HIDDEN}"]
FAULTS = [
    "tidegate_low::Bytes: array length",
    "tidegate_low::Closed: exhaustive enum",
    "tidegate_low::Fields: struct with public fields",
    "tidegate_low::bound: third-party type from vendor",
    "tidegate_low::foreign: third-party type from vendor",
    f"tidegate_low::old::Open::in_hidden_block: {HIDDEN}",
    "tidegate_low::rigged: test rig",
    f"tidegate_low::secret::fresh: {HIDDEN}",
    "tidegate_low::shared: internal type Shared",
    "tidegate_top::Foreign: re-export of a third-party item",
    "tidegate_top::aliased: array length",
]


class PlantedFaults(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        common = ["--edition", "2024", "--crate-type", "lib", "-Awarnings", "-L", directory, "--out-dir", directory]
        for name, source in SOURCES.items():
            file = directory / f"{name}.rs"
            file.write_text(source)
            subprocess.run(["rustc", file, "--emit", "metadata", *common], check=True)
            subprocess.run([WRAPPER, "--crate-name", name, file, *common], check=True)
            common += ["--extern", f"{name}={directory}/lib{name}.rmeta"]
        (directory / "released.in").write_text(RELEASED)
        (directory / "unreleased.txt").write_text("tidegate_low::gone\n")
        (directory / "exempt.txt").write_text("\n".join([*EXEMPT, "tidegate_low::gone: test rig"]))
        self.surface = Surface([directory / f"{name}.json" for name in NEW], released_paths(directory))

    def test_new_items_need_the_list_and_rewriting_it_excuses_no_fault(self) -> None:
        unlisted = [f"{crate}::{name}: public, but not in unreleased.txt" for crate in NEW for name in NEW[crate].split()]
        outdated = [
            "tidegate_low::gone: in unreleased.txt, but not a new public item",
            "tidegate_low::gone: test rig: in exempt.txt, but no longer true",
        ]
        self.assertCountEqual(check(self.surface, self.directory, rewrite=False), FAULTS + unlisted + outdated)
        self.assertEqual(check(self.surface, self.directory, rewrite=True), FAULTS)
        self.assertEqual(check(self.surface, self.directory, rewrite=False), FAULTS)


if __name__ == "__main__":
    unittest.main()
