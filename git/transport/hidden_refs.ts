/**
 * Refs that are neither shown nor taken (`transfer.hideRefs`, `uploadpack.hideRefs`,
 * `receive.hideRefs`).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import { namespacePrefix } from "./namespace.ts";

const PATTERN = /^(?<shows>!)?(?<isFull>\^)?(?<path>.*?)\/*$/s;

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
  const keys = ["transfer.hiderefs", `${section}.hiderefs`];
  const values = config.entries.filter(({ key }) => keys.includes(key)).map(({ value }) =>
    value ?? ""
  );
  if (values.length === 0) return undefined;

  // Each pattern becomes a folder of full names. It overrides all that was said of names inside it.
  const prefix = namespacePrefix(namespace);
  const folders = new Map<ByteString, boolean>();
  for (const value of values) {
    const { shows, isFull, path } = PATTERN.exec(value)!.groups!;
    const folder = `${isFull ? "" : prefix}${path}/`;
    for (const inner of folders.keys()) if (inner.startsWith(folder)) folders.delete(inner);
    folders.set(folder, !shows);
  }

  const innermostFirst = [...folders].sort(([a], [b]) => b.length - a.length);
  return (name) =>
    innermostFirst.find(([folder]) => `${prefix}${name}/`.startsWith(folder))?.[1] ?? false;
}
