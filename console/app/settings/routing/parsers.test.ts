import { describe, expect, it } from "vitest";
import { conditionsOf, parseValues, whenOf } from "./conditions";
import { eligible, parseWho } from "./eligible";
import { datesOf, exceptionsOf, rangesOf, weekOf } from "./week";

describe("conditions", () => {
  it("survive a form unchanged, with their types", () => {
    const when = {
      type: ["refund", "a, b", "5", 5, true, "true", 'say "hi"', " padded", "", "back\\slash"],
      amount: { at_least: 10.5, under: 100 }, "customer.tier": { not: "trial" }, note: { contains: "a, b" }, coupon: { exists: false },
    };
    expect(whenOf(conditionsOf(when))).toEqual(when);
  });

  it("keep identifiers as text", () => {
    expect(parseValues("007，12, 12345678901234567890, Infinity")).toEqual(["007", 12, "12345678901234567890", "Infinity"]);
  });

  it("do not silently replace each other", () => {
    expect(() => whenOf([{ attribute: "a", operator: "is", text: "1" }, { attribute: "a", operator: "is", text: "2" }])).toThrow(/cannot be combined/);
  });
});

describe("who fits a step", () => {
  it("follows the precedence of the policy's expressions", () => {
    const test = parseWho("claims >= 5 and (german or 'plain english'>=7) and not trainee or claims < 1");
    const agents: Record<string, number>[] = [{ claims: 9, "plain english": 4 }, { claims: 9, german: 2, trainee: 1 }, { claims: 5, "plain english": 7 }, {}];
    expect(agents.map((skills) => test?.(skills))).toEqual([false, false, true, true]);
  });

  it.each(["a and", "(a", "a b", "a >= x", "a > 3", "'a"])("cannot tell for %s", (who) => expect(parseWho(who)).toBeNull());

  it("applies levels and the expression together, and leaves disabled agents out", () => {
    const agent = (skills: Record<string, number>, disabled = false) => ({ skills, disabled });
    const agents = [agent({ sales: 5 }), agent({ sales: 4 }), agent({ sales: 9, ai: 1 }), agent({ sales: 9 }, true)];
    expect(eligible(agents, [{ name: "a", requires: { sales: 5 }, who: "not ai" }])).toEqual([agents[0]]);
    expect(eligible(agents)).toHaveLength(3);
  });
});

describe("opening hours", () => {
  it("join equal neighbours and leave closed days out", () => {
    const week = weekOf({ "mon-tue": "09:00-18:00", wed: "09:00-18:00", thu: "closed", fri: "09:00-18:00" });
    expect(rangesOf(week)).toEqual({ "mon-wed": "09:00-18:00", fri: "09:00-18:00" });
  });

  it("keep exceptions, and notice the same dates twice", () => {
    const except = { "2031-10-01..2031-10-07": "closed", "2031-12-24": "09:00-12:00" };
    expect(datesOf(exceptionsOf(except))).toEqual(except);
    expect(datesOf([{ from: "2031-01-01" }, { from: "2031-01-01", to: "2031-01-01" }])).toBeNull();
  });
});
