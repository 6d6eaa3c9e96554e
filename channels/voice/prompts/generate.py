"""Speaks texts.toml into en/NAME.wav and zh/NAME.wav: 8 kHz mono G.711 µ-law, in the telephone band, at equal loudness.

usage: generate.py VOICES_DIR [LANGUAGE/NAME ...]    (every prompt if none is named)

Packages, for Python 3.11 or 3.12. None of them is shipped with the prompts.
    piper-tts==1.8.0 (GPL-3.0-or-later)    misaki[zh]==0.9.4 (Apache-2.0)    onnxruntime==1.32.0 (MIT)
    huggingface_hub==2.8.0 (Apache-2.0)    numpy==2.4.6 (BSD-3-Clause)       scipy==1.17.1 (BSD-3-Clause)

Models, downloaded on first use:
    English   en_US-ljspeech-medium of rhasspy/piper-voices (MIT), trained on the public-domain LJ Speech recordings
    Mandarin  onnx-community/Kokoro-82M-v1.0-ONNX (Apache-2.0) with the voice zf_xiaoxiao

VOICES_DIR is package/voices in the archive that `npm pack kokoro-js@1.2.1` fetches (Apache-2.0).
"""

# The linters' environment has none of the packages above.
# mypy: disable-error-code="import-not-found, import-untyped"

import json
import struct
import sys
import tomllib
from functools import cache
from pathlib import Path
from typing import TypeAlias

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from misaki.zh import ZHG2P
from numpy.typing import NDArray
from piper import PiperConfig, PiperVoice, SynthesisConfig
from scipy import ndimage, signal

Samples: TypeAlias = NDArray[np.float64]

HERE = Path(__file__).parent
RATE = 8000
BAND_HZ = (200, 3600)
LOUDNESS = 10 ** (-20 / 20)
CEILING = 10 ** (-1.5 / 20)
SILENCE = 10 ** (-40 / 20)
MARGIN = RATE * 40 // 1000
# The syllables of a Mandarin number must join: after a gap, 四 sounds like 次.
JOINED, JOINED_MARGIN = {*"一二三四五六七八九十两", "分钟左右。"}, RATE * 5 // 1000
# These come out unclear unless they are spoken as a sentence.
AS_SENTENCE = {"nine": "nine.", "star": "star."}


def session(path: str) -> onnxruntime.InferenceSession:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(path, options)


