import type { Log } from "../../../_internal/log.ts";
import { nowMicros } from "../../../_internal/time.ts";
import { FIRST_USER_OID } from "../catalog/objects.ts";
import type { OpenObjects } from "../external/objects.ts";
import { SqlError } from "../sql_error.ts";
import { currentLsn, withoutFeed } from "../state/change_log.ts";
import { AbortedTransactions, type DatabaseConfig } from "../state/database_state.ts";
import type { Pager } from "../storage/pager.ts";
import type { LinkContainer } from "../system/context.ts";
import type { HostFunction } from "../table_source.ts";
import { type Backend, dropTemporary } from "./backend.ts";
import { Database, type DatabaseImage, type ForkImage } from "./database.ts";
import type { Folder } from "./folder.ts";
import { shareObjects } from "./sharing.ts";
import { type StoredNames, UnknownNames } from "./unknown_names.ts";
import type { Duplex } from "node:stream";

/** The committed state of a cluster at one moment, from which any number of forks start. */
export interface ClusterImage extends
  Readonly<
    Pick<
      Cluster,
      "config" | "next" | "sent" | "storedSettings" | "settings" | "sources" | "functions" | "log"
    >
  > {
  readonly databases: ReadonlyMap<string, ForkImage>;
  /** The rules for unknown names, and what their databases start with. */
  readonly names: { stored: StoredNames; isConfigured: boolean; isSeparated: boolean };
  readonly template: DatabaseImage | undefined;
}

/** The databases of one engine, and what they share. */
export class Cluster {
  /** The database that the engine was opened with. It is never dropped or renamed. */
  readonly first: Database;
  readonly databases = new Map<string, Database>();
  /** The next unused numbers. */
  readonly next = { oid: FIRST_USER_OID, position: 1, loggedBytes: 0, pid: 1, transaction: 1 };
  /** The last LSN that it or any engine of the same origin has sent to a client of a slot. */
  sent = { lsn: 0 };
  readonly startMicros: number;
  /** When `pg_stat_reset_shared()` was last called for each target. */
  readonly resetMicros = new Map<string, number>();
  /** The `system_identifier` of `pg_control_system()`. */
  identifier = Math.floor(Math.random() * 2 ** 53);
  /** The values of ALTER SYSTEM. */
  storedSettings: ReadonlyMap<string, string> = new Map();
  /** The stored settings as of the last reload. */
  settings = this.storedSettings;
  /** The caller's data and functions, by the names that the catalog has for them. */
  sources = new Map<string, OpenObjects>();
  functions = new Map<string, HostFunction>();
  readonly aborted: AbortedTransactions = new AbortedTransactions();
  readonly unknownNames: UnknownNames = new UnknownNames(this);
  folder: Folder | undefined;
  /** The pages of its folder. */
  pager: Pager | undefined;
  /** The pages of another cluster's folder, which a fork reads and does not add to. */
  #borrowed: Pager | undefined;
  log: Log | undefined;
  /** Connects to this cluster by the wire protocol. The engine sets it. */
  openLink: ((needsPassword: boolean) => Duplex) | undefined;
  linkContainer: LinkContainer | undefined;

  constructor(readonly config: DatabaseConfig) {
    this.startMicros = nowMicros(config.clock);
    this.first = this.create(config.database);
  }

  /** `template1` is made when it is first asked for. */
  database(name: string): Database {
    if (name === "template1" && !this.databases.has(name) && !this.first.isClosed) {
      this.create(name);
      this.shareObjects(this.first);
    }
    const database = this.databases.get(name);
    if (!database) throw new SqlError("3D000", `database "${name}" does not exist`);
    return database;
  }

  /** Copies the committed roles and databases from one database's catalog to those of the others. */
  shareObjects(source: Database): void {
    shareObjects(source);
  }

  /** The sessions of all databases. */
  backends(): Backend[] {
    return [...this.databases.values()].flatMap(({ backends }) => [...backends.values()]);
  }

  /** Adds a database that is empty, or starts with the committed state of `template`. */
  create(name: string, template?: DatabaseImage): Database {
    const database = new Database(this, { ...this.config, database: name });
    if (template) {
      database.startFrom(template);
      if (template instanceof Database) database.inheritSizes(template);
      tidyCopy(database, false);
    }
    this.folder?.add(database);
    this.databases.set(name, database);
    return database;
  }

  drop(name: string): void {
    const database = this.databases.get(name)!;
    database.isClosed = true;
    for (const backend of database.backends.values()) backend.close();
    this.databases.delete(name);
    this.unknownNames.noteRemoved(name);
    database.disk?.erase();
    this.folder?.saveCluster();
  }

  rename(from: string, to: string): void {
    const database = this.databases.get(from)!;
    database.config = { ...database.config, database: to };
    this.databases.delete(from);
    this.unknownNames.noteRemoved(from);
    this.databases.set(to, database);
    this.folder?.saveCluster();
  }

  /** Returns a function that brings back the present databases, their names and the stored settings. */
  mark(): () => void {
    const { storedSettings, unknownNames: { stored } } = this;
    const databases = new Map(this.databases);
    return () => {
      this.storedSettings = storedSettings;
      this.unknownNames.stored = stored;
      this.databases.clear();
      for (const [name, database] of databases) {
        database.config = { ...database.config, database: name };
        database.isClosed = this.first.isClosed;
        this.databases.set(name, database);
      }
    };
  }

  /** Returns its committed state. With a folder, the image can be used only while the cluster is open. */
  image(): ClusterImage {
    const { config, sent, storedSettings, settings, log } = this;
    return {
      config,
      next: { ...this.next },
      sent,
      storedSettings,
      settings,
      sources: new Map(this.sources),
      functions: new Map(this.functions),
      log,
      databases: new Map([...this.databases].map(([name, one]) => [name, one.forkImage()])),
      ...this.unknownNames.image(),
    };
  }

  /** A cluster in memory that starts from an image, and with `hasSlots` has its replication slots. */
  static from(image: ClusterImage, hasSlots = true): Cluster {
    const copy = new Cluster(image.config);
    Object.assign(copy.next, image.next);
    // A fork may take the place of another, as in a reset, and that one's clients resume where they were.
    copy.sent = image.sent;
    copy.next.loggedBytes += Math.max(0, image.sent.lsn - currentLsn(image.next));
    copy.aborted.firstKnown = image.next.transaction;
    copy.storedSettings = image.storedSettings;
    copy.sources = new Map(image.sources);
    copy.functions = new Map(image.functions);
    copy.settings = image.settings;
    copy.log = image.log;
    copy.unknownNames.inherit(image);

    for (const [name, source] of image.databases) {
      const database = name === image.config.database ? copy.first : copy.create(name);
      database.startFrom(source);
      database.inheritStatistics(source);
      tidyCopy(database, hasSlots);
    }
    return copy;
  }

  /** A cluster in memory that starts with this one's committed state, and with `hasSlots` its replication slots. */
  fork(hasSlots = true): Cluster {
    const copy = Cluster.from(this.image(), hasSlots);
    copy.#borrowed = this.pager ?? this.#borrowed;
    copy.#borrowed?.retain();
    return copy;
  }

  /** Closes its files. It must be called once, after its sessions have ended. */
  async close(): Promise<void> {
    this.#borrowed?.release();
    await this.folder?.close();
  }
}

/** Takes up or removes the slots of a new copy, and removes the temporary objects of its origin's sessions. */
function tidyCopy(target: Database, hasSlots: boolean): void {
  if (hasSlots) target.feed.load();
  else target.forest = withoutFeed(target.forest);
  dropTemporary(target);
}
