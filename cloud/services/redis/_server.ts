import { open } from "node:fs/promises";
import { Buffer } from "node:buffer";
import { join } from "@std/path";
import { activityOf } from "../../../servers/common/activity.ts";
import { sleep } from "../../../_internal/time.ts";
import {
  contentsOf,
  ENGINES,
  followSaves,
  type RedisContents,
  type RedisRuntimeState,
  runCommands,
  runtimeStateOf,
  setClockBack,
} from "../../../servers/redis/internal.ts";
import { type RedisServer, RespErrorReply } from "../../../servers/redis/mod.ts";
import type { DriverContext, Server } from "../../drivers/driver.ts";
import { linkOrCopy } from "../../stack/copy.ts";
import type { Settings } from "../../stack/definition.ts";
import { writeAppendSet } from "./append_set.ts";
import { CONFIG_FILE, removePassword } from "./_config.ts";
import type { RedisSettings, RedisTopologySettings } from "./definition.ts";
import { writeForkFile } from "./_fork_file.ts";
import { addressOf, type OpenRedis, RedisSession } from "./_session.ts";
import type { RedisSetup } from "./settings.ts";

export interface RedisData {
  readonly contents: RedisContents;
  /** With `save ""`, the contents at the last SAVE, to which a restart returns. */
  readonly saved?: RedisContents;
  /** A fork starts with it, and a reset leaves it. */
  readonly state?: RedisRuntimeState;
}

export type RedisContext = DriverContext<RedisSettings & RedisTopologySettings, RedisData>;

export const SNAPSHOT_FILE = "dump.rdb";
/** Longest that a snapshot for a backup may take. */
const SNAPSHOT_MS = 600_000;
const SNAPSHOT_POLL_MS = 50;
/** A busy server is slow, not broken: who checks has a limit of its own. */
const CHECK_MS = 30_000;
/** The parameter by which writes are refused. */
const MIN_REPLICAS = "min-replicas-to-write";

/** A Redis-compatible server behind its doors. */
export class OpenRedisServer implements Server<RedisData> {
  readonly address: Omit<OpenRedis, "command">;
  /** The URL shows a password also if it comes from `args` or `config`. */
  readonly foundSettings: Settings;
  tlsPort: number | undefined;
  sentinel: AsyncDisposable | undefined;
  /** Whether the server may be unable to write: it has warned since it was last found sound. */
  isSuspect = false;
  readonly #server: RedisServer;
  readonly #context: RedisContext;
  readonly #isVolatile: boolean;
  /** A template is forked many times without a change. */
  #latest: RedisData | undefined;
  #saved: RedisContents;
  /** While writes are refused, the value of `MIN_REPLICAS` before that. */
  #usualMinReplicas: string | undefined;

