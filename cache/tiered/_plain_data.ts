/** The rule for values that every process must read alike: data, and no instance of a class. */
import { describeValue } from "../../_internal/options.ts";

/** Returns a value's class by its tag, since a test runner may have a realm with classes of its own. */
export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** Whether an object has no class but the built-in one that its tag names. */
export function isBuiltIn(value: object, tag: string): boolean {
  const prototype = Object.getPrototypeOf(value);
  if (tag === "Object") return prototype === null || Object.getPrototypeOf(prototype) === null;

  const name = prototype?.constructor?.name;
  return name === tag.split(".").at(-1) || (tag === "Uint8Array" && name === "Buffer");
}

/** Returns the error for a part of a value that would not come back as it is. */
export function refusal(part: unknown, store: string, remedy = ""): TypeError {
  return new TypeError(
    `Cannot keep the value in ${store}: it holds ${describeValue(part)}, which would not come ` +
      `back as it is. Store plain data${remedy}`,
  );
}
