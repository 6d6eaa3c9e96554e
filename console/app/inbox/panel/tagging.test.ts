import { expect, test } from "vitest";
import { rememberTags, splitTags, withTags } from "./tagging";

test("a tag keeps the spelling that is in use", () => {
  expect(splitTags("VIP, vip, 发票")).toEqual(["VIP", "发票"]);
  rememberTags(["Refund"]);
  expect(splitTags("refund")).toEqual(["Refund"]);
  expect(withTags(["VIP"], ["vip", "late"])).toEqual(["VIP", "late"]);
});
