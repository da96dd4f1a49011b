import { join, resolve } from "@std/path";
import { Database, DatabaseLockedError } from "../../../kv/mod.ts";
import { kvPage } from "./page.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { logOf } from "../../stack/service_log.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { KV } from "./definition.ts";

/** Options of {@linkcode kvService}. */
export interface KvServiceOptions {
  /**
   * Whether a new store gets a few sample entries.
   *
   * @default {true}
   */
  samples?: boolean;
}

/**
 * A service that opens a key-value store in the folder `kv` of the data folder, with a few entries to
 * begin with, and as a page of the console. While it runs, no other program can write to the store.
 */
export function kvService(options: KvServiceOptions = {}): Service {
  return new KvService(KV, options);
}

class KvService extends DefinedService<KvServiceOptions> {
  readonly page: ConsolePage = kvPage(() => this.#open);
  #open: { db: Database; path: string } | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const path = join(resolve(context.dataDir), this.name);
    let db: Database;
    try {
      const { memoryBytes, isMemoryChosen } = context;
      const log = logOf(context, this.name);
      db = await Database.open(path, { log, ...isMemoryChosen && memoryBytes && { memoryBytes } });
    } catch (error) {
      if (error instanceof DatabaseLockedError) {
        const holder = error.pid === undefined ? "another process" : `process ${error.pid}`;
        throw new Error(`${holder} has ${path} open; stop it, or choose another folder`, {
          cause: error,
        });
      }
      throw error;
    }
    try {
      if (this.options.samples ?? true) await fill(db);
    } catch (error) {
      await db.close();
      throw error;
    }
    this.#open = { db, path };
    return this.endpointsAt(context);
  }

  /** After a failed sync the store takes no writes until it is opened again, which the stack does. */
  async check(): Promise<void> {
    const open = this.#open;
    const failure = open?.db.failure;
    if (open === undefined || failure === undefined) return;
    this.#open = undefined;
    await open.db.close().catch(() => {});
    this.ended();
    throw failure;
  }

  stats(): Record<string, number> {
    const stats = this.#open?.db.stats();
    if (stats === undefined) return {};
    const { levels, memtable, blockCache } = stats;
    return {
      disk_bytes: levels.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      memory_bytes: memtable.sizeBytes + blockCache.sizeBytes,
    };
  }

  async backup(folder: string): Promise<void> {
    if (this.#open === undefined) throw new Error("the store does not run");
    await this.#open.db.checkpoint(folder);
  }

  async verify(): Promise<void> {
    const report = await this.#open?.db.verify();
    const first = report?.problems[0];
    if (first !== undefined) throw first;
  }

  protected override async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.db.close();
  }
}

const PLANETS: readonly (readonly [name: string, moons: number, radiusKm: number])[] = [
  ["mercury", 0, 2439.7],
  ["venus", 0, 6051.8],
  ["earth", 1, 6371],
  ["mars", 2, 3389.5],
  ["jupiter", 97, 69911],
  ["saturn", 274, 58232],
  ["uranus", 29, 25362],
  ["neptune", 16, 24622],
];

/** Puts the sample into a database that is new. What an operator has removed stays away. */
async function fill(db: Database): Promise<void> {
  if (db.sequence > 0) return;
  const planets = db.namespace("planets", { keyEncoding: "utf8", valueEncoding: "json" });
  const radii = db.namespace("radii", { keyEncoding: "tuple", valueEncoding: "utf8" });
  await db.write(PLANETS.flatMap(([name, moons, radiusKm]) => [
    planets.putOperation(name, { moons, radiusKm }),
    radii.putOperation([radiusKm, name], name),
  ]));
}
