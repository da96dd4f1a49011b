/**
 * The problems of a value, as a tree that follows the value. A tree does not know where its value
 * stands, so one evaluation serves every way that leads to the same schema and value.
 */
import { show } from "./_schema_values.ts";
import { pointerOf } from "./_pointer_text.ts";

/**
 * One way in which a value breaks a schema.
 *
 * @category JSON Schema
 */
export interface SchemaIssue {
  /** A JSON Pointer to the part of the value. */
  readonly path: string;
  /**
   * The keyword that it breaks. It is `"false"` where the schema `false` applies, as for a property
   * that `additionalProperties: false` forbids.
   */
  readonly keyword: string;
  /** The description of the problem: `must be an integer, not "80"`. */
  readonly message: string;
}

/** A keyword that the value itself breaks. */
export interface Finding {
  readonly keyword: string;
  /** Writes the message. Most findings belong to alternatives that are never reported. */
  readonly describe: () => string;
  /** The member to report it at, in place of the value. */
  readonly at?: string;
  /** The members that the object lacks. It needs all the names of one list. */
  readonly missing?: readonly (readonly string[])[];
  readonly literals?: Literals;
}

/** The literals of `const` or `enum` that a value is none of. */
interface Literals {
  /** One list for each schema. They may be long, so only a message joins them. */
  readonly lists: readonly (readonly unknown[])[];
  readonly value: unknown;
  /** Whether they look like the tag that tells the alternatives of a union apart. */
  readonly isTag: boolean;
}

/** The problems of a member or an item. */
export interface PartProblems {
  readonly step: string | number;
  readonly problems: readonly Problem[];
  /** The number of findings at every depth. */
  readonly count: number;
  /** Whether the messages inside must not quote their values. */
  readonly isSecret?: boolean;
}

export type Problem = Finding | PartProblems;

/** The most issues that are reported, and the most problems that are kept for one value. */
export const MAX_ISSUES = 100;
const MAX_SHOWN_LITERALS = 100;
/** The end of a message that shows the value. */
const QUOTED_VALUE = /, (?:not|unlike) .*$/s;

export function inPart(step: string | number, problems: readonly Problem[]): PartProblems {
  return { step, problems, count: countOf(problems) };
}

function countOf(problems: readonly Problem[]): number {
  return problems.reduce((sum, problem) => sum + ("step" in problem ? problem.count : 1), 0);
}

/** The finding of the schema `false`. */
export const FORBIDDEN: Finding = { keyword: "false", describe: () => "must not be there" };

/** The message for a value that is none of the literals in some lists, up to that value. */
export function describeLiterals(lists: Literals["lists"]): string {
  const allowed = [...new Set(lists.flat())];
  const shown = allowed.slice(0, MAX_SHOWN_LITERALS).map(show).join(", ");
  const others = allowed.length - MAX_SHOWN_LITERALS;
  return `must be one of ${shown}${others > 0 ? ` and ${others} more` : ""}, not `;
}

/** The finding for a value that is none of the literals in some lists. */
export function notAmong(lists: Literals["lists"], value: unknown, isTag: boolean): Finding {
  const describe = () => describeLiterals(lists) + show(value);
  return { keyword: "enum", describe, literals: { lists, value, isTag } };
}

/** The same problem with a message that does not quote the value, which is a secret. */
export function withoutValue(problem: Problem): Problem {
  return "step" in problem ? { ...problem, isSecret: true } : {
    keyword: problem.keyword,
    describe: () => problem.describe().replace(QUOTED_VALUE, ""),
    ...problem.at !== undefined && { at: problem.at },
    ...problem.missing && { missing: problem.missing },
  };
}

