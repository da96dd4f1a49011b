/**
 * `git count-objects`: counts objects and their size.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { stat } from "../_files.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git count-objects` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["v", "verbose"] }, { names: ["H", "human-readable"], unread: "ignored" }],
    "git count-objects [options]",
  );
  const { objects } = cli.repo;
  let count = 0, size = 0, packable = 0;
  for (const id of objects.looseIds(true)) {
    count++;
    const info = stat(`${objects.directory}/${id.slice(0, 2)}/${id.slice(2)}`);
    size += (info?.blocks ?? 0) * 512;
    if (o.flag("verbose") && objects.packs().some((pack) => pack.find(id) >= 0)) packable++;
  }
  if (!o.flag("verbose")) {
    cli.out(`${count} objects, ${Math.floor(size / 1024)} kilobytes\n`);
    return 0;
  }
  const packs = objects.packs().filter((pack) => pack.path.startsWith(`${objects.directory}/`));
  let inPack = 0, packSize = 0;
  for (const pack of packs) {
    inPack += pack.index.count;
    packSize += (stat(`${pack.path}.pack`)?.size ?? 0) + (stat(`${pack.path}.idx`)?.size ?? 0);
  }
  cli.out(
    `count: ${count}\nsize: ${
      Math.floor(size / 1024)
    }\nin-pack: ${inPack}\npacks: ${packs.length}\nsize-pack: ${
      Math.floor(packSize / 1024)
    }\nprune-packable: ${packable}\ngarbage: 0\nsize-garbage: 0\n`,
  );
  return 0;
}
