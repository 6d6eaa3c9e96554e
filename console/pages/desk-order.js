// The order in which a customer's words were written, where it is not the one in which they came.
//
// Providers send words apart, and one may overtake another. The log keeps them as they came and says by how much a word was behind; up to
// two seconds it is shown where it was written, and nothing is said of it. What came later than that stays where it came.

/** Words that were overtaken by no more than this go to their place. */
const WINDOW_MS = 2000;

/** Waking has an item of its own, so the queueing that follows it is left out. */
function withoutRequeueing(items) {
  let isWoken = false;
  return items.filter(({ kind }) => {
    if (["woken", "began", "assigned", "transferred"].includes(kind)) isWoken = kind === "woken";
    return !(isWoken && kind === "queued");
  });
}

/** The items to show, as they were written. */
export function written(all) {
  const items = withoutRequeueing(all);
  const isNear = (item) => item.kind === "late" && item.late_ms <= WINDOW_MS;
  if (!items.some(isNear)) return items;
  const shown = [];
  let behind = 0;
  let newest = 0;
  // By the provider's clock a word was written so long before the newest one: whatever came since then is younger.
  const isYounger = (item) => item?.kind === "late" || (item?.kind === "customer" && item.at > newest - behind);
  for (const item of items) {
    let at = shown.length;
    if (item.kind === "late") {
      behind = item.late_ms;
      if (isNear(item)) continue;
    } else if (item.kind === "customer") {
      if (behind === 0) newest = item.at;
      while (behind > 0 && behind <= WINDOW_MS && isYounger(shown[at - 1])) at -= 1;
      behind = 0;
    }
    shown.splice(at, 0, item);
  }
  return shown;
}
