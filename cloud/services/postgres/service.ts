import { activityOf } from "../../../_internal/activity.ts";
import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { resolve } from "@std/path";
import { copyToFolder, storedSettingsOf, warmUpBeside } from "../../../orm/engine/internal.ts";
import { Engine, type EngineOptions, EngineServer } from "../../../orm/engine/mod.ts";
import { DefinedService, siteOf } from "../../stack/defined_service.ts";
import type { Settings } from "../../stack/definition.ts";
import { resolveSettings } from "../../stack/resolve_settings.ts";
import { EngineView, sqlPage } from "./page.ts";
import { PortMemory, portProblemOf } from "../../stack/ports.ts";
import { fillOnce, scriptError } from "../../stack/first_start.ts";
import { ScriptError } from "./_script.ts";
import { createDatabases, engineOptionsOf } from "./_setup.ts";
import { recoverRestore, Snapshots } from "./_snapshots.ts";
import { snapshotsView } from "./_snapshots_view.ts";
import type { SnapshotReply, SnapshotRequest, WithSnapshots } from "../../stack/snapshots.ts";
import { reportCommands } from "../../stack/traffic.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { loginOf, POSTGRES, type PostgresSettings } from "./definition.ts";

/** Options of {@linkcode sqlService}. */
export interface SqlServiceOptions extends PostgresSettings {
  /** Port that must be free; without it 5432, or the next free one. 0 for any. */
  port?: number;
  /** Databases that are created at each start if they are missing. */
  databases?: readonly string[];
  /** SQL files, or folders of them, that run at the first start in the first of `databases`. */
  init?: readonly string[];
}

/**
 * A service that runs the PostgreSQL-compatible engine in the folder `sql` of the data folder, and as a
 * page of the console. The superuser has the stack's password. In a stack without one it has that of the
 * options, and the engine listens on 127.0.0.1 only.
 */
export function sqlService(options: SqlServiceOptions = {}): Service {
  return new SqlService(POSTGRES, resolveSettings(POSTGRES, options as Settings));
}

/** Runs the first-start scripts on a folder. No commit waits for the disk, since one that is not finished is discarded. */
async function fill(
  folder: string,
  settings: PostgresSettings,
  log: (line: string) => void,
): Promise<void> {
  const print = (line: string) => log(`${POSTGRES.name}: ${line}`);
  // A URL, since Deno reads all that a literal `import()` leads to before the program starts.
  const url = new URL("./init_scripts.ts", import.meta.url);
  const { runInitScripts }: typeof import("./init_scripts.ts") = await import(url.href);
  const options = engineOptionsOf(settings);
  await using engine = await Engine.open(folder, {
    ...options,
    settings: { ...options.settings, synchronous_commit: "off" },
  });
  await createDatabases(engine, settings);
  await runInitScripts(engine, settings, { print, warn: print }).catch((error) => {
    throw error instanceof ScriptError ? scriptError(error.place, error.cause) : error;
  });
}

/**
 * Without usable files the server starts without TLS, since only a running one can change its
 * settings.
 */
async function storedTlsOf(
  engine: Engine,
  settings: PostgresSettings,
  log: (line: string) => void,
): Promise<ServerTls | undefined> {
  const stored = storedSettingsOf(engine);
  if (stored.get("ssl") !== "on" || !stored.get("ssl_cert_file")) return undefined;

  const url = new URL("./_stored_tls.ts", import.meta.url);
  const { readStoredTls }: typeof import("./_stored_tls.ts") = await import(url.href);
  try {
    return readStoredTls(stored, settings);
  } catch (error) {
    log(`${POSTGRES.name}: TLS is off: ${(error as Error).message}`);
    return undefined;
  }
}

/** What stays the same from the service's start to its stop. */
interface Setup {
  readonly context: ServiceContext;
  readonly folder: string;
  readonly settings: PostgresSettings;
  readonly options: EngineOptions;
}

/** The engine and its server, which a restore replaces. */
interface Open {
  readonly engine: Engine;
  readonly server: EngineServer;
  readonly resources: AsyncDisposableStack;
  viewOf(database: string | undefined): EngineView;
}

/** Chooses a port, and has `listen` take it. */
type ClaimPort = (listen: (port: number) => Promise<EngineServer>) => Promise<EngineServer>;

class SqlService extends DefinedService<SqlServiceOptions> implements WithSnapshots {
  readonly page: ConsolePage = sqlPage(
    (database) => this.#open?.viewOf(database),
    () => this.#open && activityOf(this.#open.server),
    snapshotsView(this),
  );
  #open: Open | undefined;
  #snapshots: Snapshots | undefined;
  /** Held by each request for snapshots, and by whatever must not meet a restore. */
  readonly #mutex = new Mutex();
  #isSuspended = false;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const { dataDir, log, ports = new PortMemory(dataDir, log) } = context;
    const setup = this.#setupOf(context);
    const { folder, settings, options } = setup;
    recoverRestore(folder);
    if ([settings.init ?? [], settings.initScripts ?? []].flat().length > 0) {
      await fillOnce(folder, log, (staging) => fill(staging, settings, log));
    }

