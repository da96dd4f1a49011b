/** Keeps the figures of the key-value store's page up to date. */
import { byId, keepPolling, setText } from "./dom.ts";

const POLL_MS = 1000;

interface Stats {
  tiles: { id: string; value: string }[];
  figures: { id: string; value: string }[];
  compaction: string;
  tone: string;
  levels: { tables: string; size: string; full: number }[];
}

function show(stats: Stats): void {
  for (const { id, value } of [...stats.tiles, ...stats.figures]) {
    const node = document.getElementById(id);
    if (node) setText(node, value);
  }
  setText(byId("compaction"), stats.compaction);
  byId("compaction").dataset.tone = stats.tone;

  stats.levels.forEach(({ tables, size, full }, index) => {
    const row = byId<HTMLTableSectionElement>("levels").rows[index]!;
    setText(row.cells[1]!, tables);
    setText(row.cells[2]!, size);
    (row.cells[3]!.firstChild as HTMLProgressElement).value = full;
  });
}

if (document.getElementById("levels")) {
  keepPolling(POLL_MS, async () => show(await (await fetch("/kv/stats")).json()));
}
