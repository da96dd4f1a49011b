/** Learns from a database's catalog which of its functions may leave something in a session. */
import { systemClock } from "../../_internal/time.ts";
import { FIRST_USER_OID, type Operation, ScriptOperation, Settle } from "./operations.ts";
import { currentSchemaVersion } from "./schema_version.ts";
import type { PostgresError } from "./errors.ts";

/** Another process may replace a function, so a verdict expires. */
export const MAX_VERDICT_AGE_MS = 10_000;
/** From this age on a call renews its verdict, so that steady traffic never has to wait for one. */
export const RENEW_VERDICT_AFTER_MS = MAX_VERDICT_AGE_MS / 2;
const MAX_NAMES = 2_000;

/** The compiled functions that change a session, or that run a query which they are given. */
const HARMFUL = "^(set_config|pg_(try_)?advisory_lock|ts_(stat|rewrite)$|crosstab|connectby|" +
  "xpath_table)|_to_xml";

/** The transaction had failed, or the lookup was cancelled. Neither says that it cannot work. */
const PASSING_FAILURES = ["25P02", "57014"];

/** The condition that an object is not one of the server's own. */
export const IS_OWN = `oid >= ${FIRST_USER_OID}`;
/** The OIDs in `pg_language` of the languages `internal`, `c` and `sql` are fixed. */
export const LANGUAGE_C = 13;
const LANGUAGE_SQL = 14;

/**
 * A word of a name or a definition. Quotes, comments and other characters only separate words, so
 * they cannot hide a name. Every text ends with the empty word.
 */
const WORD = "'[a-z0-9_]+|$'";

/** Whether a function is volatile, or its text may not show the names that it uses. */
const IS_DOUBTFUL = `provolatile = 'v' OR prolang > ${LANGUAGE_SQL} AND ` +
  "prolang NOT IN (SELECT oid FROM pg_language WHERE lanname = 'plpgsql') OR " +
  `prosrc ~* '[[:<:]]execute[[:>:]]|u&"'`;

/**
 * The database's own objects that can run code, and whether each is harmful as it stands. Views,
 * foreign tables and tables with policies are, since reading their definitions would wait for locks.
 * The row without a name stands for {@linkcode UNNAMED}.
 */
const OBJECTS = `SELECT proname, oid, ${IS_DOUBTFUL} FROM pg_proc WHERE ${IS_OWN} UNION ALL ` +
  `SELECT relname, NULL, true FROM pg_class WHERE ${IS_OWN} AND ` +
  "(relkind IN ('v', 'f') OR relrowsecurity) UNION ALL SELECT '', 0, false";

/**
 * The code that any function may run without naming it: the checks of domains, and the functions of
 * operators, casts and operator classes. Those in C are left out, since extensions have hundreds,
 * and often do not declare their volatility.
 */
const UNNAMED =
  `SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid > 0 AND ${IS_OWN} ` +
  `UNION SELECT proname FROM pg_proc WHERE prolang <> ${LANGUAGE_C} AND oid IN (` +
  `SELECT oprcode::oid FROM pg_operator WHERE ${IS_OWN} UNION ` +
  `SELECT castfunc FROM pg_cast WHERE ${IS_OWN} UNION ` +
  `SELECT amproc FROM pg_amproc WHERE ${IS_OWN})`;

/** The text of an object. An aggregate's row names its step, final and other support functions. */
const DEFINITION = `CASE id WHEN 0 THEN ARRAY(${UNNAMED})::text ELSE coalesce(` +
  "(SELECT a::text FROM pg_aggregate a WHERE aggfnoid = id), pg_get_functiondef(id)) END";

/** Returns the SQL for a text in lower case, with only ASCII folded, as PostgreSQL folds names. */
const folded = (text: string) => `lower(${text} COLLATE "C")`;

