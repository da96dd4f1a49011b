/** The commands and options of `mc`. They are apart from it, so that checking a script loads no client. */
import { getopt, type OptionName, type Options, type OptionTable } from "../_getopt.ts";
import { Unsupported } from "../errors.ts";

const OPTIONS = {
  "api=": "",
  "config-dir=": "C",
  "path=": "",
  "region=": "",
  "disable-pager": "",
  "ignore-existing": "p",
  "no-color": "",
  "with-versioning": "",
  force: "",
  insecure: "",
  overwrite: "",
  quiet: "q",
  recursive: "r",
} as const;

export type McOptions = Options<OptionName<keyof typeof OPTIONS>>;

/** Each command, with its spellings. `config host` and `policy` are those of older versions. */
const SPELLINGS = {
  setAlias: /^(?:alias (?:set|s)|config host add)$/,
  removeAlias: /^(?:alias|config host) (?:remove|rm)$/,
  setAnonymous: /^(?:anonymous|policy) set$/,
  setPolicy: /^(?:anonymous|policy) set-json$/,
  enableVersioning: /^version enable$/,
  cat: /^cat$/,
  cp: /^cp$/,
  ls: /^ls$/,
  mb: /^mb$/,
  mirror: /^mirror$/,
  rb: /^rb$/,
  ready: /^ready$/,
  rm: /^rm$/,
  stat: /^stat$/,
} as const;
const MAX_COMMAND_WORDS = 3;

export type McCommand = keyof typeof SPELLINGS;

/** A call of `mc`, taken apart. */
export interface McCall {
  readonly command: McCommand;
  readonly operands: readonly string[];
  readonly options: McOptions;
}

/** Returns the arguments that are neither options nor the values of those in a table. */
export function wordsOf(args: readonly string[], table: OptionTable): string[] {
  const takesValue = (arg = "") =>
    Object.entries(table).some(([key, letter]) =>
      key.endsWith("=") && (arg.length > 2 ? `--${key}`.startsWith(arg) : arg === `-${letter}`)
    ) && !arg.endsWith("=");
  return args.filter((arg, index) => !arg.startsWith("-") && !takesValue(args[index - 1]));
}

/** @throws {Unsupported} For a command or an option that `mc` lacks here. */
export function readMcCall(args: readonly string[]): McCall {
  // The rest of a command that is missing may well have options that are missing too.
  const [first = "", second = ""] = args;
  if (/^(?:admin|event|ilm)$/.test(first)) throw new Unsupported(`mc ${first} ${second}`.trim());

  const options = getopt({ name: "mc", args }, OPTIONS);
  const words = [...options.operands];
  if (/^(?:anonymous|policy) (?:none|download|upload|public) /.test(words.join(" "))) {
    words.splice(1, 0, "set");
  }

  for (let count = 1; count <= MAX_COMMAND_WORDS; count++) {
    const spelling = words.slice(0, count).join(" ");
    const found = Object.entries(SPELLINGS).find(([, pattern]) => pattern.test(spelling));
    if (found) return { command: found[0] as McCommand, operands: words.slice(count), options };
  }
  throw new Unsupported(`mc ${words.slice(0, 2).join(" ")}`.trim());
}

/** Like {@linkcode readMcCall}, where `unknown` stands for an argument that is computed. */
export function checkMcCall(args: readonly string[], unknown: string): void {
  if (args[0] !== unknown) readMcCall(args);
}
