/** The OIDs of the configurations and dictionaries of text search. */
import { SqlError } from "../sql_error.ts";
import { identity } from "./identity.ts";
import { oid } from "./integer.ts";
import type { Type } from "./type.ts";

export const CONFIGURATIONS: ReadonlyMap<number, "simple" | "english"> = new Map([
  [3748, "simple"],
  [13164, "english"],
]);

/** The configurations that only PostgreSQL has. */
const UNSUPPORTED = `arabic armenian basque catalan danish dutch finnish french german greek hindi
  hungarian indonesian irish italian lithuanian nepali norwegian portuguese romanian russian
  serbian spanish swedish tamil turkish yiddish`.split(/\s+/);

function alias(
  type: string,
  id: number,
  kind: string,
  names: ReadonlyMap<number, string>,
): Type<number> {
  return {
    ...oid,
    ...identity(type, [id, id + 1], "N", 4),
    preferred: false,
    parse(text, context) {
      if (/^\d+$/.test(text)) return oid.parse(text, context);
      const name = text.trim().toLowerCase().replaceAll('"', "").replace(/^pg_catalog\./, "");
      for (const [id, known] of names) if (known === name) return id;
      const subject = `text search ${kind} "${name}"`;
      throw UNSUPPORTED.includes(name)
        ? new SqlError("0A000", `${subject} is not supported`, {
          hint: 'Use "simple" or "english".',
        })
        : new SqlError("42704", `${subject} does not exist`);
    },
    format: (id) => names.get(id) ?? String(id),
  };
}

const DICTIONARIES = new Map([[3765, "simple"], [13163, "english_stem"]]);

export const regconfig: Type<number> = alias("regconfig", 3734, "configuration", CONFIGURATIONS);
export const regdictionary: Type<number> = alias("regdictionary", 3769, "dictionary", DICTIONARIES);
