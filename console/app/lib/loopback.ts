// Addresses that lead each reader to their own computer.

/** For a link or a script tag, with the host as a browser writes it. Any other text, such as a key or a command, is not one. */
export const isLoopback = (text: string): boolean =>
  /^(<script src=")?https?:\/\/(([\w-]+\.)*localhost\.?|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])(:\d+)?\//.test(text);
