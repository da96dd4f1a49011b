/** The key words that cannot stand everywhere that a name can. */
export const KEYWORDS: ReadonlySet<string> = new Set(
  `all analyse analyze and any array as asc asymmetric authorization between bigint binary bit
  boolean both case cast char character check coalesce collate collation column concurrently
  constraint create cross current_catalog current_date current_role current_schema current_time
  current_timestamp current_user dec decimal default deferrable desc distinct do else end
  except exists extract false fetch float for foreign freeze from full grant greatest group
  grouping having ilike in initially inner inout int integer intersect interval into is isnull
  join lateral leading least left like limit localtime localtimestamp national natural nchar
  none normalize not notnull null nullif numeric offset on only or order out outer overlaps
  overlay placing position precision primary real references returning right row select
  session_user setof similar smallint some substring symmetric table tablesample then time
  timestamp to trailing treat trim true union unique user using values varchar variadic verbose
  when where window with xmlattributes xmlconcat xmlelement xmlexists xmlforest xmlnamespaces
  xmlparse xmlpi xmlroot xmlserialize xmltable`.split(/\s+/),
);

/** The versions from which further words are among them. */
export const LATER_KEYWORDS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    16: "json_array json_arrayagg json_object json_objectagg system_user",
    17: "json json_exists json_query json_scalar json_serialize json_table json_value merge_action",
  }).flatMap(([since, words]) => words.split(" ").map((word) => [word, Number(since)])),
);

let quotesAll = false;
let version = 0;

/** Runs synchronous printing code under a session's `quote_all_identifiers` and key words. */
export function withQuoting<T>(
  session: { version: number; setting(name: string): string },
  print: () => T,
): T {
  const before = { quotesAll, version };
  version = session.version;
  quotesAll = session.setting("quote_all_identifiers") === "on";
  try {
    return print();
  } finally {
    ({ quotesAll, version } = before);
  }
}

/** Quotes a name if it would not be read back as it is. */
export function quoteIfNeeded(name: string): string {
  const isKeyword = KEYWORDS.has(name) || (LATER_KEYWORDS.get(name) ?? Infinity) <= version;
  return /^[a-z_][a-z_\d]*$/.test(name) && !isKeyword ? name : `"${name.replaceAll('"', '""')}"`;
}

/** Like {@linkcode quoteIfNeeded}, but within {@linkcode withQuoting} it may quote every name. */
export function quoteIdentifier(name: string): string {
  return quotesAll ? `"${name.replaceAll('"', '""')}"` : quoteIfNeeded(name);
}
