/** Gives the integers beyond 2^53 in a client's JSON the type that their schema takes. */
import { setMember } from "../../_internal/records.ts";
import type { SchemaIssue } from "../../_internal/standard_schema.ts";
import { has, type Input } from "./_shape.ts";

export const TOO_LARGE = "is too large to keep its digits";

/** A member, with the way to it. */
interface Place {
  readonly holder: Record<string, unknown>;
  readonly key: string;
  readonly inputs: readonly Input[];
  readonly parent?: Place;
}

/** Whether a schema that coerces would round an integer. */
export function takesOnlyDoubles(inputs: readonly Input[]): boolean {
  return has(inputs, "number") && !has(inputs, "bigint") && !has(inputs, "any");
}

/** Whether JavaScript writes a number with these digits, so that it loses none of them. */
export function keepsDigits(digits: string): boolean {
  return String(Number(digits)) === digits;
}

function partInputs(inputs: readonly Input[], key: string): readonly Input[] {
  const parts = inputs.flatMap((input) => {
    if (input.type === "any") return [input];
    if (input.type === "object") return (input.members.get(key) ?? input.rest)?.() ?? [];
    return input.type === "array" ? (input.items[Number(key)] ?? input.rest)?.() ?? [] : [];
  });
  return [...new Set(parts)];
}

function pathOf(place: Place): string[] {
  const keys: string[] = [];
  for (let step = place; step.parent !== undefined; step = step.parent) keys.push(step.key);
  return keys.reverse();
}

/**
 * Replaces each `bigint` by a number where the schema takes only that. It stops with an issue at the
 * first one that would lose digits.
 */
export function fitIntegers(
  value: unknown,
  inputs: readonly Input[],
): { value: unknown; issue?: SchemaIssue & { path: string[] } } {
  const root = { value };
  const open: Place[] = [{ holder: root, key: "value", inputs }];
  for (let place = open.pop(); place !== undefined; place = open.pop()) {
    const member = place.holder[place.key];
    if (typeof member === "bigint" && takesOnlyDoubles(place.inputs)) {
      if (!keepsDigits(String(member))) {
        return { value, issue: { message: TOO_LARGE, path: pathOf(place) } };
      }
      setMember(place.holder, place.key, Number(member));
    }
    if (typeof member !== "object" || member === null || place.inputs.length === 0) continue;

    const holder = member as Record<string, unknown>;
    for (const key of Object.keys(holder)) {
      const type = typeof holder[key];
      if (type !== "object" && type !== "bigint") continue;
      open.push({ holder, key, inputs: partInputs(place.inputs, key), parent: place });
    }
  }
  return root;
}
