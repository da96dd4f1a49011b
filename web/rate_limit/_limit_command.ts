/** `limit`: shows how a rate limiter treats a client that sends as fast as it may. */
import { sleep } from "../../_internal/time.ts";
import {
  didYouMean,
  readArguments,
  readNumber,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { asUsage, readDuration } from "../_command_options.ts";
import { RATE_LIMITERS } from "./rate_limit.ts";

const USAGE =
  `Send requests to a rate limiter, and wait whenever one is denied. The limiter's clock moves
only during the waits, so every run prints the same.

Usage:
  ${commandName("web", "limit")} [--algorithm token-bucket] [--rate 10] [--burst 5] [options]

Options:
  --algorithm <name>    ${[...RATE_LIMITERS.keys()].join(", ")}
  --rate <number>       Requests in each window.                    [default: 10]
  --window <duration>   The window, such as 500ms or 1m.            [default: 1s]
  --burst <number>      Requests at once: token-bucket and gcra.    [default: 5]
  --requests <number>   Requests to send.                           [default: the limit, plus 2]
  --help                Show this.

Permissions: none
`;

export async function limitCommand(args: readonly string[]): Promise<number> {
  const parsed = readArguments(args, {
    text: ["algorithm", "rate", "burst", "window", "requests"],
    words: [0, 0],
  });
  if (typeof parsed === "string") {
    console.log(parsed === "help" ? USAGE : VERSION);
    return 0;
  }
  const { algorithm = "token-bucket", rate, burst, window, requests } = parsed.text;
  const create = RATE_LIMITERS.get(algorithm);
  if (create === undefined) {
    const hint = didYouMean(algorithm, [...RATE_LIMITERS.keys()]);
    throw new UsageError(`Unknown algorithm "${algorithm}".${hint}`);
  }
  const setting = {
    rate: readNumber("rate", rate, 1) ?? 10,
    burst: readNumber("burst", burst, 1) ?? 5,
    windowMs: readDuration("window", window) ?? 1_000,
  };
  let nowMs = 0;
  const limiter = asUsage(() => create(setting, { now: () => nowMs }));
  const count = readNumber("requests", requests, 1) ?? limiter.algorithm.limit + 2;
  const unit = algorithm === "token-bucket" ? "tokens" : "remaining";
  console.log("\nSending requests...");
  for (let request = 1; request <= count; request++) {
    const { allowed, remaining, retryAfterMs } = limiter.take("client");
    const waitMs = Math.ceil(retryAfterMs);
    const verdict = allowed
      ? `✓ Allowed (${unit}: ${remaining})`
      : `✗ Denied (waiting ${waitMs}ms)`;
    console.log(`Request ${request}: ${verdict}`);
    if (allowed || request === count) continue;
    await sleep(waitMs);
    nowMs += waitMs;
    console.log(`[${waitMs}ms passes]`);
  }
  return 0;
}
