import { startNotifications, permission } from "./notify";
import { Chat } from "./state/chat";
import { alerts, catalogue, chats, frames, seat } from "./state/store";

vi.mock("./list/sources", () => ({ startLists: () => () => {} }));

let notices: string[];
let chat: Chat;
let stop: () => void;

const note = (n: number, text: string, by = "2"): void => frames.emit({ type: "item", conversation: "a", kind: "whisper", n, at: 0, seat: by, text });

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
  seat.value = "1";
  catalogue.value = { ...catalogue.value, agent: "Lin" };
  chat = new Chat("a", "1");
  chat.phase.value = "active";
  chats.value = [chat];
  stop = startNotifications();
});

afterEach(() => stop());

test("a mention counts as unread once, and the notification does not quote it", () => {
  note(1, "@Lin the card number is 4711");
  note(1, "@Lin the card number is 4711");
  vi.runAllTimers();
  expect([chat.unread.value, notices]).toEqual([1, ["A colleague mentioned you"]]);
});

test("the agent's own notes, and notes that were seen, are no news", () => {
  chat.seen = 1;
  note(1, "@Lin look");
  note(2, "@Lin remember", "1");
  vi.runAllTimers();
  expect([chat.unread.value, notices]).toEqual([0, []]);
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
