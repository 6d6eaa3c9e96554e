"""An OpenAI-compatible speech server with small real models, for tests.

usage: speech.py MODEL_DIR    (needs piper-tts==1.8.0 and faster-whisper==1.2.1; downloads 215 MB once)

Prints its base URL when it is ready, then serves until it is stopped:
    POST /v1/audio/transcriptions  a form with `file` (WAV, 16-bit mono, 8 or 16 kHz), `model` and optionally `language`
    POST /v1/audio/speech          JSON with `model`, `voice`, `input` and `response_format` "wav"; 16-bit mono, 22,050 Hz

Whatever model and voice a request names, openai/whisper-tiny listens and piper's en_US-ljspeech-medium speaks.
"""

# The linters' environment has none of the packages above.
# mypy: disable-error-code="import-not-found, import-untyped"

import email.policy
import io
import json
import shutil
import sys
import tempfile
import threading
import wave
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
from ctranslate2.specs import WhisperSpec
from faster_whisper import WhisperModel
from huggingface_hub import hf_hub_download
from piper import PiperConfig, PiperVoice, SynthesisConfig

VOICE = "en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx"
MAX_BODY = 25 << 20
JSON = "application/json"


def read_tensors(path: Path) -> dict[str, Any]:
    """Reads a safetensors file of 32-bit floats."""
    with path.open("rb") as file:
        size = int.from_bytes(file.read(8), "little")
        header = json.loads(file.read(size))
    header.pop("__metadata__", None)
    data = np.fromfile(path, np.uint8, offset=8 + size)
    return {name: data[slice(*at["data_offsets"])].view("<f4").reshape(at["shape"]) for name, at in header.items()}


def convert_whisper(repository: str, out: Path, cache: Path) -> None:
    """Writes a published Whisper as an int8 model for CTranslate2, whose own converter needs torch."""

    def fetch(name: str) -> Path:
        return Path(hf_hub_download(repository, name, cache_dir=cache))

    tensors = read_tensors(fetch("model.safetensors"))
    config, generation, tokenizer = (
        json.loads(fetch(f"{name}.json").read_bytes()) for name in ("config", "generation_config", "tokenizer")
    )

    def linear(target: Any, *names: str) -> None:
        weights = [tensors[f"{name}.weight"] for name in names]
        biases = [tensors.get(f"{name}.bias", np.zeros(len(weights[0]), np.float32)) for name in names]
        target.weight, target.bias = np.concatenate(weights), np.concatenate(biases)

    def norm(target: Any, name: str) -> None:
        target.gamma, target.beta = tensors[f"{name}.weight"], tensors[f"{name}.bias"]

    def attention(target: Any, name: str, fused: list[list[str]]) -> None:
        norm(target.layer_norm, f"{name}_layer_norm")
        for projection, parts in zip(target.linear, fused, strict=True):
            linear(projection, *(f"{name}.{part}_proj" for part in parts))

    spec = WhisperSpec(*(config[f"{side}_{key}"] for side in ("encoder", "decoder") for key in ("layers", "attention_heads")))
    for stack, side in ((spec.encoder, "model.encoder"), (spec.decoder, "model.decoder")):
        stack.position_encodings.encodings = tensors[f"{side}.embed_positions.weight"]
        norm(stack.layer_norm, f"{side}.layer_norm")
        for index, layer in enumerate(stack.layer):
            name = f"{side}.layers.{index}"
            attention(layer.self_attention, f"{name}.self_attn", [["q", "k", "v"], ["out"]])
            if stack is spec.decoder:
                attention(layer.attention, f"{name}.encoder_attn", [["q"], ["k", "v"], ["out"]])
            norm(layer.ffn.layer_norm, f"{name}.final_layer_norm")
            linear(layer.ffn.linear_0, f"{name}.fc1")
            linear(layer.ffn.linear_1, f"{name}.fc2")
    linear(spec.encoder.conv1, "model.encoder.conv1")
    linear(spec.encoder.conv2, "model.encoder.conv2")
    spec.decoder.embeddings.weight = spec.decoder.projection.weight = tensors["model.decoder.embed_tokens.weight"]

    ids = tokenizer["model"]["vocab"] | {token["content"]: token["id"] for token in tokenizer["added_tokens"]}
    spec.register_vocabulary(sorted(ids, key=ids.get))
    spec.config.suppress_ids = generation["suppress_tokens"]
    spec.config.suppress_ids_begin = generation["begin_suppress_tokens"]
    spec.config.lang_ids = sorted(generation["lang_to_id"].values())
    spec.config.alignment_heads = generation["alignment_heads"]
    spec.validate()
    spec.optimize(quantization="int8")
    spec.save(str(out))
    shutil.copyfile(fetch("tokenizer.json"), out / "tokenizer.json")


