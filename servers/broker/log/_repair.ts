/** Makes the folder of a log sound, with the records that can still be read. */
import { dirname } from "@std/path";
import { moveToLost } from "../../../_internal/disk/lost_folder.ts";
import { encodeJson, type Files, readJson } from "./_files.ts";
import { Segment } from "./_segment.ts";
import { type LogMeta, readWitness, WITNESS } from "./segment_log.ts";

/** Repairs a log, and returns a sentence for each change. `isItsName` checks a name against the folder's. */
export function repairLogFolder(
  files: Files,
  folder: string,
  isItsName: (name: string) => boolean,
): string[] {
  const { disk } = files;
  const names = disk.list(folder).sort();
  const meta = readJson<LogMeta>(files, `${folder}/meta`);
  const name = meta?.name ?? readWitness(files, folder);
  if (names.includes("deleted")) return [];
  if (names.every((name) => name.endsWith(".tmp"))) {
    files.remove(folder + WITNESS);
    return [`${folder} is gone: its log begins anew`];
  }
  const changes = meta ? [] : [`${folder}/meta is lost`];
  const segments: number[] = [];
  const logs = isItsName(name) ? names.filter((name) => name.endsWith(".log")) : [];
  for (const file of logs) {
    const segment = new Segment(files, folder, parseInt(file));
    // Once a later segment exists, compaction may have left gaps.
    const isGapless = file === logs.at(-1) && segment.baseOffset === meta?.gapless;
    const cutBytes = segment.salvage(dirname(folder), isGapless);
    if (cutBytes > 0) changes.push(`${cutBytes} bytes of ${segment.path} were cut off`);
    if (segment.isEmpty) segment.remove();
    else segments.push(segment.baseOffset);
  }
  const startOffset = Math.max(meta?.startOffset ?? 0, segments[0] ?? 0);
  if (segments.length === 0 && startOffset === 0) {
    files.remove(folder + WITNESS);
    const aside = moveToLost(disk, dirname(folder), folder);
    return [...changes, `${folder} was moved to ${aside}: its log begins anew`];
  }
  files.remove(`${folder}/checkpoint`);
  files.remove(`${folder}/cleanings`);
  files.writeSmall(`${folder}/meta`, encodeJson({ name, startOffset, segments }));
  disk.syncDirectory(folder);
  return changes;
}
