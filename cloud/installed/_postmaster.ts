/** A running PostgreSQL. Clients reach it by TCP, and those that need no password by a private way. */
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { NodeStream } from "../../_internal/net/byte_stream.ts";
import { isWindows } from "../../_internal/platform.ts";
import { versionHasSetting } from "../../servers/common/postgres_settings.ts";
import { PostgresConnection, PostgresError } from "../../orm/postgres/mod.ts";
import { HOSTNAME } from "../drivers/control.ts";
import {
  DEFAULT_NAME,
  loginOf,
  POSTGRES,
  type PostgresSettings,
  superuserOf,
} from "../services/postgres/definition.ts";
import { Child, onFreePort } from "./_child.ts";
import { LOCALES_FOLDER, localeVariables } from "./_compiled_locales.ts";
import type { DataFolders, InstalledSettings } from "./_data_folders.ts";
import { linkVariables, type Variables } from "./_environment.ts";
import { executableIn, majorOf } from "./_find_program.ts";
import { ADMIN_ROLE, serverArgumentsOf, TRUSTED_ADDRESS } from "./_postgres_files.ts";

type Settings = PostgresSettings & Pick<InstalledSettings, "installed">;

const PID_FILE = "postmaster.pid";
/** Counted from 0. */
const STATUS_LINE = 7;
/** The SQLSTATEs for a database that has been dropped, and for one that takes no connections. */
const CLOSED_DATABASE = ["3D000", "55000"];
/** Releases leave the OIDs from 8000 to 9999 unused, and tools take a role with so low an OID for built in. */
const CREATE_ADMIN =
  `INSERT INTO pg_authid (oid, rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb,
    rolcanlogin, rolreplication, rolbypassrls, rolconnlimit)
  VALUES (9999, '${ADMIN_ROLE}', true, true, true, true, true, false, true, -1)`;
/** Whatever the project has set for its own sessions. */
const OWN_SESSION = {
  application_name: "groundwork",
  default_transaction_read_only: "off",
  statement_timeout: "0",
  lock_timeout: "0",
  idle_session_timeout: "0",
  transaction_timeout: "0",
  default_transaction_isolation: "read committed",
  event_triggers: "off",
  role: "none",
  search_path: "pg_catalog",
  session_preload_libraries: "",
  local_preload_libraries: "",
  synchronous_commit: "local",
  log_statement: "none",
};

export function isClosedDatabase(error: unknown): boolean {
  return error instanceof PostgresError && CLOSED_DATABASE.includes(error.sqlState ?? "");
}

function socketNameOf(port: number): string {
  return `.s.PGSQL.${port}`;
}

/** Returns the server's process ID once it takes connections. */
function readReadyPid(folder: string): number | undefined {
  const path = join(folder, PID_FILE);
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  return lines[STATUS_LINE]?.trim() === "ready" ? Number(lines[0]) : undefined;
}

export class Postmaster {
  readonly folder: string;
  readonly port: number;
  readonly child: Child;
  /** Whether servers outside the run refuse its links. */
  readonly guardsLinks: boolean;
  readonly #folders: DataFolders;
  readonly #settings: Settings;
  #pid: number | undefined;

  private constructor(
    folders: DataFolders,
    settings: Settings,
    folder: string,
    port: number,
    variables: Variables,
  ) {
    this.folder = folder;
    this.port = port;
    this.guardsLinks = "PGOPTIONS" in variables;
    this.#folders = folders;
    this.#settings = settings;

    // On Windows the server refuses to run with an administrator's rights, which pg_ctl drops.
    const args = serverArgumentsOf(settings, folder, port);
    const quoted = args.map((word) => `"${word.replaceAll('"', '\\"')}"`).join(" ");
    const argv = isWindows()
      ? [this.#control, "start", "-W", "-D", folder, "-o", quoted]
      : [folders.program.path, "-D", folder, ...args];
    const env = {
      ...variables,
      TZ: settings.timeZone ?? "UTC",
      ...linkVariables(folder, port),
      ...localeVariables(join(folder, LOCALES_FOLDER)),
    };
    if (!isWindows()) this.#linkUsualSocket();
    this.child = new Child(folders.workspace, argv, { env, abortSignal: "QUIT" });
  }

  /** The port that it would have in its container. */
  get usualPort(): number {
    return this.#settings.installed?.port ?? POSTGRES.ports[0].default;
  }

  /** Serves the links to itself that name that port and no host. */
  #linkUsualSocket(): void {
    const path = join(this.folder, socketNameOf(this.usualPort));
    rmSync(path, { force: true });
    if (this.port !== this.usualPort) symlinkSync(socketNameOf(this.port), path);
  }

