// WAV files, which every browser plays.

/** 16-bit mono. */
export function wav(samples: Int16Array<ArrayBuffer>, rate: number): Blob {
  const format = [Uint32Array.of(16), Uint16Array.of(1, 1), Uint32Array.of(rate, 2 * rate), Uint16Array.of(2, 16)];
  return new Blob(["RIFF", Uint32Array.of(36 + samples.byteLength), "WAVEfmt ", ...format, "data", Uint32Array.of(samples.byteLength), samples], { type: "audio/wav" });
}
