"""The last release's manual, examples and guide tests, from their archive, and what today's tree no longer shows of them."""

import re
import subprocess
import textwrap
import tomllib

import manual

DIRECTORY = manual.ROOT / "tests/documented"
VERSION = "0.4.0"
# Installing uses a release's own files, so `start/install` holds no program.
PAGES = [
    "README*.md",
    "examples/**/*.md",
    "docs/start/[!i]*.md",
    "docs/guides/**/*.md",
    "docs/operating/*.md",
    "docs/reference/**/*.md",
]
# The guide tests also use files that the archive lacks, such as golden data. Only these directories take none from today's tree.
FROZEN = {"docs", "examples", "guides"}


def differences():
    return tomllib.loads((DIRECTORY / "differences.toml").read_text()).get("difference", [])


def unpack(root):
    """Unpacks the release, and takes the upgrade steps that its programs need."""
    subprocess.run(["tar", "--no-same-owner", "-xf", DIRECTORY / f"{VERSION}.tar.xz", "-C", root], check=True)
    for edit in (edit for difference in differences() for edit in difference.get("edits", [])):
        paths = [path for path in root.glob(edit["files"]) if edit["old"] in path.read_text()]
        assert paths, f"{edit['files']} lacks {edit['old']!r}"
        for path in paths:
            path.write_text(path.read_text().replace(edit["old"], edit["new"]))
    link_missing(root, manual.ROOT)


def link_missing(directory, today):
    for entry in today.iterdir():
        own = directory / entry.name
        if not own.exists():
            own.symlink_to(entry)
        elif own.is_dir() and own.name not in FROZEN:
            link_missing(own, entry)


def commands(transcript):
    """The commands of a `console` block. Their output is for people and may change, but one that shows an error must fail."""
    found = []
    for part in f"\n{transcript}".replace("\\\n", "").split("\n$ ")[1:]:
        command, *shown = part.splitlines()
        fails = any(line.startswith("tidegate: ") for line in shown)
        found.append(f"if {command}; then false; fi" if fails else command)
    return found


def programs(root):
    """The page, kind and text of everything that a reader would type or paste, without comments and blank lines."""
    for page in sorted(path for pattern in PAGES for path in root.glob(pattern)):
        for _, kind, text in manual.FENCE.findall(page.read_text()):
            lines = commands(text) if kind == "console" else textwrap.dedent(text).splitlines()
            bare = [re.sub(r"(^|\s+)# .*", "", line) for line in lines]
            if kind not in ("text", "rust"):
                yield re.sub(r"(\.zh)?\.md$", "", str(page.relative_to(root))), kind, "\n".join(filter(None, bare))


def changed_programs(root):
    """Those that today's manual does not show. The guides' tests run the others."""
    shown = {text for _, _, text in programs(manual.ROOT)}
    return [(page, kind, text) for page, kind, text in programs(root) if text not in shown]


def content(path):
    return tomllib.loads(path.read_text()) if path.suffix == ".toml" else path.read_bytes()


def changed_examples(root):
    """The files in `examples` that have changed or gone. `tests/documented/programs` has those of the Rust examples."""
    for path in sorted((root / "examples").rglob("*")):
        name = path.relative_to(root)
        today = manual.ROOT / name
        is_program = path.is_file() and path.suffix not in ("", ".md") or path.name == "run"
        if is_program and "embed" not in name.parts and not (today.exists() and content(today) == content(path)):
            yield name


def rust_programs(root):
    """The Rust examples, and the programs on the crates' front pages with their hidden lines."""
    for path in sorted(root.glob("examples/embed/src/bin/*.rs")):
        yield path.relative_to(root), path.read_text()
    for crate in ["router", "router/matcher", "router/core", "router/embed", "server", "sim"]:
        page = "".join(re.findall(r"^//! ?(?:# )?(.*\n)", (root / crate / "src/lib.rs").read_text(), re.MULTILINE))
        [(_, _, program)] = manual.FENCE.findall(page)
        yield f"{crate}/src/lib.rs", program
