// Files with one JSON object a line as tables. Numbers keep all their digits.
import { parseValue } from "../analyzer/coercion.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { type JsonBuilder, JsonParser } from "../types/json_parser.ts";
import * as t from "../types/mod.ts";
import { describeRecords, findName, GUESSED_LENGTH, holds, misfit } from "./columns.ts";
import { badFile, linesOf } from "./lines.ts";
import type { FileFormat, Request, Scan } from "./source.ts";
import { parseWritten, typeOfWritten } from "./written_values.ts";

interface Json {
  source: string;
  text?: string;
  items?: Json[];
  members?: Map<string, Json>;
}

interface JsonRecord {
  line: number;
  members: Map<string, Json>;
}

const BUILDER: JsonBuilder<Json> = {
  string: (text, source) => ({ source, text }),
  literal: (source) => ({ source }),
  array: (items, source) => ({ source, items }),
  object: (entries, source) => ({ source, members: new Map(entries) }),
};

function parseLine(text: string, file: string, line: number): JsonRecord {
  let reason;
  try {
    const { members } = new JsonParser(text, BUILDER).parse();
    if (members) return { line, members };
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    reason = error.fields.detail ?? error.message;
  }
  throw badFile(file, line, "is not a JSON object", reason);
}

function* recordsOf(request: Pick<Request, "backend" | "options">): Generator<JsonRecord> {
  let line = 0;
  for (const text of linesOf(request)) {
    line++;
    if (text.trim() !== "") yield parseLine(text.trim(), request.options.filename!, line);
  }
}

/** The members of the records that types are guessed from. */
function* firstMembers(
  request: Pick<Request, "backend" | "options">,
): Generator<Map<string, Json>> {
  let length = 0;
  for (const { members } of recordsOf(request)) {
    yield members;
    for (const [name, { source }] of members) length += name.length + source.length;
    if (length > GUESSED_LENGTH) return;
  }
}

function typeOf({ source, text, items, members }: Json): string | undefined {
  if (source === "null") return undefined;
  if (items || members) return "jsonb";
  return text === undefined ? typeOfWritten(source, {})!.replace("text", "numeric") : "text";
}

function valueOf(request: Request, field: t.Field, json: Json | undefined): t.Value {
  const { type, typmod } = field;
  if (!json || json.source === "null") return parseWritten(request, field, null);
  if (json.items && type.element && !type.base) {
    const element = { ...field, type: type.element };
    return new t.SqlArray(json.items.map((item) => valueOf(request, element, item)));
  }
  return baseType(type) === t.json || baseType(type) === t.jsonb
    ? parseValue(request.backend, type, json.source, typmod)
    : parseWritten(
      json.text === undefined ? { ...request, options: {} } : request,
      field,
      json.text ?? json.source,
    );
}

/** A key that is spelled differently counts, unless it has a column of its own. */
function member({ declared }: Request, { members }: JsonRecord, name: string): Json | undefined {
  if (members.has(name)) return members.get(name);
  const keys = [...members.keys()].filter((key) => !declared.some((field) => field.name === key));
  return findName(keys, name).map((index) => members.get(keys[index]!))[0];
}

export const jsonl: FileFormat = {
  extensions: [".jsonl", ".ndjson"],
  options: ["encoding", "decimal", "dateorder"],
  describe: (request) => describeRecords(firstMembers(request), typeOf),
  scan: (request): Scan<JsonRecord> => ({
    records: recordsOf(request),
    value(record, index) {
      const field = request.fields[index]!;
      const json = member(request, record, field.name);
      const guessed = request.guessed[index] ?? "text";
      if (json && guessed !== "text" && guessed !== "jsonb" && !holds(guessed, typeOf(json))) {
        throw misfit(json.text ?? json.source, guessed);
      }
      return valueOf(request, field, json);
    },
    locate: ({ line }) => `line ${line}`,
  }),
};
