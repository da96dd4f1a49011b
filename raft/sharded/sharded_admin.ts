import { equals } from "@std/bytes";
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { databasePrefix } from "../../kv/connect/mod.ts";
import { createFile, readBackup, writeBackup } from "./_backup.ts";
import type { Coordinator } from "./_coordinator.ts";
import { readDenoFile, writeDenoFile } from "./_deno_file.ts";
import { ALL_KEYS } from "./_keys.ts";
import { BYTES } from "./_layout.ts";
import { Transfer, type TransferOptions, type TransferProgress } from "./_transfer.ts";
import type { Administration, ClusterStatus, PlacementRule } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

const RULES = { signal: "signal", onProgress: "function" } as const;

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

  /** Adds a placement rule, or replaces the one with the same prefix. */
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

  /** Writes all entries, as of one timestamp, to a new file. Writes go on meanwhile. */
  async backup(path: string, options: TransferOptions = {}): Promise<TransferProgress> {
    const transfer = new Transfer(this.#coordinator, checkOptions("backup()", options, RULES));
    await createFile(
      absolutePath(path),
      (partial) => writeBackup(partial, transfer.read(ALL_KEYS)),
    );
    return transfer.progress;
  }

  /** Writes the entries of a backup, with new versionstamps. Without `overwrite`, the cluster must be empty. */
  async restore(
    path: string,
    options: TransferOptions & { overwrite?: boolean } = {},
  ): Promise<TransferProgress> {
    options = checkOptions("restore()", options, { ...RULES, overwrite: "boolean" });
    const transfer = new Transfer(this.#coordinator, options);
    await transfer.write(ALL_KEYS, options.overwrite ?? false, () => readBackup(path));
    return transfer.progress;
  }

  /**
   * Copies the file of `Deno.openKv(path)` into the database at the URL's root, or into the one
   * named `database`. Entries get new versionstamps. Without `overwrite`, that database must be empty.
   */
  async importDenoKv(
    path: string,
    options: TransferOptions & { database?: string | undefined; overwrite?: boolean } = {},
  ): Promise<TransferProgress> {
    options = checkOptions("importDenoKv()", options, {
      ...RULES,
      database: "string",
      overwrite: "boolean",
    });
    const prefix = databasePrefix(options.database ?? "");
    const transfer = new Transfer(this.#coordinator, options);
    await transfer.write(
      BYTES.spanOf({ prefix }),
      options.overwrite ?? false,
      () => readDenoFile(path, prefix),
    );
    return transfer.progress;
  }

  /**
   * Writes a Deno KV database, as of one timestamp, to a new file that `Deno.openKv(path)` opens.
   * A `database` without entries is refused with `invalid_argument`, since its name may be misspelt.
   */
  async exportDenoKv(
    path: string,
    options: TransferOptions & { database?: string | undefined } = {},
  ): Promise<TransferProgress> {
    options = checkOptions("exportDenoKv()", options, { ...RULES, database: "string" });
    const prefix = databasePrefix(options.database ?? "");
    const transfer = new Transfer(this.#coordinator, options);
    await createFile(absolutePath(path), async (partial) => {
      await writeDenoFile(partial, prefix, transfer.read(BYTES.spanOf({ prefix })));
      if (!options.database || transfer.progress.entries > 0) return;
      throw new ShardedError(
        "invalid_argument",
        `Cannot export the database "${options.database}": it has no entries`,
      );
    });
    return transfer.progress;
  }
}
