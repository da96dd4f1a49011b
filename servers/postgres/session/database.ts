import { nowMicros } from "../../../_internal/time.ts";
import { Catalog, CATALOG_TREES } from "../catalog/catalog.ts";
import { lazy } from "../catalog/lazy.ts";
import { PUBLIC } from "../catalog/objects.ts";
import { PlanCache } from "../executor/plan_cache.ts";
import { Statistics, type TableStatistics } from "../planner/statistics.ts";
import { ChangeFeed } from "../state/change_feed.ts";
import type {
  Counter,
  DatabaseConfig,
  DatabaseState,
  ExportedSnapshot,
  PreparedTransaction,
} from "../state/database_state.ts";
import { DatabaseCounts, RelationActivity } from "../state/relation_activity.ts";
import { StatementStatistics } from "../state/statement_statistics.ts";
import { LockManager } from "../storage/locks.ts";
import { SerializableTransactions } from "../storage/serializable.ts";
import type { Pager } from "../storage/pager.ts";
import { bytesOfForest, type Forest, NO_WRITES, Snapshot, Writes } from "../storage/versions.ts";
import { systemObjects } from "../system/builtin_objects.ts";
import { Backend } from "./backend.ts";
import type { Cluster } from "./cluster.ts";
import type { Disk } from "./disk.ts";

const initialForest = lazy((): Forest => {
  const writes = new Writes();
  for (const tree of CATALOG_TREES) {
    writes.put(tree, {
      kind: "schema",
      oid: PUBLIC,
      name: "public",
      schema: 0,
      parent: 0,
      comment: "standard public schema",
    });
  }
  return new Snapshot(undefined, writes.current).merged();
});

/** The committed state of a database at one moment. */
export type DatabaseImage =
  & Pick<DatabaseState, "forest" | "counters" | "residentBytes">
  & Pick<Database, "plans" | "lineage">;

/** The same with what a fork needs beyond that to choose the plans that its origin would. */
export interface ForkImage extends DatabaseImage {
  readonly activity: ReadonlyMap<number, RelationActivity>;
  readonly samples: ReadonlyMap<number, TableStatistics>;
}

let nextLineage = 0;

export function newLineage(): number {
  return nextLineage++;
}

/** Everything that the sessions of one database share. */
export class Database implements DatabaseState {
  #forest = initialForest();
  /** The size of the rows that a fork reads from the pages of its origin. */
  #pagedBytes = 0;
  /** Changes with the forest. A session that kept a forest to compare it would keep deleted rows alive. */
  version = 0;
  counters = new Map<number, Counter>();
  readonly next: Cluster["next"];
  disk: Disk | undefined;
  isClosed = false;
  /** The latest time that a session has read, in microseconds. No two statements start at the same one. */
  latestMicros = 0;
  #clockMicros = 0;
  readonly locks = new LockManager();
  readonly serializable = new SerializableTransactions();
  readonly statistics = new Statistics();
  readonly preparedTransactions = new Map<string, PreparedTransaction>();
  readonly exportedSnapshots = new Map<string, ExportedSnapshot>();
  counts = new DatabaseCounts();
  activity = new Map<number, RelationActivity>();
  readonly statements: StatementStatistics;
  readonly feed: ChangeFeed = new ChangeFeed(this);
  readonly backends = new Map<number, Backend>();
  /** One for all databases of an engine and of its forks, so that they share its bound too. */
  plans: PlanCache;
  /** The same for a database and its copies, whose plans may serve each other. */
  lineage: number = newLineage();

  constructor(readonly cluster: Cluster, public config: DatabaseConfig) {
    this.next = cluster.next;
    this.plans = (cluster.first as Database | undefined)?.plans ?? new PlanCache();
    this.statements = new StatementStatistics(nowMicros(config.clock));
  }

  /** The committed tables, indexes and catalog. */
  get forest(): Forest {
    return this.#forest;
  }

  set forest(forest: Forest) {
    this.#forest = forest;
    this.version++;
  }

  get pager(): Pager | undefined {
    return this.cluster.pager;
  }

  get residentBytes(): number {
    return this.pager ? 0 : Math.max(0, bytesOfForest(this.forest) - this.#pagedBytes);
  }

  /** The clock's time in microseconds. The sessions' time goes back and freezes with the clock. */
  readClock(): number {
    const { clock } = this.config;
    const micros = nowMicros(clock);
    if (micros < this.#clockMicros || clock.isFrozen) this.latestMicros = micros - 1;
    return this.#clockMicros = micros;
  }

  committedCatalog(): Catalog {
    return Catalog.of(new Snapshot(this.forest, NO_WRITES), systemObjects(this.config.version));
  }

  /** Starts a session of the first role without a client. */
  connect(): Backend {
    return new Backend(this);
  }

  /** Leaves room for a row type and its array. */
  newOid(): number {
    return (this.next.oid += 3) - 3;
  }

  setCounter(id: number, counter: Counter): void {
    this.counters.set(id, counter);
    this.disk?.changedCounters.add(id);
  }

  /** Commits changes that are not part of any transaction. */
  store(change: (writes: Writes) => void): void {
    const { pager } = this;
    const writes = new Writes(pager && { pager, forest: () => this.forest, spilled() {} });
    change(writes);
    if (writes.current.size === 0) return;
    this.disk?.write(this.committedCatalog(), writes.freeze());
    this.forest = new Snapshot(this.forest, writes.freeze()).merged();
  }

  image(): DatabaseImage {
    const { forest, residentBytes, plans, lineage } = this;
    return { forest, counters: new Map(this.counters), residentBytes, plans, lineage };
  }

  forkImage(): ForkImage {
    const samples = this.statistics.samplesIn(this.committedCatalog());
    return { ...this.image(), activity: RelationActivity.copyAll(this.activity), samples };
  }

  /** Takes over the statistics of the database whose committed state it has. */
  inheritStatistics({ activity, samples }: ForkImage): void {
    this.activity = RelationActivity.copyAll(activity);
    this.statistics.inherit(this.committedCatalog(), samples);
  }

  /** The sizes in `pg_class` are copied with a template, though its counters are not. */
  inheritSizes(template: Database): void {
    for (const [oid, { size, everInserted }] of template.activity) {
      Object.assign(RelationActivity.of(this, oid), { size, everInserted });
    }
  }

  /** Takes over the committed state of another database. No row is copied. */
  startFrom(template: DatabaseImage): void {
    this.forest = template.forest;
    this.#pagedBytes = bytesOfForest(template.forest) - template.residentBytes;
    this.counters = new Map(template.counters);
    this.plans = template.plans;
    this.lineage = template.lineage;
  }
}
