// Names the tables whose definitions went with a damaged part of the log.
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { LOST_FOLDER } from "../../../_internal/disk/lost_folder.ts";
import type { CorruptionError } from "../../../kv/mod.ts";

/** The start of a definition. The log is not compressed, so it shows even in a record that fails its checksum. */
const DEFINITION =
  /(?:"kind":"(?<kindBefore>\w+)",)?"oid":(?<oid>\d+),"name":"(?<name>(?:[^"\\]|\\.)*)","schema":\d+,"parent":0,(?:"kind":"(?<kindAfter>\w+)")?/g;

/** Reads the damaged logs, which are in the folder `lost` by now. */
export function lostTables(
  folder: string,
  problems: readonly CorruptionError[],
  isKnown: (oid: number) => boolean,
): string[] {
  const names = new Map<number, string>();
  for (const { file, offset } of problems) {
    const path = join(folder, LOST_FOLDER, basename(file));
    if (!path.endsWith(".log") || !existsSync(path)) continue;
    for (const { groups } of readFileSync(path).toString("utf8", offset).matchAll(DEFINITION)) {
      const { oid, name, kindBefore, kindAfter } = groups!;
      if ((kindBefore ?? kindAfter) === "table") names.set(Number(oid), name!);
    }
  }
  return [...names].filter(([oid]) => !isKnown(oid)).map(([, name]) => name);
}
