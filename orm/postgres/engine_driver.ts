import { resolve } from "../../_internal/disk/file_names.ts";
import type { Duplex } from "node:stream";
import { importOutsideContext } from "../../_internal/async_context.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { allowCombining } from "../execution/shortcuts.ts";
import { type PoolOptions, STARTS_SERVER } from "../wire/connection_pool.ts";
import type { ServerSocket } from "../wire/options.ts";
import { postgresDialect } from "./postgres_dialect.ts";
import { PostgresDriver } from "./postgres_driver.ts";
import {
  type Engine,
  type EngineClass,
  type EngineIdentity,
  importedEngine,
} from "../../_internal/sql_engine.ts";
import { IS_BUNDLED } from "../_bundled.ts";
import { DatabaseError } from "../errors.ts";

function toServerSocket(stream: Duplex): ServerSocket {
  const chunks = stream[Symbol.asyncIterator]();
  let rest: Uint8Array | undefined;
  return {
    async read(into) {
      if (!rest?.length) rest = (await chunks.next()).value;
      if (!rest) return null;
      const part = rest.subarray(0, into.length);
      into.set(part);
      rest = rest.subarray(part.length);
      return part.length;
    },
    write: (bytes) =>
      new Promise((resolve, reject) =>
        stream.write(bytes, (error) => error ? reject(error) : resolve(bytes.length))
      ),
    close: () => stream.destroy(),
  };
}

/** What a program does to have the engine where the ORM cannot load it. */
const IMPORT_THE_ENGINE =
  'add import "@groundwork/std/servers/postgres" to the program, as its first import';

async function loadEngine(): Promise<EngineClass> {
  if (importedEngine.Engine !== undefined) return importedEngine.Engine;
  if (IS_BUNDLED) {
    throw new DatabaseError("connection", `The bundle lacks the SQL engine: ${IMPORT_THE_ENGINE}`);
  }

  // A URL, since Deno reads all that a literal `import()` leads to before the program starts.
  const url = new URL("../../servers/postgres/mod.ts", import.meta.url);
  try {
    const module: { Engine: EngineClass } = await importOutsideContext(() => import(url.href));
    return module.Engine;
  } catch (cause) {
    const message = `Cannot load the SQL engine: ${IMPORT_THE_ENGINE} (${messageOf(cause)})`;
    throw new DatabaseError("connection", message, { cause });
  }
}

/** Loads the engine, and opens it on a data folder or in memory. */
export async function openEngine(path?: string, identity: EngineIdentity = {}): Promise<Engine> {
  return await (await loadEngine()).open(path, identity);
}

/** The PostgreSQL driver on an engine of its own, which is loaded and opened on first use. */
export class EngineDriver extends PostgresDriver {
  #engine: Promise<Engine> | undefined;

  constructor(
    url: string,
    options: PoolOptions,
    open: (path?: string) => Promise<Engine> = openEngine,
  ) {
    const path = url === "engine::memory:" ? undefined : resolve(url.slice("engine:".length));
    super("postgres://postgres@localhost/postgres?sslmode=disable", postgresDialect, {
      // Loading the engine and opening its data is work of this process, and may take long.
      connectTimeoutMs: 0,
      silenceTimeoutMs: 0,
      ...{ [STARTS_SERVER]: true },
      ...options,
      socket: () => this.#connect(() => open(path)),
    });
    // There is no round trip to save, so only joins pay.
    allowCombining(this, PostgresDriver.prototype.execute, () => "joins");
  }

  override async close(): Promise<void> {
    await super.close();
    // A failure to open has been reported to the query that caused it.
    await this.#engine?.then((engine) => engine.close(), () => {});
  }

  async #connect(open: () => Promise<Engine>): Promise<ServerSocket> {
    this.#engine ??= open();
    return toServerSocket((await this.#engine).socket());
  }
}
