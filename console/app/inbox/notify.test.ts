import { mentionEntries } from "./list/entries";
import { mentionSource } from "./list/mentions";
import { startNotifications, permission } from "./notify";
import { Chat } from "./state/chat";
import { alerts, chats } from "./state/store";

vi.mock("./list/sources", () => ({ startLists: () => () => {} }));

let notices: string[];
let chat: Chat;
let stop: () => void;

function mention(read: boolean, ...numbers: number[]): void {
  const entries = mentionEntries(numbers.map((n) => ({ conversation: "b", n, at_ms: n, seat: "2", text: "@Lin the card number is 4711", read })));
  mentionSource.loaded.value = { entries, total: entries.length, isCut: false };
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(document, "hasFocus").mockReturnValue(false);
  notices = [];
  vi.stubGlobal("Notification", class {
    static permission = "granted";
    constructor(title: string) {
      notices.push(title);
    }
    close(): void {}
  });
  permission.value = "granted";
  mentionSource.reset();
  chat = new Chat("a", "1");
  chat.phase.value = "active";
  chats.value = [chat];
  stop = startNotifications();
});

afterEach(() => stop());

test("each mention is announced once, and the notification does not quote it", () => {
  mention(false, 1);
  mention(false, 1);
  expect(notices).toEqual(["A colleague mentioned you"]);
  mention(false, 2, 1);
  expect(notices).toHaveLength(2);
});

test("a mention that was read is no news", () => {
  mention(true, 1);
  expect(notices).toEqual([]);
});

test("only a message that stays unread is announced", () => {
  alerts.emit("message", chat);
  vi.runAllTimers();
  expect(notices).toEqual([]);
  chat.unread.value = 1;
  alerts.emit("message", chat);
  vi.runAllTimers();
  expect(notices).toEqual(["New customer message"]);
});
