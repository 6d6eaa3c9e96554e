import { beforeEach, expect, test, vi } from "vitest";
import { browserStore, tabStore } from "../lib/storage";
import { announceSignOut, claimDeskData, claimTab, installationKey, forgetSignIn, savedSignIn, saveSignIn, updateSignIn, watchOtherTabs } from "./saved";

const newTab = (): void => sessionStorage.clear();
const otherTabSaves = (saved: object): void => browserStore.set("sign-in", JSON.stringify(saved));

beforeEach(() => (localStorage.clear(), sessionStorage.clear()));

test("a new tab takes the browser's sign-in, but never a link", () => {
  saveSignIn({ id: "a", staff: "session" });
  saveSignIn({ id: "b", staff: "link", isLink: true });
  expect(savedSignIn()?.staff).toBe("link");
  newTab();
  expect(savedSignIn()?.staff).toBe("session");
  expect(JSON.stringify({ ...localStorage })).not.toContain("link");
});

test("a tab stays with its person when somebody else signs in, and leaves their sign-in alone", () => {
  saveSignIn({ id: "a", desk: "lin" });
  otherTabSaves({ id: "b", desk: "chen" });
  updateSignIn({ id: "a" }, { desk: "lin again" });
  expect(savedSignIn()?.desk).toBe("lin again");
  forgetSignIn("a");
  expect(savedSignIn()?.desk).toBe("chen");
});

test("a tab takes the token that another tab has renewed", () => {
  saveSignIn({ id: "a", desk: "old" });
  otherTabSaves({ id: "a", desk: "new" });
  expect(savedSignIn()?.desk).toBe("new");
});

test("a late renewal undoes neither a sign-out nor a switch", () => {
  saveSignIn({ id: "a", choice: "2 agent", desk: "second team" });
  updateSignIn({ id: "a", choice: "1 agent" }, { desk: "first team" });
  expect(savedSignIn()?.desk).toBe("second team");
  forgetSignIn("a");
  updateSignIn({ id: "a", choice: "2 agent" }, { desk: "renewed" });
  expect(savedSignIn()).toBeNull();
});

test("only the tabs of a sign-in hear of its switch and its end", () => {
  const [mine, other] = [0, 1].map(() => ({ signedOut: vi.fn(), switched: vi.fn() }));
  watchOtherTabs({ id: "a" }, mine);
  watchOtherTabs({ id: "b" }, other);
  otherTabSaves({ id: "a", choice: "2 admin" });
  dispatchEvent(new Event("storage"));
  announceSignOut("a");
  dispatchEvent(new Event("storage"));
  expect([mine.switched, mine.signedOut, other.switched, other.signedOut].map((one) => one.mock.calls.length)).toEqual([1, 1, 0, 0]);
});

test("drafts wait for their author and for nobody else", () => {
  claimDeskData("lin");
  tabStore.set("desk.drafts", "private");
  saveSignIn({ id: "a", desk: "token" });
  claimDeskData("lin");
  expect(tabStore.get("desk.drafts")).toBe("private");
  claimDeskData("ned");
  expect([tabStore.get("desk.drafts"), savedSignIn()?.desk]).toEqual([null, "token"]);
});

test("a tab of the previous release stays signed in, and damaged storage counts as none", () => {
  browserStore.set("sign-in", "{");
  expect(savedSignIn()).toBeNull();
  tabStore.set("desk.token", "link");
  expect(savedSignIn()).toMatchObject({ desk: "link", isLink: true });
});

test("an upgrade keeps what is stored, and another installation sees none of it", () => {
  saveSignIn({ id: "a", desk: "token", isLink: true });
  for (const key of ["desk.context", "workforce.1.ended.plan"]) tabStore.set(key, "kept");
  browserStore.set("replies", "kept");
  function seenBy(installation?: string): unknown[] {
    claimTab(installation);
    return [tabStore.get("desk.context"), tabStore.get("workforce.1.ended.plan"), browserStore.get(installationKey("replies")), savedSignIn()?.desk];
  }
  for (const same of [undefined, "a", undefined, "a"]) expect(seenBy(same)).toEqual(["kept", "kept", "kept", "token"]);
  expect(seenBy("b")).toEqual([null, null, null, "token"]);
  expect(seenBy("a")).toEqual([null, null, "kept", "token"]);
});
