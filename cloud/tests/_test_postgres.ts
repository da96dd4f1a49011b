import { until } from "../../_internal/testing/until.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { HOSTNAME, outcomeOf } from "./_test_clients.ts";
import {
  BEHIND_RELAY,
  CERTIFICATE_FILES,
  CERTIFICATES,
  clockCases,
  forkCase,
  HELPERS_LACK_TLS,
  LOG_IN_MEMORY,
  PASSWORD,
  readyLineCase,
} from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

type Login = Partial<Exclude<Parameters<typeof PostgresConnection.connect>[0], string | URL>>;

const SETTINGS = { max_connections: 10, work_mem: "7MB", log_statement: "ddl" };
const FILE_SETTINGS = {
  hba_file: "/etc/pg_hba.conf",
  ssl: "on",
  ssl_cert_file: "/tls/cert.pem",
  ssl_key_file: "/tls/key.pem",
};
const RULES = `
host    all  visitor  all  trust
host    all  banned   all  reject
hostssl all  careful  all  trust
host    all  careful  all  reject
host    all  all      all  scram-sha-256
`;
const CLIENTS = "SELECT count(*)::int FROM pg_stat_activity WHERE backend_type = 'client backend'";
const INVALID_PASSWORD = "28P01";
const INVALID_AUTHORIZATION = "28000";
const UNKNOWN_DATABASE = "3D000";
const TOO_MANY_CONNECTIONS = "53300";

function connect(server: Server, login: Login = {}): Promise<PostgresConnection> {
  return PostgresConnection.connect({
    host: HOSTNAME,
    port: server.port(),
    user: "postgres",
    password: PASSWORD,
    database: "postgres",
    sslMode: "disable",
    ...login,
  });
}

/** Returns the values of a statement's first row. */
async function rowOf(server: Server, sql: string, login?: Login): Promise<unknown[]> {
  await using client = await connect(server, login);
  return Object.values((await client.query(sql)).rows[0] ?? {});
}

function sqlStateOf(error: Error & { sqlState?: string }): string {
  return error.sqlState ?? error.message;
}

function tryLogin(server: Server, login?: Login): Promise<string> {
  return outcomeOf(rowOf(server, "SELECT", login), sqlStateOf);
}

/** Opens connections until one is refused, or there are 120. */
async function fill(server: Server): Promise<{ opened: number; next: string }> {
  await using first = await connect(server);
  // The server learns only later that a client has left.
  const isAlone = async () => (await first.query(CLIENTS)).rows[0]!["count"] === 1;
  await until(isAlone);

  const others = new AsyncDisposableStack();
  let opened = 1;
  let next = "accepted";
  while (next === "accepted" && opened < 120) {
    next = await outcomeOf(connect(server).then((client) => others.use(client)), sqlStateOf);
    if (next === "accepted") opened++;
  }

  await others.disposeAsync();
  await until(isAlone);
  return { opened, next };
}

