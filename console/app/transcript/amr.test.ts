// @vitest-environment node

import { expect, test } from "vitest";
import { amrAsWav } from "./amr";

const HEADER = [...new TextEncoder().encode("#!AMR\n")];
/** 20 ms at 12.2 kbit/s. */
const FRAME = [0x3c, ...Array.from({ length: 31 }, (_, at) => at * 37)];
const NO_DATA = 0x7c;
const frames = (count: number): number[] => Array.from({ length: count }, () => FRAME).flat();

test("every whole frame becomes 20 ms of sound, also in a file that is cut short", async () => {
  const file = await amrAsWav(Uint8Array.from([...HEADER, ...frames(500), NO_DATA, ...FRAME.slice(0, 9)]));
  const bytes = await file!.arrayBuffer();
  const samples = new Int16Array(bytes, 44);
  expect([file?.type, new DataView(bytes).getUint32(24, true), samples.length]).toEqual(["audio/wav", 8000, 501 * 160]);
  expect(samples.some((sample) => Math.abs(sample) > 100)).toBe(true);
});

test.each([
  ["an empty file", []],
  ["a header alone", HEADER],
  ["another format", [...new TextEncoder().encode("#!SILK_V3"), ...frames(200)]],
  ["more than ten minutes", [...HEADER, ...Array.from({ length: 30_001 }, () => NO_DATA)]],
])("%s gives nothing", async (_, bytes) => {
  expect(await amrAsWav(Uint8Array.from(bytes))).toBeUndefined();
});
