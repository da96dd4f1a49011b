/** The check of options objects: `deno run` checks no types, and a misspelt limit would be no limit. */

/** The values that each option takes: a list of choices, a number that is not negative, a boolean, or anything. */
export type OptionRules = Readonly<
  Record<string, readonly string[] | "number" | "boolean" | "any">
>;

/** Throws a `TypeError` for an unknown name or a value that its rule refuses. `undefined` counts as absent. */
export function checkOptions(options: object, rules: OptionRules): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`The options must be an object: there are ${namesOf(rules)}`);
  }
  for (const name in options) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined) continue;
    if (!Object.hasOwn(rules, name)) {
      throw new TypeError(`Unknown option "${name}": there are ${namesOf(rules)}`);
    }
    const expected = violation(rules[name]!, value);
    if (expected === undefined) continue;
    const given = typeof value === "string" ? `"${value}"` : String(value);
    throw new TypeError(`The option "${name}" must be ${expected}, not ${given}`);
  }
}

function namesOf(rules: OptionRules): string {
  return Object.keys(rules).join(", ");
}

/** The description of a rule that the value breaks. */
function violation(rule: OptionRules[string], value: unknown): string | undefined {
  switch (rule) {
    case "any":
      return undefined;
    case "number":
      return typeof value === "number" && value >= 0 ? undefined : "a number that is not negative";
    case "boolean":
      return typeof value === "boolean" ? undefined : "true or false";
    default:
      return rule.includes(value as string) ? undefined : `one of ${rule.join(", ")}`;
  }
}
