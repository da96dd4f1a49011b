/** The commands `inspect` and `check`. */
import { format as formatBytes } from "@std/fmt/bytes";
import { didYouMean, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command } from "../../_internal/cli/commands.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import type { Log } from "../../_internal/log.ts";
import { checkIndex } from "./_check_index.ts";
import {
  type CommandContext,
  counted,
  errorLog,
  existing,
  explainLock,
  INDEX_OPTION,
  openIndex,
} from "./_cli_common.ts";
import { stringifyExact } from "./_exact_json.ts";
import { mappingOf } from "./_internals.ts";
import { checkFolder } from "./http/check_folder.ts";
import { isDataFolder } from "./http/data_folder.ts";
import type { SearchIndex } from "./search_index.ts";

function table(rows: (string | number)[][]): string {
  return formatTable(rows.map((row) => row.map((cell) => cell.toLocaleString("en-US"))), [
    1,
    2,
    3,
    4,
  ]);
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
    table([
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
    table([["field", "type", "terms in segments", "size"], ...fields]),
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

export const INSPECT: Command<CommandContext> = command({
  summary: "Show the segments and the fields' sizes, or a field's commonest terms.",
  usage: "[FIELD]",
  words: [0, 1],
  options: {
    ...INDEX_OPTION,
    "--prefix <text>": "List only the terms that begin so.",
    "--limit <number>": "The number of terms. [default: 20]",
    "--json": "Print the result as JSON.",
  },
  examples: ["", "title --prefix se"],
  async run({ text, flags, words: [field] }, context) {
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
    else {
      const rows = terms.map(({ term, documents }) => [term, documents]);
      context.print(table([["term", "documents"], ...rows]));
    }
  },
});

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

export const CHECK: Command<CommandContext> = command({
  summary: "Read everything, and name what is damaged.",
  options: {
    ...INDEX_OPTION,
    "--data <folder>": "Check a server's folder with all its indexes, in place of --index.",
    "--repair": "Rebuild what can be, give up the rest, and say how much is lost.",
  },
  examples: ["--index search-index --repair"],
  async run(read, context) {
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
  },
});
