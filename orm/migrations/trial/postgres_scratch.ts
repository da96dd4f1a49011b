/**
 * A trial in the live database, for what only that server can make, such as an extension's types. It
 * runs only the statements of `_safe_statements.ts`, in empty stand-ins for the schemas, within a
 * transaction that is rolled back. A stand-in's name is a random prefix and the real name: the prefix
 * is put into what is sent and taken out of what is read. Extensions, types and functions of the real
 * schemas stay in reach.
 *
 * @module
 */
import { COPIED_COLUMNS } from "./_outside_objects.ts";
import { findOutsideTables, type OutsideTables } from "./outside_tables.ts";
import {
  createdIn,
  FULL_NAME,
  IF,
  KIND,
  masked,
  NAME,
  nameOf,
  objectNameOf,
} from "../text/postgres_names.ts";
import { PostgresTrial } from "./postgres_trial.ts";
import { safeForm, type TrialRules, type Volatility } from "./_safe_statements.ts";
import { withTrialCatalog } from "./_trial_catalog.ts";
import { read } from "../schema_diff.ts";
import { qualified, quote } from "../../sql_text/sql_tokens.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import type { DriverConnection, DriverQueryOptions, DriverResult } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { CompiledQuery } from "../../sql.ts";

const QUALIFIED = new RegExp(String.raw`(${NAME})\.(${NAME}|[-+*/<>=~!@#%^&|?]+)`, "gu");
const SCHEMA = new RegExp(String.raw`\b(CREATE|DROP|SET)\s+SCHEMA\s+(${IF})(${NAME})`, "giu");
const TEMPORARY = /^CREATE\s+(?:OR\s+REPLACE\s+)?(?:LOCAL\s+|GLOBAL\s+)?TEMP/i;
const NAMES = String.raw`(?<names>${FULL_NAME}(?:\s*,\s*${FULL_NAME})*)`;
const ONE_NAME = String.raw`(?:ONLY\s+)?(?<names>${FULL_NAME})`;

/** Where a statement names the objects that it changes, and whether they must be the trial's own. */
const TARGETS = [
  { source: String.raw`^DROP\s+${KIND}${IF}${NAMES}`, isOwn: true },
  { source: String.raw`^ALTER\s+${KIND}${IF}${ONE_NAME}`, isOwn: true },
  { source: String.raw`^(?:INSERT\s+INTO|UPDATE|DELETE\s+FROM)\s+${ONE_NAME}`, isOwn: false },
  {
    source: String.raw`^(?:CREATE\s+(?:\w+\s+){0,3}?|ALTER\s+|DROP\s+)` +
      String.raw`(?:(?:INDEX|TRIGGER|POLICY)\b[^]*?\sON|RULE\b(?=[^]*\sAS\s)[^]*?\sTO|` +
      String.raw`RULE\b[^]*?\sON|STATISTICS\b[^]*\sFROM)\s+${ONE_NAME}`,
    isOwn: false,
  },
  {
    source: String.raw`\b(?:REFERENCES|PARTITION\s+OF|(?:AT|DE)TACH\s+PARTITION)\s+${ONE_NAME}`,
    isOwn: false,
  },
  { source: String.raw`\bINHERITS\s*\(\s*${NAMES}`, isOwn: false },
].map(({ source, isOwn }) => ({ pattern: new RegExp(source, "dgiu"), isOwn }));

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

/** The schema and the columns of the table that a name means. */
const TABLE = `SELECT nspname::text, ${COPIED_COLUMNS} FROM pg_class c
  JOIN pg_namespace n ON n.oid = relnamespace
  WHERE c.oid = to_regclass($1) AND relkind IN ('r', 'p', 'v', 'm', 'f')`;

/** Whether one of the volatile functions with some names is not built in; NULL if there are none. */
const VOLATILE = `SELECT bool_or(pronamespace <> 'pg_catalog'::regnamespace) FROM pg_proc
  WHERE provolatile = 'v' AND proname = ANY (ARRAY(SELECT json_array_elements_text($1)::name))`;

/** The statements that a warning has named; one command runs several trials. */
const reported = new Set<string>();
const MAX_REPORTED = 100;

