"""The programs that the last release documented work with today's binary. See docs/contributing/testing.md."""

import fnmatch
import os
import shlex
import shutil
import subprocess
import sys

import interfaces
import manual
import pytest
import release
from shell import Shell, isolate_network

ADVICE = "Keep it working, or add it to tests/documented/differences.toml with its upgrade step."
# The first pattern that matches a changed example gives the command that reads it.
READERS = {
    "examples/scenarios/*.toml": "simulate --reps 1",
    "examples/faq/*.toml": "answers check",
    "examples/*/faq.toml": "answers check",
    "examples/serve/tidegate.toml": "config check",
}
NO_TESTS_SELECTED = 5


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    root = tmp_path_factory.mktemp("released")
    release.unpack(root)
    return root


def run_scripts(root, scripts, tmp_path_factory):
    isolate_network()
    shell = Shell(tmp_path_factory.mktemp("home"), tmp_path_factory.mktemp("shell"))
    try:
        for script in [f"cp -r {shlex.quote(str(root / 'examples'))} .", *scripts]:
            shell.run(script)
    finally:
        shell.close()


def run_tutorial(root, page, tmp_path_factory):
    scripts = []
    for _, kind, text in manual.FENCE.findall((root / f"{page}.md").read_text()):
        scripts += {"sh": [text], "console": release.commands(text)}.get(kind, [])
    run_scripts(root, scripts, tmp_path_factory)


def run_guides(root, pages, transcripts, markers, tmp_path_factory):
    """Runs the release's own tests of these pages, which know what to put around each block."""
    for name in ["rerun.py", "release.py"]:
        shutil.copy(release.DIRECTORY.parent / "guides" / name, root / "tests/guides")
    command = [sys.executable, "-B", "-m", "pytest", "-p", "rerun", "-p", "no:cacheprovider", "-rs", "--tb=short", "-m", markers]
    # Peers run as users of their own, who must be able to reach their files.
    files = tmp_path_factory.mktemp("guides")
    files.chmod(0o755)
    environment = os.environ | {"TIDEGATE_PAGES": " ".join(pages), "TIDEGATE_TRANSCRIPTS": " ".join(transcripts)}
    done = subprocess.run(
        [*command, "--basetemp", files / "t"], cwd=root / "tests/guides", env=environment, capture_output=True, text=True
    )
    assert done.returncode in (0, NO_TESTS_SELECTED), f"{done.stdout}{done.stderr}\n{ADVICE}"
    if "SKIPPED" in done.stdout:
        pytest.skip(done.stdout.partition("SKIPPED")[2].splitlines()[0])


def run_what_changed(root, markers, tmp_path_factory):
    """Runs the pages and examples of the release that today's tree does not have as they were."""
    changed = release.changed_programs(root)
    for page, kind, text in changed:
        can_run = page.startswith("docs/") and kind not in ("story", "python")
        assert can_run, f"Nothing can run this block of {page}.md again, so the manual must show it:\n{text}\n{ADVICE}"
    pages = {page for page, _, _ in changed}
    transcripts = {page for page, kind, _ in changed if kind == "console"}
    scripts = []
    for example in release.changed_examples(root):
        users = {page for page, _, text in release.programs(root) if page.startswith("docs/") and str(example) in text}
        commands = [command for pattern, command in READERS.items() if example.match(pattern)]
        assert users or commands, f"Nothing can run {example} again, so it must stay, or get a command in READERS. {ADVICE}"
        scripts += [f"tidegate {command} {example}" for command in commands[:1]]
        pages |= users
        transcripts |= users
    tutorials = {page for page in pages if page.startswith("docs/start/")}
    if markers != "nightly":
        run_scripts(root, scripts, tmp_path_factory)
        for page in tutorials:
            run_tutorial(root, page, tmp_path_factory)
    if guides := [page.removeprefix("docs/") for page in pages - tutorials]:
        run_guides(root, guides, [page.removeprefix("docs/") for page in transcripts], markers, tmp_path_factory)


