// Decodes AMR, which no browser plays. It is a bundle of its own, `amr.js`, loaded at the first click on Play.

import { decoder } from "@audio/decode-amr";
import { wav } from "../lib/wav";

const SECONDS_MAX = 600;
/** One byte can stand for a whole frame, so the length is checked after each part. */
const PART_BYTES = 4096;

/** Nothing if the file holds no AMR audio, or too much. A file that is cut short gives its beginning. */
export async function amrAsWav(file: Uint8Array): Promise<Blob | undefined> {
  const amr = await decoder();
  const parts: Float32Array[] = [];
  let length = 0;
  let rate = 0;
  try {
    for (let at = 0; at < file.length; at += PART_BYTES) {
      const { channelData: [part], sampleRate } = amr.decode(file.subarray(at, at + PART_BYTES));
      if (!part) break;
      parts.push(part);
      length += part.length;
      rate = sampleRate;
      if (length > SECONDS_MAX * rate) return undefined;
    }
  } finally {
    amr.free();
  }
  const samples = new Int16Array(length);
  let at = 0;
  for (const part of parts) for (const sample of part) samples[at++] = sample * 32_768;
  return length ? wav(samples, rate) : undefined;
}
