import { expect, test } from "vitest";
import { pageIn, regionOf } from "./region";

const OWN = "https://cn.example.com/help/";
const refusal = (location: unknown): Record<string, unknown> => ({ type: "/problems/wrong-region", location });

test("a page follows only a refusal that names another web address", () => {
  expect(regionOf(refusal("https://eu.example.com"), OWN)).toBe("https://eu.example.com/");
  for (const location of ["https://CN.example.com:443/help", "ftp://eu.example.com", undefined]) expect(regionOf(refusal(location), OWN)).toBeUndefined();
  expect(regionOf({ type: "/problems/busy", location: "https://eu.example.com" }, OWN)).toBeUndefined();
});

test("the page keeps its place, and takes the tenant on screen along", () => {
  const region = "https://eu.example.com/support/";
  expect(pageIn(region, OWN, `${OWN}chat/?inbox=shop#identity=a.b.c`)).toBe(`${region}chat/?inbox=shop#identity=a.b.c`);
  expect(pageIn(region, OWN, `${OWN}console/?tenant=1&lang=zh#/reports`, 7)).toBe(`${region}console/?tenant=7&lang=zh#/reports`);
  expect(pageIn(region, OWN, `${OWN}desk/`, 7, "a.b.c")).toBe(`${region}desk/?tenant=7#token=a.b.c`);
});
