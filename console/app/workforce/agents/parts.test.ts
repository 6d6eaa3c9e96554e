import { expect, test } from "vitest";
import { setClock } from "../../api/session";
import { dateText } from "./parts";

test("a date in another year names its year", () => {
  setClock(Date.parse("2027-06-01T12:00Z"));
  expect(["2027-06-10", "2028-07-03"].map(dateText)).toEqual(["Thu, Jun 10", "Mon, Jul 3, 2028"]);
});
