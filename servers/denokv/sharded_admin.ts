import { equals, startsWith } from "@std/bytes";
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { databasePrefix } from "../kv_connect/mod.ts";
import { createFile, readBackup, type Saved, writeBackup } from "./_backup.ts";
import type { Coordinator } from "./_coordinator.ts";
import { readDenoFile, writeDenoFile } from "./_deno_file.ts";
import { ALL_KEYS } from "./_keys.ts";
import { BYTES } from "./_layout.ts";
import { Transfer, type TransferOptions, type TransferProgress } from "./_transfer.ts";
import type { Administration, ClusterStatus, PlacementRule, Span } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** @internal */
type SaveOptions = TransferOptions & { database?: string | undefined };
/** @internal */
type LoadOptions = SaveOptions & { overwrite?: boolean };

const SAVE_RULES = { signal: "signal", onProgress: "function", database: "string" } as const;
const LOAD_RULES = { ...SAVE_RULES, overwrite: "boolean" } as const;

function spanOf(database: string | undefined): Span {
  return database === undefined ? ALL_KEYS : BYTES.spanOf({ prefix: databasePrefix(database) });
}

/** Its name may be misspelt. */
function refuseEmpty(verb: string, database: string): never {
  const message = `Cannot ${verb} the database "${database}": it has no entries`;
  throw new ShardedError("invalid_argument", message);
}

async function* readDatabase(path: string, database: string): AsyncGenerator<Saved[]> {
  const prefix = databasePrefix(database);
  let count = 0;
  for await (const page of readBackup(path)) {
    const entries = page.filter(({ key }) => startsWith(key, prefix));
    count += entries.length;
    if (entries.length > 0) yield entries;
  }
  if (count === 0) refuseEmpty(`restore from ${path}`, database);
}

/** The operator's side of a client: placement, stores that leave, and copies of the data. */
export class ShardedAdmin {
  readonly #cluster: Administration;
  readonly #coordinator: Coordinator;

  /** @internal */
  constructor(cluster: Administration, coordinator: Coordinator) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
  }

  /** Returns the stores, the regions and the moves under way, as the scheduler sees them. */
  status(options?: { signal?: AbortSignal | undefined }): Promise<ClusterStatus> {
    return this.#cluster.status(checkOptions("status()", options, { signal: "signal" }));
  }

  /** Starts to move everything off a store. It may be stopped once its state is `drained`. */
  drain(store: number): Promise<void> {
    return this.#cluster.drain(store);
  }

  /** Makes a region start at this key. */
  async split(key: Uint8Array): Promise<void> {
    await this.#cluster.split(checkValue("split()", "key", key, "bytes"));
  }

  /**
   * Adds a placement rule, or replaces the one with the same prefix. A rule with `regions` is refused
   * if the present stores cannot meet it; any other waits for more of them.
   * {@linkcode ShardedAdmin.status} lists each range's `violations`.
   */
  setRule(rule: PlacementRule): Promise<void> {
    return this.#cluster.setRule(rule);
  }

  /** Removes the placement rule with this prefix. Throws `invalid_argument` if there is none. */
  async deleteRule(prefix: Uint8Array): Promise<void> {
    checkValue("deleteRule()", "prefix", prefix, "bytes");
    // The scheduler cannot tell: it may get the same request twice.
    const { rules } = await this.#cluster.status();
    if (!rules.some((rule) => equals(rule.prefix, prefix))) {
      throw new ShardedError("invalid_argument", "Cannot delete the rule: none has this prefix");
    }
    await this.#cluster.deleteRule(prefix);
  }

  /**
   * Writes all entries, as of one timestamp, to a new file. Writes go on meanwhile. With `database`, it
   * holds only that Deno KV database, which must have entries; `""` is the one at the URL's root.
   */
  async backup(path: string, options: SaveOptions = {}): Promise<TransferProgress> {
    const { database } = options = checkOptions("backup()", options, SAVE_RULES);
    const transfer = new Transfer(this.#coordinator, options);
    await createFile(absolutePath(path), async (partial) => {
      await writeBackup(partial, transfer.read(spanOf(database)));
      if (database !== undefined && transfer.progress.entries === 0) refuseEmpty("save", database);
    });
    return transfer.progress;
  }

  /**
   * Writes the entries of a backup, with new versionstamps; with `database`, only those of that Deno KV
   * database. Without `overwrite`, the cluster or that database must be empty.
   */
  async restore(path: string, options: LoadOptions = {}): Promise<TransferProgress> {
    const { database, overwrite } = options = checkOptions("restore()", options, LOAD_RULES);
    const transfer = new Transfer(this.#coordinator, options);
    const open = () => database === undefined ? readBackup(path) : readDatabase(path, database);
    await transfer.write(spanOf(database), overwrite ?? false, open);
    return transfer.progress;
  }

  /**
   * Copies the file of `Deno.openKv(path)` into the database at the URL's root, or into the one
   * named `database`. Entries get new versionstamps. Without `overwrite`, that database must be empty.
   */
  async importDenoKv(path: string, options: LoadOptions = {}): Promise<TransferProgress> {
    options = checkOptions("importDenoKv()", options, LOAD_RULES);
    const transfer = new Transfer(this.#coordinator, options);
    const open = () => readDenoFile(path, databasePrefix(options.database ?? ""));
    await transfer.write(spanOf(options.database ?? ""), options.overwrite ?? false, open);
    return transfer.progress;
  }

  /**
   * Writes a Deno KV database, as of one timestamp, to a new file that `Deno.openKv(path)` opens.
   * A `database` without entries is refused with `invalid_argument`, since its name may be misspelt.
   */
  async exportDenoKv(path: string, options: SaveOptions = {}): Promise<TransferProgress> {
    options = checkOptions("exportDenoKv()", options, SAVE_RULES);
    const database = options.database ?? "";
    const transfer = new Transfer(this.#coordinator, options);
    await createFile(absolutePath(path), async (partial) => {
      await writeDenoFile(partial, databasePrefix(database), transfer.read(spanOf(database)));
      if (database !== "" && transfer.progress.entries === 0) refuseEmpty("export", database);
    });
    return transfer.progress;
  }
}
