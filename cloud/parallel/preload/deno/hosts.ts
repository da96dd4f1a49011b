/** The spellings of a host that Deno and the system's resolver accept. */

/** An IPv4 address may be shortened, as in `127.1`, and its parts may be octal or hexadecimal. */
const NUMERIC = /^(?:0x[\da-f]+|\d+)(?:\.(?:0x[\da-f]+|\d+)){0,3}$/i;
const MAPPED_IPV4 = /^::ffff:(?<high>[\da-f]+):(?<low>[\da-f]+)$/;

/** Tests may stub it. */
const { URL } = globalThis;

/** Returns a host without the brackets and the zone of an IPv6 address. */
export function bareHost(host: string): string {
  return host.includes(":") ? host.replace(/^\[(.*)\]$/, "$1").replace(/%.*/, "") : host;
}

/** Returns the usual spelling of an IP address. A name stays as it is. */
export function canonicalHost(given: string): string {
  const host = bareHost(given);
  if (NUMERIC.test(host)) return URL.parse(`http://${host}`)?.hostname ?? host;
  if (!host.includes(":")) return host;

  const address = bareHost(URL.parse(`http://[${host}]`)?.hostname ?? host);
  const { high, low } = MAPPED_IPV4.exec(address)?.groups ?? {};
  return low === undefined ? address : canonicalHost(`0x${high}${low.padStart(4, "0")}`);
}
