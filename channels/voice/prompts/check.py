"""Listens to every prompt, and to the numbers 1 to 99 as a line composes them, with openai/whisper-small.

usage: check.py MODEL_DIR [PATTERN]    (a regular expression for names such as zh/hold or en/number-42; default: all)

Prints each phrase that was not heard as written, and saves its spectrogram in MODEL_DIR. Mandarin is compared by syllable and tone.
Needs the packages of generate.py and tests/support/speech.py, and matplotlib.
"""

# The linters' environment has none of the packages above.
# mypy: disable-error-code="import-not-found, import-untyped"

import difflib
import re
import runpy
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
from faster_whisper import WhisperModel
from matplotlib.figure import Figure
from pypinyin import Style, lazy_pinyin
from scipy import signal

HERE = Path(__file__).parent
TEXTS = tomllib.loads((HERE / "texts.toml").read_text(encoding="utf-8"))
RATE = 8000
HEAD = 58
PAUSE = np.zeros(RATE * 6 // 10)
# Whisper takes 30 seconds at once, however little is said.
BATCH = 27 * RATE


def number(language: str, value: int) -> list[str]:
    """The clips of a number, as in prompts.rs."""
    tens, ones = divmod(value, 10)
    if value <= (20 if language == "en" else 10):
        return [str(value)]
    head = [f"{tens}0"] if language == "en" else [str(tens)] * (tens > 1) + ["10"]
    return head + [str(ones)] * (ones > 0)


def phrases(language: str) -> dict[str, list[str]]:
    """Every clip, in the company in which callers hear it."""
    composed = {
        "position": ["position", "3", "position-end"],
        "minute": ["wait", "1", "minute"],
        "star": ["callback-offer", "star"],
        "minutes": ["wait", "two" if language == "zh" else "2", "minutes"],
        "hash": ["voicemail-offer", "hash"],
        "0": ["voicemail-offer", "0"],
    }
    # Shuffled, so that the recogniser cannot count along.
    composed |= {f"number-{value}": [*number(language, value), "minutes"] for value in (step * 37 % 100 for step in range(1, 100))}
    used = {clip for clips in composed.values() for clip in clips}
    return {name: [name] for name in TEXTS[language] if name not in used} | composed


def sound(language: str, clips: list[str]) -> Any:
    codes = (
        np.concatenate([np.fromfile(HERE / language / f"{clip}.wav", np.uint8, offset=HEAD) for clip in clips]).astype(int) ^ 0xFF
    )
    return np.where(codes & 0x80, -1, 1) * ((((codes & 0xF) << 3) + 132 << (codes >> 4 & 7)) - 132) / 32768


def written(language: str, clips: list[str]) -> str:
    return " ".join(TEXTS[language][clip] for clip in clips)


def words(language: str, text: str) -> list[str]:
    text = re.sub(r"\d\d?", lambda digits: f" {written(language, number(language, int(digits[0])))} ", text)
    if language == "en":
        return re.findall("[a-z]+", text.lower().replace("callback", "call back"))
    return [lazy_pinyin(character, Style.TONE3)[0] for character in re.findall(r"\w", text)]


def batches(sounds: dict[str, Any]) -> Iterator[list[str]]:
    batch: list[str] = []
    for name in sounds:
        # After a sentence, the recogniser skips numbers.
        is_other_kind = batch and ("number" in name) != ("number" in batch[0])
        if is_other_kind or sum(len(sounds[other]) + len(PAUSE) for other in [*batch, name]) > BATCH:
            yield batch
            batch = []
        batch.append(name)
    if batch:
        yield batch


def misheard(language: str, scripts: dict[str, list[str]], heard: str) -> set[str]:
    wanted = [(word, name) for name, clips in scripts.items() for word in words(language, written(language, clips))]
    changes = difflib.SequenceMatcher(None, [word for word, _ in wanted], words(language, heard), autojunk=False).get_opcodes()
    return {name for kind, start, end, _, _ in changes if kind != "equal" for _, name in wanted[start : max(end, start + 1)]}


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    directory, pattern, failures = Path(sys.argv[1]), "".join(sys.argv[2:]), 0
    speech = runpy.run_path(str(HERE / "../../../tests/support/speech.py"))
    path = speech["once"](
        directory / "whisper-small-int8", lambda *places: speech["convert_whisper"]("openai/whisper-small", *places)
    )
    model = WhisperModel(str(path), device="cpu", compute_type="int8", cpu_threads=1)
    for language in TEXTS:
        scripts = {name: clips for name, clips in phrases(language).items() if re.search(pattern, f"{language}/{name}")}
        sounds, right = {name: sound(language, clips) for name, clips in scripts.items()}, 0
        for batch in batches(sounds):
            if "number" in batch[0]:
                # Callers never hear a number without its sentence. One for each batch is enough.
                scripts[batch[0]].insert(0, "wait")
                sounds[batch[0]] = sound(language, scripts[batch[0]])
            samples = signal.resample_poly(np.concatenate([part for name in batch for part in (PAUSE, sounds[name])]), 2, 1)
            segments, _ = model.transcribe(
                samples.astype(np.float32), language, beam_size=1, temperature=0, without_timestamps=True
            )
            heard = "".join(segment.text for segment in segments)
            wrong = misheard(language, {name: scripts[name] for name in batch}, heard)
            right += len(batch) - len(wrong)
            if wrong:
                print(
                    f"{language}: not heard as written: {', '.join(name for name in batch if name in wrong)}\n  {heard}", flush=True
                )
            for name in wrong:
                figure = Figure()
                figure.subplots().specgram(sounds[name] + 1e-6, NFFT=192, Fs=RATE, noverlap=176, vmin=-100)
                figure.savefig(directory / f"{language}-{name}.png")
        print(f"{language}: {right} of {len(scripts)} phrases were heard as written", flush=True)
        failures += len(scripts) - right
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
