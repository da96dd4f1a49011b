/**
 * `git rev-parse --parseopt`: the option parser for shell scripts, described in git-rev-parse.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote, trimSpaceStart } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { optionName, type OptionSpec, parseOptions, usageError } from "./_options.ts";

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

function describeLine({ names, flags, hint, help }: Line): ByteString {
  if (names.length === 0) return help === "" ? "\n" : `\n${help}\n`;
  const value = hint === "" ? "..." : /[()<>[\]|]/.test(hint) ? hint : `<${hint}>`;
  let text = `    ${names.map(optionName).join(", ")}`;
  if (flags.includes("?")) text += names.at(-1)!.length > 1 ? `[=${value}]` : `[${value}]`;
  else if (flags.includes("=")) text += ` ${value}`;
  return `${
    text.length <= HELP_COLUMN - 2
      ? text.padEnd(HELP_COLUMN)
      : `${text}\n${" ".repeat(HELP_COLUMN)}`
  }${help}\n`;
}

function helpText(usage: readonly ByteString[], lines: readonly Line[]): ByteString {
  const forms = [...usage, ""].indexOf("");
  const head = usage.map((line, i) =>
    i >= forms ? line && `    ${line}` : `${i === 0 ? "usage" : "   or"}: ${line}`
  );
  return `${joinLines(head)}${lines[0]?.names.length ? "\n" : ""}${
    lines.map(describeLine).join("")
  }\n`;
}

function normalised(
  names: readonly ByteString[],
  value: ByteString | boolean,
  stuck: boolean,
): ByteString {
  if (value === false) return `--no-${names.at(-1)}`;
  const name = names.at(stuck ? -1 : 0)!;
  if (value === true) return optionName(name);
  return optionName(name) + (!stuck ? " " : name.length > 1 ? "=" : "") + shellQuote(value);
}

/** Reads a specification from standard input, and prints a `set` command with the parsed arguments. */
export function parseScriptOptions(cli: Cli, args: readonly ByteString[]): number {
  const o = parseOptions(cli, args, [
    { names: ["keep-dashdash"] },
    { names: ["stop-at-non-option"] },
    { names: ["stuck-long"] },
  ], USAGE);
  if (o.dashes !== 0) throw usageError("", USAGE);
  const input = [...cli.stdinLines()];
  const end = input.indexOf("--");
  if (end < 0) die("The specification lacks the line '--' after its usage");
  if (end === 0) die("The specification must begin with a usage line");
  const lines = input.slice(end + 1).filter(Boolean).map(parseLine);
  const options = new Map(
    lines.filter(({ names }) => names.length > 0).map((line) => [line.names.at(-1), line]),
  );
  const specs = Array.from(options.values(), specOf);
  const { order, rest } = parseOptions(cli, o.rest, specs, input[0]!, {
    keepDashes: o.flag("keep-dashdash"),
    stopAtArgument: o.flag("stop-at-non-option"),
    help(asked) {
      const text = helpText(
        input.slice(0, end),
        lines.filter(({ flags }) => asked === "--help-all" || !flags.includes("*")),
      );
      return asked ? `cat <<\\EOF\n${text}EOF\n` : text;
    },
  });
  const words = order.map(([key, value]) =>
    normalised(options.get(key)!.names, value, o.flag("stuck-long"))
  );
  cli.out(`${["set --", ...words, "--", ...rest.map(shellQuote)].join(" ")}\n`);
  return 0;
}
