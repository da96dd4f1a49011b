/** Makes the value that a typed or a strict schema returns. */
import {
  type Chooser,
  DeclaredProperties,
  hasMember,
  type Keywords,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { setMember } from "../../_internal/records.ts";
import { Defaults } from "./_schema_defaults.ts";
import type { SchemaDocuments } from "./_schema_documents.ts";
import type { Evaluation } from "./_schema_evaluation.ts";
import type { Schema } from "./_schema_keywords.ts";
import { inPart, MAX_ISSUES, type Problem } from "./_schema_problems.ts";

/** A value, which is of use only if there are no problems. */
export interface SchemaOutput {
  readonly value: unknown;
  readonly problems: readonly Problem[];
}

/** Two passes are usual. A schema whose defaults undo their own conditions would need no end of them. */
const MAX_PASSES = 10;

const UNMATCHED_KEY: Problem = {
  keyword: "patternProperties",
  describe: () => "must have a name that matches a pattern of its object",
};

/** Adds the defaults to a value that has been evaluated, and checks it again with them. */
export function completedOutput(
  documents: SchemaDocuments,
  evaluation: Evaluation,
  given: unknown,
  isStrict: boolean,
): SchemaOutput {
  const value = withDefaults(documents, evaluation, given, isStrict);
  return { value, problems: evaluation.problemsOf(documents.root, value) };
}

/**
 * Adds the defaults to a valid value, and removes its undeclared properties. Either step can change
 * which schemas apply, so both are repeated until the value stays the same or becomes invalid.
 * The keys of a map are data, so a value that would lose one is invalid.
 *
 * @param schema A subschema without defaults, if the value is only a part.
 */
export function strictOutput(
  documents: SchemaDocuments,
  evaluation: Evaluation,
  valid: unknown,
  schema: Schema = documents.root,
): SchemaOutput {
  const unmatched = new Map<unknown, string[]>();
  const declared = new DeclaredProperties(documents, {
    ...chooserOf(evaluation),
    onUnmatchedKey: (map, name) => getOrInsert(unmatched, map, () => []).push(name),
  });

  let value = valid;
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    // Defaults come first, since the branch that they select may declare a property that was sent.
    const completed = schema === documents.root
      ? withDefaults(documents, evaluation, value, true)
      : value;
    const filled = pass === 0 ? completed : withGiven(documents, completed, value, valid);
    // That branch has not seen the value yet. This throws if it would follow it too far down.
    evaluation.problemsOf(schema, filled);

    const picked = declared.pick(filled, schema);
    if (unmatched.size > 0) return { value, problems: reportKeys(unmatched, filled, picked) };

    const problems = evaluation.problemsOf(schema, picked);
    if (problems.length > 0 || Object.is(picked, value)) return { value: picked, problems };
    value = picked;
  }

  const describe = () => "must not need a default that its schema then removes";
  return { value, problems: [{ keyword: "default", describe }] };
}

/** Reports the keys that maps have lost at their paths. It descends only into the parts that changed. */
function reportKeys(
  unmatched: ReadonlyMap<unknown, string[]>,
  before: unknown,
  after: unknown,
): Problem[] {
  if (Object.is(before, after)) return [];

  const problems = (unmatched.get(before) ?? []).map((name) => inPart(name, [UNMATCHED_KEY]));
  for (const [step, part] of Object.entries(after as Keywords)) {
    const inner = reportKeys(unmatched, (before as Keywords)[step], part);
    if (inner.length > 0) problems.push(inPart(step, inner));
  }
  return problems.slice(0, MAX_ISSUES);
}

/** Where a default has been added for a property that an earlier pass removed, puts the given value back. */
function withGiven(
  documents: SchemaDocuments,
  completed: unknown,
  before: unknown,
  given: unknown,
): unknown {
  if (Object.is(completed, before) || given === undefined) return completed;
  if (before === undefined) return given;

  if (Array.isArray(completed) && Array.isArray(before) && Array.isArray(given)) {
    return completed.map((item, at) => withGiven(documents, item, before[at], given[at]));
  }
  if (!documents.isObject(completed) || !documents.isObject(before) || !documents.isObject(given)) {
    return completed;
  }

  const restored = { ...completed };
  for (const name of Object.keys(completed)) {
    if (!hasMember(given, name)) continue;
    const earlier = hasMember(before, name) ? before[name] : undefined;
    setMember(restored, name, withGiven(documents, completed[name], earlier, given[name]));
  }
  return restored;
}

function withDefaults(
  documents: SchemaDocuments,
  evaluation: Evaluation,
  value: unknown,
  isStrict: boolean,
): unknown {
  if (!documents.usesDefaults) return value;

  const satisfies = (schema: Schema, part: unknown) => evaluation.satisfies(schema, part);
  return new Defaults(documents, satisfies, isStrict).complete(value);
}

function chooserOf(evaluation: Evaluation): Chooser {
  const matches = (schema: Schema, value: unknown) => evaluation.satisfies(schema, value);

  const branchesOf = (keywords: Keywords, value: unknown) => {
    const groups = unionsOf(keywords).map((union) => {
      const matching = union.filter((branch) => matches(branch, value));
      if (matching.length > 0) return matching;

      // After a default, none may match until the undeclared properties are gone.
      const admitting = union.filter((branch) => evaluation.admits(branch, value));
      return admitting.length > 0 ? admitting : union;
    });

    const { if: condition, then = true, else: otherwise = true } = keywords as Record<
      string,
      Schema
    >;
    if (condition === undefined) return groups;
    // A condition does not close an object that is open without it.
    if (matches(condition, value)) return [...groups, [condition, true], [then]];

    // Without the properties that made it fail, the condition would hold.
    const tested = typeof condition === "object" ? Object.keys(condition.properties ?? {}) : [];
    return [...groups, [{ required: tested }], [otherwise]];
  };
  return { matches, admitsName: matches, branchesOf };
}
