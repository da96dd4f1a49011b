/** The functions and operators of text search (PostgreSQL 15, section 9.13). */
import { enforce, type Refusal } from "../refusals.ts";
import { debugRows, indexablePart } from "../text_search/debugging.ts";
import { lexize, searchDefinition } from "../text_search/dictionaries.ts";
import { DEFAULT_PARSER, TOKEN_IDS, TOKEN_TYPES } from "../text_search/token_types.ts";
import { type Library, STABLE } from "./library.ts";
import type { Implementation } from "./registry.ts";
import { SqlError } from "../sql_error.ts";
import { invalidParameter } from "../types/errors.ts";
import { type JsonBuilder, JsonParser } from "../types/json_parser.ts";
import * as t from "../types/mod.ts";
import { formatQuery, nodesOf, operation, termsOf, type TsQuery } from "../types/tsquery.ts";
import {
  MAX_POSITION,
  type Position,
  type TsVector,
  vectorOf,
  WEIGHTS,
} from "../types/tsvector.ts";
import { headline, optionPairs } from "../text_search/headline.ts";
import { matchesVector } from "../text_search/match.ts";
import { operatorQuery, plainQuery, webQuery } from "../text_search/queries.ts";
import { rank, rankByCovers } from "../text_search/rank.ts";
import { Configuration, split } from "../text_search/tokens.ts";
import { rewriteQuery } from "../text_search/rewrite.ts";

const DEFAULT_WORTH = [0.1, 0.2, 0.4, 1].map(Math.fround);

function defaultOid(context: t.CallContext): number {
  return t.regconfig.parse(context.setting("default_text_search_config"), context);
}

/** The vector of several texts, with a gap after each so that no phrase spans two. */
function documentVector(configuration: Configuration, texts: readonly string[]): TsVector {
  const found = new Map<string, Position[]>();
  let at = 0;
  for (const text of texts) {
    let gap = 0;
    for (const { position, lexeme } of configuration.tokens(text)) {
      if (position !== undefined) at++;
      if (lexeme === undefined) continue;
      if (!found.has(lexeme)) found.set(lexeme, []);
      if (found.get(lexeme)!.length < 255) found.get(lexeme)!.push({ at, weight: 0 });
      gap = 1;
    }
    at += gap;
  }
  return vectorOf(found);
}

/** The keys and scalars of a JSON text that are of the given kinds. */
function jsonTexts(json: string, kinds: t.Value = "string"): string[] {
  const names = [kinds].flat();
  const stray = names.find((name) => !/^(?:all|key|string|numeric|boolean)$/.test(String(name)));
  if (stray !== undefined) throw invalidParameter(`wrong flag in flag array: "${stray}"`);
  const keep = (kind: string, text: string) =>
    names.includes(kind) || names.includes("all") ? [text] : [];
  const builder: JsonBuilder<string[]> = {
    string: (text) => keep("string", text),
    literal: (text) =>
      text === "null" ? [] : keep(/^[tf]/.test(text) ? "boolean" : "numeric", text),
    array: (items) => items.flat(),
    object: (entries) => entries.flatMap(([key, texts]) => keep("key", key).concat(texts)),
  };
  return new JsonParser(json, builder).parse();
}

/** A JSON text without white space, whose strings are changed unless they are keys. */
function mapStrings(json: string, change: (text: string) => string): string {
  return new JsonParser<string>(json, {
    string: (text) => JSON.stringify(change(text)),
    literal: (text) => text,
    array: (items) => `[${items}]`,
    object: (entries) => `{${entries.map(([key, text]) => `${JSON.stringify(key)}:${text}`)}}`,
  }).parse();
}

