/**
 * Ends connections whose packets are dropped without a reset, as after a failover. Time alone cannot
 * tell that from a slow query, so a second connection asks the server whether it is at work.
 */
import { housekeeping } from "../../_internal/housekeeping.ts";
import type { Timer } from "../../_internal/time.ts";
import type { BasicConnection } from "./basic_connection.ts";
import { placeOf } from "./_transport.ts";
import { ConnectError } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";

/** One round notes the wait, and the two that follow must both find the server not at work. */
const ROUNDS = 3;
/** How many logins must miss a session, since a load balancer may lead each to another server. */
const LOGINS = 4;
const DEFAULT_PATIENCE_MS = 10_000;

/** The user's other sessions that are at work, or whose state is hidden. */
const WORKING = `SELECT pg_backend_pid(), ARRAY(SELECT pid FROM pg_stat_activity
  WHERE pid <> pg_backend_pid() AND usename = session_user
    AND coalesce(state, '') NOT LIKE 'idle%' AND coalesce(wait_event_type, '') <> 'Client')::text`;

type Connect = (options: ConnectionOptions) => Promise<BasicConnection>;

/** A wait during which nothing has arrived. */
interface Wait {
  readonly read: number;
  isSuspect: boolean;
}

export class SilenceWatch {
  readonly #timeoutMs: number;
  readonly #connect: Connect;
  readonly #waits = new Map<BasicConnection, Wait | undefined>();
  #timer: Timer | undefined;
  /** The round in progress, which may hold a connection of its own. */
  checking: Promise<unknown> | undefined;

  /** A timeout of 0 turns it off. */
  constructor(timeoutMs: number, connect: Connect) {
    this.#timeoutMs = timeoutMs;
    this.#connect = connect;
  }

  /** Watches a connection until it ends. */
  add(connection: BasicConnection): void {
    if (this.#timeoutMs === 0) return;

    this.#waits.set(connection, undefined);
    this.#timer ??= housekeeping(this.#timeoutMs / ROUNDS, () => this.#check());
    connection.ended.then(() => {
      this.#waits.delete(connection);
      if (this.#waits.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    });
  }

  #check(): void {
    if (this.checking !== undefined) return;

    const quiet: BasicConnection[] = [];
    for (const [connection, wait] of this.#waits) {
      const read = connection.awaitedRead;
      if (wait !== undefined && wait.read === read) quiet.push(connection);
      else this.#waits.set(connection, read === undefined ? undefined : { read, isSuspect: false });
    }

    const servers = Map.groupBy(quiet, ({ serverOptions }) => placeOf(serverOptions));
    this.checking = Promise.all(Array.from(servers.values(), (group) => this.#checkServer(group)))
      .finally(() => this.checking = undefined);
  }

  async #checkServer(connections: BasicConnection[]): Promise<void> {
    const unattended = await this.#findUnattended(connections);
    for (const connection of connections) {
      const wait = this.#waits.get(connection);
      if (wait === undefined || wait.read !== connection.awaitedRead) continue;

      // After the first finding, the response may still be on its way.
      if (wait.isSuspect && unattended.includes(connection)) connection.giveUp();
      wait.isSuspect = unattended.includes(connection);
    }
  }

  /** Returns the connections for which the server is not at work; all, if it cannot be reached. */
  async #findUnattended(connections: BasicConnection[]): Promise<BasicConnection[]> {
    const { serverOptions } = connections[0]!;
    const timeoutMs = serverOptions.connectTimeoutMs || DEFAULT_PATIENCE_MS;
    const isWaiting = ({ awaitedRead }: BasicConnection) => awaitedRead !== undefined;
    for (let login = 0; login < LOGINS && connections.some(isWaiting); login++) {
      let probe: BasicConnection | undefined;
      try {
        probe = await this.#connect({
          ...serverOptions,
          settings: {},
          connectTimeoutMs: timeoutMs,
        });
        const options = { asArray: true, prepare: false, timeoutMs };
        const { rows } = await probe.query<[number, string]>(WORKING, [], options);
        const [ownId, list] = rows[0]!;
        const working = list.match(/\d+/g)?.map(Number) ?? [];

        // A pooler makes up process IDs, so there any session may be the one.
        const isDirect = ownId === probe.processId;
        connections = connections.filter(({ processId }) =>
          isDirect ? !working.includes(processId) : working.length === 0
        );
      } catch (error) {
        // A server that refuses the login or the query is alive, and tells nothing.
        return probe === undefined && error instanceof ConnectError ? connections : [];
      } finally {
        await probe?.close();
      }
    }
    return connections;
  }
}
