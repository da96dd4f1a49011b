import { BACKEND_RULES, LogChannelBackend } from "../../../_internal/channels/log_backend.ts";
import type { ChannelBackendOptions } from "../../../_internal/channels/types.ts";
import { checkOptions, either } from "../../../_internal/options.ts";
import { sleep, systemClock, type Timer } from "../../../_internal/time.ts";
import { BAD_QUERY } from "../../base/options.ts";
import { DatabaseError } from "../../errors.ts";
import { PostgresLog } from "./_channel_log.ts";
import { PostgresListener } from "../../wire/listener.ts";
import type { ConnectionOptions } from "../../wire/options.ts";

const RULES = { ...BACKEND_RULES, schema: "string", listenOn: either("string", "object") } as const;

/** Counting round trips, and not the time, keeps a busy machine from failing the probe. */
const PROBES = 20;
const PROBE_PAUSE_MS = 100;
const SWEEP_MS = 600_000;

const SWALLOWED = "Cannot share channels through PostgreSQL: LISTEN gets no notifications, as " +
  'behind a pooler in transaction mode. Set "listenOn" to the URL of the server itself';

/**
 * Options of {@linkcode PostgresChannelBackend.connect}.
 *
 * @category Drivers
 */
export interface PostgresChannelBackendOptions extends ChannelBackendOptions {
  /**
   * The schema of the backend's two tables, which it creates if they are missing.
   *
   * @default {"groundwork_channels"}
   */
  schema?: string;
  /**
   * The server to run `LISTEN` on, if the queries go through a pooler in transaction mode.
   *
   * @default {the target of the queries}
   */
  listenOn?: string | URL | ConnectionOptions;
}

/**
 * Lets the `EventChannel`s and `WebSocketRooms` of several processes share their messages through
 * PostgreSQL. All channels use one connection that listens, and at most four for queries. Messages
 * are rows, so the size limit of `NOTIFY` does not apply to them.
 *
 * @example
 * ```ts
 * import { PostgresChannelBackend } from "@groundwork/std/orm/postgres";
 * import { startPostgres } from "@groundwork/std/testing";
 * import { EventChannel } from "@groundwork/std/web";
 *
 * await using server = await startPostgres();
 * await using backend = await PostgresChannelBackend.connect(server.url);
 *
 * const news = new EventChannel({ backend, name: "news" });
 * news.publish({ data: "Open" });
 * await news.flush();
 * ```
 *
 * @category Drivers
 */
export class PostgresChannelBackend extends LogChannelBackend {
  #listener: PostgresListener | undefined;
  #sweeps: Timer | undefined;
  #hasHeard = false;

  /**
   * Connects, creates the tables if they are missing, and checks that notifications arrive.
   *
   * @throws {DatabaseError} If the server fails or refuses, and with code `bad_query` if a pooler
   * swallows `LISTEN`.
   *
   * @example
   * ```ts
   * import { PostgresChannelBackend } from "@groundwork/std/orm/postgres";
   * import { startPostgres } from "@groundwork/std/testing";
   *
   * await using server = await startPostgres();
   * await using backend = await PostgresChannelBackend.connect(server.url, { ttlMs: 3_600_000 });
   * ```
   */
  static async connect(
    target: string | URL | ConnectionOptions,
    options: PostgresChannelBackendOptions = {},
  ): Promise<PostgresChannelBackend> {
    options = checkOptions("PostgresChannelBackend", options, RULES, BAD_QUERY);
    const log = new PostgresLog(target, options);
    const backend = new PostgresChannelBackend(log, options);
    try {
      await log.createTables();
      await backend.#listen(options.listenOn ?? target, log.schema);
      await backend.#probe(log);
      await log.sweep();
    } catch (error) {
      await backend.close();
      throw error;
    }

    backend.startPolling();
    const sweep = () => log.sweep().catch((error) => backend.onFailure(error));
    backend.#sweeps = systemClock.every(SWEEP_MS, sweep);
    return backend;
  }

  /** Ends all subscriptions, stores the messages that are waiting, and closes the connections. */
  override async close(): Promise<void> {
    this.#sweeps?.cancel();
    await Promise.all([this.#listener?.close(), super.close()]);
  }

  async #listen(target: string | URL | ConnectionOptions, name: string): Promise<void> {
    this.#listener = new PostgresListener(target, {
      onLost: (error) => this.onFailure(error),
      onRestored: () => this.onRestored(),
    });
    // Its reader never waits for anything else, so the queue holds one read of the socket.
    const notifications = this.#listener.listen(name, { maxQueued: Number.MAX_SAFE_INTEGER });
    await notifications.ready;

    const read = async () => {
      for await (const { payload } of notifications) {
        this.#hasHeard = true;
        this.onAppend(payload);
      }
    };
    read().catch((error) => this.onFailure(error));
  }

  async #probe(log: PostgresLog): Promise<void> {
    // A pooler passes on what arrives while LISTEN itself is running.
    this.#hasHeard = false;
    for (let probe = 0; probe < PROBES; probe++) {
      await log.announceNothing();
      if (!this.#hasHeard) await sleep(probe === 0 ? 1 : PROBE_PAUSE_MS);
      if (this.#hasHeard) return;
    }
    throw new DatabaseError("bad_query", SWALLOWED);
  }
}
