import { extname } from "node:path";
import { SqlError } from "../sql_error.ts";
import { copyText } from "./copy_text.ts";
import { csv } from "./csv.ts";
import { jsonl } from "./json_lines.ts";
import { parquet } from "./parquet/parquet.ts";
import type { FileFormat, Request } from "./source.ts";

const FORMATS = new Map(Object.entries({ csv, jsonl, parquet, text: copyText }));

/** The format that the options name, or else the file's extension. */
export function formatOf({ filename = "", format }: Request["options"]): FileFormat {
  const found = format === undefined
    ? [...FORMATS.values()].find(({ extensions }) =>
      extensions.includes(extname(filename).toLowerCase())
    )
    : FORMATS.get(format);
  if (found) return found;
  throw new SqlError("HV024", `the format of file "${filename}" is not recognized`, {
    hint: `The option format takes ${[...FORMATS.keys()].join(", ")}.`,
  });
}