function defineParsing(library: Library): void {
  /** Defines a function with a configuration as its first argument, and without. */
  const define = (
    signature: string,
    run: (configuration: Configuration, ...args: Parameters<Implementation>) => t.Value,
  ) => {
    const call = (context: t.CallContext, oid: number, ...args: t.Value[]) =>
      run(new Configuration(oid, context), ...args);
    library.contextual(
      signature,
      (context, ...args) => call(context, defaultOid(context), ...args),
    );
    if (signature.includes("(")) {
      library.contextual(signature.replace("(", "(regconfig, "), call, {});
    }
  };
  library.contextual("get_current_ts_config() -> regconfig", defaultOid);
  define("to_tsvector(text) -> tsvector", (using, text) => documentVector(using, [text]));
  for (const { name, format, parse } of [t.json, t.jsonb] as t.Type[]) {
    const run = (using: Configuration, value: t.Value, kinds?: t.Value) =>
      documentVector(using, jsonTexts(format(value, using.context), kinds));
    define(`to_tsvector(${name}) -> tsvector`, run);
    define(`${name}_to_tsvector(${name}, jsonb) -> tsvector`, run);
    define(`ts_headline(${name}, tsquery [, text]) -> ${name}`, (using, value, query, options) => {
      // The list of options must be well formed even if there is no string.
      Array.from(optionPairs(options ?? ""));
      const json = format(value, using.context);
      return parse(
        mapStrings(json, (text) => headline(using, text, query, options)),
        using.context,
      );
    });
  }
  define("to_tsquery(text) -> tsquery", operatorQuery);
  define("plainto_tsquery(text) -> tsquery", (using, text) => plainQuery(using, text, "and"));
  define("phraseto_tsquery(text) -> tsquery", (using, text) => plainQuery(using, text, "phrase"));
  define("websearch_to_tsquery(text) -> tsquery", webQuery);
  define("ts_headline(text, tsquery [, text]) -> text", headline);
  const matches = (using: Configuration, text: string, query: TsQuery) =>
    matchesVector(documentVector(using, [text]), query);
  define("text @@ tsquery -> bool", matches);
  define("text @@ text -> bool", (using, a, b) => matches(using, a, plainQuery(using, b, "and")));
}

function checkParser(given: number | string): void {
  if (typeof given === "number" && given !== DEFAULT_PARSER) {
    throw new SqlError("XX000", `cache lookup failed for text search parser ${given}`);
  }
  const parser = String(given).toLowerCase();
  if (!/^\S+$/.test(parser)) throw new SqlError("42602", "invalid name syntax");
  if (![`${DEFAULT_PARSER}`, "default", "pg_catalog.default"].includes(parser)) {
    throw new SqlError("42704", `text search parser "${parser}" does not exist`);
  }
}

function defineInspection(library: Library): void {
  library.contextual("ts_lexize(regdictionary, text) -> text[]", (context, oid, token) => {
    const lexeme = lexize(
      searchDefinition(context, "text search dictionary", oid),
      token,
      context.version,
    );
    return lexeme === undefined ? null : new t.SqlArray(lexeme ? [lexeme] : []);
  }, {});
  library.scalar("querytree(tsquery) -> text", ({ root }: TsQuery) => {
    const part = root && indexablePart(root);
    return root && !part ? "T" : formatQuery({ root: part });
  });

  const defineRows = (
    call: string,
    columns: Record<string, t.Type>,
    rows: (context: t.CallContext, ...args: Parameters<Implementation>) => Iterable<t.Value[]>,
    traits = {},
  ) => {
    const fields = Object.entries(columns).map(([name, type]) => ({ name, type, typmod: -1 }));
    const list = fields.map(({ name, type }) =>
      `${name} ${type.element ? `${type.element.name}[]` : type.name}`
    );
    library.set(
      `${call} -> (${list.join(", ")})`,
      ({ context }) => (...args) =>
        Array.from(rows(context, ...args), (row) => new t.SqlRow(fields, row)),
      traits,
    );
  };
  for (const type of ["oid", "text"]) {
    defineRows(
      `ts_token_type(${type})`,
      { tokid: t.int4, alias: t.text, description: t.text },
      (_, parser) => {
        checkParser(parser);
        return Object.entries(TOKEN_TYPES).map((row, i) => [i + 1, ...row]);
      },
    );
    defineRows(
      `ts_parse(${type}, text)`,
      { tokid: t.int4, token: t.text },
      (_, parser, document) => {
        checkParser(parser);
        return Array.from(split(document), (token) => [TOKEN_IDS.get(token.type)!, token.text]);
      },
    );
  }
  const columns = {
    alias: t.text,
    description: t.text,
    token: t.text,
    dictionaries: t.arrayOf(t.regdictionary),
    dictionary: t.regdictionary,
    lexemes: t.arrayOf(t.text),
  };
  defineRows("ts_debug(regconfig, text)", columns, debugRows, STABLE);
  defineRows(
    "ts_debug(text)",
    columns,
    (context, text) => debugRows(context, defaultOid(context), text),
    STABLE,
  );
}

