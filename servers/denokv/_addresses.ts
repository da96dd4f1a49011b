import { type CustomRule, either } from "../../_internal/options.ts";
import { ShardedError } from "./store/sharded_error.ts";

export const DEFAULT_PORT = 4512;
export const ADDRESSES: CustomRule = either("string", "strings");

/** Reads URLs or `host:port`, in a list or with commas between them. */
export function parseAddresses(
  given: string | readonly string[],
): { addresses: string[]; isSecure: boolean } {
  const schemes = new Set<string>();
  const addresses = [given].flat().flatMap((text) => text.split(",")).map((text) => {
    const hasScheme = text.includes("://");
    const [, scheme, rest] =
      /^(https?):\/\/([^/@?#]+)\/?$/.exec(hasScheme ? text.trim() : `http://${text.trim()}`) ?? [];
    // Unlike `http:`, this scheme keeps a port of 80.
    const url = URL.parse(`tcp://${rest ?? ""}`);
    if (!url?.hostname) {
      const shown = text.replace(/[^/]*@/, "");
      throw new ShardedError(
        "invalid_argument",
        `"${shown}" is not an address such as http://localhost:${DEFAULT_PORT}`,
      );
    }
    if (hasScheme) schemes.add(scheme!);
    return `${url.hostname}:${url.port || DEFAULT_PORT}`;
  });
  if (addresses.length === 0 || schemes.size > 1) {
    throw new ShardedError(
      "invalid_argument",
      "Give at least one address, and either http or https for all",
    );
  }
  return { addresses, isSecure: schemes.has("https") };
}