@pytest.mark.parametrize("markers", ["not nightly", pytest.param("nightly", marks=pytest.mark.nightly)], ids=["quick", "slow"])
def test_changed_pages_and_examples_still_run(released, markers, tmp_path_factory):
    run_what_changed(released, markers, tmp_path_factory)


def test_the_references_have_lost_nothing(released):
    allowed = [pattern for difference in release.differences() for pattern in difference.get("references", [])]
    found = interfaces.breaks(interfaces.facts_of(released), interfaces.facts_of(manual.ROOT))
    refused = [line for line in found if not any(fnmatch.fnmatchcase(line, pattern.replace("[", "[[]")) for pattern in allowed)]
    assert not refused, "\n".join([*refused, ADVICE])


def test_the_rust_programs_are_those_of_the_release(released):
    """The binary's integration tests compile and run them."""
    programs = release.DIRECTORY / "programs"
    kept = ["".join(path.read_text().split()) for path in programs.rglob("*.rs")]
    for name, program in release.rust_programs(released):
        assert any("".join(program.split()) in text for text in kept), f"{programs} lacks the program of {name}. {ADVICE}"
    assert (release.DIRECTORY / "policy.toml").read_text() == (released / "examples/embed/policy.toml").read_text()


def test_each_difference_has_its_upgrade_step():
    newer, heading, _ = (manual.ROOT / "CHANGELOG.md").read_text().partition(f"\n## {release.VERSION} ")
    assert heading
    for difference in release.differences():
        assert difference["step"] and difference["step"] in " ".join(newer.split()), "the changelog lacks this step"


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("docs/guides/tasks.md", "api PATCH contacts/1", "api PATCH planted/1"),
        ("docs/guides/planning/erlang.md", "$ tidegate erlang", "$ tidegate --planted erlang"),
        ("docs/start/operator.md", "tidegate config", "tidegate --planted config"),
        ("examples/scenarios/night.toml", "[[demand]]", "[[demand]]\nplanted = 1"),
    ],
)
def test_a_planted_program_that_no_longer_runs_is_found(file, old, new, tmp_path, tmp_path_factory, monkeypatch):
    """The plant stands for a form that the release had, and that has since left both the binary and the manual."""
    today = tmp_path_factory.mktemp("today")
    for root in [tmp_path, today]:
        release.unpack(root)
    # Then nothing else has changed.
    monkeypatch.setattr(manual, "ROOT", today)
    (tmp_path / file).write_text((today / file).read_text().replace(old, new))
    with pytest.raises(AssertionError, match=r"(?s)planted.*failed or hung|failed or hung.*planted"):
        run_what_changed(tmp_path, "not nightly", tmp_path_factory)


def test_planted_losses_in_a_reference_are_found_and_additions_pass():
    def facts(is_input, required=(), **properties):
        found = set()
        interfaces.Schemas({}, found).add("a", {"properties": properties, "required": required}, is_input)
        return found

    mode = {"enum": ["x", "y"], "default": "x"}
    request = facts(True, mode=mode)
    assert interfaces.breaks(request, facts(True, mode=mode | {"enum": ["x", "y", "z"]}, more={})) == []
    assert interfaces.breaks(request, facts(True)) == ["a.mode: gone"]
    assert interfaces.breaks(request, facts(True, ["mode"], mode=mode)) == ["a: now requires mode"]
    assert interfaces.breaks(request, facts(True, mode={"enum": ["x"]})) == ["a.mode: lost = y", 'a.mode: lost default "x"']
    response = facts(False, ["mode"], mode=mode)
    assert interfaces.breaks(response, facts(False, mode=mode)) == ["a.mode: lost always"]
    assert interfaces.breaks(response, facts(False, ["mode"], mode=mode | {"enum": ["x", "y", "z"]})) == ["a.mode: now may be z"]
