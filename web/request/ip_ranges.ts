/** Sets of IP addresses: single ones, ranges in CIDR form, and the usual ranges by name. */
import { parseIp } from "../../_internal/net/parse_ip.ts";

const NAMED: Readonly<Record<string, readonly string[]>> = {
  loopback: ["127.0.0.0/8", "::1/128"],
  linklocal: ["169.254.0.0/16", "fe80::/10"],
  private: ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"],
};

/** A set of addresses. */
export class IpRanges {
  readonly #ranges: { first: bigint; shift: bigint }[] = [];
  /** Answers of late: a server sees few proxies. */
  readonly #known = new Map<string, boolean>();

  /**
   * Takes addresses (`10.0.0.7`), ranges (`10.0.0.0/8`, `fd00::/8`) and the names `loopback`,
   * `linklocal` and `private`.
   *
   * @throws {TypeError} If one of them is none of these.
   */
  constructor(owner: string, list: readonly string[]) {
    for (const entry of list) {
      for (const range of NAMED[entry] ?? [entry]) this.#add(owner, range);
    }
  }

  #add(owner: string, range: string): void {
    const [address = "", length, ...rest] = String(range).split("/");
    const first = parseIp(address);
    const size = address.includes(":") ? 128 : 32;
    const bits = length === undefined ? size : Number(length);
    if (
      first === undefined || rest.length > 0 ||
      (length !== undefined && !/^\d{1,3}$/.test(length)) ||
      bits > size
    ) {
      throw new TypeError(
        `Cannot use ${owner}: "${range}" is not an IP address, a range such as 10.0.0.0/8, ` +
          "loopback, linklocal or private",
      );
    }
    const shift = BigInt(size - bits);
    this.#ranges.push({ first: first >> shift, shift });
  }

  /** Whether an address is in the set; a text that is none never is. */
  has(address: string): boolean {
    let known = this.#known.get(address);
    if (known === undefined) {
      const value = parseIp(address);
      known = value !== undefined &&
        this.#ranges.some(({ first, shift }) => value >> shift === first);
      if (this.#known.size >= 1_000) this.#known.clear();
      this.#known.set(address, known);
    }
    return known;
  }
}