/** Lists the first findings of a tree with their paths. */
export function issuesOf(problems: readonly Problem[]): SchemaIssue[] {
  const issues: SchemaIssue[] = [];
  const steps: (string | number)[] = [];
  // The evaluation has limited the depth.
  const visit = (list: readonly Problem[]) => {
    for (const problem of list) {
      if (issues.length === MAX_ISSUES) return;
      if ("step" in problem) {
        steps.push(problem.step);
        visit(problem.isSecret ? problem.problems.map(withoutValue) : problem.problems);
        steps.pop();
      } else {
        const path = pointerOf(problem.at === undefined ? steps : [...steps, problem.at]);
        issues.push({ path, keyword: problem.keyword, message: problem.describe() });
      }
    }
  };
  visit(problems);
  return issues;
}

type Alternative = readonly Problem[];

/** Chooses what to report of a union, from the problems of each of its alternatives. */
export function problemsOfUnion(keyword: string, alternatives: Alternative[]): readonly Problem[] {
  const isAboutParts = (problem: Problem) => "step" in problem || problem.missing !== undefined;
  const candidates = alternatives.filter((problems) => problems.every(isAboutParts));
  if (candidates.length === 0) {
    return [{ keyword, describe: () => `must fit one of ${alternatives.length} alternatives` }];
  }

  const unknownTag = findUnknownTag(candidates);
  if (unknownTag !== undefined) return [unknownTag];

  const meant = leastBy(candidates, countWrongTags);
  const closest = leastBy(meant, countOf)[0]!;
  const incomplete = meant.filter((problems) => problems.every((problem) => "missing" in problem));
  return incomplete.length > 1 && incomplete.includes(closest)
    ? problemsOfIncomplete(keyword, incomplete as Finding[][])
    : closest;
}

function leastBy(list: Alternative[], measure: (problems: Alternative) => number): Alternative[] {
  const measures = list.map(measure);
  const least = measures.reduce((left, right) => Math.min(left, right));
  return list.filter((_, index) => measures[index] === least);
}

/** The parts that are none of the literals which an alternative has for them. */
function wrongLiteralsOf(
  problems: Alternative,
): Map<string | number, Literals> {
  return new Map(problems.flatMap((part) => {
    if (!("step" in part)) return [];
    const finding = part.problems.find((problem) => "literals" in problem) as Finding | undefined;
    return finding === undefined ? [] : [[part.step, finding.literals!] as const];
  }));
}

function countWrongTags(problems: Alternative): number {
  return [...wrongLiteralsOf(problems).values()].filter(({ isTag }) => isTag).length;
}

/** Finds a part for which the alternatives have different literals, and which is none of them. */
function findUnknownTag(candidates: Alternative[]): Problem | undefined {
  const wrong = candidates.map(wrongLiteralsOf);
  for (const [step, { value }] of wrong[0]!) {
    if (!wrong.every((parts) => parts.has(step))) continue;

    const lists = [...new Set(wrong.flatMap((parts) => parts.get(step)!.lists))];
    // A field that all alternatives share is not their tag.
    const [first] = lists;
    if (lists.every((list) => list.length === first!.length && list[0] === first![0])) continue;
    return inPart(step, [notAmong(lists, value, true)]);
  }
  return undefined;
}

/** Reports alternatives that only lack members: what all of them need, or else the choice. */
function problemsOfIncomplete(keyword: string, alternatives: Finding[][]): Finding[] {
  const keyOf = (finding: Finding) => JSON.stringify(finding.missing);
  const common = alternatives[0]!.filter((finding) =>
    alternatives.every((others) => others.some((other) => keyOf(other) === keyOf(finding)))
  );
  if (common.length > 0) return common;

  const missing = alternatives.flatMap((findings) =>
    findings.length === 1
      ? findings[0]!.missing!
      : [[...new Set(findings.flatMap((finding) => finding.missing![0]!))]]
  );
  const describe = () => {
    const choices = new Set(missing.map((names) => names.map(show).join(" and ")));
    const isSimple = missing.every((names) => names.length === 1);
    return `must have ${[...choices].join(isSimple ? " or " : ", or ")}`;
  };
  return [{ keyword, describe, missing }];
}
