/** The commands `inspect` and `check`. */
import { format as formatBytes } from "@std/fmt/bytes";
import {
  didYouMean,
  readArguments,
  readNumber,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Log } from "../../_internal/log.ts";
import { checkIndex } from "./_check_index.ts";
import {
  type CommandContext,
  counted,
  errorLog,
  existing,
  explainLock,
  openIndex,
} from "./_cli_common.ts";
import { stringifyExact } from "./_exact_json.ts";
import { mappingOf } from "./_internals.ts";
import { checkFolder } from "./http/_check_folder.ts";
import { isDataFolder } from "./http/_data_folder.ts";
import type { SearchIndex } from "./search_index.ts";

function table(rows: (string | number)[][]): string[] {
  const cells = rows.map((row) => row.map((cell) => cell.toLocaleString("en-US")));
  const widths = cells[0]!.map((_, column) =>
    cells.reduce((most, row) => Math.max(most, row[column]!.length), 0)
  );
  return cells.map((row) =>
    row.map((cell, column) =>
      column === 0 ? cell.padEnd(widths[0]!) : cell.padStart(widths[column]!)
    ).join("  ")
  );
}

function overview(index: SearchIndex): string[] {
  const { documents, deleted, sizeBytes, segments } = index.stats();
  const fields = mappingOf(index).matching("*").map(({ name, type }) => {
    const parts = segments.flatMap(({ fields }) =>
      Object.hasOwn(fields, name) ? fields[name]! : []
    );
    const sum = (key: "terms" | "sizeBytes") => parts.reduce((total, part) => total + part[key], 0);
    return [name, type, sum("terms"), formatBytes(sum("sizeBytes"))];
  });
  return [
    `${counted(documents, "document")}, ${deleted} deleted, ${formatBytes(sizeBytes)}`,
    "",
    ...table([
      ["segment", "documents", "deleted", "stored", "size"],
      ...segments.map((
        one,
      ) => [
        one.name,
        one.documents,
        one.deleted,
        formatBytes(one.storedBytes),
        formatBytes(one.sizeBytes),
      ]),
    ]),
    "",
    ...table([["field", "type", "terms in segments", "size"], ...fields]),
  ];
}

function commonestTerms(index: SearchIndex, field: string, prefix: string, limit: number) {
  const names = mappingOf(index).matching("*").filter(({ type }) =>
    type === "text" || type === "keyword"
  )
    .map(({ name }) => name);
  if (!names.includes(field)) {
    throw new UsageError(`"${field}" is not a text or keyword field.${didYouMean(field, names)}`);
  }
  using snapshot = index.snapshot();
  const terms: { term: string; documents: number }[] = [];
  const trim = () => terms.sort((one, other) => other.documents - one.documents).splice(limit);
  for (const { term, documents } of snapshot.terms(field, { prefix })) {
    if (terms.push({ term, documents }) > 2 * limit) trim();
  }
  trim();
  return terms;
}

export async function inspect(args: readonly string[], context: CommandContext) {
  const read = readArguments(args, {
    text: ["index", "prefix", "limit"],
    flags: ["json"],
    words: [0, 1],
  });
  if (typeof read === "string") return read;
  const { text, flags, words: [field] } = read;
  if (field === undefined && (text.prefix ?? text.limit)) {
    throw new UsageError("--prefix and --limit need a field.");
  }
  const limit = readNumber("limit", text.limit, 1) ?? 20;
  await using index = await openIndex(existing(text.index), { log: errorLog(context) });
  const terms = field === undefined
    ? undefined
    : commonestTerms(index, field, text.prefix ?? "", limit);
  if (flags.json) {
    context.print(stringifyExact(terms ?? { ...index.stats(), schema: index.schema() }));
  } else if (terms === undefined) context.print(overview(index).join("\n"));
  else {context.print(
      table([["term", "documents"], ...terms.map(({ term, documents }) => [term, documents])]).join(
        "\n",
      ),
    );}
  return 0;
}

async function checkServer(path: string, repair: boolean, log: Log, context: CommandContext) {
  if (!isDataFolder(path)) {
    throw new Error(`Cannot check ${path}: no server has used it; name an index with --index`);
  }
  const { problems, indexes, documents } = await checkFolder(path, repair, log);
  for (const problem of problems) context.error(problem);
  if (problems.length > 0) {
    throw new Error("The folder is damaged; check --repair rebuilds what it can");
  }
  const count = `${indexes} ${indexes === 1 ? "index" : "indexes"}`;
  context.print(`No damage in ${counted(documents, "document")} and ${count}`);
  return 0;
}

export async function check(args: readonly string[], context: CommandContext) {
  const read = readArguments(args, { text: ["index", "data"], flags: ["repair"], words: [0, 0] });
  if (typeof read === "string") return read;
  const log = errorLog(context);
  const { index: folder, data } = read.text;
  if (folder !== undefined && data !== undefined) {
    throw new UsageError("--index and --data do not go together.");
  }
  if (data !== undefined || folder !== undefined && isDataFolder(folder)) {
    return await checkServer(data ?? folder!, read.flags.repair, log, context);
  }
  const { problems, documents, segments } = await checkIndex(
    existing(folder),
    read.flags.repair,
    log,
  )
    .catch(explainLock);
  for (const problem of problems) context.error(problem);
  if (problems.length > 0) {
    throw new Error("The index is damaged; check --repair rebuilds what it can");
  }
  context.print(
    `No damage in ${counted(documents, "document")} and ${counted(segments, "segment")}`,
  );
  return 0;
}
