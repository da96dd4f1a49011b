/** The command line of JSON; everything that it touches comes in, so tests run it in process. */
import { startsWith } from "@std/bytes";
import { blue, cyan, dim, green, magenta, yellow } from "@std/fmt/colors";
import { readChoice, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import {
  type Command,
  command,
  type Given,
  type Group,
  showOnly,
} from "../../_internal/cli/commands.ts";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";
import { systemClock } from "../../_internal/time.ts";
import { quote } from "./_quote.ts";
import { edit, locate } from "./edit.ts";
import { JsonSyntaxError } from "./error.ts";
import { format } from "./format.ts";
import { JsonLinesParseStream } from "./lines.ts";
import { type JsonDialect, parse, type ParseOptions, validate } from "./parse.ts";
import { JsonParseStream, validateStream } from "./parse_stream.ts";
import { JsonPath, JsonPathError } from "./path.ts";
import { JsonPointer, JsonPointerError } from "./pointer.ts";
import { JsonSchema, JsonSchemaError } from "./schema.ts";
import { stringify } from "./stringify.ts";
import { tokenize } from "./tokenize.ts";
import { treeLines, type TreePart, typeName } from "./tree.ts";

/** The input and output of the command line. */
export interface CommandIo {
  stdin(): ReadableStream<Uint8Array>;
  open(path: string): Promise<{ readable: ReadableStream<Uint8Array>; sizeBytes: number }>;
  /** Puts a file in the place of one that exists, whole or not at all. */
  replace(path: string, bytes: Uint8Array): Promise<void>;
  write(text: string): void;
  writeError(text: string): void;
  /** Standard output understands colours. */
  color: boolean;
  /** Standard error is a terminal, where progress may be shown. */
  progress: boolean;
}

/** Every command accepts all of these, and shows those that it uses. */
const OPTIONS = {
  "--dialect <name>": "json, jsonc (comments, trailing commas) or json5. [default: json]",
  "--tokens": "Print the tokens of a text in place of FILE, or of standard input.",
  "--indent <number>": "Spaces a level. [default: 2]",
  "--compact": "Print one line.",
  "--sort": "Sort members by key.",
  "--keep-trailing-commas": "Keep the trailing commas of JSONC and JSON5, which otherwise go.",
  "--raw": "Print strings as they are, without quotes.",
  "--string": "VALUE is a text. Otherwise it is JSON, or a text that can't be JSON.",
  "--insert": "Put VALUE before the item at PATH.",
  "--with <file>...": "Another schema that references lead to.",
  "--allow-keyword <name>...": "A keyword that the schema may have although it checks nothing.",
  "--from-array": "Read one array, and write its items as JSON Lines.",
  "--to-array": "Write one array.",
} as const;

/** The arguments of a command, with its input and output. */
interface Call extends Given<typeof OPTIONS> {
  readonly reading: ParseOptions;
  readonly writing: { keyOrder: "sorted" | "insertion" };
  readonly input: Input;
  readonly io: CommandIo;
}

/** A text larger than this is not read again to say what might be wrong with it. */
const EXPLAINED_BYTES = 64 << 20;

const BYTE_ORDER_MARK = Uint8Array.of(0xef, 0xbb, 0xbf);

const PROGRESS_FROM_BYTES = 16 << 20;
const PROGRESS_EVERY_MS = 200;

const PAINTS: Record<TreePart, (text: string) => string> = {
  key: blue,
  type: dim,
  string: green,
  number: yellow,
  boolean: magenta,
  null: cyan,
  punctuation: (text) => text,
};

/** Prints what is wrong with the input, and returns the exit code. Other errors are thrown. */
async function report(error: unknown, { input, io }: Call): Promise<number> {
  if (error instanceof JsonPathError || error instanceof JsonPointerError) {
    io.writeError(`${error.message}\n`);
    return error.code === "not-found" ? 1 : 2;
  }
  if (error instanceof JsonSyntaxError) {
    io.writeError(`${error.message}\n${await input.hint(error)}`);
    return 1;
  }
  if (error instanceof TextEncodingError || error instanceof JsonSchemaError) {
    io.writeError(`${error.message}\n`);
    return 1;
  }
  if (
    error instanceof Deno.errors.NotFound || error instanceof Deno.errors.PermissionDenied ||
    error instanceof Deno.errors.NotCapable || error instanceof Deno.errors.IsADirectory
  ) {
    io.writeError(`Cannot read the file: ${error.message}\n`);
    return 1;
  }
  throw error;
}

function define(
  shown: Parameters<typeof showOnly<typeof OPTIONS>>[1],
  run: (call: Call) => Promise<number | void>,
  definition: Omit<Command<CommandIo>, "run" | "options">,
): Command<CommandIo> {
  return command({
    ...definition,
    options: showOnly(OPTIONS, ["dialect", ...shown]),
    async run(given, io) {
      const dialect = readChoice("dialect", given.text.dialect, ["json", "jsonc", "json5"]) ??
        "json";
      const call: Call = {
        ...given,
        reading: { dialect, bom: "skip" },
        writing: { keyOrder: given.flags.sort ? "sorted" : "insertion" },
        input: new Input(io, dialect),
        io,
      };
      try {
        return await run(call);
      } catch (error) {
        return await report(error, call);
      }
    },
  });
}

export const JSON_COMMANDS: Omit<Group<CommandIo>, "summary"> = {
  fallback: "print",
  commands: {
    print: define(["tokens"], printTree, {
      summary: "Print the value as a tree with the type of each part. This is the default command.",
      usage: "[FILE]",
      words: [0, 1],
      examples: ["data.json", `--tokens '{"a": 1}'`],
    }),
    query: define(["sort", "raw"], printQuery, {
      summary: "Print what a JSONPath or a JSON Pointer selects, one JSON text a line.",
      usage: "PATH [FILE]",
      words: [1, 2],
      examples: ["'$.items[*].id' data.json", "/items/0 data.json"],
    }),
    format: define(["indent", "compact", "sort", "keep-trailing-commas"], printFormatted, {
      summary: "Print the value again, with every number, repeated key and comment kept.",
      usage: "[FILE]",
      words: [0, 1],
      examples: ["data.json --indent 4"],
    }),
    set: define(
      ["string", "insert"],
      (call) => change(call, valueOf(call.words[2]!, call.flags.string), call.flags.insert),
      {
        summary: "Change one value in a file, and nothing else.",
        usage: "FILE PATH VALUE",
        words: [3, 3],
        details: "PATH is a JSON Pointer.",
        examples: ["config.jsonc /port 8080"],
      },
    ),
    remove: define([], (call) => change(call, undefined, false), {
      summary: "Take one value out of a file.",
      usage: "FILE PATH",
      words: [2, 2],
      details: "PATH is a JSON Pointer.",
      examples: ["config.jsonc /port"],
    }),
    schema: define(["with", "allow-keyword"], checkSchema, {
      summary: "Check a file against a JSON Schema (draft 2020-12 or 07).",
      usage: "FILE SCHEMA",
      words: [2, 2],
      examples: ["data.json schema.json"],
    }),
    lines: define(["from-array", "to-array", "sort"], printLines, {
      summary: "Read JSON Lines, and print each value on a line.",
      usage: "[FILE]",
      words: [0, 1],
      examples: ["events.jsonl --to-array"],
    }),
    validate: define([], validateFiles, {
      summary: "Check the syntax only, in constant memory.",
      usage: "[FILE...]",
      words: [0, Infinity],
      examples: ["data.json config.jsonc --dialect jsonc"],
    }),
  },
  details:
    `Without FILE, or with -, standard input is read; set and remove then print the changed text.
Files are UTF-8. set and remove keep a byte order mark.

Exit codes: 0 done, 1 the text is not valid or cannot be read, 2 usage.
Permissions: --allow-read for FILE, --allow-write for its folder (set and remove); none for standard input.`,
};

async function printTree({ words: [word], flags, reading, input, io }: Call): Promise<void> {
  if (flags.tokens) return printTokens(word ?? await input.bytes(undefined), reading, io);
  const value = parse(await input.bytes(word), { ...reading, numbers: "source" });
  io.write(`Parsed successfully!\nType: ${typeName(value)}\n`);
  const paint = (part: TreePart, text: string) => PAINTS[part](text);
  for (const line of treeLines(value, io.color ? { paint } : {})) io.write(line + "\n");
}

async function printFormatted({ words, text, flags, writing, input, io }: Call): Promise<void> {
  const indent = readNumber("indent", text.indent, 0, 100) ?? 2;
  const source = await input.text(words[0]);
  const { dialect } = input;
  const layout = {
    indent: flags.compact ? 0 : indent,
    keepTrailingCommas: flags["keep-trailing-commas"],
  };
  io.write(format(source, { ...writing, dialect, ...layout }));
}

/** A value of the command line: JSON, or a text that doesn't look like it. */
function valueOf(text: string, isText: boolean): unknown {
  if (isText) return text;
  try {
    return parse(text, { numbers: "source", duplicateKeys: "all" });
  } catch (error) {
    if (!/^\s*[[{"]/.test(text)) return text;
    throw new UsageError(
      `VALUE is not JSON (--string takes it as text): ${(error as Error).message}`,
    );
  }
}

/** Changes one value of a file and writes the rest back as it was. */
async function change(
  { words, input, io }: Call,
  value: unknown,
  insert: boolean,
): Promise<number> {
  const [file, path] = words as [string, string];
  const pointer = pointerOf(path);
  const bytes = await input.bytes(file);
  const text = decodeText(bytes, input.name);
  const dialect = input.dialect === "json5" ? "json5" : "jsonc";
  const changed = edit(text, pointer, value, { dialect, insert });
  if (file === "-") io.write(changed);
  if (file === "-" || changed === text) return 0;

  const mark = startsWith(bytes, BYTE_ORDER_MARK) ? "\ufeff" : "";
  try {
    await io.replace(file, new TextEncoder().encode(mark + changed));
    return 0;
  } catch (error) {
    const { message } = error as Error;
    io.writeError(`Cannot write ${file} through a new file in its folder: ${message}\n`);
    return 1;
  }
}

/** A pointer; what people of other tools write is told how it is written here. */
function pointerOf(path: string): JsonPointer {
  const isPath = /^[$.[]/.test(path) || path !== "" && !/^[/#]/.test(path);
  if (!isPath) return new JsonPointer(path);
  const names = path.replace(/^\$/, "").match(/[^.[\]'"]+/g) ?? [];
  throw new UsageError(`PATH is a JSON Pointer here: use ${JsonPointer.from(names)} for ${path}.`);
}

async function checkSchema({ words, lists, input, io }: Call): Promise<number> {
  const [file, schemaFile] = words as [string, string];
  const { dialect } = input;
  const documents: Record<string, unknown> = {};
  const uriOf = (name: string) => new URL(encodeURI(name), "file:///").href;
  for (const other of lists.with) {
    documents[uriOf(other)] = parse(await input.bytes(other), { dialect, bom: "skip" });
  }
  const schema = new JsonSchema(parse(await input.bytes(schemaFile), { dialect, bom: "skip" }), {
    documents,
    uri: uriOf(schemaFile),
    allowKeywords: lists["allow-keyword"],
  });
  const text = await input.text(file);
  const issues = schema.validate(parse(text, { dialect, numbers: "source" }));
  const { name } = input;
  if (issues.length === 0) io.write(`${name}: valid\n`);
  for (const { path, message } of issues) {
    const before = text.slice(0, locate(text, path, { dialect })?.start ?? 0);
    const line = before.split(/\r\n?|\n/).length;
    io.writeError(`${name}:${line}: ${path === "" ? "the value" : path} ${message}\n`);
  }
  return issues.length === 0 ? 0 : 1;
}

function printTokens(input: string | Uint8Array, reading: ParseOptions, io: CommandIo): void {
  const { dialect = "json" } = reading;
  io.write("Tokens:\n");
  for (const token of tokenize(input, { dialect, comments: true, bom: "skip" })) {
    const lexeme = token.kind === "COMMENT" ? quote(token.lexeme) : token.lexeme;
    io.write(`  ${token.kind.padEnd(14)} ${lexeme}`.trimEnd() + "\n");
  }
}

async function printQuery(
  { words: [path, file], flags, reading, writing, input, io }: Call,
): Promise<void> {
  const select = selectorOf(path!);
  const print = (value: unknown) =>
    io.write(`${flags.raw && typeof value === "string" ? value : stringify(value, writing)}\n`);
  const numbers = "source" as const;
  let stream: JsonParseStream;
  try {
    stream = new JsonParseStream({ ...reading, numbers, select });
  } catch (error) {
    if (!(error instanceof JsonPathError && error.code === "not-streamable")) throw error;
    const value = parse(await input.bytes(file), { ...reading, numbers });
    (select as JsonPath).values(value).forEach(print);
    return;
  }
  for await (const value of (await input.open(file)).pipeThrough(stream)) print(value);
}

/** A JSONPath or a JSON Pointer; jq's notation is told what it is here. */
function selectorOf(path: string): JsonPath | JsonPointer {
  if (/^[.[]/.test(path) || /^[A-Za-z_]/.test(path)) {
    const own = path === "." ? "$" : /^[A-Za-z_]/.test(path) ? `$.${path}` : `$${path}`;
    throw new UsageError(`A path begins with $ here: use "${own.replaceAll("[]", "[*]")}".`);
  }
  try {
    return path.startsWith("$") ? new JsonPath(path) : new JsonPointer(path);
  } catch (error) {
    if (!path.includes("=~")) throw error;
    throw new UsageError("There is no =~ in JSONPath: use $[?search(@.name, 'expression')].");
  }
}

async function printLines(
  { words: [file], flags, reading, writing, input, io }: Call,
): Promise<void> {
  const { "from-array": fromArray, "to-array": toArray } = flags;
  if (!fromArray && reading.dialect !== "json") {
    throw new UsageError("JSON Lines has no dialects.");
  }
  const numbers = "source" as const;
  const stream = fromArray
    ? new JsonParseStream({ ...reading, numbers, select: "$[*]" })
    : new JsonLinesParseStream({ bom: "skip", numbers });
  input.readsLines = !fromArray;
  let first = true;
  for await (const value of (await input.open(file)).pipeThrough(stream)) {
    const text = stringify(value, writing);
    io.write(toArray ? (first ? "[\n  " : ",\n  ") + text : text + "\n");
    first = false;
  }
  if (toArray) io.write(first ? "[]\n" : "\n]\n");
}

async function validateFiles({ words: files, reading, input, io }: Call): Promise<number> {
  let failed = 0;
  for (const file of files.length === 0 ? ["-"] : files) {
    try {
      await validateStream(await input.open(file), reading);
      io.write(`${input.name}: valid\n`);
    } catch (error) {
      if (!(error instanceof JsonSyntaxError)) throw error;
      failed++;
      io.writeError(`${input.name}: ${error.message}\n${await input.hint(error)}`);
    }
  }
  return failed === 0 ? 0 : 1;
}

/** The input of a command. */
class Input {
  readonly dialect: JsonDialect;
  /** Whether the text is meant to be JSON Lines. */
  readsLines = false;
  /** The name in messages of the text that was read last. */
  name = "standard input";
  readonly #io: CommandIo;
  #file: string | undefined;
  /** The text that was read last, where it was read whole. */
  #bytes: Uint8Array | undefined;

  constructor(io: CommandIo, dialect: JsonDialect) {
    this.dialect = dialect;
    this.#io = io;
  }

  /** The bytes as a stream. The parsers refuse those that are not UTF-8. */
  async open(file: string | undefined): Promise<ReadableStream<Uint8Array>> {
    const io = this.#io;
    this.#bytes = undefined;
    this.#file = file === "-" ? undefined : file;
    this.name = this.#file ?? "standard input";
    if (this.#file === undefined) return io.stdin();
    const { readable, sizeBytes } = await io.open(this.#file);
    if (!io.progress || sizeBytes < PROGRESS_FROM_BYTES) return readable;
    let done = 0;
    let shownAt = systemClock.monotonic();
    return readable.pipeThrough(
      new TransformStream({
        transform(chunk: Uint8Array, controller) {
          done += chunk.length;
          const now = systemClock.monotonic();
          if (now - shownAt >= PROGRESS_EVERY_MS) {
            shownAt = now;
            io.writeError(`\r${file}: ${Math.floor(done / sizeBytes * 100)}%`);
          }
          controller.enqueue(chunk);
        },
        flush() {
          io.writeError("\r\x1b[K");
        },
      }),
    );
  }

  /** All the bytes. */
  async bytes(file: string | undefined): Promise<Uint8Array> {
    const readable = await this.open(file);
    return this.#bytes = await new Response(readable as ReadableStream<Uint8Array<ArrayBuffer>>)
      .bytes();
  }

  /** The whole text, without a byte order mark. */
  async text(file: string | undefined): Promise<string> {
    const bytes = await this.bytes(file);
    return decodeText(bytes, this.name);
  }

  /** Advice for a text that is not JSON: another encoding, dialect or command. Empty if there is none. */
  async hint(error: JsonSyntaxError): Promise<string> {
    if (error.code === "bad-utf8") {
      return `${new TextEncodingError(this.name, { line: error.line }).message}\n`;
    }

    let bytes = this.#bytes;
    try {
      if (bytes === undefined && this.#file !== undefined) {
        const { readable, sizeBytes } = await this.#io.open(this.#file);
        if (sizeBytes > EXPLAINED_BYTES) await readable.cancel();
        else {bytes = await new Response(readable as ReadableStream<Uint8Array<ArrayBuffer>>)
            .bytes();}
      }
      if (bytes === undefined) return "";
      const text = decodeText(bytes, this.name);
      if (text.trim() === "") return "It is empty\n";
      if (/^\s*```/.test(text)) {
        return "It has Markdown around it: take the lines between the fences\n";
      }
      if (this.readsLines) return linesHint(text, error.line);
      if (this.dialect !== "json") return "";
      if (isValid(text, "jsonc")) {
        return "It has comments or a trailing comma: use --dialect jsonc\n";
      }
      const lines = text.split("\n").filter((line) => line.trim() !== "");
      if (lines.length > 1 && lines.every((line) => isValid(line, "json"))) {
        return "There is a JSON text on each line: use json lines\n";
      }
      return isValid(text, "json5") ? "It is JSON5: use --dialect json5\n" : "";
    } catch (problem) {
      if (problem instanceof TextEncodingError) return `${problem.message}\n`;
      if (problem instanceof Deno.errors.NotFound) return "";
      throw new Error("Cannot explain the error", { cause: error });
    }
  }
}

/** The likely reason why a line is not JSON Lines; empty if there is none. */
function linesHint(text: string, number: number): string {
  if (isValid(text, "json")) return "It is one JSON text: for an array, use --from-array\n";
  const line = text.split("\n")[number - 1] ?? "";
  if (line.trim().includes("\r")) return "Its lines end with CR alone: JSON Lines needs LF\n";
  const isJsonc = isValid(`[${line}\n]`, "jsonc");
  return isJsonc
    ? "JSON Lines allows one value per line, and no comments or trailing commas\n"
    : "";
}

function isValid(text: string, dialect: JsonDialect): boolean {
  try {
    validate(text, { dialect });
    return true;
  } catch {
    return false;
  }
}
