/** The command `index`. */
import { UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given } from "../../_internal/cli/commands.ts";
import { checkOptions } from "../../_internal/options.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { pieceDecoder } from "../../_internal/decode_text.ts";
import {
  type CommandContext,
  counted,
  DEFAULT_FOLDER,
  errorLog,
  INDEX_OPTION,
  openIndex,
  readText,
} from "./_cli_common.ts";
import { isIntegerText, parseDocument, parseExact } from "./_exact_json.ts";
import { SearchError } from "./errors.ts";
import { DEFAULT_SEARCH_LIMITS } from "./options.ts";
import type { Schema, SearchDocument } from "./schema.ts";
import type { WriteOperation } from "./write.ts";

/** The size of the lines that are written together, with one fsync. */
const BATCH_LENGTH = 4 * 2 ** 20;
const MAX_REPORTED = 20;

const OPTIONS = {
  ...INDEX_OPTION,
  "--id <field>": "The field with the id. Documents without it get a new one. [default: id]",
  "--analyzer <name>": "The analyzer of a new index's texts, such as english.",
  "--schema <file>": 'JSON with "fields" and "analysis". Other fields are added as they come.',
} as const;

/** Reads the lines of a file, in batches. */
async function* linesOf(path: string): AsyncGenerator<string[]> {
  const file = path === "-" ? Deno.stdin : await Deno.open(path);
  const bytes = path.endsWith(".gz")
    ? file.readable.pipeThrough(new DecompressionStream("gzip"))
    : file.readable;
  const decode = pieceDecoder(path === "-" ? "standard input" : path);
  let rest = "";
  for await (const chunk of bytes) {
    const text = decode(chunk);
    rest += text;
    if (rest.length >= BATCH_LENGTH && /[\r\n]/.test(text)) {
      // A carriage return at the end may be the first half of a line's end.
      const lines = rest.split(/\r?\n|\r(?!$)/);
      rest = lines.pop()!;
      yield lines;
    }
    if (rest.length > DEFAULT_SEARCH_LIMITS.maxDocumentBytes) {
      throw new Error(`Cannot read ${path}: a line is longer than a document may be`);
    }
  }
  yield (rest + decode()).split(/\r?\n|\r/);
}

/** Returns the write for a line, or the reason why there is none. */
function operationOf(line: string, idField: string | undefined): WriteOperation | string {
  let document: SearchDocument | null;
  try {
    document = parseDocument(line);
  } catch (error) {
    return `it is not a whole JSON object: ${(error as Error).message}`;
  }
  const id = document?.[idField ?? "id"];
  if (id === undefined && idField === undefined) return { type: "put", document: line };
  if (typeof id === "string" || Number.isSafeInteger(id)) {
    return { type: "put", id: String(id), document: line };
  }
  const digits = String(parseExact<SearchDocument | null>(line)?.[idField ?? "id"]);
  if (!Array.isArray(id) && isIntegerText(digits)) {
    return { type: "put", id: digits, document: line };
  }
  return `its "${idField ?? "id"}" must be a string or an integer`;
}

function readSchema(path: string | undefined, analyzer: string | undefined): Schema {
  let schema: Schema = {};
  try {
    if (path !== undefined) schema = parseDocument(readText(path));
  } catch (error) {
    throw error instanceof SyntaxError ? new Error(`Cannot read ${path}: ${error.message}`) : error;
  }
  schema = checkOptions(path ?? "", schema, {
    fields: "object",
    dynamic: "any",
    analysis: "object",
    meta: "any",
  });
  if (analyzer === undefined) return schema;
  const { analysis } = schema;
  return {
    ...schema,
    analysis: { ...analysis, analyzer: { ...analysis?.analyzer, default: { type: analyzer } } },
  };
}

async function indexFiles(read: Given<typeof OPTIONS>, context: CommandContext): Promise<number> {
  const { text: { index: folder = DEFAULT_FOLDER, id, analyzer, schema }, words: paths } = read;
  if (paths.length === 0) throw new UsageError("A file is missing; - is standard input.");
  for (const path of paths) {
    const info = path === "-" || await Deno.stat(path).catch(throwIfDenial);
    if (info === undefined) throw new Error(`Cannot read ${path}: there is no such file`);
    if (info !== true && info.isDirectory) {
      throw new Error(`Cannot read ${path}: it is a folder; name its files`);
    }
  }
  await using index = await openIndex(folder, {
    ...readSchema(schema, analyzer),
    refreshIntervalMs: Infinity,
    log: errorLog(context),
  });
  let written = 0;
  let refused = 0;
  const refuse = (place: string, reason: string) => {
    if (++refused > MAX_REPORTED) return;
    context.progress?.("");
    context.error(`Cannot index ${place}: ${reason}`);
  };
  try {
    for (const path of paths) {
      let number = 0;
      for await (const lines of linesOf(path)) {
        if (context.signal.aborted) throw new Error("Stopped before the end");
        const operations: WriteOperation[] = [];
        const numbers: number[] = [];
        for (const line of lines) {
          number++;
          if (line.trim() === "") continue;
          if (number === 1 && line.trimStart().startsWith("[")) {
            throw new Error(
              `Cannot read ${path}: it holds an array; put each object on a line of its own, without commas`,
            );
          }
          const operation = operationOf(line.trim(), id);
          if (typeof operation === "string") refuse(`${path}:${number}`, operation);
          else numbers[operations.push(operation) - 1] = number;
        }
        (await index.bulk(operations)).forEach((result, at) => {
          if (result instanceof SearchError) refuse(`${path}:${numbers[at]}`, result.message);
          else written++;
        });
        context.progress?.(counted(written, "document"));
      }
    }
  } finally {
    context.progress?.("");
    const problems = refused > 0 ? `; ${counted(refused, "line")} refused` : "";
    context.print(`Indexed ${counted(written, "document")} in ${folder}${problems}`);
  }
  return refused > 0 ? 1 : 0;
}

export const INDEX: Command<CommandContext> = command({
  summary: "Add or replace documents, one JSON object a line; - is standard input.",
  usage: "FILE...",
  words: [0, Infinity],
  options: OPTIONS,
  examples: ["teas.jsonl --analyzer english"],
  run: indexFiles,
});