def fetch_voice(out: Path, cache: Path) -> None:
    for source, name in ((VOICE, "voice.onnx"), (f"{VOICE}.json", "voice.json")):
        shutil.copyfile(hf_hub_download("rhasspy/piper-voices", source, cache_dir=cache), out / name)


def once(directory: Path, make: Callable[[Path, Path], None]) -> Path:
    """The directory appears complete or not at all, even if a start is interrupted or two run at once."""
    if not directory.exists():
        directory.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=directory.parent) as scratch:
            out = Path(scratch, "out")
            out.mkdir()
            make(out, Path(scratch, "cache"))
            try:
                out.rename(directory)
            except OSError:
                if not directory.exists():
                    raise
    return directory


def read_wav(data: bytes) -> Any:
    """The samples at Whisper's 16 kHz."""
    try:
        with wave.open(io.BytesIO(data)) as file:
            rate = file.getframerate()
            if (file.getnchannels(), file.getsampwidth()) != (1, 2) or rate not in (8000, 16000):
                raise ValueError("`file` must be 16-bit mono at 8 or 16 kHz")
            samples = np.frombuffer(file.readframes(file.getnframes()), "<i2") / 32768
    except (wave.Error, EOFError) as error:
        raise ValueError("`file` is not a PCM WAV") from error
    if rate == 8000 and len(samples):
        samples = 2 * np.fft.irfft(np.fft.rfft(samples), 2 * len(samples))
    return samples.astype(np.float32)


class Models:
    def __init__(self, directory: Path) -> None:
        whisper = once(directory / "whisper-tiny-int8", lambda out, cache: convert_whisper("openai/whisper-tiny", out, cache))
        piper = once(directory / "en_US-ljspeech-medium", fetch_voice)
        self.whisper = WhisperModel(str(whisper), device="cpu", compute_type="int8", cpu_threads=1)
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        self.voice = PiperVoice(
            session=onnxruntime.InferenceSession(piper / "voice.onnx", options),
            config=PiperConfig.from_dict(json.loads((piper / "voice.json").read_bytes())),
        )
        self.lock = threading.Lock()

    def transcribe(self, content_type: str, body: bytes) -> tuple[str, bytes]:
        form = email.message_from_bytes(f"Content-Type: {content_type}\r\n\r\n".encode() + body, policy=email.policy.HTTP)
        fields: dict[Any, Any] = {
            part.get_param("name", header="content-disposition"): part.get_payload(decode=True) for part in form.walk()
        }
        if not (fields.get("file") and fields.get("model")):
            raise ValueError("expected multipart/form-data with `file` and `model`")
        samples, language = read_wav(fields["file"]), fields.get("language", b"").decode() or None
        text = ""
        if samples.any():
            with self.lock:
                # One temperature and a token limit keep the answer repeatable and prompt, even for noise.
                segments, _ = self.whisper.transcribe(samples, language, temperature=0, without_timestamps=True, max_new_tokens=160)
                text = "".join(segment.text for segment in segments).strip()
        return JSON, json.dumps({"text": text}).encode()

    def speak(self, body: bytes) -> tuple[str, bytes]:
        request = json.loads(body)
        for name in ("model", "voice", "input"):
            if not (isinstance(request, dict) and isinstance(request.get(name), str) and request[name].strip()):
                raise ValueError(f"`{name}` must be a non-empty string")
        if request.get("response_format") != "wav":
            raise ValueError('`response_format` must be "wav"')
        # Without noise a text always gives the same sound.
        plain = SynthesisConfig(noise_scale=0.0, noise_w_scale=0.0)
        out = io.BytesIO()
        with self.lock, wave.open(out, "wb") as file:
            file.setparams((1, 2, self.voice.config.sample_rate, 0, "NONE", ""))
            for sentence in self.voice.synthesize(request["input"], plain):
                file.writeframes(sentence.audio_int16_bytes)
        return "audio/wav", out.getvalue()


class Handler(BaseHTTPRequestHandler):
    models: Models

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal():
            return self.refuse(411, "Content-Length is required")
        if int(length) > MAX_BODY:
            return self.refuse(413, f"the body is over {MAX_BODY} bytes")
        body = self.rfile.read(int(length))
        try:
            if self.path == "/v1/audio/transcriptions":
                self.answer(200, *self.models.transcribe(self.headers.get("Content-Type", ""), body))
            elif self.path == "/v1/audio/speech":
                self.answer(200, *self.models.speak(body))
            else:
                self.refuse(404, f"no endpoint {self.path}")
        except ValueError as error:
            self.refuse(400, str(error))

    def refuse(self, status: int, message: str) -> None:
        self.answer(status, JSON, json.dumps({"error": {"message": message, "type": "invalid_request_error"}}).encode())

    def answer(self, status: int, content_type: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """A parent that never reads standard error must not block the server."""


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    Handler.models = Models(Path(sys.argv[1]))
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        print(f"http://127.0.0.1:{server.server_port}/v1", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main()
