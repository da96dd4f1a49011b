/** A URL whose host means "every address of this machine", in its parts. */
const WILDCARD_URL =
  /^(?<head>[a-z][a-z\d+.-]*:\/\/(?:[^/]*@)?)?(?<host>0\.0\.0\.0|\[[0:]+\])(?<tail>[:/?].*)?$/i;
const IPV4_IN_IPV6 = /^::ffff:(?=\d+\.)/i;

/** Whether a URL's host is `0.0.0.0` or `[::]`. */
export function hasWildcardHost(url: string): boolean {
  return WILDCARD_URL.test(url);
}

/**
 * Replaces the host `0.0.0.0` or `[::]`, which to a client would mean its own machine, with the
 * address that a request came from. Other URLs stay as they are.
 *
 * @throws {TypeError} If the server listens on IPv4 only, and its IPv4 address is not known.
 */
export function withSenderHost(url: string, sender: Deno.Addr | undefined): string {
  const parts = WILDCARD_URL.exec(url)?.groups;
  if (parts === undefined || sender === undefined || !("hostname" in sender)) return url;

  const { head = "", host, tail = "" } = parts;
  const address = sender.hostname.replace(IPV4_IN_IPV6, "");
  if (!address.includes(":")) return head + address + tail;
  if (host !== "0.0.0.0") return `${head}[${address}]${tail}`;
  if (address === "::1") return `${head}127.0.0.1${tail}`;
  throw new TypeError(
    "0.0.0.0 is not an address for clients: register the one that they can reach",
  );
}
