/** `limit`: shows how a rate limiter treats a client that sends as fast as it may. */
import { sleep } from "../../_internal/time.ts";
import {
  didYouMean,
  readDuration,
  readNumber,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand } from "../../_internal/cli/commands.ts";
import { asUsage } from "../commands/command_options.ts";
import { RATE_LIMITERS } from "./rate_limit.ts";

const OPTIONS = {
  "--algorithm <name>": `${[...RATE_LIMITERS.keys()].join(", ")}. [default: token-bucket]`,
  "--rate <number>": "Requests in each window. [default: 10]",
  "--window <duration>": "The window, such as 500ms or 1m. [default: 1s]",
  "--burst <number>": "Requests at once: token-bucket and gcra. [default: 5]",
  "--requests <number>": "Requests to send. [default: the limit, plus 2]",
} as const;

async function run({ text }: Given<typeof OPTIONS>): Promise<void> {
  const { algorithm = "token-bucket", rate, burst, window, requests } = text;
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
}

export const LIMIT: LazyCommand<void, typeof OPTIONS> = {
  options: OPTIONS,
  details: `The limiter's clock moves only during the waits, so every run prints the same.
Permissions: none`,
  examples: ["--algorithm token-bucket --rate 10 --burst 5"],
  run,
};
