/** The flags of `deno task soak`. */
import { join, resolve } from "@std/path";
import { existsSync, statSync } from "node:fs";
import { ROOT } from "../../_project.ts";

/** The parts that run tests at their full size on Deno. `full` stands for all three. */
export const FULL_PARTS = ["generators", "long", "rest"] as const;
export const PARTS: readonly string[] = [...FULL_PARTS, "node", "plain"];

export type FullPart = typeof FULL_PARTS[number];

export interface SoakOptions {
  parts: readonly string[];
  /** The time of all chosen generators together. */
  minutes: number | undefined;
  /** The longest that a test may take, beyond its share if it is a generator. */
  deadlineMinutes: number | undefined;
  jobs: number;
  /** Whether the generators of `fixed_seeds.ts` get those seeds. */
  hasFixedSeeds: boolean;
  resumes: boolean;
  recordFolder: string;
}

export const SOAK_USAGE = `  --minutes N        soak: share this time among the generators
  --only=PART,…      soak: some of ${PARTS.join(", ")}
  --fixed-seeds      soak: give fixed seeds to Git's themes and SQL's effects
  --resume           soak: keep what has passed, and run only the rest
  --record=FOLDER    soak: keep the results and logs there, in place of .soak
  --jobs N           soak: run this many files at once
  --deadline N       soak: fail a test that takes over N minutes, beyond its share`;

export const SOAK_FLAG = /^--(?:(?:minutes|only|record|jobs|deadline)=|(?:resume|fixed-seeds)$)/;
const TAKES_VALUE = /^--(?:filter|minutes|only|record|jobs|deadline)$/;

/** Turns `--minutes 5` into `--minutes=5`, so that what is left without dashes is a path. */
export function joinValues(args: readonly string[]): string[] {
  const joined: string[] = [];
  const pending = args.values();
  for (const argument of pending) {
    const takesValue = TAKES_VALUE.test(argument);
    joined.push(takesValue ? `${argument}=${pending.next().value ?? ""}` : argument);
  }
  return joined;
}

function refuse(message: string): never {
  console.error(message);
  Deno.exit(2);
}

/** Reads joined arguments, and ends the program if one is wrong. */
export function readSoakOptions(args: readonly string[]): SoakOptions {
  const text = (name: string): string | undefined =>
    args.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3);
  const number = (name: string): number | undefined => {
    if (text(name) === undefined) return undefined;
    const value = Number(text(name));
    return value > 0 && value < Infinity ? value : refuse(`--${name} takes a number above 0.`);
  };

  // Each shard would otherwise repeat the other parts.
  const named = text("only")?.split(",") ?? (text("shard") === undefined ? PARTS : FULL_PARTS);
  const parts = named.flatMap((part) => part === "full" ? FULL_PARTS : [part]);
  if (!parts.every((part) => PARTS.includes(part))) {
    refuse(`Name some of the parts ${PARTS.join(", ")}, as in --only=node,plain.`);
  }

  const jobs = number("jobs") ?? 1;
  if (!Number.isInteger(jobs)) refuse("--jobs takes a whole number.");

  const record = text("record") ?? join(ROOT, ".soak");
  if (record === "" || (existsSync(record) && !statSync(record).isDirectory())) {
    refuse("--record takes a folder.");
  }

  return {
    parts,
    minutes: number("minutes"),
    deadlineMinutes: number("deadline"),
    jobs,
    hasFixedSeeds: args.includes("--fixed-seeds"),
    resumes: args.includes("--resume"),
    recordFolder: resolve(record),
  };
}
