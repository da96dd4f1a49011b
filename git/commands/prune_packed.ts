/**
 * `git prune-packed`: removes loose objects that are also packed.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { removeFile } from "../_files.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git prune-packed` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["n", "dry-run"] }, { names: ["q", "quiet"], unread: "harmless" }],
    "git prune-packed [options]",
  );
  const { objects } = cli.repo;
  const packs = objects.holdPacks();
  for (const id of [...objects.looseIds(true)]) {
    if (!packs.some((pack) => pack.find(id) >= 0)) continue;
    const path = `${objects.directory}/${id.slice(0, 2)}/${id.slice(2)}`;
    if (o.flag("dry-run")) cli.out(`rm -f ${path}\n`);
    else removeFile(path);
  }
  return 0;
}
