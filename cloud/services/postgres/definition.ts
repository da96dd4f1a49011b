import type { ServiceDefinition } from "../../stack/definition.ts";

/** The superuser, and its database, unless a test names them. */
export const DEFAULT_NAME = "postgres";
/** The superuser's password in tests, and in a stack without one. */
export const LOCAL_PASSWORD = "postgres";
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

/** The options of a server for tests, as its thread gets them. */
export interface PostgresSetup {
  readonly database?: string;
  readonly user?: string;
  /** A folder, or `true` if a function will run the migrations through the server's port. */
  readonly migrations?: string | true;
  readonly prepare?: true;
}

export const POSTGRES = {
  name: "postgres",
  id: "sql",
  aliases: ["postgresql"],
  title: "PostgreSQL",
  description: "A PostgreSQL-compatible database, with a page for plans and locks.",
  page: { path: "/sql", title: "PostgreSQL", icon: "M4 5h16v14H4zM4 10h16M10 10v9" },
  memoryShare: 1,
  ports: [{ default: 5_432, oldName: "sql" }],
  settings: {
    migrations: {
      rule: MIGRATIONS,
      isPath: true,
      isOnlyForTests: true,
      flag: { value: "folder", help: "Run the numbered SQL files of this folder first." },
    },
    database: {
      rule: NAME,
      isOnlyForTests: true,
      flag: { value: "name", help: "Name the database, and refuse unknown names." },
    },
    user: {
      rule: NAME,
      isOnlyForTests: true,
      flag: { value: "name", help: "Name the superuser, and refuse unknown names." },
    },
    databases: { rule: "strings" },
    init: { rule: "strings", isPath: true },
  },
  module: () => new URL("./service.ts", import.meta.url),
  factory: "sqlService",
  thread: "at start",
  endpoints({ address, settings, hasPassword, quote }) {
    const [database] = settings["databases"] as string[] | undefined ?? [];
    const login = hasPassword ? DEFAULT_NAME : `${DEFAULT_NAME}:${LOCAL_PASSWORD}`;
    const path = database ? `/${encodeURIComponent(database)}` : "";
    const loginUrl = `postgres://${login}@${address}${path}`;
    const command = `psql ${quote(loginUrl)}`;
    return [{ label: "PostgreSQL protocol", url: `postgres://${address}`, loginUrl, command }];
  },
  backup: {},
  testing: {
    thread: () => new URL("./testing_thread.ts", import.meta.url),
    describe({ hostname, port, address, settings }) {
      const { user = DEFAULT_NAME, database = user }: PostgresSetup = settings;
      const [role, path] = [user, database].map(encodeURIComponent);
      const url = `postgres://${role}:${LOCAL_PASSWORD}@${address}/${path}`;
      const server = { PGHOST: hostname, PGPORT: String(port), PGSSLMODE: "disable" };
      const login = { PGUSER: user, PGPASSWORD: LOCAL_PASSWORD, PGDATABASE: database };
      return { url, env: { DATABASE_URL: url, ...server, ...login } };
    },
  },
} as const satisfies ServiceDefinition;
