/** The user and password in a server's address. */

/** Returns an address for messages: without a user, a password or a query, which may hold a token. */
export function withoutSecrets(address: string): string {
  if (address.startsWith("unix:")) return address;

  // An address may fail to parse just because its password has a `/`.
  const isUrl = address.includes("://") && URL.canParse(address);
  const user = isUrl ? /^([a-z]+:\/\/)[^/?#]*@/i : /^([a-z]+:\/\/)?.*@/is;
  return address.replace(user, "$1").replace(/[?#].*/s, "");
}

/**
 * Takes the user and password out of a URL, and returns them as the value of `authorization`. Deno's `fetch()` sends them that way,
 * while others refuse the URL and quote it.
 */
export function takeCredentials(url: URL): string | undefined {
  if (url.username === "" && url.password === "") return undefined;

  const bytes = `${url.username}:${url.password}`
    .replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  url.username = "";
  url.password = "";
  return `Basic ${btoa(bytes)}`;
}
