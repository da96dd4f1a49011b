/** The defaults that would check a box which the user has unchecked, or which the form lacks. */
import { isPlainObject, isRecord } from "../../_internal/records.ts";
import { has, type Input, type ObjectInput, takesBoolean } from "./_shape.ts";

/** Ends the search in a schema that contains itself. */
export const MAX_GROUP_DEPTH = 4;

/** Whether a control sends nothing once it is unchecked. */
export function isBox(inputs: readonly Input[]): boolean {
  return takesBoolean(inputs) || has(inputs, "checkbox") || has(inputs, "array");
}

function checksBox(inputs: readonly Input[], value: unknown, depth: number): boolean {
  if (takesBoolean(inputs)) return value === true;
  // A default for the input side is a text.
  if (has(inputs, "checkbox")) return value === true || typeof value === "string";
  if (Array.isArray(value)) {
    return has(inputs, "array") && value.length > 0 &&
      value.every((item) => typeof item !== "object");
  }
  if (!isRecord(value) || depth > MAX_GROUP_DEPTH) return false;

  return inputs.some((input) =>
    input.type === "object" &&
    [...input.members].some(([name, shape]) =>
      checksBox(shape(), value[name] ?? input.defaultOf(name), depth + 1)
    )
  );
}

/** Whether a member's default checks a box, or one of a group. */
export function isCheckedByDefault({ members, defaultOf }: ObjectInput, name: string): boolean {
  const inputs = members.get(name)?.() ?? [];
  return (isBox(inputs) || has(inputs, "object")) && checksBox(inputs, defaultOf(name), 0);
}

/** Whether a form can have a box or a group, and yet send nothing for it. */
export function maySendNothing(inputs: readonly Input[], depth = 0): boolean {
  if (isBox(inputs)) return true;
  return depth <= MAX_GROUP_DEPTH && inputs.some((input) =>
    input.type === "object" &&
    [...input.required].every((name) =>
      maySendNothing(input.members.get(name)?.() ?? [], depth + 1)
    )
  );
}

/** Removes a member from a schema's output. A frozen part is copied, and any other is changed. */
export function withoutMember(value: unknown, path: readonly (string | number)[]): unknown {
  const [key, ...rest] = path;
  if (!(Array.isArray(value) || isPlainObject(value)) || !Object.hasOwn(value, key!)) return value;

  const copy = () => Array.isArray(value) ? [...value] : { ...value };
  const members = (Object.isFrozen(value) ? copy() : value) as Record<string, unknown>;
  if (rest.length === 0) delete members[key!];
  else members[key!] = withoutMember(members[key!], rest);
  return members;
}