class Scratch extends PostgresTrial implements TrialRules {
  readonly #prefix = `_s${crypto.randomUUID().slice(0, 8)}_`;
  readonly #own: string;
  /** The schemas that have a stand-in. */
  readonly #schemas = new Set<string>();
  readonly #temporary = new Set<string>();
  /** The objects that the trial has created at some time, as `schema.name`. */
  readonly #created = new Set<string>();

  constructor(connection: DriverConnection, own: string, outside: OutsideTables) {
    super(connection, outside);
    this.#own = own;
  }

  /** Makes a schema's stand-in, and gives its quoted name. */
  async standIn(schema: string): Promise<string> {
    const name = quote(this.#prefix + schema);
    if (!this.#schemas.has(schema)) await this.connection.script(`CREATE SCHEMA ${name}`);
    this.#schemas.add(schema);
    return name;
  }

  protected override schemas(): Promise<string[]> {
    return Promise.resolve([...this.#schemas].map((schema) => this.#prefix + schema));
  }

  #prefixed(written: string): string {
    return written.replace(/^"?/, `$&${this.#prefix}`);
  }

  async #objects(names: readonly string[]): Promise<Map<string, boolean>> {
    const rows = await read(this.connection, OBJECTS, JSON.stringify(names));
    return new Map(rows as [string, boolean][]);
  }

  async #redirectNames(text: string): Promise<string> {
    const names = [...text.matchAll(QUALIFIED)]
      .filter(([, schema]) => this.#schemas.has(nameOf(schema!)))
      .map(([, , name]) => nameOf(name!));
    if (names.length === 0) return text;

    const objects = await this.#objects(names);
    return text.replaceAll(QUALIFIED, (all, schema: string, name: string) => {
      const key = `${nameOf(schema)}.${nameOf(name)}`;
      const isTried = this.#created.has(key) || objects.has(this.#prefix + key) ||
        (nameOf(schema) === this.#own && objects.get(key) !== false);
      return isTried ? this.#prefixed(all) : all;
    });
  }

  /**
   * Returns the name of a target in its schema's stand-in. A real table gets an empty copy there, so
   * that the trial neither locks nor reads it.
   */
  async #isolate(written: string, isOwn: boolean): Promise<string> {
    const { name, schema: given } = objectNameOf(written);
    if (given === undefined && this.#temporary.has(name)) return `pg_temp.${quote(name)}`;

    let schema = given ?? this.#own;
    const mayCopy = this.outside.altered.has(name) ||
      (!this.#created.has(`${schema}.${name}`) && !(isOwn && schema === this.#own));
    const real = qualified({ name, schema: given });
    const [table] = mayCopy ? await read(this.connection, TABLE, real) as string[][] : [];
    if (table !== undefined && !table[0]!.startsWith(this.#prefix)) {
      schema = table[0]!;
      if (!this.#schemas.has(schema)) this.copies.add(`schema ${schema}`);
      await this.connection.script(
        `CREATE TABLE IF NOT EXISTS ${await this.standIn(schema)}.${quote(name)} (${table[1]})`,
      );
      this.copies.add(schema === this.#own ? name : `${schema}.${name}`);
    }
    return `${await this.standIn(schema)}.${quote(name)}`;
  }

  /** Whether a statement alters a sequence, a type or a function that only the real schemas have. */
  async #altersOutside(code: string): Promise<boolean> {
    const kinds = "SEQUENCE|TYPE|DOMAIN|FUNCTION|PROCEDURE|ROUTINE";
    const written = new RegExp(String.raw`^ALTER\s+(?:${kinds})\s+${IF}(${FULL_NAME})`, "iu")
      .exec(code)?.[1];
    if (written === undefined) return false;

    const { name, schema = this.#own } = objectNameOf(written);
    const objects = await this.#objects([name]);
    const key = `${schema}.${name}`;
    return objects.has(key) && !objects.has(this.#prefix + key) && !this.#created.has(key);
  }

  async #noteCreated(code: string): Promise<void> {
    const renamed = new RegExp(String.raw`^ALTER\s+${KIND}${IF}(${FULL_NAME})`, "iu").exec(code);
    const place = renamed === null ? undefined : objectNameOf(renamed[1]!).schema;
    for (const { name, schema = place ?? this.#own } of createdIn(code)) {
      if (TEMPORARY.test(code)) this.#temporary.add(name);
      else if (schema !== "pg_temp") {
        await this.standIn(schema);
        this.#created.add(`${schema}.${name}`);
      }
    }
  }

  async redirect(statement: string): Promise<string | undefined> {
    const code = masked(statement);
    if (await this.#altersOutside(code)) return undefined;
    await this.#noteCreated(code);

    const edits: { start: number; end: number; text: string }[] = [];
    for (const match of code.matchAll(SCHEMA)) {
      const [all, verb, condition, schema] = match;
      const standIn = await this.standIn(nameOf(schema!));
      const text = `${verb} SCHEMA ${
        /CREATE/i.test(verb!) ? "IF NOT EXISTS " : condition
      }${standIn}`;
      edits.push({ start: match.index, end: match.index + all.length, text });
    }
    for (const { pattern, isOwn } of TARGETS) {
      for (const { groups, indices } of code.matchAll(pattern)) {
        const names: string[] = [];
        for (const name of groups!.names!.match(new RegExp(FULL_NAME, "gu"))!) {
          names.push(await this.#isolate(name, isOwn));
        }
        const [start, end] = indices!.groups!.names!;
        edits.push({ start, end, text: names.join(", ") });
      }
    }

    let result = statement;
    for (const { start, end, text } of edits.sort((a, b) => b.start - a.start)) {
      result = result.slice(0, start) + text + result.slice(end);
    }
    return (await this.#redirectNames(result))
      .replace(/^CREATE\s+(?:EXTENSION|SERVER)\s+(?!IF\b)/i, "$&IF NOT EXISTS ");
  }

  async redirectReads(code: string): Promise<string> {
    return withTrialCatalog(await this.#redirectNames(code), this.#prefix);
  }

  async volatilityOf(names: readonly string[]): Promise<Volatility> {
    if (names.length === 0) return "none";
    const [[isCustom]] = await read(this.connection, VOLATILE, JSON.stringify(names)) as [
      [boolean | null],
    ];
    return isCustom === null ? "none" : isCustom ? "custom" : "built-in";
  }

  onOmitted(text: string): void {
    const statement = text.replaceAll(/\s+/g, " ").slice(0, 100);
    if (reported.has(statement) || reported.size >= MAX_REPORTED) return;
    reported.add(statement);
    console.warn(
      `The replay left out a statement that is not safe in the live database: ${statement}\n` +
        "To replay it, give a shadow database: the option shadowDatabase, or --shadow-database " +
        "on the command line.",
    );
  }

  override async script(script: string): Promise<void> {
    for (const { text } of statementsIn(script, "postgres")) {
      const safe = await safeForm(text, this);
      if (safe === undefined || this.movesCopy(text)) continue;

      try {
        if (this.outsideIn(text).length > 0) await this.connection.script("SAVEPOINT _outside");
        await this.connection.script(safe);
      } catch (error) {
        if (error instanceof DatabaseError && this.isOutdated(text, error)) {
          await this.connection.script("ROLLBACK TO _outside");
          continue;
        }
        if (error instanceof Error) error.message = error.message.replaceAll(this.#prefix, "");
        throw error;
      }
    }
  }

  override async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const result = await this.connection.execute(query, options);
    const rows = result.rows.map((row) =>
      row.map((cell) => typeof cell === "string" ? cell.replaceAll(this.#prefix, "") : cell)
    );
    return { ...result, rows };
  }
}

/** Runs a function on empty stand-ins for the schemas, which are gone afterwards. */
export async function scratch<T>(
  connection: DriverConnection,
  run: (scratch: DriverConnection) => Promise<T>,
  outside: OutsideTables = findOutsideTables([], "postgres"),
): Promise<T> {
  await connection.script("BEGIN");
  try {
    const [[own, path, isSuperuser]] = await read(
      connection,
      `SELECT coalesce(current_schema(), 'public'), current_setting('search_path'),
        current_setting('is_superuser')`,
    ) as [[string, string, string]];
    // This keeps event triggers from firing, which might advance a sequence.
    if (isSuperuser === "on") {
      await connection.script("SET LOCAL session_replication_role = replica");
    }

    const inner = new Scratch(connection, own, outside);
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
