import type { Item } from "./item";
import { asWritten } from "./order";

test("messages that overtook each other within two seconds stand as they were written; a later one stays", () => {
  const items: Item[] = [
    { n: 1, kind: "customer", at: 1_000, text: "a" }, { n: 2, kind: "agent", at: 2_000, text: "b" },
    { n: 3, kind: "customer", at: 9_000, text: "c" }, { n: 4, kind: "customer", at: 10_500, text: "e" },
    { n: 5, kind: "late", late_ms: 1_000, at: 10_900 }, { n: 6, kind: "customer", at: 10_900, text: "d" },
    { n: 7, kind: "customer", at: 11_000, text: "f" },
    { n: 8, kind: "late", late_ms: 3_000, at: 11_100 }, { n: 9, kind: "customer", at: 11_100, text: "g" },
    { n: 10, kind: "late", late_ms: 2_000, at: 11_200 }, { n: 11, kind: "customer", at: 11_200, text: "h" },
  ];
  // c was written two seconds before f, and so was h.
  expect(asWritten(items).map(({ n }) => n)).toEqual([1, 2, 3, 11, 6, 4, 7, 8, 9]);
});
