import { cleanup, render } from "@testing-library/preact";
import { afterEach, expect, test } from "vitest";
import { MailLanguage } from "../team/invitation";
import { Copy } from "./copy";

afterEach(cleanup);

test.each([
  ["http://127.0.0.1:8080/sign-in/#invitation=x", true],
  ['<script src="http://localhost:8080/widget.js" async></script>', true],
  ["https://[::1]/v1/callbacks/shop", true],
  ["https://localhost.shop.example/", false],
  ["https://127.0.0.1.shop.example/?from=http://localhost/", false],
  ["tidegate forecast --at http://127.0.0.1:8080/", false],
])("%s comes with a warning: %s", (text, warns) => {
  expect(render(<Copy id="link" label="Link" text={text} />).container.textContent?.includes("only on this computer")).toBe(warns);
});

test("a page on localhost warns before an invitation is sent", () => {
  expect(render(<MailLanguage />).container.textContent).toContain("http.public_url");
});
