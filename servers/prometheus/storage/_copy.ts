/** Copies of a database in other folders. */
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { writeBlock } from "./_block_writer.ts";
import { type Folder, namesIn, PACKED } from "./_folder.ts";
import type { Head } from "./_head.ts";
import { samplesOf } from "./_maintenance.ts";
import type { Interval } from "./sample_edits.ts";
import { View, type ViewContent } from "./view.ts";

/** An export has only what Prometheus reads: packed blocks are unpacked, and downsampled ones left out. */
export async function copyDatabase(
  source: { files: FileSystem; folder: Folder | undefined; head: Head; signal: AbortSignal },
  target: string,
  kind: "snapshot" | "export",
): Promise<void> {
  const { files, folder, head, signal } = source;
  if (namesIn(files, target).length > 0) {
    throw new TimeSeriesError("bad_data", `Cannot write to ${target}: it is not empty`);
  }
  // `promtool tsdb dump` needs the folder of the log.
  files.makeDirectory(`${target}/wal`);
  const write = async (content: ViewContent, interval: Interval) => {
    const series = samplesOf(await new View(content).find([], interval), interval);
    await writeBlock(files, target, { series, compaction: { level: 1 }, signal });
  };
  for (const block of folder?.blocks ?? []) {
    const shelf = block.parent.slice(folder!.path.length);
    if (kind === "snapshot" || shelf === "") block.linkInto(target + shelf);
    else if (shelf === `/${PACKED}`) await write({ blocks: [block] }, block.interval);
  }
  await write({ head, blocks: [] }, [head.minMs, head.maxMs]);
}
