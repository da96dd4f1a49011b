/** Finds the warnings that the package can print or log, and compares them with `warnings.json`. */

/** The first words of each warning, by file. */
export type Warnings = Record<string, string[]>;

/** Each of these ends where a warning's message begins. */
const STARTS: readonly RegExp[] = [
  // A call, but not the start of a regular expression's group.
  /\b(?:warn|warnOnce|warnSeldom|onWarning|emitWarning|warnings\.push)(?:\?\.)?\((?!\)|\?:)/g,
  // An entry of a log, or a notice of SQL with its code.
  /\b(?:logEntry|log|report|say|tell|alert|notice)\([^,()]*"(?:warn|warning|WARNING)"[^,()]*,(?:\s*"\w{5}",)?/g,
  /(?=["`](?:[Ww]arning|WARNING): )/g,
  /\blevel: "warn",/g,
];
/** The start of a text, or else of the expression that gives it. */
const FIRST_WORDS = /^\s*(?:["'`](?<text>[^"`\n]{4,60})|(?<expression>[^,)\n]{1,60}))/;
/** What follows in the declaration of a function that warns. */
const PARAMETER = /^\s*\w+\??: (?:string|unknown|`GROUNDWORK_\$|[A-Z][a-z])/;
const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*$/gm;

/** Lists the first words of each warning in a source file. */
export function findWarnings(source: string): string[] {
  const code = source.replace(COMMENT_LINE, "");
  const ends = STARTS.flatMap((start) => [...code.matchAll(start)])
    .map((match) => match.index + match[0].length);

  const found = new Map<number, string>();
  for (const end of ends.sort((a, b) => a - b)) {
    const rest = code.slice(end);
    if (PARAMETER.test(rest)) continue;

    const { 0: whole, groups } = FIRST_WORDS.exec(rest)!;
    // `warn("Warning: …")` matches twice.
    found.set(end + whole.length, (groups!.text ?? groups!.expression!).trim());
  }
  return [...found.values()];
}

/** Lists, as `FILE: WORDS`, the warnings of `some` that are in none of `others`. */
export function subtract(some: readonly Warnings[], others: readonly Warnings[]): string[] {
  const left = linesOf(others);
  return linesOf(some).filter((line) => {
    const index = left.indexOf(line);
    if (index !== -1) left.splice(index, 1);
    return index === -1;
  });
}

function linesOf(groups: readonly Warnings[]): string[] {
  return groups.flatMap((group) => Object.entries(group))
    .flatMap(([path, warnings]) => warnings.map((words) => `${path}: ${words}`));
}
