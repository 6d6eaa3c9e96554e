// Which sections have a place in the navigation, and which go under More.

export interface Candidate {
  /** Whether the person works with it. */
  isUsed: boolean;
  /** It is on screen, or shows a count. */
  mustShow: boolean;
}

const PHONE_WIDTH_MAX = 700;
const PHONE_PLACES = 5;
/** The height of an entry of the rail, and of all else in it. */
const ENTRY_PX = 56;
const REST_PX = 250;

/** How many entries fit, with More. */
export const placesIn = (width: number, height: number): number =>
  width <= PHONE_WIDTH_MAX ? PHONE_PLACES : Math.max(3, Math.floor((height - REST_PX) / ENTRY_PX));

/** Both lists keep the order of `all`. */
export function place<T extends Candidate>(all: T[], places: number): { shown: T[]; more: T[] } {
  const wanted = [...all.filter((one) => one.mustShow), ...all.filter((one) => one.isUsed && !one.mustShow)];
  const chosen = wanted.length === all.length && all.length <= places ? wanted : wanted.slice(0, places - 1);
  return { shown: all.filter((one) => chosen.includes(one)), more: all.filter((one) => !chosen.includes(one)) };
}
