/**
 * Models and migrations are tried in empty stand-ins for their schemas, within a transaction that is
 * rolled back. A stand-in's name is a random prefix and the real name: the prefix is put into what is
 * sent and taken out of what is read. Extensions, types and functions of the real schemas stay in reach.
 *
 * @module
 */
import { read } from "./schema_diff.ts";
import { quote, unquote } from "../_sql_tokens.ts";
import { statementsIn } from "../_statements.ts";
import type { DriverConnection, DriverQueryOptions, DriverResult } from "../driver.ts";
import type { CompiledQuery } from "../sql.ts";
import { runStatement } from "./_run_statement.ts";

/** The condition that a row of `pg_namespace` is a stand-in of the trial in progress. */
export const IS_SCRATCH =
  "starts_with(nspname, substring(current_schema() FROM '^_s[0-9a-f]{8}_'))";

const NAME = String.raw`(?:"(?:[^"]|"")+"|(?<![\p{L}\w$])[\p{L}_][\p{L}\w$]*)`;
const KIND = String.raw`(?:TABLE|VIEW|INDEX|SEQUENCE|TYPE|DOMAIN|FUNCTION|PROCEDURE|AGGREGATE)\s+`;
const IF = String.raw`(?:IF\s+(?:NOT\s+)?EXISTS\s+)?`;
const QUALIFIED = new RegExp(String.raw`(${NAME})\.(${NAME}|[-+*/<>=~!@#%^&|?]+)`, "gu");
const CREATED_OR_DROPPED = new RegExp(
  String.raw`\b(?:CREATE|DROP)\s+(?:\w+\s+){0,3}?${KIND}${IF}(${NAME})\.(${NAME})`,
  "giu",
);
const SCHEMA = new RegExp(
  String.raw`\b(CREATE|DROP|ALTER|SET|ON|IN)\s+SCHEMA\s+(${IF})(${NAME})`,
  "giu",
);
const TEMPORARY = new RegExp(
  String.raw`^CREATE\s+(?:LOCAL\s+)?TEMP(?:ORARY)?\s+${KIND}${IF}(${NAME})`,
  "iu",
);
/** The start of a statement up to what it changes. */
const CHANGED = new RegExp(
  String
    .raw`^((?:DROP\s+(?:MATERIALIZED\s+)?${KIND}|(?:ALTER\s+TABLE|INSERT\s+INTO|UPDATE|DELETE\s+FROM|COPY|` +
    String.raw`TRUNCATE(?:\s+TABLE)?)\s+)${IF}(?:ONLY\s+)?)(${NAME})(\.?)`,
  "iu",
);
/** Statements that would end the trial's transaction or leave its schemas, or that cannot run within it. */
const SKIPPED =
  /^(?:BEGIN|START|COMMIT|END|ABORT|ROLLBACK(?![^]*\bTO\b)|VACUUM|RESET|SET\s+(?:\w+\s+)?search_path|SELECT\s+(?:pg_catalog\.)?set_config\('search_path)\b/i;

/** The objects that have one of some names, and whether each is a relation. */
const OBJECTS = `SELECT nspname || '.' || name, bool_or(relation) FROM (
  SELECT relnamespace, relname, relkind <> 'c' FROM pg_class
  UNION ALL SELECT typnamespace, typname, false FROM pg_type
  UNION ALL SELECT pronamespace, proname, false FROM pg_proc
  UNION ALL SELECT oprnamespace, oprname, false FROM pg_operator
  UNION ALL SELECT opcnamespace, opcname, false FROM pg_opclass
  UNION ALL SELECT collnamespace, collname, false FROM pg_collation
  UNION ALL SELECT cfgnamespace, cfgname, false FROM pg_ts_config
) object (space, name, relation) JOIN pg_namespace n ON n.oid = space
WHERE name = ANY (ARRAY(SELECT json_array_elements_text($1)::name)) GROUP BY 1`;

const nameOf = (written: string) => written[0] === '"' ? unquote(written) : written.toLowerCase();

class Scratch implements DriverConnection {
  readonly #connection: DriverConnection;
  readonly #prefix = `_s${crypto.randomUUID().slice(0, 8)}_`;
  readonly #own: string;
  /** The schemas that have a stand-in. */
  readonly #schemas = new Set<string>();
  readonly #temporary = new Set<string>();

  constructor(connection: DriverConnection, own: string) {
    this.#connection = connection;
    this.#own = own;
  }

  /** Makes a schema's stand-in, and gives its quoted name. */
  async standIn(schema: string): Promise<string> {
    const name = quote(this.#prefix + schema);
    if (!this.#schemas.has(schema)) await this.#connection.script(`CREATE SCHEMA ${name}`);
    this.#schemas.add(schema);
    return name;
  }

  #prefixed(written: string): string {
    return written.replace(/^"?/, `$&${this.#prefix}`);
  }

  async #redirectNames(text: string): Promise<string> {
    const targets = new Set<string>();
    for (const [, schema, name] of text.matchAll(CREATED_OR_DROPPED)) {
      await this.standIn(nameOf(schema!));
      targets.add(`${nameOf(schema!)}.${nameOf(name!)}`);
    }
    const names = [...text.matchAll(QUALIFIED)].filter(([, schema]) =>
      this.#schemas.has(nameOf(schema!))
    )
      .map(([, , name]) => nameOf(name!));
    if (names.length === 0) return text;
    const objects = new Map(
      await read(this.#connection, OBJECTS, JSON.stringify(names)) as [string, boolean][],
    );
    return text.replaceAll(QUALIFIED, (all, schema: string, name: string) => {
      const key = `${nameOf(schema)}.${nameOf(name)}`;
      const isTried = targets.has(key) || objects.has(this.#prefix + key) ||
        (nameOf(schema) === this.#own && objects.get(key) !== false);
      return isTried ? this.#prefixed(all) : all;
    });
  }

  async #redirect(statement: string): Promise<string> {
    const temporary = TEMPORARY.exec(statement)?.[1];
    if (temporary !== undefined) this.#temporary.add(nameOf(temporary));
    for (const [, verb, , schema] of statement.matchAll(SCHEMA)) {
      if (/CREATE|DROP|SET/i.test(verb!)) await this.standIn(nameOf(schema!));
    }
    const own = await this.standIn(this.#own);
    return (await this.#redirectNames(statement))
      .replace(/^CREATE\s+EXTENSION\s+(?!IF\b)/i, "CREATE EXTENSION IF NOT EXISTS ")
      .replace(
        CHANGED,
        (all, head: string, name: string, dot: string) =>
          dot !== "" || this.#temporary.has(nameOf(name)) ? all : `${head}${own}.${name}`,
      )
      .replaceAll(
        SCHEMA,
        (all, verb: string, condition: string, schema: string) =>
          this.#schemas.has(nameOf(schema))
            ? `${verb} SCHEMA ${/CREATE/i.test(verb) ? "IF NOT EXISTS " : condition}${
              this.#prefixed(schema)
            }`
            : all,
      );
  }

  async script(script: string): Promise<void> {
    for (const statement of statementsIn(script, "postgres")) {
      if (SKIPPED.test(statement.text)) continue;
      await runStatement(this.#connection, {
        ...statement,
        text: await this.#redirect(statement.text),
      });
    }
  }

  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const result = await this.#connection.execute(query, options);
    const rows = result.rows.map((row) =>
      row.map((cell) => typeof cell === "string" ? cell.replaceAll(this.#prefix, "") : cell)
    );
    return { ...result, rows };
  }

  readonly stream: DriverConnection["stream"] = (query, options) =>
    this.#connection.stream(query, options);

  release(): void {}
}

/** Runs a function on empty stand-ins for the schemas, which are gone afterwards. */
export async function scratch<T>(
  connection: DriverConnection,
  run: (scratch: DriverConnection) => Promise<T>,
): Promise<T> {
  await connection.script("BEGIN");
  try {
    const [[own, path]] = await read(
      connection,
      "SELECT coalesce(current_schema(), 'public'), current_setting('search_path')",
    ) as [[string, string]];
    const inner = new Scratch(connection, own);
    await read(
      connection,
      "SELECT set_config('search_path', $1, true)",
      `${await inner.standIn(own)}, ${path || '""'}`,
    );
    await connection.script("SET LOCAL check_function_bodies = off");
    return await run(inner);
  } finally {
    await connection.script("ROLLBACK");
  }
}
