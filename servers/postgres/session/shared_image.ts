// The image of a cluster, in a form that a message carries to another thread of the process. All that can be
// large is in a `SharedFile`, so the message is small. Nothing in it is stored.
//
//   a tree      its nodes and large values, as in a folder (see storage/node.ts)
//   an object   of the catalog, as JSON
//   a catalog   JSON: the place of each object
//   a forest    JSON: a `ForestRecord`
//   a sample    a leaf with the rows
//
// Each of these is immutable, and is written once. A later image therefore costs only what has changed, and
// a reader finds the same objects in it, so its plans stay valid.
import { Buffer } from "node:buffer";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { invariant } from "../../../_internal/invariant.ts";
import type { Log } from "../../../_internal/log.ts";
import { heapGuard } from "../../../_internal/memory.ts";
import { systemClock } from "../../../_internal/time.ts";
import { BY_OID, CATALOG_TREES } from "../catalog/catalog.ts";
import type { CatalogObject } from "../catalog/objects.ts";
import { PlanCache } from "../executor/plan_cache.ts";
import { TableStatistics } from "../planner/statistics.ts";
import type { DatabaseConfig } from "../state/database_state.ts";
import { collect, fromSorted } from "../storage/btree.ts";
import { type Item, PagedTuple, type Tuple } from "../storage/items.ts";
import { Node, PageEncoder, readPage } from "../storage/node.ts";
import { PageCache } from "../storage/page_cache.ts";
import type { Page, PageFile } from "../storage/page_file.ts";
import { SharedFile } from "../storage/shared_file.ts";
import { copyValues } from "../storage/tree_pages.ts";
import { type Forest, isCatalog, treeOf, withTrees } from "../storage/versions.ts";
import type { ClusterImage } from "./cluster.ts";
import { type DatabaseImage, type ForkImage, newLineage } from "./database.ts";

/** A writer begins a new file when its own is this much larger than twice its largest image. */
const SLACK_BYTES = 64 * 2 ** 20;
/** The share of the heap that a reader's decoded pages may take. */
const CACHE_SHARE = 1 / 4;

/** A page without its file. */
type Place = [
  offset: number,
  sizeBytes: number,
  checksum: number,
  treeBytes: number,
  valueBytes: number,
];
type Steps<Result> = Generator<void, Result>;

interface ForestRecord {
  catalog: Place;
  trees: { id: number; root: Place; size: number; bytes: number }[];
}

interface SharedDatabase extends Pick<DatabaseImage, "counters" | "lineage"> {
  forest: Place;
}

interface SharedFork extends SharedDatabase, Pick<ForkImage, "activity"> {
  samples: Map<number, { rows: number; place: Place }>;
}

/** A {@linkcode ClusterImage} that can be posted to another thread. */
export interface SharedImage
  extends Pick<ClusterImage, "next" | "sent" | "storedSettings" | "settings" | "names"> {
  file: { id: number; buffers: SharedArrayBuffer[] };
  config: Omit<DatabaseConfig, "clock">;
  databases: Map<string, SharedFork>;
  template: SharedDatabase | undefined;
}

function placeOf({ offset, sizeBytes, checksum, treeBytes, valueBytes }: Page): Place {
  return [offset, sizeBytes, checksum, treeBytes, valueBytes];
}

function treeBytesOf([, , , treeBytes]: Place): number {
  return treeBytes;
}

class FileWriter {
  readonly #memory = new SharedFile();
  readonly #file = this.#memory.open(new PageCache(0));
  readonly #encoder = new PageEncoder();
  /** The nodes keep no page themselves, or this thread would read them from there too. */
  readonly #pages = new WeakMap<object, Page>();
  #largestImageBytes = 0;

  constructor(readonly id: number) {}

  /** Whether most of the file is of use to no image. */
  get isWasteful(): boolean {
    return this.#largestImageBytes > 0 &&
      this.#file.sizeBytes > 2 * this.#largestImageBytes + SLACK_BYTES;
  }

