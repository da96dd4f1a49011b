/** IP addresses as numbers. */

/** An IPv4 address as a number of 32 bits; `undefined` for anything else. */
export function parseIpv4(text: string): number | undefined {
  if (!/^\d{1,3}(?:\.\d{1,3}){3}$/.test(text)) return undefined;
  const parts = text.split(".").map(Number);
  if (parts.some((part) => part > 255)) return undefined;
  return parts.reduce((sum, part) => sum * 256 + part, 0);
}

/** An address as a number of 128 bits; IPv4 lies where IPv6 maps it. `undefined` for anything else. */
export function parseIp(text: string): bigint | undefined {
  const address = text.replace(/%.*$/, "");
  const ipv4 = parseIpv4(address);
  if (ipv4 !== undefined) return 0xffff00000000n | BigInt(ipv4);
  if (!/^[\da-f:.]{2,45}$/i.test(address) || !address.includes(":")) return undefined;
  let groups = address;
  const dotted = /^(.*:)(\d+(?:\.\d+){3})$/.exec(address);
  if (dotted !== null) {
    const last = parseIp(dotted[2]!);
    if (last === undefined) return undefined;
    const low = last & 0xffffffffn;
    groups = `${dotted[1]}${(low >> 16n).toString(16)}:${(low & 0xffffn).toString(16)}`;
  }
  const halves = groups.split("::");
  if (halves.length > 2) return undefined;
  const list = (half: string | undefined) => half ? half.split(":") : [];
  const [head, tail] = [list(halves[0]), list(halves[1])];
  const missing = 8 - head.length - tail.length;
  if (halves.length === 2 ? missing < 1 : missing !== 0) return undefined;
  let value = 0n;
  for (const group of [...head, ...new Array(missing).fill("0"), ...tail]) {
    if (!/^[\da-f]{1,4}$/i.test(group)) return undefined;
    value = value << 16n | BigInt(`0x${group}`);
  }
  return value;
}
