import { expect, test } from "vitest";
import type { Policy } from "../../routing/policy";
import { endInterruptions, queueChanges } from "../../routing/queue-draft";
import { addAiQueue, aiQueuesOf } from "./ai-queue";
import { addCallQueue, callQueueOf } from "./call-queue";
import { presetOf, PRESETS, serverOf } from "./mail-presets";
import { inkOn, originOf, snippetOf } from "./snippet";

test("the snippet has only what was chosen, and no value can leave its attribute", () => {
  expect(snippetOf("https://a.example/", 'x"><b', { name: true, email: true, silent: false, discreet: true }))
    .toBe('<script src="https://a.example/widget.js" data-inbox="x&#34;&#62;&#60;b" data-pre-chat="name,email" data-preview="off" async></script>');
});

test.each([["Shop.example/cart?x", "https://shop.example"], ["localhost:3000", "http://localhost:3000"], ["http://a.example/", "http://a.example"], ["*", "*"]])(
  "the site %s has the origin %s", (typed, origin) => expect(originOf(typed)).toBe(origin),
);

test("text on the brand's colour is readable", () => expect([inkOn("#00677f"), inkOn("#ffd400")]).toEqual(["white", "black"]));

test("a mail server is never reached without encryption unless that is spelled out", () => {
  expect(["m.example", "m.example:587", "smtp+plain://m.example"].map(serverOf("smtp"))).toEqual(["smtps://m.example", "smtp://m.example:587", "smtp+plain://m.example"]);
});

test("a saved mailbox is recognised by its preset", () => expect(Object.values(PRESETS).map(presetOf)).toEqual(Object.keys(PRESETS)));

test("the AI agent's queue is added once, and falls back on the people's steps", () => {
  const support = { name: "support", async: true, step: [{ name: "people", who: "thai and not ai" }] };
  const policy = { skills: ["ai"], queue: [support] };
  expect(aiQueuesOf(policy)).toEqual([]);
  const [added] = addAiQueue(policy, "support", { en: "AI", zh: "AI" });
  expect(added.value).toMatchObject({ name: "assistant", async: true, step: [{ who: "ai", skip_if: "no-seat" }, { name: "people", who: "(thai and not ai) or ai" }] });
  expect(addAiQueue({ ...policy, queue: [support, added.value] }, "support", { en: "AI", zh: "AI" })).toEqual([]);
});

test("calls get a queue of their own once, which is never the AI agent's", () => {
  const policy = { skills: ["ai"], queue: [{ name: "calls", exclusive: true, step: [{ who: "ai" }] }] };
  const [added] = addCallQueue(policy, { en: "Calls", zh: "电话" });
  const next = { ...policy, queue: [...policy.queue, added.value] };
  expect([callQueueOf(policy), callQueueOf(next)]).toEqual([undefined, "calls-2"]);
  expect(addCallQueue(next, { en: "Calls", zh: "电话" })).toEqual([]);
});

test("calls interrupt asynchronous queues, also later ones, until their own queue is removed", () => {
  const changes = addCallQueue({ queue: [{ name: "chat" }, { name: "mail", async: true, interrupted_by: ["chat"] }] }, { en: "Calls", zh: "电话" });
  expect(changes.slice(2)).toEqual([{ path: "/queue/1/interrupted_by", value: ["chat", "calls"] }]);
  const policy = { queue: [{ name: "mail", async: true, interrupted_by: ["calls"] }, changes[0].value] } as Policy;
  const added = (async: boolean): unknown => queueChanges(policy, undefined, { queue: { name: "new", async }, desk: {}, isDefault: false }, new Set())[0].value;
  for (const queue of [added(true), addAiQueue({ ...policy }, "mail", { en: "AI", zh: "AI" })[1].value]) expect(queue).toMatchObject({ interrupted_by: ["calls"] });
  expect(added(false)).not.toHaveProperty("interrupted_by");
  expect(endInterruptions(policy, "calls")).toEqual([{ path: "/queue/0/interrupted_by", value: null }]);
});
