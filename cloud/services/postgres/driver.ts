import { resolve } from "node:path";
import type { Log } from "../../../_internal/log.ts";
import {
  type ClusterImage,
  engineFrom,
  imageReader,
  imageWriter,
  type SharedImage,
} from "../../../servers/postgres/internal.ts";
import { Engine, type EngineOptions, SqlError } from "../../../servers/postgres/mod.ts";
import { type Driver, warnOnConsole } from "../../drivers/driver.ts";
import { noteRefusal } from "../../drivers/refusals.ts";
import { TestServiceError } from "../../drivers/test_service_error.ts";
import type { Settings } from "../../stack/definition.ts";
import { fillOnce, scriptError } from "../../stack/first_start.ts";
import { withFirstStart } from "../../stack/first_start_settings.ts";
import type { ServiceContext } from "../../stack/service.ts";
import {
  FIRST_START_SETTINGS,
  isNamed,
  loginOf,
  POSTGRES,
  type PostgresSettings,
} from "./definition.ts";
import { finish } from "./_idle_work.ts";
import { confineTestLinks } from "./_links.ts";
import { isOrmFolder, migrate } from "./_migrations.ts";
import { asUser, ScriptError } from "./_script.ts";
import { type PostgresContext, PostgresServer } from "./_server.ts";
import { createDatabases, engineOptionsOf } from "./_setup.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const INIT_SCRIPTS = new URL("./init_scripts.ts", import.meta.url);
const SNAPSHOTS = new URL("./_snapshots.ts", import.meta.url);

/** The part of `init_scripts.ts` that the driver calls. Its own types would bring all of its files. */
interface InitScripts {
  runInitScripts(...args: Parameters<typeof runScripts>): Promise<void>;
  runOrmMigrations(engine: Engine, settings: PostgresSettings, folder: string): Promise<void>;
}

/** A test's author sees all that an engine in memory has to say. */
const show = warnOnConsole(POSTGRES.name);
const consoleLog: Log = ({ message }) => show({ level: "warn", message });
const writeImage = imageWriter();
const readImage = imageReader(consoleLog);

function hasScripts({ init = [], initScripts = [] }: PostgresSettings): boolean {
  return [init, initScripts].flat().length > 0;
}

async function runScripts(
  engine: Engine,
  settings: PostgresSettings,
  output: { print(line: string): void; warn(line: string): void },
): Promise<void> {
  const { runInitScripts }: InitScripts = await import(INIT_SCRIPTS.href);
  await runInitScripts(engine, settings, output).catch(noteRefusedScript);
}

/** Settings, and scripts that run within the engine, pass no door, which would note their refusals. */
function noteRefusedScript(error: unknown): never {
  let cause = error;
  while (cause instanceof Error && !(cause instanceof SqlError)) cause = cause.cause;
  if (cause instanceof SqlError && cause.code === "0A000") noteRefusal(POSTGRES, cause.message);
  throw error;
}

async function openInMemory(context: PostgresContext): Promise<Engine> {
  const { settings, data, clock } = context;
  if (data !== undefined) return engineFrom(data, clock);

  // An engine that is given a name refuses unknown ones.
  const { database: first, ...options } = engineOptionsOf(settings);
  const engine = await Engine.open(undefined, {
    ...options,
    ...isNamed(settings) && { database: first! },
    clock,
    log: consoleLog,
  }).catch(noteRefusedScript).catch(({ message }) => {
    throw new Error(`Cannot start postgres: ${message}`);
  });
  confineTestLinks(engine, context);
  await createDatabases(engine, settings);

  if (hasScripts(settings)) {
    const warn = (message: string) => show({ level: "warn", message });
    await runScripts(engine, settings, { print() {}, warn }).catch(({ message }) => {
      throw new TestServiceError("migration_failed", `Cannot run the init script ${message}`);
    });
  }
  const { migrations, prepare } = settings;
  if (typeof migrations === "string" && isOrmFolder(migrations)) {
    const { runOrmMigrations }: InitScripts = await import(INIT_SCRIPTS.href);
    await runOrmMigrations(engine, settings, migrations);
  } else if (typeof migrations === "string") {
    await migrate(asUser(engine, settings), loginOf(settings).database, migrations).catch(
      noteRefusedScript,
    );
  }
  if (isNamed(settings) || (migrations !== true && !prepare)) engine.separateDatabases();
  return engine;
}

