/**
 * The driver of an installed Redis or Valkey. A copy has the snapshot, the rewritten `redis.conf` with the settings
 * and the users, and `fork.json` with the rest, a {@linkcode ForkState}.
 */
import { constants, copyFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { splice } from "../../_internal/net/splice.ts";
import { sleep } from "../../_internal/time.ts";
import { RespErrorReply, type RespValue } from "../../cache/redis/mod.ts";
import { HOSTNAME } from "../runtime/control.ts";
import type { Driver, Server } from "../runtime/driver.ts";
import { TestServiceError } from "../runtime/test_service_error.ts";
import { REDIS } from "../services/redis/definition.ts";
import { openDoors, OwnUse, RedisSession, runScriptsAt } from "../services/redis/internal.ts";
import type { RedisSetup } from "../services/redis/settings.ts";
import type { Settings } from "../stack/definition.ts";
import { readScripts } from "../stack/first_start.ts";
import { Child, onFreePort } from "./_child.ts";
import { type Copy, DataFolders } from "./_data_folders.ts";
import {
  type Access,
  ADMIN_USER,
  adminRulesOf,
  forkConfig,
  type InstalledRedisSettings,
  newConfig,
  readProjectSetup,
  type RedisContext,
} from "./_redis_config.ts";
import { ScriptWatch } from "./_script_watch.ts";
import { watch } from "./_watch.ts";

interface ForkState {
  readonly access: Access;
  readonly scripts: readonly string[];
  /** Names and values that are set after the start, since with `appendonly` Redis would not load the snapshot. */
  readonly persistence: readonly (readonly string[])[];
}

interface Login {
  readonly username?: string;
  readonly password?: string;
}

const CONFIG_FILE = "redis.conf";
const SNAPSHOT_FILE = "dump.rdb";
const FORK_FILE = "fork.json";
/** The parameter by which writes are refused. */
const MIN_REPLICAS = "min-replicas-to-write";
/** Saving or loading all data may take long. */
const COMMAND_TIMEOUT_MS = 600_000;
const SAVE_POLL_MS = 20;

/** @throws {Error} If the server refuses one of the commands. */
async function ask(admin: RedisSession, ...commands: string[][]): Promise<RespValue[]> {
  const replies = await admin.ask(commands);
  const refusal = replies.find((reply) => reply instanceof RespErrorReply);
  if (refusal !== undefined) throw new Error(`The installed Redis has replied ${refusal.message}`);
  return replies;
}

/** A snapshot that a client has asked for may be older than the last write, and blocks another. */
async function save(admin: RedisSession, { commands }: Access): Promise<void> {
  while ((await admin.info("persistence")).get("rdb_bgsave_in_progress") === "1") {
    await sleep(SAVE_POLL_MS);
  }
  await ask(admin, [commands.save]);
}

/** An installed server with its clients. */
class InstalledRedis implements Server<Copy> {
  readonly whyNoClock = "an installed Redis follows this machine's clock";
  readonly whyNoCheckpoint = "an installed server is too slow to copy before each file";
  readonly foundSettings: Settings;
  readonly #context: RedisContext;
  readonly #setup: RedisSetup;
  readonly #folders: DataFolders;
  readonly #scripts = new ScriptWatch();
  readonly #clients = new Map<ByteStream, Promise<void>>();
  #folder!: string;
  #access!: Access;
  #child: Child | undefined;
  #port = 0;
  /** While writes are refused, the value of `MIN_REPLICAS` before that. */
  #usualMinReplicas: string | undefined;

  constructor(context: RedisContext, setup: RedisSetup, folders: DataFolders) {
    this.foundSettings = setup.password === undefined ? {} : { password: setup.password };
    this.#context = context;
    this.#setup = setup;
    this.#folders = folders;
  }

  /** If it rejects, the server must be closed. */
  async start(): Promise<void> {
    const { settings, data } = this.#context;
    const { workspace } = this.#folders;
    const existing = await this.#folders.takeExisting();
    this.#folder = existing ?? workspace.makeFolder();
    const { snapshot } = settings.installed ?? {};
    if (existing === undefined && snapshot !== undefined && existsSync(snapshot)) {
      this.#copySnapshot(snapshot, this.#folder);
    }

    const { access, scripts, persistence } = this.#takeState();
    this.#access = access;
    await onFreePort((port) => this.#run(port));

    using admin = await this.#logIn();
    for (const script of scripts) this.#scripts.note(["SCRIPT", "LOAD", script]);
    await ask(
      admin,
      ...scripts.map((script) => [access.commands.script, "LOAD", script]),
      ...persistence.map((setting) => [access.commands.config, "SET", ...setting]),
    );
    if (existing === undefined) await this.#runInitScripts();
    if (data !== undefined) this.#folders.noteEqualTo(data.folder);

    // A client may end the server, by SHUTDOWN.
    watch(REDIS.name, this.#child!, this.#context);
  }

  /** Only a fork's first start keeps its original's settings. A restart loses them, as it does in the original. */
  #takeState(): ForkState {
    const { workspace, program } = this.#folders;
    const path = join(this.#folder, FORK_FILE);
    if (existsSync(path)) {
      const state: ForkState = JSON.parse(readFileSync(path, "utf8"));
      rmSync(path);
      return state;
    }

    const { text, access } = newConfig(this.#context, this.#setup, program);
    workspace.writeFile(join(this.#folder, CONFIG_FILE), text);
    return { access, scripts: [], persistence: [] };
  }

  async #run(port: number): Promise<void> {
    const { workspace, program } = this.#folders;
    const own = {
      port,
      bind: HOSTNAME,
      dir: this.#folder,
      dbfilename: SNAPSHOT_FILE,
      appendonly: "no",
      // A container can start again, and SHUTDOWN saves only if there are save points.
      ...this.#context.folder === undefined && { save: "" },
    };
    const flags = Object.entries(own).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const argv = [program.path, join(this.#folder, CONFIG_FILE), ...flags];
    this.#port = port;
    this.#child = new Child(workspace, argv, { abortSignal: "KILL" });

    await this.#child.until(async () => {
      using admin = await this.#connect(this.#adminLogin).catch(() => undefined);
      return (await admin?.info("persistence"))?.get("loading") === "0";
    });
  }

  async #runInitScripts(): Promise<void> {
    const { password } = this.#setup;
    const address = { hostname: HOSTNAME, port: this.#port, ownUse: new OwnUse() };
    await runScriptsAt(
      { ...address, ...password !== undefined && { password } },
      readScripts(this.#context.settings.init ?? [], ".redis"),
      (place, cause) =>
        new TestServiceError(
          "migration_failed",
          `Cannot run the init script ${place}: ${messageOf(cause)}`,
        ),
      (command) => this.#scripts.note(command),
    );
  }

  get #adminLogin(): Login {
    return { username: ADMIN_USER, password: this.#access.secret };
  }

  /** A suite may delete all users but the default one, which then brings ours back. */
  async #logIn(): Promise<RedisSession> {
    try {
      return await this.#connect(this.#adminLogin);
    } catch {
      const { password } = this.#setup;
      using session = await this.#connect(password === undefined ? {} : { password });
      await ask(session, ["ACL", "SETUSER", ADMIN_USER, ...adminRulesOf(this.#access)]);
      return await this.#connect(this.#adminLogin);
    }
  }

  #connect(login: Login): Promise<RedisSession> {
    // Its port may be somebody else's by now.
    if (!this.#child!.isRunning) return Promise.reject(this.#child!.failure());

    const address = { hostname: HOSTNAME, port: this.#port, ownUse: new OwnUse(), ...login };
    return RedisSession.forUser(address, COMMAND_TIMEOUT_MS);
  }

  #copySnapshot(source: string, folder: string): void {
    const target = join(folder, SNAPSHOT_FILE);
    copyFileSync(source, target, constants.COPYFILE_FICLONE);
    this.#folders.workspace.handOver(target);
  }

  accept(client: ByteStream): void {
    this.#clients.set(client, this.#relay(client).finally(() => this.#clients.delete(client)));
  }

  async #relay(client: ByteStream): Promise<void> {
    const address = { hostname: HOSTNAME, port: this.#port };
    const server = this.#child!.isRunning && await dial(address).catch(() => undefined);
    if (!server) return closeStream(client);

    const follow = this.#scripts.follow();
    await splice({
      remoteAddr: client.remoteAddr,
      read: async (buffer) => {
        const count = await client.read(buffer);
        this.#folders.noteUse();
        if (count !== null) follow(buffer.subarray(0, count));
        return count;
      },
      write: (bytes) => {
        this.#folders.noteUse();
        return client.write(bytes);
      },
      closeWrite: () => client.closeWrite(),
      close: () => client.close(),
    }, server);
  }

  async #usedBytes(): Promise<number> {
    using admin = await this.#logIn();
    return Number((await admin.info("memory")).get("used_memory"));
  }

  capture(): Promise<Copy> {
    return this.#folders.capture(() => this.#usedBytes(), async (target) => {
      const { workspace } = this.#folders;
      const { config, script } = this.#access.commands;
      using admin = await this.#logIn();
      await save(admin, this.#access);
      this.#copySnapshot(join(this.#folder, SNAPSHOT_FILE), target);

      // A fork has none of its original's faults.
      await ask(admin, [config, "REWRITE"]);
      const usual = this.#usualMinReplicas ? [`${MIN_REPLICAS} ${this.#usualMinReplicas}`] : [];
      const rewritten = readFileSync(join(this.#folder, CONFIG_FILE), "utf8");
      workspace.writeFile(join(target, CONFIG_FILE), forkConfig(rewritten, usual));

      const state: ForkState = {
        access: this.#access,
        scripts: await this.#scripts.listCached(admin, script),
        persistence: await ask(admin, [config, "GET", "save"], [
          config,
          "GET",
          "appendonly",
        ]) as string[][],
      };
      workspace.writeFile(join(target, FORK_FILE), JSON.stringify(state));
    });
  }

  async restore(copy: Copy): Promise<void> {
    using admin = await this.#logIn();
    this.#folders.noteUse();
    this.#copySnapshot(join(copy.folder, SNAPSHOT_FILE), this.#folder);
    await ask(admin, [this.#access.commands.debug, "RELOAD", "NOSAVE"]);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    using admin = await this.#logIn();
    const { config } = this.#access.commands;
    const value = isReadOnly ? "1" : this.#usualMinReplicas!;
    const [before] = await ask(admin, [config, "GET", MIN_REPLICAS], [
      config,
      "SET",
      MIN_REPLICAS,
      value,
    ]);
    this.#usualMinReplicas = isReadOnly ? String((before as RespValue[])[1]) : undefined;
  }

  async afterRestart(): Promise<void> {
    using admin = await this.#logIn();
    this.#folders.noteUse();
    await ask(admin, [this.#access.commands.script, "FLUSH"]);
  }

  async backup(folder: string): Promise<void> {
    await this.#folders.backUp(await this.capture(), folder);
  }

  async close(): Promise<void> {
    await using folders = this.#folders;
    for (const client of this.#clients.keys()) closeStream(client);
    try {
      if (this.#context.folder !== undefined && this.#child?.isRunning) {
        using admin = await this.#logIn();
        await save(admin, this.#access);
      }
    } finally {
      await this.#child?.end("SIGKILL");
      await Promise.all(this.#clients.values());
      if (this.#folder !== undefined) await folders.putAway(this.#folder);
    }
  }
}

export const driver: Driver<InstalledRedisSettings, Copy> = {
  definition: REDIS,
  async open(context) {
    const setup = readProjectSetup(context);
    await openDoors(context, (client) => server.accept(client));

    const server = new InstalledRedis(context, setup, await DataFolders.open(REDIS.name, context));
    await server.start().catch(async (cause) => {
      await server.close().catch(() => {});
      if (cause instanceof TestServiceError) throw cause;
      throw new Error(`Cannot start redis: ${messageOf(cause)}`, { cause });
    });
    return server;
  },
};
