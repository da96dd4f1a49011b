// V8 compiles a function when it is first called, and the engine builds its tables of functions and types on
// first use. That makes a process's first statements several times slower than later ones. A test runner takes
// a second or more to send any, so a server does this work beforehand, on an engine of its own.
import { sleep } from "../../_internal/time.ts";
import { Engine, type EngineOptions } from "./engine.ts";
import { messageCount } from "./wire/connection.ts";

/** How long clients must have been silent before it goes on. */
const QUIET_MS = 50;
/** Clients that have sent this many messages have done its work. */
const MAX_MESSAGES = 1_000;
/** The later rounds let V8 compile the commonest functions to machine code. */
const ROUNDS = 3;

/** The work of an ORM for a test: it reads the catalogs, makes tables, uses them, and drops them. */
export const STATEMENTS: readonly string[] = [
  "SELECT version(), current_schema(), current_database()",
  "SET TIME ZONE 'UTC'",
  "BEGIN ISOLATION LEVEL READ COMMITTED",
  "CREATE TYPE state AS ENUM ('new', 'done')",
  `CREATE TABLE author (id serial PRIMARY KEY, name varchar(50) NOT NULL UNIQUE, about jsonb,
    is_active boolean DEFAULT true, joined timestamptz NOT NULL DEFAULT now())`,
  `CREATE TABLE book (id uuid DEFAULT gen_random_uuid(), author integer, title text, state state,
    price numeric(8, 2) CHECK (price > 0), CONSTRAINT book_key PRIMARY KEY (id))`,
  "ALTER TABLE book ADD FOREIGN KEY (author) REFERENCES author (id) ON DELETE CASCADE",
  "CREATE INDEX ON book (author)",
  "COMMIT",
  `SELECT table_name FROM information_schema.tables
    WHERE table_schema = current_schema() AND table_name IN ('author', 'book')`,
  "SELECT * FROM information_schema.columns WHERE table_name = 'book' OR table_name = 'author'",
  `SELECT c.relname, obj_description(c.oid) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind IN ('r', 'p') AND n.nspname = 'public' AND pg_table_is_visible(c.oid)`,
  `SELECT a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), t.typname
    FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
    LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
    WHERE a.attrelid = 'author'::regclass AND a.attnum > 0 ORDER BY a.attnum`,
  `SELECT pg_get_constraintdef(k.oid), CASE k.contype WHEN 'p' THEN 'key' ELSE 'other' END, i.indkey
    FROM pg_constraint k LEFT JOIN pg_index i ON i.indexrelid = k.conindid, unnest(k.conkey) n`,
  "SELECT 'DROP ' || tablename FROM pg_tables WHERE schemaname IN (current_schema())",
  "START TRANSACTION",
  `INSERT INTO author (name, about) VALUES ('a', '{"b": 1}'), ('c', DEFAULT) RETURNING *`,
  "SAVEPOINT one",
  "INSERT INTO book (author, title, state, price) VALUES (1, 'd', 'new', 9.5) RETURNING id",
  "INSERT INTO author (name) VALUES ('a') ON CONFLICT (name) DO UPDATE SET about = excluded.about",
  "UPDATE book SET title = title || 'e', price = price + 1 WHERE author = 1",
  "RELEASE one",
  "COMMIT",
  `SELECT DISTINCT a.*, b.title FROM author a LEFT JOIN book b ON b.author = a.id
    WHERE a.name LIKE 'a%' AND b.id IS NOT NULL ORDER BY a.id DESC LIMIT 10 OFFSET 0`,
  `SELECT name, count(*), (SELECT coalesce(json_agg(json_build_array(title)), '[]') FROM book)
    FROM author WHERE EXISTS (SELECT 1 FROM book WHERE author = author.id) GROUP BY name`,
  "DELETE FROM author WHERE id IN (1, 2)",
  "TRUNCATE author, book RESTART IDENTITY CASCADE",
  "DROP TABLE IF EXISTS author, book CASCADE",
  "DROP TYPE state",
];

let hasBegun = false;

/** Waits until no message has come since a count was taken. Returns whether there is a use in going on. */
async function untilQuiet(lastCount: number, signal: AbortSignal | undefined): Promise<boolean> {
  await sleep(0);
  for (let count = lastCount; count !== messageCount() && !signal?.aborted;) {
    count = messageCount();
    if (count > MAX_MESSAGES) return false;
    await sleep(QUIET_MS, signal && { signal });
  }
  return !signal?.aborted;
}

/**
 * Runs typical statements, one at a time and only while no client of this thread sends any. It does so
 * once in a thread, and takes less than a second of processor time.
 *
 * @param options The version and the locale of the engine that is served.
 * @param signal Ends it after the statement that is running.
 */
async function warmUp(
  options: Pick<EngineOptions, "version" | "locale">,
  signal?: AbortSignal,
): Promise<void> {
  if (hasBegun) return;
  hasBegun = true;
  // A client that is about to connect comes first.
  if (!await untilQuiet(-1, signal)) return;

  const { version, locale } = options;
  await using engine = await Engine.open(undefined, {
    ...version && { version },
    ...locale && { locale },
  });
  await using session = engine.session();
  for (let done = 0; done < ROUNDS * STATEMENTS.length; done++) {
    if (!await untilQuiet(messageCount(), signal)) break;
    // Another text each time, since a kept plan would leave the analyzer and the planner cold.
    await session.query(`${STATEMENTS[done % STATEMENTS.length]} -- ${done}`);
  }
}

/** Begins {@linkcode warmUp} beside a server, and ends it on disposal. A failure goes to `warn`. */
export function warmUpBeside(
  options: Pick<EngineOptions, "version" | "locale">,
  warn: (message: string) => void,
): AsyncDisposable {
  const stop = new AbortController();
  const ended = warmUp(options, stop.signal).catch((error) => warn(`cannot warm up: ${error}`));
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await ended;
    },
  };
}
