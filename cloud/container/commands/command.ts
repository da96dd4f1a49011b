/** The shape of a command, and the ways in which commands print. */
import { formatTable } from "../../../_internal/cli/table.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { throwIfDenial } from "../../../_internal/permissions.ts";
import type { ApiClient, Message } from "../_api_client.ts";
import { FlagError, type Flags, type FlagTable, SWITCH } from "../_flags.ts";
import { humanSize } from "../_format.ts";
import type { Chunks } from "../_streams.ts";
import { splitPair } from "../images/dockerfile.ts";
import { format } from "./templates.ts";

export interface Command {
  summary: string;
  /** The arguments, as the help shows them. */
  usage?: string;
  examples: readonly string[];
  flags?: FlagTable;
  /** Whether the flags end at the first word. */
  takesCommand?: boolean;
  run(client: ApiClient, flags: Flags): Promise<number | void>;
}

export type Commands = Readonly<Record<string, Command>>;

/** An answer of the API, which is printed rather than computed with. */
// deno-lint-ignore no-explicit-any
export type Described = Record<string, any>;

export function recordOf(entries: readonly string[]): Record<string, string> {
  return Object.fromEntries(entries.map(splitPair).map(([name, value = ""]) => [name, value]));
}

export function filtersOf(flags: Flags, ...more: string[]): string {
  const groups = Map.groupBy([...flags.list("filter"), ...more].map(splitPair), ([name]) => name);
  return JSON.stringify(
    Object.fromEntries([...groups].map(([name, pairs]) => [
      name,
      pairs.map(([, value = ""]) => value),
    ])),
  );
}

/** Prints rows as a table, or as `--quiet`, `--json` and `--format` ask. `columns` maps titles to fields. */
export function printRows(
  flags: Flags,
  rows: readonly Described[],
  columns: Readonly<Record<string, string>>,
  key = "ID",
): void {
  const template = flags.has("quiet")
    ? `{{.${key}}}`
    : flags.has("json")
    ? "json"
    : flags.text("format");
  const [, cells] = /^table\s+(.*)/s.exec(template ?? "") ?? [];
  if (cells !== undefined) {
    const titles = Object.fromEntries(
      Object.entries(columns).map(([title, name]) => [name, title]),
    );
    const head = Object.keys({ ...titles, ...rows[0] })
      .map((name) => [name, titles[name] ?? name.toUpperCase()]);
    const lines = [Object.fromEntries(head), ...rows].map((row) => format(cells, row));
    console.log(formatTable(lines.map((line) => line.split("\t"))));
  } else if (template !== undefined && template !== "table") {
    rows.forEach((row) => console.log(format(template, row)));
  } else {
    const cells = rows.map((row) => Object.values(columns).map((field) => row[field]));
    console.log(formatTable([Object.keys(columns), ...cells]));
  }
}

/** Does something for each word, goes on after a failure, and returns the exit code. */
export async function forEach(
  flags: Flags,
  action: (word: string) => Promise<unknown>,
  echoes = true,
): Promise<number> {
  let code = 0;
  for (const word of flags.expect(1, Infinity)) {
    await action(word).then(() => echoes && console.log(word), (error) => {
      console.error(messageOf(error));
      code = 1;
    });
  }
  return code;
}

export function inspector(example: string, ...paths: ((name: string) => string)[]): Command {
  return {
    summary: "Show the details as JSON.",
    usage: "NAME...",
    examples: [example],
    flags: { format: { short: "f", hasValue: true }, json: SWITCH, size: { short: "s" } },
    async run(client, flags) {
      const found: Described[] = [], template = flags.text("format");
      const code = await forEach(flags, async (name) => {
        const attempts = await Promise.allSettled(
          paths.map((path) =>
            client.call<Described>("GET", path(name), { query: { size: flags.has("size") } })
          ),
        );
        const first = attempts.find(({ status }) => status === "fulfilled") ?? attempts[0]!;
        if (first.status === "rejected") throw first.reason;
        found.push(first.value);
      }, false);
      console.log(
        template === undefined
          ? JSON.stringify(found, null, 4)
          : found.map((item) => format(template, item)).join("\n"),
      );
      return code;
    },
  };
}

export async function printProgress(
  messages: AsyncIterable<Message>,
  output: typeof Deno.stdout = Deno.stdout,
): Promise<void> {
  for await (const { stream, status, id, progressDetail: { current, total } = {} } of messages) {
    const isTerminal = output.isTerminal(),
      line = `${isTerminal ? "\x1b[K" : ""}${id ? `${id}: ` : ""}${status}`;
    const text = stream ??
      (!status
        ? ""
        : !total
        ? `${line}\n`
        : isTerminal
        ? `${line} ${humanSize(current!)} of ${humanSize(total)}\r`
        : "");
    await writeAll(output, new TextEncoder().encode(text));
  }
}

/** Writes an archive to the file of `--output`, which appears only when it is whole, or to stdout. */
export async function writeArchive(flags: Flags, chunks: Chunks): Promise<void> {
  const path = flags.text("output");
  if (path === undefined) {
    if (Deno.stdout.isTerminal()) {
      throw new FlagError("An archive is not for a terminal: use --output.");
    }
    for await (const chunk of chunks) await writeAll(Deno.stdout, chunk);
    return;
  }
  // A rename would put a file in the place of a device, a pipe or a link such as /dev/stdout.
  if ((await Deno.lstat(path).catch(throwIfDenial))?.isFile === false) {
    using file = await Deno.open(path, { write: true, create: true, truncate: true, mode: 0o600 });
    for await (const chunk of chunks) await writeAll(file, chunk);
    return;
  }
  const part = `${path}.${crypto.randomUUID().slice(0, 8)}.part`;
  try {
    await Deno.writeFile(part, ReadableStream.from(chunks), { mode: 0o600, createNew: true });
    await Deno.rename(part, path);
  } catch (error) {
    await Deno.remove(part).catch(() => {});
    throw error;
  }
}

export async function readArchive(path = "-"): Promise<ReadableStream<Uint8Array>> {
  return path === "-" ? Deno.stdin.readable : (await Deno.open(path)).readable;
}
