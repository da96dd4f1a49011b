/**
 * `git bisect`.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { Bisect } from "../verbs/bisect.ts";
import { readLedger, termsOf, verdictsOf } from "../verbs/bisecting/ledger.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { subcommandError } from "../verbs/option_parser.ts";

const USAGE = "git bisect start [BAD [GOOD...]] [-- PATH...]\n" +
  "       git bisect (bad | new | good | old | skip) [COMMIT...]\n" +
  "       git bisect run COMMAND...\n" +
  "       git bisect reset [COMMIT]\n" +
  "       git bisect replay FILE\n" +
  "       git bisect (log | next | terms | view)";

function fail(problem: ByteString): never {
  throw new Exit(1, `error: ${problem}\n`);
}

function showTerms(cli: Cli, [question = ""]: ByteString[]): void {
  const [bad, good] = readLedger(cli.repo).terms ?? [];
  const answers = new Map([
    ["", good && `Commits before the change are called ${good}, and those with it ${bad}.`],
    ["--term-bad", bad],
    ["--term-good", good],
    ["--term-new", bad],
    ["--term-old", good],
  ]);
  if (!answers.has(question)) {
    fail(`Unknown option ${question}; use one of${[...answers.keys()].join(" ")}`);
  }
  cli.out(`${answers.get(question) ?? fail("There are no terms until a bisection has started")}\n`);
}

async function showSuspects(cli: Cli, args: ByteString[]): Promise<void> {
  const { run: log } = await importOutsideContext(() => import("./log.ts"));
  const { bad = "HEAD", good } = verdictsOf(readLedger(cli.repo));
  const code = await log(cli, [bad, ...good.map((id) => `^${id}`), ...args]);
  if (code !== 0) throw new Exit(code);
}

function readLog(cli: Cli, file: ByteString | undefined): ByteString {
  if (file === undefined) fail("Name the log file to replay");
  return readTextIfAny(cli.fileArgument(file)) ?? fail(`cannot read the log '${file}'`);
}

/** The subcommands other than verdicts. Each throws `Exit` if it fails. */
const SUBCOMMANDS = new Map<string, (cli: Cli, args: ByteString[]) => unknown>([
  [
    "log",
    (cli) => cli.out(joinLines(readLedger(cli.repo).log ?? fail("No bisection is in progress"))),
  ],
  ["next", (cli) => new Bisect(cli).next()],
  ["replay", (cli, [file]) => new Bisect(cli).replay(readLog(cli, file))],
  ["reset", (cli, [name]) => new Bisect(cli).reset(name)],
  ["run", (cli, command) => new Bisect(cli).run(command)],
  ["start", (cli, args) => new Bisect(cli).start(args)],
  ["terms", showTerms],
  ["view", showSuspects],
  ["visualize", showSuspects],
]);
/** The ways to ask for the usage, with their exit codes. */
const HELP_CODES = new Map([["", 1], ["-h", 129], ["help", 0]]);

/** `git bisect` */
export async function run(cli: Cli, [word = "", ...args]: ByteString[]): Promise<number> {
  const { good, bad } = termsOf(readLedger(cli.repo));
  const isVerdict = ["bad", "good", "new", "old", "skip", good, bad].includes(word);

  if (isVerdict) await new Bisect(cli).judge(word, args);
  else if (SUBCOMMANDS.has(word)) await SUBCOMMANDS.get(word)!(cli, args);
  else if (HELP_CODES.has(word)) cli.out(`usage: ${USAGE}\n`);
  else throw subcommandError(word, USAGE);
  return HELP_CODES.get(word) ?? 0;
}
