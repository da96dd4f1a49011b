/** `sed` with the commands `s`, `d` and `p`, each with at most one address. */
import { readOptions } from "../_options.ts";
import { compile, escapePattern, regexpSource } from "../_patterns.ts";
import { openInput, type Process, type Program } from "../_process.ts";
import { decode, unescape } from "../_text.ts";
import { Unsupported } from "../errors.ts";

const ADDRESS = /(?:(?<row>\d+|\$)|\/(?<address>(?:[^/\\]|\\.)*)\/)?\s*(?<not>!)?/.source;
const SUBSTITUTE =
  /s(?<mark>[^\\\n])(?<pattern>(?:\\.|(?!\k<mark>)[^\\\n])*)\k<mark>(?<replacement>(?:\\[^]|(?!\k<mark>)[^\\\n])*)\k<mark>(?<flags>[gpiI]*)/
    .source;
const COMMAND = `[\\s;]*${ADDRESS}(?:(?<letter>[dp])|${SUBSTITUTE})[ \\t]*(?:[;\\n]+|$)`;

interface SedCommand {
  selects(line: string, number: number, isLast: boolean): boolean;
  /** Returns the new line, or nothing to delete it. */
  apply(line: string, print: (line: string) => void): string | undefined;
}

interface SedProgram {
  readonly commands: readonly SedCommand[];
  readonly paths: readonly string[];
  readonly isQuiet: boolean;
  readonly isInPlace: boolean;
}

function commandOf(groups: Record<string, string | undefined>, isExtended: boolean): SedCommand {
  const { row, address = "", not, letter, mark = "/", pattern = "", replacement = "", flags = "" } =
    groups;
  const selector = compile(regexpSource(address, isExtended));
  const plain = pattern.replaceAll(`\\${mark}`, isExtended ? escapePattern(mark) : mark);
  const regexp = compile(regexpSource(plain, isExtended), flags.toLowerCase().replaceAll("p", ""));
  if (/\\[ULul]/.test(replacement.replaceAll("\\\\", ""))) {
    throw new Unsupported(`sed's ${replacement}`);
  }
  const replace = (...match: unknown[]) =>
    replacement.replace(/&|\\[^]/g, (token) => {
      if (/[&\d]/.test(token) && token !== "\\&") return String(match[Number(token[1] ?? 0)] ?? "");
      return /[nrt]/.test(token) ? unescape(token, "c") : token[1]!;
    });

  return {
    selects(line, number, isLast) {
      const isAtRow = row === "$" ? isLast : number === Number(row);
      return (row ? isAtRow : selector.test(line)) === !not;
    },
    apply(line, print) {
      if (letter === "d") return undefined;
      const result = letter ? line : line.replace(regexp, replace);
      if (letter || flags.includes("p") && line.search(regexp) >= 0) print(result);
      return result;
    },
  };
}

/** @throws {Unsupported} For any other script. */
export function parseSed(call: Pick<Process, "name" | "args">): SedProgram {
  const options = readOptions("sed", call);
  const paths = options.operands;
  const script = (options.has("expression") ? options.all("expression") : paths.splice(0, 1)).join(
    "\n",
  ).trim();
  const matches = [...script.matchAll(new RegExp(COMMAND, "gy"))];
  if (matches.map(([text]) => text).join("") !== script) throw new Unsupported(`sed '${script}'`);

  const isExtended = options.has("regexp-extended") || options.has("r");
  const commands = matches.map(({ groups }) => commandOf(groups!, isExtended));
  return { commands, paths, isQuiet: options.has("quiet"), isInPlace: options.has("in-place") };
}

function edit(text: string, { commands, isQuiet }: SedProgram): string {
  const lines = text === "" ? [] : text.replace(/\n$/, "").split("\n");
  let result = "";
  for (const [at, original] of lines.entries()) {
    const isLast = at === lines.length - 1;
    const print = (line: string) => result += isLast && !text.endsWith("\n") ? line : `${line}\n`;
    let line: string | undefined = original;
    for (const { selects, apply } of commands) {
      if (line !== undefined && selects(line, at + 1, isLast)) line = apply(line, print);
    }
    if (line !== undefined && !isQuiet) print(line);
  }
  return result;
}

export const sed: Program = async (process) => {
  const program = parseSed(process);
  for (const path of program.paths.length > 0 ? program.paths : ["-"]) {
    const result = edit(decode(await openInput(process, path).readAll()), program);
    await (program.isInPlace ? process.files.open(path) : process.stdout).write(result);
  }
};
