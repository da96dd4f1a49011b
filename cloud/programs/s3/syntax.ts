/** The commands and options of `mc`. They are apart from it, so that checking a script loads no client. */
import { getopt, type Options, type OptionTable } from "../_getopt.ts";
import { Failure, Unsupported } from "../errors.ts";

const GLOBAL_OPTIONS: OptionTable = {
  "config-dir=": "C",
  "disable-pager": "",
  "no-color": "",
  debug: "",
  insecure: "",
  json: "",
  quiet: "q",
};
const RECURSIVE = { recursive: "r" };
const DESCRIPTION = { "attr=": "", "tags=": "", "storage-class=": "", "disable-multipart": "" };
const HOLDER = { "user=": "u", "group=": "g" };
const KEY = { "secret-key=": "", "policy=": "", "name=": "", "description=": "", "comment=": "" };
/** `id`, `expiry-*` and the last two are those of older versions. */
const RULE = {
  "prefix=": "",
  "tags=": "",
  "expire-days=": "",
  "expire-delete-marker": "",
  "noncurrent-expire-days=": "",
  "noncurrent-expire-newer=": "",
  "id=": "",
  "expiry-date=": "",
  "expiry-days=": "",
  "expired-object-delete-marker": "",
  "noncurrentversion-expiration-days=": "",
};
/** On a command that lacks one of these, the original fails too, and its script goes on. */
const MISPLACED = ["--force", "--ignore-existing", "--overwrite"];

type Syntax = readonly [leastOperands: number, mostOperands: number, options?: OptionTable];

const COMMANDS = {
  "--version": [0, 0, { version: "v" }],
  "alias ls": [0, 1],
  "alias rm": [1, 1],
  // Old versions take the API as a fifth operand.
  "alias set": [2, 5, { "api=": "", "path=": "", "lookup=": "" }],
  "ping": [1, 1, { "count=": "c", "error-count=": "e", "interval=": "i", exit: "x" }],
  "ready": [1, 1],

  "cat": [1, Infinity],
  "cp": [2, Infinity, { ...RECURSIVE, ...DESCRIPTION }],
  "du": [1, Infinity],
  "find": [1, 1, { "name=": "" }],
  "ls": [1, Infinity, { ...RECURSIVE, summarize: "" }],
  "mb": [1, Infinity, { "ignore-existing": "p", "region=": "", "with-versioning": "" }],
  "mirror": [2, 2, {
    ...DESCRIPTION,
    "exclude=": "",
    "region=": "",
    force: "",
    overwrite: "",
    remove: "",
  }],
  "mv": [2, Infinity, { ...RECURSIVE, ...DESCRIPTION }],
  "pipe": [1, 1, DESCRIPTION],
  "rb": [1, Infinity, { dangerous: "", force: "" }],
  "rm": [1, Infinity, { ...RECURSIVE, dangerous: "", force: "", versions: "" }],
  "stat": [1, Infinity, RECURSIVE],

  "anonymous get": [1, 1],
  "anonymous get-json": [1, 1],
  "anonymous ls": [1, 1],
  "anonymous set": [2, 2, RECURSIVE],
  "anonymous set-json": [2, 2],
  "cors get": [1, 1],
  "cors set": [2, 2],
  "ilm add": [1, 1, RULE],
  "ilm export": [1, 1],
  "ilm import": [1, 1],
  "ilm ls": [1, 1],
  "ilm rm": [1, 1, { "id=": "", all: "", force: "" }],
  "tag ls": [1, 1],
  "tag set": [2, 2],
  "version enable": [1, 1],
  "version info": [1, 1],
  "version suspend": [1, 1],

  "admin info": [1, 1],
  "admin accesskey create": [1, 2, { ...KEY, "access-key=": "" }],
  "admin accesskey disable": [2, 2],
  "admin accesskey edit": [2, 2, KEY],
  "admin accesskey enable": [2, 2],
  "admin accesskey info": [2, 2],
  "admin accesskey ls": [1, 2, { all: "" }],
  "admin accesskey rm": [2, 2],
  "admin group add": [3, Infinity],
  "admin group info": [2, 2],
  "admin group ls": [1, 1],
  "admin group rm": [2, Infinity],
  "admin policy attach": [2, Infinity, HOLDER],
  "admin policy create": [3, 3],
  "admin policy detach": [2, Infinity, HOLDER],
  "admin policy entities": [1, 1, { ...HOLDER, "policy=": "p" }],
  "admin policy info": [2, 2],
  "admin policy ls": [1, 1],
  "admin policy rm": [2, 2],
  "admin policy set": [3, 3],
  "admin policy unset": [3, 3],
  "admin policy update": [3, 3],
  // Old versions take a policy as a fourth operand.
  "admin user add": [1, 4],
  "admin user disable": [2, 2],
  "admin user enable": [2, 2],
  "admin user info": [2, 2],
  "admin user ls": [1, 1],
  "admin user rm": [2, 2],
} satisfies Record<string, Syntax>;
const MAX_COMMAND_WORDS = 4;

