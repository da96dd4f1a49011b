/** The help of a command or a group, from its table. */
import { ownCommandLine } from "./command_name.ts";
import { type Command, type Group, optionsOf, shownEntries, walkCommands } from "./commands.ts";

const WIDTH = 100;
/** The help of a longer option starts on the next line. */
const MAX_TERM_WIDTH = 28;

/** Breaks text into lines, all but the first of which are indented. */
function wrap(text: string, indent: number): string {
  const line = new RegExp(`(.{1,${WIDTH - indent}}|\\S+)(?: +|$)`, "g");
  return [...text.matchAll(line)].map(([, words]) => words).join(`\n${" ".repeat(indent)}`);
}

/** Returns a title above terms and their meanings, or nothing if there are no terms. */
export function formatTerms(title: string, rows: readonly (readonly [string, string])[]): string {
  if (rows.length === 0) return "";
  const lengths = rows.map(([term]) => term.length).filter((length) => length <= MAX_TERM_WIDTH);
  const indent = Math.max(0, ...lengths) + 4;
  const lines = rows.map(([term, meaning]) => {
    const start = term.length > MAX_TERM_WIDTH
      ? `  ${term}\n${" ".repeat(indent)}`
      : `  ${term}`.padEnd(indent);
    return (start + wrap(meaning, indent)).trimEnd();
  });
  return [`${title}:`, ...lines].join("\n");
}

function paragraphs(...texts: (string | undefined)[]): string {
  return texts.filter(Boolean).join("\n\n");
}

/** Returns the help of a command, which `name` reaches after `groundwork`. */
export function commandHelp(name: string, definition: Command<never>): string {
  const { summary, usage, details, examples } = definition;
  const options = optionsOf(definition).filter(({ help }) => help !== null);
  const typed = ownCommandLine(name);
  return paragraphs(
    summary,
    ["Usage:", typed, options.length > 0 && "[options]", usage].filter(Boolean).join(" "),
    formatTerms("Options", options.map(({ spec, help }) => [spec, help!])),
    details,
    ["Examples:", ...examples.map((example) => `  ${typed} ${example}`.trimEnd())].join("\n"),
  );
}

/** Returns the help of a group, which `name` reaches after `groundwork`. */
export function groupHelp(name: string, group: Group<never>): string {
  return paragraphs(
    group.summary,
    `Usage: ${ownCommandLine(name)} <command> [options]`,
    formatTerms("Commands", shownEntries(group).map(([name, { summary }]) => [name, summary])),
    group.details,
    `${ownCommandLine(name)} <command> --help shows a command's options and examples.`,
  );
}

/**
 * Lists every option below a group. A module's own entry point ends its help
 * with this, since its users look for options there.
 */
export async function optionIndex(group: Group<never>): Promise<string> {
  const rows: [string, string][] = [];
  const hidden = new Set<string>();
  for await (const [path, entry] of walkCommands(group)) {
    if ("commands" in entry) continue;
    const names: string[] = [];
    for (const { name, help } of optionsOf(entry)) {
      if (help === null) hidden.add(`--${name}`);
      else names.push(`--${name}`);
    }
    if (names.length > 0) rows.push([path.join(" "), names.join(" ")]);
  }
  const shown = new Set(rows.flatMap(([, names]) => names.split(" ")));
  const others = [...hidden].filter((name) => !shown.has(name));
  if (others.length > 0) rows.push(["others", others.join(" ")]);
  return formatTerms("Options of the commands (each also takes --help and --version)", rows);
}
