/** Finds the file of this machine behind a path in the container. */
import { join, posix } from "node:path";

/** This machine's paths by the container's. */
type Mounts = Readonly<Record<string, string>>;

/** Returns this machine's path for one of the container. The deepest mount counts. */
export function throughMounts(mounts: Mounts, path: string): string | undefined {
  const target = Object.keys(mounts).sort((a, b) => b.length - a.length)
    .find((target) => `${path}/`.startsWith(posix.join(target, "/")));
  return target && join(mounts[target]!, posix.relative(target, path));
}