/** Other spellings, many of them those of older versions. They are replaced in this order. */
const SPELLINGS: readonly (readonly [RegExp, string])[] = [
  [/ list$/, " ls"],
  [/ remove$/, " rm"],
  [/^config host /, "alias "],
  [/^alias (?:add|s)$/, "alias set"],
  [/^policy /, "anonymous "],
  [/^ilm rule /, "ilm "],
  [/^admin user svcacct /, "admin accesskey "],
  [/^admin (accesskey|policy) add$/, "admin $1 create"],
  [/^admin accesskey set$/, "admin accesskey edit"],
  [/^(?:get|put)$/, "cp"],
];
const LEVEL_WITHOUT_SET = /^(?:anonymous|policy) (?:none|download|upload|public) /;

export type McCommand = keyof typeof COMMANDS;

/** A call of `mc`, taken apart. */
export interface McCall {
  readonly command: McCommand;
  readonly operands: readonly string[];
  readonly options: Options<string>;
}

/** Returns the arguments that are neither options nor the values of those in a table. */
export function wordsOf(args: readonly string[], table: OptionTable): string[] {
  const takesValue = (arg = "") =>
    Object.entries(table).some(([key, letter]) =>
      key.endsWith("=") && (arg.length > 2 ? `--${key}`.startsWith(arg) : arg === `-${letter}`)
    ) && !arg.endsWith("=");
  return args.filter((arg, index) => !arg.startsWith("-") && !takesValue(args[index - 1]));
}

function respell(words: readonly string[]): string {
  return SPELLINGS.reduce(
    (text, [pattern, usual]) => text.replace(pattern, usual),
    words.join(" "),
  );
}

/** Returns the command, and the number of its words. */
function findCommand(args: readonly string[]): [McCommand, number] {
  const words = wordsOf(args, GLOBAL_OPTIONS);
  if (/^(?:--version|-v)$/.test(args.join())) return ["--version", 0];
  if (LEVEL_WITHOUT_SET.test(words.join(" "))) return ["anonymous set", 1];

  let count = 1;
  for (; count <= MAX_COMMAND_WORDS; count++) {
    const spelling = respell(words.slice(0, count));
    if (Object.hasOwn(COMMANDS, spelling)) return [spelling as McCommand, count];

    const group = respell([...words.slice(0, count), ""]);
    if (group !== "config " && !Object.keys(COMMANDS).some((name) => name.startsWith(group))) break;
  }
  throw new Unsupported(["mc", ...words.slice(0, count)].join(" "));
}

/** @throws {Unsupported} For a command or an option that `mc` lacks here. */
export function readMcCall(args: readonly string[]): McCall {
  const [command, count] = findCommand(args);
  const [least, most, table = {}]: Syntax = COMMANDS[command];
  const misplaced = MISPLACED.find((option) =>
    args.includes(option) && !(option.slice(2) in table)
  );
  if (misplaced !== undefined) throw new Failure(`${command} has no option ${misplaced}`);

  const options = getopt<OptionTable>({ name: `mc ${command}`, args }, {
    ...GLOBAL_OPTIONS,
    ...table,
  });
  const operands = options.operands.slice(count);
  if (operands.length < least) throw new Failure(`too few arguments for ${command}`);
  if (operands.length > most) throw new Failure(`too many arguments for ${command}`);
  return { command, operands, options };
}

/** Like {@linkcode readMcCall}, where `unknown` stands for an argument that is computed. */
export function checkMcCall(args: readonly string[], unknown: string): void {
  try {
    readMcCall(args);
  } catch (error) {
    // The refusal names the words of the command, of which one may be computed.
    if (!(error instanceof Unsupported && error.message.includes(unknown))) throw error;
  }
}
