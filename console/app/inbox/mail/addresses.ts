// Reads the addresses in a To, Cc or Bcc field.

/** Names are left out, also quoted ones with a comma. What is no address is kept, so that the node refuses it. */
export function addresses(text = ""): string[] {
  const parts = text.replace(/"[^"]*"(?=\s*<)/g, "").split(/[,;\n\uFF0C\uFF1B\u3001]/);
  return parts.flatMap((part) => {
    const bracketed = [...part.matchAll(/<([^<>]*)>/g)].map((found) => found[1].trim());
    const words = part.trim().split(/\s+/);
    return bracketed.length ? bracketed : words.every((word) => word.includes("@")) ? words : [part.trim()];
  }).filter(Boolean);
}