  constructor(server: RedisServer, context: RedisContext, setup: RedisSetup) {
    const { password: ownPassword } = setup;
    const password = context.stack?.access?.password ?? ownPassword;
    const figures = { activity: activityOf(server), stats: () => server.stats() };
    this.address = { ...addressOf(server, password), ...figures };
    this.#server = server;
    this.foundSettings = ownPassword === undefined
      ? { ...this.needsLogin() && { hasStoredLogin: true } }
      : { password: ownPassword };
    this.#isVolatile = setup.isVolatile;
    this.#context = context;
    this.#saved = context.data?.saved ?? [];
    if (setup.isVolatile) followSaves(server, (contents) => this.#saved = contents);

    // A client may end the server, by SHUTDOWN.
    server.finished.then(() => context.ended("shutdown"), () => context.ended("failure"));
  }

  commandCount(): number {
    return this.address.ownUse.commandsOfOthers(this.#server.stats().commands);
  }

  async capture(): Promise<RedisData> {
    const contents = await contentsOf(this.#server);
    const { parameters, ...others } = runtimeStateOf(this.#server);
    // A fork has none of its original's faults.
    const usual = parameters.map(([name, value]) =>
      [name, name === MIN_REPLICAS ? this.#usualMinReplicas ?? value : value] as const
    );
    const state = { ...others, parameters: usual };

    const saved = this.#saved;
    const isSame = contents === this.#latest?.contents && saved === this.#latest.saved &&
      JSON.stringify(state) === JSON.stringify(this.#latest.state);
    return this.#latest = isSame ? this.#latest! : { contents, saved, state };
  }

  restore({ contents, saved = [] }: RedisData): Promise<void> {
    this.#saved = saved;
    return runCommands(this.#server, [["flushall"], ["function", "flush"], ...contents]);
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    const value = isReadOnly ? "1" : this.#usualMinReplicas!;
    const { config } = ENGINES.get(this.#server)!;
    this.#usualMinReplicas = isReadOnly ? config.text(MIN_REPLICAS) : undefined;
    return runCommands(this.#server, [["config", "set", MIN_REPLICAS, value]]);
  }

  goBack(_timeMs: number, setClock: () => number): Promise<void> {
    return setClockBack(this.#server, setClock);
  }

  async afterRestart(): Promise<void> {
    await runCommands(this.#server, [["script", "flush"]]);
    if (this.#isVolatile) await this.restore({ contents: this.#saved, saved: this.#saved });
  }

  /** Returns the password of `requirepass` as it is now, if there is one. A client may have changed it. */
  currentPassword(): string | undefined {
    const bytes = ENGINES.get(this.#server)!.config.text("requirepass");
    return Buffer.from(bytes, "latin1").toString() || undefined;
  }

  needsLogin(): boolean {
    const user = ENGINES.get(this.#server)!.acl.all().find(({ name }) => name === "default");
    return !(user?.isEnabled && user.noPassword);
  }

  /** A sound server is sent no command, which would show in its SLOWLOG, MONITOR and statistics. */
  async check(): Promise<void> {
    if (!this.isSuspect) return;
    this.isSuspect = false;
    try {
      using session = await RedisSession.to(this.address, CHECK_MS);
      if ((await session.info("persistence")).get("aof_last_write_status") === "err") {
        throw new Error("the append-only file cannot be written, so writes are refused");
      }
    } catch (error) {
      this.isSuspect = true;
      throw error;
    }
  }

  async stats(purpose?: "limits"): Promise<Record<string, number>> {
    const stats = this.#server.stats();
    const figures = {
      connections: stats.connections,
      connections_refused: stats.rejectedConnections,
      memory_bytes: stats.memoryBytes,
      commands: stats.commands,
      evicted_keys: stats.evictedKeys,
    };
    if (purpose === "limits") return figures;
    using session = await RedisSession.to(this.address, CHECK_MS);
    const [limit] = await session.ask([["CONFIG", "GET", "maxmemory"]]);
    return { ...figures, memory_limit_bytes: Number(Array.isArray(limit) ? limit[1] : 0) };
  }

  /** A snapshot of now, as the base of a new append-only file: a snapshot alone would not be read. */
  async backup(folder: string, purpose?: "fork"): Promise<void> {
    await writeAppendSet(folder, async (base) => {
      // With `save ""` the server's own snapshot is its data, which only its user replaces.
      if (this.#isVolatile) return await this.#writeImage(base);
      await this.#takeSnapshot();
      await linkOrCopy(join(this.#context.folder!, SNAPSHOT_FILE), base);
    });
    await linkOrCopy(join(this.#context.folder!, CONFIG_FILE), join(folder, CONFIG_FILE));
    removePassword(folder);
    if (purpose === "fork") writeForkFile(folder, this.#server);
  }

  async #writeImage(path: string): Promise<void> {
    await using file = await open(path, "w", 0o600);
    let failure: unknown;
    const isWhole = await ENGINES.get(this.#server)!.host!.image({
      write: (bytes) => file.appendFile(bytes).catch((error) => void (failure ??= error)),
      onStart() {},
      dropped: () => failure !== undefined,
    });
    if (!isWhole || failure !== undefined) {
      throw new Error("the snapshot could not be written", { cause: failure });
    }
    await file.sync();
  }

  async #takeSnapshot(): Promise<void> {
    using session = await RedisSession.to(this.address, SNAPSHOT_MS);
    const isSaving = async (): Promise<boolean> =>
      (await session.info("persistence")).get("rdb_bgsave_in_progress") === "1";
    // One that runs already may be older than the last write.
    for (;;) {
      const [reply] = await session.ask([["BGSAVE"]]);
      if (!(reply instanceof RespErrorReply)) break;
      if (!/in progress|can't BGSAVE/i.test(reply.message)) throw new Error(reply.message);
      await sleep(SNAPSHOT_POLL_MS);
    }
    while (await isSaving()) await sleep(SNAPSHOT_POLL_MS);
    const status = (await session.info("persistence")).get("rdb_last_bgsave_status");
    if (status !== "ok") throw new Error("the snapshot could not be written");
  }

  async close(): Promise<void> {
    await this.sentinel?.[Symbol.asyncDispose]();
    // The doors are closed, so a server that went on would only keep its successor from the files.
    ENGINES.get(this.#server)!.mustEnd = true;
    await this.#server.close({ force: this.#context.folder === undefined });
  }
}
