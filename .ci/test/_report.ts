/** The results of `deno test`, from its JUnit report. */
import { DENO_MARK, E2E_MARK, QUICK_MARK, SEEDED_MARK, SOAK_MARK } from "./kinds.ts";

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

export interface Case {
  file: string;
  name: string;
  outcome: keyof Counts;
}

/** Begins the name of a failure that belongs to a process, and to none of its tests. */
export const ENDED_EARLY = "ended early";

const ENTITIES: Record<string, string> = {
  "&lt;": "<",
  "&gt;": ">",
  "&amp;": "&",
  "&quot;": '"',
  "&apos;": "'",
};

function decode(text: string): string {
  return text.replaceAll(/&(?:lt|gt|amp|quot|apos);/g, (entity) => ENTITIES[entity]!)
    .replaceAll(
      /&#(x[0-9a-f]+|\d+);/gi,
      (_, code: string) =>
        String.fromCodePoint(Number(code.toLowerCase().startsWith("x") ? `0${code}` : code)),
    );
}

/** Reads the cases of a JUnit report as `deno test` writes it for `test_batch.ts`. */
export function readReport(xml: string): Case[] {
  const pattern = /<testcase name="(?:([^":]*): )?([^"]*)"[^>]*?(?:\/>|>([\s\S]*?)<\/testcase>)/g;
  return Array.from(xml.matchAll(pattern), ([, file = "", name, body = ""]) => ({
    file: decode(file),
    name: decode(name!),
    outcome: /<(failure|error)\b/.test(body)
      ? "failed"
      : body.includes("<skipped")
      ? "skipped"
      : "passed",
  }));
}

export function count(cases: Iterable<Case>): Counts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const { outcome } of cases) counts[outcome]++;
  return counts;
}

export function line({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}

/** A test gives the reason for skipping it in parentheses, at the end of its name. */
const SKIP_REASON = / \((?:ignored: |skipped: )?(?<reason>(?:[^()]|\([^()]*\))+)\)\s*$/;

export function reasonForSkipping({ name }: Pick<Case, "name">): string {
  if (name.includes(SOAK_MARK)) return "only `deno task soak` runs it";
  const unmarked = [E2E_MARK, DENO_MARK, QUICK_MARK, SEEDED_MARK]
    .reduce((rest, mark) => rest.replace(mark, ""), name);
  return SKIP_REASON.exec(unmarked)?.groups?.["reason"] ?? "its name gives no reason";
}

/** Returns a line for each reason for skipping tests, the most frequent first. */
export function describeSkips(cases: readonly Case[]): string[] {
  const skipped = cases.filter(({ outcome }) => outcome === "skipped");
  return [...Map.groupBy(skipped, reasonForSkipping)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([reason, { length }]) => `${String(length).padStart(5)}  ${reason}`);
}
