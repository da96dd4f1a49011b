/** Gives a client's integers beyond 2^53 the type that their schema takes, and refuses to round them. */
import { isUnsafe } from "../../_internal/exact_integer.ts";
import { setMember } from "../../_internal/records.ts";
import type { SchemaIssue, SchemaResult } from "../../_internal/standard_schema.ts";
import { ANY, has, type Input } from "../validation/input_shape.ts";

export const TOO_LARGE = "is too large to keep its digits";

/** The way to a member. */
interface Step {
  readonly key: string;
  readonly parent?: Step;
}

interface Place extends Step {
  readonly holder: Record<string, unknown>;
  readonly inputs: readonly Input[];
}

/** The digits of an integer beyond 2^53 in a text, without leading zeros. */
const LONG_INTEGERS = /(?<![\d.])0*(?<digits>[1-9]\d{15,})/g;

/** Returns the inputs that a value ends as: behind `z.preprocess()`, those of the schema in it. */
function finalInputs(inputs: readonly Input[]): readonly Input[] {
  return inputs.flatMap((input) => "next" in input ? input.next() : input);
}

function takesOnlyDoubles(inputs: readonly Input[]): boolean {
  return has(inputs, "number") && !has(inputs, "bigint") && !has(inputs, "any");
}

/** Whether JavaScript writes a number with these digits, so that it loses none of them. */
export function keepsDigits(digits: string): boolean {
  return String(Number(digits)) === digits;
}

function findPartInputs(input: Input, key: string): readonly Input[] {
  if (input.type === "any") return ANY;
  if (input.type === "object") return (input.members.get(key) ?? input.rest)?.() ?? [];
  return input.type === "array" ? (input.items[Number(key)] ?? input.rest)?.() ?? [] : [];
}

/** Returns the inputs of one member or item. */
export function partInputs(inputs: readonly Input[], key: string): readonly Input[] {
  if (inputs.length === 1) return findPartInputs(inputs[0]!, key);
  return [...new Set(inputs.flatMap((input) => findPartInputs(input, key)))];
}

function pathOf(place: Step): string[] {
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
    if (typeof member === "bigint" && takesOnlyDoubles(finalInputs(place.inputs))) {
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

/** Returns the sizes of the numbers beyond 2^53 in a value. It calls no getter. */
function largeNumbersIn(value: unknown): Set<number> {
  const numbers = new Set<number>();
  // A set visits what is added meanwhile, and each part of a cycle once.
  const open = new Set<object>([[value]]);
  for (const holder of open) {
    if (ArrayBuffer.isView(holder)) continue;

    const isCollection = Array.isArray(holder) || holder instanceof Set || holder instanceof Map;
    const members = isCollection
      ? holder
      : Object.keys(holder).map((key) => Object.getOwnPropertyDescriptor(holder, key)?.value);
    for (const member of members) {
      if (typeof member === "object" && member !== null) open.add(member);
      else if (typeof member === "number" && isUnsafe(member)) numbers.add(Math.abs(member));
    }
  }
  return numbers;
}

/** Replaces a schema's result by an issue if it has made another number of an integer in its input. */
export function refuseRounded(
  input: unknown,
  result: SchemaResult<unknown>,
): SchemaResult<unknown> {
  const numbers = result.issues ? undefined : largeNumbersIn(result.value);
  if (!numbers?.size) return result;
  for (const sent of largeNumbersIn(input)) numbers.delete(sent);

  const open: [unknown, Step][] = [[input, { key: "" }]];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [member, step] = next;
    if (typeof member === "object" && member !== null && !ArrayBuffer.isView(member)) {
      for (const [key, part] of Object.entries(member)) open.push([part, { key, parent: step }]);
    }
    if (typeof member !== "string" && typeof member !== "bigint") continue;

    for (const { groups } of String(member).matchAll(LONG_INTEGERS)) {
      const digits = groups!.digits!;
      if (numbers.has(Number(digits)) && !keepsDigits(digits)) {
        return { issues: [{ message: TOO_LARGE, path: pathOf(step) }] };
      }
    }
  }
  return result;
}
