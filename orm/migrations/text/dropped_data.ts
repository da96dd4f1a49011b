/** Reads the tables and columns that a text drops, in any spelling. */
import { statementsOf } from "../_step.ts";
import { FULL_NAME, IF, masked, NAME, nameOf, objectNameOf } from "./postgres_names.ts";
import { keyOf } from "../schema_diff.ts";
import { quote, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";

const DROPS_TABLES = new RegExp(
  String.raw`^DROP TABLE ${IF}(?<list>${FULL_NAME}(?: , ${FULL_NAME})*)`,
  "iu",
);
const ALTERS_TABLE = new RegExp(
  String.raw`^ALTER TABLE ${IF}(?:ONLY )?(?<table>${FULL_NAME})(?<actions> .*)`,
  "isu",
);
const DROPS_COLUMN = new RegExp(
  String.raw`(?:^| ,) DROP (?!CONSTRAINT )(?:COLUMN )?${IF}(?<column>${NAME})`,
  "giu",
);
const RENAMES = new RegExp(
  String.raw`^ RENAME (?:(?:COLUMN )?(?<column>${NAME}) )?TO (?<name>${NAME})`,
  "iu",
);

/** A table or a column that a statement drops. */
export interface DroppedData {
  /** The table's key. */
  readonly table: string;
  readonly column?: string;
}

/** Finds the drops of a text, except those whose name a later rename gives to a replacement. */
export function findDroppedData(text: string, dialect: string): DroppedData[] {
  if (!/\bDROP\b/i.test(text)) return [];

  const tableOf = (written: string) => {
    const key = keyOf(objectNameOf(written));
    return dialect === "sqlite" ? key.replace(/^main\./, "") : key;
  };
  let drops: DroppedData[] = [];
  for (const statement of statementsOf(text, dialect)) {
    if (!/^(?:DROP|ALTER)\b/i.test(statement)) continue;
    const tokens = tokensOf(statement)
      .map((token) => /^[`[]/.test(token) ? quote(unquote(token)) : token);
    const plain = masked(tokens.join(" "));

    const { list } = DROPS_TABLES.exec(plain)?.groups ?? {};
    for (const written of list?.split(" , ") ?? []) drops.push({ table: tableOf(written) });

    const { table: altered, actions = "" } = ALTERS_TABLE.exec(plain)?.groups ?? {};
    if (altered === undefined) continue;
    const table = tableOf(altered);
    for (const { groups } of actions.matchAll(DROPS_COLUMN)) {
      drops.push({ table, column: nameOf(groups!.column!) });
    }

    const { column, name } = RENAMES.exec(actions)?.groups ?? {};
    if (name === undefined) continue;
    const replaced: DroppedData = column === undefined
      ? { table: table.replace(/[^.]*$/, () => nameOf(name)) }
      : { table, column: nameOf(name) };
    drops = drops.filter((drop) =>
      drop.table !== replaced.table || drop.column !== replaced.column
    );
  }
  return drops;
}
