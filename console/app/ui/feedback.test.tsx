import { render } from "@testing-library/preact";
import { expect, test } from "vitest";
import { ApiError } from "../api/client";
import { Problem, problemText } from "./feedback";

test("a problem is worded by its type, then by its status", () => {
  expect(problemText(new ApiError({ type: "/problems/not-signed-in", status: 409 }))).toBe("The agent is not signed in.");
  expect(problemText(new ApiError({ type: "/problems/new-kind", status: 403 }))).toBe("Your role may not do this.");
  expect(problemText(new TypeError())).toBe("The request failed.");
});

test("the server's detail stays text", () => {
  const { container } = render(<Problem error={new ApiError({ status: 400, detail: "<img src=x>" })} />);
  expect([container.querySelector("small")?.textContent, container.querySelector("img")]).toEqual(["<img src=x>", null]);
});

test("the server's English is folded away unless it says which value is wrong", () => {
  const isFolded = (status: number): boolean => !!render(<Problem error={new ApiError({ status, detail: "Why" })} />).container.querySelector("details small");
  expect([403, 503, 400, 422].map(isFolded)).toEqual([true, true, false, false]);
});

test("a refusal by region says so, and links to this page there", () => {
  const error = new ApiError({ type: "/problems/wrong-region", status: 421, location: "https://eu.example.com" });
  const { container } = render(<Problem error={error} />);
  expect(container.textContent).toContain("another region");
  expect(container.querySelector("a")?.href).toBe("https://eu.example.com/");
});
