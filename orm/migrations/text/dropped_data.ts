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

/** A table or a column that a statement drops. */
export interface DroppedData {
  /** The table's key. */
  readonly table: string;
  readonly column?: string;
}

/** Finds the drops of a text. A generated rebuild of SQLite's names its own losses, and is left out. */
export function findDroppedData(text: string, dialect: string): DroppedData[] {
  if (!/\bDROP\b/i.test(text)) return [];

  const tableOf = (written: string) => keyOf(objectNameOf(written));
  const isRebuilt = (table: string) =>
    text.includes(`PRAGMA legacy_alter_table = ON;`) && text.includes(quote(`_new_${table}`));
  return statementsOf(text, dialect).flatMap((statement): DroppedData[] => {
    if (!/^(?:DROP|ALTER)\b/i.test(statement)) return [];
    const tokens = tokensOf(statement)
      .map((token) => /^[`[]/.test(token) ? quote(unquote(token)) : token);
    const plain = masked(tokens.join(" "));

    const { list = "" } = DROPS_TABLES.exec(plain)?.groups ?? {};
    const { table, actions = "" } = ALTERS_TABLE.exec(plain)?.groups ?? {};
    const tables = list === "" ? [] : list.split(" , ").map(tableOf);
    return [
      ...tables.filter((table) => !isRebuilt(table)).map((table) => ({ table })),
      ...Array.from(actions.matchAll(DROPS_COLUMN), ({ groups }) => ({
        table: tableOf(table!),
        column: nameOf(groups!.column!),
      })),
    ];
  });
}
