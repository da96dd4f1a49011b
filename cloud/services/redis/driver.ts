import { join } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { BorrowedAddress } from "../../../servers/common/net/borrowed_listener.ts";
import {
  applyRuntimeState,
  ENGINES,
  GREETERS,
  runCommands,
  startBehind,
} from "../../../servers/redis/internal.ts";
import type { RedisServer, RedisServerOptions } from "../../../servers/redis/mod.ts";
import { HOSTNAME } from "../../drivers/control.ts";
import { type Driver, settingsReader } from "../../drivers/driver.ts";
import { notePassword, noteRefusal, tellRun } from "../../drivers/refusals.ts";
import { TestServiceError } from "../../drivers/test_service_error.ts";
import { readScripts, runFirstStart, scriptError } from "../../stack/first_start.ts";
import { APPEND_FILE } from "./append_set.ts";
import { CONFIG_FILE, configOf } from "./_config.ts";
import { REDIS } from "./definition.ts";
import { takeForkFile } from "./_fork_file.ts";
import { OpenRedisServer, type RedisContext, type RedisData, SNAPSHOT_FILE } from "./_server.ts";
import { keyOf, readSetup, type RedisSetup } from "./settings.ts";
import { runScripts } from "./_setup.ts";
import { openDoors, tlsLinesOf } from "./_tls_port.ts";
import { leaveAppendSet, resumeAppendSet } from "./_volatile.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const SENTINEL = new URL("./_sentinel.ts", import.meta.url);

/** A server that is about to start. */
interface Start {
  readonly context: RedisContext;
  readonly setup: RedisSetup;
  readonly address: BorrowedAddress;
  readonly log: NonNullable<RedisServerOptions["log"]>;
}

const setupOf = settingsReader(({ settings }: RedisContext) => readSetup(settings));

function locate({ settings }: RedisContext, address: string): BorrowedAddress {
  const real = settings.addresses?.[address] ?? address;
  const colon = real.lastIndexOf(":");
  return { hostname: real.slice(0, colon), port: Number(real.slice(colon + 1)) };
}

function clusterLinesOf({ settings }: RedisContext): string[] {
  return settings.isCluster ? ["cluster-enabled yes"] : [];
}

function startInMemory({ context, setup, address, log }: Start): Promise<RedisServer> {
  const { clock } = context;
  // With save points it would write to the working directory.
  const config = [...setup.lines, ...clusterLinesOf(context)].filter((line) =>
    keyOf(line) !== "save"
  ).join("\n");
  return startBehind({ ...setup.options, ...address, config, clock, log }, address);
}

/** Gives a server in memory the state of its original, or the result of its init scripts. */
async function fillInMemory(server: RedisServer, { context, setup }: Start): Promise<void> {
  const { settings: { init = [] }, data } = context;
  if (data?.state) applyRuntimeState(server, data.state);
  if (data !== undefined) return await runCommands(server, data.contents);

  const errorAt = (place: string, cause: unknown) =>
    new TestServiceError(
      "migration_failed",
      `Cannot run the init script ${place}: ${messageOf(cause)}`,
    );
  await runScripts(server, setup.password, readScripts(init, ".redis"), errorAt);
}

async function startOnFolder(start: Start, dir: string): Promise<RedisServer> {
  const { context, setup, address, log } = start;
  const { settings } = context;
  const stack = context.stack!;
  await runFirstStart({
    folder: dir,
    init: settings.init,
    extension: ".redis",
    async fill(dir, scripts) {
      const files = { dir, aof: join(dir, APPEND_FILE), config: setup.lines.join("\n") };
      const password = crypto.randomUUID();
      await using server = await startBehind({ ...setup.options, ...files, password }, address);
      await runScripts(server, password, scripts, scriptError);
    },
    log: stack.log,
  });

  makePrivateFolder(dir);
  if (setup.isVolatile) await leaveAppendSet(dir, setup, address);
  else await resumeAppendSet(dir);

  const primary = settings.replicaOf && locate(context, settings.replicaOf);
  const role = primary ? [`replicaof ${primary.hostname} ${primary.port}`] : [];
  const lines = [...setup.lines, ...role, ...tlsLinesOf(settings), ...clusterLinesOf(context)];
  if (setup.isVolatile) lines.push("appendonly no");
  const server = await startBehind({
    ...setup.options,
    ...address,
    dir,
    ...!setup.isVolatile && { aof: join(dir, APPEND_FILE) },
    config: configOf(dir, stack, { ...setup, lines }),
    configFile: join(dir, CONFIG_FILE),
    // The address of a primary in a Compose project holds only while that runs.
    rewriteExcludes: [
      "requirepass",
      ...settings.addresses ? ["replicaof"] : [],
      ...Object.keys(settings.tls ?? {}),
    ],
    log,
  }, address);

  if (stack.followSnapshot) reportSnapshots(server, join(dir, SNAPSHOT_FILE), stack.followSnapshot);
  return server;
}

/** The server logs a notice for each snapshot before it replies, whether or not `loglevel` lets that through. */
function reportSnapshots(server: RedisServer, path: string, follow: (path: string) => void): void {
  const engine = ENGINES.get(server)!;
  const { onLog } = engine;
  follow(path);
  engine.onLog = (entry) => {
    if (entry.level === "notice") follow(path);
    onLog(entry);
  };
}

/** The driver of the Redis-compatible server. */
export const driver: Driver<RedisContext["settings"], RedisData, OpenRedisServer> = {
  definition: REDIS,
  async open(context) {
    const { settings, folder, stack } = context;
    const setup = setupOf(context);
    const { port, tlsPort } = await openDoors(context, (client, isEarly) => {
      tellRun({ type: "client", title: REDIS.title });
      return GREETERS.get(server)!(client, isEarly);
    });

    let open: OpenRedisServer | undefined = undefined;
    const log: Start["log"] = ({ level, message }) => {
      if (level === "warning" && open) open.isSuspect = true;
      if (level !== "notice" && level !== "warning") return;
      context.log(logEntry(level === "warning" ? "warn" : "info", message, {}));
    };
    const start = { context, setup, address: { hostname: stack?.hostname ?? HOSTNAME, port }, log };
    await using resources = new AsyncDisposableStack();
    const server = resources.use(
      await (folder ? startOnFolder(start, folder) : startInMemory(start)),
    );
    ENGINES.get(server)!.cluster?.takeAllSlots();
    // It follows the saves of init scripts too.
    const filling = new OpenRedisServer(server, context, setup);
    if (folder) takeForkFile(folder, server);
    else await fillInMemory(server, start);

    ENGINES.get(server)!.onRefusal = (message) => noteRefusal(REDIS, message);
    ENGINES.get(server)!.acl.onLogIn = (name, isRight) => notePassword(REDIS, name, isRight);
    open = filling;
    open.tlsPort = tlsPort;
    if (settings.sentinel) {
      const { startSentinel }: typeof import("./_sentinel.ts") = await import(SENTINEL.href);
      open.sentinel = startSentinel(server, settings.sentinel, {
        locate: (address) => locate(context, address),
        log: (message) => context.log(logEntry("info", message, {})),
      });
    }
    if (folder) await context.doors.takeBacklog();
    resources.move();
    return open;
  },
};
