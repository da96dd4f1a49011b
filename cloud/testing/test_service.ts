/** The name of a service, or another word for it: `kafka` and `rabbitmq` both stand for `broker`. */
export type ServiceName =
  | "postgres"
  | "postgresql"
  | "redis"
  | "etcd"
  | "prometheus"
  | "elasticsearch"
  | "denokv"
  | "loki"
  | "broker"
  | "kafka"
  | "rabbitmq"
  | "mail"
  | "smtp"
  | "mailpit"
  | "s3"
  | "minio";

/** Options of {@linkcode TestService.restart}. */
export interface RestartOptions {
  /** Runs while the port refuses connections. The server comes back when it has settled. */
  whileDown?: () => unknown;
}

/**
 * A server for tests. Its methods reject with a `TestServiceError` whose code is `stopped` once it has
 * been stopped, and with a `TypeError` or `RangeError` for a wrong argument. An installed program
 * (`--real`) follows this machine's clock, so there the methods that set the time reject with the code `unsupported`.
 */
export interface TestService extends AsyncDisposable {
  /** The URL for clients. It stays the same across resets and restarts. */
  readonly url: string;
  /** The address that it listens on, `127.0.0.1`. */
  readonly hostname: string;
  /** The port that it listens on. */
  readonly port: number;
  /** The environment variables by which clients find it, such as `DATABASE_URL`. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Starts an independent server with a copy of the data and the time, on another port. PostgreSQL
   * copies no row; Redis and etcd copy each key, Prometheus each sample, the log server each line, and
   * Elasticsearch each document.
   *
   * A fork of Redis also has the scripts, the users and the configuration. A fork of etcd has the
   * users and the history, and its leases start with their whole TTL. Prometheus' stale markers are
   * not copied, and log lines keep their times to the millisecond.
   */
  fork(): Promise<TestService>;
  /**
   * Restores the data and the clock that the server started with, and ends all faults. Connections
   * stay open, except those of PostgreSQL that are in a transaction or a query.
   *
   * Prometheus also drops its metadata, live queries and the state of its alerts. The log server
   * forgets its agents and ends tails. Elasticsearch ends scrolls and restarts sequence numbers.
   *
   * The broker ignores a late acknowledgement. Kafka's groups keep their members without a
   * rebalance, and a connected consumer receives the prepared records again.
   */
  reset(): Promise<void>;
  /**
   * Moves the server's clock forward and fires the timers that become due. A frozen clock stays
   * frozen. A connected Kafka consumer stays in its group. Prometheus' queries run at the new time,
   * so after five minutes a series without new samples has no current value.
   */
  advanceTime(durationMs: number): Promise<void>;
  /**
   * Sets the server's clock to a `Date`, epoch milliseconds or an ISO 8601 string, from which it
   * runs on. A later time has the effect of {@linkcode TestService.advanceTime}. With an earlier
   * one, TTLs and leases keep the time that they have left.
   *
   * The time must be in the years 1970 to 2999, and a string needs a zone. Stored dates do not
   * move, and neither do deadlines that clients compute, as for Deno KV's entries and presigned
   * URLs.
   *
   * @throws {TestServiceError} With code `bad_time` if Prometheus has a sample, or a queue has a
   * message, from after that time.
   */
  setTime(time: Date | number | string): Promise<void>;
  /**
   * Like {@linkcode TestService.setTime}, but the clock then stands still, by default at its
   * present time. Nothing expires by itself, but timeouts and sleeps still end in real time.
   */
  freezeTime(time?: Date | number | string): Promise<void>;
  /** Closes all open connections without notice. New ones are accepted. */
  cutConnections(): Promise<void>;
  /** Delays everything that the server sends by `latencyMs` of real time; 0 ends that. */
  setLatency(latencyMs: number): Promise<void>;
  /**
   * Closes the port and all connections, and opens the same port again. Committed data is kept,
   * open transactions are rolled back, and Redis' script cache is emptied.
   */
  restart(options?: RestartOptions): Promise<void>;
  /**
   * Makes writes fail with an error that the real server has for that. Reads still work.
   *
   * The error is SQLSTATE 25006 in PostgreSQL, `NOREPLICAS` in Redis, the `NOSPACE` alarm in etcd,
   * status 503 in Prometheus and the log server, 429 in Elasticsearch, and a full disk in the
   * broker.
   */
  refuseWrites(): Promise<void>;
  /** Ends {@linkcode TestService.refuseWrites}. */
  allowWrites(): Promise<void>;
  /** Stops the server and its forks, and discards their data. Later calls do nothing. */
  stop(): Promise<void>;
}