export const POSTGRES: ServerTable = {
  server: "postgres",
  setups: {
    postgres: {
      commands: {
        image: "postgres:15",
        ports: [5432],
        environment: { POSTGRES_PASSWORD: PASSWORD },
        command: Object.entries({ ...SETTINGS, ...FILE_SETTINGS })
          .flatMap(([name, value]) => ["-c", `${name}=${value}`]),
        volumes: ["./tls:/tls", "./pg_hba.conf:/etc/pg_hba.conf"],
      },
      helper: { start: "startPostgres", options: { password: PASSWORD, settings: SETTINGS } },
    },
    "plain-postgres": {
      commands: {
        image: "postgres:15",
        ports: [5432],
        // An installed server may first have to compile the image's own locale.
        environment: { POSTGRES_HOST_AUTH_METHOD: "trust", LANG: "C" },
      },
      helper: { start: "startPostgres", options: {} },
    },
  },
  files: { ...CERTIFICATE_FILES, "pg_hba.conf": RULES },
  cases: {
    settings: [{
      name: "shows what it was given",
      ask: (server) =>
        rowOf(
          server,
          "SELECT current_setting('max_connections') a, current_setting('work_mem') b",
        ),
      is: ["10", "7MB"],
    }, {
      name: "max_connections=10 refuses the eleventh connection",
      ask: fill,
      is: { opened: 10, next: TOO_MANY_CONNECTIONS },
    }, {
      name: "takes 100 connections by default",
      on: "plain-postgres",
      ask: fill,
      is: { opened: 100, next: TOO_MANY_CONNECTIONS },
    }],

    logins: [{
      name: "checks the password, the role and the database",
      ask: async (server) => ({
        right: await tryLogin(server),
        wrongPassword: await tryLogin(server, { password: "wrong" }),
        unknownRole: await tryLogin(server, { user: "nobody" }),
        unknownDatabase: await tryLogin(server, { database: "nowhere" }),
      }),
      is: {
        right: "accepted",
        wrongPassword: INVALID_PASSWORD,
        unknownRole: INVALID_PASSWORD,
        unknownDatabase: UNKNOWN_DATABASE,
      },
    }, {
      name: "follows pg_hba.conf",
      async ask(server) {
        await rowOf(server, "CREATE USER visitor");
        await rowOf(server, `CREATE USER banned PASSWORD '${PASSWORD}'`);
        return {
          trusted: await tryLogin(server, { user: "visitor" }),
          rejected: await tryLogin(server, { user: "banned" }),
        };
      },
      is: { trusted: "accepted", rejected: INVALID_AUTHORIZATION },
      except: [{
        under: ["helper"],
        is: { trusted: INVALID_PASSWORD, rejected: "accepted" },
        because: "startPostgres() has no option for the file, so every role needs its password.",
      }],
    }, {
      name: "without a password, still checks the names",
      on: "plain-postgres",
      ask: async (server) => ({
        anyPassword: await tryLogin(server, { password: "any" }),
        unknownRole: await tryLogin(server, { user: "nobody" }),
        unknownDatabase: await tryLogin(server, { database: "nowhere" }),
      }),
      is: {
        anyPassword: "accepted",
        unknownRole: INVALID_AUTHORIZATION,
        unknownDatabase: UNKNOWN_DATABASE,
      },
    }],

    addresses: [{
      name: "knows both ends of a connection",
      ask: (server) =>
        rowOf(
          server,
          `SELECT host(inet_client_addr()) a, inet_client_port() > 0 b,
            host(inet_server_addr()) c, inet_server_port() = ${server.port()} d`,
        ),
      is: [HOSTNAME, true, HOSTNAME, true],
      except: [{
        under: ["run --real", "run --real --docker"],
        is: [HOSTNAME, true, HOSTNAME, false],
        because: BEHIND_RELAY,
      }],
    }],

    tls: [{
      name: "is offered with the mounted certificate, and demanded by hostssl",
      async ask(server) {
        const secure: Login = { sslMode: "verify-full", caCertificates: [CERTIFICATES.ca] };
        const sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
        if (await tryLogin(server, secure) !== "accepted") return "not offered";

        await rowOf(server, "CREATE USER careful");
        return {
          isEncrypted: [...await rowOf(server, sql, secure), ...await rowOf(server, sql)],
          withTls: await tryLogin(server, { ...secure, user: "careful" }),
          withoutTls: await tryLogin(server, { user: "careful" }),
        };
      },
      is: { isEncrypted: [true, false], withTls: "accepted", withoutTls: INVALID_AUTHORIZATION },
      except: [{ under: ["helper"], is: "not offered", because: HELPERS_LACK_TLS }],
    }],

    log: [readyLineCase(/database system is ready to accept connections/), {
      name: "follows log_statement",
      provoke: (server) => rowOf(server, "CREATE TABLE logged ()"),
      line: /LOG: {2}(?:statement|execute \S+): CREATE TABLE logged/,
      is: true,
      except: [LOG_IN_MEMORY],
    }, {
      name: "has failed logins",
      provoke: (server) => tryLogin(server, { user: "intruder" }),
      line: /password authentication failed for user "intruder"/,
      is: true,
      except: [LOG_IN_MEMORY],
    }],

    clock: clockCases(async (server) => {
      const [timeMs] = await rowOf(server, "SELECT extract(epoch FROM now()) * 1000");
      return Number(timeMs);
    }),

    forks: [forkCase({
      async add(server, word) {
        await rowOf(server, "CREATE TABLE IF NOT EXISTS words (word text)");
        await rowOf(server, `INSERT INTO words VALUES ('${word}')`);
      },
      list: async (server) =>
        (await rowOf(server, "SELECT array_agg(word) FROM words"))[0] as string[],
      setting: { ask: fill, is: { opened: 10, next: TOO_MANY_CONNECTIONS } },
    })],
  },
};