/** Runs the first-start scripts on a folder. No commit waits for the disk, since one that is not finished is discarded. */
async function fill(folder: string, context: PostgresContext): Promise<void> {
  const { settings, stack } = context;
  const print = (line: string) => stack!.log(`${POSTGRES.name}: ${line}`);
  const options = engineOptionsOf(settings);
  await using engine = await Engine.open(folder, {
    ...options,
    settings: { ...options.settings, synchronous_commit: "off" },
  });
  confineTestLinks(engine, context);
  await createDatabases(engine, settings);
  await runScripts(engine, settings, { print, warn: print }).catch((error) => {
    throw error instanceof ScriptError ? scriptError(error.place, error.cause) : error;
  });
}

async function openOnFolder(context: PostgresContext, folder: string): Promise<PostgresServer> {
  const { settings, log } = context;
  const stack = context.stack!;
  const { recoverRestore, Snapshots }: typeof import("./_snapshots.ts") = await import(
    SNAPSHOTS.href
  );
  recoverRestore(folder);
  if (hasScripts(settings)) {
    await fillOnce(folder, stack.log, (staging) => fill(staging, context));
  }

  // A snapshot may have another login than the data that the server has started on.
  const fixedBy = (data: string) =>
    withFirstStart(data, settings as Settings, FIRST_START_SETTINGS) as
      | PostgresSettings
      | undefined;
  const settingsOf = (data: string): PostgresSettings =>
    fixedBy(data) ?? fixedBy(folder) ?? settings;
  const optionsFor = (data: string): EngineOptions => ({
    ...stack.memoryBytes !== undefined && { maxDatabaseBytes: stack.memoryBytes },
    ...engineOptionsOf(settingsOf(data)),
    log: ({ level, message, time, file, droppedBytes, path }) => {
      const details = [file ?? path, droppedBytes && `${droppedBytes} bytes`].filter(Boolean);
      log({
        time,
        level: level === "debug" ? "warn" : level,
        message: [message, ...details].join(", "),
      });
    },
  });
  const openEngine = async (): Promise<Engine> => {
    await using resources = new AsyncDisposableStack();
    const engine = resources.use(await Engine.open(folder, optionsFor(folder)));
    await createDatabases(engine, settingsOf(folder));
    resources.move();
    return engine;
  };

  const settled = { ...context, settings: settingsOf(folder) };
  const server = await PostgresServer.start(settled, await openEngine(), writeImage);
  server.snapshots = new Snapshots(snapshotFolderOf(stack), {
    scope: stack.snapshotScope ?? { root: resolve(stack.dataDir) },
    folder,
    optionsFor,
    engine: () => server.engine,
    suspend: () => server.suspend(),
    resume: async () => server.attach(await openEngine(), settingsOf(folder)),
    onRestore: stack.onRestore,
  });
  return server;
}

function snapshotFolderOf({ snapshotDir, dataDir }: ServiceContext): string {
  return resolve(snapshotDir ?? resolve(dataDir, "snapshots", POSTGRES.id));
}

/** The driver of the PostgreSQL-compatible engine. */
export const driver: Driver<PostgresContext["settings"], ClusterImage, PostgresServer> = {
  definition: POSTGRES,
  async open(given) {
    const secret = given.stack?.access?.password;
    const login = secret !== undefined && { password: secret, trust: false };
    const context = login ? { ...given, settings: { ...given.settings, ...login } } : given;
    if (context.folder !== undefined) return await openOnFolder(context, context.folder);
    return await PostgresServer.start(context, await openInMemory(context), writeImage);
  },
  transfer: {
    pack: (image) => finish(writeImage(image)),
    unpack: (shared) => readImage(shared as SharedImage),
  },
};
