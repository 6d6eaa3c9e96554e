import { expect, test, vi } from "vitest";
import { citationsOf, citesPublicOnly, isStillPublic } from "./sources";
import { spaced } from "./text";

const found = vi.hoisted(() => new Map<string, object[]>());
vi.mock("../../api/client", () => ({ ok: (response: unknown) => response }));
vi.mock("../../api/session", () => ({
  desk: { POST: async (_: string, { body }: { body: { question: string } }) => ({ passages: found.get(body.question) ?? [] }) },
}));

test("a draft or a passage is refused once a document of it is internal or deleted", async () => {
  const passage = { document: "care", text: "Use vinegar.", internal: false };
  const citations = citationsOf("Use vinegar.\n\nSource: Care\n\n来源：手册");
  found.set("Source: Care", [passage]);
  for (const [now, isAllowed] of [[[passage], true], [[{ ...passage, internal: true }], false], [[], false]] as const) {
    found.set("来源：手册", [...now]).set("descale", [...now]);
    expect([await citesPublicOnly(citations), await isStillPublic(passage, "descale")]).toEqual([isAllowed, isAllowed]);
  }
  expect(citationsOf("Rest.\nSource: our nurses")).toEqual([]);
});

test("an inserted text keeps apart from the draft around it", () => {
  expect([spaced("Hi.", "More?", "Bye"), spaced("", "More?", ""), spaced("Hi\n", "More?", " ")]).toEqual([" More? ", "More?", "More?"]);
});
