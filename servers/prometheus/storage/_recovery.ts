/** Fills the head from the logs. */
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { logEntry, logTornTail } from "../../../_internal/log.ts";
import type { Settings } from "../options.ts";
import { type Folder, needsRepair } from "./_folder.ts";
import type { HeadSeries } from "./_head_series.ts";
import { type Replay, WriteAheadLog } from "./log.ts";
import type { Host } from "./_maintenance.ts";

/** Replays `wal/`, and then the late samples that Prometheus keeps in `wbl/`. Returns whether there were any of those. */
export async function recover(
  folder: Folder,
  log: WriteAheadLog,
  { head, failures }: Host,
  settings: Settings,
): Promise<boolean> {
  // A series that went from the head and came back has two numbers.
  const byId = new Map<number, HeadSeries>();
  let minMs = folder.headMinMs, isLate = false, hasLate = false, isDamaged = false;
  const kept = new Set<string>();
  const keepCopy = (path: string) => {
    if (!kept.has(path)) copyToLost(folder.files, folder.path, path);
    kept.add(path);
  };
  const replay: Replay = {
    series(id, labels) {
      byId.set(
        id,
        head.find(labels) ?? (head.series.has(id) ? head.create(labels) : head.restore(labels, id)),
      );
      head.nextId = Math.max(head.nextId, id + 1);
    },
    sample(id, sample) {
      const series = byId.get(id), timeMs = sample.times[0]!;
      if (id >= head.nextId) head.nextId = id + 1;
      if (
        !series || timeMs < minMs ||
        (timeMs <= series.maxMs && series.compare(sample, 0) !== "absent")
      ) return;
      head.add(series, sample, 0);
      if (isLate) hasLate = series.hasLateSamples = true;
    },
    tombstone(id, interval) {
      const series = byId.get(id);
      if (series) head.delete(series, interval);
    },
    torn(path, droppedBytes) {
      if (settings.repair) keepCopy(path);
      logTornTail(settings.log, path, droppedBytes);
    },
    damaged(error) {
      if (!settings.repair) throw needsRepair(error.message);
      // Samples in sound segments are lost too if the damaged one had their series.
      for (const path of log.paths()) keepCopy(path);
      isDamaged = true;
      failures.counts.tsdb_wal_corruptions_total++;
      settings.log(
        logEntry(
          "warn",
          "skipped a damaged part of the write-ahead log",
          { error },
          settings.clock,
        ),
      );
    },
  };
  await log.replay(replay);
  [minMs, isLate] = [-Infinity, true];
  await new WriteAheadLog(folder.files, `${folder.path}/wbl`).replay(replay);
  for (const [id, series] of byId) {
    if (!head.series.has(id)) log.aliases.set(id, series.labels).set(series.id, series.labels);
  }
  head.sweep();
  if (isDamaged) log.replaceAll(head.series.values());
  return hasLate;
}
