import { checkOptions, integer } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { type ClassTotal, HeapCensus, HeapGraph } from "./_heap_graph.ts";
import { SnapshotFile } from "./_snapshot_file.ts";

/** Options of {@linkcode heapGrowth}. */
export interface HeapGrowthOptions {
  /** The number of classes to report. Default: 10. */
  top?: number | undefined;
}

/** The growth of one class. */
export interface ClassGrowth {
  /** A constructor's name, `name()` for functions, or one of V8's types such as `(string)`. */
  readonly name: string;
  /** The change in the number of its objects. */
  readonly addedCount: number;
  /** The change in their own size. */
  readonly addedBytes: number;
  /**
   * The last references on the shortest path from the root to most of its new objects. A path through
   * the stack or V8's handles is given only if there is no other.
   */
  readonly heldBy: readonly string[];
}

/** The result of {@linkcode heapGrowth}. */
export interface HeapGrowth {
  /** The size of the first heap. */
  readonly beforeBytes: number;
  /** The size of the second. */
  readonly afterBytes: number;
  /** The classes that grew, the largest growth first. */
  readonly classes: readonly ClassGrowth[];
}

function sizeOf(totals: Map<string, ClassTotal>): number {
  return [...totals.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/**
 * Compares two `.heapsnapshot` files of one process: what grew, and what holds it. The files are
 * streamed. It needs 8 bytes of memory for each object, and 8 for each object and reference in the
 * folder for temporary files.
 *
 * @throws {ProfileError} With `unknown_format`, `truncated`, `malformed` or `too_large`.
 */
export async function heapGrowth(
  beforePath: string | URL,
  afterPath: string | URL,
  options: HeapGrowthOptions = {},
): Promise<HeapGrowth> {
  const { top = 10 } = checkOptions("heapGrowth()", options, { top: integer(1) });
  using beforeFile = new SnapshotFile(absolutePath(beforePath));
  using afterFile = new SnapshotFile(absolutePath(afterPath));
  const first = new HeapCensus(beforeFile);
  await first.read(Infinity);
  const [, before] = first.named();

  using graph = new HeapGraph(afterFile);
  const second = new HeapCensus(afterFile);
  await second.read(first.maxId, (key, edgeCount) => graph.addNode(key, edgeCount));
  await graph.read();
  const [names, after] = second.named();

  const grown = [...after].map(([name, { count, sizeBytes }]) => ({
    name,
    addedCount: count - (before.get(name)?.count ?? 0),
    addedBytes: sizeBytes - (before.get(name)?.sizeBytes ?? 0),
  })).filter(({ addedBytes }) => addedBytes > 0).sort((a, b) => b.addedBytes - a.addedBytes)
    .slice(0, top);
  const paths = graph.commonPaths(grown.map(({ name }) => after.get(name)!.examples), names);
  return {
    beforeBytes: sizeOf(before),
    afterBytes: sizeOf(after),
    classes: grown.map((growth, index) => ({ ...growth, heldBy: paths[index]! })),
  };
}
