import { join, resolve } from "@std/path";
import { statSync } from "node:fs";
import { Inventory, type Loss } from "../../../_internal/disk/inventory.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type Column, type Database, integer, sql, sqlite, table, text } from "../../../orm/mod.ts";
import { ormPage } from "./page.ts";
import { runFirstStart, type Script, scriptError } from "../../stack/first_start.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { FILE_NAME, SQLITE } from "./definition.ts";

const artists = table("artists", {
  id: integer().primaryKey(),
  name: text().notNull().unique(),
});
const albums = table("albums", {
  id: integer().primaryKey(),
  title: text().notNull(),
  year: integer().notNull(),
  artistId: integer().notNull().named("artist_id").references((): Column => artists.id, {
    onDelete: "cascade",
  }),
}, (t) => ({ indexes: [{ columns: [t.artistId] }] }));

const SAMPLE_ARTISTS = ["Nina Simone", "Kraftwerk", "Miriam Makeba", "Django Reinhardt"];
const SAMPLE_ALBUMS: readonly (readonly [title: string, year: number, artistId: number])[] = [
  ["Pastel Blues", 1965, 1],
  ["Autobahn", 1974, 2],
  ["Die Mensch-Maschine", 1978, 2],
  ["Computerwelt", 1981, 2],
  ["Pata Pata", 1967, 3],
  ["Djangology", 1961, 4],
];

/** Options of {@linkcode ormService}. */
export interface OrmServiceOptions {
  /** Whether a new database gets sample tables; true by default. */
  samples?: boolean;
  /** SQL files, or folders of them, that run at the first start. */
  init?: readonly string[];
}

/**
 * A service that keeps a SQLite database in the folder `orm` of the data folder, with a few rows to
 * begin with, and as a page of the console: tables, rows, and a box for statements. Other programs
 * may use the file meanwhile.
 */
export function ormService(options: OrmServiceOptions = {}): Service {
  return new OrmService(SQLITE, options);
}

class OrmService extends DefinedService<OrmServiceOptions> {
  readonly page: ConsolePage = ormPage(() => this.#open);
  #open: { db: Database; path: string } | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const folder = resolve(context.dataDir, this.name);
    const { init, samples = true } = this.options;
    await runFirstStart({ folder, init, extension: ".sql", fill: runScripts, log: context.log });
    makePrivateFolder(folder);
    const path = join(folder, FILE_NAME);
    const inventory = openInventory(folder);
    using _closed = { [Symbol.dispose]: () => inventory.close() };
    // In a thread of its own: the page of a large table must not stop the other services.
    const db = sqlite(path, { workers: 1 });
    try {
      if (samples) await fill(db);
      // SQLite notices a file that is cut short when it first reads it.
      await db.query(sql`SELECT 1 FROM sqlite_master LIMIT 1`).catch((cause) => {
        throw new Error(`Cannot read ${path}: ${cause.message}; restore a backup`, { cause });
      });
      if (statSync(path, { throwIfNoEntry: false })?.size) inventory.synced(FILE_NAME, 1);
    } catch (error) {
      await db.close();
      throw error;
    }
    this.#open = { db, path };
    return this.endpointsAt(context);
  }

  async check(): Promise<void> {
    await this.#open?.db.query(sql`SELECT 1`);
  }

  /** Through a connection of its own, so that the page goes on working. */
  async backup(folder: string): Promise<void> {
    if (this.#open === undefined) throw new Error("the database is not open");
    await using db = sqlite(this.#open.path, { workers: 1 });
    await db.run(sql`VACUUM INTO ${join(folder, FILE_NAME)}`);
  }

  async verify(): Promise<void> {
    const rows = await this.#open?.db.query<{ integrity_check: string }>(
      sql`PRAGMA integrity_check`,
    );
    const problem = rows?.[0]?.integrity_check;
    if (problem !== undefined && problem !== "ok") throw new Error(problem);
  }

  protected override async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.db.close();
  }
}

/** SQLite takes a missing or empty file for a new database. Other programs may change its size. */
function openInventory(folder: string): Inventory {
  const refuse = ({ path, foundBytes }: Loss): Error =>
    new Error(
      `${path} is ${foundBytes === undefined ? "missing" : "empty"}; restore a backup, ` +
        `or remove ${folder} to begin with a new database`,
    );
  return Inventory.open({ folder, lock: { release() {} }, refuse });
}

async function runScripts(folder: string, scripts: readonly Script[]): Promise<void> {
  for (const { path, text } of scripts) {
    await using db = sqlite(join(folder, FILE_NAME));
    // BEGIN fails if the script has left a transaction open, which closing would roll back.
    await db.script(`${text}\n;BEGIN; COMMIT`).catch((error) => {
      throw scriptError(path, error);
    });
  }
}

/** Puts the sample into a file that is new. What an operator has removed stays away. */
async function fill(db: Database): Promise<void> {
  await db.transaction(async (tx) => {
    const [state] = await tx.query<{ user_version: number }>(sql`PRAGMA user_version`);
    const tables = await tx.query(sql`SELECT 1 FROM sqlite_master LIMIT 1`);
    if (state?.user_version !== 0 || tables.length > 0) return;
    await tx.createTables(artists, albums);
    await tx.insert(artists).values(SAMPLE_ARTISTS.map((name) => ({ name }))).run();
    await tx.insert(albums).values(
      SAMPLE_ALBUMS.map(([title, year, artistId]) => ({ title, year, artistId })),
    ).run();
    await tx.run(sql`PRAGMA user_version = 1`);
  });
}
