import { closeSync, openSync, writeSync } from "node:fs";

/**
 * Writes a heap snapshot in which `Cache.entries` holds an array of `count` sessions. Each session
 * refers to three others, and the root has a weak reference to the first.
 */
export function writeSnapshot(path: string, count: number): void {
  const file = openSync(path, "w");
  const repeat = (line: (index: number) => string) => {
    for (let from = 0; from < count; from += 10_000) {
      const length = Math.min(10_000, count - from);
      writeSync(file, Array.from({ length }, (_, at) => line(from + at)).join(""));
    }
  };
  const meta = {
    node_fields: ["type", "name", "id", "self_size", "edge_count"],
    node_types: [["synthetic", "object"]],
    edge_fields: ["type", "name_or_index", "to_node"],
    edge_types: [["property", "element", "weak"]],
  };
  const snapshot = JSON.stringify({ meta, node_count: 3 + count, edge_count: 3 + 4 * count });
  const session = (index: number) => 5 * (3 + index % count);
  writeSync(file, `{"snapshot":${snapshot},\n"nodes":[0,0,1,0,2,1,1,3,16,1,1,2,5,16,${count}`);
  repeat((index) => `\n,1,3,${7 + 2 * index},40,3`);
  writeSync(file, `],\n"edges":[2,4,${session(0)},0,4,5,0,4,10`);
  repeat((index) => `\n,1,${index},${session(index)}`);
  repeat((index) => [1, 7, 31].map((step) => `\n,0,5,${session(index * step + 1)}`).join(""));
  writeSync(file, `],\n"strings":["","Cache","Array","Sessi\\u00f6n \\"]","entries","next"]}`);
  closeSync(file);
}
