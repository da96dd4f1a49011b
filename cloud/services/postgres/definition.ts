import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import type { ServiceDescription } from "../../stack/definition.ts";

/** The superuser, and its database, unless the settings name them. */
export const DEFAULT_NAME = "postgres";
/** The superuser's password, unless the settings or the stack have one. */
const LOCAL_PASSWORD = "postgres";
const MAX_NAME_BYTES = 63;
const NAME = {
  expected: `a name of 1 to ${MAX_NAME_BYTES} bytes`,
  test: (value: unknown) =>
    typeof value === "string" && value !== "" &&
    new TextEncoder().encode(value).length <= MAX_NAME_BYTES,
};
const MIGRATIONS = {
  expected: "the path or file URL of a folder, or a function",
  test: (value: unknown) =>
    typeof value === "function" || (typeof value === "string" && value !== ""),
};

const VERSION = {
  expected: "a major version from 13 to 18",
  isRange: true,
  test: (value: unknown) => [13, 14, 15, 16, 17, 18].includes(value as number),
};
const VALUES = {
  expected: "an object whose values are strings, numbers or Booleans",
  test: (value: unknown) =>
    Object.prototype.toString.call(value) === "[object Object]" &&
    Object.values(value as object).every((one) => /^(?:string|number|boolean)$/.test(typeof one)),
};

/** The settings of PostgreSQL, in a stack and in tests. */
export interface PostgresSettings {
  /** The name of the superuser, like `POSTGRES_USER`; `postgres` by default. */
  user?: string;
  /** Its password, like `POSTGRES_PASSWORD`; `postgres` by default. A stack's own password overrides it. */
  password?: string;
  /** A second password that logs in as any role, in place of the image's trusted local connections. */
  localSecret?: string;
  /** The database of the URL and of scripts, like `POSTGRES_DB`; by default the first of `databases`, or the user's name. */
  database?: string;
  /** Databases that are created at each start if they are missing. */
  databases?: readonly string[];
  /** Whether any password is accepted, like `POSTGRES_HOST_AUTH_METHOD=trust`. A stack's own password overrides it. */
  trust?: boolean;
  /** The text of a `pg_hba.conf`. It overrides `trust`, and a stack's own password overrides it. */
  hba?: string;
  /** A certificate for the clients that ask for TLS, like `ssl=on`. `startPostgres()` lacks it. */
  tls?: ServerTls;
  /** The major version of PostgreSQL, from 13 to 18; 15 by default. Versions 13 and 14 have the SQL of 15. */
  version?: number;
  /** The order of strings, such as `en_US.utf8`; by default `C`, which is that of code points. */
  locale?: string;
  /** The locale of upper and lower case, like `LC_CTYPE`; by default `locale`. With `C`, only ASCII letters have cases. */
  ctype?: string;
  /** The time zone of sessions; `UTC` by default. */
  timeZone?: string;
  /**
   * Settings of the server, like `postgres -c name=value`. One that the engine lacks stops the start,
   * unless no client would notice it, as with `listen_addresses`.
   */
  settings?: Readonly<Record<string, string | number | boolean>>;
  /** The folders whose files `COPY`, foreign tables and `CREATE EXTENSION` may read; none by default. */
  readableFolders?: readonly string[];
  /** Files or folders that run at the first start, as those in the official image's `/docker-entrypoint-initdb.d` do. */
  initScripts?: string | URL | readonly (string | URL)[];
  /** Environment variables for `initScripts`. */
  initEnv?: Readonly<Record<string, string | number | boolean>>;
  /** The files and folders that `initScripts` can read, by their paths in the container. */
  initMounts?: Readonly<Record<string, string>>;
  /**
   * Whether `initScripts` may run programs that are not built in, on this machine and with your
   * rights. Every script then sees this machine's files and variables, and finds the server through
   * `PGHOST`, `PGPORT` and `PGDATABASE`.
   */
  allowShell?: boolean;
  /** SQL files, or folders of numbered ones, that run after `initScripts`, each as one transaction. */
  init?: readonly string[];
}

/** The settings that only Bitnami's image gives. */
export interface OwnerSettings {
  /** The first role. `user` then only owns its database, and may create others. */
  superuser?: string;
  /** The role that runs `initScripts`, if that is not `user`. */
  initUser?: string;
}

/** Returns the name of the first role. */
export function superuserOf(settings: PostgresSettings & OwnerSettings): string {
  return settings.superuser ?? loginOf(settings).user;
}

/** Returns the names and the password of the superuser's URL. */
export function loginOf(
  { user = DEFAULT_NAME, password = LOCAL_PASSWORD, database, databases }: PostgresSettings,
): { user: string; password: string; database: string } {
  return { user, password, database: database ?? databases?.[0] ?? user };
}

