/** The objects of a heap snapshot by class, and the shortest paths from its root to them. */
import { join } from "@std/path";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../_internal/partition_point.ts";
import { DiskArray } from "./_disk_array.ts";
import type { SnapshotFile } from "./_snapshot_file.ts";

export interface ClassTotal {
  count: number;
  sizeBytes: number;
  /** A uniform sample of its objects that are newer than the earlier snapshot, and their number. */
  examples: number[];
  newCount: number;
}

/** Objects of these types are grouped by their name, all others by their type. */
const NAMED_TYPES = ["object", "native", "closure", "synthetic"];
const INDEXED_EDGES = ["element", "hidden"];
/** They hold what the running code or the compiler is using, so any other path says more. */
const PASSING_ROOTS = ["(Handle scope)", "(Stack roots)", "(Strong roots)", "(Relocatable)"];
const MAX_ROOTS = 64;
const MAX_EXAMPLES = 32;
const MAX_CLASSES = 500_000;
const MAX_PATH_STEPS = 20_000;
const SHOWN_STEPS = 8;
/** A class is `name * TYPE_SLOTS + type`. */
const TYPE_SLOTS = 32;
const NONE = 0xffff_ffff;
const MIB = 2 ** 20;

/** The nodes of a snapshot, summed by class. */
export class HeapCensus {
  maxId = 0;
  readonly #file: SnapshotFile;
  readonly #totals = new Map<number, ClassTotal>();

  constructor(file: SnapshotFile) {
    this.#file = file;
  }