function weightOf(letter: t.Value): number {
  const weight = [...WEIGHTS].indexOf(String(letter).toUpperCase());
  if (weight < 0) throw invalidParameter(`unrecognized weight: "${letter}"`);
  return weight;
}

/** Changes the positions of each lexeme; `undefined` removes the lexeme. */
function mapVector(
  vector: TsVector,
  change: (positions: readonly Position[], lexeme: string) => readonly Position[] | undefined,
): TsVector {
  return new Map([...vector].flatMap(([lexeme, positions]) => {
    const changed = change(positions, lexeme);
    return changed ? [[lexeme, changed]] : [];
  }));
}

function defineVectorEdits(library: Library): void {
  library.scalar("tsvector || tsvector as tsvector_concat -> tsvector", (a: TsVector, b) => {
    const end = [...a.values()].flat().reduce((most, { at }) => Math.max(most, at), 0);
    const moved = mapVector(
      b,
      (all, lexeme) =>
        a.get(lexeme)?.at(-1)?.at === MAX_POSITION
          ? []
          : all.map(({ at, weight }) => ({ at: at + end, weight })),
    );
    return vectorOf([...a, ...moved]);
  });
  library.scalar("strip(tsvector) -> tsvector", (vector) => mapVector(vector, () => []));
  library.scalar("setweight(tsvector, char [, text[]]) -> tsvector", (vector, letter, only) => {
    const [weight, chosen] = [weightOf(letter), only ? new Set(only.values) : vector];
    return mapVector(
      vector,
      (all, lexeme) => chosen.has(lexeme) ? all.map(({ at }) => ({ at, weight })) : all,
    );
  });
  for (const type of ["text", "text[]"]) {
    library.scalar(`ts_delete(tsvector, ${type}) -> tsvector`, (vector, given) => {
      const removed = new Set(type === "text" ? [given] : given.values);
      return mapVector(vector, (all, lexeme) => removed.has(lexeme) ? undefined : all);
    });
  }
  library.scalar("ts_filter(tsvector, char[]) -> tsvector", (vector, letters: t.SqlArray) => {
    const weights = new Set(letters.values.map(weightOf));
    return mapVector(vector, (all) => {
      const kept = all.filter(({ weight }) => weights.has(weight));
      return kept.length > 0 ? kept : undefined;
    });
  });
}

function defineVectorConversions(library: Library): void {
  library.scalar("length(tsvector) -> int4", ({ size }) => size);
  library.scalar(
    "tsvector_to_array(tsvector) -> text[]",
    (vector) => new t.SqlArray([...vector.keys()]),
  );
  library.scalar("array_to_tsvector(text[]) -> tsvector", ({ values }: t.SqlArray) => {
    if (values.includes(null)) throw new SqlError("22004", "lexeme array may not contain nulls");
    if (values.includes("")) {
      throw new SqlError("2200F", "lexeme array may not contain empty strings");
    }
    return vectorOf(values.map((lexeme) => [lexeme as string, []]));
  });
  const fields = Object.entries({
    lexeme: t.text,
    positions: t.arrayOf(t.int2),
    weights: t.arrayOf(t.text),
  })
    .map(([name, type]) => ({ name, type, typmod: -1 }));
  library.set(
    "unnest(tsvector) -> (lexeme text, positions int2[], weights text[])",
    () => (vector: TsVector) =>
      Array.from(vector, ([lexeme, all]) => {
        const lists = [all.map(({ at }) => at), all.map(({ weight }) => WEIGHTS[weight]!)];
        const arrays = lists.map((list) => list.length > 0 ? new t.SqlArray(list) : null);
        return new t.SqlRow(fields, [lexeme, ...arrays]);
      }),
  );
}

