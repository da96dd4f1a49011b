/** The configurations and dictionaries of text search, and their OID alias types. */
import { SqlError } from "../sql_error.ts";
import { identity } from "./identity.ts";
import { oid } from "./integer.ts";
import type { SearchDefinition, Type } from "./type.ts";

const SIMPLE = 3765;
/**
 * The OID of each language's dictionary; that of its configuration is the next. Users' stored objects
 * refer to them, so none may change. They must stay below those of the system views.
 */
const STEMMERS = {
  english: 13163,
  french: 13165,
  german: 13167,
  portuguese: 13169,
  russian: 13171,
  spanish: 13173,
  swedish: 13175,
  armenian: 13121,
  basque: 13123,
  catalan: 13125,
  danish: 13127,
  dutch: 13129,
  finnish: 13131,
  hungarian: 13133,
  irish: 13135,
  italian: 13137,
  lithuanian: 13139,
  norwegian: 13141,
  romanian: 13143,
  serbian: 13145,
  turkish: 13147,
  estonian: 13149,
  greek: 13151,
  hindi: 13153,
  indonesian: 13155,
  nepali: 13157,
  yiddish: 13159,
  arabic: 13119,
  tamil: 13161,
};

const WITHOUT_STOP_WORDS =
  /^(?:arabic|armenian|basque|catalan|estonian|greek|hindi|indonesian|irish|lithuanian|romanian|serbian|tamil|yiddish)$/;

type Builtin = SearchDefinition & { name: string };

/** Maps the token types for words of letters to `forWords` or `forAscii`, and the others that are indexed to `simple`. */
function configuration(name: string, forWords: number, forAscii = forWords): Builtin {
  const mappings = Object.fromEntries([
    ...[1, 11, 16].map((type) => [type, [forAscii]]),
    ...[2, 10, 17].map((type) => [type, [forWords]]),
    ...[3, 4, 5, 6, 7, 8, 9, 15, 18, 19, 20, 21, 22].map((type) => [type, [SIMPLE]]),
  ]);
  return { kind: "text search configuration", name, mappings };
}

/** The configurations and dictionaries in `pg_catalog`, by OID. */
export const BUILTIN_SEARCH_OBJECTS: ReadonlyMap<number, Builtin> = new Map([
  [3748, configuration("simple", SIMPLE)],
  [SIMPLE, { kind: "text search dictionary", name: "simple", template: "simple", parameters: {} }],
  ...Object.entries(STEMMERS).flatMap(([language, id]): [number, Builtin][] => [
    [
      id + 1,
      configuration(
        language,
        id,
        language === "russian" || language === "hindi" ? STEMMERS.english : id,
      ),
    ],
    [id, {
      kind: "text search dictionary",
      name: `${language}_stem`,
      template: "snowball",
      parameters: WITHOUT_STOP_WORDS.test(language)
        ? { language }
        : { language, stopwords: language },
    }],
  ]),
]);

/** The languages of PostgreSQL's stemmers. A few are only names here, which fail when a word is stemmed. */
export const SEARCH_LANGUAGES: readonly string[] = Object.keys(STEMMERS);

export function missingSearchObject(kind: string, name: string): SqlError {
  return new SqlError("42704", `${kind} "${name}" does not exist`);
}

function alias(type: string, id: number, kind: SearchDefinition["kind"]): Type<number> {
  const builtins = new Map(
    [...BUILTIN_SEARCH_OBJECTS].filter(([, one]) => one.kind === kind).map((
      [id, { name }],
    ) => [`pg_catalog.${name}`, id]),
  );
  return {
    ...oid,
    ...identity(type, [id, id + 1], "N", 4),
    preferred: false,
    parse(text, context) {
      // The default configuration is looked up for every row.
      const builtin = builtins.get(text);
      if (builtin) return builtin;
      if (/^\d+$/.test(text)) return oid.parse(text, context);
      const found = context.objectNames?.parse(type, text) ?? builtins.get(`pg_catalog.${text}`);
      if (found === undefined) throw missingSearchObject(kind, text);
      return found;
    },
    format: (id, context) =>
      context.objectNames?.format(type, id) ?? BUILTIN_SEARCH_OBJECTS.get(id)?.name ?? String(id),
  };
}

export const regconfig: Type<number> = alias("regconfig", 3734, "text search configuration");
export const regdictionary: Type<number> = alias("regdictionary", 3769, "text search dictionary");
