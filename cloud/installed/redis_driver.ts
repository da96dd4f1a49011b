/**
 * The driver of an installed Redis or Valkey. A copy has the snapshot, the rewritten `redis.conf` with the settings
 * and the users, and `fork.json` with the rest, a {@linkcode ForkState}.
 */
import { constants, copyFileSync, existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { splice } from "../../_internal/net/splice.ts";
import { sleep } from "../../_internal/time.ts";
import { RequestParser } from "../../servers/redis/mod.ts";
import { HOSTNAME } from "../drivers/control.ts";
import type { Driver, Server } from "../drivers/driver.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { REDIS } from "../services/redis/definition.ts";
import { openDoors, OwnUse, type RedisSession, runScriptsAt } from "../services/redis/internal.ts";
import type { Settings } from "../stack/definition.ts";
import { readScripts } from "../stack/first_start.ts";
import { Child, onFreePort } from "./_child.ts";
import { type Copy, DataFolders } from "./_data_folders.ts";
import { ask, RedisAdmin } from "./_redis_admin.ts";
import {
  type Access,
  forkConfig,
  type InstalledRedisSettings,
  newConfig,
  type ProjectSetup,
  readProjectSetup,
  type RedisContext,
} from "./_redis_config.ts";
import { ScriptWatch } from "./_script_watch.ts";
import { watch } from "./_watch.ts";

interface ForkState {
  readonly access: Access;
  readonly scripts: readonly string[];
  /** The original's parameters of these names. */
  readonly persistence?: { readonly save: string; readonly appendonly: string };
}

const CONFIG_FILE = "redis.conf";
const SNAPSHOT_FILE = "dump.rdb";
const FORK_FILE = "fork.json";
/** The parameter by which writes are refused. */
const MIN_REPLICAS = "min-replicas-to-write";
/** From version 7 on, and before it. */
const APPEND_FILES = ["appendonlydir/appendonly.aof.manifest", "appendonly.aof"];
const SAVE_POLL_MS = 20;

/** Waits until these fields of INFO are all 0. */
async function waitForJobs(admin: RedisSession, ...fields: string[]): Promise<void> {
  for (;;) {
    const info = await admin.info("persistence");
    if (fields.every((field) => info.get(field) !== "1")) return;
    await sleep(SAVE_POLL_MS);
  }
}

/** A snapshot that a client has asked for may be older than the last write, and blocks another. */
async function save(admin: RedisSession, { commands }: Access): Promise<void> {
  await waitForJobs(admin, "rdb_bgsave_in_progress");
  await ask(admin, [commands.save]);
}

/** Returns a function that takes the bytes of one client, and returns the commands that they complete. */
function commandReader(): (bytes: Uint8Array) => string[][] {
  let parser: RequestParser | undefined = new RequestParser();
  return (bytes) => {
    const commands: string[][] = [];
    try {
      parser?.feed(bytes);
      for (let command; (command = parser?.next());) commands.push(command);
    } catch {
      // The server tells the client what is wrong, and closes the connection.
      parser = undefined;
    }
    return commands;
  };
}

/** An installed server with its clients. */
class InstalledRedis implements Server<Copy> {
  readonly whyNoClock = "an installed Redis follows this machine's clock";
  readonly whyNoCheckpoint = "an installed server is too slow to copy before each file";
  readonly foundSettings: Settings;
  readonly #context: RedisContext;
  readonly #setup: ProjectSetup;
  readonly #folders: DataFolders;
  readonly #scripts = new ScriptWatch();
  readonly #clients = new Map<ByteStream, Promise<void>>();
  #folder!: string;
  #admin!: RedisAdmin;
  #child: Child | undefined;
  #port = 0;
  /** While writes are refused, the value of `MIN_REPLICAS` before that. */
  #usualMinReplicas: string | undefined;

  constructor(context: RedisContext, setup: ProjectSetup, folders: DataFolders) {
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

    // With `appendonly`, Redis would not load a snapshot, so it is then turned on after the start.
    const state = this.#takeState();
    const has = (name: string) => existsSync(join(this.#folder, name));
    const isAppending = this.#setup.isAppendOnly && (APPEND_FILES.some(has) || !has(SNAPSHOT_FILE));
    await onFreePort((port) => this.#run(port, state.access, isAppending));

    await this.#applyState(state);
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
    return { access, scripts: [] };
  }

  async #applyState({ access, scripts, persistence }: ForkState): Promise<void> {
    using admin = await this.#admin.logIn();
    for (const script of scripts) this.#scripts.note(["SCRIPT", "LOAD", script]);
    await ask(admin, ...scripts.map((script) => [access.commands.script, "LOAD", script]));

    const parameters = persistence ?? { appendonly: this.#setup.isAppendOnly ? "yes" : "no" };
    for (const [name, value] of Object.entries(parameters)) {
      await this.#admin.write(admin, name, value);
    }
    await waitForJobs(admin, "aof_rewrite_in_progress");

    // Like its original, such a fork has nothing to load after a restart.
    if (persistence?.save === "") rmSync(join(this.#folder, SNAPSHOT_FILE));
  }

  async #run(port: number, access: Access, isAppending: boolean): Promise<void> {
    const { workspace, program } = this.#folders;
    const own = {
      port,
      bind: HOSTNAME,
      dir: this.#folder,
      dbfilename: SNAPSHOT_FILE,
      appendonly: isAppending ? "yes" : "no",
      // A container can start again, and SHUTDOWN saves only if there are save points.
      ...this.#context.folder === undefined && { save: "" },
    };
    const flags = Object.entries(own).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const argv = [program.path, join(this.#folder, CONFIG_FILE), ...flags];
    this.#port = port;
    this.#child = new Child(workspace, argv, { abortSignal: "KILL" });
    this.#admin = new RedisAdmin(this.#child, port, access, this.#setup.password);
    await this.#child.until(() => this.#admin.isReady());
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
      (command) => this.#beforeCommands([command]),
    );
  }

  async #beforeCommands(commands: readonly (readonly string[])[]): Promise<void> {
    for (const command of commands) {
      this.#scripts.note(command);
      if (this.#admin.isConcerned(command)) {
        await this.#admin.prepareFor(command, this.#clients.size);
      }
    }
  }

  #copySnapshot(source: string, folder: string): void {
    const target = join(folder, SNAPSHOT_FILE);
    copyFileSync(source, target, constants.COPYFILE_FICLONE);
    this.#folders.workspace.handOver(target);
  }

  accept(client: ByteStream): void {
    const served = this.#relay(client).finally(() => {
      this.#clients.delete(client);
      return this.#admin.afterClient(this.#clients.size);
    });
    this.#clients.set(client, served);
  }

  async #relay(client: ByteStream): Promise<void> {
    const server = this.#child!.isRunning &&
      await this.#admin.dialClient(this.#clients.size + 1).catch(() => undefined);
    if (!server) return closeStream(client);

    const readCommands = commandReader();
    await splice({
      remoteAddr: client.remoteAddr,
      read: async (buffer) => {
        const count = await client.read(buffer);
        if (count !== null) await this.#beforeCommands(readCommands(buffer.subarray(0, count)));
        this.#folders.noteUse();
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
    using admin = await this.#admin.logIn();
    return Number((await admin.info("memory")).get("used_memory"));
  }

  /** Writes a snapshot to another folder. The server's own stays as it was, since a restart would load it. */
  async #saveTo(admin: RedisSession, target: string): Promise<void> {
    const path = join(this.#folder, SNAPSHOT_FILE);
    const aside = `${path}.kept`;
    await waitForJobs(admin, "rdb_bgsave_in_progress");
    if (existsSync(path)) renameSync(path, aside);
    try {
      await save(admin, this.#admin.access);
      renameSync(path, join(target, SNAPSHOT_FILE));
    } finally {
      if (existsSync(aside)) renameSync(aside, path);
    }
  }

  capture(): Promise<Copy> {
    return this.#folders.capture(() => this.#usedBytes(), async (target) => {
      const { workspace } = this.#folders;
      const { script } = this.#admin.access.commands;
      using admin = await this.#admin.logIn();
      await this.#saveTo(admin, target);

      // A fork has none of its original's faults.
      await this.#admin.rewriteConfig(admin);
      const usual = this.#usualMinReplicas ? [`${MIN_REPLICAS} ${this.#usualMinReplicas}`] : [];
      const rewritten = readFileSync(join(this.#folder, CONFIG_FILE), "utf8");
      workspace.writeFile(join(target, CONFIG_FILE), forkConfig(rewritten, usual));

      const state: ForkState = {
        access: this.#admin.access,
        scripts: await this.#scripts.listCached(admin, script),
        persistence: {
          save: await this.#admin.read(admin, "save"),
          appendonly: await this.#admin.read(admin, "appendonly"),
        },
      };
      workspace.writeFile(join(target, FORK_FILE), JSON.stringify(state));
    });
  }

  async restore(copy: Copy): Promise<void> {
    using admin = await this.#admin.logIn();
    this.#folders.noteUse();
    this.#copySnapshot(join(copy.folder, SNAPSHOT_FILE), this.#folder);
    await ask(admin, [this.#admin.access.commands.debug, "RELOAD", "NOSAVE"]);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    using admin = await this.#admin.logIn();
    const before = await this.#admin.read(admin, MIN_REPLICAS);
    await this.#admin.write(admin, MIN_REPLICAS, isReadOnly ? "1" : this.#usualMinReplicas!);
    this.#usualMinReplicas = isReadOnly ? before : undefined;
  }

  async afterRestart(): Promise<void> {
    using admin = await this.#admin.logIn();
    this.#folders.noteUse();
    await ask(admin, [this.#admin.access.commands.script, "FLUSH"]);
  }

  async backup(folder: string): Promise<void> {
    await this.#folders.backUp(await this.capture(), folder);
  }

  async close(): Promise<void> {
    await using folders = this.#folders;
    for (const client of this.#clients.keys()) closeStream(client);
    try {
      if (this.#context.folder !== undefined && this.#child?.isRunning) {
        using admin = await this.#admin.logIn();
        // As at a shutdown, this flushes the append-only file, and only save points lead to a snapshot.
        await this.#admin.write(admin, "appendonly", "no");
        if (await this.#admin.read(admin, "save") !== "") await save(admin, this.#admin.access);
      }
    } finally {
      await this.#child?.end("SIGKILL");
      await Promise.all(this.#clients.values());
      this.#admin?.[Symbol.dispose]();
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