    const { server: { port }, resources } = this.#open = await this.#serve(
      setup,
      (listen) => ports.claim(this.portChoice(), listen, ({ port }) => port, portProblemOf),
    );
    resources.use(
      warmUpBeside(
        options,
        (message) => context.record?.({ level: "warn", service: this.name, message }),
      ),
    );

    const { snapshotDir = resolve(dataDir, "snapshots", this.name) } = context;
    this.#snapshots = new Snapshots(resolve(snapshotDir), {
      folder,
      options,
      engine: () => this.#engine,
      suspend: () => {
        this.#isSuspended = true;
        return this.#release();
      },
      resume: async () => {
        this.#open = await this.#serve(setup, (listen) => listen(port));
      },
    });
    return this.endpointsAt(setup.context, port);
  }

  #setupOf(context: ServiceContext): Setup {
    const { dataDir, memoryBytes } = context;
    const secret = context.access?.password;
    const settings: PostgresSettings = {
      ...this.options,
      ...secret !== undefined && { password: secret, trust: false },
    };
    const options: EngineOptions = {
      ...memoryBytes !== undefined && { maxDatabaseBytes: memoryBytes },
      ...engineOptionsOf(settings),
      log: ({ level, message, file, droppedBytes, path }) => {
        const details = [file ?? path, droppedBytes && `${droppedBytes} bytes`].filter(Boolean);
        context.record?.({
          level: level === "error" || level === "info" ? level : "warn",
          service: this.name,
          message: [message, ...details].join(", "),
        });
      },
    };
    const hostname = secret === undefined ? "127.0.0.1" : context.hostname;
    const folder = resolve(dataDir, this.name);
    return { context: { ...context, hostname }, folder, settings, options };
  }

  async #serve({ context, folder, settings, options }: Setup, claim: ClaimPort): Promise<Open> {
    const { user, password, database: mainDatabase } = loginOf(settings);
    await using resources = new AsyncDisposableStack();
    const engine = resources.use(await Engine.open(folder, options));
    await createDatabases(engine, settings);

    const tls = settings.tls ?? await storedTlsOf(engine, settings, context.log);
    const maxConnections = settings.settings?.["max_connections"];
    const hasSecret = context.access?.password !== undefined;
    const server = resources.use(
      await claim((port) =>
        EngineServer.start({
          engine,
          port,
          hostname: context.hostname,
          password,
          ...settings.localSecret && { localSecret: settings.localSecret },
          ...tls && { tls },
          // As in PostgreSQL, TLS is only offered, unless the rules demand it.
          hba: `host all all all ${settings.trust ? "trust" : "scram-sha-256"}`,
          ...settings.hba !== undefined && !hasSecret && { hba: settings.hba },
          ...maxConnections !== undefined && { maxConnections: Number(maxConnections) },
          ...context.print && { serverLog: context.print },
          log: ({ level, message, address }) =>
            context.record?.({
              level: level === "error" ? level : "warn",
              service: this.name,
              message,
              remoteAddress: address,
            }),
        })
      ),
    );
    resources.use(
      reportCommands(context.metrics, this.name, () => activityOf(server).requestCount),
    );

    const viewOf = (database = mainDatabase): EngineView => {
      const site = siteOf(POSTGRES, context, { ...settings, database }, [server.port]);
      return new EngineView(engine, database, POSTGRES.endpoints(site)[0]!.command, user);
    };
    return { engine, viewOf, server, resources: resources.move() };
  }

  get #engine(): Engine {
    if (this.#open === undefined) throw new Error("the database is not open");
    return this.#open.engine;
  }

  snapshot(request: SnapshotRequest): Promise<SnapshotReply> {
    return this.#mutex.run(async () => {
      if (this.#open === undefined) throw new Error("the database is not open");
      try {
        return await this.#snapshots!.answer(request);
      } finally {
        this.#isSuspended = false;
        // A restore could not open the folder again. The stack then starts the service anew.
        if (this.#open === undefined && this.state === "running") this.ended();
      }
    });
  }

  async check(): Promise<void> {
    if (this.#isSuspended) return;
    const { failure } = this.#engine;
    if (failure) throw failure;
    await using session = this.#engine.session();
    await session.query("SELECT");
  }

  stats(): Record<string, number> {
    return { ...this.#open?.server.stats() };
  }

  async backup(folder: string, purpose?: "fork"): Promise<void> {
    const hasSlots = purpose === "fork";
    await this.#mutex.run(() => copyToFolder(this.#engine, folder, { hasSlots }));
  }

  async verify(): Promise<void> {
    const [fault] = await this.#mutex.run(() => this.#engine.verify());
    if (fault !== undefined) throw new Error(fault);
  }

  protected override close(): Promise<void> {
    return this.#mutex.run(() => this.#release());
  }

  async #release(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.resources.disposeAsync();
  }
}
