import { resolve } from "@std/path";
import type { Span } from "../../../_internal/trace/span.ts";
import { Tracer } from "../../../_internal/trace/tracer.ts";
import { Engine, type EngineOptions, EngineServer } from "../../../orm/engine/mod.ts";
import { DefinedService, siteOf } from "../../stack/defined_service.ts";
import { EngineView, sqlPage } from "./page.ts";
import { PortMemory, portProblemOf } from "../../stack/ports.ts";
import { runFirstStart } from "../../stack/first_start.ts";
import { FIRST_DATABASE } from "./_session.ts";
import { createDatabases, fillEngine } from "./_setup.ts";
import { reportCommands } from "../../stack/traffic.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { LOCAL_PASSWORD, POSTGRES } from "./definition.ts";

/** Options of {@linkcode sqlService}. */
export interface SqlServiceOptions {
  /** Port that must be free; without it 5432, or the next free one. 0 for any. */
  port?: number;
  /** Databases that are created at each start if they are missing. */
  databases?: readonly string[];
  /** SQL files, or folders of them, that run at the first start in the first of `databases`. */
  init?: readonly string[];
}

/**
 * A service that runs the PostgreSQL-compatible engine in the folder `sql` of the data folder, and as a
 * page of the console. The role `postgres` has the stack's password. In a stack without one its password
 * is `postgres`, and the engine listens on 127.0.0.1 only.
 */
export function sqlService(options: SqlServiceOptions = {}): Service {
  return new SqlService(POSTGRES, options);
}

interface Open {
  readonly engine: Engine;
  readonly server: EngineServer;
  readonly resources: AsyncDisposableStack;
  viewOf(database: string | undefined): EngineView;
}

/** The server runs each statement of a client through its tracer. This one counts, and records nothing. */
class StatementCounter extends Tracer {
  count = 0;

  override run<Result>(
    _name: string,
    work: (span: Span) => Result | Promise<Result>,
  ): Promise<Result> {
    this.count++;
    return Promise.resolve(work(this.#span));
  }

  readonly #span = this.startSpan("statement", { parent: null });
}

class SqlService extends DefinedService<SqlServiceOptions> {
  readonly page: ConsolePage = sqlPage((database) => this.#open?.viewOf(database));
  #open: Open | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const { dataDir, log, memoryBytes, ports = new PortMemory(dataDir, log) } = context;
    const secret = context.access?.password;
    const hostname = secret === undefined ? "127.0.0.1" : context.hostname;
    const limits = memoryBytes === undefined ? {} : { maxDatabaseBytes: memoryBytes };
    const { init, databases = [] } = this.options;
    const folder = resolve(dataDir, this.name);
    await runFirstStart({
      folder,
      init,
      extension: ".sql",
      fill: (staging, scripts) => fillEngine(staging, databases, scripts),
      log,
    });
    // With its name given, the engine makes no database for a name that the console mistypes.
    const settings: EngineOptions = {
      ...limits,
      database: FIRST_DATABASE,
      log: ({ level, message, file, droppedBytes, path }) => {
        const details = [file ?? path, droppedBytes && `${droppedBytes} bytes`].filter(Boolean);
        context.record?.({
          level: level === "error" ? level : "warn",
          service: this.name,
          message: [message, ...details].join(", "),
        });
      },
    };
    await using resources = new AsyncDisposableStack();
    const engine = resources.use(await Engine.open(folder, settings));
    await createDatabases(engine, databases);
    const tracer = new StatementCounter();
    resources.use(reportCommands(context.metrics, this.name, () => tracer.count));
    const server = resources.use(
      await ports.claim(
        this.portChoice(),
        (port) =>
          EngineServer.start({
            engine,
            port,
            hostname,
            tracer,
            password: secret ?? LOCAL_PASSWORD,
            log: ({ level, message, address }) =>
              context.record?.({
                level: level === "error" ? level : "warn",
                service: this.name,
                message,
                remoteAddress: address,
              }),
          }),
        ({ port }) => port,
        portProblemOf,
      ),
    );
    const local = { ...context, hostname };
    const viewOf = (database = databases[0] ?? FIRST_DATABASE): EngineView => {
      const site = siteOf(POSTGRES, local, { databases: [database] }, [server.port]);
      return new EngineView(engine, database, POSTGRES.endpoints(site)[0]!.command);
    };
    this.#open = { engine, viewOf, server, resources: resources.move() };
    return this.endpointsAt(local, server.port);
  }

  get #engine(): Engine {
    if (this.#open === undefined) throw new Error("the database is not open");
    return this.#open.engine;
  }

  async check(): Promise<void> {
    const { failure } = this.#engine;
    if (failure) throw failure;
    await using session = this.#engine.session();
    await session.query("SELECT");
  }

  stats(): Record<string, number> {
    return { ...this.#open?.server.stats() };
  }

  async backup(folder: string): Promise<void> {
    await this.#engine.backup(folder);
  }

  async verify(): Promise<void> {
    const [fault] = await this.#engine.verify();
    if (fault !== undefined) throw new Error(fault);
  }

  protected override async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.resources.disposeAsync();
  }
}
