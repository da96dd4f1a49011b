import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Activity } from "../../common/activity.ts";
import { type LogEntry, logEntry } from "../../../_internal/log.ts";
import type { ListenerTls } from "../../../_internal/net/server_tls.ts";
import { TlsAcceptor } from "../../../_internal/net/tls_acceptor.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import type { Backend } from "../session/backend.ts";
import type { Cluster } from "../session/cluster.ts";
import { SqlError } from "../sql_error.ts";
import type { LoginPolicy } from "./authentication.ts";
import type { ConnectionOptions } from "./connection.ts";
import { ALPN_PROTOCOL } from "./direct_tls.ts";
import { parseRules } from "./hba.ts";
import { ScramVerifier } from "./scram.ts";
import { serveClient } from "./startup.ts";

/** An entry of the log of an `EngineServer`. Its message is that of the error. */
export interface EngineServerLogEntry extends LogEntry {
  /** The SQLSTATE, such as `28P01` for a wrong password. */
  code: string;
  /** The client's IP address, or `[local]` on the Unix socket. */
  address: string;
  /** The database that the client asked for, if it got that far. `user` is its role. */
  database?: string;
}

/** The limits and the logs of a {@linkcode Reception}. */
export interface ReceptionOptions extends Omit<ConnectionOptions, "activity"> {
  readonly clock: Clock;
  log?(entry: EngineServerLogEntry): void;
}

/** How long a client has to read the last message. */
const LINGER_MS = 1000;
const HOST_FAILURE = "a function or a table source in TypeScript has failed";

/** @throws {Error} If a rule or the certificate is unusable. */
export function policyOf(
  { hba, password, localSecret, tls }: {
    hba: string;
    password: string;
    localSecret?: string | undefined;
    tls?: ListenerTls | undefined;
  },
): LoginPolicy {
  const rules = parseRules(hba);
  const isAsked = rules.some(({ method }) => method !== "trust");
  return {
    rules,
    // Deriving it takes milliseconds.
    verifier: isAsked ? ScramVerifier.of(password) : ScramVerifier.decoy(""),
    localSecret: localSecret || undefined,
    tls: tls && new TlsAcceptor(tls),
    directTls: tls && new TlsAcceptor(tls, [ALPN_PROTOCOL]),
    addresses: undefined,
  };
}

/** Admits the clients of a cluster within the limits, and serves them. It has no port. */
export class Reception {
  readonly #cluster: Cluster;
  readonly #options: ReceptionOptions;
  readonly #activity: Activity;
  readonly #clients = new Set<Promise<void>>();
  readonly #pending = new Set<Duplex>();
  readonly #sessions = new Map<Duplex, Backend>();

  constructor(cluster: Cluster, options: ReceptionOptions, activity: Activity) {
    this.#cluster = cluster;
    this.#options = options;
    this.#activity = activity;
  }

  /** The number of clients that are logged in. */
  get connections(): number {
    return this.#sessions.size;
  }

  accept(stream: Duplex, policy: LoginPolicy): void {
    if (this.#pending.add(stream).size > this.#options.limits.maxPendingLogins) {
      [...this.#pending].find((one) => !one.destroyed)?.destroy();
    }
    const served = this.#serve(stream, policy).finally(() => this.#clients.delete(served));
    this.#clients.add(served);
  }

  /** Takes a client whose addresses count: those of the stream, or of the socket that the policy has. */
  acceptTcp(stream: Duplex, policy: LoginPolicy): void {
    const { remoteAddress: remote, localAddress: local } = policy.socket ?? stream as Socket;
    if (remote && local) this.accept(stream, { ...policy, addresses: { remote, local } });
    else stream.destroy();
  }

  /** Disconnects all clients, whose open transactions are rolled back. */
  async close(): Promise<void> {
    for (const stream of [...this.#pending, ...this.#sessions.keys()]) stream.destroy();
    for (const backend of this.#sessions.values()) backend.close();
    await Promise.all(this.#clients);
  }

  async #serve(stream: Duplex, policy: LoginPolicy): Promise<void> {
    const { limits, tracer, clock, log, serverLog, onRefusal } = this.#options;
    const address = policy.addresses?.remote ?? "[local]";
    const report = ({ code, message }: SqlError, login?: object) =>
      log?.(logEntry("warn", message, { code, address, ...login }, clock));
    const closed = new Promise((resolve) => stream.once("close", resolve));
    const loginTimer = clock.after(limits.loginTimeoutMs, () => {
      stream.destroy();
      report(new SqlError("57014", "canceling authentication due to timeout"));
    });

    await serveClient(stream, this.#cluster, {
      ...policy,
      limits,
      tracer,
      serverLog,
      onRefusal,
      activity: this.#activity,
      admit: (backend) => {
        if (this.#sessions.size >= limits.maxConnections) {
          throw new SqlError("53300", "sorry, too many clients already");
        }
        if (limits.maxConnections < Infinity) backend.client.maxConnections = limits.maxConnections;
        backend.client.conceal = (error) => {
          log?.(logEntry("error", HOST_FAILURE, { code: "38000", address, error }, clock));
          return `${HOST_FAILURE}; see the server's log`;
        };
        loginTimer.cancel();
        this.#pending.delete(stream);
        this.#sessions.set(stream, backend);
      },
      failed: (error, login) => {
        if (error.code !== "08006") report(error, login);
      },
    });

    loginTimer.cancel();
    this.#pending.delete(stream);
    this.#sessions.delete(stream);
    const lingerTimer = systemClock.after(LINGER_MS, () => stream.destroy());
    await closed;
    lingerTimer.cancel();
  }
}
