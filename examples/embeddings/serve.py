# /// script
# requires-python = ">=3.11"
# dependencies = ["huggingface_hub", "numpy", "safetensors", "tokenizers>=1,<2"]
# ///
# mypy: disable-error-code="import-not-found"
"""Serves a sentence-transformers model of the BERT family at POST /v1/embeddings, on the CPU and without PyTorch."""

import argparse
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TypeAlias

import numpy as np
from huggingface_hub import hf_hub_download
from numpy.typing import NDArray
from safetensors.numpy import load_file
from tokenizers import Tokenizer, Truncation

Floats: TypeAlias = NDArray[np.float32]
TOKENS_MAX = 256
TEXTS_MAX = 256
BODY_BYTES_MAX = 4 << 20


class Encoder:
    """A BERT encoder with the pooling that its model asks for."""

    def __init__(self, model: str) -> None:
        def file(name: str) -> Path:
            return Path(model, name) if Path(model).is_dir() else Path(hf_hub_download(model, name))

        self.config = json.loads(file("config.json").read_bytes())
        if self.config["model_type"] != "bert":
            raise ValueError("only BERT models are supported; serve others with llama.cpp, Ollama or vLLM")
        self.uses_first_token = json.loads(file("1_Pooling/config.json").read_bytes()).get("pooling_mode_cls_token")
        tokenizer = Tokenizer.from_file(file("tokenizer.json"))
        tokenizer.padding, tokenizer.truncation = None, Truncation(max_length=TOKENS_MAX)
        self.tokenizer = tokenizer.compile()
        weights = load_file(file("model.safetensors"))
        self.weights: dict[str, Floats] = {name: one.astype(np.float32, copy=False) for name, one in weights.items()}

    def dense(self, name: str, x: Floats) -> Floats:
        return np.asarray(x @ self.weights[f"{name}.weight"].T + self.weights[f"{name}.bias"])

    def norm(self, name: str, x: Floats) -> Floats:
        x = (x - x.mean(-1, keepdims=True)) / np.sqrt(x.var(-1, keepdims=True) + self.config["layer_norm_eps"])
        return np.asarray(x * self.weights[f"{name}.LayerNorm.weight"] + self.weights[f"{name}.LayerNorm.bias"])

    def attend(self, parts: list[Floats]) -> Floats:
        query, key, value = (x.reshape(len(x), self.config["num_attention_heads"], -1).swapaxes(0, 1) for x in parts)
        scores = query @ key.swapaxes(1, 2) / query.shape[-1] ** 0.5
        scores = np.exp(scores - scores.max(-1, keepdims=True))
        return np.asarray((scores / scores.sum(-1, keepdims=True) @ value).swapaxes(0, 1).reshape(parts[0].shape))

    def embed(self, texts: list[str]) -> tuple[list[list[float]], int]:
        """One unit vector for each text, and the number of tokens. All tokens are rows of one matrix."""
        ids = [list(self.tokenizer.encode(text).ids) for text in texts]
        ends = np.cumsum([len(one) for one in ids])
        rows = [slice(end - len(one), end) for one, end in zip(ids, ends, strict=True)]
        words, places, kinds = (self.weights[f"embeddings.{x}_embeddings.weight"] for x in ("word", "position", "token_type"))
        x = self.norm("embeddings", np.concatenate([words[one] + places[: len(one)] + kinds[0] for one in ids]))
        for number in range(self.config["num_hidden_layers"]):
            layer = f"encoder.layer.{number}"
            parts = [self.dense(f"{layer}.attention.self.{part}", x) for part in ("query", "key", "value")]
            mixed = np.concatenate([self.attend([part[own] for part in parts]) for own in rows])
            x = self.norm(f"{layer}.attention.output", x + self.dense(f"{layer}.attention.output.dense", mixed))
            wide = self.dense(f"{layer}.intermediate.dense", x)
            # GELU, in its usual approximation.
            wide *= 0.5 + 0.5 * np.tanh(wide * (0.7978846 + 0.0356774 * wide * wide))
            x = self.norm(f"{layer}.output", x + self.dense(f"{layer}.output.dense", wide))
        pooled = [x[own][0] if self.uses_first_token else x[own].mean(0) for own in rows]
        return [(vector / np.linalg.norm(vector)).tolist() for vector in pooled], len(x)


class Handler(BaseHTTPRequestHandler):
    """The one route."""

    encoder: Encoder
    timeout = 30

    def do_POST(self) -> None:
        try:
            length = int(self.headers.get("Content-Length", "0"))
            given = json.loads(self.rfile.read(max(0, min(length, BODY_BYTES_MAX))))["input"]
        except (ValueError, KeyError, TypeError):
            given = None
        texts = given if isinstance(given, list) else [given]
        if self.path != "/v1/embeddings":
            self.reply(404, {"error": {"message": "the only route is POST /v1/embeddings"}})
        elif not 0 < len(texts) <= TEXTS_MAX or not all(isinstance(text, str) for text in texts):
            self.reply(400, {"error": {"message": f"input must be a string, or 1 to {TEXTS_MAX} strings"}})
        else:
            vectors, tokens = self.encoder.embed([str(text) for text in texts])
            data = [{"object": "embedding", "index": at, "embedding": vector} for at, vector in enumerate(vectors)]
            self.reply(200, {"object": "list", "data": data, "usage": {"prompt_tokens": tokens, "total_tokens": tokens}})

    def reply(self, status: int, body: object) -> None:
        text = json.dumps(body).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", help="a model's name on Hugging Face, or a folder with its files")
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=8090, help="0 picks a free port")
    options = parser.parse_args()
    ThreadingHTTPServer.request_queue_size = 128
    try:
        server = ThreadingHTTPServer((options.host, options.port), Handler)
        Handler.encoder = Encoder(options.model)
    except (OSError, ValueError) as error:
        parser.exit(1, f"cannot serve {options.model}: {error}\n")
    print(f"http://{options.host}:{server.server_port}/v1", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