  /** Reads the nodes. Those with an id above `lastOldId` are new. */
  async read(lastOldId: number, keep?: (key: number, edgeCount: number) => void): Promise<void> {
    const file = this.#file;
    const [type, name, id, size, edges] = ["type", "name", "id", "self_size", "edge_count"]
      .map((field) => file.column(file.nodes, field)) as [number, number, number, number, number];
    const isNamed = file.nodes.types.map((one) => NAMED_TYPES.includes(one));
    const newTotal = () => {
      if (this.#totals.size >= MAX_CLASSES) {
        throw file.error("too_large", "it has too many classes");
      }
      return { count: 0, sizeBytes: 0, examples: [], newCount: 0 };
    };
    await file.records("nodes", (record, index) => {
      const key = (isNamed[record[type]!] ? record[name]! * TYPE_SLOTS : 0) + record[type]!;
      const total = getOrInsert<number, ClassTotal>(this.#totals, key, newTotal);
      total.count++;
      total.sizeBytes += record[size]!;
      // Even ids belong to the runtime's native objects, and follow a series of their own.
      if (record[id]! % 2 === 1) this.maxId = Math.max(this.maxId, record[id]!);
      keep?.(key, record[edges]!);
      if (record[id]! <= lastOldId) return;
      const seen = total.newCount++;
      // Reservoir sampling, with a hash for a die so that the report is the same every time.
      const slot = seen < MAX_EXAMPLES ? seen : (Math.imul(index, 0x9e3779b1) >>> 0) % (seen + 1);
      if (slot < MAX_EXAMPLES) total.examples[slot] = index;
    });
  }

  /** Reads the names, which end the file. Returns the name of each class, and the totals by name. */
  named(): [names: Map<number, string>, totals: Map<string, ClassTotal>] {
    const keys = [...this.#totals.keys()];
    const strings = this.#file.strings(new Set(keys.map((key) => Math.floor(key / TYPE_SLOTS))));
    const names = new Map<number, string>();
    const totals = new Map<string, ClassTotal>();
    for (const [key, total] of this.#totals) {
      const type = this.#file.nodes.types[key % TYPE_SLOTS] ?? "unknown";
      const text = strings.get(Math.floor(key / TYPE_SLOTS))!;
      const name = !NAMED_TYPES.includes(type)
        ? `(${type})`
        : type === "closure"
        ? `${text || "(anonymous)"}()`
        : text;
      names.set(key, name);
      const sum = getOrInsert(totals, name, () => total);
      if (sum === total) continue;
      sum.count += total.count;
      sum.sizeBytes += total.sizeBytes;
      sum.examples.push(...total.examples);
    }
    return [names, totals];
  }
}

/** A step of a path: the class of an object, and the name of its reference, if that has one. */
type Step = [key: number, name: number];

/** The references of a snapshot. It keeps 8 bytes for each node in memory, and the rest on disk. */
export class HeapGraph implements Disposable {
  readonly #file: SnapshotFile;
  readonly #resources = new DisposableStack();
  readonly #classes: DiskArray;
  readonly #targets: DiskArray;
  readonly #edgeNames: DiskArray;
  readonly #queue: DiskArray;
  readonly #firstEdges: Uint32Array;
  /** For each node, the edge by which the shortest path from the root arrives. */
  readonly #arrivals: Uint32Array;

  constructor(file: SnapshotFile) {
    const folder = Deno.makeTempDirSync({ prefix: "groundwork-heap-" });
    this.#resources.defer(() => Deno.removeSync(folder, { recursive: true }));
    const array = (name: string, cacheBytes: number) =>
      this.#resources.use(new DiskArray(join(folder, name), cacheBytes));
    this.#file = file;
    this.#classes = array("classes", MIB);
    this.#targets = array("targets", 32 * MIB);
    this.#edgeNames = array("names", MIB);
    this.#queue = array("queue", 4 * MIB);
    this.#firstEdges = new Uint32Array(file.nodes.count + 1);
    this.#arrivals = new Uint32Array(file.nodes.count).fill(NONE);
  }

  addNode(key: number, edgeCount: number): void {
    const index = this.#classes.length;
    this.#firstEdges[index + 1] = this.#firstEdges[index]! + edgeCount;
    this.#classes.push(key);
  }

  /** Reads the edges, and searches the graph breadth first. */
  async read(): Promise<void> {
    const file = this.#file;
    const { nodes, edges } = file;
    if (this.#firstEdges[nodes.count] !== edges.count) {
      throw file.error("malformed", "its nodes and its header disagree on the number of edges");
    }
    const [type, name, to] = ["type", "name_or_index", "to_node"]
      .map((field) => file.column(edges, field)) as [number, number, number];
    const weak = edges.types.indexOf("weak");
    const isIndexed = edges.types.map((one) => INDEXED_EDGES.includes(one));
    await file.records("edges", (record) => {
      const target = record[to]! / nodes.fields.length;
      if (!Number.isInteger(target) || target >= nodes.count) {
        throw file.error("malformed", "an edge leads to a node that it does not have");
      }
      // A weak reference holds nothing, which is the same as holding the root.
      this.#targets.push(record[type] === weak ? 0 : target);
      this.#edgeNames.push(isIndexed[record[type]!] ? NONE : record[name]!);
    });
    if (nodes.count === 0) return;
    const passing = this.#passingRoots();
    const postponed: number[] = [];
    let at = 0;
    const search = async () => {
      for (; at < this.#queue.length; at++) {
        const node = this.#queue.at(at);
        if (passing.has(node)) postponed.push(node);
        else this.#visit(node);
        if (at % 4_096 === 0) await turnIfDue(4_096);
      }
    };
    this.#visit(0);
    await search();
    for (const node of postponed) this.#visit(node);
    await search();
  }

  /** Finds the {@linkcode PASSING_ROOTS}, which V8 lists right after the root. */
  #passingRoots(): Set<number> {
    const length = Math.min(this.#classes.length, MAX_ROOTS);
    const nodes = Array.from({ length }, (_, node) => node);
    const synthetic = this.#file.nodes.types.indexOf("synthetic");
    const nameOf = (node: number) => Math.floor(this.#classes.at(node) / TYPE_SLOTS);
    const roots = nodes.filter((node) => this.#classes.at(node) % TYPE_SLOTS === synthetic);
    const names = this.#file.strings(new Set(roots.map(nameOf)));
    return new Set(roots.filter((node) => PASSING_ROOTS.includes(names.get(nameOf(node))!)));
  }

  #visit(node: number): void {
    for (let edge = this.#firstEdges[node]!; edge < this.#firstEdges[node + 1]!; edge++) {
      const target = this.#targets.at(edge);
      if (target === 0 || this.#arrivals[target] !== NONE) continue;
      this.#arrivals[target] = edge;
      this.#queue.push(target);
    }
  }

  #ownerOf(edge: number): number {
    return partitionPoint(1, this.#arrivals.length, (at) => this.#firstEdges[at]! <= edge) - 1;
  }

  /** The last steps to a node, the outermost first. The links of a list count as one. */
  #pathTo(node: number): Step[] {
    const steps = new Map<string, Step>();
    for (let left = MAX_PATH_STEPS; left > 0 && steps.size < SHOWN_STEPS; left--) {
      const edge = this.#arrivals[node]!;
      if (edge === NONE || (node = this.#ownerOf(edge)) === 0) break;
      const step: Step = [this.#classes.at(node), this.#edgeNames.at(edge)];
      steps.set(step.join(), step);
    }
    return [...steps.values()].reverse();
  }

  /** For each group of nodes, describes the path that most of them share. */
  commonPaths(groups: readonly number[][], classNames: ReadonlyMap<number, string>): string[][] {
    const paths = groups.map((nodes) => nodes.map((node) => this.#pathTo(node)));
    const wanted = paths.flat(2).map(([, name]) => name).filter((name) => name !== NONE);
    const strings = this.#file.strings(new Set(wanted));
    const describe = ([key, name]: Step) => {
      const owner = classNames.get(key)!.replace(/^system \/ Context.*/, "(scope)");
      const reference = strings.get(name) ?? "0";
      // The slots of a table have numbers for names.
      return /^\d/.test(reference) ? `${owner}[]` : `${owner}.${reference}`;
    };
    return paths.map((group) => {
      const texts = group.map((path) => path.map(describe)).filter(({ length }) => length > 0);
      const alike = [...Map.groupBy(texts, (path) => path.join("\0")).values()];
      return alike.sort((a, b) => b.length - a.length)[0]?.[0] ?? [];
    });
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}
