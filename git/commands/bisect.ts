/**
 * `git bisect`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { Bisect, FOUND } from "../verbs/bisect.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { subcommandError } from "./_options.ts";

const USAGE = "git bisect start [BAD [GOOD...]] [-- PATH...]\n" +
  "       git bisect (bad | new | good | old | skip) [COMMIT...]\n" +
  "       git bisect run COMMAND...\n" +
  "       git bisect reset [COMMIT]\n" +
  "       git bisect replay FILE\n" +
  "       git bisect (log | next | terms | view)";

/** `git bisect` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const [word, ...rest] = args;
  const run = new Bisect(cli);
  const { bad, good } = run.terms;
  const done = (code: number): number => code === FOUND ? 0 : code;
  switch (word) {
    case undefined:
    case "help":
    case "-h":
      cli.out(`usage: ${USAGE}\n`);
      return word === "help" ? 0 : word === "-h" ? 129 : 1;
    case "start":
      return done(await run.start(rest));
    case "skip":
      return done(await run.skip(rest));
    case "next":
      run.needRunning();
      return done(await run.next());
    case "reset":
      return await run.reset(rest[0]);
    case "log": {
      const text = run.read("BISECT_LOG");
      if (text === undefined) throw new Exit(1, "error: No bisection is in progress\n");
      cli.out(`${text}\n`);
      return 0;
    }
    case "replay":
      if (rest[0] === undefined) throw new Exit(1, "error: Name the log file to replay\n");
      return done(await run.replay(rest[0]));
    case "run":
      return await run.run(rest);
    case "terms": {
      if (run.read("BISECT_TERMS") === undefined) {
        throw new Exit(1, "error: There are no terms until a bisection has started\n");
      }
      const option = rest[0];
      if (option === undefined) {
        cli.out(
          `Commits before the change are called ${good}, and those with it ${bad}.\n`,
        );
      } else if (option === "--term-good" || option === "--term-old") cli.out(`${good}\n`);
      else if (option === "--term-bad" || option === "--term-new") cli.out(`${bad}\n`);
      else {
        throw new Exit(
          1,
          `error: Unknown option ${option}; use --term-good, --term-old, --term-bad or ` +
            "--term-new\n",
        );
      }
      return 0;
    }
    case "visualize":
    case "view": {
      const { run: log } = await import("./log.ts");
      const known = run.known();
      return await log(cli, [known.bad ?? "HEAD", ...known.good.map((id) => `^${id}`), ...rest]);
    }
    default:
      if (["good", "bad", "old", "new", good, bad].includes(word)) {
        return done(await run.state(word, rest));
      }
      throw subcommandError(word, USAGE);
  }
}
