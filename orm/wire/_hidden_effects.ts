/**
 * Learns from a database's catalog which reads have an effect that their texts do not show: those
 * of views, policies and operators. Functions that are declared stable or immutable are trusted,
 * since PostgreSQL itself calls them as often as it likes.
 */
import type { BasicConnection } from "./basic_connection.ts";
import { decodeName, firstWordOf, IS_OWN, LANGUAGE_C } from "./_function_verdicts.ts";

/** PostgreSQL cuts names at this length. */
const MAX_NAME_BYTES = 63;

/** The objects that a text can reach by a word. The empty word stands for those without a name. */
const NAMED = `SELECT ${firstWordOf("relname")}, oid FROM pg_class ` +
  "WHERE relkind IN ('v', 'f') OR relrowsecurity OR relhassubclass AND relkind IN ('r', 'p') " +
  // A function may overload a built-in one, or be called like a column.
  `UNION ALL SELECT ${firstWordOf("proname")}, oid FROM pg_proc ` +
  `WHERE ${IS_OWN} AND provolatile = 'v' AND pronargs > 0 ` +
  `UNION ALL SELECT '', oid FROM pg_proc WHERE prolang <> ${LANGUAGE_C} AND oid = ANY(ARRAY(` +
  `SELECT oprcode::oid FROM pg_operator WHERE ${IS_OWN} UNION ALL ` +
  `SELECT castfunc FROM pg_cast WHERE ${IS_OWN}))`;

/** What reading the relation `id` runs. Unlike its SQL, the parsed form is read without a lock. */
const TREES = "SELECT ev_action::text FROM pg_rewrite WHERE ev_class = id AND ev_type = '1' " +
  "UNION ALL SELECT polqual::text FROM pg_policy WHERE polrelid = id AND polcmd IN ('r', '*') " +
  "UNION ALL SELECT ':relid ' || inhrelid FROM pg_inherits WHERE inhparent = id";

/** The relations and functions in a tree. A lock on rows matches without an OID. */
const REFERENCE = "':(?:relid|funcid|opfuncid) ([0-9]+)|:hasForUpdate true'";

/** A built-in view with a volatile function. A server that misses it only imitates the trees. */
const VOLATILE_VIEW = "pg_locks";

/** Returns the words of a text, as {@linkcode firstWordOf} finds them in names. */
export function wordsOf(text: string): string[] {
  const words = (text.match(/\w+/g) ?? []).map((word) => word.slice(0, MAX_NAME_BYTES));
  return [...new Set(["", ...words.map((word) => word.toLowerCase())])];
}

/** Returns the words that may lead to a volatile function, a foreign table or a lock on rows. */
export async function findHiddenEffects(
  connection: BasicConnection,
  words: Iterable<string>,
): Promise<Set<string>> {
  const ask = async (text: string) => {
    const how = { asArray: true, format: "raw", prepare: false } as const;
    const { rows } = await connection.query<unknown[]>(text, [], how);
    return new Set(rows.flat().map(decodeName));
  };

  // Most reads name only plain tables.
  const suspects = await ask(`SELECT word ${fromNamed(words)}`);
  if (suspects.size === 0) return suspects;

  const harmful = await ask(findHarmful([...suspects, VOLATILE_VIEW]));
  return harmful.has(VOLATILE_VIEW) ? suspects.intersection(harmful) : suspects;
}

function fromNamed(words: Iterable<string>): string {
  return `FROM (${NAMED}) AS named (word, id) WHERE word = ANY(ARRAY['${
    [...words].join("', '")
  }'])`;
}

/** Returns the query that follows the references of the named objects. */
function findHarmful(words: Iterable<string>): string {
  // Arrays keep the planner's estimates low, so that a large catalog does not start its JIT.
  return "WITH RECURSIVE reached (word, ids) AS (" +
    `SELECT word, array_agg(id) ${fromNamed(words)} GROUP BY word UNION ` +
    "SELECT word, ARRAY(SELECT DISTINCT found[1]::oid " +
    `FROM unnest(ids) id, LATERAL (${TREES}) AS trees (tree), ` +
    `regexp_matches(tree, ${REFERENCE}, 'g') found WHERE found[1] IS DISTINCT FROM id::text ` +
    "ORDER BY 1) FROM reached WHERE ids <> '{}') " +
    "SELECT word FROM reached WHERE array_position(ids, NULL) IS NOT NULL " +
    "OR EXISTS (SELECT FROM pg_proc WHERE oid = ANY(ids) AND provolatile = 'v') " +
    "OR EXISTS (SELECT FROM pg_foreign_table WHERE ftrelid = ANY(ids))";
}
