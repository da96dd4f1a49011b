/** The command `search`. */
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given } from "../../_internal/cli/commands.ts";
import {
  type CommandContext,
  counted,
  errorLog,
  existing,
  INDEX_OPTION,
  openIndex,
} from "./_cli_common.ts";
import { parseExact, stringifyExact } from "./_exact_json.ts";
import { mappingOf } from "./_internals.ts";
import type { FacetResult } from "./facet.ts";
import { parseQueryString } from "./query_string/parse_query_string.ts";
import type { Explanation, Hit } from "./request.ts";
import type { SearchDocument } from "./schema.ts";
import type { SearchIndex } from "./search_index.ts";

const PREVIEW_LENGTH = 160;

const OPTIONS = {
  ...INDEX_OPTION,
  "--field <name>...": "A field to search, with an optional boost: title^3.",
  "--any": "Find documents with any of the words, not only those with all.",
  "--limit <number>": "The number of hits. [default: 10]",
  "--sort <field>...": "Order by a field; with a leading - downwards.",
  "--facet <field>...": "Count the commonest values among the matches.",
  "--explain": "Print the reason for each score.",
  "--json": "Print the result as JSON.",
} as const;

function oneLine(text: string): string {
  return text.replace(/\s+/g, " ");
}

function explanationLines({ value, description, details }: Explanation, indent: string): string[] {
  const own = `${indent}${Number(value.toPrecision(4))} ${description}`;
  return [own, ...details.flatMap((detail) => explanationLines(detail, `${indent}  `))];
}

function hitLines({ id, score, document, highlights = {}, explanation }: Hit): string[] {
  // A field's variants have the same text as the field.
  const fields = Object.keys(highlights).filter((name) =>
    !Object.hasOwn(highlights, name.replace(/\.?[^.]*$/, ""))
  );
  const title = typeof document.title === "string" && !fields.includes("title")
    ? `  ${oneLine(document.title)}`
    : "";
  const fragments = fields.map((name) => `    ${name}: ${oneLine(highlights[name]!.join(" … "))}`);
  return [
    `${id}  (${score.toFixed(2)})${title}`,
    ...fragments.length > 0
      ? fragments
      : [`    ${stringifyExact(document).slice(0, PREVIEW_LENGTH)}`],
    ...explanation ? explanationLines(explanation, "    ") : [],
  ];
}

function facetLine(name: string, result: FacetResult): string {
  const buckets = result.buckets ?? [];
  return `${name}: ${buckets.map(({ key, count }) => `${key} (${count})`).join(", ")}`;
}

/** Checks that a field exists. For whole values, a text field stands for its variant `keyword`. */
function fieldFor(index: SearchIndex, flag: string, name: string): string {
  const mapping = mappingOf(index);
  const pattern = name.replace(/\^.*/, "");
  if (!/^_(?:score|doc|id)$/.test(name) && mapping.matching(pattern).length === 0) {
    throw new UsageError(
      `--${flag} needs a field of the index, not "${pattern}"; inspect lists them.`,
    );
  }
  return flag !== "field" && mapping.field(`${name}.keyword`) ? `${name}.keyword` : name;
}

/** Looks for a correction in the largest text field, preferably one without a stemmer. */
async function correctionOf(index: SearchIndex, text: string): Promise<string | undefined> {
  if (!/^[\p{L}\p{M}\p{N} ']{1,200}$/u.test(text)) return undefined;
  using snapshot = index.snapshot();
  const [field] = mappingOf(index).matching("*").filter(({ type }) => type === "text")
    .map(({ name }) => ({ name, length: snapshot.fieldStatistics(name).length }))
    .sort((one, other) => other.length - one.length);
  return field && (await index.didYouMean({ field: field.name, text, limit: 1 }))[0]?.text;
}

async function search(read: Given<typeof OPTIONS>, context: CommandContext): Promise<number> {
  const { text, flags, lists } = read;
  const words = read.words.join(" ");
  if (words.trim() === "") {
    throw new UsageError('The words to look for are missing; "*" finds everything.');
  }
  const limit = readNumber("limit", text.limit, 0, 10_000) ?? 10;
  await using index = await openIndex(existing(text.index), { log: errorLog(context) });
  const fields = lists.field.length > 0
    ? lists.field.map((name) => fieldFor(index, "field", name))
    : (index.schema().meta as { searchFields?: string[] } | undefined)?.searchFields;
  const sort = lists.sort.map((name) => ({
    field: fieldFor(index, "sort", name.replace(/^-/, "")),
    descending: name.startsWith("-"),
  }));
  const found = await index.search({
    query: parseQueryString(words, index, {
      ...fields && { fields },
      operator: flags.any ? "or" : "and",
    }),
    limit,
    ...sort.length > 0 && { sort },
    countUpTo: Infinity,
    facets: Object.fromEntries(
      lists.facet.map((name) => [name, { type: "terms", field: fieldFor(index, "facet", name) }]),
    ),
    highlight: flags.json ? {} : { preTag: "[", postTag: "]", escapeHtml: false, fragments: 2 },
    explain: flags.explain,
    documents: "text",
    signal: context.signal,
  });
  const hits = found.hits.map(({ text, ...hit }) => ({
    ...hit,
    document: parseExact<SearchDocument>(text!),
  }));
  const result = { ...found, hits };
  if (flags.json) context.print(stringifyExact(result));
  else {
    for (const line of result.hits.flatMap(hitLines)) context.print(line);
    for (const [name, facet] of Object.entries(result.facets)) {
      context.print(facetLine(name, facet));
    }
    const meant = result.total === 0 ? await correctionOf(index, words) : undefined;
    context.print(
      `${counted(result.total, "document")} found${meant ? `. Did you mean "${meant}"?` : ""}`,
    );
  }
  return 0;
}

export const SEARCH: Command<CommandContext> = command({
  summary: 'List the best hits. Takes "phrases", +must, -not, prefix* and field:word.',
  usage: "WORDS...",
  words: [0, Infinity],
  options: OPTIONS,
  examples: ["'leaves -black' --facet origin"],
  run: search,
});
