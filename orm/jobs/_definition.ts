/** A job's checked options. */
import type { Backoff } from "../../_internal/backoff.ts";
import { checkOptions, checkValue, type CustomRule, integer } from "../../_internal/options.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { BAD_QUERY, guarding } from "../base/options.ts";
import { Cron } from "./_cron.ts";
import { InputSchema } from "./_input_schema.ts";
import type { JobContext, JobLimits, JobOptions } from "./types.ts";

/** About 300 years. It keeps every sum of times a safe integer. */
const MAX_DURATION_MS = 1e13;

export const DURATION: CustomRule = {
  expected: "a finite number of milliseconds that is not negative",
  isRange: true,
  test: (value) => typeof value === "number" && value >= 0 && value <= MAX_DURATION_MS,
};
export const PRIORITY: CustomRule = integer(-1_000_000, 1_000_000);
export const NAME: CustomRule = {
  expected: "1 to 100 letters, digits or characters of _.:/-",
  test: (value) => typeof value === "string" && /^[\p{L}\p{N}_.:/-]{1,100}$/u.test(value),
};
export const SCHEDULE_RULES = { cron: "string", timeZone: "string", input: "any" } as const;

const LIMIT_RULES = { concurrency: integer(1), rate: "object" } as const;
const RATE_RULES = { limit: integer(1), windowMs: integer(1, MAX_DURATION_MS) };
const RULES = {
  ...LIMIT_RULES,
  input: {
    expected: "a Standard Schema",
    test: (value: unknown) => typeof (value as StandardSchema)?.["~standard"] === "object",
  },
  run: "function",
  version: integer(0, 1_000_000),
  retries: integer(0, 1_000),
  backoffMs: DURATION,
  maxBackoffMs: DURATION,
  timeoutMs: "nonNegative",
  perGroup: "object",
  priority: PRIORITY,
  keepMs: DURATION,
  schedule: "object",
} as const;
const POLICY = {
  ...guarding("input", "version", "concurrency", "rate", "perGroup"),
  required: ["run"],
};

function checkRate(name: string, { rate }: JobLimits): JobLimits["rate"] {
  const policy = { ...BAD_QUERY, required: Object.keys(RATE_RULES) };
  return rate && checkOptions(`the rate of ${name}`, rate, RATE_RULES, policy);
}

export class Definition {
  readonly name: string;
  readonly run: (input: unknown, job: JobContext) => unknown;
  readonly input: InputSchema;
  readonly version: number;
  readonly retries: number;
  readonly backoff: Backoff;
  /** 0 for no limit. */
  readonly timeoutMs: number;
  readonly concurrency: number | undefined;
  readonly rate: JobLimits["rate"];
  readonly groupConcurrency: number | undefined;
  readonly groupRate: JobLimits["rate"];
  /** Whether it has a limit that the claim's statement cannot apply by itself. */
  readonly isMetered: boolean;
  readonly priority: number;
  readonly keepMs: number;
  readonly schedule: { readonly cron: Cron; readonly input: unknown } | undefined;
  /** The monotonic time from which a new schedule counts. */
  readonly definedMs: number;

  constructor(name: string, given: JobOptions<unknown, unknown>, definedMs: number) {
    this.name = checkValue("define()", "name", name, NAME, BAD_QUERY);
    const options = checkOptions(`the job ${name}`, given, RULES, POLICY);
    const { backoffMs: baseMs = 1_000, maxBackoffMs: maxMs = Math.max(baseMs, 3_600_000) } =
      options;
    this.run = options.run;
    this.input = new InputSchema(name, options.input);
    this.version = options.version ?? 0;
    this.retries = options.retries ?? 20;
    this.backoff = { baseMs, maxMs, jitter: 0.25 };
    this.timeoutMs = options.timeoutMs ?? 0;
    this.priority = options.priority ?? 0;
    this.keepMs = Math.ceil(options.keepMs ?? 0);
    this.definedMs = definedMs;

    const perGroup = checkOptions(
      `"perGroup" of ${name}`,
      options.perGroup ?? {},
      LIMIT_RULES,
      guarding("concurrency", "rate"),
    );
    this.concurrency = options.concurrency;
    this.rate = checkRate(name, options);
    this.groupConcurrency = perGroup.concurrency;
    this.groupRate = checkRate(name, perGroup);
    this.isMetered = Boolean(this.rate ?? this.groupRate ?? this.groupConcurrency);

    if (options.schedule === undefined) return;
    const { cron, timeZone = "UTC", input } = checkOptions(
      `the schedule of ${name}`,
      options.schedule,
      SCHEDULE_RULES,
      { ...guarding("timeZone"), required: ["cron"] },
    );
    this.schedule = { cron: new Cron(cron, timeZone), input };
  }

  /** Whether workers must agree on its jobs' starts. */
  get isLimited(): boolean {
    return this.isMetered || this.concurrency !== undefined;
  }
}