function defineQueryOperators(library: Library): void {
  const join = (kind: "and" | "or" | "phrase") => (a: TsQuery, b: TsQuery, distance?: number) => ({
    root: a.root && b.root ? operation(kind, [a.root, b.root], distance) : a.root ?? b.root,
  });
  const contains = (a: TsQuery, b: TsQuery) => {
    const lexemes = new Set(termsOf(a).map(({ lexeme }) => lexeme));
    return termsOf(b).every(({ lexeme }) => lexemes.has(lexeme));
  };
  library.scalar("tsvector @@ tsquery as ts_match_vq -> bool", matchesVector);
  library.scalar("tsquery @@ tsvector as ts_match_qv -> bool", (a, b) => matchesVector(b, a));
  library.scalar("tsvector @@@ tsquery -> bool", matchesVector);
  library.scalar("tsquery @@@ tsvector -> bool", (a, b) => matchesVector(b, a));
  library.scalar(
    "ts_rewrite(tsquery, tsquery, tsquery) -> tsquery",
    (query, target, substitute) => rewriteQuery(query, [[target, substitute]], false),
  );
  library.scalar("tsquery && tsquery as tsquery_and -> tsquery", join("and"));
  library.scalar("tsquery || tsquery as tsquery_or -> tsquery", join("or"));
  library.scalar("tsquery <-> tsquery -> tsquery", join("phrase"));
  library.scalar("tsquery_phrase(tsquery, tsquery [, int4]) -> tsquery", join("phrase"));
  library.scalar(
    "!! tsquery as tsquery_not -> tsquery",
    ({ root }) => ({ root: root && operation("not", [root]) }),
  );
  library.scalar("tsquery @> tsquery -> bool", contains);
  library.scalar("tsquery <@ tsquery -> bool", (a, b) => contains(b, a));
  library.scalar("numnode(tsquery) -> int4", (query) => nodesOf(query).length);
}

/** Faults in the values come before faults in the shape. */
const BAD_WEIGHTS: Refusal<t.SqlArray>[] = [
  {
    code: "22023",
    when: ({ values }) => DEFAULT_WORTH.some((_, at) => Number(values[at]) > 1),
    message: "weight out of range",
  },
  {
    code: "22004",
    when: ({ values }) => values.includes(null),
    message: "array of weight must not contain nulls",
  },
  {
    code: "2202E",
    when: ({ lengths }) => !(lengths.length === 1 && lengths[0]! >= DEFAULT_WORTH.length),
    message: ({ lengths }) =>
      `array of weight ${lengths.length === 1 ? "is too short" : "must be one-dimensional"}`,
  },
];

/** A negative weight stands for the default. */
function worthOf(weights: t.SqlArray): number[] {
  enforce(BAD_WEIGHTS, weights);
  const given = weights.values as number[];
  return DEFAULT_WORTH.map((usual, at) => given[at]! >= 0 ? given[at]! : usual);
}

export function defineTextSearch(library: Library): void {
  defineParsing(library);
  defineInspection(library);
  defineVectorEdits(library);
  defineVectorConversions(library);
  defineQueryOperators(library);
  library.cast("regconfig regdictionary -> oid", "implicit");
  library.cast("oid -> regconfig regdictionary", "implicit");
  for (const [name, score] of Object.entries({ ts_rank: rank, ts_rank_cd: rankByCovers })) {
    library.contextual(
      `${name}(tsvector, tsquery [, int4]) -> float4`,
      (context, vector, query, normalization = 0) =>
        score({ context, vector, query, normalization, worth: DEFAULT_WORTH }),
      {},
    );
    library.contextual(
      `${name}(float4[], tsvector, tsquery [, int4]) -> float4`,
      (context, weights, vector, query, normalization = 0) =>
        score({ context, vector, query, normalization, worth: worthOf(weights) }),
      {},
    );
  }
}
