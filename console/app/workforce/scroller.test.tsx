import { fireEvent, render } from "@testing-library/preact";
import { expect, test, vi } from "vitest";
import { Scroller } from "./scroller";

test("rows below the edge are counted until they are scrolled to", () => {
  let scrolled = 0;
  vi.spyOn(Element.prototype, "getBoundingClientRect").mockImplementation(function (this: Element) {
    return { bottom: this.localName === "li" ? Number(this.textContent) - scrolled : 100 } as DOMRect;
  });
  const { container, getByRole } = render(<Scroller rows="li"><ul>{[50, 100, 150, 200].map((bottom) => <li>{bottom}</li>)}</ul></Scroller>);
  expect(container.querySelector("button")?.dataset.below).toBe("2");
  scrolled = 100;
  fireEvent.scroll(getByRole("list"));
  expect(container.querySelector("button")).toBeNull();
  vi.restoreAllMocks();
});
