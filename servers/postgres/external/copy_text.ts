// Files in the text format of COPY, which `file_fdw` reads by default. Columns are matched by
// position.
import { parseValue } from "../analyzer/coercion.ts";
import { unsupported } from "../sql_error.ts";
import { unescapeCopyText } from "../syntax/lexer.ts";
import { badFile, linesOf } from "./lines.ts";
import { type FileFormat, forcedFields, type Request, type Scan } from "./source.ts";

const END_OF_DATA = "\\.";

interface TextRecord {
  line: number;
  cells: string[];
}

/** Splits a line at the delimiters that no backslash escapes. */
function cellsOf(text: string, delimiter: string): string[] {
  const cells = [];
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] === "\\") at++;
    else if (text[at] === delimiter) {
      cells.push(text.slice(start, at));
      start = at + 1;
    }
  }
  return [...cells, text.slice(start)];
}

function* recordsOf(request: Request): Generator<TextRecord> {
  const { filename = "", delimiter = "\t", skip = "0" } = request.options;
  const width = request.declared.length;
  let line = 0;
  for (const whole of linesOf(request)) {
    const text = whole.replace(/[\r\n]+$/, "");
    if (++line <= Number(skip)) continue;
    if (text === END_OF_DATA) return;

    const cells = cellsOf(text, delimiter);
    if (cells.length !== width) {
      throw badFile(filename, line, `should have ${width} fields, but has ${cells.length}`);
    }
    yield { line, cells };
  }
}

export const copyText: FileFormat = {
  extensions: [],
  options: ["encoding", "skip", "delimiter", "null"],
  // The format has no names, so a table must declare its columns.
  describe: () => [],
  scan(request): Scan<TextRecord> {
    const { backend, declared, fields, options } = request;
    for (const name of ["force_not_null", "force_null"] as const) {
      if (forcedFields(request, name).includes(true)) throw unsupported(`${name} in a text file`);
    }

    const indexes = fields.map((field) => declared.indexOf(field));
    return {
      records: recordsOf(request),
      value({ cells }, i) {
        const { type, typmod } = fields[i]!;
        const cell = cells[indexes[i]!]!;
        const isNull = cell === (options.null ?? "\\N");
        return parseValue(backend, type, isNull ? null : unescapeCopyText(cell), typmod);
      },
      locate: ({ line }) => `line ${line}`,
    };
  },
};
