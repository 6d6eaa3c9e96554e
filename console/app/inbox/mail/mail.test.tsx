import { render } from "@testing-library/preact";
import { beforeEach, expect, test, vi } from "vitest";
import { desk } from "../../api/session";
import { Chat } from "../state/chat";
import { addresses } from "./addresses";
import { change, draftOf, holdRecipients } from "./drafts";
import { formatted } from "./formatted";
import { requestOf, sendMailReply } from "./send";
import { mailOf } from "./thread";

const senders = new Map<string, string>();
const answer = (data: unknown, status = 200) => ({ data, response: new Response(null, { status }) });
let made = 0;

beforeEach(() => {
  vi.restoreAllMocks();
  vi.spyOn(desk, "GET").mockImplementation((async (_: string, { params: { path } }: { params: { path: { conversation: string; n: number } } }) => {
    const from = senders.get(`${path.conversation}/${path.n}`);
    return answer({ mailbox: "support", is_third_party: from?.includes("supplier"), reply: { to: [from], cc: [], subject: "Re: Order", quote: "" } });
  }) as never);
});

async function arrives(chat: Chat, from: string): Promise<void> {
  const [n, conversation] = [chat.n.value + 1, chat.conversation];
  senders.set(`${conversation}/${n}`, from);
  chat.items.value = [...chat.items.value, { n, at: n, kind: "mail", conversation }, { n: n + 1, at: n, kind: "customer", conversation }];
  mailOf(chat.items.value[n - 1]);
  await new Promise((done) => setTimeout(done));
}

async function thread(): Promise<Chat> {
  const chat = new Chat(`c${++made}`, "1");
  holdRecipients(chat);
  await arrives(chat, "wei@home.example");
  return chat;
}

test("from the first word on, no e-mail changes the recipient", async () => {
  const chat = await thread();
  chat.setDraft("It ships");
  await arrives(chat, "wei@work.example");
  expect(draftOf(chat)?.to).toBe("wei@home.example");
  chat.setDraft("");
  expect(draftOf(chat)?.to).toBe("wei@work.example");
  chat.setDraft("I");
  expect(draftOf(chat)?.to).toBe("wei@work.example");
});

test("the envelope stays while a new e-mail loads", async () => {
  const chat = await thread();
  expect(draftOf(chat)?.to).toBe("wei@home.example");
  const loading = arrives(chat, "wei@work.example");
  expect(draftOf(chat)?.to).toBe("wei@home.example");
  await loading;
  expect(draftOf(chat)?.to).toBe("wei@work.example");
});

test("a supplier is never answered by default", async () => {
  const chat = await thread();
  await arrives(chat, "sales@supplier.example");
  expect(draftOf(chat)?.to).toBe("wei@home.example");
});

test("a retry has the same id, and what is typed while sending keeps its recipient", async () => {
  const chat = await thread();
  const post = vi.spyOn(desk, "POST").mockResolvedValueOnce(answer(undefined, 503) as never).mockResolvedValue(answer({ conversation: "c", n: 9 }) as never);
  change(chat, { to: "sales@supplier.example" });
  chat.setDraft("Agreed.");
  await sendMailReply(chat);
  expect(chat.draft.value).toBe("Agreed.");
  const sending = sendMailReply(chat);
  chat.setDraft("Agreed.Our cost");
  await sending;
  const ids = (post.mock.calls as unknown as [string, { body: { id: string } }][]).map(([, { body }]) => body.id);
  expect(ids).toEqual([ids[0], ids[0]]);
  expect([chat.draft.value, draftOf(chat)?.to]).toEqual(["Our cost", "sales@supplier.example"]);
  expect(draftOf(chat)?.id).not.toBe(ids[0]);
});

test("a forward names its e-mail and only the chosen attachments", () => {
  const draft = { id: "a", mailbox: "support", to: "depot@example.com", cc: "", subject: "Fwd: Order", files: [], n: 3, forward: { conversation: "c", parts: [2] } };
  expect(requestOf(draft, "")).toMatchObject({ answers: { conversation: "c", n: 3 }, forward: true, forward_attachments: [2], to: ["depot@example.com"] });
});

test("addresses are read without names, and a typing error is not dropped", () => {
  expect(addresses('"Zhang, Wei" <wei@a.example>；b@a.example c@a.example, ')).toEqual(["wei@a.example", "b@a.example", "c@a.example"]);
  expect(addresses("li at a.example")).toEqual(["li at a.example"]);
});

test("formatted e-mail makes only harmless elements", () => {
  const html = '<p onclick="x()">a &lt;i&gt;<br><a href="javascript:x()">b</a><a href="https://a.example/?a&amp;b">c</a></p><script>d</script><img src="https://a.example/t" alt="e"><img data-part="2">';
  const { container } = render(<div>{formatted(html, (part) => `[${part}]`)}</div>);
  expect(container.textContent).toBe("a <i>bcde[2]");
  expect(container.querySelector("script, img, i, [onclick]")).toBeNull();
  expect([...container.querySelectorAll("a")].map((link) => link.href)).toEqual(["https://a.example/?a&b"]);
});

test("formatted e-mail keeps its colours and its list's letters", () => {
  const html = '<ol type="a" start="0"><li value="3"><font color="red">a</font><font color="url(x)">b</font><mark data-color="yellow">c</mark></li></ol>';
  const { container } = render(<div>{formatted(html, String)}</div>);
  expect([...container.querySelectorAll("[data-colour]")].map((one) => one.getAttribute("data-colour"))).toEqual(["red", "yellow"]);
  expect(container.querySelector('ol[type="a"][start="0"] > li[value="3"]')).not.toBeNull();
});
