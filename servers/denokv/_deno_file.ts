/** The SQLite file of `Deno.openKv(path)` and of denokv, at version 3 of its schema. */
import { concat } from "@std/bytes";
import { clientKey, storedKey } from "../kv_connect/internal.ts";
import type { Saved } from "./_backup.ts";
import type { Entry } from "./_requests.ts";
import { ShardedError } from "./store/sharded_error.ts";
import { whyNoSqlite } from "../../_internal/runtime.ts";

const SCHEMA_VERSION = 3;
const SCHEMA = `
  CREATE TABLE migration_state (k INTEGER NOT NULL PRIMARY KEY, version INTEGER NOT NULL);
  INSERT INTO migration_state VALUES (0, ${SCHEMA_VERSION});
  CREATE TABLE data_version (k INTEGER PRIMARY KEY, version INTEGER NOT NULL, seq INTEGER NOT NULL DEFAULT 0);
  CREATE TABLE kv (
    k BLOB PRIMARY KEY, v BLOB NOT NULL, v_encoding INTEGER NOT NULL, version INTEGER NOT NULL,
    seq INTEGER NOT NULL DEFAULT 0, expiration_ms INTEGER NOT NULL DEFAULT -1
  ) WITHOUT ROWID;
  CREATE INDEX kv_expiration_ms_idx ON kv (expiration_ms);
  ${
  [["queue", "ts"], ["queue_running", "deadline"]].map(([table, time]) =>
    `CREATE TABLE ${table} (
      ${time} INTEGER NOT NULL, id TEXT NOT NULL, data BLOB NOT NULL, backoff_schedule TEXT NOT NULL,
      keys_if_undelivered BLOB NOT NULL, PRIMARY KEY (${time}, id)
    );`
  ).join("\n")
}`;
const PAGE_ENTRIES = 1_000;
const PAGE_BYTES = 2 ** 20;

/** Yields the entries of a file as of one moment. It refuses a file with queued messages, which would be lost. */
export async function* readDenoFile(
  path: string,
  prefix: Uint8Array,
): AsyncGenerator<readonly Saved[]> {
  const { DatabaseSync } = await loadSqlite();
  const refuse = (reason: string, cause?: unknown): never => {
    throw new ShardedError("invalid_argument", `Cannot import ${path}: ${reason}`, { cause });
  };
  await Deno.stat(path);
  const db = new DatabaseSync(path, { readOnly: true });
  try {
    const valueOf = (query: string) => {
      try {
        return db.prepare(`SELECT (${query}) AS value`).get()!.value;
      } catch (error) {
        return refuse("it is not a Deno KV file", error);
      }
    };
    db.exec("BEGIN");
    if (valueOf("SELECT version FROM migration_state") !== SCHEMA_VERSION) {
      refuse(`its schema is not version ${SCHEMA_VERSION}`);
    }
    if (valueOf("SELECT 1 FROM queue UNION SELECT 1 FROM queue_running") !== null) {
      refuse("it holds queued messages; let listenQueue() finish them");
    }
    // `iterate()` would hide an error in the middle of the table.
    const next = db.prepare(
      `SELECT k, v, v_encoding, min(expiration_ms, ${Number.MAX_SAFE_INTEGER}) AS expiry
       FROM kv WHERE k > coalesce(?, x'') ORDER BY k LIMIT 100`,
    );
    let [page, sizeBytes, last]: [Saved[], number, Uint8Array | null] = [[], 0, null];
    for (let rows = next.all(last); rows.length > 0; rows = next.all(last)) {
      for (const { k, v, v_encoding, expiry } of rows) {
        const key = storedKey(prefix, last = k as Uint8Array);
        const value = concat([Uint8Array.of(v_encoding as number), v as Uint8Array]);
        page.push({ key, value, expiresAt: Math.max(0, expiry as number) });
        if (page.length < PAGE_ENTRIES && (sizeBytes += key.length + value.length) < PAGE_BYTES) {
          continue;
        }
        yield page;
        [page, sizeBytes] = [[], 0];
      }
    }
    if (page.length > 0) yield page;
  } finally {
    db.close();
  }
}

/** Fills an empty file. Entries keep their versionstamps. */
export async function writeDenoFile(
  path: string,
  prefix: Uint8Array,
  pages: AsyncIterable<readonly Entry[]>,
): Promise<void> {
  const { DatabaseSync } = await loadSqlite();
  const db = new DatabaseSync(path);
  try {
    db.exec(`BEGIN; ${SCHEMA}`);
    const insert = db.prepare("INSERT INTO kv VALUES (?, coalesce(?, x''), ?, ?, 0, ?)");
    for await (const entries of pages) {
      for (const { key, value, version, expiresAt } of entries) {
        const numbers = [value[0]!, version, expiresAt || -1].map(BigInt);
        insert.run(clientKey(key, prefix.length), value.subarray(1), ...numbers);
      }
    }
    db.exec("INSERT INTO data_version SELECT 0, coalesce(max(version), 0), 0 FROM kv; COMMIT");
  } finally {
    db.close();
  }
}

async function loadSqlite(): Promise<typeof import("node:sqlite")> {
  const problem = whyNoSqlite();
  if (problem !== undefined) throw new Error(problem);
  return await import("node:sqlite");
}
