/** The stack's own sessions in any database of its SQL engine. They need no port and no password. */
import type { Socket } from "node:net";
import { fromNodeSocket } from "../_internal/net/byte_stream.ts";
import type { Engine } from "../orm/engine/mod.ts";
import {
  PostgresConnection,
  type QueryResult,
  type ServerSocket,
  TypeRegistry,
} from "../orm/postgres/mod.ts";

export const FIRST_DATABASE = "postgres";

/** Leaves every value as the server's text. A plain registry parses only these types. */
const AS_TEXT = new TypeRegistry({ plain: true });
for (const oid of [16, 17, 20, 21, 23, 26, 700, 701]) AS_TEXT.register(oid, { parse: String });

export function connectTo(engine: Engine, database: string): Promise<PostgresConnection> {
  return PostgresConnection.connect({
    socket: () => fromNodeSocket(engine.socket() as Socket) as ServerSocket,
    user: "postgres",
    database,
    sslMode: "disable",
    types: AS_TEXT,
  });
}

/** Runs statements, and returns the last one's result with rows that are arrays of text. */
export async function runText(
  session: PostgresConnection,
  sql: string,
  signal?: AbortSignal,
): Promise<QueryResult<(string | null)[]>> {
  const options = { asArray: true, ...(signal && { signal }) } as const;
  const last = (await session.script(sql, options)).at(-1) as QueryResult<never> | undefined;
  return last ?? { rows: [], fields: [], command: "", rowCount: 0 };
}

/** Returns the databases that take connections. */
export async function listDatabases(engine: Engine): Promise<string[]> {
  await using session = engine.session();
  const { rows } = await session.query<{ datname: string }>(
    "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY oid",
  );
  return rows.map(({ datname }) => datname);
}
