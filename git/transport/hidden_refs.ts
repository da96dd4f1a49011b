/**
 * Refs that are neither shown nor taken (`transfer.hideRefs`, `uploadpack.hideRefs`,
 * `receive.hideRefs`).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import { namespacePrefix } from "./namespace.ts";

/**
 * A test for hidden refs; `undefined` when nothing is hidden. A pattern hides a ref and what is
 * below it; `!` in front shows it again; the last pattern that matches decides. After `^`, a
 * pattern is compared with the full name of a ref in a namespace.
 */
export function hiddenRefs(
  config: Config,
  section: "uploadpack" | "receive",
  namespace?: ByteString,
): ((name: ByteString) => boolean) | undefined {
  const patterns = config.entries.filter((entry) =>
    entry.key === "transfer.hiderefs" || entry.key === `${section}.hiderefs`
  ).map((entry) => (entry.value ?? "").replace(/\/+$/, "")).reverse();
  if (patterns.length === 0) return undefined;
  const prefix = namespacePrefix(namespace);
  return (short) => {
    for (const pattern of patterns) {
      const shown = pattern.startsWith("!");
      const name = /^!?\^/.test(pattern) ? prefix + short : short;
      const plain = pattern.replace(/^!?\^?/, "");
      if (plain !== "" && (name === plain || name.startsWith(`${plain}/`))) return !shown;
    }
    return false;
  };
}