  /** @throws {Error} With the server's last words, if it does not start. */
  static start(
    folders: DataFolders,
    settings: Settings,
    folder: string,
    variables: Variables,
  ): Promise<Postmaster> {
    return onFreePort(async (port) => {
      const server = new Postmaster(folders, settings, folder, port, variables);
      await server.child.until(() => (server.#pid = readReadyPid(folder)) !== undefined);
      if (isWindows()) {
        const guard = folders.workspace.guard(server.#pid!, "QUIT");
        void server.child.ended.then(() => guard[Symbol.dispose]());
      }
      return server;
    });
  }

  get major(): number {
    return majorOf(this.#folders.program);
  }

  get #control(): string {
    return executableIn(dirname(this.#folders.program.path), "pg_ctl");
  }

  /** Opens a socket. A trusted one logs in as any role without a password. */
  dial(isTrusted: boolean): Socket {
    // Its port may be somebody else's by now.
    if (!this.child.isRunning) throw this.child.failure();

    const { folder, port } = this;
    if (isTrusted && !isWindows()) return connect(join(folder, socketNameOf(port)));
    const from = isTrusted && { localAddress: TRUSTED_ADDRESS };
    return connect({ host: HOSTNAME, port, ...from }).setNoDelay(true);
  }

  /** Logs in to a database as the superuser, in a session like a client's. */
  connectTo(database: string, settings: Record<string, string> = {}): Promise<PostgresConnection> {
    return this.#logIn(superuserOf(this.#settings), database, settings);
  }

  #logIn(
    user: string,
    database: string,
    settings: Record<string, string>,
  ): Promise<PostgresConnection> {
    return PostgresConnection.connect({
      socket: () => new NodeStream(this.dial(true)),
      user,
      database,
      settings,
      sslMode: "disable",
      connectTimeoutMs: 0,
    });
  }

  get #ownSession(): Record<string, string> {
    const known = Object.entries(OWN_SESSION).filter(([name]) =>
      versionHasSetting(this.major, name) !== false
    );
    return Object.fromEntries(known);
  }

  /** Adds the role that {@linkcode administer} needs to a new server. `CREATE ROLE` would refuse its name. */
  async createAdmin(): Promise<void> {
    await using session = await this.connectTo(DEFAULT_NAME, this.#ownSession);
    await session.script(CREATE_ADMIN);
  }

  /** Logs in for work on the whole server, or on one database. */
  async administer(database?: string): Promise<PostgresConnection> {
    const names = database === undefined
      ? [DEFAULT_NAME, "template1", loginOf(this.#settings).database]
      : [database];
    for (const name of names.slice(0, -1)) {
      try {
        return await this.#logIn(ADMIN_ROLE, name, this.#ownSession);
      } catch (error) {
        if (!isClosedDatabase(error)) throw error;
      }
    }
    return await this.#logIn(ADMIN_ROLE, names.at(-1)!, this.#ownSession);
  }

  /** Ends it. Only after a `fast` shutdown does its folder have all data, that of unlogged tables too. */
  async stop(mode: "fast" | "immediate"): Promise<void> {
    const signal = mode === "fast" ? "INT" : "QUIT";
    if (!isWindows()) return await this.child.end(`SIG${signal}`);
    if (!this.child.isRunning) return;

    this.child.isStopping = true;
    const argv = [this.#control, "kill", signal, String(this.#pid)];
    await new Child(this.#folders.workspace, argv, { abortSignal: "KILL" }).succeed();
    await this.child.ended;
  }
}
