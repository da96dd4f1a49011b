import { authorityOf } from "../_internal/net/address.ts";
import { checkOptions, oneOf } from "../_internal/options.ts";
import { sleep } from "../_internal/time.ts";
import { readText } from "../_internal/read_text.ts";
import { checkEndpoint, type Endpoint, type Resolver } from "./endpoint.ts";

const SRV_ZERO_WEIGHT = 0.01;
const DNS_RULES = {
  port: "port",
  type: oneOf("A", "AAAA", "SRV"),
  nameServer: "object",
  tls: "boolean",
} as const;
const NAME_SERVER_RULES = { ipAddr: "string", port: "port" } as const;

/**
 * Makes a resolver for a fixed list of URLs or endpoints.
 *
 * @example
 * ```ts
 * import { staticResolver } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const resolver = staticResolver(["tcp://127.0.0.1:4000"]);
 * assertEquals(await resolver.resolve(new AbortController().signal), [{
 *   url: "tcp://127.0.0.1:4000",
 * }]);
 * ```
 *
 * @category Balancing and discovery
 */
export function staticResolver(endpoints: readonly (string | Endpoint)[]): Resolver {
  const checked = endpoints.map(checkEndpoint);
  return { resolve: () => Promise.resolve(checked) };
}

/**
 * Reads endpoints from a file: a JSON array of URLs and endpoints, or one URL per line, with `#`
 * before comments. It is read every `pollMs`, so that files which are replaced work as well. Needs
 * `--allow-read`.
 *
 * @example
 * ```ts
 * import { fileResolver } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const path = await Deno.makeTempFile();
 * await Deno.writeTextFile(path, "# billing\ntcp://127.0.0.1:4000\n");
 * assertEquals(await fileResolver(path).resolve(new AbortController().signal), [{
 *   url: "tcp://127.0.0.1:4000",
 * }]);
 * await Deno.remove(path);
 * ```
 *
 * @category Balancing and discovery
 */
export function fileResolver(path: string | URL, options: {
  /** The time between reads of the file. @default {1000} */
  pollMs?: number;
} = {}): Resolver {
  const { pollMs = 1_000 } = checkOptions("fileResolver()", options, { pollMs: "nonNegative" });
  const resolve = async (): Promise<readonly Endpoint[]> => {
    const text = await readText(path);
    const values = text.trimStart().startsWith("[")
      ? JSON.parse(text) as unknown[]
      : text.split(/\r?\n/).map((line) => line.replace(/#.*/, "").trim()).filter(Boolean);
    return values.map(checkEndpoint);
  };
  return {
    resolve,
    async *watch(signal) {
      let last: string | undefined;
      while (!signal.aborted) {
        // Contents are compared, since two writes can share a time. A file that can't be parsed is skipped.
        const endpoints = await resolve().catch(() => undefined);
        if (endpoints !== undefined && JSON.stringify(endpoints) !== last) {
          last = JSON.stringify(endpoints);
          yield endpoints;
        }
        await sleep(pollMs, { signal });
      }
    },
  };
}

/**
 * Options of {@linkcode dnsResolver}.
 *
 * @category Balancing and discovery
 */
export interface DnsResolverOptions {
  /**
   * The port of A and AAAA records; SRV records bring their own.
   *
   * @default {required unless `type` is `"SRV"`}
   */
  port?: number;
  /** `SRV` for `_service._tcp.name`. @default {"A"} */
  type?: "A" | "AAAA" | "SRV";
  /** The name server to query. @default {the system's name servers} */
  nameServer?: { ipAddr: string; port?: number };
  /** Gives `tls://` URLs for a `BalancedClient`, whose `serverName` is then the name on the certificates. @default {false} */
  tls?: boolean;
}

/**
 * Finds endpoints by DNS, one for each record. Among SRV records, only those with the lowest
 * priority are used. Needs `--allow-net`.
 *
 * @example
 * ```ts
 * import { dnsResolver } from "@groundwork/std/rpc";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * // Nothing is looked up until a client uses it, as in `BalancedClient.connect(resolver)`.
 * const resolver = dnsResolver("billing.internal", { port: 4000 });
 * assertEquals(typeof resolver.resolve, "function");
 * assertThrows(() => dnsResolver("billing.internal"), TypeError, "need a port");
 * ```
 *
 * @category Balancing and discovery
 */
export function dnsResolver(name: string, options: DnsResolverOptions = {}): Resolver {
  const { type = "A", port, ...rest } = checkOptions("dnsResolver()", options, DNS_RULES);
  const nameServer = checkOptions("nameServer", rest.nameServer, NAME_SERVER_RULES);
  if (type !== "SRV" && port === undefined) {
    throw new TypeError(`The endpoints of ${name} need a port, or SRV records`);
  }
  const scheme = rest.tls ? "tls" : "tcp";
  return {
    async resolve(signal) {
      const settings = { signal, ...nameServer === undefined ? {} : { nameServer } };
      if (type !== "SRV") {
        const addresses = await Deno.resolveDns(name, type as "A", settings);
        return addresses.map((address) => ({
          url: `${scheme}://${authorityOf(address, port!)}`,
        }));
      }
      const records = await Deno.resolveDns(name, "SRV", settings);
      const lowest = Math.min(...records.map((record) => record.priority));
      return records.filter((record) => record.priority === lowest).map((record) => ({
        url: `${scheme}://${record.target.replace(/\.$/, "")}:${record.port}`,
        // In SRV records 0 means "no preference", not "no calls" (RFC 2782).
        weight: record.weight || SRV_ZERO_WEIGHT,
      }));
    },
  };
}
