/** How a server describes itself to the contract in `server_contract.ts`. */
import type { Log } from "../log.ts";
import type { Clock } from "../time.ts";

/** The options that every server takes. */
export interface CommonOptions {
  port: number;
  hostname?: string;
  dataDir?: string;
  password?: string;
  signal?: AbortSignal;
  tls?: { cert: string; key: string };
  limits?: Record<string, number>;
  log?: Log;
  clock?: Clock;
}

/** The members that every server has. */
export interface CommonServer extends AsyncDisposable {
  readonly url: string;
  readonly hostname: string;
  readonly port: number;
  readonly finished: Promise<void>;
  stats(): object;
  close(): Promise<void>;
}

/** A client of the server's protocol. It neither retries for long nor outlives its disposal. */
export interface SubjectClient extends AsyncDisposable {
  /** Stores a value: in the server's data, or in a map that the test's handlers keep for each server. */
  put(key: string, value: string): Promise<unknown>;
  /** Returns a stored value, or `undefined` if there is none. */
  get(key: string): Promise<string | undefined>;
}

/** The short names of the contract's cases. */
export type CaseName =
  | "members"
  | "signal"
  | "tls"
  | "limits"
  | "log"
  | "taken port"
  | "stale socket"
  | "options"
  | "web page"
  | "names"
  | "sites"
  | "password"
  | "data folder"
  | "fake timers"
  | "clock"
  | "slow reader"
  | "two owners"
  | "private files"
  | "full disk"
  | "digits"
  | "failing log"
  | "failing callbacks"
  | "close";

/** A server, and how to speak to it. A case whose member is missing must be in `notApplicable`. */
export interface ServerSubject<Server extends CommonServer = CommonServer> {
  /** The server's name, with which the tests' names begin. */
  name: string;
  /** Starts the server. The options are passed on unchanged, also those that are wrong on purpose. */
  start(options: CommonOptions): Server | Promise<Server>;
  /** Connects to a `url` of the server, or to one with another port; `ca` is given for TLS. */
  connect(url: string, ca?: string): SubjectClient | Promise<SubjectClient>;
  /**
   * Connects to a server that was started with `password`, and presents this one, or none at all. The
   * refusal may come at once, or with the first request.
   */
  login?(url: string, password: string | undefined): SubjectClient | Promise<SubjectClient>;
  /** Whether it makes up a password when it is given none. */
  hasRandomPassword?: boolean;
  /** For a server of an HTTP API: a path whose `GET` succeeds, given the password as a bearer token. */
  readablePath?: string;
  /** Whether it refuses a link from another site too. */
  refusesLinks?: boolean;
  /** Limits under which a `put()` of 1 KB succeeds and one of 1 MB is refused. */
  smallLimits?: Record<string, number>;
  /** Makes a server that was started with `log` write at least one entry, if starting does not. */
  provokeLog?(server: Server): Promise<unknown>;
  /** Starts the server on a Unix socket. */
  startOnSocket?(path: string): AsyncDisposable | Promise<AsyncDisposable>;
  /** A POST that would store the key `forged` if the server took it from a web page. */
  forgery?: { path: string; body: string | Uint8Array; contentType?: string };
  /** Does something that completes only when a timer of the server fires, in about 50 ms. */
  waitOnServer?(server: Server): Promise<unknown>;
  /**
   * Starts something that ends after a minute of the server's time, such as a TTL or an idle timeout.
   * The function that it returns tells whether it has ended.
   */
  startMinute?(server: Server): Promise<() => boolean | Promise<boolean>>;
  /**
   * Connects to `url`, calls `stall()`, after which nothing more reaches the client, and then asks
   * for at least 512 MB of responses without waiting for them, on as few connections as it can.
   */
  flood?(url: string, stall: () => void): Promise<AsyncDisposable>;
  /** The disk for "full disk", if the server keeps more space free than the usual one has. */
  smallDiskMib?: number;
  /** Starts the server on a data folder, so that an acknowledged `put()` is on disk. */
  startOnFolder?(folder: string): Promise<Server>;
  /**
   * Sends a JSON object through the server, by every way on which it is parsed (stored and updated,
   * filtered, converted), and returns the text that comes back on each.
   */
  echoJson?(server: Server, json: string): Promise<string[]>;
  /**
   * Starts the server with `fail` as each callback that its user can supply, makes a client reach
   * each, and returns all that the client was told.
   */
  withFailingCallbacks?(fail: () => Promise<never>): Promise<string[]>;
  /** The cases that cannot apply, each with its reason. They are reported as skipped. */
  notApplicable?: Partial<Record<CaseName, string>>;
}