/** Whether the settings name a login. Without one, a server for tests takes any password. */
export function isNamed({ user, password, database, databases }: PostgresSettings): boolean {
  return (user ?? password ?? database ?? databases) !== undefined;
}

/** The settings that PostgreSQL's image applies only to an empty folder. */
export const FIRST_START_SETTINGS: readonly string[] = [
  "user",
  "superuser",
  "password",
  "database",
  "trust",
  "locale",
  "ctype",
];

export const POSTGRES = {
  name: "postgres",
  id: "sql",
  aliases: ["postgresql"],
  title: "PostgreSQL",
  description: "A PostgreSQL-compatible database, with a page for plans and locks.",
  page: {
    path: "/sql",
    group: "Databases",
    title: "PostgreSQL",
    icon: "M4 5h16v14H4zM4 10h16M10 10v9",
  },
  memoryShare: 1,
  ports: [{ default: 5_432 }],
  settings: {
    migrations: {
      rule: MIGRATIONS,
      isPath: true,
      isOnlyForTests: true,
      flag: { value: "folder", help: "Run the numbered SQL files of this folder first." },
    },
    user: { rule: NAME, flag: { value: "name", help: "Name the superuser." } },
    password: { rule: "secret", flag: { value: "text", help: "Require this password." } },
    localSecret: {
      rule: "secret",
      flag: { value: "text", help: "Also accept this password, for every role." },
    },
    database: { rule: NAME, flag: { value: "name", help: "Name the database." } },
    databases: {
      rule: "strings",
      flag: { value: "name", collects: "list", help: "Create this database." },
    },
    trust: { rule: "boolean", flag: { help: "Accept any password." } },
    superuser: { rule: NAME },
    initUser: { rule: NAME },
    hba: { rule: "string" },
    tls: { rule: "object" },
    version: {
      rule: VERSION,
      flag: { value: "major", parse: Number, help: "The version of PostgreSQL, from 13 to 18." },
    },
    locale: { rule: "string", flag: { value: "name", help: "Order strings by this locale." } },
    ctype: { rule: "string", flag: { value: "name", help: "Tell letters' cases by this locale." } },
    timeZone: { rule: "string", flag: { value: "name", help: "The time zone of sessions." } },
    settings: {
      rule: VALUES,
      flag: { name: "setting", value: "name=value", collects: "map", help: "Like postgres -c." },
    },
    readableFolders: {
      rule: "strings",
      isPath: true,
      flag: {
        name: "readable-folder",
        value: "path",
        collects: "list",
        help: "Let SQL read data and extensions from this folder.",
      },
    },
    initScripts: {
      rule: "strings",
      isPath: true,
      flag: {
        name: "init-script",
        value: "path",
        collects: "list",
        help: "Run this file or folder as the official image does.",
      },
    },
    initEnv: {
      rule: VALUES,
      flag: { value: "name=value", collects: "map", help: "A variable for init scripts." },
    },
    initMounts: {
      rule: "object",
      isPath: true,
      flag: {
        name: "init-mount",
        value: "inner=path",
        collects: "map",
        help: "Let init scripts read this path under another.",
      },
    },
    allowShell: { rule: "boolean", flag: { help: "Let init scripts use this machine's shell." } },
    init: {
      rule: "strings",
      isPath: true,
      flag: { value: "path", collects: "list", help: "Run this SQL file or folder first." },
    },
  },
  factory: "sqlService",
  thread: "at start",
  endpoints({ address, settings, hasPassword, quote }) {
    const { user, password, database } = loginOf(settings);
    const login = (hasPassword ? [user] : [user, password]).map(encodeURIComponent).join(":");
    const isImplied = user === DEFAULT_NAME && !settings["database"] && !settings["databases"];
    const path = isImplied ? "" : `/${encodeURIComponent(database)}`;
    const loginUrl = `postgres://${login}@${address}${path}`;
    const command = `psql ${quote(loginUrl)}`;
    return [{ label: "PostgreSQL protocol", url: `postgres://${address}`, loginUrl, command }];
  },
  backup: {
    entries: /^(?:CURRENT|MANIFEST-\d+|\d{6,}\.(?:ldb|sst|log|dbtmp|pages)|lost|removed\.jsonl)$/,
  },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ hostname, port, address, settings }) {
      const { user, password, database } = loginOf(settings);
      const [role, secret, path] = [user, password, database].map(encodeURIComponent);
      const url = `postgres://${role}:${secret}@${address}/${path}`;
      const sslMode = settings["tls"] === undefined && { PGSSLMODE: "disable" };
      const server = { PGHOST: hostname, PGPORT: String(port), ...sslMode };
      const login = { PGUSER: user, PGPASSWORD: password, PGDATABASE: database };
      return { url, env: { DATABASE_URL: url, ...server, ...login } };
    },
  },
} as const satisfies ServiceDescription;
