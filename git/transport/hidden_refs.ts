/**
 * Refs that are neither shown nor taken (`transfer.hideRefs`, `uploadpack.hideRefs`,
 * `receive.hideRefs`).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import { namespacePrefix } from "./namespace.ts";
import { isRefName } from "../refs/ref_name.ts";
import { unlessFailing } from "../errors.ts";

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

/** Whether a ref is hidden, or is a symbolic ref whose chain has a hidden one. */
export function leadsToHidden(
  refs: Pick<FileRefStore, "read">,
  name: ByteString,
  hideRef: ((name: ByteString) => boolean) | undefined,
): boolean {
  if (hideRef === undefined) return false;

  // The set grows while it is iterated, and stops growing when the refs form a circle.
  const chain = new Set([name]);
  for (const link of chain) {
    if (hideRef(link)) return true;
    const value = isRefName(link, { oneLevel: true })
      ? unlessFailing(() => refs.read(link))
      : undefined;
    if (value?.kind === "symbolic") chain.add(value.target);
  }
  return false;
}
