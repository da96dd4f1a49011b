/** Gives the integers beyond 2^53 in a client's JSON the type that their schema takes. */
import { setMember } from "../../_internal/records.ts";
import type { SchemaIssue } from "../../_internal/standard_schema.ts";
import { ANY, has, type Input } from "./_shape.ts";

export const TOO_LARGE = "is too large to keep its digits";

/** A member, with the way to it. */
interface Place {
  readonly holder: Record<string, unknown>;
  readonly key: string;
  readonly inputs: readonly Input[];
  readonly parent?: Place;
}

const LONG_INTEGER = /^-?\d{16,}$/;

/** The inputs that hold all digits of a text. */
const EXACT_TYPES: readonly string[] = ["text", "formatted", "decimal"];

/** Returns the inputs that a value ends as: behind `z.preprocess()`, those of the schema in it. */
function finalInputs(inputs: readonly Input[]): readonly Input[] {
  return inputs.flatMap((input) => "next" in input ? input.next() : input);
}

function takesOnlyDoubles(inputs: readonly Input[]): boolean {
  return has(inputs, "number") && !has(inputs, "bigint") && !has(inputs, "any");
}

/** Whether JavaScript writes a number with these digits, so that it loses none of them. */
function keepsDigits(digits: string): boolean {
  return String(Number(digits)) === digits;
}

/** Whether a schema that converts text would make another integer of this one. */
export function wouldRound(inputs: readonly Input[], text: string): boolean {
  if (!LONG_INTEGER.test(text)) return false;

  const final = finalInputs(inputs);
  const holdsText = (input: Input) =>
    input.type === "literal" ? input.value === text : EXACT_TYPES.includes(input.type);
  return takesOnlyDoubles(final) && !final.some(holdsText) && !keepsDigits(text);
}

function mayHoldLongInteger(value: unknown): boolean {
  if (typeof value === "string") return LONG_INTEGER.test(value);
  return typeof value === "object" || typeof value === "bigint";
}

function partInputs(inputs: readonly Input[], key: string): readonly Input[] {
  const parts = inputs.flatMap((input) => {
    if (input.type === "any") return ANY;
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
 * first integer that would lose digits, also in a string.
 */
export function fitIntegers(
  value: unknown,
  inputs: readonly Input[],
): { value: unknown; issue?: SchemaIssue & { path: string[] } } {
  const root = { value };
  const open: Place[] = [{ holder: root, key: "value", inputs }];
  for (let place = open.pop(); place !== undefined; place = open.pop()) {
    const member = place.holder[place.key];
    const becomesNumber = typeof member === "bigint" && takesOnlyDoubles(finalInputs(place.inputs));
    const losesDigits = typeof member === "string"
      ? wouldRound(place.inputs, member)
      : becomesNumber && !keepsDigits(String(member));
    if (losesDigits) return { value, issue: { message: TOO_LARGE, path: pathOf(place) } };
    if (becomesNumber) setMember(place.holder, place.key, Number(member));
    if (typeof member !== "object" || member === null || place.inputs.length === 0) continue;

    const holder = member as Record<string, unknown>;
    for (const key of Object.keys(holder)) {
      if (!mayHoldLongInteger(holder[key])) continue;
      open.push({ holder, key, inputs: partInputs(place.inputs, key), parent: place });
    }
  }
  return root;
}
