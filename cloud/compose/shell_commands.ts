/**
 * The simple commands of a shell script. Unlike the parser of `cloud/programs`, it accepts any text,
 * since these scripts are only compared and quoted, and never run.
 */

/** A program with its arguments. */
export interface ShellCommand {
  /** As it is written. */
  readonly text: string;
  /** Without quotes, and without the assignments before the program. */
  readonly words: readonly string[];
  /** The variables that it sets, for its program or through `export`. Each value has its quotes. */
  readonly assignments: readonly (readonly [name: string, source: string])[];
  /** The file to which it redirects its output. */
  readonly outputFile?: string;
  /** Whether it is in a condition, a loop, a group or a pipeline, or has a here-document. */
  readonly isNested: boolean;
}

const WORD = String.raw`(?:'[^']*'|"(?:[^"\\]|\\[^])*"|\\[^\n]|\$\{\{.*?\}\}|` +
  String.raw`\$\((?:[^()]|\([^()]*\))*\)|\x60[^\x60]*\x60|[^\s;&|()<>\\])+`;
const TOKEN = new RegExp(
  String.raw`#.*|\\\n|\d?>&\d|(?<redirection>[\d&]?>>?|<+)|(?<operator>&&|\|\||[;&|()\n])|` +
    `(?<word>${WORD})`,
  "g",
);
const HERE_DOCUMENT = /(?<start><<-?\s*["']?(?<mark>\w+)["']?.*)\n[^]*?^\s*\k<mark>$/gm;
const QUOTED = /'(?<single>[^']*)'|"(?<double>(?:[^"\\]|\\[^])*)"|\\(?<escaped>[^])|[^'"\\]+/g;
const SUBSTITUTION = /\\(?<escaped>["$`\\])|\$(?:(?<bare>\w+)|\{(?<braced>\w+)\})|[$`]/g;
const ASSIGNMENT = /^(?<name>[A-Za-z_]\w*)=(?<source>.*)$/s;
/** The programs whose first arguments are assignments. */
const SETTER = /^(?:export|env|cross-env)$/;
const OPENING = /^(?:if|for|while|until|case|\{|\()$/;
const CLOSING = /^(?:fi|done|esac|\}|\))$/;
const KEYWORD = /^(?:if|then|elif|else|fi|while|until|do|done|esac|[{}!])$/;

/** Returns a word without its quotes. Variables stay as they are written. */
function unquote(word: string): string {
  return word.replace(QUOTED, (text, single, double, escaped) => {
    return single ?? escaped ?? double?.replace(/\\(["$`\\])/g, "$1") ?? text;
  });
}

/** Returns the value of a word, or `undefined` if it needs a program or a variable that is not given. */
export function expandWord(
  word: string,
  variables: Readonly<Record<string, string | undefined>>,
): string | undefined {
  let isKnown = !word.includes("${{");
  const expand = (text: string) =>
    text.replace(SUBSTITUTION, (_, escaped, bare, braced) => {
      const name = bare ?? braced ?? "";
      const value = escaped ?? (Object.hasOwn(variables, name) ? variables[name] : undefined);
      isKnown &&= value !== undefined;
      return value;
    });

  const value = word.replace(QUOTED, (text, single, double, escaped) => {
    return single ?? escaped ?? expand(double ?? text);
  });
  return isKnown ? value : undefined;
}

function commandOf(text: string, tokens: readonly RegExpExecArray[], isNested: boolean) {
  const words: string[] = [];
  const assignments: [string, string][] = [];
  let outputFile: string | undefined;

  for (const [index, { groups }] of tokens.entries()) {
    const word = groups!["word"];
    if (word === undefined) continue;

    const redirection = tokens[index - 1]?.groups?.["redirection"];
    const isBeforeProgram = words.length === 0;
    const { name, source } = ASSIGNMENT.exec(word)?.groups ?? {};
    if (redirection !== undefined) outputFile = redirection.endsWith(">") ? word : outputFile;
    else if (isBeforeProgram && name !== undefined) assignments.push([name, source!]);
    else if (!isBeforeProgram || !(SETTER.test(word) || KEYWORD.test(word))) words.push(word);
  }

  const command: ShellCommand = {
    text,
    words: words.map(unquote),
    assignments,
    ...outputFile !== undefined && { outputFile: unquote(outputFile) },
    isNested: isNested || tokens.some(([token]) => token === "<<"),
  };
  return command;
}

/** Splits a script into its simple commands. */
export function splitCommands(source: string): ShellCommand[] {
  const script = source.replace(HERE_DOCUMENT, "$<start>");
  const commands: ShellCommand[] = [];
  let tokens: RegExpExecArray[] = [];
  let depth = 0;
  let before = "";

  const finish = (after: string): void => {
    const [first] = tokens;
    const last = tokens.at(-1);
    if (first !== undefined && last !== undefined) {
      if (OPENING.test(first[0])) depth++;
      const isNested = depth > 0 ||
        [before, after].some((operator) => /^(?:\|+|&|\()$/.test(operator));
      const text = script.slice(first.index, last.index + last[0].length);
      commands.push(commandOf(text, tokens, isNested));
      if (CLOSING.test(first[0])) depth = Math.max(0, depth - 1);
    }

    if (OPENING.test(after)) depth++;
    if (CLOSING.test(after)) depth = Math.max(0, depth - 1);
    tokens = [];
    before = after;
  };

  for (const token of script.matchAll(TOKEN)) {
    const operator = token.groups!["operator"];
    if (operator !== undefined) finish(operator);
    else if (!/^(?:#|\\\n)/.test(token[0])) tokens.push(token);
  }
  finish("");
  return commands.filter(({ words, assignments }) => words.length + assignments.length > 0);
}
