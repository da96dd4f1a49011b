/** Reads a trusted proxy's description of the client: `X-Forwarded-*` and `Forwarded`. */
import { listOf, trimBlanks } from "./headers.ts";
import { parseIp } from "../../_internal/net/parse_ip.ts";
import { IpRanges } from "./ip_ranges.ts";

/** The details of the client that the proxies reported. */
export interface Forwarded {
  /** The client's address. */
  address: Deno.NetAddr | undefined;
  protocol: "http" | "https" | undefined;
  host: string | undefined;
}

/**
 * A header in which a proxy describes the client.
 *
 * @category Server
 */
export type ForwardedHeader =
  | "x-forwarded-for"
  | "x-forwarded-proto"
  | "x-forwarded-host"
  | "forwarded";

const HEADERS: readonly string[] = [
  "x-forwarded-for",
  "x-forwarded-proto",
  "x-forwarded-host",
  "forwarded",
];

/** The addresses of proxies whose word counts. */
export class TrustedProxies {
  readonly #ranges: IpRanges;
  readonly #headers: readonly string[];

  /** @throws {TypeError} If an entry is not an address or a range, or a header is unknown. */
  constructor(list: readonly string[], headers: readonly string[] = HEADERS) {
    this.#headers = headers.map((name) => name.toLowerCase());
    if (!this.#headers.every((name) => HEADERS.includes(name))) {
      throw new TypeError(`Cannot use forwardedHeaders: each must be one of ${HEADERS.join(", ")}`);
    }
    this.#ranges = new IpRanges("trustedProxies", list);
  }

  /**
   * Reads the fields of a request that came from `peer`; `undefined` if that is not a trusted proxy.
   * Each proxy adds at the end of the list of addresses, so the client's is the last one that is not
   * a trusted proxy's: what stands before it is hearsay.
   */
  read(peer: Deno.Addr, field: (name: string) => string | null): Forwarded | undefined {
    return this.trusts(peer) ? this.readUnchecked(field) : undefined;
  }

  /** Whether a peer is one of the proxies. */
  trusts(peer: Deno.Addr): boolean {
    // A Unix socket has no address: who may use it is the file system's matter.
    return !("hostname" in peer) || this.#ranges.has(peer.hostname);
  }

  /** Reads the fields, whoever has sent them. */
  readUnchecked(anyField: (name: string) => string | null): Forwarded {
    const field = (name: string) => this.#headers.includes(name) ? anyField(name) : null;
    // nginx, haproxy and cloud balancers write X-Forwarded-For and pass a client's own Forwarded on.
    const forwarded = field("x-forwarded-for") === null ? field("forwarded") : null;
    return forwarded === null ? this.#readSeparate(field) : this.#readForwarded(forwarded);
  }

  #readSeparate(field: (name: string) => string | null): Forwarded {
    const addresses = (field("x-forwarded-for") ?? "").split(",").map(trimBlanks);
    const index = this.#clientIndex(addresses);
    const protocols = listOf(field("x-forwarded-proto") ?? "");
    return {
      address: addressOf(addresses[index]),
      protocol: protocolOf(nth(protocols, index, addresses.length)),
      host: hostOf(nth(listOf(field("x-forwarded-host") ?? ""), index, addresses.length)),
    };
  }

  /** RFC 7239. */
  #readForwarded(value: string): Forwarded {
    const hops = splitOutsideQuotes(value, ",").map((hop) => {
      const pairs = new Map<string, string>();
      for (const pair of splitOutsideQuotes(hop, ";")) {
        const equals = pair.indexOf("=");
        if (equals < 0) continue;
        const content = trimBlanks(pair.slice(equals + 1));
        pairs.set(
          trimBlanks(pair.slice(0, equals)).toLowerCase(),
          content.startsWith('"') ? content.slice(1, -1).replace(/\\(.)/g, "$1") : content,
        );
      }
      return pairs;
    });
    const index = this.#clientIndex(hops.map((hop) => hop.get("for") ?? ""));
    const hop = hops[index];
    return {
      address: addressOf(hop?.get("for")),
      protocol: protocolOf(hop?.get("proto")?.toLowerCase()),
      host: hostOf(hop?.get("host")),
    };
  }

  #clientIndex(addresses: readonly string[]): number {
    let index = addresses.length - 1;
    while (index > 0) {
      const address = addressOf(addresses[index]);
      if (address === undefined || !this.#ranges.has(address.hostname)) break;
      index--;
    }
    return index;
  }
}

/** A list beside the one of addresses has a value for each hop, or one for all. */
function nth(list: readonly string[], index: number, count: number): string | undefined {
  return list.length === count ? list[index] : list.at(-1);
}

function splitOutsideQuotes(text: string, separator: "," | ";"): string[] {
  const parts: string[] = [];
  let start = 0;
  let isQuoted = false;
  for (let index = 0; index < text.length; index++) {
    const char = text[index];
    if (isQuoted && char === "\\") index++;
    else if (char === '"') isQuoted = !isQuoted;
    else if (char === separator && !isQuoted) {
      parts.push(text.slice(start, index));
      start = index + 1;
    }
  }
  return [...parts, text.slice(start)].map(trimBlanks);
}

/** `192.0.2.1`, `192.0.2.1:80`, `2001:db8::1`, `[2001:db8::1]:80`; nothing for `unknown` and names. */
function addressOf(text: string | undefined): Deno.NetAddr | undefined {
  if (text === undefined) return undefined;
  const match = /^\[([\da-f:.]+)\](?::(\d{1,5}))?$/i.exec(text) ??
    /^([\d.]+)(?::(\d{1,5}))?$/.exec(text) ?? /^([\da-f:.]+)$/i.exec(text);
  if (match === null || parseIp(match[1]!) === undefined) return undefined;
  return { transport: "tcp", hostname: match[1]!, port: Number(match[2] ?? 0) };
}

function protocolOf(text: string | undefined): "http" | "https" | undefined {
  return text === "http" || text === "https" ? text : undefined;
}

function hostOf(text: string | undefined): string | undefined {
  return text !== undefined && /^[\w.~[\]:-]+$/.test(text) && URL.canParse(`http://${text}/`)
    ? text
    : undefined;
}
