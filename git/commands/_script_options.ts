/**
 * `git rev-parse --parseopt`: the option parser for shell scripts, described in git-rev-parse.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote, trimSpaceStart } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  optionName,
  type Options,
  type OptionSpec,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const USAGE = "git rev-parse --parseopt [options] -- [ARGUMENT...]";

/** The column at which the help of an option starts. */
const HELP_COLUMN = 26;

/** A line of the specification: an option or, without names, the heading of a group. */
interface Line {
  names: ByteString[];
  flags: string;
  hint: ByteString;
  help: ByteString;
}

function parseLine(text: ByteString): Line {
  const match = /^(?=\S)([^*=?!\s]*)([*=?!]*)(\S*)\s(.*)$/s.exec(text);
  if (match === null) return { names: [], flags: "", hint: "", help: trimSpaceStart(text) };
  const [, names = "", flags = "", hint = "", help = ""] = match;
  if (names === "") die("A line of the specification has flags but no option name");
  return { names: names.split(","), flags, hint, help: trimSpaceStart(help) };
}

function specOf({ names, flags }: Line): OptionSpec {
  const kind = flags.includes("?") ? "optional" : flags.includes("=") ? "value" : "flag";
  return { names, kind, negatable: !flags.includes("!") };
}

/** An option as its help spells it. */
function synopsisOf(line: Line): ByteString {
  const { names, hint } = line;
  const value = hint.replace(/^[^()<>[\]|]+$/, "<$&>") || "...";
  const endings: Record<string, ByteString> = {
    flag: "",
    optional: `[${joint(names.at(-1)!)}${value}]`,
    value: ` ${value}`,
  };
  return names.map(optionName).join(", ") + endings[specOf(line).kind!];
}

/** The text between an option and a value that is attached to it. */
function joint(name: ByteString): string {
  return name.length > 1 ? "=" : "";
}

/** The rows of the help for a line, each as a left and a right cell. */
function helpRows(line: Line): [left: ByteString, right?: ByteString][] {
  const { names, help } = line;
  if (names.length === 0) return help === "" ? [[""]] : [[""], [help]];

  const left = `    ${synopsisOf(line)}`;
  return `${left}  `.length > HELP_COLUMN ? [[left], ["", help]] : [[left, help]];
}

function helpText(usage: readonly ByteString[], lines: readonly Line[]): ByteString {
  const forms = [...usage, ""].indexOf("");
  const head = usage.map((line, i) =>
    i >= forms ? line && `    ${line}` : `${i === 0 ? "usage" : "   or"}: ${line}`
  );
  const body = lines.flatMap(helpRows).map(([left, right]) =>
    right === undefined ? left : left.padEnd(HELP_COLUMN) + right
  );
  return joinLines([...head, ...lines[0]?.names.length ? [""] : [], ...body, ""]);
}

function normalised(
  names: readonly ByteString[],
  value: ByteString | boolean,
  stuck: boolean,
): ByteString {
  if (value === false) return `--no-${names.at(-1)}`;
  const name = names.at(stuck ? -1 : 0)!;
  if (value === true) return optionName(name);
  return optionName(name) + (stuck ? joint(name) : " ") + shellQuote(value);
}

/** The input: at least one line of usage, a line `--`, and the options. */
const SPECIFICATION = /^(?!--\n)(?<usage>.*?)\n--\n(?<options>.*)$/s;
const MODES = ["keep-dashdash", "stop-at-non-option", "stuck-long"];

/** The command line that a script accepts. */
class ScriptSyntax {
  readonly #usage: ByteString[];
  readonly #lines: Line[];

  constructor(specification: ByteString) {
    const { usage = "", options = "" } = SPECIFICATION.exec(specification)?.groups ??
      die("The specification must begin with the usage, and a line '--' after it");
    this.#usage = usage.split("\n");
    this.#lines = options.split("\n").filter(Boolean).map(parseLine);
  }

  /** Help that was asked for goes through the script's `eval`. */
  #help(asked: string | undefined): ByteString {
    const shown = this.#lines.filter(({ flags }) => asked === "--help-all" || !flags.includes("*"));
    const text = helpText(this.#usage, shown);
    return asked ? `cat <<\\EOF\n${text}EOF\n` : text;
  }

  /** Returns the script's arguments in their normal form, quoted for the shell. */
  normalise(cli: Cli, request: Options): ByteString[] {
    const [keepDashes = false, stopAtArgument = false, isStuck = false] = MODES.map((mode) =>
      request.flag(mode)
    );
    const specs = this.#lines.filter(({ names }) => names.length > 0).map(specOf);
    const namesOf = (key: string) => specs.findLast(({ names }) => names.at(-1) === key)!.names;

    const { order, rest } = parseOptions(cli, request.rest, specs, this.#usage[0]!, {
      keepDashes,
      stopAtArgument,
      help: (asked) => this.#help(asked),
    });
    return [
      ...order.map(([key, value]) => normalised(namesOf(key), value, isStuck)),
      "--",
      ...rest.map(shellQuote),
    ];
  }
}

/** Reads a specification from standard input, and prints a `set` command with the parsed arguments. */
export function parseScriptOptions(cli: Cli, args: readonly ByteString[]): number {
  const request = parseOptions(cli, args, MODES.map((mode) => ({ names: [mode] })), USAGE);
  if (request.dashes !== 0) throw usageError("", USAGE);

  const syntax = new ScriptSyntax(joinLines(cli.stdinLines()));
  cli.out(`set -- ${syntax.normalise(cli, request).join(" ")}\n`);
  return 0;
}
