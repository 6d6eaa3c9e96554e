// Keeps a list at its end while the reader is there, and otherwise keeps the row that they are reading in its place.

/** This near the end counts as being there. */
const NEAR_PX = 48;
/** What is left above a row that is scrolled to. */
const MARGIN_PX = 64;

export class ScrollKeeper {
  private anchor?: HTMLElement;
  private anchorTop = 0;
  private lastTop = 0;
  private size = "";
  private readonly resizes = new ResizeObserver(() => this.settle());
  private readonly changes = new MutationObserver((records) => {
    for (const { addedNodes, removedNodes } of records) {
      for (const node of removedNodes) if (node instanceof Element && !node.isConnected) this.resizes.unobserve(node);
      for (const node of addedNodes) if (node instanceof Element && node.isConnected) this.resizes.observe(node);
    }
    this.settle();
  });

  constructor(private readonly list: HTMLElement, public isFollowing: boolean, private readonly onChange: (isAtEnd: boolean) => void) {
    for (const element of [list, ...list.children]) this.resizes.observe(element);
    this.changes.observe(list, { childList: true });
    list.addEventListener("scroll", this.scrolled, { passive: true });
    this.settle();
  }

  stop(): void {
    this.resizes.disconnect();
    this.changes.disconnect();
    this.list.removeEventListener("scroll", this.scrolled);
  }

  toEnd(): void {
    this.isFollowing = true;
    this.list.scrollTop = this.list.scrollHeight;
    this.remember();
  }

  /** False while the list is hidden. */
  reveal(row: HTMLElement): boolean {
    if (!this.list.clientHeight) return false;
    this.list.scrollTop = row.offsetTop - MARGIN_PX;
    this.isFollowing = this.isAtEnd();
    this.remember();
    return true;
  }

  private isAtEnd(): boolean {
    return this.list.scrollHeight - this.list.scrollTop - this.list.clientHeight < NEAR_PX;
  }

  private readonly scrolled = (): void => {
    if (!this.list.clientHeight) return;
    // Growing content also leaves a gap below. Only moving up means that the reader has left the end.
    const hasMovedUp = this.list.scrollTop < this.lastTop;
    if (this.isAtEnd()) this.isFollowing = true;
    else if (hasMovedUp) this.isFollowing = false;
    this.keepAnchor();
    this.remember();
  };

  private keepAnchor(): void {
    const moved = !this.isFollowing && this.anchor?.isConnected ? this.anchor.offsetTop - this.anchorTop : 0;
    if (moved) this.list.scrollTop += moved;
  }

  private settle(): void {
    const size = `${this.list.scrollHeight} ${this.list.clientHeight}`;
    const hasResized = size !== this.size;
    this.size = size;
    if (!this.list.clientHeight) return;
    if (this.isFollowing && hasResized) return this.toEnd();
    // A scroll whose event is still to come must not be forgotten.
    if (this.isFollowing) return;
    this.keepAnchor();
    this.remember();
  }

  private remember(): void {
    const top = (this.lastTop = this.list.scrollTop);
    const rows = this.isFollowing ? [] : [...this.list.querySelectorAll<HTMLElement>(":scope > [data-n]")];
    this.anchor = rows.find((row) => row.offsetTop + row.offsetHeight > top);
    this.anchorTop = this.anchor?.offsetTop ?? 0;
    this.onChange(this.isFollowing || this.isAtEnd());
  }
}
