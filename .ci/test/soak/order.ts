/** What a soak tells the process that runs a file. */
import type { Replay } from "../../../_internal/testing/seeds.ts";
import { SEEDED_MARK } from "../kinds.ts";

export interface Order {
  /** `list` registers the generators, and runs none of them. */
  tests: "list" | "generators" | "others";
  /** Only the tests with this in `FILE: NAME`, or that match it if it stands between slashes. */
  filter?: string | undefined;
  /** The names of the tests that have passed already. */
  except?: readonly string[];
  /** The share of each generator. */
  seconds?: number;
  /** The cases of each generator that failed, by name. Fresh seeds would hide the failure. */
  replays?: Record<string, Replay>;
  deadlineMs: number;
}

export function isOrdered(
  { tests, filter = "", except }: Order,
  file: string,
  name: string,
): boolean {
  if (name.includes(SEEDED_MARK) === (tests === "others") || except?.includes(name)) return false;

  const title = `${file}: ${name}`;
  return /^\/.+\/$/.test(filter)
    ? new RegExp(filter.slice(1, -1)).test(title)
    : title.includes(filter);
}
