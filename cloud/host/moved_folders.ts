/** Finds a mounted folder again after its checkout has moved. */
import { readdirSync } from "node:fs";
import { basename, dirname, join, resolve, sep } from "node:path";
import { identityOf } from "../stack/checkout.ts";
import type { MountMarks } from "../stack/kept_data.ts";

export function marksOfMount(path: string): MountMarks {
  return { path, identity: identityOf(path), parentIdentity: identityOf(dirname(path)) };
}

/**
 * Returns the path that a mounted folder has now: its own, or else its old name in the folder that it was in.
 *
 * @param mounts The paths that containers and files mount.
 * @param checkouts The folders below which it may have the end of its old path.
 */
export function findMoved(
  { path, identity, parentIdentity }: MountMarks,
  mounts: readonly string[],
  checkouts: readonly string[],
): string | undefined {
  const parts = resolve(path).split(sep).slice(1);
  const below = checkouts.flatMap((checkout) =>
    parts.map((_, index) => join(checkout, ...parts.slice(index)))
  );
  const candidates = [...mounts, ...below];

  const isSame = (other: string): boolean =>
    identity !== undefined && identityOf(other) === identity;
  const isInSameParent = (other: string): boolean =>
    basename(other) === basename(path) && parentIdentity !== undefined &&
    identityOf(dirname(other)) === parentIdentity;
  return candidates.find(isSame) ?? candidates.find(isInSameParent);
}

/** Returns the path of a mounted folder that has another name in the same parent, as when each branch has one. */
export function findRenamed({ path, identity }: MountMarks): string | undefined {
  if (identity === undefined || identityOf(path) === identity) return undefined;
  return readdirSync(dirname(path), { withFileTypes: true }).filter((entry) => entry.isDirectory())
    .map(({ name }) => join(dirname(path), name)).find((other) => identityOf(other) === identity);
}
