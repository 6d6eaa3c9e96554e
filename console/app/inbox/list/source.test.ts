import type { Entry } from "./model";
import { forgetSummaries, readPages } from "./source";

test("summaries are asked for once, and then only from the oldest row that has changed", async () => {
  const rows: Entry[] = [1, 2, 3].map((id) => ({ conversation: `c${id}`, contact: `${id}`, account: "1", status: "waiting", n: 1, at: id * 100 }));
  const asked: (number | undefined)[] = [];
  const names = async (): Promise<(string | undefined)[]> => {
    const { entries } = await readPages(async (_, since) => {
      asked.push(since);
      return { entries: rows.map((row) => (row.at >= (since ?? Infinity) ? { ...row, summary: { n: row.n, name: `${row.n}`, unanswered: 0, tags: [] } } : row)) };
    });
    return entries.map(({ summary }) => summary?.name);
  };
  forgetSummaries();
  expect([await names(), await names()]).toEqual([["1", "1", "1"], ["1", "1", "1"]]);
  Object.assign(rows[1], { n: 2, at: 400 });
  expect(await names()).toEqual(["1", "2", "1"]);
  expect(asked).toEqual([0, undefined, undefined, 400]);
});