/** Returns the SQL for the first {@linkcode WORD} of a name. */
export function firstWordOf(name: string): string {
  return `substring(${folded(name)}, ${WORD})`;
}

/**
 * Returns the query for those of the names that lead to something harmful. It follows definitions,
 * since PostgreSQL lets a stable or an immutable function call a volatile one. Each word of a
 * definition leads to all objects whose names start with that word, in every schema.
 */
function findHarmful(names: readonly string[]): string {
  const firstWord = firstWordOf("name");
  // Grouping keeps the planner's estimates low, so that a large catalog does not start its JIT.
  return "WITH RECURSIVE objects AS (" +
    `SELECT ${firstWord} AS word, array_agg(id) ids, bool_or(bad) bad ` +
    `FROM (${OBJECTS}) o (name, id, bad) GROUP BY 1), ` +
    `uses (root, word) AS (SELECT name, ${firstWord} ` +
    `FROM unnest(ARRAY['${names.join("', '")}']) name UNION ` +
    `SELECT root, (regexp_matches(${folded(DEFINITION)}, ${WORD}, 'g'))[1]::name::text ` +
    "FROM uses JOIN objects USING (word), unnest(ids) id WHERE NOT bad) " +
    `SELECT root FROM uses LEFT JOIN objects USING (word) WHERE bad OR word ~ '${HARMFUL}'`;
}

interface Verdict {
  readonly isHarmless: boolean;
  readonly schemaVersion: number;
  readonly askedMs: number;
  isRenewing: boolean;
}

function ageOf({ askedMs }: Verdict): number {
  return Math.abs(systemClock.now() - askedMs);
}

/** The verdicts that the connections of a pool share. Names are those of `Effects.calls`. */
export class FunctionVerdicts {
  readonly #verdicts = new Map<string, Verdict>();

  #find(name: string): Verdict | undefined {
    const verdict = this.#verdicts.get(name);
    if (verdict?.schemaVersion !== currentSchemaVersion()) return undefined;
    return ageOf(verdict) < MAX_VERDICT_AGE_MS ? verdict : undefined;
  }

  /** Whether all of the functions leave a session alone; `undefined` if a lookup has to tell. */
  areHarmless(names: Iterable<string>): boolean | undefined {
    let result: true | undefined = true;
    for (const name of names) {
      const verdict = this.#find(name);
      if (verdict === undefined) result = undefined;
      else if (!verdict.isHarmless) return false;
    }
    return result;
  }

  /** Returns the operation that looks up the names that need it. Old verdicts hold until it ends. */
  lookUp(called: Iterable<string>): Operation | undefined {
    const askedMs = systemClock.now();
    const names: string[] = [];
    for (const name of called) {
      const verdict = this.#find(name);
      if (verdict !== undefined) {
        if (verdict.isRenewing || ageOf(verdict) < RENEW_VERDICT_AFTER_MS) continue;
        verdict.isRenewing = true;
      }
      names.push(name);
    }
    if (names.length === 0) return undefined;

    const schemaVersion = currentSchemaVersion();
    const record = (harmful: readonly unknown[]) => {
      if (this.#verdicts.size > MAX_NAMES) this.#verdicts.clear();
      for (const name of names) {
        const isHarmless = !harmful.includes(name);
        this.#verdicts.set(name, { isHarmless, schemaVersion, askedMs, isRenewing: false });
      }
    };
    return new ScriptOperation(
      findHarmful(names),
      { asArray: true, integers: "string", format: "raw" },
      new Settle(
        ([result]) => record(result!.rows.flat().map(decodeName)),
        (error) => {
          const { sqlState } = error as Partial<PostgresError>;
          if (sqlState !== undefined && !PASSING_FAILURES.includes(sqlState)) record(names);
        },
      ),
    );
  }
}

/** Names are read as bytes, since a program's own codec for text could change them. */
export function decodeName(bytes: unknown): string {
  return new TextDecoder().decode(bytes as Uint8Array);
}
