import { resolve } from "node:path";
import type { Duplex } from "node:stream";
import { importOutsideContext } from "../../_internal/async_context.ts";
import { allowCombining } from "../execution/shortcuts.ts";
import type { PoolOptions } from "../wire/connection_pool.ts";
import type { ServerSocket } from "../wire/options.ts";
import { postgresDialect } from "./postgres_dialect.ts";
import { PostgresDriver } from "./postgres_driver.ts";
import type { Engine, EngineIdentity } from "./engine_types.ts";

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

/** Loads the engine, and opens it on a data folder or in memory. */
export async function openEngine(path?: string, identity: EngineIdentity = {}): Promise<Engine> {
  const loading = importOutsideContext(() =>
    // @ts-types="./engine_types.ts"
    import("../../servers/postgres/mod.ts")
  );
  const { Engine } = await loading;
  return await Engine.open(path, identity);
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