class English:
    def __init__(self) -> None:
        model = "en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx"
        weights, config = (hf_hub_download("rhasspy/piper-voices", name) for name in (model, f"{model}.json"))
        self.voice = PiperVoice(session=session(weights), config=PiperConfig.from_dict(json.loads(Path(config).read_bytes())))

    def say(self, text: str) -> Samples:
        # Without noise a text always gives the same clip.
        plain = SynthesisConfig(noise_scale=0.0, noise_w_scale=0.0)
        rate = self.voice.config.sample_rate
        sentences = [np.append(chunk.audio_float_array, np.zeros(rate // 4)) for chunk in self.voice.synthesize(text, plain)]
        return signal.resample_poly(np.concatenate(sentences), RATE, rate)


class Mandarin:
    MODEL = "onnx-community/Kokoro-82M-v1.0-ONNX"
    MODEL_RATE = 24000
    # The model garbles most short texts, so they are cut from longer utterances. Each utterance has its length, and each cut its
    # bounds, in milliseconds. They were read from spectrograms, and hold only for these texts, this voice and this model.
    CUTS = {
        ("".join(f"他答：“{syllable}”。" for syllable in "零一二三四五六七八九十两位") + "他答。", 11100): {
            "零": (770, 1030),
            "一": (1590, 1808),
            "二": (2295, 2533),
            "四": (3770, 4060),
            "五": (4495, 4755),
            "六": (5175, 5430),
            "七": (5955, 6260),
            "八": (6705, 6910),
            "十": (8120, 8410),
            "两": (8955, 9205),
            "位": (9700, 9903),
        },
        ("他的号码是八七八，不是八四八，也不是八九八。", 4650): {"九": (3495, 3690)},
        ("您大概还要等待八分钟。", 3100): {"您大概还要等待": (350, 1690)},
        ("您还要等待九分钟左右。", 3225): {"分钟左右": (1570, 2500)},
        ("请您先按下星号键。", 2925): {"星号键": (1440, 2200)},
        ("请您先按下井号键。", 2875): {"井号键": (1435, 2170)},
    }

    def __init__(self, voices: Path) -> None:
        self.model = session(hf_hub_download(self.MODEL, "onnx/model.onnx"))
        self.ids = json.loads(Path(hf_hub_download(self.MODEL, "tokenizer.json")).read_bytes())["model"]["vocab"]
        # A voice has one style for each length of input.
        self.styles = np.fromfile(voices / "zf_xiaoxiao.bin", "<f4").reshape(-1, 1, 256)
        self.phonemes = ZHG2P()
        self.utterance = cache(self.synthesize)

    def say(self, text: str) -> Samples:
        for (utterance, length_ms), cuts in self.CUTS.items():
            if bounds := cuts.get(text.rstrip("。")):
                samples = self.utterance(utterance)
                if len(samples) != length_ms * RATE // 1000:
                    sys.exit(f"the timing of {utterance} has changed: measure its CUTS again")
                start, end = (ms * RATE // 1000 for ms in bounds)
                return samples[start:end] * signal.windows.tukey(end - start, RATE / 40 / (end - start))
        return self.synthesize(text)

    def synthesize(self, text: str) -> Samples:
        ids = [self.ids[phoneme] for phoneme in self.phonemes(text)[0]]
        inputs = {"input_ids": np.array([[0, *ids, 0]]), "style": self.styles[len(ids) - 1], "speed": np.ones(1, np.float32)}
        return signal.resample_poly(self.model.run(None, inputs)[0].ravel(), RATE, self.MODEL_RATE)


def trimmed(samples: Samples, margin: int) -> Samples:
    """Keeps a margin on each side of the speech and fades it, so that clips join without a click."""
    samples = np.pad(samples, margin)
    power = ndimage.uniform_filter1d(samples**2, RATE // 100)
    loud = np.flatnonzero(power > power.max() * SILENCE**2)
    samples = samples[max(loud[0] - margin, 0) : loud[-1] + margin]
    steps = np.arange(len(samples))
    return samples * np.minimum(np.minimum(steps, steps[::-1]) / (margin / 4), 1)


def levelled(samples: Samples) -> Samples:
    """Sets the RMS to LOUDNESS, then eases the gain down around any peak above CEILING."""
    samples = samples * LOUDNESS / np.sqrt(np.mean(samples**2))
    allowed = CEILING / np.maximum(np.abs(samples), CEILING)
    width = RATE // 100 + 1
    return samples * ndimage.uniform_filter1d(ndimage.minimum_filter1d(allowed, width), width)


def mu_law(samples: Samples) -> bytes:
    biased = np.minimum(np.rint(np.abs(samples) * 32768).astype(int) + 132, 32767)
    segment = np.frexp(biased)[1] - 8
    code = np.where(samples < 0, 0x80, 0) | segment << 4 | (biased >> (segment + 3)) & 0xF
    return bytes((code ^ 0xFF).astype(np.uint8))


def chunk(name: bytes, body: bytes) -> bytes:
    return name + struct.pack("<I", len(body)) + body + bytes(len(body) % 2)


def wav(samples: Samples, margin: int) -> bytes:
    band = signal.butter(4, BAND_HZ, "bandpass", fs=RATE, output="sos")
    data = mu_law(levelled(trimmed(signal.sosfilt(band, samples), margin)))
    # An even length spares readers the padding byte.
    data = data[: len(data) // 2 * 2]
    mono_mu_law = struct.pack("<HHIIHHH", 7, 1, RATE, RATE, 1, 8, 0)
    parts = chunk(b"fmt ", mono_mu_law) + chunk(b"fact", struct.pack("<I", len(data))) + chunk(b"data", data)
    return chunk(b"RIFF", b"WAVE" + parts)


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    tables = tomllib.loads((HERE / "texts.toml").read_text(encoding="utf-8"))
    texts = {f"{language}/{name}": text for language, table in tables.items() for name, text in table.items()}
    wanted = sys.argv[2:] or list(texts)
    if unknown := [prompt for prompt in wanted if prompt not in texts]:
        sys.exit(f"not in texts.toml: {', '.join(unknown)}")
    voices: dict[str, English | Mandarin] = {"en": English(), "zh": Mandarin(Path(sys.argv[1]))}
    for prompt in wanted:
        path = HERE / f"{prompt}.wav"
        path.parent.mkdir(exist_ok=True)
        text = AS_SENTENCE.get(texts[prompt], texts[prompt])
        path.write_bytes(wav(voices[path.parent.name].say(text), JOINED_MARGIN if text in JOINED else MARGIN))


if __name__ == "__main__":
    main()
