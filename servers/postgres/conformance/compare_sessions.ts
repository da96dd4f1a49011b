/** Runs a script for several sessions on the engine and on PostgreSQL. */
import { PostgresConnection, PostgresError } from "../../../orm/postgres/mod.ts";
import { Engine, EngineServer } from "../mod.ts";
import { type Difference, firstDifference, linesOf, type Outcome } from "./compare_scripts.ts";
import { ROLES, SESSIONS, type SessionStep } from "./random_sessions.ts";

/** The errors about a literal, whose position shows whether it is that of this very text. */
const DATA_EXCEPTION = "22";

/** A database and its fork. */
interface Side extends AsyncDisposable {
  readonly urls: string[];
  /** Runs before each statement that has a kept plan, or calls a function that has. */
  readonly beforeReuse?: string;
  /** Runs on each connection after a change of roles. */
  readonly afterRoles?: string;
  fork(): Promise<void>;
  changeRoles(sql: string): Promise<void>;
}

async function engineSide(version: number): Promise<Side> {
  const start = async (engine: Engine) => ({
    engine,
    server: await EngineServer.start({ engine, port: 0 }),
  });
  const running = [await start(await Engine.open(undefined, { version }))];
  const stopAfter = async (count: number) => {
    for (const { engine, server } of running.splice(count)) {
      await server.close();
      await engine.close();
    }
  };

  return {
    get urls() {
      return running.map(({ server }) => server.url);
    },
    async fork() {
      await stopAfter(1);
      running.push(await start(running[0]!.engine.fork()));
    },
    async changeRoles(sql) {
      for (const { engine } of running) await engine.query(sql);
    },
    [Symbol.asyncDispose]: () => stopAfter(0),
  };
}

async function postgresSide(admin: PostgresConnection, url: string): Promise<Side> {
  const names = ["plans", "plans_fork"];
  const drop = (name: string) => admin.script(`DROP DATABASE IF EXISTS ${name} WITH (FORCE)`);
  await admin.script("CREATE DATABASE plans TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'");

  return {
    urls: names.map((name) => Object.assign(new URL(url), { pathname: `/${name}` }).href),
    // Its kept plans outlast ALTER ROLE, and the right to run a function that they have inlined.
    beforeReuse: "DISCARD PLANS",
    // Its search path does not notice the schemas that a new membership opens, until it is set again.
    afterRoles: "SELECT set_config('search_path', current_setting('search_path'), false)",
    async fork() {
      await drop("plans_fork");
      await admin.script("CREATE DATABASE plans_fork TEMPLATE plans");
    },
    changeRoles: async (sql) => void await admin.script(sql),
    async [Symbol.asyncDispose]() {
      for (const name of names) await drop(name);
      await admin.script(`DROP ROLE IF EXISTS ${ROLES}`);
    },
  };
}

async function outcomeOf(
  connection: PostgresConnection,
  step: SessionStep & { sql: string },
): Promise<Outcome> {
  try {
    if (!("params" in step)) {
      return linesOf((await connection.script(step.sql, { asArray: true })).at(-1)!);
    }
    const options = { asArray: true, prepare: step.kind === "named" };
    return linesOf(await connection.query(step.sql, step.params, options));
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    return [
      `ERROR ${error.sqlState} ${error.sqlState?.startsWith(DATA_EXCEPTION) && error.position}`,
    ];
  }
}

/** With `expected`, it stops at the first outcome that differs. */
async function run(side: Side, steps: SessionStep[], expected?: Outcome[]): Promise<Outcome[]> {
  const connections = new Map<number, PostgresConnection>();
  const close = async (session: number) => {
    // Otherwise a fork might still get the temporary tables.
    await connections.get(session)?.script("ROLLBACK; DISCARD TEMP");
    await connections.get(session)?.close();
    connections.delete(session);
  };
  const closeAll = () => Promise.all([...connections.keys()].map(close));
  const connect = async (session: number) => {
    const url = side.urls[session < SESSIONS ? 0 : 1] ?? side.urls[0]!;
    const connection = await PostgresConnection.connect(url);
    connections.set(session, connection);
    await connection.script("SET TimeZone = 'UTC'; SET jit = off");
    return connection;
  };
  const changeRoles = async (sql: string) => {
    await side.changeRoles(sql);
    if (side.afterRoles) {
      await Promise.all([...connections.values()].map((one) => one.script(side.afterRoles!)));
    }
  };

  const outcomes: Outcome[] = [];
  try {
    await side.changeRoles(ROLES.map((role) => `CREATE ROLE ${role}`).join("; "));
    for (const step of steps) {
      if (step.kind === "fork") await closeAll().then(() => side.fork());
      else if (step.kind === "roles") await changeRoles(step.sql);
      else if (step.kind === "reconnect") await close(step.session);

      const isStatement = "session" in step && "sql" in step;
      const connection = isStatement &&
        (connections.get(step.session) ?? await connect(step.session));
      if (
        connection && side.beforeReuse && (step.kind === "named" || step.sql.includes("total("))
      ) {
        await outcomeOf(connection, {
          kind: "simple",
          session: step.session,
          sql: side.beforeReuse,
        });
      }
      outcomes.push(connection ? await outcomeOf(connection, step) : []);
      if (expected && String(outcomes.at(-1)) !== String(expected[outcomes.length - 1])) break;
    }
    return outcomes;
  } finally {
    await closeAll();
  }
}

/** Runs a script on the server at `url`, where it makes two databases and three roles, and drops them again. */
export async function sessionsOnPostgres(
  url: string,
  steps: SessionStep[],
): Promise<{ version: number; outcomes: Outcome[] }> {
  await using admin = await PostgresConnection.connect(url);
  await using side = await postgresSide(admin, url);
  const version = parseInt(admin.parameters.get("server_version")!);
  const outcomes = await run(side, steps);

  // PostgreSQL 15 may fail internally on a definition after a savepoint, and then goes another way.
  const failure = outcomes.findIndex(([tag]) => tag?.startsWith("ERROR XX000"));
  return { version, outcomes: failure < 0 ? outcomes : outcomes.slice(0, failure) };
}

/** The first step at which the engine has another outcome than PostgreSQL had. */
export async function compareSessions(
  expected: { version: number; outcomes: Outcome[] },
  steps: SessionStep[],
): Promise<Difference | undefined> {
  await using side = await engineSide(expected.version);
  return firstDifference(expected.outcomes, await run(side, steps, expected.outcomes));
}