  *image(image: ClusterImage): Steps<SharedImage> {
    const { next, sent, storedSettings, settings, names, config: { clock: _, ...config } } = image;
    const databases = new Map<string, SharedFork>();
    for (const [name, database] of image.databases) {
      databases.set(name, yield* this.#fork(database));
    }
    const template = image.template && (yield* this.#database(image.template));
    this.#file.flush();

    const forests = [...databases.values(), ...template ? [template] : []];
    const imageBytes = forests.reduce((sum, { forest }) => sum + treeBytesOf(forest), 0);
    this.#largestImageBytes = Math.max(this.#largestImageBytes, imageBytes);
    const file = { id: this.id, buffers: this.#memory.buffers };
    return { file, config, next, sent, storedSettings, settings, names, databases, template };
  }

  *#fork(image: ForkImage): Steps<SharedFork> {
    const samples: SharedFork["samples"] = new Map();
    for (const [oid, statistics] of image.samples) {
      if (!this.#pages.has(statistics)) yield this.#addSample(statistics);
      samples.set(oid, { rows: statistics.rows, place: placeOf(this.#pages.get(statistics)!) });
    }
    return { ...yield* this.#database(image), activity: image.activity, samples };
  }

  #addSample(statistics: TableStatistics): void {
    const tuples = statistics.sample().map((row) => new PagedTuple(0, 0, 0, row, undefined));
    this.#pages.set(statistics, this.#encoder.leaf(tuples, this.#file).appendTo(this.#file));
  }

  *#database({ forest, counters, lineage }: DatabaseImage): Steps<SharedDatabase> {
    if (!this.#pages.has(forest!)) yield* this.#addForest(forest);
    return { forest: placeOf(this.#pages.get(forest!)!), counters, lineage };
  }

  *#addForest(forest: Forest): Steps<void> {
    const record: ForestRecord = { catalog: this.#catalog(forest), trees: [] };
    let belowBytes = treeBytesOf(record.catalog);
    for (const { id, tree, bytes } of collect(forest)) {
      if (isCatalog(id)) continue;
      const page = this.#pages.get(tree!) ?? (yield* this.#addNode(tree as Node<Item>));
      record.trees.push({ id, root: placeOf(page), size: tree!.size, bytes });
      belowBytes += page.treeBytes + page.valueBytes;
    }
    this.#addJson(forest!, record, belowBytes);
  }

  #catalog(forest: Forest): Place {
    const tree = treeOf(forest, BY_OID) ?? BY_OID;
    const known = this.#pages.get(tree);
    if (known) return placeOf(known);

    const pages = collect(treeOf(forest, BY_OID))
      .map((object) => this.#pages.get(object) ?? this.#addJson(object, object));
    const belowBytes = pages.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return placeOf(this.#addJson(tree, pages.map(placeOf), belowBytes));
  }

  /** It yields after each inner node and each large value. */
  *#addNode(node: Node<Item>): Steps<Page> {
    const items = node.items(), { children } = node;
    if (!children) return yield* this.#addLeaf(node, items);

    const stored = [];
    for (const child of children) {
      const page = this.#pages.get(child) ?? (yield* this.#addNode(child));
      stored.push({ page, size: child.size });
    }
    const page = this.#encoder.inner(items, stored).appendTo(this.#file);
    this.#pages.set(node, page);
    yield;
    return page;
  }

  *#addLeaf(node: Node<Item>, items: Item[]): Steps<Page> {
    if (node.page?.valueBytes !== 0) yield* copyValues(items, this.#file);
    const page = this.#encoder.leaf(items, this.#file).appendTo(this.#file);
    this.#pages.set(node, page);
    return page;
  }

  #addJson(source: object, record: unknown, belowBytes = 0): Page {
    const page = this.#file.append(Buffer.from(JSON.stringify(record)), belowBytes);
    this.#pages.set(source, page);
    return page;
  }
}

/** Prepares images for other threads. */
export class ImageWriter {
  #writer = new FileWriter(0);

  /**
   * Writes what earlier images did not have, in steps of about a thousand rows. The caller may stop after any
   * step, and the next call goes on from there.
   */
  write(image: ClusterImage): Steps<SharedImage> {
    invariant(image.sources.size + image.functions.size === 0, "code cannot go to another thread");
    if (this.#writer.isWasteful) this.#writer = new FileWriter(this.#writer.id + 1);
    return this.#writer.image(image);
  }
}

class FileReader {
  readonly memory = new SharedFile();
  readonly #file: PageFile = this.memory.open(new PageCache(heapGuard.limitBytes * CACHE_SHARE));
  /** By offset. All forks on this thread share them, and so what has been decoded under a root. */
  readonly #decoded = new Map<number, unknown>();

  constructor(readonly id: number) {}

  forest(place: Place): Forest {
    return this.#once(place, () => {
      const { catalog, trees } = this.#json<ForestRecord>(place);
      const entries = trees.map(({ id, root, size, bytes }) => (
        { id, bytes, tree: this.#once(root, () => Node.at(this.#pageAt(root), size)) }
      ));
      return withTrees(this.#catalog(catalog), entries);
    });
  }

  statistics(place: Place, rows: number): TableStatistics {
    const read = () => (readPage(this.#pageAt(place)).items as Tuple[]).map(({ values }) => values);
    return this.#once(place, () => new TableStatistics(rows, read));
  }

  /** Returns a forest with only the trees of a catalog. */
  #catalog(place: Place): Forest {
    return this.#once(place, () => {
      const objects = this.#json<Place[]>(place)
        .map((object) => this.#once(object, () => this.#json<CatalogObject>(object)));
      const entries = CATALOG_TREES.map(({ id, compare }) => (
        { id, tree: fromSorted(objects.toSorted(compare)), bytes: 0 }
      ));
      return withTrees(undefined, entries);
    });
  }

  #once<T>([offset]: Place, decode: () => T): T {
    return getOrInsert(this.#decoded, offset, decode) as T;
  }

  #json<T>(place: Place): T {
    return JSON.parse(this.#file.read(this.#pageAt(place)).toString());
  }

  #pageAt([offset, sizeBytes, checksum, treeBytes, valueBytes]: Place): Page {
    return { file: this.#file, offset, sizeBytes, checksum, treeBytes, valueBytes };
  }
}

/** Takes up the images of one {@linkcode ImageWriter}. Rows are decoded when a statement needs them. */
export class ImageReader {
  readonly #log: Log | undefined;
  readonly #plans = new PlanCache();
  /** This thread's number for each of the writer's. */
  readonly #lineages = new Map<number, number>();
  #reader: FileReader | undefined;

  constructor(log?: Log) {
    this.#log = log;
  }

  read({ file, config, databases, template, ...rest }: SharedImage): ClusterImage {
    if (this.#reader?.id !== file.id) this.#reader = new FileReader(file.id);
    this.#reader.memory.follow(file.buffers);

    return {
      ...rest,
      config: { ...config, clock: systemClock },
      databases: new Map([...databases].map(([name, database]) => [name, this.#fork(database)])),
      template: template && this.#database(template),
      sources: new Map(),
      functions: new Map(),
      log: this.#log,
    };
  }

  #fork(shared: SharedFork): ForkImage {
    const samples = new Map<number, TableStatistics>();
    for (const [oid, { place, rows }] of shared.samples) {
      samples.set(oid, this.#reader!.statistics(place, rows));
    }
    return { ...this.#database(shared), activity: shared.activity, samples };
  }

  #database({ forest, counters, lineage }: SharedDatabase): DatabaseImage {
    return {
      forest: this.#reader!.forest(forest),
      counters,
      residentBytes: 0,
      plans: this.#plans,
      lineage: getOrInsert(this.#lineages, lineage, newLineage),
    };
  }
}
